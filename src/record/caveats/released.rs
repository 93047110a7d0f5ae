//! The notes of runs whose checks have not stored any. The versions that wrote them did not count ended services and lost writes
//! against a claim, and a stored run keeps its verdict.

use super::lost_writes;
use crate::application::Ending;
use crate::assessment::{Assessment, Note};
use crate::{Fact, Run, Source};
use labrun_lab::{Text, text};

pub(super) fn notes(run: &Run) -> Vec<Note> {
    if run.parts.iter().flat_map(|part| &part.checks).any(|check| check.notes.is_some()) {
        return Vec::new();
    }
    let endings = run.facts.iter().filter_map(ended_service);
    Assessment::outside_claim(endings.chain(lost_writes::all(run))).notes()
}

fn ended_service(fact: &Fact) -> Option<Text> {
    if !matches!(&fact.source, Source::Step { action, .. } if action == Ending::ACTION) {
        return None;
    }
    let ending = fact.result::<Ending>()?.text();
    let check = fact.scope.split('/').nth(1)?;
    Some(text!("во время проверки `{check}` {ending}", "during the check `{check}`, {ending}"))
}
