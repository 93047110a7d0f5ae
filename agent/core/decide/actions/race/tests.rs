use crate::cluster::{Failover, History, Lsn, Sync, Versioned};
use crate::config::SyncMode;
use crate::decide::testing::*;
use crate::decide::*;

/// pg1, a replica in synchronous mode whose leader pg2 has just disappeared.
pub fn orphan() -> View {
    let mut view = replica();
    view.dcs.cluster.as_mut().unwrap().leader = None;
    set_sync(&mut view, Sync::new("pg2", ["pg1".into()]));
    view
}

pub fn acquire() -> Action {
    Write::AcquireLeader { sync: Some(0), status: Some(0), config: Some(0) }.into()
}

pub fn answer(view: &mut View, name: &str, peer: Option<Peer>) {
    let peers = view.peers.get_or_insert_with(|| Peers { asked: NOW, ..Default::default() });
    peers.answers.insert(name.into(), peer);
}

pub fn peer(position: u64) -> Peer {
    Peer { position: Some(Lsn(position)), may_lead: true, priority: 1, ..Default::default() }
}

#[test]
fn a_synchronous_standby_acquires_the_lease_if_the_leader_does_not_answer() {
    let mut view = orphan();
    let ask = Action::AskPeers(vec![("pg2".into(), "http://127.0.1.2:8008/patroni".into())]);
    assert_eq!(first(&view), ask);
    answer(&mut view, "pg2", None);
    assert_eq!(first(&view), acquire());
    // Answers expire.
    view.peers.as_mut().unwrap().asked = crate::clock::Moment(NOW.0 - 2999);
    assert_eq!(first(&view), acquire());
    view.peers.as_mut().unwrap().asked = crate::clock::Moment(NOW.0 - 3000);
    assert_eq!(first(&view), ask);
}

#[test]
fn a_member_that_returns_during_the_question_is_asked_again_once() {
    let mut view = orphan();
    let before = |ms| crate::clock::Moment(NOW.0 - ms);
    let with_member = view.dcs.cluster.clone().unwrap();
    let returns = |view: &mut View, at| {
        view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
        view.learn_cluster(with_member.clone(), at);
    };
    view.facts.leaderless_since = Some(before(2000));
    answer(&mut view, "pg2", None);
    view.peers.as_mut().unwrap().asked = before(2000);
    assert_eq!(first(&view), acquire());
    returns(&mut view, before(1000));
    assert!(matches!(first(&view), Action::AskPeers(_)));
    view.peers.as_mut().unwrap().asked = before(500);
    returns(&mut view, NOW);
    assert_eq!(first(&view), acquire());
}

#[test]
fn a_running_primary_or_a_member_that_is_ahead_takes_precedence() {
    let mut view = orphan();
    answer(&mut view, "pg2", Some(Peer { is_primary: true, ..peer(1) }));
    assert_eq!(wanted(&view), []);
    let mut view = orphan();
    set_sync(&mut view, Sync::default());
    answer(&mut view, "pg2", Some(peer(POSITION + 1)));
    assert_eq!(wanted(&view), []);
    // In synchronous mode, WAL of the former leader that was never acknowledged does not count.
    let mut view = orphan();
    answer(&mut view, "pg2", Some(peer(POSITION + 1)));
    assert_eq!(first(&view), acquire());
}

#[test]
fn a_leader_without_keys_is_also_asked() {
    let mut view = orphan();
    view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
    assert_eq!(first(&view), acquire());
    let url = "http://127.0.1.2:8008/patroni".to_owned();
    (view.facts.last_leader, view.facts.last_leader_url) = (Some("pg2".into()), Some(url.clone()));
    assert_eq!(first(&view), Action::AskPeers(vec![("pg2".into(), url)]));
    let limits = answer_limits(&view, "pg2");
    assert!(limits.connection < limits.answer && limits.answer == AnswerLimits::USUAL.answer);
    assert_eq!(answer_limits(&view, "pg3"), AnswerLimits::USUAL);
    answer(&mut view, "pg2", Some(Peer { is_primary: true, ..peer(1) }));
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg2", None);
    assert_eq!(first(&view), acquire());
    view.settings.failsafe_mode = true;
    assert_eq!(answer_limits(&view, "pg2"), AnswerLimits::USUAL);
}

