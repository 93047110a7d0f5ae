//! Writes that fail again and again are repeated with a growing pause.
//!
//! A failed write is usually a conflict, and the next decision is based on the new keys. But a store that is full, or
//! that denies access to a key, rejects each attempt at once. The pause applies to each key separately, so that the
//! leader's other work goes on, and so that a key that nobody may write does not delay a failover.

use std::time::Duration;

use crate::clock::Moment;
use crate::decide::actions::decision::{Action, Decision, Write};
use crate::decide::actions::publish;
use crate::decide::view::{FailedWrite, FailedWrites, LEASE_PURPOSE, View};

/// After this many failures in a row, the pauses begin. A leader race can cause fewer.
const PERSISTENT: u32 = 3;
/// The first pause. It doubles up to loop_wait.
const FIRST_PAUSE: Duration = Duration::from_millis(500);

impl FailedWrites {
    /// Records a failure. Returns whether such writes fail persistently.
    pub fn note(&mut self, write: &Write, now: Moment, loop_wait: Duration) -> bool {
        // A write that was not repeated was no longer needed, so a new failure is unrelated to it.
        self.0.retain(|failed| now < failed.retry_at + loop_wait * 2);
        let purpose = write.purpose();
        let before = self.0.iter().find(|failed| failed.purpose == purpose).map_or(0, |failed| failed.count);
        let count = before.saturating_add(1);
        let pause = count.checked_sub(PERSISTENT).map(|again| (FIRST_PAUSE * 2u32.pow(again.min(10))).min(loop_wait));
        self.forget(write);
        self.0.push(FailedWrite { purpose, count, retry_at: now + pause.unwrap_or_default() });
        pause.is_some()
    }

    pub fn forget(&mut self, write: &Write) {
        self.0.retain(|failed| failed.purpose != write.purpose());
    }

    /// Whether this write must wait.
    pub fn holds_back(&self, write: &Write, now: Moment) -> bool {
        self.pause(write.purpose(), now).is_some()
    }
}

impl Write {
    /// What the write does, for messages. Writes with the same purpose fail for the same reasons.
    pub fn purpose(&self) -> &'static str {
        match self {
            Write::Member(_) => "write the member key",
            Write::CreateInitialize | Write::SetInitialize { .. } => "write the initialize key",
            Write::DropInitialize { .. } => "delete the initialize key",
            Write::Config { .. } => "write the config key",
            Write::AcquireLeader { .. } | Write::ReclaimLeader { .. } | Write::TakeOver { .. } => LEASE_PURPOSE,
            // An etcd that is full still deletes keys.
            Write::ReleaseLeader | Write::DropLeader { .. } => "delete the leader key",
            Write::Status { .. } => "write the status key",
            Write::Sync { .. } | Write::RecreateSync { .. } => "write the sync key",
            Write::Failover { .. } => "write the failover key",
            Write::History { .. } => "write the history key",
            Write::Failsafe { .. } => "write the failsafe key",
        }
    }
}

/// Whether the action only publishes something: it depends on no other action, and none depends on it.
fn only_publishes(action: &Action) -> bool {
    matches!(
        action,
        Action::Write(
            Write::Member(_)
                | Write::SetInitialize { .. }
                | Write::Config { .. }
                | Write::Status { .. }
                | Write::History { .. }
                | Write::Failsafe { .. }
        )
    )
}

/// A leader cannot publish its last position after it has released the lease, so that write gets one attempt during a pause.
/// The store may work again. Without the position, `maximum_lag_on_failover` would not exclude a standby that is far behind.
fn is_untried_final_status(view: &View, write: &Write) -> bool {
    let Write::Status { status, .. } = write else { return false };
    let Some(cluster) = &view.dcs.cluster else { return false };
    let has_failed = view.facts.unpublished_position == Some(status.optime);
    !has_failed && publish::final_status(view, cluster).as_ref() == Some(write)
}

/// Removes the writes that must wait, and the actions that depend on them.
pub fn hold_back(view: &View, now: Moment, decision: &mut Decision) {
    let mut is_interrupted = false;
    decision.actions.retain(|action| {
        let pause = match action {
            Action::Write(write) if is_untried_final_status(view, write) => None,
            Action::Write(write) => view.facts.failed_writes.pause(write.purpose(), now),
            _ => None,
        };
        if let Some(pause) = pause {
            decision.recheck = decision.recheck.min(pause);
            is_interrupted |= !only_publishes(action);
        }
        pause.is_none() && (!is_interrupted || only_publishes(action))
    });
}

