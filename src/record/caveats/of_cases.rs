//! The notes of the steps `survival` and `application`.

use crate::assessment::{Assessment, Note};
use crate::{Fact, Run, Verdict, application, survival};
use labrun_lab::text;

pub(super) fn notes(run: &Run) -> Vec<Note> {
    let mut all = Vec::new();
    for fact in &run.facts {
        let Some(mut assessment) = assess(fact) else { continue };

        // A stored run keeps its verdict, but what speaks against it must not vanish from its report.
        if let Some(reason) = assessment.reason()
            && has_passed(fact, run)
        {
            assessment.add_outside_claim(text!(
                "в этой версии labrun проверка не была бы пройдена: {reason}",
                "with this version of labrun, the check would not pass: {reason}"
            ));
        }

        // Several checks of a run can have the same limits.
        for note in assessment.notes() {
            if !all.contains(&note) {
                all.push(note);
            }
        }
    }
    all
}

fn assess(fact: &Fact) -> Option<Assessment> {
    match fact.survival() {
        Some(result) => Some(survival::assess(&result)),
        None => Some(application::assess(&fact.application()?)),
    }
}

/// Whether the step with this fact has the verdict `pass`.
fn has_passed(fact: &Fact, run: &Run) -> bool {
    let mut steps = run.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.steps);
    steps.any(|step| step.verdict == Verdict::Pass && step.facts.contains(&fact.id))
}
