//! The results of the steps that send a request: `http` and `operate`.

use super::prelude::*;
use crate::steps::Operation;

/// The answer of a node, or why there is none.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Response {
    /// The HTTP status.
    pub status: Option<u16>,
    /// The body, as JSON or as text.
    pub body: Value,
    /// The node that was asked.
    pub node: String,
    /// The error, if there was no answer.
    pub error: Option<String>,
}

/// The result of the step `http`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HttpResult {
    #[serde(flatten)]
    pub response: Response,
    /// The body, if it is JSON.
    pub json: Value,
    /// The headers of the response, by their names in lower case.
    pub headers: IndexMap<String, String>,
}

/// The result of the step `operate`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OperateResult {
    #[serde(flatten)]
    pub response: Response,
    /// The operation.
    #[schemars(with = "Operation")]
    pub operation: String,
    /// The node's role at that time.
    pub role: Option<String>,
    /// The node's name in the cluster.
    pub member: Option<String>,
    /// The requested new leader.
    pub to: Option<String>,
    /// The time of the request, in ms since the start of the run.
    pub at: u64,
    /// The time until the answer.
    pub took_ms: u64,
}
