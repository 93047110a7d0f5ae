//! Events of the postmaster, of the data directory and of jobs.

use super::{CallbackEvent, Controller, Effect, Failure, Inspection, Rules};
use crate::cluster::MemberRole;
use crate::decide::{self, Action, ArchiveFacts, DataDir, Job, JobKind, Role, StopMode, WalSource, Write};
use crate::exit;

impl<R: Rules> Controller<R> {
    pub(super) fn inspected(&mut self, inspection: Inspection) {
        self.busy.inspecting = false;
        if inspection.data.system_identifier().is_some() && self.is_giving_up_lease_without_data() {
            return;
        }

        let is_found = inspection.wal_end.is_some() && !self.is_up() && self.view.job.is_none();
        if self.view.job.is_none()
            && let Some(verdict) = inspection.first_verdict(self.is_up())
        {
            self.view.facts.data = verdict;
            self.view.peers = None;
            self.view.facts.archive = ArchiveFacts { wal_source: inspection.wal_source(), ..ArchiveFacts::default() };
            self.stored_verdict = inspection.old_data;
        }
        if inspection.is_unfinished_restore {
            self.view.facts.archive.wal_source = WalSource::Archive;
        }

        let data = self.finish_bootstrap(inspection.data);
        let pg = &mut self.view.pg;
        (pg.data, pg.standby_signal) = (data, inspection.standby_signal);
        (pg.saved_sync_names, pg.unknown_server) = (inspection.sync_names, inspection.unknown_server);
        if let Some((_, can_rewind)) = inspection.control {
            pg.can_rewind = can_rewind;
        }
        pg.control = inspection.control.map(|(control, _)| control);
        if (is_found || pg.role == Role::Uninitialized) && pg.data.system_identifier().is_some() {
            pg.role = if pg.standby_signal { Role::Replica } else { Role::Demoted };
        }
    }

    /// Without usable data, the agent takes its leader key over only to release it. A restore that ends meanwhile must not
    /// inherit that lease, so a later inspection finds its data.
    fn is_giving_up_lease_without_data(&self) -> bool {
        let view = &self.view;
        let is_unusable = matches!(view.pg.data, DataDir::Empty | DataDir::Damaged { .. });
        let has_leader_key = view.dcs.cluster.as_ref().is_some_and(|it| it.leader_name() == Some(&view.me.name));
        let may_run = self.is_up() || view.pg.unknown_server.is_some();
        is_unusable && has_leader_key && view.job.is_none() && !may_run
    }

    /// Once the initialize key contains the new cluster's system identifier, its data directory is treated like any
    /// other.
    pub(super) fn finish_bootstrap(&mut self, data: DataDir) -> DataDir {
        let initialize = self.view.dcs.cluster.as_ref().and_then(|cluster| cluster.initialize.as_ref());
        match data {
            DataDir::Initialising { system_identifier, .. }
                if initialize.and_then(|i| i.system_identifier()) == Some(system_identifier) =>
            {
                // If this fails, the next inspection finds the marker and it is tried again.
                self.effects.push(Effect::RemoveBootstrapMarker);
                DataDir::Present { system_identifier }
            }
            data => data,
        }
    }

    pub(super) fn postmaster_started(&mut self, pid: i32) {
        tracing::info!("postmaster pid={pid}");
        self.forget_answers();
        self.postmaster = Some(pid);
        self.view.learn_postmaster_started();
    }

    /// Its recovery may outlast the pause. A primary must then be stopped before it answers, as it has no lease.
    pub(super) fn started_by_hand(&mut self, standby_signal: bool) {
        self.inspect_as_at_start();
        if self.is_up() && self.view.pg.server.is_none() {
            self.view.pg.role = if standby_signal { Role::Replica } else { Role::Primary };
        }
    }

    pub(super) fn postmaster_ended(&mut self, pid: i32) {
        if self.postmaster != Some(pid) {
            return;
        }
        if !self.view.job.is_some_and(|job| job.kind.may_stop_postgres()) {
            tracing::warn!("PostgreSQL (process {pid}) ended unexpectedly");
        }
        // The time limit of a restart is for the start. A long checkpoint before it is no reason for a failover.
        if let Some(job) = self.view.job.as_mut().filter(|job| job.kind == JobKind::Restart) {
            job.since = self.now;
        }
        self.view.learn_postmaster_ended(self.now);
        self.forget_postmaster();
    }

    fn forget_postmaster(&mut self) {
        self.postmaster = None;
        self.busy.chores.clear();
        self.forget_answers();
        self.need.inspection = true;
    }

    pub(super) fn job_done(&mut self, id: u64, job: &Job, result: Result<(), Failure>, runs: bool) {
        if self.view.job.is_none() || self.job != id {
            return;
        }
        // After a successful start or promotion, observing PostgreSQL is enough.
        let observable = matches!(job.kind(), JobKind::StartPrimary | JobKind::StartStandby | JobKind::Promote);
        self.need.inspection |= !(observable && result.is_ok());
        (self.need.observation, self.busy.own_refusals) = (true, Default::default());
        match result {
            Ok(()) => self.job_succeeded(job, runs),
            Err(error) => self.job_failed(job, error),
        }
    }

