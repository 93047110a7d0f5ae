use super::*;
use crate::cluster::{Failover, Versioned};
use crate::decide::testing::*;
use crate::decide::*;

const STOP: Job = Job::Stop { mode: StopMode::Fast { checkpoint: true } };

/// A leader that may have logical consumers, and whose two standbys have answered.
fn requested(leader: Option<&str>, candidate: Option<&str>) -> View {
    let mut view = primary();
    add_member(&mut view, "pg3", "127.0.1.3");
    view.settings.parameters.insert("wal_level".into(), "logical".into());
    view.settings.sync_mode = crate::config::SyncMode::Off;
    let value =
        Failover { leader: leader.map(Into::into), candidate: candidate.map(Into::into), ..Failover::default() };
    let cluster = view.dcs.cluster.as_mut().unwrap();
    (cluster.failover, cluster.sync) = (Some(Versioned { value, version: 1 }), None);
    answer(&mut view, POSITION);
    view
}

fn answer(view: &mut View, position: u64) {
    let peer = Peer { position: Some(Lsn(position)), may_lead: true, priority: 1, ..Peer::default() };
    view.peers =
        Some(Peers { asked: NOW, answers: ["pg2", "pg3"].map(|it| (it.to_owned(), Some(peer.clone()))).into() });
}

fn stopped(seconds_ago: u64) -> View {
    let mut view = requested(Some("pg1"), Some("pg2"));
    view.learn_job_begins(&STOP, NOW);
    view.learn_down();
    view.learn_job_succeeded(&STOP, Moment(NOW.0 - seconds_ago * 1000));
    view.pg.control = Some(Control { state: ControlState::ShutDown, checkpoint: Lsn(POSITION), ..Control::default() });
    view
}

fn clears() -> Action {
    Write::Failover { failover: Failover::default(), version: Some(1) }.into()
}

#[test]
fn the_leader_keeps_working_until_the_checks_have_ended() {
    for stopping in [false, true] {
        let mut view = View { stopping, ..requested(Some("pg1"), None) };
        assert!(matches!(first(&view), Action::Prepare(handover) if handover.successors.len() == 2));
        view.facts.preparation = Preparation::RunningSince(NOW);
        view.pg.server.as_mut().unwrap().checkpointed = false;
        assert!(wanted(&view).contains(&Chore::Checkpoint.into()) && !wanted(&view).contains(&STOP.into()));
        view.facts.preparation = Preparation::Done(Vec::new());
        assert_eq!(first(&view), STOP.into());
        view.facts.preparation = Preparation::Refused("no".into());
        assert_eq!(first(&view), if stopping { STOP.into() } else { clears() });
    }
}

#[test]
fn a_manual_failover_does_not_wait() {
    assert_eq!(first(&requested(None, Some("pg2"))), STOP.into());
}

#[test]
fn a_fit_candidate_is_named_if_the_race_could_choose_another() {
    let mut view = requested(Some("pg1"), None);
    view.facts.preparation = Preparation::Done(vec!["pg3".into()]);
    let failover = Failover { leader: Some("pg1".into()), candidate: Some("pg2".into()), ..Failover::default() };
    assert_eq!(first(&view), Write::Failover { failover, version: Some(1) }.into());
}

#[test]
fn a_scheduled_request_does_not_expire_during_its_checks() {
    let mut view = requested(Some("pg1"), None);
    let key = view.dcs.cluster.as_mut().unwrap().failover.as_mut().unwrap();
    (key.value.scheduled_at, view.wall) = (Some("2027-01-01T00:00:00+00:00".into()), 1798761600 + 60);
    assert_eq!(first(&view), clears());
    view.facts.preparation = Preparation::Done(Vec::new());
    assert_eq!(first(&view), STOP.into());
}

#[test]
fn a_refusal_does_not_apply_to_the_next_request() {
    let mut view = requested(Some("pg1"), None);
    view.facts.preparation = Preparation::Refused("no".into());
    let mut cluster = view.dcs.cluster.clone().unwrap();
    cluster.failover.as_mut().unwrap().version += 1;
    view.learn_cluster(cluster, NOW);
    assert!(matches!(first(&view), Action::Prepare(_)));
}

