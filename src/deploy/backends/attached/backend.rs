//! The backend for nodes that are controlled with commands from a file of endpoints.

use std::collections::BTreeMap;

use async_trait::async_trait;

use super::commands::{self, Act};
use super::subject;
use crate::backends::local::{Remains, take_down};
use crate::nodes::probe;
use crate::nodes::waves;
use crate::trial::Trial;
use crate::{
    Backend, DeployError, Deployment, ExecOutput, LogPart, LogSink, NetworkRule, NodeAction, NodeCommands, NodeStatus,
    ProcessGroup, ProcessSignal, Processes, Progress, whole_node,
};
use labrun_lab::model::{FaultKind, Text};
use labrun_lab::text;

/// The commands of each node. A node without commands cannot be controlled.
#[derive(Debug)]
pub struct CommandBackend {
    pub deployment: Deployment,
    pub commands: BTreeMap<String, NodeCommands>,
}

#[async_trait]
impl Backend for CommandBackend {
    fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    async fn up(&self, progress: &dyn Progress) -> Result<(), DeployError> {
        waves::up(self, &[], progress).await
    }

    async fn start(&self, node: &str) -> Result<(), DeployError> {
        commands::act(&self.commands, node, Act::Start).await
    }

    async fn stop(&self, node: &str) -> Result<(), DeployError> {
        commands::act(&self.commands, node, Act::Stop).await
    }

    async fn kill(&self, node: &str) -> Result<(), DeployError> {
        commands::act(&self.commands, node, Act::Kill).await
    }

    async fn freeze(&self, node: &str) -> Result<(), DeployError> {
        commands::act(&self.commands, node, Act::Freeze).await
    }

    async fn thaw(&self, node: &str) -> Result<(), DeployError> {
        commands::act(&self.commands, node, Act::Thaw).await
    }

    fn lacks(&self, kind: FaultKind) -> Option<Text> {
        if kind == FaultKind::Recreate {
            return self.deployment.rules_out(kind);
        }
        let only_nodes = kind.is_of_network() || kind.is_of_postgres();
        only_nodes.then(|| {
            text!(
                "команды управляют только целыми узлами, но не их процессами и не сетью между ними",
                "commands can only control whole nodes, not their processes or the network between them"
            )
        })
    }

    fn differs_by_node(&self) -> bool {
        true
    }

    fn lacks_on(&self, node: &str, action: NodeAction) -> Option<Text> {
        commands::lacks_on(&self.commands, node, action)
    }

    async fn processes(&self, node: &str, group: ProcessGroup) -> Result<Processes, DeployError> {
        match group {
            ProcessGroup::Node => Ok(whole_node(&self.status(node).await?)),
            _ => Err(commands::only_ports(node, text!("получить список процессов", "list the processes"))),
        }
    }

    async fn signal_processes(
        &self,
        node: &str,
        group: ProcessGroup,
        signal: ProcessSignal,
    ) -> Result<(), DeployError> {
        match (group, signal) {
            (ProcessGroup::Node, ProcessSignal::Stop) => self.freeze(node).await,
            (ProcessGroup::Node, ProcessSignal::Continue) => self.thaw(node).await,
            (ProcessGroup::Node, ProcessSignal::Kill) => self.kill(node).await,
            _ => Err(commands::only_ports(node, text!("послать сигнал процессам", "signal processes"))),
        }
    }

    async fn set_network_rules(&self, rules: &[NetworkRule]) -> Result<Vec<NetworkRule>, DeployError> {
        rules.first().map_or(Ok(Vec::new()), |rule| {
            Err(commands::only_ports(&rule.from, text!("разорвать связь", "cut the network")))
        })
    }

    async fn network_rules(&self) -> Result<Vec<NetworkRule>, DeployError> {
        Ok(Vec::new())
    }

    /// Derived from whether the node answers.
    async fn status(&self, node: &str) -> Result<NodeStatus, DeployError> {
        let node = self.deployment.known(node)?;
        Ok(match probe::of_ports(node, (node.service.description().ready)()).await {
            None => NodeStatus::Running { pid: 0, restarts: 0 },
            Some(_) => NodeStatus::Stopped,
        })
    }

    async fn exec_marked(&self, node: &str, _: &[String], _: &str) -> Result<ExecOutput, DeployError> {
        Err(commands::only_ports(node, text!("запустить программу", "run a program")))
    }

    async fn logs(&self, node: &str, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError> {
        commands::logs(&self.commands, node, part, take).await
    }

    async fn trial(&self) -> Result<Box<dyn Trial>, Text> {
        Err(subject::elsewhere())
    }

    async fn destroy(&self, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
        take_down(&Remains::of(&self.deployment), progress).await
    }
}
