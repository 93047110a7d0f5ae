//! What the files of released versions mean, where today's files have a key.

use std::sync::Arc;

use indexmap::IndexMap;
use serde_json::{Value, json};

use crate::model::{CheckFile, CheckLevel, Expects, LabFile, ReplicationMode};

/// A task of a course begins with these two questions, and its topology has a mistake. Without `expects`, it is from a
/// version whose checks had fixed defaults.
pub fn expects(lab: &LabFile) -> Option<Expects> {
    let is_task = lab.questions.iter().take(2).map(|question| question.id.as_str()).eq(["mistake", "why"]);
    is_task.then_some(Expects { mode: Some(ReplicationMode::Synchronous), sync_standbys: Some(1), slots: Some(true) })
}

/// `labrun init` wrote copies of these checks without `level`.
pub fn level(check: &str) -> Option<CheckLevel> {
    match check {
        "cluster-ready" => Some(CheckLevel::Readiness),
        "replication" | "routing" => Some(CheckLevel::Basic),
        _ => None,
    }
}

/// An included check as it ran with these parameters, in a version that lacked the others.
pub fn check_as_run(check: &Arc<CheckFile>, params: &IndexMap<String, Value>) -> Arc<CheckFile> {
    let mut all = json!({"fault": "stop", "synchronous": true, "sync_standbys": 1, "at_least": false, "proxy": true});
    params.iter().for_each(|(name, value)| all[name] = value.clone());
    crate::resolve::for_values(check, &json!({"params": all}))
}
