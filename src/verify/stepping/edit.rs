//! The effect of an edited lab on a running session.
//!
//! Completed steps keep their results. An edit of later steps takes effect immediately. An edit that would change which
//! steps are already completed takes effect when the check restarts. So a check cannot pass with a text of which a part
//! never ran.

use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_lab::{Check, Loaded};

use super::listing::steps_of;

/// The position of a session.
#[derive(Debug)]
pub struct SessionPosition<'a> {
    /// The current part.
    pub part: &'a str,
    /// The current check, as it runs. All checks before it are complete.
    pub check: &'a Check,
    /// The number of its steps before the one at which the session is waiting.
    pub at: usize,
    /// Whether it has reached the `finally` steps.
    pub in_finally: bool,
}

/// The effect of an edit.
#[derive(Debug, Default)]
pub struct Edit {
    /// The new version of the current check, if it changed.
    pub current: Option<Check>,
    /// Notes about edits that affect completed steps or take effect later.
    pub notes: Vec<Text>,
}

/// Whether the two labs are the same.
pub fn same(old: &Loaded, new: &Loaded) -> bool {
    let json = |lab: &Loaded| lab.checks.values().map(|check| serde_json::to_string(&**check).ok()).collect::<Vec<_>>();
    let parts = |lab: &Loaded| serde_json::to_string(&lab.lab.file.parts).ok();
    // The checks can be those of another lab, which the checksum does not cover.
    old.sha256 == new.sha256 && json(old) == json(new) && parts(old) == parts(new)
}

/// The effect on a session at this position if `old` was edited to `new`, or why the session cannot continue with it.
pub fn edit(old: &Loaded, new: &Loaded, reached: &SessionPosition<'_>) -> Result<Edit, Text> {
    let (before, after) = (checks(old), checks(new));
    let here = |(part, check): &(&str, &Check)| *part == reached.part && check.id == reached.check.id;
    let done = before.iter().position(here).ok_or_else(|| moved(&reached.check.id))?;
    let mut edit = Edit::default();
    for ((part, check), at) in before[..=done].iter().zip(0..) {
        let now = after.get(at).filter(|(new_part, new)| new_part == part && new.id == check.id);
        let Some((_, now)) = now else { return Err(moved(&check.id)) };
        match at < done {
            true if !alike(check, now) => edit.notes.push(edited_check_note(&check.id)),
            true => {}
            false => edit_current(reached.check, now, reached, &mut edit),
        }
    }
    Ok(edit)
}

/// The effect on the current check.
fn edit_current(check: &Check, now: &Check, reached: &SessionPosition<'_>, edit: &mut Edit) {
    if alike(check, now) {
        return;
    }
    let ids = |check: &Check| steps_of(check).map(|(_, id)| id).take(reached.at).collect::<Vec<_>>();
    let begun = reached.at > 0 || reached.in_finally;
    if reached.in_finally || check.params != now.params || (begun && ids(check) != ids(now)) {
        edit.notes.push(later_note(&check.id));
        return;
    }
    for ((old, id), (new, _)) in steps_of(check).zip(steps_of(now)).take(reached.at) {
        if serde_json::to_value(old).ok() != serde_json::to_value(new).ok() {
            edit.notes.push(edited_step_note(&check.id, &id));
        }
    }
    edit.current = Some(now.clone());
}

fn checks(loaded: &Loaded) -> Vec<(&str, &Check)> {
    let parts = loaded.lab.parts.iter();
    parts.flat_map(|part| part.checks.iter().map(|check| (part.id.as_str(), check))).collect()
}

fn alike(one: &Check, other: &Check) -> bool {
    let text = |check: &Check| serde_json::to_string(&*check.check).ok();
    one.params == other.params && one.points == other.points && text(one) == text(other)
}

fn moved(check: &str) -> Text {
    text!(
        "проверка `{check}` уже начата, но после правки она удалена или перемещена; \
             завершите сессию (labrun step --quit) и начните новую",
        "check `{check}` was already started, but the edit moved or removed it; \
             end the session (labrun step --quit) and start a new one"
    )
}

fn edited_check_note(check: &str) -> Text {
    text!(
        "проверка `{check}` изменена после выполнения; её результат относится к прежнему тексту \
             (повторить: labrun step --again {check})",
        "check `{check}` was edited after it ran; its result is that of the old text \
             (to repeat it: labrun step --again {check})"
    )
}

