//! The options of each kind of step. [`crate::types::results`] describes their results.
//!
//! `on` is a role (`leader`, `sync_standby`, `replica`, `proxy`, `pooler`, `dcs`), a node's name, or an expression that
//! returns one. Roles are resolved when the step runs. In a lab with several clusters, they belong to the first one, and
//! `ROLE@CLUSTER` selects a role in another one.

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{Span, Text};

/// Run SQL.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SqlStep {
    /// Where to run it: a role, a node, `proxy`, `proxy:NAME` for another entry point of HAProxy, or `pooler:admin` for the
    /// console of PgBouncer.
    pub on: String,
    /// The statement or statements; a template.
    pub run: String,
    /// The SQLSTATE with which PostgreSQL must reject the statement (such as `25006`).
    #[serde(default)]
    pub expect_error: Option<String>,
    /// The number of sessions. They run the statement one after another, and the result contains the rows of all of
    /// them.
    #[serde(default)]
    pub sessions: Option<u32>,
    /// The name of a session that stays open until the end of the check. Steps with the same name use the same session, so
    /// that settings, locks and transactions remain [default: a new session for each step].
    #[serde(default)]
    pub session: Option<String>,
}

/// Send an HTTP request. An error status fails the step, unless `expect_status` specifies it or an expression uses
/// `status`.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpStep {
    /// A role or a node. The request goes to its REST API, or for `proxy` to the statistics page.
    pub on: String,
    /// The path, with the query.
    pub path: String,
    /// The method [default: GET].
    #[serde(default)]
    pub method: HttpMethod,
    /// The status that must come back.
    #[serde(default)]
    pub expect_status: Option<u16>,
}

/// The methods of an HTTP step. They only read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum HttpMethod {
    /// GET.
    #[default]
    Get,
    /// HEAD.
    Head,
    /// OPTIONS.
    Options,
}

/// Read a key of the cluster in the DCS.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DcsStep {
    /// The key, such as `leader`, `sync` or `members/NAME`; a template.
    pub get: String,
    /// Whether to delete the key after reading it [default: false].
    #[serde(default)]
    pub delete: bool,
    /// The cluster (its `scope`) whose key is read; a template [default: the first one].
    #[serde(default)]
    pub of: Option<String>,
}

/// Read HAProxy's statistics.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HaproxyStep {
    /// The HAProxy node [default: `proxy`].
    #[serde(default = "proxy")]
    pub on: String,
}

fn proxy() -> String {
    "proxy".to_owned()
}

/// Read the state of the cluster.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClusterStep {
    /// The cluster (its `scope`), in a lab with several clusters; a template [default: the first one].
    #[serde(default)]
    pub of: Option<String>,
}

/// Run a program on a node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExecStep {
    /// A role or a node.
    pub on: String,
    /// The program and its arguments. Each is a template. No shell is used.
    pub argv: Vec<String>,
    /// Whether it runs only once, even if it fails. `within` is then only its time limit [default: false].
    #[serde(default)]
    pub once: bool,
}

/// Change the configuration file of an agent or of etcd. The change takes effect after a reload or a restart.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditStep {
    /// A role or a node. The node may be stopped.
    pub on: String,
    /// The settings to change. `null` removes a key. Strings are templates.
    pub set: Map<String, Value>,
}

/// Read a node's log.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogsStep {
    /// A role or a node.
    pub on: String,
    /// A regular expression that a line must match.
    #[serde(default)]
    pub matches: Option<String>,
    /// Whether to include lines from before this check.
    #[serde(default)]
    pub from_start: bool,
    /// The maximum number of lines. The last ones are kept [default: 50].
    #[serde(default)]
    pub last: Option<usize>,
}

/// Wait until expressions hold. They can use `cluster` and `proxy`, as in a cluster step. Both are read again each
/// time.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WaitStep {
    /// The conditions: a message that says what is missing, with an expression.
    pub until: IndexMap<String, Condition>,
    /// The cluster (its `scope`) that `cluster` is, in a lab with several clusters; a template [default: the first one].
    #[serde(default)]
    pub of: Option<String>,
}

/// A condition. Its key is the message in English; `ru` is the message in Russian.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Condition {
    /// An expression.
    Plain(String),
    /// An expression with a Russian message.
    Explained(ExplainedCondition),
}

/// A condition with a Russian message.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExplainedCondition {
    /// The expression.
    pub holds: String,
    /// The message in Russian that says what is missing.
    pub ru: String,
}

impl Condition {
    /// The expression.
    pub fn holds(&self) -> &str {
        match self {
            Condition::Plain(holds) => holds,
            Condition::Explained(explained) => &explained.holds,
        }
    }

    /// The message that says what is missing. `en` is the condition's key in the lab.
    pub fn not_yet(&self, en: &str) -> Text {
        match self {
            Condition::Plain(_) => Text::Same(en.to_owned()),
            Condition::Explained(explained) => Text::Each { ru: explained.ru.clone(), en: en.to_owned() },
        }
    }
}

/// Start a workload, or stop it and evaluate its history.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(transform = crate::schema::exactly_one)]
pub enum WorkloadStep {
    /// Start clients. They continue until they are stopped, also during faults.
    Start(WorkloadStart),
    /// Stop the workload, read the stored rows, and evaluate the history.
    Stop(String),
}

/// A workload to start.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WorkloadStart {
    /// Its name, which is used to stop it.
    pub name: String,
    /// The table to write to. It is created if it does not exist.
    #[serde(default = "table")]
    pub table: String,
    /// The time between the starts of two operations of a client [default: 20ms].
    #[serde(default)]
    pub every: Option<Span>,
    /// The time limit for an operation. After that, its outcome is indeterminate [default: 2s].
    #[serde(default)]
    pub give_up: Option<Span>,
    /// The time limit for opening a session. If many clients connect at the same time, it takes longer [default: 1s].
    #[serde(default)]
    pub connect: Option<Span>,
    /// The paths of the clients: `proxy`; `proxy:NAME` (another entry point of HAProxy); `pooler` (PgBouncer); `direct` (to
    /// the node that accepts writes); `each` (to every PostgreSQL node, with separate clients; these paths have the nodes'
    /// names). Clients do not write on an entry point that also leads to standbys.
    pub paths: Vec<String>,
    /// The clusters whose nodes the path `direct` tries, in this order. The table is created in the first of them
    /// [default: the lab's first cluster].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clusters: Vec<String>,
    /// The number of writing clients per path [default: 1].
    #[serde(default = "one")]
    #[schemars(range(max = 1000))]
    pub clients: u32,
    /// The number of reading clients per path, which read the registers [default: 0].
    #[serde(default)]
    #[schemars(range(max = 1000))]
    pub readers: u32,
    /// The number of registers. Every write sets one of them [default: 4 with readers, otherwise 0].
    #[serde(default)]
    #[schemars(range(max = 1024))]
    pub keys: Option<u32>,
}

/// The default number of registers of a workload with readers.
const KEYS: u32 = 4;

impl WorkloadStart {
    /// The possible paths.
    pub const PATHS: [&str; 4] = ["proxy", "pooler", "direct", "each"];

    /// The number of its registers.
    pub fn registers(&self) -> u32 {
        self.keys.unwrap_or(if self.readers > 0 { KEYS } else { 0 })
    }
}

fn one() -> u32 {
    1
}

fn table() -> String {
    "labrun_workload".to_owned()
}
