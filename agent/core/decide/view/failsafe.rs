//! The requests, answers and promises of failsafe mode.

use indexmap::IndexMap;
use serde_json::{Map, Value, json};

use crate::clock::Moment;
use crate::cluster::Lsn;

/// The request of a leader.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Call {
    pub name: String,
    pub conn_url: String,
    pub api_url: String,
    /// The positions of its slots.
    pub slots: IndexMap<String, Lsn>,
}

impl Call {
    /// Parses the request; `None` if it does not name the leader.
    pub fn read(body: &Map<String, Value>) -> Option<Call> {
        let text = |key: &str| body.get(key).and_then(Value::as_str).map(str::to_owned);
        let slots = body.get("slots").and_then(Value::as_object).into_iter().flatten();
        let slots = slots.filter_map(|(name, lsn)| Some((name.clone(), Lsn(lsn.as_u64()?)))).collect();
        Some(Call { name: text("name")?, conn_url: text("conn_url")?, api_url: text("api_url")?, slots })
    }

    /// The body of the request.
    pub fn to_json(&self) -> String {
        json!({"name": self.name, "conn_url": self.conn_url, "api_url": self.api_url, "slots": self.slots}).to_string()
    }
}

/// The answers of the members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answers {
    /// When the first member was asked.
    pub asked: Moment,
    /// The WAL position of each member if all agree; otherwise which member does not, and why.
    pub result: Result<IndexMap<String, Lsn>, String>,
}

/// What this node has promised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailsafePromise {
    pub at: Moment,
    pub leader: Call,
}
