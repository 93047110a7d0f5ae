//! From a decision's actions to effects.

use super::{Controller, Effect, Rules};
use crate::decide::requests::{Request, Restart};
use crate::decide::{self, Action, Chore, Job, JobKind, Preparation, StartAs, Upstream, Write};
use crate::exit;

impl<R: Rules> Controller<R> {
    /// Starts a list of actions. Those before the first write start immediately, those after writes when the writes
    /// have succeeded.
    pub(super) fn execute(&mut self, actions: Vec<Action>) {
        let mut writes = Vec::new();
        let mut actions = actions.into_iter();
        for action in actions.by_ref() {
            match action {
                Action::Write(write) => writes.push(write),
                other if writes.is_empty() => self.begin(other),
                other => {
                    let then = std::iter::once(other).chain(actions).collect();
                    self.write(writes, then);
                    return;
                }
            }
        }
        if !writes.is_empty() {
            self.write(writes, Vec::new());
        }
    }

    /// Starts a single action.
    pub(super) fn begin(&mut self, action: Action) {
        match action {
            Action::Write(write) => self.write(vec![write], Vec::new()),
            Action::Run(job) => self.run(job),
            Action::Chore(chore) => self.chore(chore),
            Action::AskPeers(list) => self.ask_peers(list),
            Action::AskFailsafe { members, call } => {
                self.view.facts.failsafe_asked = Some(self.now);
                self.effects.push(Effect::AskFailsafe { members, call, asked: self.now });
            }
            Action::ReadLeaderTimeline(from) => self.ask_leader(from),
            Action::Forget(request) => {
                match request {
                    Request::Restart => {
                        self.restarted(Err(format!("restart failed: {} is not accessible", self.view.dcs.name)));
                    }
                    Request::ScheduledRestart => self.view.requests.scheduled_restart = None,
                    Request::Reinitialize => self.view.requests.reinitialize = None,
                }
                self.recheck = self.now;
            }
            Action::BeginScheduledRestart => {
                if let Some(plan) = self.view.requests.scheduled_restart.take() {
                    self.view.requests.restart = Some(Restart { timeout: plan.filter.timeout });
                    self.view.facts.leaving_since.get_or_insert(self.now);
                }
                self.recheck = self.now;
            }
            Action::Prepare(handover) => {
                self.view.facts.preparation = Preparation::RunningSince(self.now);
                self.effects.push(Effect::Prepare { handover, since: self.now });
            }
            Action::CallOff(why) => (self.view.facts.preparation, self.recheck) = (Preparation::Refused(why), self.now),
            Action::EndShutdown => {
                if let (Some(shutdown), Some(postmaster)) = (&mut self.view.pg.shutdown, self.postmaster) {
                    shutdown.ended_by_force = Some(self.now);
                    self.effects.push(Effect::Quit { postmaster });
                }
            }
            Action::Exit { code, reason } => {
                if code != exit::OK {
                    tracing::error!("{reason}");
                }
                self.exit = Some(code);
            }
        }
    }

    pub(super) fn write(&mut self, writes: Vec<Write>, then: Vec<Action>) {
        if !self.is_connected() {
            return;
        }
        if writes.contains(&Write::ReleaseLeader) && !self.is_up() {
            self.effects.push(Effect::KillOrphans);
            self.callback_for_demotion();
        }
        self.busy.acquiring = writes
            .iter()
            .any(|w| matches!(w, Write::AcquireLeader { .. } | Write::ReclaimLeader { .. } | Write::TakeOver { .. }));
        self.busy.writing = true;
        writes.iter().for_each(|write| self.view.learn_write_begins(write));
        self.effects.push(Effect::Write { writes, then });
    }

    fn run(&mut self, job: Job) {
        if let Some(running) = self.view.job {
            if job.kind() != JobKind::Stop {
                return;
            }
            self.cancel_job(running.kind);
            if running.kind == JobKind::Restart {
                self.restarted(Err("restart failed".into()));
            }
        }
        match job {
            Job::Promote | Job::Start(StartAs::Primary) => self.effects.push(Effect::ArmWatchdog(job)),
            job => self.begin_job(job),
        }
    }

    /// Cancels the running job.
    pub(super) fn cancel_job(&mut self, running: JobKind) {
        tracing::info!("cancelling: {}", decide::describe(running));
        self.effects.push(Effect::CancelJob);
    }

    /// Starts the job, unless the watchdog is required and could not be armed.
    pub(super) fn watchdog_armed(&mut self, job: Job, armed: bool) {
        self.view.watchdog.failed = !armed;
        if armed {
            self.begin_job(job);
        } else {
            self.recheck = self.now;
        }
    }

