//! What a deployment remembers of the edits of its lab. Their steps say what to change, but not to which value, so the same
//! step can revert itself.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use labrun_lab::{Text, text};
use labrun_topology::NodePlan;

/// What the state file keeps about edits.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct EditState {
    /// During an edit, the steps that are not known to be done. The next `deploy` does them for the lab that it gets, which
    /// completes or reverts the edit.
    pub unfinished: Option<Vec<Step>>,
    /// Removed nodes whose data is kept.
    pub retired: Vec<NodePlan>,
    /// By cluster, the only node that may lead until the edit has restarted it or its store.
    #[serde(default)]
    pub reserved_leaders: BTreeMap<String, String>,
}

/// One thing that `deploy` does to an existing deployment.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
pub enum Step {
    /// Sets or removes a key of a cluster's dynamic configuration.
    Configure { cluster: String, key: Vec<String> },
    /// Waits until all servers of a cluster use a parameter, and restarts those that need it.
    Activate { cluster: String, parameter: String },
    /// Replaces `pg_hba.conf` where no agent maintains it.
    ReplaceAccessRules { node: String },
    /// Adds a server to a running store.
    Join { node: String },
    /// Starts a new node.
    Add { node: String },
    /// Gives a running node its new files. Its sessions stay open.
    Reload { node: String },
    /// Stops a node and starts it with its new plan.
    Restart { node: String },
    /// Stops a node for good.
    Remove { node: String },
    /// Deletes the data of a removed node.
    DeleteData { node: String },
}

impl Step {
    /// The node, if it concerns only one.
    pub fn node(&self) -> Option<&str> {
        match self {
            Step::Configure { .. } | Step::Activate { .. } => None,
            Step::ReplaceAccessRules { node }
            | Step::Join { node }
            | Step::Add { node }
            | Step::Reload { node }
            | Step::Restart { node }
            | Step::Remove { node }
            | Step::DeleteData { node } => Some(node),
        }
    }

    /// What it does.
    pub fn text(&self) -> Text {
        match self {
            Step::Configure { cluster, key } => text!(
                "изменить {} в динамической конфигурации кластера {cluster}",
                "change {} in the dynamic configuration of {cluster}",
                key.join(".")
            ),
            Step::Activate { parameter, .. } => text!(
                "перезапустить PostgreSQL по одному узлу, если этого требует {parameter}: сеансы закроются",
                "restart PostgreSQL node by node, if {parameter} needs that: its sessions close"
            ),
            Step::ReplaceAccessRules { node } => {
                text!("заменить pg_hba.conf на {node}", "replace pg_hba.conf on {node}")
            }
            Step::Join { node } => text!("добавить {node} в хранилище", "add {node} to the store"),
            Step::Add { node } => text!("запустить {node}", "start {node}"),
            Step::Reload { node } => text!("перечитать конфигурацию {node}", "reload {node}"),
            Step::Restart { node } => text!("перезапустить {node}", "restart {node}"),
            Step::Remove { node } => text!("убрать {node}", "remove {node}"),
            Step::DeleteData { node } => text!("удалить данные узла {node}", "delete the data of {node}"),
        }
    }
}
