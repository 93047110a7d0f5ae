//! The results of the step `sql` for one statement.

use super::Partial;
use super::prelude::*;

/// The answer to a statement.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SqlResult {
    /// The first 1,000 rows; integers are numbers, the rest is text, booleans are `t` and `f`.
    pub rows: Vec<Vec<Value>>,
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The number of all rows.
    pub count: u64,
    /// The first value of the first row.
    pub first: Value,
    /// The node where it ran.
    pub node: String,
    /// The SQLSTATE, if PostgreSQL rejected the statement.
    pub sqlstate: Option<String>,
    /// The error, if there was one.
    pub error: Option<String>,
    /// The messages of the server's notices and warnings, in order.
    pub notices: Vec<String>,
    /// The fields that are truncated, if any.
    #[serde(skip_serializing_if = "Partial::is_empty")]
    pub partial: Partial,
}

/// A statement that waits for another session.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BlockedResult {
    /// The sorted names of the sessions it waits for; `pid N` for others.
    pub blocked_by: Vec<String>,
    /// What it waits for, as in `pg_stat_activity`: `transactionid`, `tuple`, ….
    pub wait_event: Option<String>,
    /// The messages of the server's notices and warnings, in order.
    pub notices: Vec<String>,
    /// The node where it runs.
    pub node: String,
    /// The fields that are truncated, if any.
    #[serde(skip_serializing_if = "Partial::is_empty")]
    pub partial: Partial,
}

/// A query with its result, in the form in which it is compared with another one.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Query {
    /// The line in which it begins.
    pub line: usize,
    /// Its text without comments.
    pub text: String,
    /// The names of its columns.
    pub columns: Vec<String>,
    /// The rows that were kept.
    pub rows: Vec<Vec<Value>>,
    /// The number of all rows.
    pub count: u64,
    /// Why it has no result.
    pub error: Option<String>,
}
