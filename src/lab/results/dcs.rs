//! The result of the step `dcs`.

use super::prelude::*;

/// A key of the store.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DcsResult {
    /// Whether the key exists.
    pub exists: bool,
    /// Its value, as JSON or as text.
    pub value: Value,
    /// The session or lease that the key disappears with, otherwise 0; none if the key is derived from the REST API.
    pub owner: Option<i64>,
    /// The names of the keys below it.
    pub children: Vec<String>,
    /// With `server`: `leader`, `follower` or `standalone`; none if it does not answer.
    pub role: Option<String>,
    /// The error, if there was no answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}
