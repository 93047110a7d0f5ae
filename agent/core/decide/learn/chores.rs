//! Learns from the beginning and the end of chores.

use crate::cluster::Lsn;
use crate::decide::actions::decision::Chore;
use crate::decide::view::{Checkpointer, SyncOverride, SyncSetting, View};

impl View {
    /// A chore begins. Until it is done, it is unknown which standbys commits wait for.
    pub fn learn_chore_begins(&mut self, chore: &Chore) {
        if let Chore::SyncNames(names) | Chore::SyncNamesWithoutSql(names) = chore {
            (self.facts.sync_setting, self.facts.sync_override) = (None, None);
            // The next value may follow before an observation has shown this one.
            if names.is_empty() {
                self.facts.checkpointer = Checkpointer::Unknown;
            }
        }
    }

    /// A chore is done, with the WAL position that it reported.
    pub fn learn_chore_done(&mut self, chore: &Chore, position: Option<Lsn>) {
        match (chore, position) {
            (Chore::SyncNames(names), Some(since)) => {
                self.facts.sync_setting = Some(SyncSetting { names: names.clone(), since });
            }
            (Chore::SyncNames(written), None) => {
                let in_force = self.pg.server.as_ref().map(|server| server.sync_names.clone());
                let other = in_force.filter(|in_force| in_force != written);
                self.facts.sync_override = other.map(|in_force| SyncOverride { written: written.clone(), in_force });
            }
            (Chore::WatchCheckpointer, Some(since)) => self.facts.checkpointer = Checkpointer::HasNames(since),
            (Chore::WatchCheckpointer, None) => self.facts.checkpointer = Checkpointer::Busy,
            (Chore::Follow(upstream), _) => self.facts.standby_of = Some(upstream.clone()),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::testing::{NOW, primary};

    #[test]
    fn the_synchronous_setting_is_unknown_while_it_is_changed() {
        let mut view = primary();
        let change = Chore::SyncNames("pg2".into());
        view.learn_chore_done(&change, Some(Lsn(7)));
        assert!(view.facts.sync_setting.is_some());
        view.learn_chore_begins(&change);
        assert_eq!(view.facts.sync_setting, None);
    }

    #[test]
    fn the_checkpointer_is_unknown_after_somebody_else_has_emptied_the_setting() {
        let mut view = primary();
        let mut server = view.pg.server.clone().unwrap();
        server.sync_names.clear();
        view.learn_server(server, NOW);
        assert_eq!(view.facts.checkpointer, Checkpointer::Unknown);
    }
}
