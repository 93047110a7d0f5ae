//! What an action has observed: as text for people, as JSON for expressions, and as its struct for Rust code.

use serde_json::Value;

use labrun_lab::results::{
    ChaosResult, ClusterResult, DcsResult, ExecResult, FaultResult, HaproxyResult, LogsResult, Response, SqlFileResult,
    SqlResult, StoppedWorkload,
};
use labrun_record::Source;

/// An observation that is not yet recorded as a fact.
#[derive(Debug, Clone, PartialEq)]
pub struct Observation {
    /// The node that was queried, if it was a single one.
    pub node: Option<String>,
    /// The role of the node at that time, if known.
    pub role: Option<String>,
    /// The source of the observation.
    pub source: Source,
    /// The output, as a terminal would show it.
    pub output: String,
    /// The same as data: an object whose fields expressions can use.
    pub value: Value,
    /// The result that `value` was made from. Rust code reads only this.
    pub typed: TypedResult,
}

/// The result of an action as its struct.
#[derive(Debug, Clone, PartialEq)]
pub enum TypedResult {
    /// A statement has ended.
    Sql(Box<SqlResult>),
    /// The statements of a student's file have ended.
    SqlFile(Box<SqlFileResult>),
    /// A statement is still waiting for another session.
    SqlBlocked,
    /// The response of a step `http` or `operate`.
    Response(Box<Response>),
    Exec(Box<ExecResult>),
    Dcs(Box<DcsResult>),
    Haproxy(Box<HaproxyResult>),
    /// The state that a step `cluster` or `wait` has seen.
    Cluster(Box<ClusterResult>),
    Logs(Box<LogsResult>),
    Fault(Box<FaultResult>),
    Chaos(Box<ChaosResult>),
    StoppedWorkload(Box<StoppedWorkload>),
    /// Only expressions and reports read the result.
    Other,
}

impl TypedResult {
    /// The rows or the error of a statement or a file.
    pub fn sql_answer(&self) -> Option<&SqlResult> {
        match self {
            TypedResult::Sql(answer) => Some(answer),
            TypedResult::SqlFile(file) => Some(&file.answer),
            _ => None,
        }
    }
}
