//! The local backend: nodes are processes of this machine, each with its own loopback address.
//!
//! Every node has a folder and a supervisor (`labrun-agent supervise`), which keeps the node's service running,
//! forwards its published ports and continues after labrun has ended. The processes of a node are found again by their
//! working directory, which is inside its folder, or as descendants of the supervisor, since a service can leave the
//! folder. Backups and volumes are in hidden folders in `nodes/`.

pub mod access;
pub mod addresses;
mod config;
mod destroy;
mod editable;
pub(crate) mod exec;
pub(crate) mod folder;
mod links;
mod logs;
pub mod neighbours;
pub mod network;
pub mod node;
mod processes;
pub mod programs;
pub mod run_dir;
pub mod service;
mod shared_memory;
mod supervisor;
mod system_v;
mod up;
pub mod user;

use labrun_lab::{Text, text};
use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;

use crate::deployment::{LOG_FILE, NodeLocation};
use crate::{
    Backend, DeployError, DeployedNode, Deployment, ExecOutput, LocalPlacement, LogPart, LogSink, NetworkRule,
    NodeStatus, Placement, ProcessGroup, ProcessSignal, Processes, Progress,
};
pub use destroy::{Remains, end_orphans, take_down};
use labrun_lab::model::FaultKind;
use labrun_operation::file_error::FileAct;
use labrun_topology::Service;
pub use supervisor::any_in as has_supervisors;

/// Runs nodes as local processes. All data is in the deployment.
#[derive(Debug)]
pub struct Local {
    pub(crate) deployment: Deployment,
}

impl Local {
    fn dir(&self, node: &str) -> Result<&Path, DeployError> {
        dir_of(self.deployment.known(node)?)
    }
}

#[async_trait]
impl Backend for Local {
    fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    async fn up(&self, progress: &dyn Progress) -> Result<(), DeployError> {
        up::up(self, progress).await
    }

    async fn start(&self, node: &str) -> Result<(), DeployError> {
        start(&self.deployment, self.deployment.known(node)?).await
    }

    async fn stop(&self, node: &str) -> Result<(), DeployError> {
        let node = self.deployment.known(node)?;
        supervisor::stop(dir_of(node)?, stop_limit(&node.service)).await
    }

    async fn kill(&self, node: &str) -> Result<(), DeployError> {
        supervisor::kill_all(self.dir(node)?).await
    }

    async fn freeze(&self, node: &str) -> Result<(), DeployError> {
        supervisor::freeze(self.dir(node)?).await
    }

    async fn thaw(&self, node: &str) -> Result<(), DeployError> {
        supervisor::thaw(self.dir(node)?)
    }

    async fn status(&self, node: &str) -> Result<NodeStatus, DeployError> {
        supervisor::status(self.dir(node)?)
    }

    async fn exec_marked(&self, node: &str, argv: &[String], mark: &str) -> Result<ExecOutput, DeployError> {
        exec::exec(&self.deployment, self.deployment.known(node)?, argv, mark).await
    }

    async fn shell(&self, node: &str) -> Result<labrun_engine::Pipes, DeployError> {
        // Commands that only look at a deployment ask for roles, too.
        crate::consent::check_deployment(&self.deployment)?;
        exec::shell(&self.deployment, self.deployment.known(node)?)
    }

    async fn read_config(&self, node: &str, file: &str) -> Result<String, DeployError> {
        let path = self.dir(node)?.join(file);
        config::read(&path).map_err(DeployError::io(FileAct::Read, &path))
    }

    async fn write_config(&self, node: &str, file: &str, text: &str) -> Result<(), DeployError> {
        let path = self.dir(node)?.join(file);
        config::replace(&path, text).map_err(DeployError::io(FileAct::Write, &path))
    }

    async fn logs(&self, node: &str, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError> {
        logs::read(&self.dir(node)?.join(LOG_FILE), part, take).await
    }

    fn lacks(&self, kind: FaultKind) -> Option<Text> {
        if let Some(why) = self.deployment.rules_out(kind) {
            return Some(why);
        }
        let lacks = kind.is_of_network() && !place_of(&self.deployment).is_ok_and(|placement| placement.own_network);
        lacks.then(|| match network::missing() {
            Some(why) => text!(
                "его узлы используют сеть этого компьютера, потому что другая здесь невозможна: {why}",
                "its nodes share the machine's network, because this machine allows no other: {why}"
            ),
            None => text!(
                "у его узлов одна общая сеть; укажите в lab.yaml в разделе `topology` параметр \
                 `network: separate` и разверните лабораторную заново",
                "its nodes share one network; write `network: separate` under `topology` in lab.yaml, and \
                 deploy the lab again"
            ),
        })
    }

    async fn processes(&self, node: &str, group: ProcessGroup) -> Result<Processes, DeployError> {
        Ok(processes::processes(self.dir(node)?, group))
    }

    async fn signal_processes(
        &self,
        node: &str,
        group: ProcessGroup,
        signal: ProcessSignal,
    ) -> Result<(), DeployError> {
        processes::signal(self.dir(node)?, group, signal)
    }

    async fn set_network_rules(&self, rules: &[NetworkRule]) -> Result<Vec<NetworkRule>, DeployError> {
        links::set_network_rules(&self.deployment, rules).await?;
        Ok(rules.to_vec())
    }

    async fn network_rules(&self) -> Result<Vec<NetworkRule>, DeployError> {
        links::network_rules(&self.deployment).await
    }

    async fn destroy(&self, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
        take_down(&Remains::of(&self.deployment), progress).await
    }
}

/// Starts the node's supervisor, unless it is running.
async fn start(deployment: &Deployment, node: &DeployedNode) -> Result<(), DeployError> {
    let placement = place_of(deployment)?;
    network::ensure(deployment, placement).await?;
    let LocalPlacement { user, programs, .. } = placement;
    let (user, dir) = (user::known(user.as_deref())?, dir_of(node)?);
    let mut env: Vec<_> = service::environment(dir, programs).into_iter().collect();
    // The supervisor lets this user connect, too.
    if let Ok(uid) = std::env::var("SUDO_UID") {
        env.push(("SUDO_UID".to_owned(), uid));
    }
    // A service can change the files of all nodes. The supervisor starts as root, so it must not read its user from them.
    let is_untrusted = user.is_some() && deployment.services().next().is_some();
    let plan = deployment.planned(&node.name).filter(|_| is_untrusted);
    let spec = plan.map(|plan| service::spec(plan, node, dir, placement)).transpose()?;
    supervisor::start(dir, &programs.agent, user.as_ref(), &env, spec.as_ref()).await
}

/// The data of this backend. A deployment of another backend is an error.
pub fn place_of(deployment: &Deployment) -> Result<&LocalPlacement, DeployError> {
    match &deployment.placement {
        Placement::Local(placement) => Ok(placement),
        _ => Err(DeployError::process(
            text!("найти папки узлов", "find the nodes' folders"),
            text!("у {} другая среда", "{} uses another backend", deployment.name),
        )),
    }
}

/// The node's folder.
pub fn dir_of(node: &DeployedNode) -> Result<&Path, DeployError> {
    match &node.location {
        NodeLocation::Dir(dir) => Ok(dir),
        NodeLocation::Container(_) | NodeLocation::Elsewhere => Err(DeployError::process(
            text!("найти папку узла", "find the node's folder"),
            text!("на этой машине у него нет папки", "it has no folder on this machine"),
        )),
    }
}

/// The time limit for stopping a node: the supervisor's limit for the service, plus a margin.
fn stop_limit(service: &Service) -> Duration {
    Duration::from_secs(service.description().stop_limit_s + 5)
}
