//! The result of the step `fault`.

use super::prelude::*;
use crate::steps::FaultKind;

/// A fault that has taken effect.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FaultResult {
    /// The fault.
    #[schemars(with = "FaultKind")]
    pub kind: String,
    /// The first affected node.
    pub node: String,
    /// All affected nodes.
    pub nodes: Vec<String>,
    /// The nodes at the other end of the connection, for `cut` and `slow`.
    pub to: Vec<String>,
    /// The node's role before the fault.
    pub role: Option<String>,
    /// The node's name in the cluster.
    pub member: Option<String>,
    /// Its timeline before the fault.
    pub timeline: Option<u64>,
    /// The node that held the lease.
    pub lease_holder: Option<String>,
    /// The time of the fault, in ms since the start of the run.
    pub at: u64,
    /// The time until its effect was observed.
    pub took_ms: u64,
    /// For `start`: all nodes were already running.
    pub was_running: bool,
    /// For `stop`: a node that did not end on the signal, and was killed.
    pub killed: Option<String>,
    /// The command of its container.
    pub killed_command: Option<String>,
}
