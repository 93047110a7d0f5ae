//! Reads the WAL for the verdict about the data, and stores that verdict.

use super::{Controller, Effect, Inspection, Rules};
use crate::decide::{DataVerdict, OldData, WalReading};

impl Inspection {
    /// The verdict about a data directory that the agent has not made, if this inspection has read its WAL.
    pub(super) fn first_verdict(&self, is_running: bool) -> Option<DataVerdict> {
        if self.wal_end.is_none() && self.old_data.is_none() {
            return None;
        }
        Some(DataVerdict::at_first_sight(self.wal_end, !self.standby_signal, is_running, self.old_data.clone()))
    }
}

impl<R: Rules> Controller<R> {
    pub(super) fn judge_data(&mut self) {
        // The directory may have other data by now.
        if self.is_reading_files() {
            return;
        }

        if let Some(positions) = self.view.judge_data() {
            self.busy.reading_wal = true;
            self.effects.push(Effect::ReadWal(positions));
        }

        // The end of the WAL changes with each replayed record, and the next agent sees it again.
        let old = self.view.facts.data.old();
        let essence = |old: &OldData| (old.missing, old.has_own_wal);
        if old.map(essence) != self.stored_verdict.as_ref().map(essence) {
            self.stored_verdict = old.cloned();
            self.effects.push(Effect::StoreVerdict(old.cloned()));
        }
    }

    pub(super) fn wal_read(&mut self, reading: WalReading) {
        self.busy.reading_wal = false;
        self.view.facts.data.learn_reading(reading);
    }
}
