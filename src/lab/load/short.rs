//! Completes a short lab: the settings and the start order of its nodes, and the texts of its parts.

use std::net::Ipv4Addr;

use serde_json::{Map, Value, json};

use crate::design::never_leads;
use crate::kinds::Site;
use crate::library::Library;
use crate::load::standby_clusters;
use crate::model::{CheckFiles, LabFile, Node, Topology};
use crate::order::waves;
use crate::settings::{self, at};
use crate::valid::Check;
use crate::{clusters, entry_points, pooler, stores, yaml};

/// A lab without `preset` that sets all of these has Patroni's own defaults for the rest.
const COMPLETE: [&[&str]; 5] = [
    &["scope"],
    &["postgresql", "authentication", "superuser", "username"],
    &["postgresql", "authentication", "superuser", "password"],
    &["postgresql", "authentication", "replication", "username"],
    &["postgresql", "authentication", "replication", "password"],
];

/// Adds what a synchronous cluster needs, if the lab has the preset or an incomplete configuration. `written` is its file.
pub fn complete_topology(lab: &mut LabFile, written: &yaml::Node) {
    let topology = &mut lab.topology;
    let fragments = Vec::from_iter(topology.postgres_nodes().map(|(_, it)| settings::patroni(&topology.defaults, it)));
    let is_complete = |fragment| COMPLETE.iter().all(|path| at(fragment, path).is_some());
    if topology.is_plain() || (topology.preset.is_none() && fragments.iter().all(is_complete)) {
        return;
    }
    let mut usual = json!({
        "scope": lab.name,
        "bootstrap": {"dcs": {"postgresql": {"use_pg_rewind": true, "parameters": {"wal_log_hints": "on"}}}},
        "postgresql": {"authentication": {
            "superuser": {"username": "postgres", "password": "postgres"},
            "replication": {"username": "replicator", "password": "replicator"},
        }},
    });
    if topology.compose.is_some() {
        // The project keeps its own users. With the shortest lease, a series of faults takes least time.
        usual["postgresql"]["authentication"] = json!({
            "superuser": {"username": "labrun", "password": "postgres"},
            "replication": {"username": "labrun_replicator", "password": "replicator"},
        });
        for (name, seconds) in [("ttl", 20), ("loop_wait", 2), ("retry_timeout", 5)] {
            usual["bootstrap"]["dcs"][name] = json!(seconds);
        }
    }
    if !fragments.iter().any(names_standbys) {
        usual["bootstrap"]["dcs"]["synchronous_mode"] = json!(true);
    }
    if !settings::has_access_rules(topology) {
        // This method also accepts passwords that are stored for SCRAM.
        usual["bootstrap"]["pg_hba"] = json!(["host replication all all md5", "host all all all md5"]);
    }
    add_missing(&mut topology.defaults.postgres.patroni, &usual);
    add_needs(topology, written);
}

/// Synchronous mode would replace the user's own list.
fn names_standbys(fragment: &Map<String, Value>) -> bool {
    let path = ["bootstrap", "dcs", "postgresql", "parameters", "synchronous_standby_names"];
    at(fragment, &path).or(at(fragment, &path[2..])).is_some()
}

fn add_missing(own: &mut Map<String, Value>, usual: &Value) {
    for (key, value) in usual.as_object().into_iter().flatten() {
        match own.get_mut(key) {
            Some(Value::Object(below)) => add_missing(below, value),
            Some(_) => {}
            None => drop(own.insert(key.clone(), value.clone())),
        }
    }
}

/// Nodes without `needs` start in the order store, first leader, standbys, HAProxy, PgBouncer.
fn add_needs(topology: &mut Topology, written: &yaml::Node) {
    let mut completed = topology.clone();
    let sources = standby_clusters::sources(topology);
    let is_proxy = |name: &String| matches!(topology.nodes.get(name), Some(Node::Haproxy(_) | Node::Pgbouncer(_)));
    for (name, node) in &mut completed.nodes {
        let needs = match node {
            _ if written.find(&["topology", "nodes", name, "needs"]).is_some() => continue,
            Node::Postgres(node) => &mut node.needs,
            Node::Haproxy(node) => &mut node.needs,
            Node::Pgbouncer(node) => &mut node.needs,
            Node::Dns(node) => &mut node.needs,
            _ => continue,
        };
        *needs = usual_needs(name, topology);
        if is_proxy(name) {
            // A standby cluster that replicates through a proxy starts after it.
            needs.retain(|need| !sources.get(need).is_some_and(|sources| sources.iter().any(is_proxy)));
        }
    }
    // The user's own order can be the opposite one.
    let order = Vec::from_iter(completed.nodes.iter().map(|(name, node)| (name.as_str(), node.needs())));
    if waves(&order).is_ok() {
        *topology = completed;
    }
}

