//! The backend for nodes that are containers. labrun either created them, or attached to them.

mod addresses;
pub mod build;
pub mod client;
mod context;
mod create;
mod editable;
mod facts;
pub mod files;
mod gate;
mod image;
mod inherited;
mod lifecycle;
pub mod names;
pub mod portable;
mod processes;
mod recreate;
pub mod remains;
mod resolver;
mod routes;
pub mod shield;
pub mod start_order;
pub mod trial;

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use bollard::models::ContainerState;
use labrun_diagnosis::Process;
use tokio::sync::OnceCell;

use super::attached;
use crate::control::container::{ContainerFacts, process_of};
use crate::control::no_file;
use crate::control::program::MARK;
pub use crate::error::DockerError;
use crate::nodes::waves;
use crate::trial::Trial;
use crate::{
    Backend, DeployError, DeployedNode, Deployment, ExecOutput, LogPart, LogSink, NetworkRule, NodeLocation,
    NodeStatus, ProcessGroup, ProcessSignal, Processes, Progress, whole_node,
};
pub use addresses::{check, choose, networks_are_here, nodes, other_machine};
pub use create::network as create_network;
pub use gate::provide as provide_gate;
pub use image::{id as image_id, inspect_base};
use labrun_engine::container::Container;
use labrun_engine::{Address, Engine, EngineError};
use labrun_lab::model::{FaultKind, Text};
use labrun_lab::text;
use labrun_topology::{ConfigFile, Service};
pub use lifecycle::{base_images, lost, place_of, remove_except_images, remove_lost, remove_visitors};
pub use recreate::{LISTEN_LIMIT, START_LIMIT};
pub use resolver::Resolver;

/// The containers of a deployment.
#[derive(Debug)]
pub struct Containers {
    deployment: Deployment,
    address: Address,
    /// Connected at the first use.
    engine: OnceCell<Engine>,
    origin: Origin,
}

/// Who created the containers. This determines what `up` and `destroy` do; everything else is the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// labrun, which also removes them.
    Created,
    /// Somebody else. labrun never creates or removes them.
    Attached,
}

impl Containers {
    /// Containers that labrun creates in the engine at `address`.
    pub fn created(deployment: Deployment, address: &Address) -> Containers {
        Containers { deployment, address: address.clone(), engine: OnceCell::new(), origin: Origin::Created }
    }

    /// Containers of a cluster that labrun did not start.
    pub fn attached(deployment: Deployment, address: &Address) -> Containers {
        Containers { deployment, address: address.clone(), engine: OnceCell::new(), origin: Origin::Attached }
    }

    /// Returns the connected engine.
    pub async fn engine(&self) -> Result<&Engine, EngineError> {
        self.engine.get_or_try_init(|| Engine::connect(&self.address)).await
    }

    /// The variables for clients such as `psql` on a PostgreSQL node.
    fn environment(&self, node: &str) -> Result<Vec<String>, DeployError> {
        let mut env = Vec::new();
        // A node without an agent has its own variables for this.
        if let Service::Postgres { sql_port, .. } = self.deployment.known(node)?.service
            && !self.deployment.is_plain()
        {
            let credentials = self.deployment.credentials();
            env = vec![
                format!("PGHOST={node}"),
                format!("PGPORT={sql_port}"),
                format!("PGUSER={}", credentials.superuser),
                format!("PGPASSWORD={}", credentials.superuser_password),
            ];
            // The agent is started with its file.
            let config = self.deployment.planned(node).and_then(|plan| plan.container.as_ref()?.command.last());
            env.extend(config.map(|file| format!("PATRONICTL_CONFIG_FILE={file}")));
        }
        Ok(env)
    }

    async fn container(&self, node: &str) -> Result<Container<'_>, DeployError> {
        container(self.engine().await?, self.deployment.known(node)?)
    }
}

#[async_trait]
impl Backend for Containers {
    fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    async fn up(&self, progress: &dyn Progress) -> Result<(), DeployError> {
        let stopped = match self.origin {
            Origin::Created => lifecycle::create_all(self, progress).await?,
            Origin::Attached => Vec::new(),
        };
        waves::up(self, &stopped, progress).await
    }

    async fn start(&self, node: &str) -> Result<(), DeployError> {
        Ok(self.container(node).await?.start().await?)
    }

    async fn stop(&self, node: &str) -> Result<(), DeployError> {
        let limit = stop_limit(&self.deployment.known(node)?.service);
        Ok(self.container(node).await?.stop(limit).await?)
    }

    /// Kills the container's first process, which ends all its processes.
    async fn kill(&self, node: &str) -> Result<(), DeployError> {
        Ok(self.container(node).await?.kill("SIGKILL").await?)
    }

    async fn recreate(&self, node: &str) -> Result<(), DeployError> {
        recreate::one(self, node).await
    }

    async fn down_and_up(&self) -> Result<Option<Text>, DeployError> {
        recreate::all(self).await
    }

    async fn container_facts(&self, node: &str) -> Result<ContainerFacts, DeployError> {
        Ok(facts::read(self.engine().await?, name(self.deployment.known(node)?)?).await?)
    }

    async fn freeze(&self, node: &str) -> Result<(), DeployError> {
        Ok(self.container(node).await?.pause().await?)
    }

    async fn thaw(&self, node: &str) -> Result<(), DeployError> {
        Ok(self.container(node).await?.unpause().await?)
    }

    fn lacks(&self, kind: FaultKind) -> Option<Text> {
        if let Some(why) = self.deployment.rules_out(kind) {
            return Some(why);
        }
        (kind == FaultKind::Slow).then(|| {
            text!(
                "связь между контейнерами можно разорвать, но нельзя замедлить",
                "the network between containers can be cut, but not slowed down"
            )
        })
    }

