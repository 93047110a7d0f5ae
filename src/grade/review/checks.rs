//! Finds the cause of each check that has not passed, from the outcomes of its steps.

use indexmap::IndexSet;
use labrun_diagnosis::Diagnosis;
use labrun_lab::results::OtherData;
use labrun_lab::{Text, text};
use labrun_record::texts::and;
use labrun_record::{CheckResult, Run, StepOutcome, StepResult, Verdict, definition};

use super::sql_work::{self, SqlFailure};
use super::{open, titles};
use crate::mark::cause::{Cause, CauseKind};
use crate::mark::{CheckMark, Outcome};

/// Completes the checks of a result. `is_confirmed` is false if the attempts have ended without a mark.
pub(crate) fn add_causes(outcome: &mut Outcome, run: &Run, start_failure: Option<&Diagnosis>, is_confirmed: bool) {
    let checks = Vec::from_iter(run.parts.iter().flat_map(|part| part.checks.iter().map(|check| (&part.id, check))));
    for (place, &(part, check)) in checks.iter().enumerate() {
        if check.verdict == Verdict::Pass {
            continue;
        }

        // A skipped check has the cause of the one that it needs.
        if check.verdict == Verdict::Skipped {
            let needed = needed_parts(run, part);
            let earlier = checks[..place].iter().zip(&outcome.checks).filter(|(_, mark)| mark.cause.is_some());
            let blocker = earlier.max_by_key(|((part, _), mark)| (needed.contains(part), !mark.is_undecided()));
            outcome.checks[place].cause = blocker.and_then(|(_, mark)| cause_of_skipped(mark));
            continue;
        }

        let step = check.steps.iter().find(|step| step.verdict == check.verdict);
        let sql = step.and_then(|step| SqlFailure::find(run, check, step));
        let mut cause = cause(check, step, sql.as_ref(), start_failure);
        // Load or chance can have caused any failure that is not in the files.
        if !is_confirmed && !step.and_then(|step| step.outcome).is_some_and(StepOutcome::is_in_files) {
            cause.kind = CauseKind::Undecided;
        }

        let mark = &mut outcome.checks[place];
        let comparison = step.and_then(|step| open::comparison(run, step));
        let mut differences = comparison.map_or_default(|it| open::causes(&it, &task_title(check, None))).into_iter();
        mark.cause = Some(differences.next().unwrap_or(cause));
        mark.further_causes = differences.collect();
        if let Some(sql) = sql {
            mark.reason = mark.reason.take().map(|reason| sql.completed(reason));
            if sql.is_visible() && !check.hidden {
                mark.hint.clone_from(&mark.reason);
            }
            mark.work = Some(sql.shown());
        }
    }
    for ((_, check), mark) in checks.iter().zip(&mut outcome.checks) {
        if check.verdict == Verdict::Pass {
            add_other_data(mark, run, check);
        }
    }
    outcome.add_missing_causes();
    outcome.notes.extend(sql_work::notes(run));
}

fn cause_of_skipped(blocker: &CheckMark) -> Option<Cause> {
    // A skipped check needs its own cause, or accepting the blocker's difference would give it points too.
    if blocker.has_open_difference() {
        let id = &blocker.id;
        return Some(CauseKind::Undecided.titled(text!(
            "не выполнялось, потому что о проверке `{id}` нет решения",
            "not run, because the check `{id}` was undecided"
        )));
    }
    blocker.cause.clone()
}

/// Notes what the queries of a passed check did on other data.
fn add_other_data(mark: &mut CheckMark, run: &Run, check: &CheckResult) {
    for (other_data, work) in sql_work::accepted_queries(run, check) {
        match other_data {
            OtherData::Same { .. } => {}
            OtherData::NotTried { obstacle } => mark.untried = Some(obstacle),
            OtherData::Differs { fingerprint, .. } => {
                let detail = open::other_result();
                // The doubts about several queries of one check are decided together.
                let earlier = mark.cause.take().map(|cause| cause.id());
                mark.cause =
                    Some(CauseKind::Doubtful.titled(task_title(check, None)).narrowed(detail, (earlier, fingerprint)));
                mark.work.get_or_insert(work);
            }
        }
    }
}

fn needed_parts<'r>(run: &'r Run, part: &'r String) -> IndexSet<&'r String> {
    let mut needed = IndexSet::new();
    for other in run.lab.parts.iter().rev() {
        if other.id == *part || needed.contains(&other.id) {
            needed.extend(&other.needs);
        }
    }
    needed
}

fn cause(
    check: &CheckResult,
    step: Option<&StepResult>,
    sql: Option<&SqlFailure<'_>>,
    start_failure: Option<&Diagnosis>,
) -> Cause {
    let reason = || titles::general(&check.reason.clone().unwrap_or_default());
    let outcome = step.and_then(|step| step.outcome);
    if check.verdict != Verdict::Fail {
        return CauseKind::Undecided.titled(reason());
    }
    let task = task_title(check, step);
    if let Some(cause) = sql.and_then(|sql| sql.cause(&task)) {
        return cause;
    }

    let ended_node = check.diagnosis.as_ref().filter(|found| found.ending.is_some());
    if outcome != Some(StepOutcome::WrongFile)
        && let Some(found) = start_failure.or(ended_node)
    {
        return CauseKind::NotRun.titled(titles::failed_start(found));
    }

    match outcome {
        Some(StepOutcome::Absent | StepOutcome::NotRun) => CauseKind::NotRun.titled(reason()),
        _ => match sql.and_then(SqlFailure::wrong_rows) {
            Some((detail, key)) => CauseKind::Wrong.titled(task).narrowed(detail, key),
            None if outcome == Some(StepOutcome::NoAnswer) => {
                CauseKind::NotRun.titled(text!("{task}: нет ответа", "{task}: no answer"))
            }
            None => CauseKind::Wrong.titled(task),
        },
    }
}

/// The check, with the step and the condition if it has several. Two checks can have the same title.
fn task_title(check: &CheckResult, step: Option<&StepResult>) -> Text {
    let title = text!("{} (`{}`)", check.title, check.id);
    let Some(step) = step else { return title };

    let conditions = definition::of(step).map_or_default(|step| step.expect);
    let violated =
        Vec::from_iter(step.violated.iter().filter_map(|place| conditions.get(*place)).map(|it| it.as_str()));
    if step.title != Text::default() && check.steps.len() > 1 {
        return and(title, ": ", &step.title);
    }
    if violated.is_empty() || step.action == "sql" {
        return title;
    }
    text!("{title}: `{}`", titles::shortened(&violated.join("; "), 100))
}
