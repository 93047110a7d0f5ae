//! Processes events.

use super::{CallbackEvent, Controller, Event, Rules};
use crate::clock::Moment;
use crate::decide::{self, Preparation};

impl<R: Rules> Controller<R> {
    /// Processes an event. Its effects are in [`Controller::take_effects`].
    pub fn handle(&mut self, event: Event, now: Moment) {
        self.now = now;
        match event {
            Event::Connected { session, timeout } => self.connected(session, timeout),
            Event::KeysChanged => {
                // With etcd, a session continues on the next connection.
                self.is_disconnected = false;
                self.read_keys_now();
            }
            Event::Disconnected => self.disconnected(),
            Event::Expired => self.expired(),
            Event::Unreachable(reason) => self.unreachable(reason),
            Event::Keys { cluster, session_until } => self.keys(*cluster, session_until),
            Event::KeysNotRead(reason) => self.keys_not_read(&reason),
            Event::Written { done, failure, then } => self.written(done, failure, then),
            Event::Observed(observation, asked) => self.observed(observation, asked),
            Event::SignOfLife => self.view.pg.worked_at = now,
            Event::Inspected(inspection) => self.inspected(inspection),
            Event::WalRead(reading) => self.wal_read(reading),
            Event::PostmasterStarted(pid) => self.postmaster_started(pid),
            Event::StartedByHand { standby_signal } => self.started_by_hand(standby_signal),
            Event::PostmasterEnded(pid) => self.postmaster_ended(pid),
            Event::JobDone { id, job, result, runs } => self.job_done(id, &job, result, runs),
            Event::ChoreDone { chore, result } => self.chore_done(chore, result),
            Event::Prepared { since, unfit } if self.view.facts.preparation == Preparation::RunningSince(since) => {
                if let (Err(why), true) = (&unfit, self.view.stopping) {
                    tracing::warn!("stopping although {why}");
                }
                self.view.facts.preparation = unfit.map_or_else(Preparation::Refused, Preparation::Done);
            }
            Event::Prepared { .. } => {}
            Event::WaitsForArchive(is_waiting) => self.view.facts.archive.is_waiting = is_waiting,
            Event::CalledOff(why) => self.view.facts.preparation = Preparation::Refused(why),
            Event::Peers(peers) => {
                (self.busy.asking_peers, self.busy.answers_are_new) = (false, true);
                self.view.learn_peers(peers, now);
            }
            Event::LeaderTimeline(result) => self.leader_timeline(result),
            Event::Failsafe(answers) => self.failsafe_answered(answers),
            Event::StandbyAnswered { call, asked, answer } => self.standby_answered(&call, asked, answer),
            Event::DuplicateChecked(url, responder) => self.duplicate_checked(url, responder),
            Event::WatchdogArmed { job, armed } => self.watchdog_armed(job, armed),
            Event::ObservationRequested => self.need.observation = self.is_up(),
            Event::Configured(config) => self.configured(config),
            Event::RoleCallbackEnded => self.view.facts.role_callback_since = None,
            Event::Reloaded => self.callback(CallbackEvent::Reload, decide::role(&self.view)),
            Event::Pending(found) => self.pending(found),
            Event::Terminate => {
                tracing::info!("received a request to stop");
                if !std::mem::replace(&mut self.view.stopping, true) {
                    self.view.facts.preparation = Preparation::NotBegun;
                }
                self.view.facts.leaving_since.get_or_insert(now);
            }
        }
    }
}
