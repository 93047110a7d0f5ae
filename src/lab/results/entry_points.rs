//! The result of the step `entry_points`.

use super::prelude::*;

/// Where the declared entry points lead.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EntryPointsResult {
    /// The entry points that were tested.
    pub tested: Vec<TestedEntryPoint>,
    /// The names of those with a problem.
    pub failed: Vec<String>,
    /// The names of the others, such as those under a fault.
    pub untested: Vec<String>,
}

/// One of those that were tested.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TestedEntryPoint {
    /// `NODE`, or `NODE:NAME` for a further entry point of HAProxy.
    pub name: String,
    /// The nodes that its sessions reached.
    pub reached: Vec<String>,
    /// What is wrong with it.
    pub problem: Option<String>,
}
