mod away;
mod restore;

use std::time::Duration;

use crate::cluster::{Cluster, DynamicConfig, Failover, History, LeaderKey, Lsn, Sync, Versioned};
use crate::config::SyncMode;
use crate::decide::testing::*;
use crate::decide::verdicts::failsafe::key_allows;
use crate::decide::*;

const TTL: Duration = Duration::from_secs(30);
const EARLIER: Moment = Moment(NOW.0 - 30_000);

/// Reads the keys after a change, as the controller does.
fn read(view: &mut View, at: Moment, change: impl FnOnce(&mut Cluster)) {
    let mut cluster = view.dcs.cluster.clone().unwrap();
    change(&mut cluster);
    view.learn_config(&mut cluster);
    view.learn_loss(&mut cluster, at);
    view.learn_cluster(cluster, at);
}

/// A view of a cluster with pg3, whose keys have been written a few times.
fn running(mut view: View) -> View {
    add_member(&mut view, "pg3", "127.0.1.3");
    read(&mut view, EARLIER, |keys| {
        (keys.sync.as_mut().unwrap().version, keys.status.as_mut().unwrap().version) = (9, 9);
    });
    view
}

/// Only these members have written their keys into an empty store.
fn empty(view: &mut View, at: Moment, back: &[&str]) {
    read(view, at, |keys| {
        keys.members.retain(|name, _| back.contains(&name.as_str()));
        *keys = Cluster { members: keys.members.clone(), ..Cluster::default() };
    });
}

/// The store rejects the write until it has to wait.
fn reject(view: &mut View, write: &Write, at: Moment) {
    while !view.learn_write_failed(write, at) {}
}

/// The answers of pg2 and pg3: their timelines and positions.
fn answer(view: &mut View, answers: [Option<(u32, u64)>; 2]) {
    let peer = |(timeline, position)| Peer {
        position: Some(Lsn(position)),
        timeline: Some(timeline),
        may_lead: true,
        ..Peer::default()
    };
    let answers = ["pg2", "pg3"].into_iter().zip(answers).map(|(name, at)| (name.to_owned(), at.map(peer)));
    view.peers = Some(Peers { asked: NOW, answers: answers.collect() });
}

fn names(name: &str, version: Option<i64>) -> Action {
    Write::Sync { sync: Sync::new(name, []), version }.into()
}

/// A standby whose leader has died just when the sync key, which named `standby`, was overwritten.
fn without_sync_key(standby: &str) -> View {
    let mut view = running(replica());
    read(&mut view, EARLIER, |keys| keys.sync.as_mut().unwrap().value = Sync::new("pg2", [standby.into()]));
    read(&mut view, EARLIER, |keys| keys.sync = Some(Versioned { value: Sync::parse(b"x"), version: 10 }));
    read(&mut view, NOW, |keys| keys.leader = None);
    view
}

#[test]
fn a_running_primary_fills_an_empty_store_at_once_even_in_pause_mode_or_during_a_job() {
    let changes: [fn(&mut View); 3] = [
        |_| {},
        |view| view.settings.pause = true,
        |view| view.job = Some(JobView { kind: JobKind::Restart, since: NOW }),
    ];
    for change in changes {
        let mut view = running(primary());
        change(&mut view);
        let status = view.dcs.cluster.clone().unwrap().status.unwrap().value;
        empty(&mut view, NOW, &[]);
        assert_eq!(first(&view), names("pg1", None));
        read(&mut view, NOW, |keys| keys.sync = Some(Versioned { value: Sync::new("pg1", []), version: 0 }));
        assert_eq!(first(&view), Write::AcquireLeader { sync: Some(0), status: None, config: None }.into());
        read(&mut view, NOW, |keys| keys.leader = primary().dcs.cluster.unwrap().leader);
        let config = Write::Config { json: "{}".into(), version: None };
        assert_eq!(wanted(&view)[..2], [Write::Status { status, version: None }.into(), config.into()]);
    }
}

#[test]
fn a_standby_waits_for_the_end_of_the_forgotten_lease_unless_all_members_are_back() {
    let mut view = running(replica());
    empty(&mut view, NOW, &["pg1", "pg3"]);
    assert_eq!(wanted(&view), []);
    view.dcs.session_until = NOW + TTL * 2;
    assert!(matches!(decide(&view, NOW + TTL).actions[0], Action::Write(Write::Status { .. })));
    add_member(&mut view, "pg2", "127.0.1.2");
    assert!(matches!(first(&view), Action::Write(Write::Status { .. })));
}

#[test]
fn the_limit_for_the_lag_applies_after_the_store_was_emptied() {
    let mut view = running(replica());
    view.settings.sync_mode = SyncMode::Off;
    read(&mut view, EARLIER, |keys| keys.status.as_mut().unwrap().value.optime = Lsn(2 * POSITION));
    empty(&mut view, EARLIER, &["pg1"]);
    let Action::Write(Write::Status { status, version: None }) = first(&view) else { panic!("no status") };
    read(&mut view, NOW, |keys| keys.status = Some(Versioned { value: status, version: 0 }));
    assert!(decide(&view, NOW).status.contains("exceeds maximum replication lag"));
}

