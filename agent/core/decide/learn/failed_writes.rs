//! Records a write that has failed.

use crate::clock::Moment;
use crate::decide::actions::decision::Write;
use crate::decide::view::View;

impl View {
    /// A write has failed. Returns whether such writes fail persistently.
    pub fn learn_write_failed(&mut self, write: &Write, now: Moment) -> bool {
        let (facts, loop_wait) = (&mut self.facts, self.settings.loop_wait);
        // A request for the lease gives the sync key a new version, after which all nodes trust it again. So it must not
        // overtake the correction of a key from a backup.
        if matches!(write, Write::Sync { .. }) && facts.loss.has_outdated_sync_key() {
            facts.failed_writes.note(&Write::AcquireLeader { sync: None, status: None, config: None }, now, loop_wait);
        }
        if let Write::Status { status, .. } = write {
            facts.unpublished_position = Some(status.optime);
        }
        let is_persistent = facts.failed_writes.note(write, now, loop_wait);
        if is_persistent {
            facts.write_rejected = Some(now);
        }
        is_persistent
    }
}
