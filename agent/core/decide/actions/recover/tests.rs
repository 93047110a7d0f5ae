use crate::cluster::{Failover, History, Lsn, Sync, Versioned};
use crate::decide::testing::*;
use crate::decide::*;
use std::time::Duration;

fn down(mut view: View, state: ControlState) -> View {
    view.pg.process = Process::Down;
    view.pg.server = None;
    view.pg.control = Some(Control { state, timeline: 1, checkpoint: Lsn(500), ..Default::default() });
    view.pg.can_rewind = true;
    view
}

/// pg1, a former primary. pg2 is the leader on timeline 2, which began at position 1000.
fn former(state: ControlState, checkpoint: u64) -> View {
    let mut view = down(primary(), state);
    view.pg.control.as_mut().unwrap().checkpoint = Lsn(checkpoint);
    lead_by(&mut view, "pg2");
    view.facts.leader_timeline = Some(LeaderTimeline {
        upstream: pg2(),
        created: 1,
        timeline: 2,
        history: History::parse(br#"[[1,1000,"x"]]"#),
        can_be_source: true,
        shared: true,
        has_other_record: false,
    });
    view
}

fn pg2() -> Upstream {
    Upstream { host: "127.0.1.2".into(), port: 5432.into() }
}

#[test]
fn a_short_outage_of_the_store_does_not_undo_a_switchover() {
    let mut view = down(primary(), ControlState::ShutDown);
    let stop = Job::Stop { mode: StopMode::Fast { checkpoint: true } };
    view.learn_job_begins(&stop, NOW);
    view.learn_job_succeeded(&stop, NOW);
    let request = Failover { leader: Some("pg1".into()), ..Failover::default() };
    view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: request, version: 0 });
    view.dcs.reachable = false;
    assert_eq!(wanted(&view), []);
    view.dcs.session_until = NOW;
    assert_eq!(first(&view), Job::Start(StartAs::Standby(None)).into());
}

#[test]
fn repeated_crashes_delay_the_next_start_and_then_cause_a_failover() {
    let mut view = down(primary(), ControlState::Unclean);
    view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
    let start = Action::from(Job::Start(StartAs::Primary));
    view.facts.crashes.note(NOW);
    assert_eq!(first(&view), start, "after the first crash it is restarted immediately");
    view.facts.crashes.note(NOW);
    assert_eq!(wanted(&view), []);
    view.facts.crashes.last = Moment(NOW.0 - 500);
    assert_eq!(first(&view), start);
    view.facts.crashes.note(NOW);
    view.facts.crashes.last = Moment(NOW.0 - 999);
    assert_eq!(wanted(&view), [], "no other node can take over");
    add_member(&mut view, "pg2", "127.0.1.2");
    assert_eq!(wanted(&view).last(), Some(&Write::ReleaseLeader.into()));
    // Crashes with long intervals are not added up.
    view.facts.crashes.last = Moment(NOW.0 - 60_000);
    assert_eq!(first(&view), start);
    view.facts.crashes.note(NOW);
    assert_eq!(first(&view), start);
}

#[test]
fn a_start_that_failed_before_somebody_else_started_postgresql_is_no_reason_for_a_failover() {
    let mut view = primary();
    view.learn_job_failed(&Job::Restart(StartAs::Primary), "a wrong setting".into(), false, NOW);
    view.learn_server(view.pg.server.clone().unwrap(), NOW);
    assert_eq!(first(&down(view, ControlState::Unclean)), Job::Start(StartAs::Primary).into());
}

#[test]
fn a_crashed_leader_is_restarted_while_it_holds_the_lease() {
    let view = down(primary(), ControlState::Unclean);
    assert_eq!(first(&view), Job::Start(StartAs::Primary).into());
    let mut failed = view.clone();
    fail(&mut failed, JobKind::StartPrimary);
    assert_eq!(first(&failed), Write::ReleaseLeader.into());
    let mut at_once = view.clone();
    at_once.settings.primary_start_timeout = Duration::ZERO;
    assert_eq!(first(&at_once), Write::ReleaseLeader.into());
    // If no other node can take over, or it would lack votes in quorum mode, it is started anyway.
    let mut quorum = at_once.clone();
    set_sync(&mut quorum, Sync { quorum: 1, ..Sync::new("pg1", ["pg2".into(), "pg3".into()]) });
    assert_eq!(first(&quorum), Job::Start(StartAs::Primary).into());
    at_once.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
    assert_eq!(first(&at_once), Job::Start(StartAs::Primary).into());
}