fn usual_needs(name: &str, topology: &Topology) -> Vec<String> {
    let named = |is: fn(&Node) -> bool| {
        Vec::from_iter(topology.nodes.iter().filter(|(_, node)| is(node)).map(|(name, _)| name.clone()))
    };
    match topology.nodes.get(name) {
        Some(Node::Postgres(own)) => {
            // Only a node that may lead creates the cluster.
            let first = topology.postgres_nodes().find(|(_, other)| {
                clusters::of_node(topology, other) == clusters::of_node(topology, own)
                    && never_leads(&settings::patroni(&topology.defaults, other)).is_none()
            });
            let first = first.map(|(first, _)| first.to_owned()).filter(|first| first != name);
            stores::of_node(topology, name).into_iter().map(str::to_owned).chain(first).collect()
        }
        Some(Node::Haproxy(own)) => {
            let postgres = named(|node| matches!(node, Node::Postgres(_)));
            [postgres, pooler::behind_haproxy(topology), entry_points::relayed_nodes(topology, own)].concat()
        }
        Some(Node::Pgbouncer(own)) if !pooler::behind_haproxy(topology).iter().any(|it| it == name) => {
            // An HAProxy that relays sessions starts after its servers, and this PgBouncer can be one of them.
            let target = pooler::target(topology, own).map(|(target, _)| target);
            let is_needed = |name: &String, node: &Node| match node {
                Node::Haproxy(proxy) => {
                    target.as_ref() == Some(name) || entry_points::relayed_nodes(topology, proxy).is_empty()
                }
                other => matches!(other, Node::Postgres(_)),
            };
            topology.nodes.iter().filter(|(name, node)| is_needed(name, node)).map(|(name, _)| name.clone()).collect()
        }
        _ => named(|node| matches!(node, Node::Postgres(_))),
    }
}

/// Gives each part what its checks bring and the lab leaves out. `checks` has those of each part.
pub fn complete_parts(lab: &mut LabFile, checks: &[Vec<Check>], library: &Library) {
    let site = Site::new(lab, library, Ipv4Addr::LOCALHOST);
    let files = Vec::from_iter(lab.parts.iter().zip(checks).map(|(part, checks)| {
        let shown = checks.iter().filter(|_| part.title.is_empty()).flat_map(|check| &check.check.files);
        indexmap::IndexSet::<String>::from_iter(shown.flat_map(|files| paths(*files, &site)))
    }));
    for ((part, checks), files) in lab.parts.iter_mut().zip(checks).zip(files) {
        for (used, check) in part.checks.iter_mut().zip(checks).filter(|(used, _)| used.figures.is_empty()) {
            used.figures.clone_from(&check.check.figures);
        }
        if part.files.is_empty() {
            part.files.extend(files);
        }
        if let Some(first) = checks.first().filter(|_| part.title.is_empty()) {
            part.title = first.title();
        }
        if let ([only], true) = (checks.as_slice(), part.text.is_empty()) {
            part.text = only.fill(&only.check.text, &only.known_params());
        }
    }
}

fn paths(files: CheckFiles, site: &Site<'_>) -> Vec<String> {
    let is_meant = |node: &Node| match files {
        CheckFiles::Postgres => matches!(node, Node::Postgres(_)),
        CheckFiles::Haproxy => matches!(node, Node::Haproxy(_)),
        CheckFiles::Compose => false,
    };
    let nodes = site.nodes().filter(|(_, node)| is_meant(node));
    let compose = (files == CheckFiles::Compose).then(|| "docker-compose.yml".to_owned());
    nodes.flat_map(|(name, node)| node.described().project_files(site, name)).chain(compose).collect()
}

#[cfg(test)]
mod tests;