    async fn processes(&self, node: &str, group: ProcessGroup) -> Result<Processes, DeployError> {
        match group {
            ProcessGroup::Node => Ok(whole_node(&self.status(node).await?)),
            group => processes::processes(&self.container(node).await?, group).await,
        }
    }

    /// Signals the processes of a group. For the whole node, the engine does this.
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
            (group, signal) => processes::signal(&self.container(node).await?, group, signal).await,
        }
    }

    async fn set_network_rules(&self, rules: &[NetworkRule]) -> Result<Vec<NetworkRule>, DeployError> {
        routes::set_network_rules(self.engine().await?, &self.deployment, rules, &visitors(&self.deployment)).await
    }

    async fn network_rules(&self) -> Result<Vec<NetworkRule>, DeployError> {
        routes::network_rules(self.engine().await?, &self.deployment, &visitors(&self.deployment)).await
    }

    async fn status(&self, node: &str) -> Result<NodeStatus, DeployError> {
        let (state, restarts) = self.container(node).await?.state().await?;
        Ok(status_of(&state, restarts))
    }

    async fn process(&self, node: &str) -> Result<Process, DeployError> {
        let (state, restarts) = self.container(node).await?.state().await?;
        Ok(process_of(&state, restarts))
    }

    async fn exec_marked(&self, node: &str, argv: &[String], mark: &str) -> Result<ExecOutput, DeployError> {
        let mut env = self.environment(node)?;
        env.push(format!("{MARK}={mark}"));
        let ran = self.container(node).await?.exec(argv, &env, Duration::MAX).await?;
        Ok(ExecOutput { code: ran.code, stdout: ran.stdout, stderr: ran.stderr, left_out: ran.left_out })
    }

    async fn shell(&self, node: &str) -> Result<labrun_engine::Pipes, DeployError> {
        Ok(self.engine().await?.spawn(name(self.deployment.known(node)?)?, "sh", self.environment(node)?).await?)
    }

    async fn read_config(&self, node: &str, file: &str) -> Result<String, DeployError> {
        self.container(node).await?.file(&format!("/{file}")).await.ok_or_else(|| no_file(node, file))
    }

    async fn write_config(&self, node: &str, file: &str, text: &str) -> Result<(), DeployError> {
        let new = ConfigFile { path: file.to_owned(), content: text.to_owned(), secret: true };
        files::put_beside(&self.container(node).await?, (node, file), &[new]).await
    }

    async fn logs(&self, node: &str, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError> {
        let (mark, last) = match part {
            LogPart::All => (0, None),
            LogPart::After(mark) => (mark, None),
            LogPart::Last(lines) => (0, Some(lines)),
        };
        Ok(self.container(node).await?.logs(mark, last, take).await?)
    }

    async fn trial(&self) -> Result<Box<dyn Trial>, Text> {
        match self.origin {
            Origin::Created => lifecycle::trial(self).await,
            Origin::Attached => attached::trial(self).await,
        }
    }

    async fn destroy(&self, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
        match self.origin {
            Origin::Created => lifecycle::destroy(self, progress).await,
            Origin::Attached => attached::destroy(self, progress).await,
        }
    }
}

/// The time limit for stopping a service before it is killed.
pub fn stop_limit(service: &Service) -> Duration {
    Duration::from_secs(service.description().stop_limit_s)
}

fn container<'e>(engine: &'e Engine, node: &'e DeployedNode) -> Result<Container<'e>, DeployError> {
    Ok(engine.container(name(node)?))
}

/// The name of the container.
fn name(node: &DeployedNode) -> Result<&str, DeployError> {
    match &node.location {
        NodeLocation::Container(name) => Ok(name),
        NodeLocation::Dir(_) | NodeLocation::Elsewhere => Err(DeployError::process(
            text!("найти контейнер узла {}", "find the container of {}", node.name),
            text!("у узла нет контейнера", "it has none"),
        )),
    }
}

/// The labels of temporary containers in the nodes' networks. They are needed to find them if labrun is killed.
fn visitors(deployment: &Deployment) -> HashMap<String, String> {
    HashMap::from([(names::OWNER.to_owned(), names::owner(&deployment.dir))])
}

/// Converts the state of a container to the status of a node.
fn status_of(state: &ContainerState, restarts: u32) -> NodeStatus {
    let is = |flag: Option<bool>| flag == Some(true);
    if is(state.restarting) {
        let why = state.error.as_deref().filter(|error| !error.is_empty()).map(|error| format!(": {error}"));
        let code = state.exit_code.unwrap_or_default();
        let last_exit = text!("код завершения {code}{}", "exit code {code}{}", why.clone().unwrap_or_default());
        return NodeStatus::Failing { last_exit, restarts };
    }
    if is(state.paused) {
        return NodeStatus::Frozen;
    }
    let pid = state.pid.and_then(|pid| u32::try_from(pid).ok()).unwrap_or(0);
    if is(state.running) { NodeStatus::Running { pid, restarts } } else { NodeStatus::Stopped }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_of_a_container_is_converted_to_a_node_status() {
        let running = ContainerState { running: Some(true), pid: Some(7), ..Default::default() };
        assert_eq!(status_of(&running, 0), NodeStatus::Running { pid: 7, restarts: 0 });
        let paused = ContainerState { paused: Some(true), ..running.clone() };
        assert_eq!(status_of(&paused, 0), NodeStatus::Frozen);
        let failing = ContainerState { restarting: Some(true), exit_code: Some(3), ..running };
        assert_eq!(
            status_of(&failing, 2),
            NodeStatus::Failing { last_exit: text!("код завершения 3", "exit code 3"), restarts: 2 }
        );
        assert_eq!(status_of(&ContainerState::default(), 0), NodeStatus::Stopped);
    }
}
