//! Validates the names in a check that depend on the lab: of nodes, and of workloads that earlier checks started.

use std::collections::HashSet;

use super::Meaning;
use super::check::{CheckSource, aim, names_node};
use super::names::ROLES;
use crate::clusters::{self, STANDBY_LEADER};
use crate::diagnostic::{Code, Diagnostic, did_you_mean, listed, nearest};
use crate::entry_points::{self, takes_writes};
use crate::expr;
use crate::localized;
use crate::model::{Node, StepAction, Topology, WorkloadStep};
use crate::pooler;

impl Meaning<'_> {
    /// Checks that the nodes in the check's steps exist in this lab.
    pub(super) fn targets(&mut self, source: &CheckSource, topology: &Topology) {
        let clusters = clusters::clusters(topology);
        for (list, index, action) in actions(source) {
            self.clusters(source, (list, &index, action), &clusters);
            for ([kind, key], on) in targets(action).into_iter().filter(|(_, on)| names_node(on)) {
                if topology.nodes.contains_key(on) || kind == "sql" && pooler::is_console(topology, on) {
                    continue;
                }
                if clusters::split(on).1.is_some() {
                    continue;
                }
                if kind == "sql" && entry_points::split(on).is_some() {
                    self.entry_point(source, &[list, &index, kind, key], on, topology);
                    continue;
                }
                let nodes = || topology.nodes.keys().map(String::as_str);
                let has_pooler = topology.nodes.values().any(|node| matches!(node, Node::Pgbouncer(_)));
                let exists = |role: &&str| match *role {
                    pooler::ROLE => has_pooler,
                    STANDBY_LEADER => clusters.len() > 1,
                    _ => true,
                };
                let roles = || ROLES.into_iter().filter(exists);
                let near = other_word(on).or(nearest(on, roles().chain(nodes())));
                let near = near
                    .map(|near| localized!("возможно, имелось в виду `{near}`; ", "did you mean `{near}`? "))
                    .unwrap_or_default();
                let help = localized!(
                    "{near}роли: {}; узлы: {}",
                    "{near}roles are {}; nodes are {}",
                    listed(roles()),
                    listed(nodes())
                );
                let message = localized!(
                    "в этой лабораторной нет ни роли, ни узла `{on}`",
                    "`{on}` is neither a role nor a node of this lab"
                );
                let finding = Diagnostic::error(Code::UnknownTarget, message);
                self.in_check(source, &[list, &index, kind, key], finding, &help);
            }
        }
    }

    /// Checks the clusters that an action names, and the roles in them: `leader@CLUSTER`.
    fn clusters(
        &mut self,
        source: &CheckSource,
        (list, index, action): (&str, &str, &StepAction),
        clusters: &[String],
    ) {
        let named = match action {
            StepAction::Cluster(step) => step.of.as_deref(),
            StepAction::Wait(step) => step.of.as_deref(),
            StepAction::Dcs(step) => step.of.as_deref(),
            _ => None,
        };
        let named = named.map(|cluster| (vec![action.kind(), "of"], None, cluster));
        let written = match action {
            StepAction::Workload(WorkloadStep::Start(start)) => start.clusters.as_slice(),
            _ => &[],
        };
        let written = written.iter().map(|cluster| (vec!["workload", "start", "clusters"], None, cluster.as_str()));
        let in_roles = targets(action).into_iter().filter_map(|(key, on)| match clusters::split(on) {
            (role, Some(cluster)) => Some((key.to_vec(), Some(role), cluster)),
            _ => None,
        });
        for (keys, role, cluster) in named.into_iter().chain(written).chain(in_roles) {
            let (kind, path) = (action.kind(), [&[list, index], &keys[..]].concat());
            let is_known = |role: &str| clusters::ROLES.contains(&role) || role == clusters::ALL && kind == "fault";
            if let Some(role) = role.filter(|role| !expr::is_template(role) && !is_known(role)) {
                let message = localized!(
                    "`{role}` — не роль узла кластера, поэтому `{role}@{cluster}` указать нельзя",
                    "`{role}` is not a role in a cluster, so `{role}@{cluster}` selects no node"
                );
                let help = localized!(
                    "роли в кластере: {}; для сбоев ещё `all` — все его узлы",
                    "roles in a cluster are {}; faults also accept `all`, which means all of its nodes",
                    listed(clusters::ROLES)
                );
                let finding = Diagnostic::error(Code::UnknownTarget, message);
                self.in_check(source, &path, finding, &help);
            } else if !expr::is_template(cluster) && !clusters.iter().any(|known| known == cluster) {
                let known = || clusters.iter().map(String::as_str);
                let help = match nearest(cluster, known()) {
                    Some(near) => did_you_mean(near),
                    None => localized!(
                        "кластер — это `scope` его узлов; в лабораторной есть: {}",
                        "a cluster is the `scope` of its nodes; this lab has {}",
                        listed(known())
                    ),
                };
                let message =
                    localized!("в этой лабораторной нет кластера `{cluster}`", "this lab has no cluster `{cluster}`");
                let finding = Diagnostic::error(Code::UnknownTarget, message);
                self.in_check(source, &path, finding, &help);
            }
        }
    }

    /// Checks the entry points of HAProxy that the check's workloads use.
    pub(super) fn workload_paths(&mut self, source: &CheckSource, topology: &Topology) {
        for (list, index, action) in actions(source) {
            let StepAction::Workload(WorkloadStep::Start(start)) = action else { continue };
            for (number, path) in start.paths.iter().enumerate() {
                let number = number.to_string();
                let at = [list, index.as_str(), "workload", "start", "paths", number.as_str()];
                if entry_points::split(path).is_some() {
                    self.entry_point(source, &at, path, topology);
                }
                let point = entry_points::find(topology, path).filter(|point| point.has_role || !point.is_main());
                if start.readers == 0 && point.is_some_and(|point| !point.selects().is_none_or(takes_writes)) {
                    let message = localized!(
                        "`{path}` ведёт не только к лидеру, поэтому эта нагрузка не может через неё писать",
                        "`{path}` does not lead to the leader only, so this workload cannot write to it"
                    );
                    let help = localized!(
                        "добавьте `readers: 1`: на таком пути нагрузка только читает; или используйте `direct`",
                        "add `readers: 1`: on such a path, a workload only reads; or use `direct`"
                    );
                    self.in_check(source, &at, Diagnostic::warning(Code::ProxyCheck, message), &help);
                }
            }
        }
    }

    /// Checks that an entry point of HAProxy, `proxy:read`, exists.
    fn entry_point(&mut self, source: &CheckSource, path: &[&str], on: &str, topology: &Topology) {
        if entry_points::find(topology, on).is_some() {
            return;
        }
        let names = topology.nodes.values().flat_map(|node| match node {
            Node::Haproxy(node) => entry_points::entry_points(topology, node),
            _ => Vec::new(),
        });
        let names: Vec<String> = names.map(|point| format!("proxy:{}", point.name)).collect();
        let help = match nearest(on, names.iter().map(String::as_str)) {
            Some(near) => did_you_mean(near),
            None => localized!(
                "добавьте её узлу HAProxy, например `ports: {{read: replica}}`",
                "add it to the HAProxy node, for example `ports: {{read: replica}}`"
            ),
        };
        let message = localized!("в этой лабораторной нет точки входа `{on}`", "this lab has no entry point `{on}`");
        self.in_check(source, path, Diagnostic::error(Code::UnknownTarget, message), &help);
    }

    /// Checks that the workloads that the check stops were started, by itself or by an earlier check.
    pub(super) fn stopped_workloads(&mut self, source: &CheckSource, started: &HashSet<&str>) {
        for (list, index, action) in actions(source) {
            if let StepAction::Workload(WorkloadStep::Stop(name)) = action
                && !started.contains(name.as_str())
            {
                let mut names: Vec<&str> = started.iter().copied().collect();
                names.sort_unstable();
                let help = match nearest(name, names.iter().copied()) {
                    Some(near) => did_you_mean(near),
                    None if names.is_empty() => localized!(
                        "сначала запустите её: `workload: {{start: …}}`",
                        "start it first: `workload: {{start: …}}`"
                    ),
                    None => localized!("есть такие нагрузки: {}", "workloads: {}", listed(names)),
                };
                let message = localized!(
                    "нагрузка `{name}` до этого шага не запущена",
                    "the workload `{name}` is not started before"
                );
                let finding = Diagnostic::error(Code::UnknownName, message);
                self.in_check(source, &[list, &index, "workload", "stop"], finding, &help);
            }
        }
    }

    fn in_check(&mut self, source: &CheckSource, path: &[&str], finding: Diagnostic, help: &str) {
        let inner = Meaning { file: &source.file, tree: &source.tree, findings: &mut Vec::new() };
        let place = inner.value(path);
        self.findings.push(finding.at(&source.file, place, "").advice(help));
    }
}

