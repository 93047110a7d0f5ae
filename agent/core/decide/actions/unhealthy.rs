//! Stops a leader whose PostgreSQL does not become able to accept writes.

use crate::clock::Moment;
use crate::decide::actions::decision::{Decision, Job};
use crate::decide::verdicts::{failover, health};
use crate::decide::view::{JobKind, Role, StopMode, View};

/// After the crash of a backend, the postmaster runs crash recovery by itself. That may take as long as a start may.
pub fn recovers_too_long(view: &View, now: Moment) -> Option<Decision> {
    let limit = view.settings.primary_start_timeout;
    view.pg.recovering_since.filter(|since| now.since(*since) > limit)?;
    let cluster = view.dcs.cluster.as_ref().filter(|_| view.is_current(now) && view.leads())?;
    let applies = view.pg.is_primary() && view.job.is_none() && !view.settings.pause && !view.stopping;
    (applies && failover::others_can_lead(view, cluster)).then(|| {
        let status = format!("the recovery takes longer than {} s: letting another node take over", limit.as_secs());
        Decision::act(status, Job::Stop { mode: StopMode::Immediate })
    })
}

/// The guard watches only a PostgreSQL that may accept writes. One that hangs before its promotion would keep the lease too.
pub fn hangs_before_promotion(view: &View, now: Moment) -> Option<Decision> {
    let is_to_be_promoted = view.leads() && view.settings.standby_cluster.is_none() && !view.settings.pause;
    let is_idle = view.job.is_none_or(|job| job.kind == JobKind::StartStandby);
    let why = health::hung(view, now).filter(|_| is_to_be_promoted && is_idle)?;
    Some(Decision::act(why, Job::Stop { mode: StopMode::Kill }))
}

/// A promotion needs one answer of PostgreSQL. If readers have taken all connections before that, a restart frees them.
pub fn refuses_before_promotion(view: &View, now: Moment) -> Option<Decision> {
    let is_to_be_promoted = view.leads() && view.settings.standby_cluster.is_none() && view.pg.role == Role::Replica;
    let has_waited = now.since(view.pg.refusing_since?) >= health::patience(view);
    let status = "holding the lease, but this standby refuses the agent's connection: restarting it";
    (is_to_be_promoted && has_waited)
        .then(|| Decision::act(status, Job::Stop { mode: StopMode::Fast { checkpoint: true } }))
}

#[cfg(test)]
mod tests {
    use crate::decide::testing::*;
    use crate::decide::*;
    use std::time::Duration;

    fn ago(seconds: u64) -> Option<Moment> {
        Some(Moment(NOW.0 - seconds * 1000))
    }

    #[test]
    fn a_standby_that_hangs_is_killed_only_if_it_has_the_lease() {
        let (mut view, kill) = (replica(), Job::Stop { mode: StopMode::Kill }.into());
        view.learn_silence(Moment(NOW.0 - 30_000));
        assert!(!wanted(&view).contains(&kill));
        lead_by(&mut view, "pg1");
        assert_eq!(first(&view), kill);
    }

    #[test]
    fn a_full_standby_is_restarted_only_if_it_has_the_lease_and_stays_full() {
        let restart = Job::Stop { mode: StopMode::Fast { checkpoint: true } }.into();
        let mut view = replica();
        view.pg.server = None;
        view.pg.refusing_since = ago(23);
        assert!(!wanted(&view).contains(&restart));
        lead_by(&mut view, "pg1");
        assert!(wanted(&view).contains(&restart));
        view.pg.refusing_since = ago(22);
        assert!(!wanted(&view).contains(&restart));
    }

