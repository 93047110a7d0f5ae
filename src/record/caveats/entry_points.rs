//! The entry points that nothing in a run has used. One that a program may have used is not among them.

use crate::{NodeFacts, Run, Source, Verdict};
use labrun_lab::design::routes::Routes;
use labrun_lab::entry_points;
use labrun_lab::model::{Node, Topology, WorkloadStart};
use labrun_lab::pooler;
use labrun_lab::results::EntryPointsResult;

/// Their names, as `NODE` or `NODE:NAME`.
pub(super) fn unused(run: &Run) -> Vec<String> {
    let topology = &run.lab.topology;
    let of_programs = run.nodes.iter().filter(|node| is_known_to_a_program(run, node));
    let mut pending = Vec::from_iter(of_programs.flat_map(|node| of_node(topology, &node.name)));
    for fact in &run.facts {
        match &fact.source {
            Source::Sql { via, .. } => pending.push(name_of(topology, via)),
            Source::Workload { .. } => {
                let mut paths = fact.started_workload().unwrap_or_default().paths;
                if let Some(stopped) = fact.stopped_workload() {
                    paths.extend(stopped.paths().into_keys().map(str::to_owned));
                }
                pending.extend(paths.iter().flat_map(|path| of_path(topology, path)));
            }
            Source::Step { action, .. } if action == "entry_points" || action == crate::survival::READS => {
                let tested = fact.result::<EntryPointsResult>().unwrap_or_default().tested;
                pending.extend(tested.into_iter().map(|point| point.name));
            }
            _ => {}
        }
    }
    // A check that has failed on HAProxy's statistics has tested it, although it has opened no session.
    let mut steps = run.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.steps);
    if steps.any(|step| step.action == "haproxy" && step.verdict == Verdict::Fail) {
        pending.push(name_of(topology, "proxy"));
    }
    let mut unused = Vec::from_iter(run.nodes.iter().flat_map(|node| of_node(topology, &node.name)));
    let routes = Routes::in_all_clusters(topology);
    let entries = Vec::from_iter(pending.iter().filter_map(|used| routes.find(used)));
    let used = routes.reached_from(&entries, &[]);
    unused.retain(|name| used.iter().all(|route| route.at != *name));
    unused
}

/// The entry point that is the target of a step, such as `proxy:read`.
fn name_of(topology: &Topology, on: &str) -> String {
    entry_points::find_with_node(topology, on).map_or_else(|| on.to_owned(), |(node, point)| point.address(node))
}

fn of_node(topology: &Topology, node: &str) -> Vec<String> {
    match topology.nodes.get(node) {
        Some(Node::Haproxy(own)) => {
            entry_points::entry_points(topology, own).iter().map(|it| it.address(node)).collect()
        }
        Some(Node::Pgbouncer(_) | Node::Dns(_)) => vec![node.to_owned()],
        _ => Vec::new(),
    }
}

/// Those that the clients on a workload's path may use.
fn of_path(topology: &Topology, path: &str) -> Vec<String> {
    let nodes = |is: fn(&Node) -> bool| topology.nodes.iter().filter(move |it| is(it.1)).map(|it| it.0.clone());
    match (path, path.split_once(':')) {
        (WorkloadStart::PROXIES | WorkloadStart::CLIENTS, _) => {
            WorkloadStart::entry_points_of(path, topology).unwrap_or_default()
        }
        (pooler::ROLE, _) => nodes(|node| matches!(node, Node::Pgbouncer(_))).take(1).collect(),
        (_, Some(("entry", _))) => topology.nodes.keys().cloned().collect(),
        (_, Some((_, node))) if entry_points::find(topology, path).is_none() => vec![name_of(topology, node)],
        _ => vec![name_of(topology, path)],
    }
}

/// Whether a command or a service names the node. labrun does not see where they connect.
fn is_known_to_a_program(run: &Run, node: &NodeFacts) -> bool {
    let is_named = |text: &String| {
        let mut words = text.split(|c: char| !c.is_alphanumeric() && !"-_.".contains(c));
        words.any(|word| word == node.name || word == node.address)
    };
    let mut services = run.lab.topology.nodes.values().filter(|it| matches!(it, Node::Service(_)));
    services.any(|service| service.needs().contains(&node.name))
        || run.facts.iter().any(|fact| matches!(&fact.source, Source::Exec { argv } if argv.iter().any(is_named)))
}
