//! Resolves the paths of a workload to the nodes that its clients use.

use crate::Trouble;
use crate::attempt::target::accepts_no_writes;
use crate::world::entries;
use labrun_deploy::Deployment;
use labrun_lab::entry_points::{self, MAIN, split, takes_writes};
use labrun_lab::model::{Topology, WorkloadStart};
use labrun_lab::pooler;
use labrun_lab::{Text, text};
use labrun_record::texts::and;

/// A path: its name, and the nodes that a client on it may use, in the order in which it tries them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct WorkloadPath {
    pub name: String,
    pub nodes: Vec<String>,
    /// Whether it is an entry point that does not lead to the leader only, so that its clients only read.
    pub is_read_only: bool,
}

/// The paths of `start` in `deployment`.
pub(super) fn resolve(
    start: &WorkloadStart,
    deployment: &Deployment,
    topology: Option<&Topology>,
) -> Result<Vec<WorkloadPath>, Trouble> {
    let postgres = || deployment.postgres_nodes().map(|node| node.name.clone());
    let clusters =
        if start.clusters.is_empty() { std::slice::from_ref(&deployment.plan.scope) } else { &start.clusters };
    let members = || clusters.iter().flat_map(|scope| deployment.members_of(scope)).map(|node| node.name.clone());
    let direct = |name: &str, nodes: Vec<String>| WorkloadPath { name: name.to_owned(), nodes, is_read_only: false };
    let mut resolved = Vec::new();
    for path in &start.paths {
        match (path.as_str(), split(path)) {
            ("direct", _) => resolved.push(direct(path, members().collect())),
            (WorkloadStart::PROXIES | WorkloadStart::CLIENTS, _) => {
                let mut points = topology.and_then(|it| WorkloadStart::entry_points_of(path, it)).unwrap_or_default();
                // labrun cannot reach every port of an attached cluster.
                points.retain(|at| deployment.node(at).is_some() || deployment.entry_point(at).is_ok());
                if points.is_empty() && path == WorkloadStart::PROXIES {
                    let why = text!("ни один узел HAProxy не ведёт к лидеру", "no HAProxy node leads to the leader");
                    return Err(Trouble::NotThere(why));
                }
                resolved.push(direct(path, if points.is_empty() { members().collect() } else { points }));
            }
            ("each", _) => resolved.extend(postgres().map(|node| direct(&node, vec![node.clone()]))),
            (WorkloadStart::ENTRIES, _) => {
                let all = deployment.entries().iter();
                resolved.extend(
                    all.map(|entry| direct(&format!("{}{}", entries::PATH, entry.name), entries::targets(entry))),
                );
            }
            (pooler::ROLE, _) => {
                resolved.push(direct(path, vec![deployment.pooler().ok_or_else(no_pooler)?.name.clone()]))
            }
            (_, Some((pooler::ROLE, name))) => {
                let node = deployment.node(name).filter(|node| node.console().is_some());
                resolved.push(direct(path, vec![node.ok_or_else(|| no_pooler_named(name))?.name.clone()]))
            }
            ("proxy", _) | (_, Some(("proxy", _))) => {
                let (at, check) = through_proxy(path, deployment, topology)?;
                if let Some(check) = check.as_ref().filter(|_| start.readers == 0) {
                    let no_readers = text!("читателей у нагрузки нет", "the workload has no readers");
                    return Err(Trouble::NotThere(and(accepts_no_writes(path, check), "; ", &no_readers)));
                }
                resolved.push(WorkloadPath { name: path.clone(), nodes: vec![at], is_read_only: check.is_some() });
            }
            (other, _) => {
                return Err(Trouble::NoValue(text!(
                    "у нагрузки нет пути `{other}` (есть `proxy`, `proxy:ИМЯ`, `proxies`, `clients`, `pooler`, `direct`, `each`, `entries`)",
                    "`{other}` is not a path of a workload (`proxy`, `proxy:NAME`, `proxies`, `clients`, `pooler`, `direct`, `each`, `entries`)"
                )));
            }
        }
    }
    match resolved.is_empty() {
        true => {
            Err(Trouble::NoValue(text!("у нагрузки `{}` нет ни одного пути", "workload `{}` has no paths", start.name)))
        }
        false => Ok(resolved),
    }
}

/// Where a path through one HAProxy opens its sessions, and its health check if that selects standbys.
fn through_proxy(
    path: &str,
    deployment: &Deployment,
    topology: Option<&Topology>,
) -> Result<(String, Option<String>), Trouble> {
    if let Some(topology) = topology
        && let Some(node) = entry_points::node_in_path(topology, path)
    {
        let point = entry_points::find(topology, node).filter(|point| point.has_role);
        let check = point.and_then(|point| point.settings.check_path).filter(|check| !takes_writes(check));
        return Ok((node.to_owned(), check));
    }
    let proxy = &deployment.proxy().ok_or_else(no_proxy)?.name;
    let at = match split(path) {
        Some((_, name)) if name != MAIN => {
            deployment.entry_point(path).map_err(|error| Trouble::NotThere(Text::of(error)))?;
            format!("{proxy}:{name}")
        }
        _ => proxy.clone(),
    };
    Ok((at, deployment.reads_only(path)))
}

