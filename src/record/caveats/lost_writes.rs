//! The acknowledged writes that a run has lost.

use indexmap::IndexMap;

use crate::run::has_own_table;
use crate::{Fact, Run, Source};
use labrun_lab::{Text, text};

/// The sentence about a workload that has lost writes.
pub fn sentence(lost: u64, acked: u64, check: &str) -> Text {
    text!(
        "потеряно подтверждённых записей: {lost} из {acked}, в проверке `{check}`",
        "acknowledged writes were lost: {lost} of {acked}, in the check `{check}`"
    )
}

/// The same for each workload of a run, except those of `survival` and `application`, which have their own notes.
pub(super) fn all(run: &Run) -> Vec<Text> {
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
        if lost > 0 && !is_of_case(run, fact) {
            losses.push(sentence(lost, acked, check));
        }
    }
    losses
}

/// The facts of a case have the scope of the step's table.
fn is_of_case(run: &Run, fact: &Fact) -> bool {
    let mut of_step = run.facts.iter().filter(|other| other.scope == fact.scope);
    of_step.any(|other| matches!(&other.source, Source::Step { action, .. } if has_own_table(action)))
}
