//! Turns the deployed and the wanted plan into the steps of an edit. This is a pure function.

use std::collections::BTreeSet;

use labrun_formats::cluster::MemberRole;
use labrun_lab::{Text, text};
use labrun_topology::{NodePlan, Plan, Service};
use serde_json::json;

use super::differences::differences;
use super::restart::{self, Cause};
use super::settings::{agent_config, changed_paths, cluster_of, dynamic, files, members, parameters};
use super::{Edit, EditState, Obstacle, Step, access_rules, store};
use crate::deployment::layout::gets_certificates;

pub fn compare(deployed: &Plan, state: &EditState, wanted: &Plan, deletes_data: bool) -> Edit {
    let mut steps =
        BTreeSet::from_iter(state.unfinished.iter().flatten().filter_map(|step| resumed(step, deployed, wanted)));
    steps.extend(of_clusters(deployed, wanted));
    let mut obstacles = of_whole(deployed, wanted);
    let mut restarts = Vec::new();
    let has_new_authority = wanted.certificates.keys().any(|name| !deployed.certificates.contains_key(name))
        || wanted.nodes.iter().any(|node| gets_certificates(wanted, node) && deployed.node(&node.name).is_none());

    for new in &wanted.nodes {
        let node = || new.name.clone();
        let Some(old) = deployed.node(&new.name) else {
            steps.insert(match new.service.dcs() {
                Some(_) => Step::Join { node: node() },
                None => Step::Add { node: node() },
            });
            if let Some(old) = state.retired.iter().find(|old| old.name == new.name && !deletes_data) {
                obstacles.extend(fixed_keys(old, new).iter().map(|key| differs_from_kept_data(key)));
                steps.extend(access_rules::of(wanted, new).map(|_| Step::ReplaceAccessRules { node: node() }));
            }
            continue;
        };
        obstacles.extend(fixed_keys(old, new).iter().map(|key| {
            Obstacle::permanent(text!(
                "{key}: это нельзя изменить у существующего узла",
                "{key}: this cannot be changed on an existing node"
            ))
        }));

        let has_new_certificates = has_new_authority && gets_certificates(wanted, new);
        if let Some(cause) = restart::cause((deployed, old), (wanted, new)) {
            restarts.push((old, cause));
        } else if has_new_certificates && !restart::reloads(old) {
            restarts.push((old, Cause::Certificates));
        } else if steps.contains(&Step::Restart { node: node() }) {
            restarts.push((old, Cause::Unfinished));
        } else if has_new_certificates || files(old) != files(new) {
            steps.insert(Step::Reload { node: node() });
        }
        steps.extend(of_settings((deployed, old), (wanted, new)));
    }

    let removed = Vec::from_iter(deployed.nodes.iter().filter(|old| wanted.node(&old.name).is_none()));
    steps.extend(removed.iter().map(|old| Step::Remove { node: old.name.clone() }));
    if deletes_data {
        let with_data = removed.into_iter().chain(&state.retired).filter(|old| has_data(old));
        steps.extend(with_data.map(|old| Step::DeleteData { node: old.name.clone() }));
    }

    obstacles.splice(0..0, store::obstacle(deployed, state, wanted, &steps));
    obstacles.extend(steps.iter().filter_map(|step| obstacle_to(step, deployed, wanted)).map(Obstacle::permanent));
    obstacles.dedup();
    let mut edit = Edit {
        differences: differences(deployed, wanted),
        steps: steps.into_iter().collect(),
        restarts: Vec::new(),
        obstacles,
        unfinished: state.unfinished.is_some(),
    };
    for (old, cause) in restarts {
        edit.add_restart(old, &cause);
    }
    edit
}

fn differs_from_kept_data(key: &str) -> Obstacle {
    Obstacle::with_remedy(
        text!(
            "{key}: сохранённые данные узла созданы с другим значением",
            "{key}: the node's kept data was created with another value"
        ),
        text!(
            "дайте узлу другое имя или удалите сохранённые данные: --delete-data",
            "give the node another name, or delete the kept data with --delete-data"
        ),
    )
}

/// Whether a removed node leaves data behind.
pub fn has_data(node: &NodePlan) -> bool {
    !matches!(node.service, Service::Haproxy { .. } | Service::Pgbouncer { .. })
}

/// What is left to do of a step that may be partly done.
fn resumed(step: &Step, deployed: &Plan, wanted: &Plan) -> Option<Step> {
    match step {
        Step::Configure { cluster, .. } | Step::Activate { cluster, .. } if members(wanted, cluster).is_empty() => None,
        _ if step.node().is_some_and(|node| deployed.node(node).is_none() || wanted.node(node).is_none()) => None,
        Step::Add { node } | Step::Remove { node } => Some(Step::Restart { node: node.clone() }),
        // Only the flag of the current command deletes data.
        Step::DeleteData { .. } => None,
        _ => Some(step.clone()),
    }
}

/// The steps for the settings of a PostgreSQL node.
fn of_settings((deployed, old): (&Plan, &NodePlan), (wanted, new): (&Plan, &NodePlan)) -> Vec<Step> {
    let Some(cluster) = cluster_of(wanted, new) else { return Vec::new() };
    let (before, after) = (dynamic(deployed, cluster), dynamic(wanted, cluster));
    let mut steps = Vec::new();
    for role in [MemberRole::Primary, MemberRole::Replica] {
        let names = changed_paths(&json!(parameters(old, &before, role)), &json!(parameters(new, &after, role)));
        steps.extend(
            names.into_iter().flatten().map(|parameter| Step::Activate { cluster: cluster.to_owned(), parameter }),
        );
    }
    if access_rules::of(wanted, new).is_some_and(|rules| Some(rules) != access_rules::of(deployed, old)) {
        steps.push(Step::ReplaceAccessRules { node: new.name.clone() });
    }
    steps
}

