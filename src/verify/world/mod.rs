//! The environment of a run: queries to the services of a deployment, and actions on its nodes.
//!
//! [`live::Live`] uses real servers; the tests of the runner and of the built-in checks use a simulated environment.

pub mod entries;
pub mod homework;
pub mod live;
#[cfg(test)]
pub mod modelled;
#[cfg(test)]
pub mod simulated;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde_json::Value;

use labrun_deploy::trial::Trial;
use labrun_deploy::{
    Awaited, Concern, DeployError, Deployment, GiveUp, LogPart, LogSink, NetworkRule, NodeStatus, ProcessGroup,
    ProcessSignal, Processes, ProgramEnd,
};
use labrun_diagnosis::{Diagnosis, Listening};
use labrun_lab::model::{FaultKind, Operation, Text};
use labrun_observe::http::{Answer, Call, Failure};
use labrun_observe::sql::{GivenUp, Login, Remarks};
use labrun_observe::{ClusterView, DcsKey, ObserveError, ProxyView, Room, SqlError, SqlOutput};

/// A session with a PostgreSQL server, directly or through a proxy.
#[async_trait]
pub trait Session: Send + Sync {
    /// Runs statements and returns the result of the last one.
    async fn run(&self, statements: &str) -> Result<SqlOutput, SqlError> {
        self.run_within(statements, Room::ALL).await
    }
    /// The same, but keeps only the rows that fit into `room`.
    async fn run_within(&self, statements: &str, room: Room) -> Result<SqlOutput, SqlError>;
    /// The same until `give_up` completes. A session that can cancel its statements then does so.
    async fn run_until(
        &self,
        statements: &str,
        room: Room,
        give_up: GiveUp<'_>,
    ) -> Result<Result<SqlOutput, SqlError>, GivenUp> {
        tokio::select! {
            biased;
            () = give_up => Err(GivenUp::Unconfirmed),
            answer = self.run_within(statements, room) => Ok(answer),
        }
    }
    /// Sets the data for the next `COPY … FROM STDIN`.
    fn offer_copy_data(&self, _data: Option<&str>) {}
    /// What the server has said about the last statements so far.
    fn remarks(&self) -> Remarks {
        Remarks::default()
    }
    /// The id of the server's process.
    async fn pid(&self) -> Option<i32> {
        None
    }
}

/// Opens sessions. The clients of a workload keep it after the step that created it.
#[async_trait]
pub trait Dial: Send + Sync {
    /// Opens a session with the main port of `node`, or with the entry point `NODE:NAME`; `limit` applies to every statement
    /// on it.
    async fn open(&self, node: &str, limit: Duration) -> Result<Box<dyn Session>, SqlError>;
    /// The same with another login. Simulated servers have no users.
    async fn open_as(&self, node: &str, _: &Login, limit: Duration) -> Result<Box<dyn Session>, SqlError> {
        self.open(node, limit).await
    }
    /// How many sessions labrun has asked for so far. Counts of an application's connections must not include them.
    fn own_connections(&self) -> OwnConnections {
        OwnConnections::default()
    }
}

/// The connections of labrun itself.
#[derive(Debug, Clone, Default)]
pub struct OwnConnections {
    /// The attempts at each node, whatever their entry point.
    pub attempts: BTreeMap<String, u64>,
    /// How many of all attempts have become sessions.
    pub sessions: u64,
}

/// The environment of a run.
#[async_trait]
pub trait World: Send + Sync {
    /// The verified deployment.
    fn deployment(&self) -> &Deployment;
    /// Opens sessions with its nodes.
    fn dial(&self) -> Arc<dyn Dial>;
    /// The current state of the first cluster.
    async fn cluster(&self) -> ClusterView;
    /// The current state of the cluster with this scope.
    async fn cluster_of(&self, scope: &str) -> ClusterView;
    /// What the steps that run a student's SQL files share.
    fn homework(&self) -> Option<&homework::Homework> {
        None
    }
    /// The services whose roles the lab defines.
    fn service_roles(&self) -> crate::roles::ServiceRoles {
        Default::default()
    }

