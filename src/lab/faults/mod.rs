//! The kinds of faults.

pub mod table;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A fault, or an action that undoes faults. `labrun faults` lists what each one does and tests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum FaultKind {
    /// Send SIGTERM to the node's service, like `docker stop`: a clean shutdown.
    Stop,
    /// Send SIGKILL to all processes of the node.
    Kill,
    /// Start a node that was stopped or killed.
    Start,
    /// Stop, then start.
    Restart,
    /// Replace the node's container. Only named volumes and mounted files stay. On `all`, it is `docker compose down` and `up`.
    Recreate,
    /// Send SIGKILL to the postmaster. The agent keeps running.
    Crash,
    /// Send SIGSTOP to all processes of PostgreSQL. The agent keeps running.
    Hang,
    /// Send SIGSTOP to the agent. PostgreSQL keeps running.
    Freeze,
    /// Send SIGSTOP to all processes of the node, like `docker pause`.
    Pause,
    /// Block the traffic between the node and all others. labrun can still reach it.
    Isolate,
    /// Block the traffic between two nodes, in both directions or in one.
    Cut,
    /// Delay packets between two nodes, or drop some of them.
    Slow,
    /// Undo all faults of the node, or of `all` nodes.
    Heal,
}

impl FaultKind {
    /// All faults.
    pub const ALL: [FaultKind; 13] = [
        FaultKind::Stop,
        FaultKind::Kill,
        FaultKind::Start,
        FaultKind::Restart,
        FaultKind::Recreate,
        FaultKind::Crash,
        FaultKind::Hang,
        FaultKind::Freeze,
        FaultKind::Pause,
        FaultKind::Isolate,
        FaultKind::Cut,
        FaultKind::Slow,
        FaultKind::Heal,
    ];

    /// Its name in labs and on the command line.
    pub fn word(self) -> &'static str {
        match self {
            FaultKind::Stop => "stop",
            FaultKind::Kill => "kill",
            FaultKind::Start => "start",
            FaultKind::Restart => "restart",
            FaultKind::Recreate => "recreate",
            FaultKind::Crash => "crash",
            FaultKind::Hang => "hang",
            FaultKind::Freeze => "freeze",
            FaultKind::Pause => "pause",
            FaultKind::Isolate => "isolate",
            FaultKind::Cut => "cut",
            FaultKind::Slow => "slow",
            FaultKind::Heal => "heal",
        }
    }

    /// Whether the node should be running afterwards.
    pub fn is_start(self) -> bool {
        matches!(self, FaultKind::Start | FaultKind::Restart | FaultKind::Recreate)
    }

    /// Whether it impairs the cluster.
    pub fn hits(self) -> bool {
        !matches!(self, FaultKind::Start | FaultKind::Heal)
    }

    /// Whether it affects the network, so that nodes need their own network.
    pub fn is_of_network(self) -> bool {
        matches!(self, FaultKind::Isolate | FaultKind::Cut | FaultKind::Slow)
    }

    /// Whether it affects the connection between two nodes.
    pub fn is_of_edge(self) -> bool {
        matches!(self, FaultKind::Cut | FaultKind::Slow)
    }

    /// Whether it affects PostgreSQL or its agent, so that it needs a PostgreSQL node.
    pub fn is_of_postgres(self) -> bool {
        matches!(self, FaultKind::Crash | FaultKind::Hang | FaultKind::Freeze)
    }

    /// Whether undoing it starts the affected processes.
    pub fn starts_what_it_hit(self) -> bool {
        matches!(self, FaultKind::Stop | FaultKind::Kill | FaultKind::Restart | FaultKind::Recreate | FaultKind::Crash)
    }
}
