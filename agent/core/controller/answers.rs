//! What PostgreSQL answers: the results of observations and of chores, and the leader's timeline.

use std::time::Duration;

use super::actions::name;
use super::{CallbackEvent, Controller, Effect, Failure, Observation, Rules};
use crate::clock::Moment;
use crate::cluster::Lsn;
use crate::decide::{self, Checkpointer, Chore, LeaderTimeline, Server};

/// The longest pause after an observation without an answer. Decisions wait for the next one.
const ASK_AGAIN: Duration = Duration::from_secs(1);

impl<R: Rules> Controller<R> {
    pub(super) fn observed(&mut self, observation: Observation, asked: Moment) {
        self.busy.observing = false;
        if !self.is_up() {
            return;
        }
        let (pg, refusals) = (&mut self.view.pg, &mut self.busy.own_refusals);
        pg.refusing_since = match observation {
            Observation::Refusal(_) => pg.refusing_since.or(Some(self.now)),
            _ => None,
        };
        match observation {
            Observation::Answer { server, can_rewind, is_set_aside } => {
                let streams = server.is_streaming();
                (pg.can_rewind, pg.recovering_since, *refusals) = (can_rewind, None, Default::default());
                self.report_lost_slots(&server);
                self.view.learn_server(*server, asked);
                self.report_names();
                if std::mem::take(&mut self.need.pending_restart) {
                    self.effects.push(Effect::CheckPendingRestart);
                }
                if streams && is_set_aside && !std::mem::replace(&mut self.busy.removing_old_data, true) {
                    self.effects.push(Effect::RemoveOldData);
                }
            }
            Observation::Silence(error) => {
                if refusals.note(&error, self.now, ASK_AGAIN) {
                    tracing::warn!("PostgreSQL does not answer: {error}");
                }
                self.view.learn_silence(asked);
            }
            Observation::Refusal(error) => {
                // During a job this is expected.
                if refusals.note(&error, self.now, ASK_AGAIN) && self.view.job.is_none() && pg.server.is_some() {
                    tracing::warn!("cannot query PostgreSQL: {error}");
                }
                (pg.silent_since, pg.wal_stuck_since, pg.recovering_since) = (None, None, None);
            }
            Observation::Recovering => {
                refusals.note("", self.now, ASK_AGAIN);
                (pg.server, pg.silent_since, pg.wal_stuck_since) = (None, None, None);
                pg.recovering_since.get_or_insert(self.now);
            }
            Observation::ShuttingDown(report) if Some(report.postmaster) == self.postmaster => {
                refusals.note("", self.now, ASK_AGAIN);
                if let Some(awaited) = self.view.learn_shutdown(report, self.now) {
                    tracing::info!("the shutdown waits for {}", awaited.describe());
                }
            }
            Observation::ShuttingDown(_) => {}
        }
    }

    /// Forgets what only applies to the last postmaster.
    pub(super) fn forget_answers(&mut self) {
        (self.view.pg.shutdown, self.view.pg.recovering_since) = (None, None);
        self.view.pg.refusing_since = None;
        self.busy.own_refusals = Default::default();
        self.busy.chore_backoff.clear();
    }

    fn report_names(&mut self) {
        let known = std::mem::replace(&mut self.busy.name_warnings, decide::name_warnings(&self.view));
        for warning in self.busy.name_warnings.iter().filter(|warning| !known.contains(warning)) {
            tracing::warn!("{warning}");
        }
    }

    fn report_lost_slots(&self, server: &Server) {
        for (slot, member) in decide::newly_lost(&self.view, server) {
            let name = &slot.name;
            match member {
                Some(member) => tracing::warn!(
                    "the WAL that {member} needs has been removed (slot {name}): unless it can restore WAL from an \
                     archive, create a new copy with `labrun-agent ctl reinit`"
                ),
                None => tracing::warn!("the WAL that the consumer of slot {name} needs has been removed"),
            }
        }
    }

    pub(super) fn chore_done(&mut self, chore: Chore, result: Result<Option<Lsn>, Failure>) {
        self.busy.chores.remove(name(&chore));
        self.need.observation = true;
        let loop_wait = self.view.settings.loop_wait;
        let is_news = self.busy.chore_backoff.note(&chore, result.as_ref().err(), self.now, loop_wait);
        match (&chore, result) {
            (Chore::SyncNames(names), Ok(Some(since))) => {
                self.callback(CallbackEvent::Reload, decide::role(&self.view));
                tracing::info!("synchronous_standby_names = '{names}' is set at WAL position {since}");
                self.view.learn_chore_done(&chore, Some(since));
            }
            (Chore::SyncNames(_), Ok(None)) => self.view.learn_chore_done(&chore, None),
            (Chore::WatchCheckpointer, Ok(since)) => {
                self.report_checkpointer(since);
                self.view.learn_chore_done(&chore, since);
            }
            (Chore::Follow(upstream), Ok(_)) => {
                self.callback_after_new_upstream();
                if let Some(upstream) = upstream {
                    tracing::info!("changed the upstream to {}:{}", upstream.host, upstream.port);
                }
                self.view.learn_chore_done(&chore, None);
            }
            (_, Err(error)) if is_news && !error.is_refused_login => {
                tracing::warn!("{}: {}", name(&chore), error.reason);
            }
            _ => {}
        }
    }

    fn report_checkpointer(&self, since: Option<Lsn>) {
        let was_busy = self.view.facts.checkpointer == Checkpointer::Busy;
        match since {
            Some(since) if was_busy => tracing::info!("commits wait for standbys from WAL position {since}"),
            None if !was_busy => tracing::info!(
                "waiting for the checkpointer, which is too busy to read synchronous_standby_names: until then, commits \
                 may not wait for a standby"
            ),
            Some(_) | None => {}
        }
    }

    pub(super) fn leader_timeline(&mut self, result: Result<LeaderTimeline, String>) {
        self.busy.asking_leader = false;
        let facts = &mut self.view.facts;
        match result {
            Ok(timeline) => {
                let known = facts.leader_timeline.as_ref().map(|known| (known.created, known.timeline));
                if known != Some((timeline.created, timeline.timeline)) {
                    tracing::info!("the leader is on timeline {}", timeline.timeline);
                }
                (facts.leader_unanswered, facts.rewind_failed) = (0, false);
                facts.leader_timeline = Some(timeline);
                self.busy.leader_refusals = Default::default();
            }
            Err(error) => {
                facts.leader_unanswered += 1;
                if self.busy.leader_refusals.note(&error, self.now, self.view.settings.loop_wait) {
                    tracing::info!("cannot read the leader's timeline yet: {error}");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::controller;
    use super::super::{CallbackEvent, Effect, Event};
    use crate::decide::Chore;
    use crate::decide::testing::{NOW, primary, replica};

    #[test]
    fn a_standby_without_an_upstream_is_recorded() {
        let mut controller = controller(replica());
        let effects = controller.effects_of(Event::ChoreDone { chore: Chore::Follow(None), result: Ok(None) }, NOW);
        assert_eq!(controller.view.facts.standby_of, Some(None));
        assert!(matches!(effects[..], [Effect::Callback { event: CallbackEvent::Reload, .. }]));
    }

    #[test]
    fn the_end_of_a_checkpoint_is_observed_at_once() {
        let mut controller = controller(primary());
        controller.effects_of(Event::ChoreDone { chore: Chore::Checkpoint, result: Ok(None) }, NOW);
        assert!(matches!(controller.effects_of_step(NOW)[..], [Effect::Observe { .. }]));
    }
}
