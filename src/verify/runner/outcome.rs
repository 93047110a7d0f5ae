//! Says what a step that did not pass has seen, and which part of its result is the student's answer.

use std::collections::HashSet;
use std::time::Duration;

use super::judge::Ruling;
use crate::Trouble;
use crate::attempt::{ActionResult, Attempt, Reply};
use crate::scope::Scope;
use labrun_lab::Lab;
use labrun_lab::expr::{self, Answer};
use labrun_lab::model::{Step, StepAction};
use labrun_lab::results::TIMES;
use labrun_lab::steps::Subject;
use labrun_record::{StepOutcome, Verdict};

/// A step that takes longer may have reached a time limit of its program or its connection.
const PROMPT: Duration = Duration::from_secs(2);

/// The answer of a student's work in a result, if the step is graded and has got one.
pub(super) fn answer_of(step: &Step, seen: &ActionResult, scope: &Scope) -> Option<Answer> {
    if !scope.is_graded || seen.reply == Reply::Silence {
        return None;
    }
    let fields = step.action.properties().answer_fields;
    match &step.action {
        _ if fields.is_empty() => None,
        // A NULL in the result of the lab's own query can be the lab's mistake.
        StepAction::Sql(_) => Some(Answer { fields, includes_none: seen.reply != Reply::Answer }),
        _ => seen.observation.value["partial"].is_null().then_some(Answer { fields, includes_none: true }),
    }
}

/// How a step has spent its time.
#[derive(Debug, Clone, Copy)]
pub(super) struct Timing<'a> {
    pub took: Duration,
    /// Whether it has tried or observed until a limit.
    pub has_waited: bool,
    /// The names of the values that depend on the speed of the machine.
    pub times: &'a HashSet<String>,
}

pub(super) fn outcome(step: &Step, attempt: &Attempt, ruling: &Ruling, timing: Timing<'_>) -> StepOutcome {
    let has_failed = ruling.verdict == Verdict::Fail;
    let seen = match attempt {
        Ok(seen) => seen,
        Err(Trouble::Absent(_)) => return StepOutcome::Absent,
        Err(Trouble::Unsupported(_)) => return StepOutcome::Unsupported,
        Err(_) if has_failed => return StepOutcome::NoAnswer,
        Err(_) => return StepOutcome::NotAsked,
    };
    let expression = ruling.expression.as_deref().unwrap_or_default();
    let subject = step.action.properties().subject;
    let is_about_time = matches!(subject, Subject::Speed) || reads_any(expression, |name| timing.times.contains(name));
    let changing_field = match subject {
        Subject::Files(changing) => changing.iter().find(|field| reads_any(expression, |name| name == field.name)),
        Subject::Answer | Subject::Speed => None,
    };

    let is_setting = matches!(subject, Subject::Files(_)) && changing_field.is_none();
    let is_own_text = matches!(seen.reply, Reply::OwnText | Reply::OwnTextRejected) && !timing.has_waited;
    if !is_about_time && (is_setting || is_own_text) {
        return match seen.reply {
            _ if !has_failed => StepOutcome::Unsupported,
            Reply::OwnTextRejected => StepOutcome::NotRun,
            _ => StepOutcome::WrongFile,
        };
    }
    if !has_failed {
        return StepOutcome::NotAsked;
    }
    if seen.reply == Reply::Silence {
        return StepOutcome::NoAnswer;
    }
    // On a faster machine, a job would have ended, or a server become healthy.
    let is_in_progress = changing_field
        .map(|it| it.unsettled_while)
        .is_some_and(|(field, value)| seen.observation.value[field] == value);
    if is_about_time || is_in_progress || timing.has_waited || timing.took >= PROMPT {
        return StepOutcome::Late;
    }
    StepOutcome::WrongResult
}

/// The times of steps, the counts and results of workloads, and what is captured from them.
pub(super) fn names_of_times(lab: &Lab) -> HashSet<String> {
    let mut names: HashSet<_> = TIMES.iter().map(|(name, _)| *name).chain(["workload"]).map(str::to_owned).collect();
    for step in lab.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.check.steps) {
        for (name, expression) in &step.capture {
            if matches!(step.action.properties().subject, Subject::Speed)
                || reads_any(expression, |name| names.contains(name))
            {
                names.insert(name.clone());
            }
        }
    }
    names
}

/// A value of another check is the last part of its path.
fn reads_any(expression: &str, is_wanted: impl Fn(&str) -> bool) -> bool {
    let read = expr::check_expression(expression).unwrap_or_default();
    read.iter().flat_map(|path| path.split('.')).any(is_wanted)
}

#[cfg(test)]
mod tests {
    use labrun_record::Source;
    use labrun_record::StepOutcome::*;
    use serde_json::json;

    use super::super::judge::rule;
    use super::*;
    use crate::Observation;
    use crate::TypedResult;

    #[test]
    fn each_kind_of_failure_has_its_outcome() {
        let (sql, container) = (json!({"sql": {"on": "db", "run": "x"}}), json!({"container": {"on": "db"}}));
        let value = json!({"first": 1, "ms": 9, "ports": [80], "state": "running", "health": null, "environment": {}});
        for (action, condition, reply, seconds, expected) in [
            (&sql, "first == 2", Reply::Answer, 0, WrongResult),
            (&sql, "first == 2", Reply::Answer, 3, Late),
            (&sql, "first == 'a'", Reply::OwnText, 3, WrongFile),
            (&sql, "first == 2", Reply::OwnTextRejected, 0, NotRun),
            (&sql, "ms < 5", Reply::OwnText, 0, Late),
            (&sql, "first == 2", Reply::Silence, 0, NoAnswer),
            (&sql, "typo == 2", Reply::Answer, 0, NotAsked),
            (&container, "ports == []", Reply::Answer, 3, WrongFile),
            (&container, "environment.DEBUG != 'true'", Reply::Answer, 0, Unsupported),
            (&container, "health is not none", Reply::Answer, 0, WrongResult),
            (&container, "state == 'exited'", Reply::Answer, 0, Late),
        ] {
            let mut step = action.clone();
            step["expect"] = json!([condition]);
            let step = serde_json::from_value(step).unwrap();
            let observation = Observation {
                node: None,
                role: None,
                source: Source::Cluster,
                output: String::new(),
                value: value.clone(),
                typed: TypedResult::Other,
            };
            let attempt = Ok(ActionResult { observation, reply, unmet: None, caveat: None, answer: None });
            let ruling = rule(&step, &attempt, &Scope { is_graded: true, ..Scope::default() }, &json!({}));
            let timing =
                Timing { took: Duration::from_secs(seconds), has_waited: false, times: &["ms".to_owned()].into() };
            assert_eq!(outcome(&step, &attempt, &ruling, timing), expected, "{condition} {reply:?}");
        }
    }
}
