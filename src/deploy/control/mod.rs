//! What every backend can do with the nodes of a deployment: the trait [`Backend`], and the values of its methods.

pub mod container;
pub mod log;
pub mod program;
pub mod shell;
pub mod trial;

use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::{DeployError, Deployment, LogPart, LogSink};
use labrun_diagnosis::Process;
use labrun_lab::model::{FaultKind, Text};
use labrun_lab::text;
use labrun_operation::progress::Progress;
use program::{GiveUp, ProgramEnd};
use trial::Trial;

/// The status of a node's service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "lowercase")]
pub enum NodeStatus {
    /// It is running.
    Running {
        /// The service's process.
        pid: u32,
        /// How often its supervisor has restarted it.
        restarts: u32,
    },
    /// It is frozen: its processes exist, but are stopped.
    Frozen,
    /// It was stopped, or never started.
    Stopped,
    /// The supervisor is running, but the service keeps failing.
    Failing {
        /// How it last ended.
        #[serde(serialize_with = "labrun_lab::locale::in_english")]
        last_exit: Text,
        /// How often it was restarted.
        restarts: u32,
    },
}

impl NodeStatus {
    /// Its name, as in JSON.
    pub fn word(&self) -> &'static str {
        match self {
            NodeStatus::Running { .. } => "running",
            NodeStatus::Frozen => "frozen",
            NodeStatus::Stopped => "stopped",
            NodeStatus::Failing { .. } => "failing",
        }
    }
}

/// The result of a program on a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExecOutput {
    /// Its exit code; `None` if a signal ended it.
    pub code: Option<i32>,
    /// The beginning of its standard output.
    pub stdout: String,
    /// The beginning of its standard error.
    pub stderr: String,
    /// The number of bytes of both that were left out.
    pub left_out: (u64, u64),
}

/// A group of a node's processes that can be signalled separately.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProcessGroup {
    /// PostgreSQL's main process.
    Postmaster,
    /// Every process of PostgreSQL.
    Postgres,
    /// The HA agent.
    Agent,
    /// Everything on the node.
    Node,
}

/// The signal to send.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProcessSignal {
    /// SIGKILL.
    Kill,
    /// SIGSTOP.
    Stop,
    /// SIGCONT.
    Continue,
}

/// The processes of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Processes {
    /// The running processes.
    pub pids: Vec<i32>,
    /// The number of stopped processes among them.
    pub stopped: usize,
}

/// A rule for the traffic from one node to another.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct NetworkRule {
    /// The node that sends.
    pub from: String,
    /// The node that receives.
    pub to: String,
    /// What happens to the traffic.
    pub fault: LinkFault,
}

/// What happens to the traffic from one node to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkFault {
    /// Everything is dropped.
    Cut,
    /// Packets are delayed by `ms`, and `loss` percent of them are dropped.
    Slow {
        /// The delay.
        ms: u64,
        /// The percentage of dropped packets.
        loss: u8,
    },
}

/// What a lab can do to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeAction {
    /// Inject a fault.
    Fault(FaultKind),
    /// Run a program on it.
    Exec,
}

