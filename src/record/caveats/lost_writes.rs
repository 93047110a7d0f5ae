//! The acknowledged writes that a run has lost.

use indexmap::IndexMap;

use crate::run::has_own_table;
use crate::{Fact, Run, Source};
use labrun_lab::{Text, text};

/// A workload that has lost writes.
pub(super) struct Loss<'r> {
    pub fact: &'r Fact,
    pub text: Text,
    /// Whether a step `survival` or `application` ran the workload.
    pub is_of_case: bool,
}

/// The sentence about such a workload.
pub fn sentence(lost: u64, acked: u64, check: &str) -> Text {
    text!(
        "потеряно подтверждённых записей: {lost} из {acked}, в проверке `{check}`",
        "acknowledged writes were lost: {lost} of {acked}, in the check `{check}`"
    )
}

pub(super) fn all(run: &Run) -> Vec<Loss<'_>> {
    // A check can evaluate a workload more than once. Its last result counts.
    let mut results = IndexMap::new();
    for fact in &run.facts {
        if let Source::Workload { name } = &fact.source
            && let Some((lost, acked)) = fact.stopped_workload().and_then(|it| it.lost_of_acked())
        {
            let check = fact.scope.split('/').nth(1).unwrap_or(&fact.scope);
            results.insert((check, name), (fact, lost, acked));
        }
    }

    let mut losses = Vec::new();
    for ((check, _), (fact, lost, acked)) in results {
        if lost > 0 {
            losses.push(Loss { fact, text: sentence(lost, acked, check), is_of_case: is_of_case(run, fact) });
        }
    }
    losses
}

/// The facts of a case have the scope of the step's table.
fn is_of_case(run: &Run, fact: &Fact) -> bool {
    let mut of_step = run.facts.iter().filter(|other| other.scope == fact.scope);
    of_step.any(|other| matches!(&other.source, Source::Step { action, .. } if has_own_table(action)))
}
