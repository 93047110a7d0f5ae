//! The backend for nodes that are controlled with ssh. The user's own commands are used where they are given.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join_all;
use tokio::time::Instant;

use super::super::backend::CommandBackend;
use super::host::{Host, own_address_towards};
use super::script::Answer;
use super::{SshProblem, network};
use crate::nodes::waves;
use crate::trial::Trial;
use crate::{
    Backend, DeployError, Deployment, ExecOutput, LogPart, LogSink, NetworkRule, NodeAction, NodeCommands, NodeControl,
    NodeStatus, Placement, ProcessGroup, ProcessSignal, Processes, Progress, SshSettings,
};
use labrun_lab::model::{FaultKind, Text};
use labrun_lab::text;

/// The time limit for a script. On an isolated node, sudo may wait for a name server.
const LIMIT: Duration = Duration::from_secs(45);
/// The time limit for a clean shutdown.
const STOP_LIMIT: Duration = Duration::from_secs(330);
/// How long undoing a fault waits for a node that cannot be reached: its watchdog may have rebooted it.
const RETURN_LIMIT: Duration = Duration::from_secs(90);

/// Controls the nodes that have a host with ssh, and the others with their commands.
#[derive(Debug)]
pub struct SshBackend {
    commands: CommandBackend,
    /// By the nodes' names.
    pub(super) hosts: BTreeMap<String, Host>,
    /// Two nodes with the same host. They would have the same unit, so a fault could hit the wrong one.
    twins: Option<(String, String)>,
}

impl SshBackend {
    /// The backend for the values of [`NodeControl::Ssh`].
    pub fn new(
        deployment: Deployment,
        settings: &SshSettings,
        hosts: &BTreeMap<String, String>,
        commands: &BTreeMap<String, NodeCommands>,
    ) -> SshBackend {
        let twins = hosts.iter().find_map(|(node, host)| {
            let (twin, _) = hosts.iter().find(|other| other.0 != node && other.1 == host)?;
            Some((node.clone(), twin.clone()))
        });
        let hosts = deployment.nodes.iter().filter_map(|node| {
            Some((node.name.clone(), Host::new(&deployment, node, hosts.get(&node.name)?, settings)))
        });
        let hosts = hosts.collect();
        SshBackend { commands: CommandBackend { deployment, commands: commands.clone() }, hosts, twins }
    }

    /// The backend of a deployment that uses ssh.
    pub(super) fn of(deployment: &Deployment) -> Option<SshBackend> {
        let Placement::Attached(placement) = &deployment.placement else { return None };
        let NodeControl::Ssh { settings, hosts, commands } = &placement.control else { return None };
        Some(SshBackend::new(deployment.clone(), settings, hosts, commands))
    }

    /// Whether these faults, or the node's status, need ssh.
    pub(super) fn needs_ssh(&self, node: &str, faults: &[FaultKind]) -> bool {
        let has_no_command = |kind: &FaultKind| {
            self.commands.lacks(*kind).is_some() || self.commands.lacks_on(node, NodeAction::Fault(*kind)).is_some()
        };
        self.host_unless(node, takes_down).is_some() || faults.iter().any(has_no_command)
    }

    /// The node's host, unless the user's commands do the job.
    fn host_unless(&self, node: &str, is_given: fn(&NodeCommands) -> bool) -> Option<&Host> {
        self.hosts.get(node).filter(|_| !self.commands.commands.get(node).is_some_and(is_given))
    }

    async fn inject(&self, host: &Host, call: &'static str, limit: Duration) -> Result<(), DeployError> {
        match self.shared_host() {
            Some(why) => Err(failed(&host.node, call, why)),
            None => run(host, call, limit).await.map(drop),
        }
    }

    fn shared_host(&self) -> Option<Text> {
        let (one, other) = self.twins.as_ref()?;
        Some(text!(
            "у {one} и {other} один и тот же адрес для ssh, поэтому сбой мог бы задеть не тот узел",
            "{one} and {other} have the same host for ssh, so a fault could hit the wrong one"
        ))
    }
}

/// Whether the user's commands take the node down. They may switch off the whole machine, with its ssh server.
fn takes_down(commands: &NodeCommands) -> bool {
    !commands.stop.is_empty() || !commands.kill.is_empty()
}

fn failed(node: &str, call: &str, why: Text) -> DeployError {
    DeployError::process(text!("выполнить `{call}` на {node} по ssh", "{call} on {node} with ssh"), why)
}

