//! The description of a step before it runs.

use serde::{Deserialize, Serialize};

use labrun_lab::model::{FaultKind, Operation, Text};

/// What a step would do if it ran now.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Explained {
    /// `part/check/step`.
    pub scope: String,
    /// Its number in the check, and the number of all steps.
    pub place: (usize, usize),
    /// The check's title.
    pub check: Text,
    /// What a pass of the check proves.
    pub proves: Text,
    /// The step's title.
    pub title: Text,
    /// The kind of action (`sql`).
    pub kind: String,
    /// Its action.
    #[serde(rename = "deed")]
    pub action: ExplainedAction,
    /// Its targets.
    #[serde(rename = "aims")]
    pub targets: Vec<ExplainedTarget>,
    /// The values that its conditions use and that are already known, by name.
    pub known: Vec<(String, String)>,
    /// The `require` conditions.
    pub require: Vec<String>,
    /// The `expect` conditions.
    pub expect: Vec<String>,
    /// The `never` conditions.
    pub never: Vec<String>,
    /// Its time limit, or how long it observes.
    pub limit: Option<Limit>,
    /// How long `expect` must be true without interruption.
    pub stable_for: Option<String>,
    /// The workloads that are running.
    pub workloads: Vec<String>,
    /// The active faults.
    pub faults: Vec<String>,
}

/// A target of a step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExplainedTarget {
    /// The target in the lab file: a role or a node.
    pub selector: String,
    /// The node that it currently means; none if there is no such node.
    pub node: Option<String>,
    /// The current role of the node.
    pub role: Option<String>,
    /// Why there is no such node.
    pub why: Option<Text>,
}

impl ExplainedTarget {
    /// A target that exists.
    pub fn at(selector: &str, node: &str, role: Option<String>) -> ExplainedTarget {
        ExplainedTarget { selector: selector.to_owned(), node: Some(node.to_owned()), role, why: None }
    }

    /// A target that currently means no node.
    pub fn missing(selector: &str, why: Text) -> ExplainedTarget {
        ExplainedTarget { selector: selector.to_owned(), node: None, role: None, why: Some(why) }
    }
}

/// The time limit of a step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Limit {
    /// Whether the step observes for this time, instead of waiting at most this long.
    pub during: bool,
    /// The time.
    pub ms: u64,
    /// How it was derived.
    pub derivation: String,
}

/// The action of a step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExplainedAction {
    /// Run SQL.
    Sql {
        /// The statements, with their values.
        statement: String,
        /// The number of sessions, one after another.
        sessions: u32,
    },
    /// Send an HTTP request.
    Http {
        /// The method.
        method: String,
        /// The path.
        path: String,
    },
    /// Read a key of the DCS.
    Dcs {
        /// The key.
        key: String,
    },
    /// Delete a key of the DCS.
    Delete {
        /// The key.
        key: String,
    },
    /// Change a configuration file.
    Edit {
        /// The new settings, as YAML.
        set: String,
    },
    /// Read HAProxy's statistics.
    Haproxy,
    /// Query the state of the whole cluster.
    Cluster,
    /// Run a program.
    Exec {
        /// The program and its arguments.
        argv: Vec<String>,
    },
    /// Read a log.
    Logs {
        /// The pattern of the lines.
        matches: Option<String>,
    },
    /// Inject or undo a fault.
    Fault {
        /// The fault.
        kind: FaultKind,
        /// Whether it affects only one direction.
        one_way: bool,
        /// The additional delay of packets (`200ms`).
        delay: Option<String>,
        /// The packet loss, in percent.
        loss: Option<u8>,
    },
    /// Send a request to an agent.
    Operate {
        /// The operation.
        operation: Operation,
        /// The new configuration as JSON, if there is one.
        set: Option<String>,
    },
    /// Inject random faults.
    Chaos {
        /// The faults and their weights.
        mix: String,
        /// The duration.
        lasts: String,
    },
    /// Wait.
    Wait {
        /// The conditions that are not met yet.
        not_yet: Vec<Text>,
    },
    /// Start the clients of a workload.
    Start {
        /// The workload.
        workload: String,
        /// Its table.
        table: String,
        /// Its paths.
        paths: Vec<String>,
        /// The number of writers per path.
        clients: u32,
        /// The number of readers per path.
        readers: u32,
        /// The pause between two operations.
        every_ms: u64,
    },
    /// Stop the clients of a workload and evaluate its history.
    Stop {
        /// The workload.
        workload: String,
    },
}
