use crate::cluster::{History, MemberRole};
use crate::config::StandbyCluster;
use crate::decide::testing::*;
use crate::decide::*;

fn there() -> Upstream {
    Upstream { host: "10.1.1.1".into(), port: 6000.into() }
}

fn section() -> StandbyCluster {
    StandbyCluster {
        host: Some("10.1.1.1".into()),
        port: 6000.into(),
        application_name: None,
        slot: Some("Stand-by".into()),
        restore_command: None,
        archive_cleanup_command: None,
        recovery_min_apply_delay: None,
        replica_methods: vec![crate::config::ReplicaMethod::Basebackup],
    }
}

/// pg1 is the leader of a standby cluster, and pg2 follows it.
fn leader() -> View {
    let mut view = replica();
    view.settings.standby_cluster = Some(section());
    view.settings.sync_mode = crate::config::SyncMode::Off;
    lead_by(&mut view, "pg1");
    let cluster = view.dcs.cluster.as_mut().unwrap();
    cluster.sync = None;
    let server = view.pg.server.as_mut().unwrap();
    (server.upstream, server.upstream_slot) = (Some(there()), "stand_by".into());
    server.wal_senders =
        vec![WalSender { application_name: "pg2".into(), state: "streaming".into(), ..WalSender::default() }];
    if let Some(Write::Status { status, .. }) = publish_status(&view) {
        set_status(&mut view, status);
    }
    view
}

fn publish_status(view: &View) -> Option<Write> {
    decide(view, NOW).actions.into_iter().find_map(|action| match action {
        Action::Write(write @ Write::Status { .. }) => Some(write),
        _ => None,
    })
}

fn set_status(view: &mut View, value: crate::cluster::Status) {
    view.dcs.cluster.as_mut().unwrap().status = Some(crate::cluster::Versioned { value, version: 0 });
}

#[test]
fn a_standby_leader_follows_the_remote_primary_through_its_slot_and_is_never_promoted() {
    let mut view = leader();
    assert_eq!(wanted(&view), []);
    assert!(decide(&view, NOW).status.contains("the standby leader with the lock"));
    assert_eq!(role(&view), MemberRole::StandbyLeader);
    view.pg.server.as_mut().unwrap().upstream_slot = "pg1".into();
    assert_eq!(first(&view), Chore::Follow(Some(there())).into());
    view.settings.standby_cluster.as_mut().unwrap().slot = None;
    view.pg.server.as_mut().unwrap().upstream_slot = String::new();
    assert_eq!(wanted(&view), []);
    view.settings.standby_cluster = None;
    view.pg.server.as_mut().unwrap().sync_names = String::new();
    assert_eq!(wanted(&view).last(), Some(&Job::Promote.into()));
}

#[test]
fn a_primary_becomes_a_standby_leader_when_standby_cluster_is_configured() {
    let mut view = primary();
    view.settings.standby_cluster = Some(section());
    assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: true } }.into());
    (view.pg.process, view.pg.server, view.pg.role) = (Process::Down, None, Role::Demoted);
    view.pg.control = Some(Control { state: ControlState::ShutDown, timeline: 1, ..Default::default() });
    assert_eq!(first(&view), Action::ReadLeaderTimeline(there()));
    view.facts.leader_unanswered = 2;
    assert_eq!(first(&view), Job::Start(StartAs::Standby(Some(there()))).into());
}

#[test]
fn an_old_sync_key_is_cleared_and_has_no_effect() {
    let mut view = leader();
    set_sync(&mut view, crate::cluster::Sync::new("pg9", []));
    let clear = Write::Sync { sync: crate::cluster::Sync::default(), version: Some(0) };
    assert_eq!(wanted(&view), [clear.into()]);
}