    /// The statistics of an haproxy node.
    async fn statistics(&self, node: &str) -> Result<ProxyView, ObserveError>;
    /// Sends a GET request to a node's second port: the REST API of a PostgreSQL node, or the statistics page of an HAProxy
    /// node.
    async fn http(&self, node: &str, path: &str) -> Result<Answer, ObserveError>;
    /// Sends any request to a node.
    async fn send(&self, _node: &str, call: &Call, limit: Duration) -> Result<Answer, Failure> {
        call.send(limit).await
    }
    /// Sends a request to a node's agent; `limit` is the time limit of its answer.
    async fn operate(
        &self,
        node: &str,
        operation: Operation,
        body: &Value,
        limit: Duration,
    ) -> Result<Answer, ObserveError>;
    /// A key below the path of the cluster with this scope, and the names of the keys below it.
    async fn dcs(&self, scope: &str, key: &str) -> Result<(Option<DcsKey>, Vec<String>), ObserveError>;
    /// Deletes such a key.
    async fn delete_key(&self, scope: &str, key: &str) -> Result<(), ObserveError>;
    /// Reads a node's configuration file.
    async fn read_config(&self, node: &str, file: &str) -> Result<String, DeployError>;
    /// Replaces this file.
    async fn write_config(&self, node: &str, file: &str, text: &str) -> Result<(), DeployError>;
    /// Runs a program on a node, and kills it when `give_up` completes.
    async fn exec(&self, node: &str, argv: &[String], give_up: GiveUp<'_>) -> Result<ProgramEnd, DeployError>;
    /// Passes a part of a node's log to `take`, and returns the position from which to continue later.
    async fn logs(&self, node: &str, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError>;
    /// The state of a node's service.
    async fn status(&self, node: &str) -> Result<NodeStatus, DeployError>;
    /// Sends SIGTERM to a node's service and waits until it has stopped.
    async fn stop(&self, node: &str) -> Result<(), DeployError>;
    /// Sends SIGKILL to all processes of a node.
    async fn kill(&self, node: &str) -> Result<(), DeployError>;
    /// Starts a node.
    async fn start(&self, node: &str) -> Result<(), DeployError>;
    /// Replaces a node's container.
    async fn recreate(&self, node: &str) -> Result<(), DeployError> {
        Err(labrun_deploy::no_container(node))
    }
    /// Replaces all containers, like `docker compose down` and `up`. Returns why `up` would fail, if it would.
    async fn down_and_up(&self) -> Result<Option<Text>, DeployError> {
        Err(labrun_deploy::no_container("all"))
    }
    /// What the engine says about a node's container.
    async fn container_facts(&self, node: &str) -> Result<labrun_deploy::ContainerFacts, DeployError> {
        Err(labrun_deploy::no_container(node))
    }
    /// Why this kind of fault is not supported here, if so.
    fn lacks(&self, kind: FaultKind) -> Option<Text>;
    /// The processes of one group on a node.
    async fn processes(&self, node: &str, group: ProcessGroup) -> Result<Processes, DeployError>;
    /// Sends a signal to the processes of one group on a node.
    async fn signal_processes(&self, node: &str, group: ProcessGroup, signal: ProcessSignal)
    -> Result<(), DeployError>;
    /// Replaces the network rules between the nodes; returns those that can be verified.
    async fn set_network_rules(&self, rules: &[NetworkRule]) -> Result<Vec<NetworkRule>, DeployError>;
    /// The active network rules, in order.
    async fn network_rules(&self) -> Result<Vec<NetworkRule>, DeployError>;
    /// A copy of the deployment's project for experiments, or why there is none.
    async fn trial(&self) -> Result<Box<dyn Trial>, Text>;
    /// Whether a disk of the deployment is full, with the symptom.
    async fn full_disk(&self) -> Option<Text>;
    /// Waits until the cluster has settled, so that nothing changes any more. Returns the cause if it is in a wrong state
    /// and shows why. For a cluster that `is_new`, an error that cannot go away ends the wait, too.
    async fn settled(&self, awaited: &Awaited) -> Option<Text>;
    /// Notes where the logs end at the beginning of a check.
    async fn begin_check(&self) {}
    /// The same before a fault.
    async fn begin_fault(&self) {}
    /// What the nodes show about the failure of a step.
    async fn diagnose(&self, _concern: &Concern) -> Option<Diagnosis> {
        None
    }
    /// The open ports of a node's container.
    async fn listening(&self, _node: &str) -> Option<Listening> {
        None
    }
    /// The role of a server of the DCS: `leader`, `follower` or `standalone`; none if it does not answer.
    async fn dcs_role(&self, node: &str) -> Option<String>;
}