/// The actions of a check, each with its list of steps and its position in it.
fn actions(source: &CheckSource) -> impl Iterator<Item = (&'static str, String, &StepAction)> {
    let lists = [("steps", &source.check.steps), ("finally", &source.check.finally)];
    lists.into_iter().flat_map(|(list, steps)| {
        steps.iter().enumerate().map(move |(index, step)| (list, index.to_string(), &step.action))
    })
}

/// The targets of an action with their keys.
fn targets(action: &StepAction) -> Vec<([&'static str; 2], &str)> {
    let to = match action {
        StepAction::Fault(fault) => fault.to.as_deref(),
        StepAction::Operate(operate) => operate.to.as_deref(),
        _ => None,
    };
    let on = aim(action).map(|(kind, on)| ([kind, "on"], on));
    on.into_iter().chain(to.map(|to| ([action.kind(), "to"], to))).collect()
}

/// The role for a common synonym.
fn other_word(word: &str) -> Option<&'static str> {
    match word {
        "master" | "primary" => Some("leader"),
        "slave" | "standby" | "secondary" => Some("replica"),
        "haproxy" | "balancer" => Some("proxy"),
        "pgbouncer" => Some(pooler::ROLE),
        "zookeeper" | "zk" => Some("dcs"),
        _ => None,
    }
}