#[test]
fn only_nodes_in_the_sync_key_compete_and_are_asked() {
    let mut view = orphan();
    set_sync(&mut view, Sync::new("pg2", []));
    assert_eq!(wanted(&view), []);
    let mut view = orphan();
    add_member(&mut view, "pg3", "127.0.1.3");
    answer(&mut view, "pg2", None);
    assert_eq!(first(&view), acquire());
}

#[test]
fn lag_tags_and_timeline_disqualify() {
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    view.settings.maximum_lag_on_failover = 10;
    set_optime(&mut view, POSITION + 10);
    assert_eq!(first(&view), acquire());
    set_optime(&mut view, POSITION + 11);
    assert_eq!(wanted(&view), []);
    // The limit also applies to the leader in the sync key, whose data may have been restored.
    let mut alone = view.clone();
    set_sync(&mut alone, Sync::new("pg1", []));
    assert_eq!(wanted(&alone), []);
    // It took over early and was stopped before it could publish its position.
    alone.settings.takeover_after = Some(std::time::Duration::from_secs(2));
    set_optime(&mut alone, POSITION + 10);
    assert_eq!(first(&alone), acquire());
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    view.me.tags.insert("nofailover".into(), true.into());
    assert_eq!(wanted(&view), []);
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    view.settings.check_timeline = true;
    let history = History::parse(br#"[[1,100,"x"]]"#);
    view.dcs.cluster.as_mut().unwrap().history = Some(Versioned { value: history, version: 0 });
    assert_eq!(wanted(&view), []);
    set_sync(&mut view, Sync::new("pg1", []));
    assert_eq!(first(&view), acquire());
}

#[test]
fn a_member_that_is_excluded_by_its_timeline_is_not_waited_for() {
    let mut view = orphan();
    let cluster = view.dcs.cluster.as_mut().unwrap();
    (cluster.sync, view.settings.check_timeline) = (None, true);
    let history = History::parse(br#"[[1,100,"x"]]"#);
    cluster.history = Some(Versioned { value: history, version: 0 });
    view.pg.server.as_mut().unwrap().timeline = 2;
    answer(&mut view, "pg2", Some(Peer { timeline: Some(2), ..peer(POSITION + 1) }));
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg2", Some(Peer { timeline: Some(1), ..peer(POSITION + 1) }));
    assert_eq!(first(&view), Write::AcquireLeader { sync: None, status: Some(0), config: Some(0) }.into());
}

#[test]
fn a_member_outside_the_failsafe_key_is_not_waited_for() {
    let mut view = orphan();
    view.dcs.cluster.as_mut().unwrap().sync = None;
    answer(&mut view, "pg2", Some(peer(POSITION + 1)));
    let names = |names: &[&str]| names.iter().map(|name| (name.to_string(), "http://127.0.1.2/".into())).collect();
    let mut key = |named: &[&str]| {
        view.dcs.cluster.as_mut().unwrap().failsafe = Some(Versioned { value: names(named), version: 0 });
        view.settings.failsafe_mode = true;
        wanted(&view)
    };
    assert_eq!(key(&["pg1", "pg2"]), []);
    assert_eq!(key(&["pg1"]), [Write::AcquireLeader { sync: None, status: Some(0), config: Some(0) }.into()]);
}

#[test]
fn after_a_failed_promotion_a_node_does_not_compete_for_ttl() {
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    fail(&mut view, JobKind::Promote);
    assert_eq!(wanted(&view), []);
    view.facts.failure.as_mut().unwrap().at = crate::clock::Moment(NOW.0 - 29_999);
    assert_eq!(wanted(&view), []);
    view.facts.failure.as_mut().unwrap().at = crate::clock::Moment(NOW.0 - 30_000);
    assert_eq!(first(&view), acquire());
}

#[test]
fn a_node_without_its_required_watchdog_does_not_compete() {
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    view.watchdog.unusable = true;
    assert_eq!(wanted(&view), []);
}

#[test]
fn equal_positions_are_decided_by_priority() {
    let mut view = orphan();
    set_sync(&mut view, Sync::default());
    answer(&mut view, "pg2", Some(Peer { priority: 2, ..peer(POSITION) }));
    assert_eq!(wanted(&view), []);
    view.me.tags.insert("failover_priority".into(), 2.into());
    assert_eq!(first(&view), acquire());
}

#[test]
fn a_switchover_excludes_the_old_leader_and_allows_the_candidate() {
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    let mut ask = |failover: Failover| {
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 0 });
        wanted(&view)
    };
    assert_eq!(ask(Failover { leader: Some("pg1".into()), ..Default::default() }), []);
    let to_me = Failover { leader: Some("pg2".into()), candidate: Some("pg1".into()), ..Failover::default() };
    assert_eq!(ask(to_me), [acquire()]);
}

