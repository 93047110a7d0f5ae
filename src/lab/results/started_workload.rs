//! The results of the step `workload` with `start`.

use super::prelude::*;

/// What all kinds of workloads have when they start.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StartedWorkload {
    /// Its name.
    pub name: String,
    /// Its paths.
    pub paths: Vec<String>,
}

/// A workload that sends SQL.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StartedSql {
    #[serde(flatten)]
    pub workload: StartedWorkload,
    /// The table that it writes to.
    pub table: String,
}

/// A workload that sends HTTP requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StartedRequests {
    #[serde(flatten)]
    pub workload: StartedWorkload,
    /// The node that gets the requests.
    pub node: String,
}

/// A workload that runs commands.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StartedCommands {
    #[serde(flatten)]
    pub workload: StartedWorkload,
    /// The node on which the commands run.
    pub node: String,
    /// The node that gets the first writes.
    pub to: Option<String>,
}
