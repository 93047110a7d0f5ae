//! The result of the step `edit`.

use super::prelude::*;

/// A configuration file after its edit.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EditResult {
    /// The node whose file was edited.
    pub node: String,
    /// The name of the file.
    pub file: String,
    /// Whether the file had other settings before.
    pub changed: bool,
}
