//! Finds an error in a workload's history that no condition reads. Like an exit code or an HTTP status, it fails the step.
//! Lost writes have their own rule, because parameters can accept them too.

use labrun_lab::model::{Text, WorkloadStart};
use labrun_lab::results::StoppedWorkload;
use labrun_lab::text;
use labrun_record::history::judge::WRONG_BODY;

/// The first such error in the result of a stopped workload. `reads` returns whether a condition reads a field.
pub(super) fn error(result: &StoppedWorkload, reads: impl Fn(&str) -> bool) -> Option<Text> {
    if result.verdict() != "fail" || reads("verdict") {
        return None;
    }
    let writes = result.writes().cloned().unwrap_or_default();
    let reads_any = |fields: &[&str]| fields.iter().any(|field| reads(field));
    let lost = writes.lost_count.unwrap_or(0);
    let expects_split_brain = result.has_two_writers() && reads("overlap");
    let unread = |field: &str, words: Text| {
        Some(text!(
            "{}; если это ожидаемо, добавьте условие на `{field}`",
            "{}; if that is expected, add a condition about `{field}`",
            words
        ))
    };
    if result.has_two_writers() && !reads("overlap") {
        return unread(
            "overlap",
            text!("записи одновременно подтверждали два узла", "two nodes acknowledged writes at the same time"),
        );
    }
    if has_any(&writes.unexpected) && !reads("unexpected") {
        return unread(
            "unexpected",
            text!(
                "сохранена запись, которая была отклонена или не отправлялась",
                "a write is stored although it was rejected or never sent"
            ),
        );
    }
    if has_any(&writes.duplicated) && !reads("duplicated") {
        return unread("duplicated", text!("запись сохранена дважды", "a write is stored twice"));
    }
    let wrong_bodies = result.paths().get(WorkloadStart::HTTP_PATH).and_then(|path| path.rejected_by.get(WRONG_BODY));
    if let Some(count) = wrong_bodies.filter(|_| !reads_any(&["failed", "requests", "rejected", "rejected_by"])) {
        return unread(
            "failed",
            text!(
                "ответов, не подходящих под `expect_body`: {count}",
                "responses that do not match `expect_body`: {count}"
            ),
        );
    }
    // Wrong reads follow from lost writes and from two writers, and one wrong read is usually of several kinds.
    let sql = result.sql()?;
    let wrong_reads = [
        ("stale_reads", &sql.stale_reads),
        ("reads_that_went_back", &sql.reads_that_went_back),
        ("phantom_reads", &sql.phantom_reads),
    ];
    let occurred: Vec<&str> = wrong_reads.iter().filter(|(_, ids)| has_any(ids)).map(|(field, _)| *field).collect();
    let is_explained = lost > 0 || expects_split_brain || reads("linearizable") || reads_any(&occurred);
    let field = occurred.first().copied().or((sql.linearizable == Some(false)).then_some("linearizable"));
    unread(field.filter(|_| !is_explained)?, text!("чтение вернуло неверное значение", "a read returned a wrong value"))
}

fn has_any(ids: &Option<Vec<u64>>) -> bool {
    ids.as_ref().is_some_and(|ids| !ids.is_empty())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use labrun_lab::model::Lang;
    use labrun_lab::results::StoppedRequests;

    #[test]
    fn each_error_fails_unless_a_condition_reads_it() {
        let overlap = json!({"older": {"node": "a"}, "newer": {"node": "b"}, "ids": [1], "from_ms": 0, "to_ms": 9});
        let mut wrong_bodies = json!(StoppedRequests::default());
        wrong_bodies["paths"] = json!({"http": {"rejected_by": {"body": 3}}});
        for (mut result, failing, passing, field) in [
            (json!({"acked": 9, "lost_count": 2, "overlap": [overlap]}), &["lost"][..], &["overlap"][..], "overlap"),
            (json!({"unexpected": [1]}), &["lost"], &["unexpected"], "unexpected"),
            (json!({"duplicated": [1]}), &["lost"], &["verdict"], "duplicated"),
            (json!({"phantom_reads": [1]}), &["stale_reads"], &["phantom_reads"], "phantom_reads"),
            (json!({"linearizable": false}), &["stale_reads"], &["linearizable"], "linearizable"),
            (wrong_bodies, &["acked"], &["failed"], "failed"),
        ] {
            result["verdict"] = json!("fail");
            result["table"] = json!("t");
            let stopped: StoppedWorkload = serde_json::from_value(result.clone()).unwrap();
            let found = error(&stopped, |name| failing.contains(&name)).unwrap();
            assert!(found.get(Lang::En).ends_with(&format!("`{field}`")), "{result}: {found:?}");
            assert_eq!(error(&stopped, |name| passing.contains(&name)), None, "{result}");
        }
    }
}
