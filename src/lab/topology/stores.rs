//! Which servers of ZooKeeper or etcd form a store, and which clusters use it.
//!
//! The servers are one store, unless the `hosts` of the clusters divide them completely. A client may name only some servers
//! of an ensemble, so anything less does not show that several stores are meant.

use std::collections::BTreeSet;

use indexmap::IndexMap;
use labrun_formats::config::flag;
use serde_json::Value;

use crate::patroni_keys::node_and_port;
use crate::topology::{DcsKind, Topology};
use crate::{clusters, settings};

/// Clusters that name common servers.
#[derive(Default)]
struct Group<'a> {
    members: BTreeSet<&'a str>,
    servers: BTreeSet<&'a str>,
}

/// The servers of the store that a node belongs to or uses, in the lab's order. Proxies use that of the first cluster.
pub fn of_node<'a>(topology: &'a Topology, name: &str) -> Vec<&'a str> {
    separate(topology, name).unwrap_or_else(|| servers(topology).collect())
}

/// The same, but `None` in a lab with one store.
pub fn separate<'a>(topology: &'a Topology, name: &str) -> Option<Vec<&'a str>> {
    let groups = groups(topology);
    if groups.len() < 2 || first_unassigned(topology, &groups).is_some() {
        return None;
    }
    let group_of = |name: &str| groups.iter().find(|it| it.members.contains(name) || it.servers.contains(name));
    let group = group_of(name).or_else(|| group_of(topology.postgres_nodes().next()?.0))?;
    Some(servers(topology).filter(|server| group.servers.contains(server)).collect())
}

/// The only servers that the agent with this file can use; `None` if it can use all of its store.
pub(crate) fn known_servers(topology: &Topology, file: &Value) -> Option<Vec<String>> {
    let dcs = topology.dcs()?;
    // A client of etcd asks its first server for the others.
    if dcs == DcsKind::Etcd && flag(file[dcs.section()].get("use_proxies")) != Some(true) {
        return None;
    }

    let named = named_servers(topology, dcs, file);
    (!named.is_empty()).then(|| named.into_iter().map(str::to_owned).collect())
}

/// The servers under `hosts` in a node's file.
fn named_servers<'a>(topology: &'a Topology, dcs: DcsKind, file: &Value) -> Vec<&'a str> {
    let hosts = file[dcs.section()]["hosts"].as_array().into_iter().flatten();
    let hosts = hosts.filter_map(|host| node_and_port(host.as_str()?, dcs.client_port()));
    hosts.filter_map(|(host, _)| servers(topology).find(|server| *server == host)).collect()
}

/// The node because of which the servers are one store, although the clusters seem to have their own: a member of a cluster
/// that names no server, or a server that no cluster names.
pub(crate) fn joined_by(topology: &Topology) -> Option<&str> {
    let groups = groups(topology);
    let names_a_part = |group: &Group<'_>| (1..servers(topology).count()).contains(&group.servers.len());
    first_unassigned(topology, &groups).filter(|_| groups.len() > 1 && groups.iter().any(names_a_part))
}

fn first_unassigned<'a>(topology: &'a Topology, groups: &[Group<'a>]) -> Option<&'a str> {
    let member = groups.iter().find(|group| group.servers.is_empty()).and_then(|group| group.members.first().copied());
    member.or_else(|| servers(topology).find(|server| groups.iter().all(|group| !group.servers.contains(server))))
}

fn servers(topology: &Topology) -> impl Iterator<Item = &str> {
    topology.nodes.iter().filter(|(_, node)| node.dcs().is_some()).map(|(name, _)| name.as_str())
}

fn groups(topology: &Topology) -> Vec<Group<'_>> {
    let Some(dcs) = topology.dcs().filter(|_| servers(topology).count() > 1) else { return Vec::new() };
    let mut of_clusters = IndexMap::<_, Group<'_>>::new();
    for (name, node) in topology.postgres_nodes() {
        let file = Value::Object(settings::patroni(&topology.defaults, node));
        let group = of_clusters.entry(clusters::of_node(topology, node)).or_default();
        group.members.insert(name);
        group.servers.extend(named_servers(topology, dcs, &file));
    }
    let mut groups: Vec<Group<'_>> = Vec::new();
    for mut group in of_clusters.into_values() {
        for other in Vec::from_iter(groups.extract_if(.., |other| !other.servers.is_disjoint(&group.servers))) {
            group.members.extend(other.members);
            group.servers.extend(other.servers);
        }
        groups.push(group);
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Code, Loaded, load_text};

    /// A lab with the servers x, y and z. The first letter of a member is its cluster.
    fn lab(members: &[(&str, &str)]) -> Loaded {
        let member = |(name, hosts): &(&str, &str)| {
            let store = if hosts.is_empty() { String::new() } else { format!(", etcd3: {{hosts: [{hosts}]}}") };
            format!("{name}: {{kind: postgres, patroni: {{scope: {}{store}}}}}", &name[..1])
        };
        let members = Vec::from_iter(members.iter().map(member)).join(", ");
        let nodes =
            format!("x: {{kind: etcd}}, 'y': {{kind: etcd}}, z: {{kind: etcd}}, {members}, lb: {{kind: haproxy}}");
        let parts = "parts: [{id: a, checks: [{use: cluster-ready}]}]";
        load_text("mine", &format!("lab: labrun/v1\nname: mine\ntitle: T\ntopology: {{nodes: {{{nodes}}}}}\n{parts}"))
            .unwrap()
    }

    #[test]
    fn each_cluster_gets_the_servers_that_its_nodes_name() {
        let topology = lab(&[("a1", "z"), ("a2", "'y:2379'"), ("b1", "x"), ("b2", ""), ("c1", "z")]).lab.file.topology;
        let found = ["x", "b1", "b2", "y", "z", "a1", "c1", "lb"].map(|name| of_node(&topology, name).concat());
        assert_eq!(found, ["x", "x", "x", "yz", "yz", "yz", "yz", "yz"]);
        assert_eq!(topology.nodes["b2"].needs(), ["x", "b1"]);
    }

    #[test]
    fn otherwise_there_is_one_store_and_a_doubt_is_reported() {
        for (members, doubt) in [
            (&[("a1", "x"), ("a2", "z")][..], None),
            (&[("a1", ""), ("b1", "")], None),
            (&[("a1", "x, 'y', z"), ("b1", "")], None),
            (&[("a1", "x, 'y'"), ("b1", "z"), ("c1", "x, z")], None),
            (&[("a1", "x"), ("b1", "z")], Some("y")),
            (&[("a1", ""), ("b1", "z")], Some("a1")),
        ] {
            let loaded = lab(members);
            let topology = &loaded.lab.file.topology;
            assert_eq!((separate(topology, "x"), joined_by(topology)), (None, doubt), "{members:?}");
            assert_eq!(loaded.warnings.iter().any(|warning| warning.code == Code::OneStore), doubt.is_some());
        }
    }
}
