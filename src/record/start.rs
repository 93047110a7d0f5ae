//! What a report shows of a project's start. No verdict depends on it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The state before the first check.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Start {
    /// Compose's list of the services, if labrun has started them with Compose.
    pub services: Option<ServiceList>,
    /// The log of a server of the store, if it shows that server's start.
    pub store_log: Option<StoreLog>,
}

/// A call of `docker compose ps`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceList {
    /// The command, without the options that select labrun's copy of the project.
    pub command: String,
    /// What it printed.
    pub output: String,
}

/// An excerpt from the log of ZooKeeper or etcd.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoreLog {
    /// The node.
    pub node: String,
    /// The lines about its start.
    pub lines: Vec<String>,
}

impl Start {
    /// Whether there is nothing to show.
    pub fn is_empty(&self) -> bool {
        self.services.is_none() && self.store_log.is_none()
    }
}
