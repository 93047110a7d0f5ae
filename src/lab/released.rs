//! What the files of released versions mean, where today's files have a key.

use std::sync::Arc;

use indexmap::IndexMap;
use serde_json::{Value, json};

use crate::model::{CheckFile, CheckLevel, Expects, LabFile, Lang, ReplicationMode};

/// The first two questions of each task of a course: the name, and the first sentence in Russian and in English.
const TASK_QUESTIONS: [(&str, [&str; 2]); 2] = [
    ("mistake", ["Какая настройка в lab.yaml была неверной?", "Which setting in lab.yaml was wrong?"]),
    ("why", ["Почему с этой настройкой проверка не проходила?", "Why did a check not pass with this setting?"]),
];

/// The topology of a course's task has a mistake. Without `expects`, the task is from a version whose checks had fixed
/// defaults, and which had no `preset`.
pub fn expects(lab: &LabFile) -> Option<Expects> {
    let has_names = lab.questions.iter().take(2).map(|it| it.id.as_str()).eq(TASK_QUESTIONS.map(|(id, _)| id));
    // One sentence is enough, because an instructor may have reworded the others.
    let has_words = lab.questions.iter().zip(TASK_QUESTIONS).any(|(question, (_, [ru, en]))| {
        question.ask.get(Lang::Ru).contains(ru) || question.ask.get(Lang::En).contains(en)
    });
    let is_task = has_names && has_words && lab.topology.preset.is_none();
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
    (all["clients"], all["entry_points"]) = (json!([]), json!(false));
    all["max_outage"] = Value::Null;
    all["max_lost_writes"] = Value::Null;
    params.iter().for_each(|(name, value)| all[name] = value.clone());
    crate::resolve::for_values(check, &json!({"params": all}))
}
