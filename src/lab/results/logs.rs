//! The result of the step `logs`.

use super::Partial;
use super::prelude::*;

/// What was found in a node's log.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogsResult {
    /// The last matching lines.
    pub lines: Vec<String>,
    /// The number of all matching lines.
    pub count: u64,
    /// The node.
    pub node: String,
    /// The fields that are truncated, if any.
    #[serde(skip_serializing_if = "Partial::is_empty")]
    pub partial: Partial,
}
