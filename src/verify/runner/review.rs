//! Reviews an attempt whose conditions are met. It does not pass if its result has an error that nobody reads, or if the
//! conditions hold only because something was not observed.

use serde_json::Value;

use super::check::CheckRun;
use super::judge::{judged_workload, rule};
use super::{unobserved, unread};
use crate::conditions::{Assertion, first_unmet};
use crate::scope::Scope;
use crate::steps::ActionResult;
use crate::steps::evidence::{conditions, has_word};
use labrun_lab::model::{Step, StepAction, Text};
use labrun_record::Verdict;

/// Why such an attempt does not pass.
pub(super) enum Flaw {
    UnreadError(Text),
    Unobserved(Text),
}

impl CheckRun<'_> {
    /// `counts` are those of the workloads.
    pub(super) fn flaw(&self, step: &Step, seen: &ActionResult, counts: &Value) -> Option<Flaw> {
        let (result, mut whole) = (&seen.observation.value, step.clone());
        if judged_workload(step).is_some() {
            if let Some(error) = unread::error(result, |field| self.is_read(step, field)) {
                return Some(Flaw::UnreadError(error));
            }
            // A later step can put a limit on a value that this one captures.
            for later in self.check.check.steps.iter().flat_map(|other| &other.expect) {
                let mut with_later = whole.clone();
                with_later.expect.push(later.clone());
                let uses_capture = step.capture.keys().any(|name| has_word(later.as_str(), name));
                if uses_capture && passes_with(&with_later, seen, result.clone(), &self.scope, counts) {
                    whole = with_later;
                }
            }
        }
        let has_store = !self.run.world.deployment().is_plain();
        let passes = |value| passes_with(&whole, seen, value, &self.scope, counts);
        unobserved::why(&whole, seen, has_store, passes).map(Flaw::Unobserved)
    }

    /// Whether a condition reads this field of the step's result: one of the step, or a later one through a captured value.
    fn is_read(&self, step: &Step, field: &str) -> bool {
        let has = |step: &Step, name: &str| conditions(step).any(|text| has_word(text, name));
        let is_read_elsewhere = |name: &str| {
            let (lab, path) = (self.run.lab.get(), format!("checks.{}.{name}", self.check.id));
            lab.lab.parts.iter().flat_map(|part| &part.checks).any(|check| {
                check.params.values().any(|value| value.to_string().contains(&path))
                    || check.check.steps.iter().flat_map(conditions).any(|text| text.contains(&path))
            })
        };
        let mut captured = step.capture.iter().filter(|(_, expression)| has_word(expression, field));
        has(step, field)
            || captured
                .any(|(name, _)| self.check.check.steps.iter().any(|it| has(it, name)) || is_read_elsewhere(name))
    }
}

/// Whether the step would pass with another result.
pub(super) fn passes_with(step: &Step, seen: &ActionResult, value: Value, scope: &Scope, workload: &Value) -> bool {
    let context = scope.with_result(workload, &value);
    let mut other = seen.clone();
    other.observation.value = value;
    let until = match &step.action {
        StepAction::Wait(wait) => first_unmet(wait.until.iter().map(Assertion::until), &context),
        _ => None,
    };
    until.is_none() && rule(step, &Ok(other), scope, workload).verdict == Verdict::Pass
}