    fn begin_job(&mut self, job: Job) {
        self.job += 1;
        self.use_role_of(&job);
        if let Job::Start(_) = &job {
            self.note_role_before_start();
        }
        self.view.learn_job_begins(&job, self.now);
        self.update_guard();
        self.effects.push(Effect::Run { id: self.job, job });
    }

    fn chore(&mut self, chore: Chore) {
        let allowed_at = self.busy.chore_backoff.allowed_at(&chore);
        if self.rules.must_wait(allowed_at, self.now) {
            self.recheck = self.recheck.min(allowed_at);
            return;
        }
        let Some(postmaster) = self.postmaster.filter(|_| self.busy.chores.insert(name(&chore))) else { return };
        self.view.learn_chore_begins(&chore);
        self.effects.push(Effect::Chore { chore, postmaster });
    }

    fn ask_peers(&mut self, list: Vec<(String, String)>) {
        if std::mem::replace(&mut self.busy.asking_peers, true) {
            return;
        }
        let with_limit = |(name, url): (String, String)| {
            let limit = decide::answer_limits(&self.view, &name);
            (name, url, limit)
        };
        let list = list.into_iter().map(with_limit).collect();
        self.effects.push(Effect::AskPeers(list));
    }

    fn ask_leader(&mut self, from: Upstream) {
        let leader = self.view.dcs.cluster.as_ref().and_then(|cluster| cluster.leader.as_ref());
        let Some(created) = leader.map(|leader| leader.created) else { return };
        if self.view.facts.leader_asked.is_none_or(|asked| asked < self.view.facts.leader_changed) {
            self.busy.leader_refusals = Default::default();
        }
        let must_wait = self.rules.must_wait(self.busy.leader_refusals.until, self.now);
        if must_wait || std::mem::replace(&mut self.busy.asking_leader, true) {
            return;
        }
        self.view.facts.leader_asked = Some(self.now);
        self.effects.push(Effect::AskLeader { from, created });
    }
}