#[test]
fn the_limits_of_lost_keys_apply_while_they_cannot_be_written_back() {
    let limits: [fn(&mut Cluster); 4] = [
        |_| {},
        |keys| keys.status.as_mut().unwrap().value.optime = Lsn(2 * POSITION),
        |keys| keys.history = Some(Versioned { value: History::parse(br#"[[1, 100, "reason"]]"#), version: 0 }),
        |keys| keys.failsafe = Some(Versioned { value: [("pg2".into(), String::new())].into(), version: 0 }),
    ];
    for (number, limit) in limits.into_iter().enumerate() {
        let mut view = running(replica());
        let settings = &mut view.settings;
        (settings.sync_mode, settings.check_timeline, settings.failsafe_mode) = (SyncMode::Off, true, true);
        read(&mut view, EARLIER, limit);
        empty(&mut view, EARLIER, &["pg1"]);
        for action in wanted(&view) {
            let Action::Write(write) = action else { panic!("{action:?}") };
            reject(&mut view, &write, NOW);
        }
        answer(&mut view, [None, None]);
        let acquires = matches!(wanted(&view)[..], [Action::Write(Write::AcquireLeader { .. })]);
        assert_eq!(acquires, number == 0, "{number}: {}", decide(&view, NOW).status);
    }
}

#[test]
fn the_configuration_of_another_cluster_is_not_adopted_except_around_a_pause() {
    let config = |text: &str| DynamicConfig::parse(text.as_bytes()).unwrap();
    let (ours, theirs, paused) = (r#"{"ttl":40}"#, r#"{"ttl":50}"#, r#"{"pause":true}"#);
    let cases = [(false, theirs, ours), (true, theirs, theirs), (false, paused, paused)];
    for (is_paused, stored, expected) in cases {
        let mut view = running(replica());
        read(&mut view, EARLIER, |keys| keys.config = Some(Versioned { value: config(ours), version: 1 }));
        view.settings.pause = is_paused;
        read(&mut view, NOW, |keys| {
            keys.initialize.as_mut().unwrap().value = (SYSID + 1).to_string();
            keys.config = Some(Versioned { value: config(stored), version: 0 });
        });
        assert_eq!(view.facts.config.value, config(expected));
        assert_eq!(view.dcs.cluster.as_ref().unwrap().config.as_ref().unwrap().value, config(expected));
        assert!(is_paused || matches!(first(&view), Action::Exit { code: crate::exit::FOREIGN_DATA, .. }));
    }
}

#[test]
fn an_agent_that_starts_with_an_empty_store_waits_while_it_streams_from_a_stranger() {
    let mut view = running(replica());
    let mut cluster = Cluster { members: view.dcs.cluster.take().unwrap().members, ..Cluster::default() };
    cluster.members.retain(|name, _| name == "pg1");
    view.learn_loss(&mut cluster, EARLIER);
    view.learn_cluster(cluster, EARLIER);
    view.facts.last_leader = None;
    assert!(decide(&view, NOW).status.contains("is not a member"));
    view.pg.server.as_mut().unwrap().wal_receiver = None;
    assert_eq!(first(&view), names("pg1", None));
    // A standby that has never been a member is being added to a new cluster.
    view.facts.config.is_from_store = false;
    assert!(matches!(first(&view), Action::Exit { code: crate::exit::FAILURE, .. }));
}

#[test]
fn a_node_without_data_does_not_create_a_new_cluster_in_an_emptied_store() {
    let mut view = running(replica());
    (view.pg, view.me.may_bootstrap) = (Pg::default(), true);
    let mut beside_a_standby = view.clone();
    empty(&mut view, NOW, &[]);
    assert_eq!(wanted(&view), []);
    view.dcs.session_until = NOW + TTL * 2;
    assert!(decide(&view, NOW + TTL).actions.contains(&Write::CreateInitialize.into()));
    empty(&mut beside_a_standby, EARLIER, &["pg3"]);
    assert_eq!(wanted(&beside_a_standby), []);
}

#[test]
fn a_standby_whose_writes_were_rejected_shows_itself_at_once_when_a_bootstrap_begins() {
    let mut view = running(replica());
    empty(&mut view, NOW, &[]);
    let write = Write::Member(Box::new(member(&view)));
    reject(&mut view, &write, NOW);
    assert_eq!(decide(&view, NOW).actions, []);
    read(&mut view, NOW, |keys| {
        keys.initialize = Some(crate::cluster::Initialize { value: String::new(), created: 1, version: 0 });
    });
    assert_eq!(decide(&view, NOW).actions, [write.into()]);
}

#[test]
fn a_primary_that_cannot_write_the_leader_key_stops_before_the_promises_of_failsafe_mode_end() {
    let mut view = running(primary());
    read(&mut view, NOW, |keys| keys.leader = None);
    reject(&mut view, &Write::AcquireLeader { sync: None, status: None, config: None }, NOW);
    view.dcs.failsafe_until = NOW + margin(TTL) + Duration::from_millis(200);
    assert_eq!((guard(&view, NOW), guard_within(&view, NOW)), (None, Duration::from_millis(200)));
    assert!(guard(&view, NOW + Duration::from_millis(200)).is_some());
}

#[test]
fn an_overwritten_failsafe_key_still_excludes_a_node() {
    let mut view = running(replica());
    view.settings.failsafe_mode = true;
    let members = [("pg2".into(), String::new())].into();
    read(&mut view, EARLIER, |keys| keys.failsafe = Some(Versioned { value: members, version: 0 }));
    read(&mut view, EARLIER, |keys| keys.failsafe = Some(Versioned { value: Default::default(), version: 1 }));

    for _ in 0..2 {
        read(&mut view, NOW, |keys| keys.leader = None);
        assert!(!key_allows(&view, view.dcs.cluster.as_ref().unwrap(), "pg1"));
    }
}

#[test]
fn nothing_of_a_replaced_cluster_is_written_into_its_successor() {
    let mut view = running(primary());
    empty(&mut view, NOW, &["pg1"]);
    view.pg.data = DataDir::Present { system_identifier: SYSID + 1 };
    let initialize = crate::cluster::Initialize { value: (SYSID + 1).to_string(), created: 1, version: 0 };
    read(&mut view, NOW, |keys| keys.initialize = Some(initialize));
    assert!(view.facts.loss.status.is_none() && view.facts.loss.old_lease.is_none());
}

#[test]
fn without_the_sync_key_only_a_node_with_the_commits_of_the_synchronous_standby_leads() {
    let mut view = without_sync_key("pg3");
    assert!(matches!(first(&view), Action::AskPeers(peers) if peers.len() == 2));
    answer(&mut view, [None, None]);
    assert!(wanted(&view).is_empty() && decide(&view, NOW).status.contains("labrun-agent ctl failover"));
    answer(&mut view, [None, Some((1, POSITION + 1))]);
    assert_eq!(first(&view), names("pg3", Some(10)));
    answer(&mut view, [None, Some((1, POSITION - 1))]);
    assert_eq!(first(&view), names("pg1", Some(10)));
    let mut view = without_sync_key("pg1");
    answer(&mut view, [None, None]);
    assert_eq!(first(&view), names("pg1", Some(10)));
    answer(&mut view, [Some((1, POSITION + 9)), Some((2, POSITION - 1))]);
    assert!(matches!(first(&view), Action::Write(Write::Status { status, .. }) if status.optime.0 == POSITION - 1));
    assert_eq!(wanted(&view)[1..], [names("pg3", Some(10))], "the newer timeline wins");
    view.peers.as_mut().unwrap().answers["pg2"].as_mut().unwrap().is_primary = true;
    assert_eq!(wanted(&view), []);
}

#[test]
fn a_position_from_before_the_new_sync_key_is_no_vote() {
    let mut view = without_sync_key("pg3");
    view.settings.sync_mode = SyncMode::Quorum { strict: false };
    answer(&mut view, [Some((1, POSITION)), Some((1, POSITION))]);
    view.peers.as_mut().unwrap().answers["pg2"].as_mut().unwrap().is_primary = true;

    // pg3 has received another commit since, has seen pg2 stop, and has named itself.
    let later = Moment(NOW.0 + 1000);
    read(&mut view, later, |keys| keys.sync = Some(Versioned { value: Sync::new("pg3", []), version: 11 }));
    assert!(matches!(decide(&view, later).actions[0], Action::AskPeers(_)));

    answer(&mut view, [None, Some((1, POSITION))]);
    view.peers.as_mut().unwrap().asked = later;
    assert!(matches!(decide(&view, later).actions[0], Action::Write(Write::AcquireLeader { .. })));
}

#[test]
fn an_operator_can_let_a_node_lead_that_the_lost_sync_key_excludes() {
    let changes: [fn(&mut Cluster); 2] = [
        |keys| keys.sync = None,
        |keys| {
            let request = Failover { candidate: Some("pg1".into()), ..Failover::default() };
            keys.failover = Some(Versioned { value: request, version: 0 });
        },
    ];
    for change in changes {
        let mut view = without_sync_key("pg3");
        read(&mut view, NOW, change);
        answer(&mut view, [None, None]);
        assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
    }
}

#[test]
fn garbage_in_the_leader_key_is_deleted_by_the_leader_at_once_and_by_others_after_its_lease() {
    for session in [0, 1] {
        let mut view = running(primary());
        read(&mut view, NOW, |keys| keys.leader = Some(LeaderKey { name: "x".into(), session, created: 7 }));
        assert_eq!(first(&view), Write::DropLeader { created: 7 }.into());
        assert!(matches!(permit(&view), Permit::Until(term) if term.quit > NOW));
    }
    for (at, expected) in [(NOW, vec![]), (EARLIER, vec![Write::DropLeader { created: 7 }.into()])] {
        let mut view = running(replica());
        read(&mut view, at, |keys| keys.leader = Some(LeaderKey { name: "x".into(), session: 0, created: 7 }));
        assert_eq!(wanted(&view), expected);
    }
}
