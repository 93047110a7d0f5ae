//! Facts: observations. Every statement in a report links to facts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// One observation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Fact {
    /// `F1`, `F2`, …: unique in a run; reports link to it.
    pub id: String,
    /// The part, check and step that recorded it: `failover/failover/inject`.
    pub scope: String,
    /// When, in ms since the run's start (one monotonic clock).
    pub at_ms: u64,
    /// How long it took, in ms.
    pub took_ms: u64,
    /// The node that was queried, if it was a single one.
    pub node: Option<String>,
    /// The role that the node had at that time (`leader`, `sync_standby`, `replica`), if known.
    pub role: Option<String>,
    /// The source of the observation.
    pub source: Source,
    /// What labrun saw, as text. It never contains secrets.
    pub output: String,
    /// The same as data: the step's result.
    pub value: Value,
    /// A command that was run right afterwards, so that a report can show the same in a terminal. No verdict depends on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transcript: Option<Transcript>,
}

/// A command of Docker that ran for a node of a compose project.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Transcript {
    /// The words between `docker` and the container: `stop`, `exec`.
    pub verb: String,
    /// The node.
    pub node: String,
    /// The name of its container in this run.
    pub container: String,
    /// The words after the container.
    pub argv: Vec<String>,
    /// What it printed.
    pub output: String,
}

/// The source of a fact.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Source {
    /// An SQL statement.
    Sql {
        /// The statement.
        statement: String,
        /// `proxy`, or the node that received it directly.
        via: String,
        /// Who sent it, and how far it got.
        #[serde(default, skip_serializing_if = "SqlClient::is_usual")]
        client: SqlClient,
    },
    /// An HTTP endpoint.
    Http {
        /// The method.
        method: String,
        /// The URL.
        url: String,
        /// The arguments of `curl` for the same headers, login, body and verification of TLS, without secrets.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        curl: Vec<String>,
    },
    /// The DCS: ZooKeeper or etcd.
    Dcs {
        /// The key's full path.
        path: String,
        /// Whether the server used TLS.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        tls: bool,
    },
    /// A key that was deleted from the DCS.
    Deletion {
        /// The key's full path.
        path: String,
        /// Whether the server used TLS.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        tls: bool,
    },
    /// A change of a node's configuration file.
    Edit {
        /// The name of the file.
        file: String,
    },
    /// HAProxy's statistics.
    Haproxy {
        /// The URL.
        url: String,
    },
    /// The state of the whole cluster.
    Cluster,
    /// The output of a program.
    Exec {
        /// Program and arguments.
        argv: Vec<String>,
    },
    /// The log of a node.
    Logs {
        /// The file.
        path: String,
    },
    /// An injected fault.
    Fault {
        /// The fault (`stop`).
        fault: String,
        /// The command that injects it by hand (`labrun stop pg-master`).
        command: String,
    },
    /// A request to an agent's REST API.
    Operation {
        /// The operation (`switchover`).
        operation: String,
        /// The method.
        method: String,
        /// The URL.
        url: String,
        /// The request body, as JSON.
        body: String,
    },
    /// An experiment for a control question.
    Tried {
        /// The commands that repeat the experiment by hand.
        command: String,
    },
    /// A step of another kind.
    Step {
        /// The kind of step.
        action: String,
        /// The command with the same effect, if there is one.
        command: Option<String>,
    },
    /// The clients of a workload.
    Workload {
        /// The workload's name.
        name: String,
    },
}

/// The client of an SQL statement.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SqlClient {
    /// The name of its session, if that stays open.
    pub session: Option<String>,
    /// The database, if the lab names one.
    pub database: Option<String>,
    /// The user, if the lab names one.
    pub user: Option<String>,
    /// Whether the lab names a password.
    pub has_password: bool,
    /// What the fact shows of the statement.
    pub stage: SqlStage,
}

impl SqlClient {
    fn is_usual(&self) -> bool {
        *self == SqlClient::default()
    }
}

/// What a fact shows of an SQL statement.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SqlStage {
    /// All of it.
    #[default]
    Whole,
    /// That no session could be opened for it.
    NotSent,
    /// That it waits for another session.
    Blocked,
    /// Its end, after it had waited.
    Awaited,
    /// What became of it at the end of its check, because no step awaited it.
    Abandoned,
}
