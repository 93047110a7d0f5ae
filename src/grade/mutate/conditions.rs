//! Which conditions of a lab have been seen to be false.

use labrun_record::{CheckResult, Run, StepResult, definition};
use serde::Serialize;

use crate::course::Course;

/// A condition of a lab.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Condition {
    /// Its check.
    pub check: String,
    /// Its step.
    pub step: String,
    /// The expression.
    pub condition: String,
    /// Its line in the lab's file, if it stands there exactly once.
    pub line: Option<usize>,
}

fn checks(run: &Run) -> impl Iterator<Item = &CheckResult> {
    run.parts.iter().flat_map(|part| &part.checks)
}

fn assertions(check: &CheckResult, step: &StepResult) -> Vec<String> {
    definition::of(check, step).map(|step| step.assertions()).unwrap_or_default()
}

/// All conditions of a run that has passed.
pub fn of_run(run: &Run, course: &Course) -> Vec<Condition> {
    let mut all = Vec::new();
    for (check, step) in checks(run).flat_map(|check| check.steps.iter().map(move |step| (check, step))) {
        for condition in assertions(check, step) {
            let mut lines =
                course.visible().source_text.lines().enumerate().filter(|(_, line)| line.contains(&condition));
            let line = lines.next().filter(|_| lines.next().is_none() && !check.hidden).map(|(index, _)| index + 1);
            all.push(Condition { check: check.id.clone(), step: step.id.clone(), condition, line });
        }
    }
    all
}

/// Removes those that a run has violated. If a node has ended, that explains any answer.
pub fn remove_violated(all: &mut Vec<Condition>, run: &Run) {
    for check in checks(run).filter(|check| check.diagnosis.as_ref().is_none_or(|found| found.ending.is_none())) {
        for step in &check.steps {
            let own = assertions(check, step);
            let is_violated = |it: &Condition| step.violated.iter().any(|place| own.get(*place) == Some(&it.condition));
            all.retain(|it| it.check != check.id || it.step != step.id || !is_violated(it));
        }
    }
}