#[test]
fn after_a_clean_shutdown_the_candidate_must_have_the_checkpoint() {
    for pause in [false, true] {
        let (mut view, mut late) = (stopped(1), stopped(3));
        (view.settings.pause, late.settings.pause) = (pause, pause);
        assert_eq!(wanted(&view), []);
        assert!(matches!(first(&late), Action::CallOff(_)));
        answer(&mut view, POSITION + 120);
        assert!(wanted(&view).contains(&Write::ReleaseLeader.into()));
        view.facts.preparation = Preparation::Refused("a consumer".into());
        assert_eq!(first(&view), clears());
        view.dcs.cluster.as_mut().unwrap().failover = None;
        assert_eq!(first(&view), Job::Start(StartAs::Primary).into());
    }
}

#[test]
fn after_an_unclean_shutdown_the_candidate_must_have_the_last_commit() {
    let crashed = |seconds_ago, last_commit: Option<u64>| {
        let mut view = stopped(seconds_ago);
        let control = view.pg.control.as_mut().unwrap();
        (control.state, control.last_commit) = (ControlState::Unclean, last_commit.map(Lsn));
        view
    };
    assert!(wanted(&crashed(1, Some(POSITION))).contains(&Write::ReleaseLeader.into()));
    assert_eq!(wanted(&crashed(1, Some(POSITION + 1))), []);
    assert!(matches!(first(&crashed(3, Some(POSITION + 1))), Action::CallOff(why) if why.contains("the last WAL")));
    let mut unknown = crashed(1, None);
    assert!(matches!(first(&unknown), Action::CallOff(why) if why.contains("cannot be read")));
    unknown.pg.control = None;
    assert!(matches!(first(&unknown), Action::CallOff(why) if why.contains("cannot be read")));
}

#[test]
fn a_leader_returns_from_a_switchover_even_if_a_crash_would_make_it_fail_over() {
    let mut view = stopped(1);
    view.settings.primary_start_timeout = Duration::ZERO;
    view.facts.crashes.count = 3;
    view.dcs.cluster.as_mut().unwrap().failover = None;
    let start = Job::Start(StartAs::Primary);
    assert_eq!(first(&view), start.clone().into(), "the request was withdrawn");
    view.facts.stop_mode = Some(StopMode::Fast { checkpoint: false });
    assert!(wanted(&view).contains(&Write::ReleaseLeader.into()), "somebody else has begun the stop");
    view.facts.preparation = Preparation::Refused("no".into());
    assert_eq!(first(&view), start.clone().into(), "it was called off for that reason");
    view.learn_job_begins(&start, Moment(NOW.0 - 1000));
    assert_eq!(wanted(&view), []);
    view.job.as_mut().unwrap().since = Moment(NOW.0 - 31_000);
    assert_eq!(first(&view), Job::Stop { mode: StopMode::Immediate }.into());
}

#[test]
fn only_a_switchover_waits_until_the_wal_is_read() {
    let mut view = stopped(1);
    assert!(needs_last_commit(&view) && !needs_last_commit(&requested(Some("pg1"), None)));
    view.dcs.cluster.as_mut().unwrap().failover.as_mut().unwrap().value.leader = None;
    assert!(!needs_last_commit(&view));
}

#[test]
fn a_leader_that_hangs_during_a_switchover_calls_it_off_and_then_fails_over() {
    let mut view = stopped(1);
    answer(&mut view, POSITION + 120);
    (view.facts.stop_mode, view.pg.crashed) = (Some(StopMode::Kill), true);
    assert!(matches!(first(&view), Action::CallOff(_)));
    view.dcs.cluster.as_mut().unwrap().failover = None;
    assert!(wanted(&view).contains(&Write::ReleaseLeader.into()));
}

#[test]
fn a_switchover_goes_on_only_after_its_own_stop() {
    for (pause, state) in
        [(false, ControlState::ShutDown), (false, ControlState::Unclean), (true, ControlState::ShutDown)]
    {
        let mut view = stopped(1);
        answer(&mut view, POSITION + 120);
        (view.settings.pause, view.pg.control.as_mut().unwrap().state) = (pause, state);
        (view.facts.stop_mode, view.facts.handed_over) = (None, false);
        assert!(matches!(first(&view), Action::CallOff(why) if why.contains("without this agent's checks")));
        view.dcs.cluster.as_mut().unwrap().failover.as_mut().unwrap().value.leader = None;
        assert!(wanted(&view).contains(&Write::ReleaseLeader.into()), "a manual failover is forced");
    }
}

#[test]
fn the_leader_does_not_stop_for_a_candidate_that_does_not_stream() {
    let mut view = requested(Some("pg1"), Some("pg3"));
    assert!(matches!(first(&view), Action::CallOff(why) if why.starts_with("no candidate streams")));
    view.facts.failover_changed = NOW;
    assert!(decide(&view, NOW).status.contains("waiting until a candidate streams"));
}