    #[test]
    fn a_primary_that_does_not_answer_is_killed_and_a_slow_one_is_not() {
        // The timeout is 30 s, so three quarters are 22.5 s.
        let mut view = primary();
        view.pg.silent_since = ago(22);
        assert_eq!(guard(&view, NOW), None);
        view.pg.silent_since = ago(23);
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Kill }.into());
        view.settings.pause = true;
        assert_eq!(guard(&view, NOW), None);
    }

    #[test]
    fn a_primary_whose_wal_does_not_reach_the_disk_is_killed_but_not_while_it_stops() {
        let mut view = primary();
        view.pg.wal_stuck_since = ago(23);
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Kill }.into());
        view.job = Some(JobView { kind: JobKind::Stop, since: NOW });
        assert_eq!(guard(&view, NOW), None);
        view.pg.silent_since = ago(23);
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Kill }.into());
    }

    #[test]
    fn a_primary_that_is_seen_working_is_not_killed_however_long_the_query_takes() {
        let mut view = primary();
        (view.pg.silent_since, view.pg.worked_at) = (ago(600), Moment(NOW.0 - 22_000));
        assert_eq!((guard(&view, NOW), guard_within(&view, NOW)), (None, Duration::from_millis(500)));
        view.pg.worked_at = Moment(NOW.0 - 23_000);
        assert_eq!(first(&view), Job::Stop { mode: StopMode::Kill }.into());
    }

    /// Carries out the stop that the view asks for, and returns the next action.
    fn after_the_stop(mut view: View) -> Action {
        let stop = Job::Stop { mode: StopMode::Immediate };
        assert_eq!(first(&view), stop.clone().into());
        view.learn_job_begins(&stop, NOW);
        view.learn_postmaster_ended(NOW);
        view.pg.recovering_since = None;
        view.learn_job_succeeded(&stop, NOW);
        first(&view)
    }

    #[test]
    fn the_lease_is_released_after_a_start_that_took_too_long() {
        let mut view = primary();
        view.pg.server = None;
        view.job = Some(JobView { kind: JobKind::StartPrimary, since: Moment(NOW.0 - 301_000) });
        assert_eq!(after_the_stop(view), Write::ReleaseLeader.into());
    }

    #[test]
    fn the_recovery_after_the_crash_of_a_backend_may_take_as_long_as_a_start() {
        let mut view = primary();
        (view.pg.server, view.pg.recovering_since) = (None, ago(300));
        assert_eq!((wanted(&view), member(&view).state), (Vec::new(), "starting".into()));
        view.pg.recovering_since = ago(301);
        assert_eq!(after_the_stop(view.clone()), Write::ReleaseLeader.into());
        view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn a_running_server_is_not_reported_as_failed_because_of_an_earlier_start() {
        let mut view = primary();
        fail(&mut view, JobKind::StartPrimary);
        assert_eq!(member(&view).state, "running");
    }

    #[test]
    fn a_hung_replica_is_not_killed() {
        let mut view = replica();
        view.pg.silent_since = ago(60);
        assert_eq!(guard(&view, NOW), None);
    }

    #[test]
    fn after_a_kill_another_node_takes_over_or_postgresql_is_restarted() {
        let mut view = primary();
        (view.pg.process, view.pg.server, view.pg.crashed) = (Process::Down, None, true);
        view.facts.stop_mode = Some(StopMode::Kill);
        view.pg.control = Some(Control { state: ControlState::Unclean, timeline: 1, ..Default::default() });
        assert_eq!(first(&view), Write::ReleaseLeader.into());
        view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
        assert_eq!(first(&view), Job::Start(StartAs::Primary).into());
    }

    #[test]
    fn the_lease_is_released_even_if_killed_processes_do_not_end() {
        let mut view = primary();
        view.facts.stop_mode = Some(StopMode::Kill);
        view.job = Some(JobView { kind: JobKind::Stop, since: Moment(NOW.0 - 999) });
        assert_eq!(wanted(&view), []);
        view.job = Some(JobView { kind: JobKind::Stop, since: Moment(NOW.0 - 1000) });
        assert_eq!(first(&view), Write::ReleaseLeader.into());
    }

    #[test]
    fn the_time_limit_depends_on_the_negotiated_session_timeout() {
        let mut view = primary();
        view.dcs.session_timeout = 4000;
        assert_eq!(patience(&view), Duration::from_secs(3));
    }
}
