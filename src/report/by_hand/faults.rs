//! The commands that inject faults into containers, and that undo them.

use std::collections::BTreeSet;

use super::script::word;
use super::{Done, Writer};
use labrun_lab::localized;
use labrun_lab::model::{AgentKind, FaultKind, FaultStep};
use labrun_lab::results::ChaosResult;
use labrun_topology::Service;

/// A fault that has not been undone.
#[derive(Debug, Clone)]
pub struct Active {
    kind: FaultKind,
    nodes: Vec<String>,
    /// The other ends of a connection.
    to: Vec<String>,
    /// Whether the packets from `to` pass.
    is_one_way: bool,
}

impl Writer<'_> {
    pub(super) fn fault_step(&mut self, step: &FaultStep, done: &Done<'_>) -> Option<()> {
        if step.is_down_and_up() {
            self.roles.may_have_changed();
            // `down` cannot remove the network while the client is in it.
            self.script.run("docker compose rm --stop --force --volumes".to_owned());
            self.script.run("docker compose up -d".to_owned());
            return Some(());
        }
        let result = done.fact.fault().unwrap_or_default();
        let nodes = Some(done.fact.nodes()).filter(|nodes| !nodes.is_empty())?;
        if step.on == "dcs_leader" {
            self.find_dcs_leader(nodes.first()?);
        }
        // No connection works without the leader's packets. Each further command would take time, and a leader that is cut
        // off accepts writes only for a few seconds.
        let is_one_way = step.one_way || result.role.as_deref() == Some("leader");
        self.fault(Active { kind: step.kind, nodes, to: result.to, is_one_way })
    }

    /// Repeats the faults of the run's schedule.
    pub(super) fn chaos(&mut self, done: &Done<'_>) -> Option<()> {
        for one in done.fact.result::<ChaosResult>()?.injected {
            self.fault(Active { kind: one.kind, nodes: one.nodes.clone(), to: one.to, is_one_way: false })?;
            self.script.run(format!("sleep {}", one.held_ms.div_ceil(1000)));
            self.heal(&one.nodes);
        }
        Some(())
    }

    fn fault(&mut self, mut fault: Active) -> Option<()> {
        self.roles.may_have_changed();
        if fault.kind == FaultKind::Isolate {
            let all = self.run.nodes.iter().map(|node| node.name.clone());
            let clients = self.run.lab.topology.client_names();
            fault.to = all.filter(|node| !fault.nodes.contains(node) && !clients.contains(node)).collect();
        }
        let (kind, nodes) = (fault.kind, fault.nodes.clone());
        let containers: Vec<String> = nodes.iter().map(|node| self.nodes.container(node)).collect();
        let each = |command: &dyn Fn(&str) -> String| containers.iter().map(|name| command(name)).collect::<Vec<_>>();
        let commands = match kind {
            FaultKind::Stop => each(&|name| format!("docker stop {name}")),
            FaultKind::Kill => each(&|name| format!("docker kill {name}")),
            FaultKind::Pause => each(&|name| format!("docker pause {name}")),
            FaultKind::Hang => each(&|name| format!("send_signal {name} STOP postgres")),
            FaultKind::Freeze => {
                self.note_on_freezing(&nodes);
                each(&|name| format!("send_signal {name} STOP patroni"))
            }
            FaultKind::Crash => nodes.iter().map(|node| self.crash(node)).collect::<Option<_>>()?,
            FaultKind::Isolate | FaultKind::Cut => {
                let senders = senders(&fault);
                self.faults.push(fault);
                senders.iter().for_each(|node| self.drop_packets(node));
                return Some(());
            }
            FaultKind::Slow => {
                self.script.note(&localized!(
                    "НЕЛЬЗЯ ПОВТОРИТЬ ВРУЧНУЮ: эти команды умеют только разрывать связь между контейнерами, но не замедлять \
                     её. Следующие шаги покажут значения без задержки.",
                    "NOT POSSIBLE BY HAND: these commands can cut the network between containers, but not slow it down. \
                     The next steps show values without the delay."
                ));
                return Some(());
            }
            FaultKind::Start | FaultKind::Restart => {
                nodes.iter().for_each(|node| self.start(kind.word(), node));
                return Some(());
            }
            FaultKind::Recreate => {
                for node in &nodes {
                    self.script.run(format!("docker compose rm --stop --force --volumes {}", word(node)));
                    self.script.run(format!("docker compose up -d --no-deps {}", word(node)));
                }
                return Some(());
            }
            FaultKind::Heal => {
                self.heal(&nodes);
                return Some(());
            }
        };
        commands.into_iter().for_each(|command| self.script.run(command));
        self.faults.push(fault);
        Some(())
    }

    fn crash(&self, node: &str) -> Option<String> {
        let file = format!("{}/postmaster.pid", self.nodes.data_dir(node)?);
        let container = self.nodes.container(node);
        Some(format!("docker exec {container} sh -c 'kill -KILL \"$(head -n 1 \"$0\")\"' {}", word(&file)))
    }

    fn note_on_freezing(&mut self, nodes: &[String]) {
        let mut services = nodes.iter().filter_map(|node| self.nodes.get(node)).map(|node| &node.service);
        if services.any(|service| matches!(service, Service::Postgres { agent: AgentKind::Labrun, .. })) {
            self.script.note(&localized!(
                "ОТЛИЧИЕ ОТ ПРОГОНА: у Patroni в проекте нет watchdog. Пока он заморожен, его PostgreSQL никто не \
                 остановит, и прежний лидер останется основным сервером рядом с новым.",
                "DIFFERENT FROM THE RUN: Patroni has no watchdog in the project. While it is frozen, nothing stops its \
                 PostgreSQL, so an old leader stays a primary beside the new one."
            ));
        }
    }

    fn start(&mut self, verb: &str, node: &str) {
        let command = self.start_command(verb, node);
        self.script.run(command);
        let ends = |fault: &Active| fault.kind.starts_what_it_hit();
        self.faults.iter_mut().filter(|fault| ends(fault)).for_each(|fault| fault.nodes.retain(|hit| hit != node));
        self.faults.retain(|fault| !fault.nodes.is_empty());
        // A container starts with a new network.
        self.drop_packets(node);
        if self.nodes.dcs(None).any(|server| server.name == node) {
            self.restart_for_dcs_settings();
        }
    }

    /// Undoes the faults that affect one of the nodes, the newest first.
    fn heal(&mut self, nodes: &[String]) {
        let affects = |fault: &Active| {
            let other_ends = fault.to.iter().filter(|_| fault.kind != FaultKind::Isolate);
            fault.nodes.iter().chain(other_ends).any(|node| nodes.contains(node))
        };
        while let Some(place) = self.faults.iter().rposition(affects) {
            let fault = self.faults.remove(place);
            for node in senders(&fault) {
                self.undo(fault.kind, &node);
            }
        }
    }

    fn undo(&mut self, kind: FaultKind, node: &str) {
        let container = self.nodes.container(node);
        match kind {
            FaultKind::Stop | FaultKind::Kill => self.start("start", node),
            FaultKind::Pause => self.script.run(format!("docker unpause {container}")),
            FaultKind::Hang => self.script.run(format!("send_signal {container} CONT postgres")),
            FaultKind::Freeze => {
                let address = word(&self.nodes.sql_address(node).unwrap_or_default());
                self.script.run(format!("sql {address} 'SELECT NOT pg_is_in_recovery() AS is_still_primary'"));
                self.script.run(format!("send_signal {container} CONT patroni"));
            }
            FaultKind::Isolate | FaultKind::Cut if self.is_running(node) => {
                self.script.run(format!("pass_packets {container}"));
                self.drop_packets(node);
            }
            // A stopped container has lost its routes, and Patroni starts PostgreSQL after a crash.
            FaultKind::Isolate | FaultKind::Cut | FaultKind::Crash => {}
            // These never become active.
            FaultKind::Slow | FaultKind::Start | FaultKind::Restart | FaultKind::Recreate | FaultKind::Heal => {}
        }
    }

    /// Drops the packets of a node that the active faults do not let pass.
    fn drop_packets(&mut self, node: &str) {
        let is_in = |nodes: &[String]| nodes.iter().any(|known| known == node);
        let mut receivers = BTreeSet::new();
        for fault in self.faults.iter().filter(|fault| fault.kind.is_of_network()) {
            receivers.extend(fault.to.iter().filter(|_| is_in(&fault.nodes)));
            receivers.extend(fault.nodes.iter().filter(|_| is_in(&fault.to) && !fault.is_one_way));
        }
        receivers.retain(|receiver| *receiver != node && self.is_running(receiver));
        let receivers: Vec<String> = receivers.into_iter().map(|receiver| self.nodes.container(receiver)).collect();
        if !receivers.is_empty() && self.is_running(node) {
            self.script.run(format!("drop_packets {} {}", self.nodes.container(node), receivers.join(" ")));
        }
    }

    /// Whether a node has an active fault of one of these kinds.
    pub(super) fn has_fault(&self, node: &str, kinds: &[FaultKind]) -> bool {
        self.faults.iter().any(|fault| kinds.contains(&fault.kind) && fault.nodes.iter().any(|hit| hit == node))
    }

    fn is_running(&self, node: &str) -> bool {
        !self.has_fault(node, &[FaultKind::Stop, FaultKind::Kill])
    }

    /// Whether a node answers, and can reach the others.
    pub(super) fn is_reachable(&self, node: &str) -> bool {
        self.is_running(node) && !self.has_fault(node, &[FaultKind::Pause, FaultKind::Freeze, FaultKind::Isolate])
    }
}

/// The nodes on which a fault changes something.
fn senders(fault: &Active) -> Vec<String> {
    fault.nodes.iter().chain(fault.to.iter().filter(|_| !fault.is_one_way)).cloned().collect()
}