#[test]
fn a_primary_that_was_demoted_without_the_dcs_is_started_as_a_standby() {
    let mut view = down(primary(), ControlState::ShutDown);
    (view.dcs.reachable, view.pg.role) = (false, Role::Demoted);
    assert_eq!(wanted(&view), []);
    view.facts.stop_mode = Some(StopMode::Fast { checkpoint: false });
    assert_eq!(first(&view), Job::Start(StartAs::Standby(None)).into());
    view.settings.pause = true;
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_start_that_takes_too_long_is_aborted_if_another_node_can_lead() {
    let mut view = down(primary(), ControlState::Unclean);
    view.job = Some(JobView { kind: JobKind::StartPrimary, since: crate::clock::Moment(NOW.0 - 300_001) });
    assert_eq!(first(&view), Job::Stop { mode: StopMode::Immediate }.into());
    let mut paused = view.clone();
    paused.settings.pause = true;
    assert!(!wanted(&paused).iter().any(|action| matches!(action, Action::Run(_))));
    view.job.as_mut().unwrap().since = crate::clock::Moment(NOW.0 - 299_000);
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_clean_former_primary_follows_or_is_rewound() {
    assert_eq!(first(&former(ControlState::ShutDown, 880)), Job::Start(StartAs::Standby(Some(pg2()))).into());
    let rewind = Job::Rewind { name: "pg2".into(), from: pg2() };
    let ahead = former(ControlState::ShutDown, 1000);
    assert_eq!(first(&ahead), rewind.clone().into());
    let mut waiting = ahead.clone();
    waiting.dcs.cluster.as_mut().unwrap().members["pg2"].data.checkpoint_after_promote = Some(false);
    assert_eq!(wanted(&waiting), []);
    let mut done = ahead.clone();
    done.facts.rewound_to = Some(2);
    assert_eq!(first(&done), Job::Start(StartAs::Standby(Some(pg2()))).into());
    done.pg.control.as_mut().unwrap().min_recovery_timeline = 3;
    assert_eq!(first(&done), Job::SetAside.into(), "pg_rewind had no effect");
}

#[test]
fn data_that_is_still_diverged_and_does_not_start_is_rewound_again() {
    let rewind: Action = Job::Rewind { name: "pg2".into(), from: pg2() }.into();
    for (checkpoint, is_rewound) in [(1000, true), (880, false)] {
        let mut view = former(ControlState::ShutDown, checkpoint);
        view.facts.rewound_to = Some(2);
        let start = Job::Start(StartAs::Standby(Some(pg2())));
        view.learn_job_failed(&start, "no".into(), false, NOW);
        assert!(!wanted(&view).contains(&rewind));

        view.learn_job_failed(&start, "no".into(), false, NOW);
        assert_eq!(wanted(&view).contains(&rewind), is_rewound);
    }
}

#[test]
fn a_crashed_former_primary_asks_the_leader_and_then_runs_crash_recovery() {
    let mut view = former(ControlState::Unclean, 1000);
    assert_eq!(first(&view), Job::CrashRecover.into());
    view.facts.leader_timeline.as_mut().unwrap().created = 99;
    assert_eq!(first(&view), Action::ReadLeaderTimeline(pg2()));
}

#[test]
fn the_leader_is_asked_again_after_a_pause_or_when_it_has_changed() {
    let mut view = former(ControlState::Unclean, 1000);
    view.facts.leader_timeline = None;
    view.facts.leader_asked = Some(Moment(NOW.0 - 299));
    assert_eq!(wanted(&view), []);
    view.facts.leader_asked = Some(Moment(NOW.0 - 300));
    assert_eq!(first(&view), Action::ReadLeaderTimeline(pg2()));
    view.facts.leader_asked = Some(Moment(NOW.0 - 2));
    view.facts.leader_changed = Moment(NOW.0 - 1);
    assert_eq!(first(&view), Action::ReadLeaderTimeline(pg2()));
}

#[test]
fn a_leader_that_never_answers_is_asked_rarely_and_not_waited_for_without_a_reason() {
    let mut view = former(ControlState::ShutDown, 880);
    (view.facts.leader_timeline, view.facts.leader_unanswered) = (None, 20);
    view.facts.leader_asked = Some(Moment(NOW.0 - 9_999));
    assert_eq!(wanted(&view), []);
    view.facts.leader_asked = Some(Moment(NOW.0 - 10_000));
    assert_eq!(first(&view), Action::ReadLeaderTimeline(pg2()));
    view.settings.use_pg_rewind = false;
    assert_eq!(first(&view), Job::Start(StartAs::Standby(Some(pg2()))).into());
}

#[test]
fn a_diverged_node_is_neither_rewound_nor_started_until_a_pause_has_ended() {
    let mut view = former(ControlState::ShutDown, 1000);
    view.settings.pause = true;
    assert_eq!(wanted(&view), []);
    view.facts.rewound_to = Some(2);
    assert_eq!(wanted(&view), []);
    (view.settings.pause, view.facts.rewound_to) = (false, None);
    assert_eq!(first(&view), Job::Rewind { name: "pg2".into(), from: pg2() }.into());
}

#[test]
fn a_request_for_a_new_copy_goes_before_a_start_and_nothing_is_started_during_the_copy() {
    let mut view = former(ControlState::ShutDown, 880);
    view.requests.reinitialize = Some(requests::Reinitialize { from_leader: false, discarded: false });
    assert_eq!(first(&view), Job::Discard.into());
    view.learn_job_succeeded(&Job::Discard, NOW);
    view.job = Some(JobView { kind: JobKind::Clone, since: NOW });
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_restored_backup_is_started_without_crash_recovery() {
    let mut view = former(ControlState::Unclean, 500);
    view.pg.control.as_mut().unwrap().backup_label = true;
    assert_eq!(first(&view), Job::Start(StartAs::Standby(Some(pg2()))).into());
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert_eq!(first(&view), Job::Start(StartAs::Standby(None)).into());
}

#[test]
fn data_that_cannot_be_rewound_is_replaced_only_if_that_is_allowed() {
    let diverged = || former(ControlState::ShutDown, 1000);
    let mut view = diverged();
    view.facts.rewind_failed = true;
    assert_eq!(first(&view), Job::Rewind { name: "pg2".into(), from: pg2() }.into());
    view.settings.replace_if_rewind_fails = true;
    assert_eq!(first(&view), Job::SetAside.into());
    let mut view = diverged();
    view.facts.leader_timeline.as_mut().unwrap().can_be_source = false;
    assert_eq!(first(&view), Job::SetAside.into());
    view.settings.replace_instead_of_rewind = false;
    assert_eq!(wanted(&view), []);
    // After pg_rewind, it waits for WAL of a former leader.
    let mut view = former(ControlState::InArchiveRecovery, 10);
    let control = view.pg.control.as_mut().unwrap();
    (control.backup_label, control.min_recovery) = (true, Lsn(1000));
    assert_eq!(first(&view), Job::Start(StartAs::Standby(Some(pg2()))).into());
    view.pg.control.as_mut().unwrap().min_recovery = Lsn(1001);
    assert_eq!(first(&view), Job::SetAside.into());
    // A different timeline with the same number: pg_rewind would find nothing to do.
    let mut view = former(ControlState::ShutDown, 10);
    view.facts.leader_timeline.as_mut().unwrap().shared = false;
    assert_eq!(first(&view), Job::SetAside.into());
    let mut view = diverged();
    (view.settings.use_pg_rewind, view.settings.replace_if_rewind_fails) = (false, true);
    assert_eq!(first(&view), Job::Start(StartAs::Standby(Some(pg2()))).into());
    view.settings.replace_if_diverged = true;
    assert_eq!(first(&view), Job::SetAside.into());
}

#[test]
fn half_rewound_data_is_never_started() {
    let mut view = former(ControlState::ShutDown, 880);
    view.pg.data = DataDir::Rewinding { system_identifier: SYSID };
    assert_eq!(first(&view), Job::SetAside.into());
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert_eq!(wanted(&view), []);
    lead_by(&mut view, "pg1");
    assert_eq!(first(&view), Write::ReleaseLeader.into());
}

#[test]
fn half_rewound_data_is_replaced_only_if_that_is_allowed() {
    let mut view = former(ControlState::ShutDown, 880);
    view.pg.data = DataDir::RewindFailed { system_identifier: SYSID };
    assert_eq!(wanted(&view), []);
    (view.pg.data, view.settings.replace_instead_of_rewind) = (DataDir::Rewinding { system_identifier: SYSID }, false);
    assert_eq!(wanted(&view), []);
    view.settings.replace_if_diverged = true;
    assert_eq!(first(&view), Job::SetAside.into());
}

#[test]
fn a_standby_leader_whose_data_is_kept_after_a_failed_rewind_releases_the_lease() {
    let mut view = down(primary(), ControlState::ShutDownInRecovery);
    let config = crate::config::read("f", include_str!("../../../../tests/data/postgres0.yml"), []).unwrap().0;
    let dynamic = serde_json::json!({"standby_cluster": {"host": "remote"}});
    view.settings.standby_cluster = crate::config::Settings::new(&config, dynamic.as_object().unwrap()).standby_cluster;
    view.facts.rewind_failed = true;
    assert_eq!(wanted(&view).last(), Some(&Write::ReleaseLeader.into()));
    view.pg.data = DataDir::RewindFailed { system_identifier: SYSID };
    assert_eq!(first(&view), Write::ReleaseLeader.into());

    // After an interrupted rewind, the data is kept only if it cannot be saved.
    view.pg.data = DataDir::Rewinding { system_identifier: SYSID };
    assert_eq!(first(&view), Job::SetAside.into());
    fail(&mut view, JobKind::SetAside);
    assert_eq!(first(&view), Write::ReleaseLeader.into());
}

#[test]
fn without_a_leader_postgresql_is_started_as_a_standby() {
    let mut view = down(primary(), ControlState::Unclean);
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert_eq!(first(&view), Job::CrashRecover.into());
    view.facts.crash_recovered = true;
    assert_eq!(first(&view), Job::Start(StartAs::Standby(None)).into());
    fail(&mut view, JobKind::StartStandby);
    assert_eq!(wanted(&view), []);
}

#[test]
fn after_a_switchover_the_old_leader_waits_briefly_for_the_new_one() {
    let mut view = down(primary(), ControlState::ShutDown);
    let cluster = view.dcs.cluster.as_mut().unwrap();
    cluster.leader = None;
    let failover = Failover { leader: Some("pg1".into()), ..Default::default() };
    cluster.failover = Some(Versioned { value: failover, version: 0 });
    view.facts.leaderless_since = Some(Moment(NOW.0 - 1_999));
    assert_eq!(wanted(&view), []);
    assert!(decide(&view, NOW).recheck <= Duration::from_millis(1));
    view.facts.leaderless_since = Some(Moment(NOW.0 - 2_000));
    assert_eq!(first(&view), Job::Start(StartAs::Standby(None)).into());
}

#[test]
fn a_leader_stopped_for_a_switchover_publishes_its_last_position_and_releases_the_lease() {
    let mut view = down(primary(), ControlState::ShutDown);
    view.facts.stop_mode = Some(StopMode::Fast { checkpoint: true });
    let failover = Failover { leader: Some("pg1".into()), ..Default::default() };
    view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 0 });
    let peer = Peer { position: Some(Lsn(620)), may_lead: true, ..Peer::default() };
    view.peers = Some(Peers { asked: NOW, answers: [("pg2".to_owned(), Some(peer))].into() });
    let wanted = wanted(&view);
    let Action::Write(Write::Status { status, .. }) = &wanted[0] else { panic!("{wanted:?}") };
    assert_eq!(status.optime, Lsn(500));
    assert_eq!(wanted[1], Write::ReleaseLeader.into());
}

#[test]
fn on_sigterm_postgresql_is_stopped_before_the_lease_is_released() {
    let mut view = primary();
    view.stopping = true;
    assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: true } }.into());
    let mut view = down(view, ControlState::ShutDown);
    assert_eq!(wanted(&view).last(), Some(&Write::ReleaseLeader.into()));
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert!(matches!(first(&view), Action::Exit { code: 0, .. }));
}