fn edited_step_note(check: &str, step: &str) -> Text {
    text!(
        "шаг `{check}/{step}` изменён после выполнения; его результат относится к прежнему тексту \
             (повторить всю проверку: labrun step --again {check})",
        "step `{check}/{step}` was edited after it ran; its result is that of the old text \
             (to repeat the whole check: labrun step --again {check})"
    )
}

fn later_note(check: &str) -> Text {
    text!(
        "правка проверки `{check}` меняет её параметры или набор уже выполненных шагов; она подействует, \
             когда проверка начнётся заново: labrun step --again {check}",
        "the edit of check `{check}` changes its parameters or the steps that already ran; it takes effect when the \
             check restarts: labrun step --again {check}"
    )
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use labrun_lab::model::{CheckFile, Lang, Step};

    fn lab() -> Loaded {
        labrun_lab::load("builtin:ha-postgres").unwrap()
    }

    /// The lab with an edited check.
    fn edited(change: impl FnOnce(&mut CheckFile)) -> Loaded {
        let mut lab = lab();
        let check = &mut lab.lab.parts[1].checks[0];
        change(Arc::make_mut(&mut check.check));
        let text = Arc::clone(&check.check);
        lab.checks.insert("replication".to_owned(), text);
        lab
    }

    /// A session that completed the first check and `at` steps of the second.
    fn reached(lab: &Loaded, at: usize) -> SessionPosition<'_> {
        SessionPosition { part: "replication", check: &lab.lab.parts[1].checks[0], at, in_finally: false }
    }

    fn notes(edit: &Edit) -> Vec<&str> {
        edit.notes.iter().map(|note| note.get(Lang::En)).collect()
    }

    fn retitle(step: &mut Step) {
        step.title = text!("иначе", "otherwise");
    }

    #[test]
    fn an_edit_of_a_later_step_takes_effect_without_a_note() {
        let old = lab();
        let new = edited(|check| retitle(&mut check.steps[2]));
        assert!(!same(&old, &new) && same(&old, &lab()));
        let found = edit(&old, &new, &reached(&old, 2)).unwrap();
        assert_eq!(notes(&found), Vec::<&str>::new());
        assert_eq!(found.current.unwrap().check.steps[2].title.get(Lang::En), "otherwise");
    }

    #[test]
    fn an_edit_of_a_completed_step_gives_a_note_and_keeps_its_result() {
        let old = lab();
        let new = edited(|check| retitle(&mut check.steps[0]));
        let found = edit(&old, &new, &reached(&old, 2)).unwrap();
        assert_eq!(notes(&found).len(), 1);
        assert!(notes(&found)[0].contains("is that of the old text"), "{:?}", notes(&found));
        assert!(found.current.is_some(), "later steps use the edited text");
    }

    #[test]
    fn a_step_added_before_completed_ones_takes_effect_when_the_check_restarts() {
        let old = lab();
        let new = edited(|check| {
            let again = check.steps[0].clone();
            check.steps.insert(0, Step { id: Some("new".to_owned()), ..again });
        });
        let found = edit(&old, &new, &reached(&old, 1)).unwrap();
        assert!(found.current.is_none() && notes(&found)[0].contains("--again replication"), "{found:?}");
        let at_its_beginning = edit(&old, &new, &reached(&old, 0)).unwrap();
        assert!(at_its_beginning.current.is_some() && at_its_beginning.notes.is_empty());
    }

    #[test]
    fn an_edit_of_a_completed_check_gives_a_note() {
        let old = lab();
        let mut new = lab();
        Arc::make_mut(&mut new.lab.parts[0].checks[0].check).steps.pop();
        let found = edit(&old, &new, &reached(&old, 1)).unwrap();
        assert!(notes(&found)[0].contains("check `cluster-ready` was edited after it ran"), "{found:?}");
    }

    #[test]
    fn an_edit_that_removes_a_started_check_is_rejected() {
        let (old, mut new) = (lab(), lab());
        new.lab.parts.remove(0);
        let refused = edit(&old, &new, &reached(&old, 1)).unwrap_err();
        assert!(refused.get(Lang::En).contains("`cluster-ready`"), "{refused:?}");
    }

    #[test]
    fn changed_parameters_take_effect_when_the_check_restarts() {
        let (old, mut new) = (lab(), lab());
        new.lab.parts[1].checks[0].params.insert("table".to_owned(), "other".into());
        let found = edit(&old, &new, &reached(&old, 1)).unwrap();
        assert!(found.current.is_none() && notes(&found)[0].contains("parameters"), "{found:?}");
    }
}
