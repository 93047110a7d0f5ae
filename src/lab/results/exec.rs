//! The result of the step `exec`.

use super::Partial;
use super::prelude::*;

/// How a program ended, and what it printed.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ExecResult {
    /// The exit code; `none` if a signal ended the program.
    pub code: Option<i32>,
    /// Its output.
    pub stdout: String,
    /// Its error output.
    pub stderr: String,
    /// The node where it ran.
    pub node: String,
    /// The node that `to` selected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// The fields that are truncated, if any.
    #[serde(skip_serializing_if = "Partial::is_empty")]
    pub partial: Partial,
}
