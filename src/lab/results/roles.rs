//! The result of the step `roles`.

use super::prelude::*;

/// The roles that the services report.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RolesResult {
    /// The nodes with each role, also `down` and `unknown`.
    pub roles: IndexMap<String, Vec<String>>,
    /// The role of each node.
    pub role_of: IndexMap<String, String>,
}
