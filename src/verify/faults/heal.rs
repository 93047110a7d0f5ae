//! Undoes faults: those of this run, and those that a killed labrun left behind.

use super::act;
use super::journal::{Entry, Journal, State};
use crate::world::World;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_record::texts;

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

/// The notes for a verification about the faults that an earlier one left behind.
pub fn notes(healed: Result<Vec<Healed>, Text>) -> Vec<Text> {
    let healed = match healed {
        Ok(healed) => healed,
        Err(why) => return vec![texts::infra(&why)],
    };
    let mut notes = Vec::new();
    let (whole, troubles): (Vec<_>, Vec<_>) = healed.into_iter().partition(|healed| healed.trouble.is_none());
    if !whole.is_empty() {
        let words: Vec<_> = whole.iter().map(|healed| healed.entry.spec.words()).collect();
        notes.push(text!(
            "прошлая проверка была убита и оставила сбои; отменены: {}",
            "an earlier verification was killed and left faults behind; undone: {}",
            words.join("; ")
        ));
    }
    for healed in troubles {
        let why = healed.trouble.unwrap_or_default();
        notes.push(texts::infra(text!(
            "сбой `{}` не удаётся отменить: {why}",
            "fault `{}` cannot be undone: {why}",
            healed.entry.spec.words()
        )));
    }
    notes
}