/// Controls the nodes of one deployment. Every method is idempotent: stopping a stopped node is not an error.
#[async_trait]
pub trait Backend: Send + Sync {
    /// The deployment, as it was when [`Deployment::backend`] was called.
    fn deployment(&self) -> &Deployment;
    /// Starts all nodes of the plan in waves and waits until each node's service answers. The state file
    /// already exists, with the phase `Deploying`.
    async fn up(&self, progress: &dyn Progress) -> Result<(), DeployError>;
    /// Starts a node.
    async fn start(&self, node: &str) -> Result<(), DeployError>;
    /// Stops a node's service cleanly with SIGTERM, and waits until it has ended.
    async fn stop(&self, node: &str) -> Result<(), DeployError>;
    /// Kills all processes of a node with SIGKILL.
    async fn kill(&self, node: &str) -> Result<(), DeployError>;
    /// Replaces a node's container, and starts the new one.
    async fn recreate(&self, node: &str) -> Result<(), DeployError> {
        Err(no_container(node))
    }
    /// Replaces all containers, like `docker compose down` and `up`. Returns why `up` would fail, if it would.
    async fn down_and_up(&self) -> Result<Option<Text>, DeployError> {
        Err(no_container("all"))
    }
    /// What the engine says about a node's container.
    async fn container_facts(&self, node: &str) -> Result<container::ContainerFacts, DeployError> {
        Err(no_container(node))
    }
    /// Freezes all processes of a node.
    async fn freeze(&self, node: &str) -> Result<(), DeployError>;
    /// Resumes a frozen node.
    async fn thaw(&self, node: &str) -> Result<(), DeployError>;
    /// Why the deployment does not support this kind of fault, if it does not.
    fn lacks(&self, kind: FaultKind) -> Option<Text>;
    /// Whether the nodes can support different actions, see [`Backend::lacks_on`].
    fn differs_by_node(&self) -> bool {
        false
    }
    /// Why this node does not support the action, if it does not.
    fn lacks_on(&self, _node: &str, _action: NodeAction) -> Option<Text> {
        None
    }
    /// Returns the processes of a group.
    async fn processes(&self, node: &str, group: ProcessGroup) -> Result<Processes, DeployError>;
    /// Signals the processes of a group.
    async fn signal_processes(&self, node: &str, group: ProcessGroup, signal: ProcessSignal)
    -> Result<(), DeployError>;
    /// Replaces the rules of the deployment's network, and returns those that are active now. A stopped node may have
    /// no network to which its rules could apply.
    async fn set_network_rules(&self, rules: &[NetworkRule]) -> Result<Vec<NetworkRule>, DeployError>;
    /// Returns the active rules, sorted.
    async fn network_rules(&self) -> Result<Vec<NetworkRule>, DeployError>;
    /// Returns the status of the node's service.
    async fn status(&self, node: &str) -> Result<NodeStatus, DeployError>;
    /// The same with how it has ended, for a diagnosis.
    async fn process(&self, node: &str) -> Result<Process, DeployError> {
        Ok(match self.status(node).await? {
            NodeStatus::Running { restarts: 0, .. } => Process::Running,
            NodeStatus::Running { restarts, .. } | NodeStatus::Failing { restarts, .. } => Process::Restarted(restarts),
            NodeStatus::Frozen | NodeStatus::Stopped => Process::Stopped,
        })
    }
    /// Runs a program on a node, without a time limit, and with `mark` as the variable by which its processes are found.
    async fn exec_marked(&self, node: &str, argv: &[String], mark: &str) -> Result<ExecOutput, DeployError>;
    /// Runs a program on a node. When `give_up` completes, it is killed with the processes that it has started.
    async fn exec_until(&self, node: &str, argv: &[String], give_up: GiveUp<'_>) -> Result<ProgramEnd, DeployError> {
        program::run_until(self, node, argv, give_up).await
    }
    /// The same with a time limit, which it is an error to reach.
    async fn exec(&self, node: &str, argv: &[String], limit: Duration) -> Result<ExecOutput, DeployError> {
        match self.exec_until(node, argv, Box::pin(tokio::time::sleep(limit))).await? {
            ProgramEnd::Exited(output) => Ok(output),
            ProgramEnd::Killed(_) | ProgramEnd::Lost => Err(DeployError::process(
                text!("выполнить {} на {node}", "run {} on {node}", argv.first().map_or("", String::as_str)),
                text!("программа не завершилась за {} мс", "it did not end within {} ms", limit.as_millis()),
            )),
        }
    }
    /// Starts `sh` on a node, for a [`shell::Shell`].
    async fn shell(&self, node: &str) -> Result<labrun_engine::Pipes, DeployError> {
        Err(DeployError::process(
            text!("запустить программу на {node}", "run a program on {node}"),
            text!("labrun знает только его порты", "labrun knows only its ports"),
        ))
    }

    /// Reads a node's configuration file, even if the node is stopped. `file` is its name in the plan.
    async fn read_config(&self, node: &str, file: &str) -> Result<String, DeployError> {
        Err(no_file(node, file))
    }
    /// Replaces this file.
    async fn write_config(&self, node: &str, file: &str, _text: &str) -> Result<(), DeployError> {
        Err(no_file(node, file))
    }
    /// Passes a part of the node's log to `take`, and returns the mark at which a later call can continue.
    async fn logs(&self, node: &str, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError>;
    /// Creates a copy of the deployment's project for testing a control question, or returns why this is not possible.
    async fn trial(&self) -> Result<Box<dyn Trial>, Text> {
        Err(Text::Each {
            ru: "узлы запущены не из образов, которые собирает этот проект".to_owned(),
            en: "the nodes do not use images that this project builds".to_owned(),
        })
    }
    /// Removes everything except the runs, checks that nothing is left, and returns a list of what was removed.
    async fn destroy(&self, progress: &dyn Progress) -> Result<Vec<String>, DeployError>;
}

/// The error for a configuration file that labrun cannot reach.
pub(crate) fn no_file(node: &str, file: &str) -> DeployError {
    DeployError::process(
        text!("открыть {file} на {node}", "open {file} on {node}"),
        text!("файла нет, или он недоступен", "the file is missing or cannot be read"),
    )
}

/// The error for a node that is not a container.
pub fn no_container(node: &str) -> DeployError {
    DeployError::process(
        text!("найти контейнер узла {node}", "find the container of {node}"),
        text!("у узла нет контейнера; используйте `--backend docker`", "it has none; use `--backend docker`"),
    )
}

/// The processes of a node that can only be controlled as a whole.
pub fn whole_node(status: &NodeStatus) -> Processes {
    match status {
        NodeStatus::Running { pid, .. } => Processes { pids: vec![pid.cast_signed()], stopped: 0 },
        NodeStatus::Frozen => Processes { pids: vec![0], stopped: 1 },
        NodeStatus::Stopped | NodeStatus::Failing { .. } => Processes::default(),
    }
}
