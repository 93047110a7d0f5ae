//! Undoes faults: those of this run, and those that a killed labrun left behind.

use super::act;
use super::journal::{Entry, Journal, State};
use crate::world::World;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_record::assessment::{Assessment, Note};
use labrun_record::{Verdict, texts};

/// A fault that was undone, or that could not be undone.
#[derive(Debug)]
pub struct Healed {
    /// The fault.
    pub entry: Entry,
    /// Why it is still active, if it is.
    pub trouble: Option<Text>,
}

/// Undoes a fault, verifies this, and records it in the journal. `others` stay active. Undoing a fault twice has no effect.
pub async fn undo(journal: &Journal, entry: &Entry, others: &[Entry], world: &dyn World) -> Result<(), Text> {
    act::undo(&entry.spec, others, world).await?;
    let undone = Entry { state: State::Undone, ..entry.clone() };
    journal.write(&undone).map_err(|error| {
        text!(
            "он отменён, но записать это в журнал не удалось: {error}",
            "it was undone, but this could not be recorded in the journal: {error}"
        )
    })
}

/// Undoes every active fault in the deployment's journal, the newest first. If one cannot be undone, the others are still
/// undone.
pub async fn heal(world: &dyn World) -> Result<Vec<Healed>, Text> {
    let journal = Journal::of(&world.deployment().dir);
    let mut pending = journal.pending().map_err(|error| {
        text!("не удалось прочитать журнал сбоев: {error}", "the fault journal cannot be read: {error}")
    })?;
    let mut healed = Vec::new();
    while let Some(entry) = pending.pop() {
        let trouble = undo(&journal, &entry, &pending, world).await.err();
        healed.push(Healed { entry, trouble });
    }
    Ok(healed)
}

/// What a command prints about the faults that it has undone, or could not.
pub fn notes(healed: Result<Vec<Healed>, Text>) -> Vec<Text> {
    let assessment = assess(healed);
    assessment.notes().into_iter().map(Note::into_text).chain(assessment.reason()).collect()
}

/// What the faults that an earlier verification left behind mean for this one.
pub fn assess(healed: Result<Vec<Healed>, Text>) -> Assessment {
    let mut assessment = Assessment::default();
    let healed = match healed {
        Ok(healed) => healed,
        Err(why) => {
            assessment.add_result(Verdict::InfraError, texts::infra(&why));
            return assessment;
        }
    };
    let (whole, troubles): (Vec<_>, Vec<_>) = healed.into_iter().partition(|healed| healed.trouble.is_none());
    if !whole.is_empty() {
        let words: Vec<_> = whole.iter().map(|healed| healed.entry.spec.words()).collect();
        assessment.add_outside_claim(text!(
            "прошлая проверка была убита и оставила сбои; отменены: {}",
            "an earlier verification was killed and left faults behind; undone: {}",
            words.join("; ")
        ));
    }
    for healed in troubles {
        let why = healed.trouble.unwrap_or_default();
        assessment.add_result(
            Verdict::InfraError,
            texts::infra(text!(
                "сбой `{}` не удаётся отменить: {why}",
                "fault `{}` cannot be undone: {why}",
                healed.entry.spec.words()
            )),
        );
    }
    assessment
}