/// Whether the decision begins with a write that must wait. Something else can be done in the meantime.
pub fn must_wait(view: &View, decision: &Decision, now: Moment) -> bool {
    matches!(decision.actions.first(), Some(Action::Write(write)) if view.facts.failed_writes.holds_back(write, now))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Failover, Lsn, Status, Versioned};
    use crate::decide::testing::*;
    use crate::decide::*;

    fn refuse(view: &mut View, write: &Write) {
        for _ in 0..PERSISTENT {
            view.facts.failed_writes.note(write, NOW, view.settings.loop_wait);
        }
    }

    fn status() -> Write {
        Write::Status { status: Status::default(), version: None }
    }

    #[test]
    fn the_pause_begins_with_the_third_failure_and_doubles_up_to_loop_wait() {
        let (mut failed, mut now, loop_wait) = (FailedWrites::default(), NOW, Duration::from_secs(3));
        let mut pauses = Vec::new();
        for _ in 0..7 {
            failed.note(&status(), now, loop_wait);
            let pause = failed.pause(status().purpose(), now).unwrap_or_default();
            pauses.push(pause.as_millis());
            now = now + pause;
        }
        assert_eq!(pauses, [0, 0, 500, 1000, 2000, 3000, 3000]);
        assert!(!failed.note(&status(), now + Duration::from_secs(60), loop_wait), "it is unrelated");
    }

    #[test]
    fn the_leader_does_its_other_work_while_a_write_waits() {
        let mut view = primary();
        let cluster = view.dcs.cluster.as_mut().unwrap();
        (cluster.initialize, cluster.config) = (None, None);
        let request = Failover { leader: Some("pg9".into()), ..Failover::default() };
        cluster.failover = Some(Versioned { value: request, version: 0 });
        view.pg.server.as_mut().unwrap().checkpointed = false;
        for _ in ["config", "failover", "initialize"] {
            let Action::Write(write) = first(&view) else { panic!("no write") };
            refuse(&mut view, &write);
        }
        assert_eq!(wanted(&view), [Chore::Checkpoint.into()]);
        assert!(decide(&view, NOW).recheck <= FIRST_PAUSE);
        assert!(matches!(decide(&view, NOW + FIRST_PAUSE).actions[0], Action::Write(Write::Config { .. })));
    }

    #[test]
    fn an_action_does_not_overtake_a_write_that_it_depends_on() {
        let mut view = primary();
        refuse(&mut view, &Write::ReleaseLeader);
        let mut decision = Decision::act("", Write::ReleaseLeader).then(Job::Promote).then(status());
        hold_back(&view, NOW, &mut decision);
        assert_eq!(decision.actions, [status().into()]);
    }

    #[test]
    fn a_leader_ends_on_request_although_the_store_rejects_its_last_writes() {
        let mut view = primary();
        (view.stopping, view.pg.process, view.pg.server) = (true, Process::Down, None);
        view.pg.control = Some(Control { state: ControlState::ShutDown, ..Control::default() });
        let Action::Write(last_status @ Write::Status { .. }) = first(&view) else { panic!("no status") };
        while !view.learn_write_failed(&last_status, NOW) {}
        assert_eq!(first(&view), Write::ReleaseLeader.into());
        refuse(&mut view, &Write::ReleaseLeader);
        assert!(matches!(first(&view), Action::Exit { code: crate::exit::OK, .. }));
    }

    #[test]
    fn the_final_status_is_tried_once_although_earlier_ones_were_rejected() {
        let mut view = primary();
        while !view.learn_write_failed(&status(), NOW) {}
        (view.stopping, view.pg.process, view.pg.server) = (true, Process::Down, None);
        let checkpoint = Lsn(2 * POSITION);
        view.pg.control = Some(Control { state: ControlState::ShutDown, checkpoint, ..Control::default() });

        let Action::Write(write) = first(&view) else { panic!("no write") };
        assert!(matches!(&write, Write::Status { status, .. } if status.optime == checkpoint));
        view.learn_write_failed(&write, NOW);
        assert_eq!(first(&view), Write::ReleaseLeader.into());
    }

    #[test]
    fn a_primary_that_cannot_acquire_the_free_lease_is_demoted() {
        let mut view = primary();
        view.dcs.cluster.as_mut().unwrap().leader = None;
        let Action::Write(acquire) = first(&view) else { panic!("no write") };
        refuse(&mut view, &acquire);
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into());
    }
}
