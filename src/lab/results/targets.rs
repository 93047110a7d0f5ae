//! The result of the step `targets`.

use super::prelude::*;
use crate::steps::Targets;

/// The figures of a workload beside their limits.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TargetsResult {
    /// The workload.
    pub name: String,
    /// Its path.
    pub path: String,
    /// The limits.
    pub targets: Targets,
    /// The longest time without writes on that path.
    pub outage_ms: Option<u64>,
    /// The number of acknowledged writes that were lost on any path.
    pub lost_count: Option<u64>,
    /// The targets that were missed, with their causes.
    pub missed: Vec<String>,
}
