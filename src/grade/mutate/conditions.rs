//! Which conditions of a lab have been seen to be false, and which have stayed true although their values changed.

use labrun_lab::expr;
use labrun_record::{CheckResult, Run, StepResult, definition};
use serde::Serialize;
use serde_json::Value;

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
    /// Whether a change has altered a value that it reads. Otherwise it had no occasion to be false.
    pub is_reached: bool,
    #[serde(skip)]
    values: Values,
}

/// What has become of the values that a condition reads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Values {
    of_solution: Vec<Value>,
    were_equal: bool,
    were_different: bool,
}

impl Values {
    /// Notes those of a changed copy, and returns whether a change is now known to alter them. A time or a random text
    /// differs in every run, so that needs a run with equal values, or a result that another condition finds wrong.
    fn add(&mut self, seen: &[Value], is_wrong: bool) -> bool {
        let is_different = seen != self.of_solution;
        self.were_equal |= !is_different;
        self.were_different |= is_different;
        (self.were_equal && self.were_different) || (is_different && is_wrong)
    }
}

/// The values of the names in a condition, in the last result of its step.
fn values_read(condition: &str, step: &StepResult, run: &Run) -> Option<Vec<Value>> {
    let result = &run.facts.iter().rfind(|fact| step.facts.contains(&fact.id))?.value;
    let names = std::collections::BTreeSet::from_iter(expr::check_expression(condition).ok()?);
    let value =
        |name: &String| name.trim_start_matches("result.").split('.').fold(result, |value, key| &value[key]).clone();
    Some(names.iter().map(value).collect())
}

fn checks(run: &Run) -> impl Iterator<Item = &CheckResult> {
    run.parts.iter().flat_map(|part| &part.checks)
}

fn assertions(step: &StepResult) -> Vec<String> {
    definition::of(step).map(|step| step.assertions()).unwrap_or_default()
}

/// All conditions of a run that has passed.
pub fn of_run(run: &Run, course: &Course) -> Vec<Condition> {
    let mut all = Vec::new();
    for (check, step) in checks(run).flat_map(|check| check.steps.iter().map(move |step| (check, step))) {
        for condition in assertions(step) {
            let mut lines =
                course.visible().source_text.lines().enumerate().filter(|(_, line)| line.contains(&condition));
            let line = lines.next().filter(|_| lines.next().is_none() && !check.hidden).map(|(index, _)| index + 1);
            let values =
                Values { of_solution: values_read(&condition, step, run).unwrap_or_default(), ..Values::default() };
            let (check, step) = (check.id.clone(), step.id.clone());
            all.push(Condition { check, step, condition, line, is_reached: false, values });
        }
    }
    all
}

/// Removes those that a run has violated, and notes those that it has reached. If a node has ended, that explains any answer.
pub fn add_run(all: &mut Vec<Condition>, run: &Run) {
    for check in checks(run).filter(|check| check.diagnosis.as_ref().is_none_or(|found| found.ending.is_none())) {
        for step in &check.steps {
            let own = assertions(step);
            let is_violated = |it: &Condition| step.violated.iter().any(|place| own.get(*place) == Some(&it.condition));
            all.retain(|it| it.check != check.id || it.step != step.id || !is_violated(it));
            let is_wrong = !step.violated.is_empty();
            if !is_wrong && step.verdict != labrun_record::Verdict::Pass {
                continue;
            }
            for one in all.iter_mut().filter(|it| it.check == check.id && it.step == step.id) {
                if let Some(seen) = values_read(&one.condition, step, run) {
                    one.is_reached |= one.values.add(&seen, is_wrong);
                }
            }
        }
    }
}

#[cfg(test)]
#[test]
fn a_condition_is_reached_only_by_a_difference_that_a_change_explains() {
    let is_reached = |runs: &[(u8, bool)]| {
        let mut values = Values { of_solution: vec![1.into()], ..Values::default() };
        runs.iter().any(|(seen, is_wrong)| values.add(&[Value::from(*seen)], *is_wrong))
    };
    assert!(is_reached(&[(2, false), (1, false)]) && is_reached(&[(2, true)]));
    assert!(!is_reached(&[(1, false), (1, true)]) && !is_reached(&[(2, false), (3, false)]));
}
