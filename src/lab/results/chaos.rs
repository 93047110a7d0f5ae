//! The result of the step `chaos`.

use super::prelude::*;
use crate::steps::FaultKind;

/// A schedule of faults, and what became of it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ChaosResult {
    /// The seed of the schedule.
    pub seed: u64,
    /// The schedule.
    pub plan: Vec<PlannedFault>,
    /// The injected faults.
    pub injected: Vec<InjectedFault>,
    /// The faults without a target.
    pub skipped: Vec<SkippedFault>,
    /// The number of injected faults.
    pub count: usize,
}

/// One fault of the schedule. Roles are resolved when it is injected.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedFault {
    /// When, in ms since the start of the step.
    pub at_ms: u64,
    /// The fault.
    pub kind: FaultKind,
    /// Its target.
    pub on: String,
    /// The other end of the connection.
    pub to: Option<String>,
    /// How long it lasts.
    pub hold_ms: u64,
    /// The delay of a slow connection.
    pub delay_ms: u64,
    /// The packet loss of a slow connection, in percent.
    pub loss: u8,
}

/// A fault that has hit its target.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct InjectedFault {
    /// The fault.
    pub kind: FaultKind,
    /// The affected nodes.
    pub nodes: Vec<String>,
    /// The nodes at the other end of the connection.
    pub to: Vec<String>,
    /// Its time, in ms since the start of the run.
    pub at: u64,
    /// How long it lasted.
    pub held_ms: u64,
}

/// A fault that had no target.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SkippedFault {
    /// The fault.
    pub kind: FaultKind,
    /// Its target.
    pub on: String,
    /// Why it was not injected.
    pub why: String,
}