fn no_pooler() -> Trouble {
    Trouble::NotThere(text!("в развёртывании нет узла pgbouncer", "the deployment has no pgbouncer node"))
}

fn no_pooler_named(name: &str) -> Trouble {
    Trouble::NotThere(text!(
        "в развёртывании нет узла pgbouncer `{name}`",
        "the deployment has no pgbouncer node `{name}`"
    ))
}

fn no_proxy() -> Trouble {
    Trouble::NotThere(text!("в развёртывании нет узла haproxy", "the deployment has no haproxy node"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::world::World;
    use crate::world::simulated::Simulated;
    use labrun_lab::model::Lang;

    fn resolved(lab: &str, paths: &[&str], readers: u32) -> Result<Vec<WorkloadPath>, Trouble> {
        let loaded = labrun_lab::load(lab).unwrap();
        let folder = tempfile::tempdir().unwrap();
        let world = Simulated::new(&loaded, folder.path(), &[]);
        let start = serde_json::json!({"name": "w", "paths": paths, "readers": readers});
        resolve(&serde_json::from_value(start).unwrap(), world.deployment(), Some(&loaded.lab.file.topology))
    }

    fn ways_of(paths: &[&str]) -> Result<Vec<(String, Vec<String>)>, Trouble> {
        let resolved = resolved("builtin:ha-postgres", paths, 0)?;
        Ok(resolved.into_iter().map(|path| (path.name, path.nodes)).collect())
    }

    #[test]
    fn clients_only_read_on_an_entry_point_for_standbys() {
        let lab = "builtin:reads";
        let paths = resolved(lab, &["proxy", "proxy:read"], 1).unwrap();
        let shown: Vec<_> = paths.iter().map(|path| (path.nodes[0].as_str(), path.is_read_only)).collect();
        assert_eq!(shown, [("haproxy", false), ("haproxy:read", true)]);
        match resolved(lab, &["proxy:read"], 0) {
            Err(Trouble::NotThere(why)) => assert!(why.get(Lang::En).contains("accepts no writes")),
            other => panic!("{other:?}"),
        }
        assert!(matches!(resolved(lab, &["proxy:reed"], 1), Err(Trouble::NotThere(_))));
    }

    #[test]
    fn a_path_can_lead_through_another_pooler() {
        let paths = resolved("builtin:pgbouncer", &["pooler", "pooler:routed"], 0).unwrap();
        assert_eq!(paths.iter().map(|path| path.nodes[0].as_str()).collect::<Vec<_>>(), ["pgbouncer", "routed"]);
        assert!(matches!(resolved("builtin:pgbouncer", &["pooler:haproxy"], 0), Err(Trouble::NotThere(_))));
    }

    #[test]
    fn a_path_can_use_one_haproxy_or_all_in_turn() {
        let folder = tempfile::tempdir().unwrap();
        let nodes_of = |more: &str, paths: &[&str]| {
            let lab = format!(
                "lab: labrun/v1\nname: t\ntitle: T\nparts: [{{id: r, checks: [{{use: cluster-ready}}]}}]\n\
                 topology: {{nodes: {{e: {{kind: etcd}}, a: {{kind: postgres}}, b: {{kind: postgres}}{more}}}}}"
            );
            std::fs::write(folder.path().join("lab.yaml"), lab).unwrap();
            let paths = resolved(folder.path().to_str().unwrap(), paths, 0).unwrap();
            Vec::from_iter(paths.iter().map(|path| path.nodes.join(" ")))
        };
        let more = ", x: {kind: haproxy}, z: {kind: haproxy}, p: {kind: pgbouncer}";
        assert_eq!(nodes_of(more, &["proxy", "proxy:z", "proxies", "clients"]), ["x", "z", "x z", "p"]);
        assert_eq!(nodes_of("", &["clients"]), ["a b"]);
    }

    #[test]
    fn each_gives_one_path_per_node() {
        let path =
            |name: &str, nodes: &[&str]| (name.to_owned(), nodes.iter().map(|node| (*node).to_owned()).collect());
        let expected: Vec<(String, Vec<String>)> = vec![
            path("proxy", &["haproxy"]),
            path("direct", &["pg-master", "pg-slave"]),
            path("pg-master", &["pg-master"]),
            path("pg-slave", &["pg-slave"]),
        ];
        assert_eq!(ways_of(&["proxy", "direct", "each"]).unwrap(), expected);
        assert!(matches!(ways_of(&["around"]), Err(Trouble::NoValue(_))));
        assert!(matches!(ways_of(&[]), Err(Trouble::NoValue(_))));
    }
}