async fn run(host: &Host, call: &'static str, limit: Duration) -> Result<Answer, DeployError> {
    host.run(call, limit).await.map_err(|problem| failed(&host.node, call, Text::of(&problem)))
}

async fn undo(host: &Host, call: &'static str) -> Result<(), DeployError> {
    let deadline = Instant::now() + RETURN_LIMIT;
    loop {
        match host.run(call, LIMIT).await {
            Ok(_) => return Ok(()),
            Err(SshProblem::Unreachable { .. }) if Instant::now() < deadline => {}
            Err(problem) => return Err(failed(&host.node, call, Text::of(&problem))),
        }
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
}

fn only_isolation() -> Text {
    text!(
        "по ssh можно только отрезать от сети целый узел (`isolate`)",
        "with ssh, only a whole node can be cut off (`isolate`)"
    )
}

fn no_host(node: &str) -> Text {
    text!("узел {node} не управляется по ssh", "{node} is not controlled with ssh")
}

#[async_trait]
impl Backend for SshBackend {
    fn deployment(&self) -> &Deployment {
        &self.commands.deployment
    }

    async fn up(&self, progress: &dyn Progress) -> Result<(), DeployError> {
        waves::up(self, &[], progress).await
    }

    async fn start(&self, node: &str) -> Result<(), DeployError> {
        if let Some(host) = self.host_unless(node, |given| !given.start.is_empty()) {
            return undo(host, "start").await;
        }
        self.commands.start(node).await?;
        // A fault that was injected with ssh has a timer. If it cannot be cancelled, it starts a unit that is running.
        if let Some(host) = self.hosts.get(node) {
            let _ = host.run("started", LIMIT).await;
        }
        Ok(())
    }

    async fn stop(&self, node: &str) -> Result<(), DeployError> {
        match self.host_unless(node, |given| !given.stop.is_empty()) {
            Some(host) => self.inject(host, "stop", STOP_LIMIT).await,
            None => self.commands.stop(node).await,
        }
    }

    async fn kill(&self, node: &str) -> Result<(), DeployError> {
        match self.host_unless(node, |given| !given.kill.is_empty()) {
            Some(host) => self.inject(host, "kill", LIMIT).await,
            None => self.commands.kill(node).await,
        }
    }

    async fn freeze(&self, node: &str) -> Result<(), DeployError> {
        self.commands.freeze(node).await
    }

    async fn thaw(&self, node: &str) -> Result<(), DeployError> {
        self.commands.thaw(node).await
    }

    fn lacks(&self, kind: FaultKind) -> Option<Text> {
        match kind {
            FaultKind::Cut | FaultKind::Slow => Some(only_isolation()),
            FaultKind::Recreate => self.deployment().rules_out(kind),
            FaultKind::Freeze => Some(text!("по ssh нельзя заморозить агент", "the agent cannot be frozen with ssh")),
            FaultKind::Isolate => {
                self.shared_host().or_else(|| network::runs_on_a_node(self.deployment(), own_address_towards))
            }
            FaultKind::Crash | FaultKind::Hang => self.shared_host(),
            _ => None,
        }
    }

    fn differs_by_node(&self) -> bool {
        true
    }

    fn lacks_on(&self, node: &str, action: NodeAction) -> Option<Text> {
        let has_host = self.hosts.contains_key(node);
        let without_ssh = self.commands.lacks_on(node, action);
        match action {
            NodeAction::Fault(kind) if kind.is_of_network() || kind.is_of_postgres() => {
                (!has_host).then(|| no_host(node))
            }
            NodeAction::Exec if has_host => Some(text!(
                "по ssh labrun выполняет только собственные сбои",
                "labrun uses ssh only for its own faults"
            )),
            NodeAction::Fault(kind) if has_host && kind != FaultKind::Pause => {
                without_ssh.and_then(|_| self.shared_host())
            }
            _ => without_ssh,
        }
    }

    async fn processes(&self, node: &str, group: ProcessGroup) -> Result<Processes, DeployError> {
        let (host, call) = match (self.hosts.get(node), group) {
            (Some(host), ProcessGroup::Postmaster) => (host, "processes postmaster"),
            (Some(host), ProcessGroup::Postgres) => (host, "processes postgres"),
            _ => return self.commands.processes(node, group).await,
        };
        Ok(run(host, call, LIMIT).await?.processes())
    }

    async fn signal_processes(
        &self,
        node: &str,
        group: ProcessGroup,
        signal: ProcessSignal,
    ) -> Result<(), DeployError> {
        match (self.hosts.get(node), group, signal) {
            (Some(host), ProcessGroup::Postmaster, ProcessSignal::Kill) => self.inject(host, "crash", LIMIT).await,
            (Some(host), ProcessGroup::Postgres, ProcessSignal::Stop) => self.inject(host, "hang", LIMIT).await,
            (Some(host), ProcessGroup::Postgres, ProcessSignal::Continue) => undo(host, "resume").await,
            (_, ProcessGroup::Node, ProcessSignal::Kill) => self.kill(node).await,
            _ => self.commands.signal_processes(node, group, signal).await,
        }
    }

    async fn set_network_rules(&self, rules: &[NetworkRule]) -> Result<Vec<NetworkRule>, DeployError> {
        let isolated = network::isolated(rules).map_err(|rule| failed(&rule.from, "cut", only_isolation()))?;
        if let Some(node) = isolated.iter().find(|node| !self.hosts.contains_key(**node)) {
            return Err(failed(node, "isolate", no_host(node)));
        }
        let isolated = &isolated;
        let changes = self.hosts.values().map(|host| async move {
            match isolated.contains(host.node.as_str()) {
                true => self.inject(&host.with_observed_addresses(self.deployment()).await, "isolate", LIMIT).await,
                false => undo(host, "reconnect").await,
            }
        });
        join_all(changes).await.into_iter().collect::<Result<(), DeployError>>()?;
        Ok(isolated.iter().map(|node| network::isolation(node)).collect())
    }

    async fn network_rules(&self) -> Result<Vec<NetworkRule>, DeployError> {
        let answers = join_all(self.hosts.values().map(|host| run(host, "network", LIMIT))).await;
        let mut rules = Vec::new();
        for (node, answer) in self.hosts.keys().zip(answers) {
            if answer?.get("isolated") == "yes" {
                rules.push(network::isolation(node));
            }
        }
        Ok(rules)
    }

    async fn status(&self, node: &str) -> Result<NodeStatus, DeployError> {
        match self.host_unless(node, takes_down) {
            Some(host) => Ok(run(host, "status", LIMIT).await?.status()),
            None => self.commands.status(node).await,
        }
    }

    async fn exec_marked(&self, node: &str, argv: &[String], mark: &str) -> Result<ExecOutput, DeployError> {
        self.commands.exec_marked(node, argv, mark).await
    }

    async fn logs(&self, node: &str, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError> {
        self.commands.logs(node, part, take).await
    }

    async fn trial(&self) -> Result<Box<dyn Trial>, Text> {
        self.commands.trial().await
    }

    async fn destroy(&self, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
        self.commands.destroy(progress).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn backend(second_host: &str, given: NodeCommands) -> SshBackend {
        let hosts = [("pg-master", "db1"), ("pg-slave", second_host)].map(|(node, host)| (node.into(), host.into()));
        let commands = BTreeMap::from([("pg-master".to_owned(), given)]);
        SshBackend::new(crate::testing::deployment(), &SshSettings::default(), &hosts.into(), &commands)
    }

    #[test]
    fn faults_need_a_host_of_their_own() {
        let (apart, together) = (backend("db2", NodeCommands::default()), backend("db1", NodeCommands::default()));
        for kind in [FaultKind::Stop, FaultKind::Kill, FaultKind::Crash, FaultKind::Hang, FaultKind::Isolate] {
            let lacks = |on: &SshBackend, node| on.lacks(kind).or(on.lacks_on(node, NodeAction::Fault(kind)));
            assert_eq!(lacks(&apart, "pg-slave"), None);
            assert!(lacks(&apart, "haproxy").is_some());
            assert!(lacks(&together, "pg-slave").unwrap().en().contains("the same host"));
        }
        assert!(apart.lacks(FaultKind::Slow).is_some());
    }

    #[tokio::test]
    async fn the_users_commands_win() {
        let command = vec!["true".to_owned()];
        let backend = backend("db2", NodeCommands { stop: command.clone(), start: command, ..NodeCommands::default() });
        assert!(!backend.needs_ssh("pg-master", &[FaultKind::Stop]));
        assert!(
            backend.needs_ssh("pg-master", &[FaultKind::Kill]) && backend.needs_ssh("pg-master", &[FaultKind::Hang])
        );
        backend.stop("pg-master").await.unwrap();
    }
}
