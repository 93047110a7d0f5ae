//! The result of the step `setting`.

use super::prelude::*;

/// A setting on each node that may lead.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SettingResult {
    /// The values; the step fails if there is none.
    pub found: Vec<NodeSetting>,
    /// The nodes that gave no value.
    pub unread: Vec<String>,
}

/// The setting on one node.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NodeSetting {
    /// The node.
    pub node: String,
    /// Its value.
    pub value: String,
}