#[test]
fn on_sigterm_in_pause_mode_postgresql_keeps_running_and_requested_jobs_are_completed() {
    let mut view = primary();
    (view.stopping, view.settings.pause) = (true, true);
    assert!(matches!(first(&view), Action::Exit { code: 0, .. }));
    let mut busy = |kind| {
        view.job = Some(JobView { kind, since: NOW });
        wanted(&view)
    };
    for kind in [JobKind::StartPrimary, JobKind::Clone] {
        assert!(matches!(busy(kind)[..], [Action::Exit { code: 0, .. }]), "{kind:?}");
    }
    for kind in [JobKind::Stop, JobKind::Restart, JobKind::Promote] {
        assert_eq!(busy(kind), [], "{kind:?}");
    }
}

#[test]
fn a_node_whose_promotion_fails_twice_releases_the_lease_and_waits_for_ttl() {
    let mut view = replica();
    let server = view.pg.server.take().map(|server| Server { wal_receiver: None, ..server });
    lead_by(&mut view, "pg1");
    (view.pg.process, view.pg.standby_signal) = (Process::Down, true);
    view.learn_job_failed(&Job::Promote, "it crashed".into(), false, NOW);
    assert_eq!(first(&view), Job::Start(StartAs::Standby(None)).into());
    view.learn_job_failed(&Job::Promote, "it crashed".into(), false, NOW);
    assert_eq!(first(&view), Write::ReleaseLeader.into());
    view.learn_job_succeeded(&Job::Start(StartAs::Standby(None)), NOW);
    (view.pg.process, view.pg.server) = (Process::Up, server);
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert!(decide(&view, NOW).status.contains("its promotion keeps failing"));
    view.dcs.session_until = NOW + view.settings.ttl * 2;
    assert!(!decide(&view, NOW + view.settings.ttl).status.contains("keeps failing"));
}

#[test]
fn the_lease_is_kept_and_nothing_is_started_while_an_unknown_server_may_run() {
    let mut view = primary();
    view.learn_down();
    fail(&mut view, JobKind::StartPrimary);
    assert_eq!(first(&view), Write::ReleaseLeader.into());
    view.pg.unknown_server = Some("process 7 is hidden".into());
    assert_eq!(wanted(&view), []);
    view.stopping = true;
    assert!(matches!(first(&view), Action::Exit { .. }) && leaves_keys(&view));
}
