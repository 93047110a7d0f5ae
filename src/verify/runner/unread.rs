//! Finds an error in a workload's history that no condition reads. Like an exit code or an HTTP status, it fails the step.

use serde_json::Value;

use labrun_lab::model::{Text, WorkloadStart};
use labrun_lab::text;
use labrun_record::history::judge::WRONG_BODY;

const LOSS: [&str; 3] = ["lost", "lost_count", "stored"];
const WRONG_READS: [&str; 3] = ["stale_reads", "reads_that_went_back", "phantom_reads"];

/// The first such error in the result of a stopped workload. `reads` returns whether a condition reads a field.
pub(super) fn error(result: &Value, reads: impl Fn(&str) -> bool) -> Option<Text> {
    if result["verdict"] != "fail" || reads("verdict") {
        return None;
    }
    let has = |field: &str| result[field].as_array().is_some_and(|items| !items.is_empty());
    let reads_any = |fields: &[&str]| fields.iter().any(|field| reads(field));
    let (lost, acked) = (result["lost_count"].as_u64().unwrap_or(0), result["acked"].as_u64().unwrap_or(0));
    let expects_split_brain = has("overlap") && reads("overlap");
    // A step that tests the stored rows for all other errors allows the loss of some, as asynchronous replication does.
    let allows_loss = lost < acked && (expects_split_brain || (reads("unexpected") && reads("duplicated")));
    let unread = |field: &str, words: Text| {
        Some(text!(
            "{}; если это ожидаемо, добавьте условие на `{field}`",
            "{}; if that is expected, add a condition about `{field}`",
            words
        ))
    };
    if lost > 0 && !allows_loss && !reads_any(&LOSS) {
        return unread(
            "lost_count",
            text!("потеряно подтверждённых записей: {lost} из {acked}", "acknowledged writes lost: {lost} of {acked}"),
        );
    }
    if has("overlap") && !reads("overlap") {
        return unread(
            "overlap",
            text!("записи одновременно подтверждали два узла", "two nodes acknowledged writes at the same time"),
        );
    }
    if has("unexpected") && !reads("unexpected") {
        return unread(
            "unexpected",
            text!(
                "сохранена запись, которая была отклонена или не отправлялась",
                "a write is stored although it was rejected or never sent"
            ),
        );
    }
    if has("duplicated") && !reads("duplicated") {
        return unread("duplicated", text!("запись сохранена дважды", "a write is stored twice"));
    }
    let wrong_bodies = result["paths"][WorkloadStart::HTTP_PATH]["rejected_by"][WRONG_BODY].as_u64();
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
    let occurred = Vec::from_iter(WRONG_READS.into_iter().filter(|field| has(field)));
    let is_explained = lost > 0 || expects_split_brain || reads("linearizable") || reads_any(&occurred);
    let field = occurred.first().copied().or((result["linearizable"] == false).then_some("linearizable"));
    unread(field.filter(|_| !is_explained)?, text!("чтение вернуло неверное значение", "a read returned a wrong value"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use labrun_lab::model::Lang;

    #[test]
    fn each_error_fails_unless_a_condition_reads_it() {
        let some_lost = json!({"acked": 9, "lost_count": 2, "stale_reads": [1], "linearizable": false});
        let others = ["unexpected", "duplicated"];
        for (mut result, failing, passing, field) in [
            (json!({"acked": 9, "lost_count": 9}), &others[..], &["stored"][..], "lost_count"),
            (some_lost.clone(), &["acked", "duplicated"], &others, "lost_count"),
            (some_lost, &["overlap"], &["lost"], "lost_count"),
            (json!({"acked": 9, "lost_count": 2, "overlap": [{}]}), &["lost"], &["overlap"], "overlap"),
            (json!({"unexpected": [1]}), &["lost"], &["unexpected"], "unexpected"),
            (json!({"duplicated": [1]}), &["lost"], &["verdict"], "duplicated"),
            (json!({"phantom_reads": [1]}), &["stale_reads"], &["phantom_reads"], "phantom_reads"),
            (json!({"linearizable": false}), &["stale_reads"], &["linearizable"], "linearizable"),
            (json!({"paths": {"http": {"rejected_by": {"body": 3}}}}), &["acked"], &["failed"], "failed"),
        ] {
            result["verdict"] = json!("fail");
            let found = error(&result, |name| failing.contains(&name)).unwrap();
            assert!(found.get(Lang::En).ends_with(&format!("`{field}`")), "{result}: {found:?}");
            assert_eq!(error(&result, |name| passing.contains(&name)), None, "{result}");
        }
    }
}