/// The kind of a chore. There is at most one of each kind at a time.
pub(super) fn name(chore: &Chore) -> &'static str {
    match chore {
        // What the checkpointer has read would mean nothing if the value could change meanwhile.
        Chore::SyncNames(_) | Chore::SyncNamesWithoutSql(_) | Chore::WatchCheckpointer => "synchronous_standby_names",
        Chore::Slots { .. } => "slots",
        Chore::LogicalSlots { .. } => "logical slots",
        Chore::Checkpoint => "checkpoint",
        Chore::RetryStreaming { .. } => "requesting WAL again",
        Chore::WriteWal => "writing a WAL record",
        Chore::ResumeReplay => "resuming WAL replay",
        Chore::Follow(_) => "primary_conninfo",
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{PID, after, controller};
    use super::super::{Effect, Event, Failure, WatchdogUse};
    use crate::decide::testing::{NOW, lead_by, primary, replica};
    use crate::decide::{Chore, Job, StartAs, StopMode, Write};

    const STOP: Job = Job::Stop { mode: StopMode::Immediate };

    #[test]
    fn a_stop_replaces_the_running_job_whose_result_is_then_ignored() {
        let mut controller = controller(replica());
        let start = Job::Start(StartAs::Standby(None));
        controller.begin(start.clone().into());
        controller.begin(Job::CrashRecover.into());
        assert_eq!(controller.new_effects(), [Effect::Run { id: 1, job: start.clone() }], "one job at a time");
        controller.begin(STOP.into());
        assert_eq!(controller.new_effects(), [Effect::CancelJob, Effect::Run { id: 2, job: STOP }]);
        let error = Failure { reason: "no".into(), ..Failure::default() };
        controller.effects_of(Event::JobDone { id: 1, job: start, result: Err(error), runs: true }, NOW);
        assert!(controller.view.job.is_some() && controller.view.facts.failure.is_none());
        controller.effects_of(Event::JobDone { id: 2, job: STOP, result: Ok(()), runs: false }, NOW);
        assert_eq!((controller.view.job, controller.postmaster()), (None, None));
    }

    #[test]
    fn postgresql_is_not_promoted_without_its_required_watchdog() {
        let mut view = replica();
        lead_by(&mut view, "pg1");
        let mut controller = controller(view);
        controller.begin(Job::Promote.into());
        assert_eq!(controller.new_effects(), [Effect::ArmWatchdog(Job::Promote)]);
        assert_eq!(controller.effects_of(Event::WatchdogArmed { job: Job::Promote, armed: false }, NOW), []);
        assert!(controller.view.watchdog.failed && controller.view.job.is_none());
        let effects = controller.effects_of(Event::WatchdogArmed { job: Job::Promote, armed: true }, NOW);
        assert_eq!(effects, [Effect::Run { id: 1, job: Job::Promote }]);
    }

    #[test]
    fn the_watchdog_of_a_replaced_primary_stays_armed_until_it_has_ended() {
        let mut controller = controller(primary());
        lead_by(&mut controller.view, "pg2");
        controller.begin(STOP.into());
        assert_eq!(controller.watchdog_use(NOW), WatchdogUse::Leave);
        controller.effects_of(Event::PostmasterEnded(PID), NOW);
        assert_eq!(controller.watchdog_use(NOW), WatchdogUse::Disarm);
    }

    #[test]
    fn the_guard_gets_a_deadline_before_postgresql_accepts_writes() {
        let mut view = replica();
        lead_by(&mut view, "pg1");
        let mut controller = controller(view);
        controller.handle(Event::WatchdogArmed { job: Job::Promote, armed: true }, NOW);
        let effects = controller.take_effects();
        let until = |effect: &Effect| {
            matches!(effect, Effect::Guard { permit: crate::decide::Permit::Until(_), postmaster: Some(PID) })
        };
        assert!(until(&effects[0]) && matches!(effects[1], Effect::Run { .. }), "{effects:?}");
    }

    #[test]
    fn a_failed_chore_for_slots_is_retried_after_loop_wait() {
        let slots = || Chore::Slots { create: vec!["pg3".into()], drop: Vec::new(), advance: Vec::new() };
        let mut controller = controller(primary());
        controller.begin(slots().into());
        assert_eq!(controller.new_effects(), [Effect::Chore { chore: slots(), postmaster: PID }]);
        controller.effects_of(Event::ChoreDone { chore: slots(), result: Err(Failure::default()) }, NOW);
        controller.begin(slots().into());
        assert_eq!(controller.new_effects(), []);
        controller.now = after(10_000);
        controller.begin(slots().into());
        assert_eq!(controller.new_effects(), [Effect::Chore { chore: slots(), postmaster: PID }]);
    }

    #[test]
    fn after_a_refused_login_a_chore_is_retried_when_the_configuration_is_reloaded() {
        let mut controller = controller(primary());
        controller.begin(Chore::Checkpoint.into());
        controller.new_effects();
        let refused = Failure { is_refused_login: true, ..Failure::default() };
        controller.effects_of(Event::ChoreDone { chore: Chore::Checkpoint, result: Err(refused) }, NOW);
        controller.begin(Chore::Checkpoint.into());
        assert_eq!(controller.new_effects(), []);
        let config = controller.config.clone();
        controller.effects_of(Event::Configured(config), NOW);
        controller.begin(Chore::Checkpoint.into());
        assert_eq!(controller.new_effects(), [Effect::Chore { chore: Chore::Checkpoint, postmaster: PID }]);
    }

    #[test]
    fn a_failed_chore_is_retried_when_its_pause_ends() {
        let (mut controller, names) = (controller(primary()), || Chore::SyncNames(String::new()));
        controller.effects_of(Event::ChoreDone { chore: names(), result: Err(Failure::default()) }, NOW);
        controller.begin(names().into());
        assert_eq!((controller.new_effects(), controller.recheck), (Vec::new(), after(100)));
    }

    #[test]
    fn a_leader_that_keeps_refusing_is_asked_ever_more_rarely_and_a_new_one_at_once() {
        let mut controller = controller(replica());
        let leader = controller.view.pg.server.clone().unwrap().upstream.unwrap();
        let mut asked = 0;
        for now in (0..=60_000).step_by(300).map(after) {
            controller.now = now;
            controller.ask_leader(leader.clone());
            if !controller.new_effects().is_empty() {
                asked += 1;
                controller.effects_of(Event::LeaderTimeline(Err("too many clients".into())), now);
            }
        }
        assert!((20..50).contains(&asked), "{asked} of 201");
        controller.now = after(60_001);
        controller.view.facts.leader_changed = after(60_001);
        controller.ask_leader(leader);
        assert!(matches!(controller.new_effects()[..], [Effect::AskLeader { .. }]));
    }

    #[test]
    fn leftover_processes_are_killed_before_the_lease_is_released() {
        let mut controller = controller(primary());
        controller.begin(Write::ReleaseLeader.into());
        assert!(matches!(controller.new_effects()[..], [Effect::Write { .. }]));
        controller.effects_of(Event::PostmasterEnded(PID), NOW);
        controller.begin(Write::ReleaseLeader.into());
        assert!(matches!(
            controller.new_effects()[..],
            [Effect::KillOrphans, Effect::Callback { .. }, Effect::Write { .. }]
        ));
    }
}