#[test]
fn if_no_candidate_takes_over_the_old_leader_can_lead_again() {
    // Only the former leader is synchronous, and the request is to replace it.
    let mut view = orphan();
    set_sync(&mut view, Sync::new("pg1", []));
    let failover = Failover { leader: Some("pg1".into()), ..Default::default() };
    view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 0 });
    view.facts.leaderless_since = Some(crate::clock::Moment(NOW.0 - 9_999));
    assert_eq!(wanted(&view), []);
    view.facts.leaderless_since = Some(crate::clock::Moment(NOW.0 - 10_000));
    assert_eq!(first(&view), acquire());
}

#[test]
fn after_a_pause_the_lease_is_left_to_a_primary_that_still_sends_wal() {
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    view.facts.paused = Some(crate::clock::Moment(NOW.0 - 29_999));
    assert_eq!(wanted(&view), []);
    view.pg.server.as_mut().unwrap().wal_receiver = None;
    assert_eq!(first(&view), acquire());
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    view.facts.paused = Some(crate::clock::Moment(NOW.0 - 30_000));
    assert_eq!(first(&view), acquire());
}

#[test]
fn with_a_backoff_the_lease_is_left_alone_for_some_time_while_new_wal_arrives() {
    use crate::clock::Moment;
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    (view.facts.leaderless_since, view.pg.observed) = (Some(Moment(NOW.0 - 4_999)), NOW);
    view.facts.wal_advanced = Some(Moment(NOW.0 - 4_999));
    assert_eq!(first(&view), acquire());
    view.settings.primary_race_backoff = std::time::Duration::from_secs(5);
    assert_eq!(wanted(&view), []);
    let changes: [fn(&mut View); 3] = [
        |view| view.facts.leaderless_since = Some(Moment(NOW.0 - 5_000)),
        |view| view.facts.wal_advanced = Some(Moment(NOW.0 - 5_000)),
        |view| view.pg.server.as_mut().unwrap().wal_receiver = None,
    ];
    for change in changes {
        let mut view = view.clone();
        change(&mut view);
        assert_eq!(first(&view), acquire());
    }
}

#[test]
fn our_own_position_must_have_been_read_after_the_leader_disappeared() {
    let mut view = orphan();
    answer(&mut view, "pg2", None);
    view.facts.leaderless_since = Some(NOW);
    view.pg.observed = crate::clock::Moment(NOW.0 - 1);
    assert_eq!(wanted(&view), []);
    view.pg.observed = NOW;
    assert_eq!(first(&view), acquire());
}