    fn job_succeeded(&mut self, job: &Job, runs: bool) {
        if let Job::Stop { mode } = job {
            self.stopped(*mode, runs);
        }
        self.view.learn_job_succeeded(job, self.now);
        match job {
            Job::Start(how) => {
                self.effects.push(Effect::CheckPendingRestart);
                self.callback_after_start(how);
            }
            Job::Restart(_) => {
                self.effects.push(Effect::CheckPendingRestart);
                self.callback(CallbackEvent::Restart, decide::role(&self.view));
                self.restarted(Ok(()));
            }
            Job::Discard => {
                tracing::info!("the data directory will be replaced with a new copy");
                if self.postmaster.is_some() {
                    self.view.learn_down();
                    self.forget_postmaster();
                }
            }
            Job::Promote => self.callback(CallbackEvent::RoleChange, MemberRole::Primary),
            Job::Rewind { name, .. } => tracing::info!("rewound to the timeline of {name}"),
            Job::Clone { name, .. } => tracing::info!("bootstrapped from '{name}'"),
            Job::SetAside => self.busy.removing_old_data = false,
            Job::CopySlots { names, .. } => tracing::info!("copied logical slots {names:?} from the primary"),
            _ => {}
        }
    }

    fn stopped(&mut self, mode: StopMode, runs: bool) {
        if self.postmaster.is_some() && !runs {
            self.view.learn_down();
            self.forget_postmaster();
        }
        self.callback_after_stop(mode);
    }

    fn job_failed(&mut self, job: &Job, error: Failure) {
        if !error.is_refused_login {
            tracing::error!("{}: {}", label(job.kind()), error.reason);
        }
        self.view.learn_job_failed(job, error.reason, error.is_about_connecting, self.now);
        match job {
            Job::Restart(_) => self.restarted(Err("restart failed".into())),
            Job::Bootstrap { created } | Job::Clone { created: Some(created), .. } => self.abandon_bootstrap(*created),
            _ => {}
        }
    }

    /// Lets another node bootstrap the cluster, and ends the agent. Its supervisor starts it again.
    fn abandon_bootstrap(&mut self, created: i64) {
        let initialize = self.view.dcs.cluster.as_ref().and_then(|cluster| cluster.initialize.as_ref());
        let version = initialize.filter(|i| i.created == created && i.value.is_empty()).map(|i| i.version);
        let reason = "the bootstrap failed; the reason is in the log above".to_owned();
        let end = Action::Exit { code: exit::BOOTSTRAP, reason };
        if let Some(postmaster) = self.postmaster {
            self.effects.push(Effect::Quit { postmaster });
        }
        match version {
            Some(version) => self.write(vec![Write::DropInitialize { version }], vec![end]),
            None => self.begin(end),
        }
    }
}

fn label(kind: JobKind) -> &'static str {
    match kind {
        JobKind::Bootstrap => "bootstrap",
        JobKind::Clone => "copy of the leader",
        JobKind::StartPrimary | JobKind::StartStandby => "start",
        JobKind::Stop => "stop",
        JobKind::Promote => "promote",
        JobKind::CrashRecover => "crash recovery",
        JobKind::Rewind => "pg_rewind",
        JobKind::SetAside => "moving the old data directory",
        JobKind::CopySlots => "copy of logical slots",
        JobKind::Restart => "restart",
        JobKind::Discard => "discarding the old data",
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::testing::{PID, after, controller};
    use super::super::{Event, Inspection, Observation};
    use crate::decide::requests::Restart;
    use crate::decide::testing::{NOW, primary, replica, wanted};
    use crate::decide::{DataDir, Job, JobKind, JobView, ShutdownReport, StopMode};

    #[test]
    fn a_primary_that_was_started_by_hand_is_stopped_after_the_pause_before_it_answers() {
        for standby_signal in [false, true] {
            let mut controller = controller(replica());
            controller.view.settings.pause = true;
            for event in [
                Event::PostmasterEnded(PID),
                Event::PostmasterStarted(PID + 1),
                Event::StartedByHand { standby_signal },
            ] {
                controller.effects_of(event, NOW);
            }
            controller.view.settings.pause = false;
            assert_eq!(crate::decide::guard(&controller.view, NOW).is_none(), standby_signal);
        }
    }

    #[test]
    fn restored_data_is_found_only_after_the_lease_was_released() {
        let mut controller = controller(primary());
        controller.effects_of(Event::PostmasterEnded(PID), NOW);
        let damaged = DataDir::Damaged { reason: "no control file".into() };
        let restored = std::mem::replace(&mut controller.view.pg.data, damaged.clone());
        let inspected = || Event::Inspected(Inspection { data: restored.clone(), ..Inspection::default() });

        controller.effects_of(inspected(), NOW);
        assert_eq!(controller.view.pg.data, damaged);

        controller.view.dcs.cluster.as_mut().unwrap().leader = None;
        controller.effects_of(inspected(), NOW);
        assert_eq!(controller.view.pg.data, restored);
    }

    #[test]
    fn the_time_limit_of_a_restart_begins_when_the_stop_has_ended() {
        let long_ago = crate::clock::Moment(NOW.0 - 60_000);
        let mut controller = controller(primary());
        controller.view.requests.restart = Some(Restart { timeout: Some(Duration::from_secs(5)) });
        controller.view.job = Some(JobView { kind: JobKind::Restart, since: long_ago });
        assert_eq!(wanted(&controller.view), []);
        controller.effects_of(Event::PostmasterEnded(PID), NOW);
        assert_eq!(wanted(&controller.view), []);
        let late = crate::decide::decide(&controller.view, after(5001));
        assert_eq!(late.actions[0], Job::Stop { mode: StopMode::Immediate }.into());
    }

    #[test]
    fn the_shutdown_of_the_last_postmaster_says_nothing_about_the_next_one() {
        let report = || Observation::ShuttingDown(ShutdownReport { postmaster: PID, ..ShutdownReport::default() });
        let mut controller = controller(primary());
        controller.effects_of(Event::Observed(report(), NOW), NOW);
        assert!(controller.view.pg.shutdown.is_some());
        controller.effects_of(Event::PostmasterStarted(PID + 1), NOW);
        controller.effects_of(Event::Observed(report(), NOW), NOW);
        assert!(controller.view.pg.shutdown.is_none());
    }
}
