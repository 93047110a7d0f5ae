//! Reads the WAL for the verdict about the data, and stores that verdict.

use super::observations::LATE;
use super::{Controller, Effect, Inspection, Rules};
use crate::decide::{DataVerdict, OldData, WalReading, WalSource};

impl Inspection {
    /// The verdict about a data directory that the agent has not made, if this inspection has read its WAL.
    pub(super) fn first_verdict(&self, is_running: bool) -> Option<DataVerdict> {
        if self.wal_end.is_none() && self.old_data.is_none() {
            return None;
        }
        Some(DataVerdict::at_first_sight(self.wal_end, !self.standby_signal, is_running, self.old_data.clone()))
    }

    /// What the files alone say about where their WAL comes from.
    pub(super) fn wal_source(&self) -> WalSource {
        if self.is_unfinished_restore {
            WalSource::Archive
        } else if self.data.system_identifier().is_some() && !self.standby_signal {
            WalSource::ThisNode
        } else {
            WalSource::Unknown
        }
    }
}

impl<R: Rules> Controller<R> {
    pub(super) fn judge_data(&mut self) {
        // The directory may have other data by now.
        if self.is_examining_data() {
            return;
        }

        if let Some(positions) = self.view.judge_data() {
            self.busy.reading_wal = true;
            self.busy.wal_asked = Some(self.now);
            self.need.observation |= self.awaits_standby_position();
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

    /// A standby's position counts in the verdict. Like its WAL, it must be read after the positions that it is compared with.
    /// The standby may have received more WAL since its last answer, or have completed a promotion.
    pub(super) fn awaits_standby_position(&self) -> bool {
        let Some(asked) = self.busy.wal_asked else { return false };
        let is_standby = self.view.pg.server.as_ref().is_some_and(|server| server.in_recovery);
        is_standby && self.view.pg.observed < asked && self.now.since(asked) < LATE
    }

    pub(super) fn wal_read(&mut self, reading: WalReading) {
        self.busy.reading_wal = false;
        self.view.facts.data.learn_reading(reading);
    }
}

#[cfg(test)]
mod tests {
    use super::super::Effect;
    use super::super::testing::{after, answer, controller};
    use crate::cluster::Lsn;
    use crate::decide::testing::{POSITION, replica, set_optime};
    use crate::decide::{DataVerdict, WalEnd, WalReading};

    #[test]
    fn a_standby_is_judged_by_an_answer_that_is_newer_than_the_keys() {
        const PUBLISHED: u64 = POSITION + 1000;
        for (position, is_old) in [(PUBLISHED, false), (POSITION, true)] {
            let mut view = replica();
            view.dcs.cluster.as_mut().unwrap().leader = None;
            set_optime(&mut view, PUBLISHED);
            view.pg.server.as_mut().unwrap().wal_receiver = None;
            let end = WalEnd { timeline: 1, position: Lsn(position) };
            view.facts.data = DataVerdict::at_first_sight(Some(end), true, false, None);
            let mut server = view.pg.server.clone().unwrap();
            let mut controller = controller(view);

            controller.now = after(100);
            controller.judge_data();
            let Some(Effect::ReadWal(positions)) = controller.new_effects().pop() else { panic!("no reading") };
            controller.wal_read(WalReading { positions, end: Some(end), overwritten: vec![] });
            controller.judge_data();
            assert!(controller.need.observation && controller.view.facts.data.old().is_none());

            server.replayed = Lsn(position);
            controller.effects_of(answer(server, after(100)), after(110));
            controller.judge_data();
            assert_eq!(controller.view.facts.data.old().is_some(), is_old);
        }
    }
}