#[test]
fn replicas_stream_from_the_standby_leader_but_compare_timelines_with_the_remote_primary() {
    let mut view = replica();
    view.settings.standby_cluster = Some(section());
    assert_eq!(wanted(&view), []);
    view.pg.server.as_mut().unwrap().wal_receiver = None;
    view.pg.can_rewind = true;
    view.dcs.cluster.as_mut().unwrap().members["pg2"].data.timeline = Some(2);
    assert_eq!(first(&view), Action::ReadLeaderTimeline(there()));
}

#[test]
fn a_standby_leader_that_has_diverged_is_stopped_for_pg_rewind() {
    let mut view = leader();
    view.pg.server.as_mut().unwrap().wal_receiver = None;
    view.pg.can_rewind = true;
    assert_eq!(wanted(&view), [Action::ReadLeaderTimeline(there())]);
    view.facts.leader_asked = Some(NOW);
    assert_eq!(wanted(&view), []);
    let history = |at: u64| History::parse(format!(r#"[[1,{at},"x"]]"#).as_bytes());
    let known = |at| LeaderTimeline {
        upstream: there(),
        created: 1,
        timeline: 2,
        history: history(at),
        can_be_source: true,
        shared: true,
        has_other_record: false,
    };
    view.facts.leader_timeline = Some(known(POSITION));
    assert_eq!(wanted(&view), []);
    view.facts.leader_timeline = Some(known(POSITION - 1));
    assert_eq!(first(&view), Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into());
}

#[test]
fn without_a_host_wal_comes_only_from_the_archive() {
    let mut view = leader();
    view.settings.standby_cluster.as_mut().unwrap().host = None;
    assert_eq!(remote(&view.settings), None);
    assert_eq!(first(&view), Chore::Follow(None).into());
    let server = view.pg.server.as_mut().unwrap();
    (server.upstream, server.wal_receiver) = (None, None);
    assert_eq!(wanted(&view), []);
}

#[test]
fn the_winner_of_the_race_copies_the_remote_primary_and_announces_the_standby_cluster() {
    let mut view = leader();
    view.me.may_bootstrap = true;
    view.pg = Pg::default();
    let cluster = view.dcs.cluster.as_mut().unwrap();
    (cluster.leader, cluster.config) = (None, None);
    cluster.initialize = Some(crate::cluster::Initialize { value: "".into(), created: 7, version: 0 });
    view.facts.initialize_created = Some(7);
    let name = "remote member 10.1.1.1:6000".to_owned();
    assert_eq!(first(&view), Job::Clone { name, from: Some(there()), created: Some(7) }.into());
    let phase = Phase { created: 7, complete: true };
    view.pg.data = DataDir::Initialising { system_identifier: SYSID, phase };
    assert_eq!(first(&view), Job::Start(StartAs::Standby(Some(there()))).into());
    view.pg = Pg { data: view.pg.data, process: Process::Up, role: Role::Replica, ..leader().pg };
    view.pg.data = DataDir::Initialising { system_identifier: SYSID, phase };
    assert!(matches!(wanted(&view).last(), Some(Action::Write(Write::AcquireLeader { .. }))));
}

#[test]
fn without_a_leader_postgresql_is_started_as_a_standby_of_the_remote_primary() {
    let mut view = leader();
    view.dcs.cluster.as_mut().unwrap().leader = None;
    (view.pg.process, view.pg.server) = (Process::Down, None);
    view.pg.control = Some(Control { state: ControlState::ShutDownInRecovery, ..Default::default() });
    assert_eq!(first(&view), Job::Start(StartAs::Standby(Some(there()))).into());
}

/// pg1 is a replica in a standby cluster whose leader pg2 disappeared this many seconds ago.
fn orphan(seconds: u64) -> View {
    let mut view = replica();
    (view.settings.standby_cluster, view.settings.sync_mode) = (Some(section()), crate::config::SyncMode::Off);
    let cluster = view.dcs.cluster.as_mut().unwrap();
    cluster.leader = None;
    cluster.members.shift_remove("pg2");
    view.facts.leaderless_since = Some(Moment(NOW.0 - seconds * 1000));
    view
}

#[test]
fn without_a_leader_a_lagging_replica_catches_up_with_the_remote_primary() {
    let lagging = |seconds| {
        let mut view = orphan(seconds);
        set_optime(&mut view, POSITION + (1 << 30));
        view
    };
    assert_eq!(wanted(&lagging(9)), [], "another node is probably about to lead");
    let mut view = lagging(10);
    assert_eq!(wanted(&view), [Chore::Follow(Some(there())).into()]);
    view.settings.pause = true;
    assert_eq!(wanted(&view), []);
}

#[test]
fn wal_from_the_remote_primary_does_not_delay_the_race() {
    let mut view = orphan(1);
    view.settings.primary_race_backoff = std::time::Duration::from_secs(5);
    (view.facts.paused, view.facts.wal_advanced) = (Some(NOW), Some(NOW));
    assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
}

#[test]
fn a_standby_leader_resumes_a_replay_that_paused_for_a_changed_parameter() {
    let mut view = leader();
    let server = view.pg.server.as_mut().unwrap();
    (server.replay_paused, server.version) = (true, 150_000);
    assert_eq!(wanted(&view), [Chore::ResumeReplay.into()]);
    view.settings.pause = true;
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_standby_leader_enters_new_members_in_the_failsafe_key() {
    let mut view = leader();
    view.settings.failsafe_mode = true;
    assert!(matches!(first(&view), Action::Write(Write::Failsafe { members, .. }) if members.len() == 2));
}

#[test]
fn a_standby_leader_keeps_the_lease_in_a_pause_also_when_its_agent_is_restarted() {
    let mut view = leader();
    view.settings.pause = true;
    assert_eq!(wanted(&view), []);
    view.dcs.cluster.as_mut().unwrap().leader.as_mut().unwrap().session = 99;
    assert!(matches!(first(&view), Action::Write(Write::ReclaimLeader { .. })));
}

#[test]
fn a_standby_leader_that_has_reconnected_is_not_stopped_in_an_outage_of_the_store() {
    let mut view = leader();
    view.learn_written(&Write::ReclaimLeader { owner: 99, sync: None, status: Some(0) }, None, NOW);
    (view.dcs.reachable, view.dcs.session_until) = (false, NOW);
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_standby_leader_with_nostream_uses_only_the_archive() {
    let mut view = leader();
    view.me.tags.insert("nostream".into(), true.into());
    assert_eq!(first(&view), Chore::Follow(None).into());
}

fn settings(dynamic: serde_json::Value) -> crate::config::Settings {
    let (config, _) = crate::config::read("f", include_str!("../../../../tests/data/postgres0.yml"), []).unwrap();
    crate::config::Settings::new(&config, dynamic.as_object().unwrap())
}

#[test]
fn a_standby_cluster_has_no_synchronous_mode() {
    let settings = settings(serde_json::json!({"synchronous_mode": true, "standby_cluster": {"host": "h"}}));
    assert_eq!(settings.sync_mode, crate::config::SyncMode::Off);
}

#[test]
fn without_a_leader_a_new_member_is_restored_by_a_method_of_the_standby_cluster() {
    let mut view = orphan(0);
    view.pg = Pg::default();
    assert_eq!(wanted(&view), []);
    view.settings = settings(serde_json::json!({
        "standby_cluster": {"host": "h", "create_replica_methods": ["backup"]},
        "postgresql": {"backup": {"command": "restore", "no_leader": true}},
    }));
    assert!(matches!(first(&view), Action::Run(Job::Clone { from: None, created: None, .. })));
}

#[test]
fn the_promotion_of_a_standby_leader_is_an_operators_choice() {
    let mut view = leader();
    let cluster = view.dcs.cluster.clone().unwrap();
    view.learn_cluster(cluster.clone(), NOW);
    view.settings.standby_cluster = None;
    view.learn_cluster(cluster, NOW);
    assert_eq!(view.facts.archive.need, Some(ArchiveNeed::Optional));
}