#[test]
fn a_running_primary_acquires_a_free_lease_unless_it_was_replaced() {
    let mut view = primary();
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert_eq!(first(&view), acquire());
    let history = History::parse(br#"[[1,100,"x"]]"#);
    view.dcs.cluster.as_mut().unwrap().history = Some(Versioned { value: history, version: 0 });
    assert!(matches!(first(&view), Action::Run(Job::Stop { .. })));
    let mut view = primary();
    view.dcs.cluster.as_mut().unwrap().leader = None;
    set_sync(&mut view, Sync::new("pg2", []));
    assert!(matches!(first(&view), Action::Run(Job::Stop { .. })));
}

/// pg1 and pg3 have votes, and so does the former leader pg2. A node needs one vote besides its own.
pub fn quorum() -> View {
    let mut view = orphan();
    view.settings.sync_mode = SyncMode::Quorum { strict: false };
    add_member(&mut view, "pg3", "127.0.1.3");
    set_sync(&mut view, Sync { quorum: 1, ..Sync::new("pg2", ["pg1".into(), "pg3".into()]) });
    answer(&mut view, "pg2", None);
    answer(&mut view, "pg3", None);
    view
}

#[test]
fn in_quorum_mode_members_vote_for_a_node_that_is_not_behind_them() {
    let mut view = quorum();
    assert_eq!(wanted(&view), []);
    assert!(decide(&view, NOW).status.contains("0 of 1 quorum votes"));
    answer(&mut view, "pg3", Some(peer(POSITION)));
    assert_eq!(first(&view), acquire());
    assert!(decide(&view, NOW).status.contains("Got quorum vote from pg3"));
    answer(&mut view, "pg3", Some(peer(POSITION + 1)));
    assert_eq!(wanted(&view), []);
    // A member that may not become the leader can still vote.
    answer(&mut view, "pg3", Some(Peer { may_lead: false, ..peer(POSITION + 1) }));
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg3", Some(Peer { may_lead: false, ..peer(POSITION) }));
    assert_eq!(first(&view), acquire());
    // Its PostgreSQL does not answer.
    answer(&mut view, "pg3", Some(Peer { position: None, ..peer(0) }));
    assert_eq!(wanted(&view), []);
    // The former leader also has a vote; that it is ahead does not count.
    answer(&mut view, "pg2", Some(peer(POSITION)));
    assert_eq!(first(&view), acquire());
    answer(&mut view, "pg2", Some(peer(POSITION + 1)));
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg3", Some(peer(POSITION)));
    assert_eq!(first(&view), acquire());
}

#[test]
fn a_member_that_still_receives_wal_after_a_pause_does_not_vote() {
    let mut view = quorum();
    assert!(may_report_position(&view, NOW));
    view.facts.paused = Some(NOW);
    assert!(!may_report_position(&view, NOW));
    assert!(may_report_position(&view, NOW + view.settings.ttl));
    set_sync(&mut view, Sync::new("pg2", ["pg1".into()]));
    assert!(!may_report_position(&view, NOW), "pg3 needs a vote");
    lead_by(&mut view, "pg2");
    assert!(may_report_position(&view, NOW));
    // Without quorum mode, its position shows which node is ahead.
    let mut view = orphan();
    view.facts.paused = Some(NOW);
    assert!(may_report_position(&view, NOW));
    view.pg.server.as_mut().unwrap().has_read_all = false;
    assert!(!may_report_position(&view, NOW));
}

#[test]
fn a_node_outside_the_sync_key_needs_one_more_vote() {
    let mut view = quorum();
    set_sync(&mut view, Sync { quorum: 1, ..Sync::new("pg2", ["pg3".into(), "pg4".into()]) });
    add_member(&mut view, "pg4", "127.0.1.4");
    answer(&mut view, "pg4", None);
    answer(&mut view, "pg3", Some(peer(POSITION)));
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg4", Some(peer(POSITION)));
    assert_eq!(first(&view), acquire());
}

#[test]
fn a_quorum_in_the_sync_key_applies_in_every_synchronous_mode() {
    let mut view = quorum();
    view.settings.sync_mode = SyncMode::On { strict: false };
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg3", Some(peer(POSITION)));
    assert_eq!(first(&view), acquire());
    // If synchronous mode is off, the key does not apply.
    let mut view = quorum();
    view.settings.sync_mode = SyncMode::Off;
    assert_eq!(first(&view), acquire());
}

#[test]
fn the_leader_that_wrote_the_key_needs_no_votes() {
    let mut view = quorum();
    set_sync(&mut view, Sync { quorum: 1, ..Sync::new("pg1", ["pg2".into(), "pg3".into()]) });
    assert_eq!(first(&view), acquire());
    answer(&mut view, "pg3", Some(peer(POSITION + 1)));
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_member_on_a_newer_timeline_takes_precedence_over_one_with_more_wal() {
    let mut view = quorum();
    answer(&mut view, "pg3", Some(Peer { timeline: Some(2), ..peer(POSITION - 1) }));
    assert_eq!(wanted(&view), []);
    assert!(decide(&view, NOW).status.contains("pg3 is on timeline 2, this node on 1"));
}

#[test]
fn a_switchover_to_this_node_needs_votes_and_a_manual_failover_does_not() {
    let mut view = quorum();
    let mut ask = |leader: Option<&str>| {
        let failover =
            Failover { leader: leader.map(Into::into), candidate: Some("pg1".into()), ..Failover::default() };
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 0 });
        wanted(&view)
    };
    assert_eq!((ask(Some("pg2")), ask(None)), (vec![], vec![acquire()]));
    answer(&mut view, "pg3", Some(Peer { priority: 9, ..peer(POSITION) }));
    let failover = Failover { leader: Some("pg2".into()), candidate: Some("pg1".into()), ..Failover::default() };
    view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: failover, version: 0 });
    assert_eq!(first(&view), acquire());
}