/// The steps for the dynamic configuration of the clusters that stay.
fn of_clusters(deployed: &Plan, wanted: &Plan) -> Vec<Step> {
    let mut steps = Vec::new();
    let clusters = BTreeSet::from_iter(wanted.nodes.iter().filter_map(|node| cluster_of(wanted, node)));
    for cluster in clusters.into_iter().filter(|cluster| !members(deployed, cluster).is_empty()) {
        for key in changed_paths(&dynamic(deployed, cluster), &dynamic(wanted, cluster)) {
            // Even a default can differ from what the user has set with `labrun config`.
            if let [_, section, name] = &key[..]
                && section == "parameters"
            {
                steps.push(Step::Activate { cluster: cluster.to_owned(), parameter: name.to_ascii_lowercase() });
            }
            steps.push(Step::Configure { cluster: cluster.to_owned(), key });
        }
    }
    steps
}

fn of_whole(deployed: &Plan, wanted: &Plan) -> Vec<Obstacle> {
    let mut obstacles = Vec::new();
    if deployed.lab != wanted.lab {
        obstacles.push(text!(
            "развёрнута лабораторная {}, а не {}",
            "the deployed lab is {}, not {}",
            deployed.lab,
            wanted.lab
        ));
    }
    let [old, new] = [&deployed.credentials, &wanted.credentials]
        .map(|it| [&it.superuser, &it.superuser_password, &it.replication, &it.replication_password]);
    if old != new {
        obstacles.push(text!("отличаются пользователи или пароли", "users or passwords differ"));
    }
    if (&deployed.scope, &deployed.namespace) != (&wanted.scope, &wanted.namespace) {
        obstacles.push(text!("отличается `scope` или `namespace`", "`scope` or `namespace` differs"));
    }
    if deployed.new_bin_dir != wanted.new_bin_dir {
        obstacles.push(text!("отличается topology.upgrade", "topology.upgrade differs"));
    }
    let mut obstacles = Vec::from_iter(obstacles.into_iter().map(Obstacle::permanent));
    for (name, new) in &wanted.certificates {
        if deployed.certificates.get(name).is_some_and(|old| old != new) {
            obstacles.push(Obstacle::with_remedy(
                text!(
                    "topology.certificates.{name}: сертификат уже выпущен",
                    "topology.certificates.{name}: it is already issued"
                ),
                text!("дайте новому сертификату другое имя", "give the new certificate another name"),
            ));
        }
    }
    obstacles
}

fn obstacle_to(step: &Step, deployed: &Plan, wanted: &Plan) -> Option<Text> {
    let (old, new) = (step.node().and_then(|node| deployed.node(node)), step.node().and_then(|node| wanted.node(node)));
    let limited = old.or(new).filter(|node| node.disk_mib.is_some());
    match step {
        Step::Configure { cluster, key }
            if key[0] == "standby_cluster" && dynamic(deployed, cluster)[&key[0]].is_null() =>
        {
            let why = text!(
                "standby_cluster: у кластера {cluster} уже есть собственные данные",
                "standby_cluster: the cluster {cluster} already has its own data"
            );
            (!dynamic(wanted, cluster)[&key[0]].is_null()).then_some(why)
        }
        Step::Add { node } | Step::Join { node } | Step::Remove { node } if limited.is_some() => Some(text!(
            "topology.nodes.{node}: узел с ограниченным диском нельзя добавить или убрать",
            "topology.nodes.{node}: a node with a limited disk cannot be added or removed"
        )),
        _ => None,
    }
}

/// The changed keys of a node that its data depends on.
fn fixed_keys(old: &NodePlan, new: &NodePlan) -> Vec<String> {
    let fixed = |node: &NodePlan| {
        let config = agent_config(node);
        let mut once = config["bootstrap"].as_object().cloned().unwrap_or_default();
        once.retain(|key, _| key != "dcs" && key != "pg_hba");
        let plain = Some(node).filter(|node| node.service.is_plain());
        let image = plain.and_then(|node| node.container.as_ref()).map(|container| container.image.as_str());
        json!({
            "kind": node.service.kind(),
            "member": node.service.member(),
            "agent": plain.is_some(),
            "disk": node.disk_mib,
            "standby_of": plain.map(|node| json!([node.process.as_ref().map(|it| &it.command), node.container.as_ref().map(|it| &it.command)])),
            "image": [config["postgresql"]["bin_dir"], config["postgresql"]["data_dir"], image.and_then(labrun_lab::settings::major_version)],
            "patroni": {"scope": node.cluster, "bootstrap": once},
        })
    };
    let mut paths = changed_paths(&fixed(old), &fixed(new));
    // A store can grow, but a node cannot move to another one.
    if !old.store.iter().all(|server| new.store.contains(server)) || old.store.is_empty() != new.store.is_empty() {
        paths.push(vec!["patroni".to_owned(), "hosts".to_owned()]);
    }
    if old.service.kind() != new.service.kind() {
        paths.truncate(1);
    }
    paths.iter().map(|path| format!("topology.nodes.{}.{}", new.name, path.join("."))).collect()
}
