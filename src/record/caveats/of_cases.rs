//! The notes of the steps `survival` and `application`.

use super::lost_writes;
use crate::assessment::{Assessment, Note};
use crate::{Fact, Run};
use labrun_lab::model::LossFault;
use labrun_lab::results::survival::Survival;
use labrun_lab::{Text, text};

pub(super) fn notes(run: &Run) -> Vec<Note> {
    let tables = Vec::from_iter(run.facts.iter().filter_map(Fact::survival));

    let mut all = Vec::new();
    all.extend(run.facts.iter().filter_map(Fact::application).flat_map(|application| application.limits));
    all.extend(tables.iter().filter_map(left_without_writes));
    all.extend(tables.iter().flat_map(crate::survival::client_needs));
    all.extend(tables.iter().filter_map(left_out));
    all.extend(tables.iter().find_map(only_kills));
    for loss in lost_writes::all(run).into_iter().filter(|loss| loss.is_of_case) {
        let case = tables.iter().find_map(|table| table.case_with(&loss.fact.id));
        let case = case.map(|case| text!(", {}", case.title())).unwrap_or_default();
        all.push(text!("{}{case}", loss.text));
    }
    Assessment::outside_claim(all).notes()
}

fn left_without_writes(table: &Survival) -> Option<Text> {
    let why = table.left_without_writes.as_ref()?;
    Some(text!(
        "после проверки `survival` кластер не принимал записи, и вернуть их labrun не удалось: {why}",
        "the cluster accepted no writes when `survival` ended, and labrun could not restore them: {why}"
    ))
}

fn left_out(table: &Survival) -> Option<Text> {
    let names = table.left_out.join(", ");
    (!names.is_empty()).then(|| {
        text!("из-за `only` в таблице потерь нет {names}", "because of `only`, the table of losses leaves out {names}")
    })
}

/// A leader that is killed has usually sent all its WAL, because its standbys are on the same machine.
fn only_kills(table: &Survival) -> Option<Text> {
    let has_isolation = table.cases.iter().any(|case| case.fault == LossFault::Isolate && case.is_complete());
    if let Some(why) = &table.no_isolation {
        return Some(text!(
            "потерю записей проверяли только после `kill`, потому что отрезать лидера не удалось: {why}",
            "lost writes were tested only with kills, because the leader could not be isolated: {why}"
        ));
    }
    if table.synchronous != Some(false) || has_isolation {
        return None;
    }
    Some(text!(
        "без `synchronous_mode` при смене лидера могут пропасть подтверждённые записи, и 0 после `kill` ничего не гарантирует; \
         такие потери выявляет `faults: [kill, isolate]`",
        "without `synchronous_mode`, a failover can lose acknowledged writes, and a 0 after kills promises nothing; \
         `faults: [kill, isolate]` reveals such losses"
    ))
}
