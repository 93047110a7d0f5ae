//! Checks that PostgreSQL accepts enough connections for the lab's workloads, the agents and labrun.

use std::collections::HashMap;

use serde_json::Value;

use super::Meaning;
use crate::diagnostic::Code;
use crate::model::{CheckFile, LabFile, Node, StepAction, Topology, WorkloadStep};
use crate::pooler;
use crate::settings::{self, at};
use crate::text;

const PATH: [&str; 5] = ["bootstrap", "dcs", "postgresql", "parameters", "max_connections"];
/// Patroni's default, and its minimum (see "Important rules" under "Dynamic Configuration Settings" in its documentation).
const DEFAULT: u64 = 100;
const LEAST: u64 = 25;
/// Connections of labrun itself: its current step, the observation of the node, and the table of a workload.
const OWN: u64 = 3;
/// PgBouncer's default for `default_pool_size`.
const POOL: u64 = 20;

impl Meaning<'_> {
    pub(super) fn connections(&mut self, lab: &LabFile, checks: &[&CheckFile]) {
        let mut nodes = lab.topology.nodes.iter().filter_map(|(name, node)| match node {
            Node::Postgres(node) => Some((name, node)),
            _ => None,
        });
        let Some((name, node)) = nodes.next() else { return };
        let merged = settings::patroni(&lab.topology.defaults, node);
        let place = self.setting_of(name, &PATH);
        let written = at(&merged, &PATH).and_then(number);
        if let Some(written) = written.filter(|written| *written < LEAST) {
            let message = text!(
                "`max_connections: {written}` не действует: Patroni принимает значения от {LEAST}",
                "`max_connections: {written}` has no effect, because Patroni's minimum is {LEAST}"
            );
            self.warning(Code::TooFewConnections, message, place.clone()).with_help(text!(
                "кластер использует значение по умолчанию, {DEFAULT}; напишите {LEAST} или больше",
                "the cluster uses the default of {DEFAULT}; write {LEAST} or more"
            ));
        }
        // The agent of each node connects to its own server, and those of standbys also to the leader.
        let agents = 2 + u64::try_from(nodes.count()).unwrap_or(u64::MAX);
        let clients = most_clients(checks).saturating_add(pooled(&lab.topology));
        let accepted = written.filter(|written| *written >= LEAST);
        let (needed, limit) = (clients.saturating_add(agents + OWN), accepted.unwrap_or(DEFAULT));
        if needed > limit {
            let message = text!(
                "PostgreSQL принимает подключений: {limit}, а этой лабораторной нужно {needed}",
                "PostgreSQL accepts {limit} connections, but this lab needs {needed}"
            );
            self.warning(Code::TooFewConnections, message, place).with_help(text!("клиенты нагрузок открывают {clients}, агенты {agents}, labrun {OWN}; задайте в `bootstrap.dcs.postgresql.parameters.max_connections` больше {needed} или запустите меньше клиентов", "clients of workloads open {clients}, the agents {agents} and labrun {OWN}; set \
                 `bootstrap.dcs.postgresql.parameters.max_connections` to more than {needed}, or start fewer clients"
            ));
        }
    }
}

/// The connections that PgBouncer opens for its clients.
fn pooled(topology: &Topology) -> u64 {
    let poolers = topology.nodes.values().filter_map(|node| match node {
        Node::Pgbouncer(node) => Some(node.effective(&topology.defaults)),
        _ => None,
    });
    poolers.map(|settings| settings.get("default_pool_size").and_then(Value::as_u64).unwrap_or(POOL)).sum()
}

/// The highest number of clients of workloads that run at the same time, without those of PgBouncer. All of them can use
/// the same node.
fn most_clients(checks: &[&CheckFile]) -> u64 {
    let (mut running, mut most) = (HashMap::new(), 0);
    for step in checks.iter().flat_map(|check| check.steps.iter().chain(&check.finally)) {
        match &step.action {
            StepAction::Workload(WorkloadStep::Start(start)) => {
                let paths = start.paths.iter().filter(|path| !pooler::is_path(path)).count();
                let paths = u64::try_from(paths).unwrap_or(u64::MAX);
                let clients = u64::from(start.clients) + u64::from(start.readers);
                running.insert(start.name.as_str(), clients.saturating_mul(paths));
            }
            StepAction::Workload(WorkloadStep::Stop(name)) => {
                running.remove(name.as_str());
            }
            _ => {}
        }
        most = most.max(running.values().sum());
    }
    most
}

/// A number, which can also be written as text.
pub(super) fn number(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}
