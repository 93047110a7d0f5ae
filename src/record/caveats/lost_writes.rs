//! The acknowledged writes that a run has lost, also where a check allows that.

use indexmap::IndexMap;

use crate::{Run, Source};
use labrun_lab::results::survival::Survival;
use labrun_lab::{Text, text};

/// A line for each workload that has lost writes.
pub(super) fn lines(run: &Run, tables: &[Survival]) -> Vec<Text> {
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

    let losses = results.into_iter().filter(|(_, (_, lost, _))| *lost > 0);
    let lines = losses.map(|((check, _), (fact, lost, acked))| {
        let case = tables.iter().find_map(|table| table.case_with(&fact.id));
        let case = case.map(|case| text!(", {}", case.title())).unwrap_or_default();
        text!(
            "потеряно подтверждённых записей: {lost} из {acked}, в проверке `{check}`{case}",
            "acknowledged writes were lost: {lost} of {acked}, in the check `{check}`{case}"
        )
    });
    lines.collect()
}
