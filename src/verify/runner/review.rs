//! Reviews an attempt whose conditions are met. It does not pass if its result has an error that nobody reads, or if the
//! conditions hold only because something was not observed.

use serde_json::Value;

use super::check::CheckRun;
use super::judge::{judged_workload, rule};
use super::{unobserved, unread};
use crate::TypedResult;
use crate::attempt::ActionResult;
use crate::conditions::words::{conditions, has_word};
use crate::conditions::{Assertion, first_unmet};
use crate::scope::Scope;
use labrun_lab::model::{Step, StepAction, Text};
use labrun_lab::results::ChaosResult;
use labrun_lab::text;
use labrun_record::assessment::{Assessment, Gap, Waiver};
use labrun_record::{StepResult, Verdict};

/// Why such an attempt does not pass.
pub(super) enum Flaw {
    UnreadError(Text),
    Unobserved(Text),
}

impl CheckRun<'_> {
    /// `counts` are those of the workloads.
    pub(super) fn flaw(&self, step: &Step, seen: &ActionResult, counts: &Value) -> Option<Flaw> {
        let (result, mut whole) = (&seen.observation.value, step.clone());
        let assessment = self.assess(step, &seen.observation.typed);
        if let Some(reason) = assessment.reason() {
            let has_failed = assessment.verdict() == Verdict::Fail;
            return Some(if has_failed { Flaw::UnreadError(reason) } else { Flaw::Unobserved(reason) });
        }
        if let TypedResult::StoppedWorkload(stopped) = &seen.observation.typed {
            if let Some(error) = unread::error(stopped, |field| self.reader(step, field).is_some()) {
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

    /// What the result of a step says about the check's claim, whatever the step's conditions are.
    fn assess(&self, step: &Step, result: &TypedResult) -> Assessment {
        match (result, judged_workload(step)) {
            (TypedResult::StoppedWorkload(stopped), Some(workload)) => self.assess_lost_writes(step, workload, stopped),
            (TypedResult::Chaos(chaos), _) => self.assess_skipped_faults(step, chaos),
            _ => Assessment::default(),
        }
    }

    /// The same after the step: what the lab has accepted or left out. A step that did not pass has it in its reason.
    pub(super) fn assess_passed(&self, step: &Step, done: &StepResult) -> Assessment {
        let can_have_notes = judged_workload(step).is_some() || matches!(step.action, StepAction::Chaos(_));
        if done.verdict != Verdict::Pass || !can_have_notes {
            return Assessment::default();
        }

        // Notes are public, so they are made from the recorded fact, whose secrets are masked.
        let Some(fact) = self.run.recorder.facts().into_iter().find(|fact| done.facts.contains(&fact.id)) else {
            return Assessment::default();
        };
        match judged_workload(step) {
            Some(name) => {
                fact.stopped_workload().map_or_default(|stopped| self.assess_lost_writes(step, name, &stopped))
            }
            None => fact.result().map_or_default(|chaos| self.assess_skipped_faults(step, &chaos)),
        }
    }

    fn assess_skipped_faults(&self, step: &Step, chaos: &ChaosResult) -> Assessment {
        let mut assessment = Assessment::default();
        let skipped = &chaos.skipped;
        let Some(first) = skipped.first() else { return assessment };

        let count = skipped.len();
        let example = format!("{} {}: {}", first.kind.word(), first.on, first.why);
        let untested = text!(
            "`chaos` пропустил сбоев: {count}, например {example}",
            "`chaos` has skipped {count} of its faults, such as {example}"
        );
        let waiver = match self.reader(step, "skipped") {
            Some(condition) => Waiver::Given(condition),
            None => Waiver::Possible(format!("require: [skipped | length <= {count}]")),
        };
        assessment.add_gap(Gap { untested, waiver });
        assessment
    }

    /// The condition that reads this field of the step's result: one of the step, or a later one through a captured value.
    pub(super) fn reader(&self, step: &Step, field: &str) -> Option<String> {
        if let Some(condition) = condition_about(step, field) {
            return Some(condition);
        }
        for (name, _) in step.capture.iter().filter(|(_, expression)| has_word(expression, field)) {
            if let Some(condition) = self.check.check.steps.iter().find_map(|other| condition_about(other, name)) {
                return Some(condition);
            }
            let path = format!("checks.{}.{name}", self.check.id);
            if self.is_read_by_other_check(&path) {
                return Some(path);
            }
        }
        None
    }

    fn is_read_by_other_check(&self, path: &str) -> bool {
        let lab = self.run.lab.get();
        lab.lab.parts.iter().flat_map(|part| &part.checks).any(|check| {
            check.params.values().any(|value| value.to_string().contains(path))
                || check.check.steps.iter().flat_map(conditions).any(|text| text.contains(path))
        })
    }
}

fn condition_about(step: &Step, name: &str) -> Option<String> {
    conditions(step).find(|text| has_word(text, name)).map(|text| text.trim().to_owned())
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