#[test]
fn late_answers_still_explain_a_lost_race() {
    let mut view = replica();
    set_sync(&mut view, Sync::default());
    view.facts.last_leader = Some("pg2".into());
    assert_eq!(why_race_was_lost(&view, NOW), None);
    answer(&mut view, "pg2", Some(Peer { priority: 2, ..peer(POSITION) }));
    let reason = "pg2 has equally tolerable WAL position and priority 2, while this node has priority 1";
    assert_eq!(why_race_was_lost(&view, NOW).as_deref(), Some(reason));
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert_eq!(why_race_was_lost(&view, NOW), None);
}

#[test]
fn the_priority_of_a_leader_that_has_just_failed_does_not_count() {
    let mut view = orphan();
    set_sync(&mut view, Sync::default());
    answer(&mut view, "pg2", Some(Peer { priority: 2, ..peer(POSITION) }));
    assert_eq!(wanted(&view), []);
    view.facts.last_leader = Some("pg2".into());
    assert_eq!(first(&view), acquire());
    answer(&mut view, "pg2", Some(Peer { priority: 2, ..peer(POSITION + 1) }));
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_primary_outside_the_sync_key_does_not_acquire_a_free_lease_in_quorum_mode() {
    let mut view = primary();
    view.settings.sync_mode = SyncMode::Quorum { strict: false };
    view.dcs.cluster.as_mut().unwrap().leader = None;
    set_sync(&mut view, Sync { quorum: 1, ..Sync::new("pg2", ["pg3".into(), "pg4".into()]) });
    assert!(matches!(first(&view), Action::Run(Job::Stop { .. })));
}

#[test]
fn the_tag_nofailover_does_not_depose_a_running_primary() {
    let mut view = primary();
    view.me.tags.insert("nofailover".into(), true.into());
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert_eq!(first(&view), acquire());
    let mut view = orphan();
    answer(&mut view, "pg2", Some(Peer { is_primary: true, may_lead: false, ..peer(POSITION) }));
    assert_eq!(wanted(&view), []);
}

#[test]
fn priority_also_decides_between_several_synchronous_standbys() {
    let mut view = orphan();
    add_member(&mut view, "pg3", "127.0.1.3");
    set_sync(&mut view, Sync::new("pg2", ["pg1".into(), "pg3".into()]));
    answer(&mut view, "pg2", None);
    answer(&mut view, "pg3", Some(Peer { priority: 2, ..peer(POSITION) }));
    assert_eq!(wanted(&view), []);
    answer(&mut view, "pg3", Some(peer(POSITION)));
    assert_eq!(first(&view), acquire());
}

#[test]
fn the_log_names_the_members_that_did_not_answer() {
    let mut view = quorum();
    let status = decide(&view, NOW).status;
    assert!(status.contains("no answer from pg2, pg3"), "{status}");
    answer(&mut view, "pg3", Some(peer(POSITION)));
    let status = decide(&view, NOW).status;
    assert!(status.contains("no answer from pg2)"), "{status}");
}

#[test]
fn a_primary_that_the_agent_found_stopped_writes_the_sync_key_before_it_acquires_the_lease() {
    let (mut view, start) = (orphan(), Job::Start(StartAs::Standby(None)));
    view.pg.role = Role::Demoted;
    view.learn_job_begins(&start, NOW);
    view.learn_job_succeeded(&start, NOW);
    answer(&mut view, "pg2", None);
    assert_eq!(wanted(&view), [Write::Sync { sync: Sync::new("pg1", []), version: Some(0) }.into()]);
    set_sync(&mut view, Sync::new("pg1", []));
    assert_eq!(wanted(&view), [acquire()]);
}
