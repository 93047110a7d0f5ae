//! The store is restored from a backup, or the versions of its keys begin again.

use super::*;

/// The store has the keys of the time when `leader` led.
fn restore(view: &mut View, at: Moment, leader: &str, session: i64, standby: &str) {
    read(view, at, |keys| {
        keys.leader = Some(LeaderKey { name: leader.into(), session, created: 3 });
        keys.sync = Some(Versioned { value: Sync::new(leader, [standby.into()]), version: 4 });
        keys.status.as_mut().unwrap().version = 4;
    });
}

#[test]
fn a_leader_key_from_a_backup_does_not_make_a_standby_the_primary() {
    for session in [1, 99] {
        let mut view = running(replica());
        restore(&mut view, NOW, "pg1", session, "pg2");
        assert_eq!(wanted(&view), [Write::DropLeader { created: 3 }.into()]);
        read(&mut view, NOW, |keys| keys.leader = None);
        assert_eq!(wanted(&view), []);
    }
}

#[test]
fn a_member_key_from_a_backup_does_not_end_a_promise_of_failsafe_mode() {
    let mut view = running(replica());
    view.settings.failsafe_mode = true;
    restore(&mut view, EARLIER, "pg3", 3, "pg1");
    read(&mut view, EARLIER, |keys| keys.leader = None);
    let api_url = "http://127.0.1.2:8008/patroni".into();
    let leader = failsafe::Call { name: "pg2".into(), api_url, ..failsafe::Call::default() };
    view.learn_promise(failsafe::FailsafePromise { at: Moment(NOW.0 - 1000), leader });

    answer(&mut view, [None, Some((1, POSITION))]);
    assert_eq!(view.dcs.cluster.as_ref().unwrap().members["pg2"].data.role, "replica");
    assert!(failsafe::is_active(&view, NOW));
    assert!(!wanted(&view).iter().any(|action| matches!(action, Action::Write(Write::Sync { .. }))));
}

#[test]
fn a_primary_does_not_rely_on_the_standbys_in_a_restored_sync_key() {
    let mut view = running(primary());
    restore(&mut view, NOW, "pg1", 1, "pg2");
    assert_eq!(first(&view), names("pg1", Some(4)));
}

#[test]
fn a_standby_trusts_the_keys_again_when_a_leader_maintains_them() {
    let mut view = running(replica());
    restore(&mut view, NOW, "pg2", 2, "pg3");
    let mut idle = view.clone();
    restore(&mut view, NOW, "pg2", 2, "pg3");
    assert!(view.facts.loss.sync.is_some());
    read(&mut view, NOW, |keys| {
        keys.sync.as_mut().unwrap().value = Sync::new("pg2", ["pg3".into()]);
        keys.status.as_mut().unwrap().version += 1;
    });
    restore(&mut idle, NOW + TTL * 3, "pg2", 2, "pg3");
    assert!(view.facts.loss.is_intact() && idle.facts.loss.is_intact());
}

#[test]
fn a_leader_key_from_a_backup_is_not_used_while_it_cannot_be_deleted() {
    for session in [1, 99] {
        let mut view = running(replica());
        view.settings.sync_mode = SyncMode::Off;
        restore(&mut view, Moment(NOW.0 - 90_000), "pg1", session, "pg2");
        reject(&mut view, &Write::DropLeader { created: 3 }, NOW);
        read(&mut view, NOW, |_| {});
        assert_eq!(wanted(&view), []);
        view.stopping = true;
        assert!(matches!(first(&view), Action::Run(Job::Stop { .. })));
    }
}

#[test]
fn the_keys_of_a_backup_do_not_become_valid_while_the_store_is_unavailable() {
    let mut view = running(replica());
    restore(&mut view, NOW, "pg2", 2, "pg3");
    view.dcs.reachable = false;
    restore(&mut view, NOW + TTL * 3, "pg2", 2, "pg3");
    assert!(view.facts.loss.sync.is_some());
}

#[test]
fn a_request_for_the_lease_does_not_confirm_a_restored_sync_key() {
    let mut view = running(primary());
    restore(&mut view, NOW, "pg1", 99, "pg2");
    view.dcs.former_sessions.push(99);
    view.dcs.former_until = NOW + TTL;
    reject(&mut view, &Write::Sync { sync: Sync::new("pg1", []), version: Some(4) }, NOW);
    assert!(!wanted(&view).iter().any(|action| matches!(action, Action::Write(Write::ReclaimLeader { .. }))));
    assert_eq!(decide(&view, NOW + Duration::from_secs(1)).actions[0], names("pg1", Some(4)));
}

#[test]
fn what_was_agreed_for_a_takeover_does_not_return_with_the_version_of_a_deleted_sync_key() {
    let mut view = running(primary());
    view.settings.takeover_after = Some(Duration::from_secs(2));
    view.facts.succession.limit =
        Some(takeover::Limit::new(takeover::Versions { sync: 9, config: 0 }, [("pg2", true)], EARLIER));
    view.facts.takeover_begun = Some(takeover::Versions { sync: 8, config: 0 });
    let key = view.dcs.cluster.clone().unwrap().sync;
    read(&mut view, EARLIER, |keys| keys.sync = None);
    read(&mut view, NOW, |keys| keys.sync = key);
    assert_eq!((guard(&view, NOW), view.facts.takeover_begun), (None, None));
}

#[test]
fn a_promise_for_a_version_that_the_store_has_not_reached_is_forgotten() {
    let mut view = running(replica());
    let request = takeover::Request {
        leader: "pg2".into(),
        sync: 11,
        config: 0,
        binding: true,
        others: Vec::new(),
        origin: None,
    };
    view.facts.takeover_promise = Some(takeover::Promise { at: EARLIER, request });
    let mut without_config = view.clone();
    read(&mut view, NOW, |keys| keys.sync.as_mut().unwrap().version = 10);
    assert_eq!(view.facts.takeover_promise, None);
    read(&mut without_config, NOW, |keys| (keys.sync.as_mut().unwrap().version, keys.config) = (11, None));
    assert_eq!(without_config.facts.takeover_promise, None);
}

#[test]
fn the_leader_frees_itself_before_it_creates_the_config_key_again() {
    let mut view = running(primary());
    view.settings.takeover_after = Some(Duration::from_secs(2));
    read(&mut view, NOW, |keys| keys.config = None);
    let sync = Write::Sync { sync: Sync::new("pg1", ["pg2".into()]), version: Some(9) };
    let config = |view: &View| wanted(view).iter().position(|it| matches!(it, Action::Write(Write::Config { .. })));
    assert_eq!((first(&view), config(&view)), (sync.clone().into(), Some(1)));
    reject(&mut view, &sync, NOW);
    assert_eq!(config(&view), None);
}

#[test]
fn a_leader_reads_the_keys_again_before_it_frees_itself_from_its_successor() {
    let mut view = running(primary());
    view.facts.succession.limit =
        Some(takeover::Limit::new(takeover::Versions { sync: 9, config: 0 }, [("pg2", true)], EARLIER));
    assert!(takeover::release(&view, NOW).is_some());
    view.dcs.reachable = false;
    assert_eq!(takeover::release(&view, NOW), None);
}

#[test]
fn nobody_follows_a_former_leader_because_of_its_restored_key() {
    let mut view = running(replica());
    restore(&mut view, NOW, "pg3", 2, "pg1");
    assert_eq!(wanted(&view), []);
    read(&mut view, NOW, |keys| keys.status.as_mut().unwrap().version += 1);
    assert!(matches!(first(&view), Action::Chore(Chore::Follow(_))), "it does lead");
}

#[test]
fn a_former_leader_does_not_elect_itself_against_a_stored_key_that_may_be_newer() {
    let mut view = running(replica());
    read(&mut view, EARLIER, |keys| keys.sync.as_mut().unwrap().value = Sync::new("pg1", ["pg2".into()]));
    restore(&mut view, EARLIER, "pg2", 2, "pg3");
    read(&mut view, NOW, |keys| {
        (keys.leader, keys.status.as_mut().unwrap().version) = (None, 5);
        keys.sync.as_mut().unwrap().value = Sync::new("pg2", ["pg3".into()]);
        keys.members.retain(|name, _| name == "pg1");
    });
    for answers in [[None, None], [Some((9, 1)), None]] {
        answer(&mut view, answers);
        assert!(decide(&view, NOW).status.contains("no member is known to have all"));
    }
    answer(&mut view, [Some((1, 1)), None]);
    assert_eq!(first(&view), names("pg1", Some(4)));
}

#[test]
fn a_leader_whose_primary_has_stopped_still_corrects_a_restored_sync_key() {
    let mut view = running(primary());
    restore(&mut view, NOW, "pg1", 1, "pg3");
    read(&mut view, NOW, |keys| keys.status.as_mut().unwrap().version += 1);
    view.learn_down();
    assert_eq!(first(&view), names("pg1", Some(4)));
}

#[test]
fn a_running_primary_first_ends_a_bootstrap_in_an_emptied_store() {
    let mut view = running(primary());
    empty(&mut view, NOW, &[]);
    read(&mut view, NOW, |keys| {
        keys.initialize = Some(crate::cluster::Initialize { value: String::new(), created: 1, version: 0 });
    });
    assert_eq!(first(&view), Write::SetInitialize { system_identifier: SYSID, version: Some(0) }.into());
}

#[test]
fn keys_with_a_later_timeline_are_not_taken_for_a_backup() {
    let mut view = running(replica());
    read(&mut view, NOW, |keys| {
        keys.status.as_mut().unwrap().version = 4;
        keys.history = Some(Versioned { value: History::parse(br#"[[7, 100, "reason"]]"#), version: 0 });
    });
    assert!(view.facts.loss.status.is_none() && view.facts.loss.old_lease.is_some());
}

#[test]
fn a_standby_with_a_leader_key_from_a_backup_forms_no_takeover_group() {
    for (view, requests) in [(primary(), 2), (replica(), 0)] {
        let mut view = running(view);
        restore(&mut view, NOW, "pg1", 1, "pg2");
        view.settings.takeover_after = Some(Duration::from_secs(2));
        takeover::update_succession(&mut view, NOW);
        assert_eq!(takeover::begin_requests(&mut view, NOW).len(), requests);
    }
}

#[test]
fn a_deleted_sync_key_skips_the_version_of_a_write_that_may_still_arrive() {
    let mut view = running(primary());
    let delayed = Write::Sync { sync: Sync::new("pg1", ["pg2".into()]), version: Some(9) };
    view.learn_write_begins(&delayed);
    read(&mut view, NOW, |keys| keys.sync = None);
    assert_eq!(first(&view), Write::RecreateSync { sync: Sync::new("pg1", []), after: 9 }.into());
    view.learn_written(&delayed, None, NOW);
    assert_eq!(first(&view), names("pg1", None));
}

#[test]
fn a_failsafe_key_with_a_lower_version_is_lost_only_together_with_other_keys() {
    for (status, is_lost) in [(10, false), (4, true)] {
        let mut view = running(replica());
        let key = |version| Some(Versioned { value: [("pg2".into(), String::new())].into(), version });
        read(&mut view, NOW, |keys| keys.failsafe = key(2));
        read(&mut view, NOW, |keys| (keys.failsafe, keys.status.as_mut().unwrap().version) = (key(1), status));
        assert_eq!(view.facts.loss.failsafe.is_some(), is_lost);
    }
}

#[test]
fn a_backup_without_the_status_key_does_not_make_its_leader_a_primary() {
    for last_leader in [Some(LeaderKey { name: "pg2".into(), session: 2, created: 100 }), None] {
        let mut view = running(replica());
        read(&mut view, EARLIER, |keys| keys.leader = last_leader);

        read(&mut view, NOW, |keys| {
            keys.leader = Some(LeaderKey { name: "pg1".into(), session: 1, created: 50 });
            keys.status = None;
        });

        assert_eq!(first(&view), Write::DropLeader { created: 50 }.into());
    }
}

#[test]
fn a_backup_without_the_status_and_leader_keys_does_not_end_the_lease() {
    let mut view = running(replica());
    read(&mut view, NOW, |keys| (keys.leader, keys.status) = (None, None));
    assert!(decide(&view, NOW).status.contains("until the former leader's lease has ended"));
}

#[test]
fn a_backup_without_a_leader_key_does_not_end_the_lease_while_the_status_key_is_missing() {
    for backup_has_status in [false, true] {
        let mut view = running(replica());
        let status = view.dcs.cluster.clone().unwrap().status.filter(|_| backup_has_status);
        read(&mut view, EARLIER, |keys| keys.status = None);
        assert!(view.facts.loss.old_lease.is_none());

        read(&mut view, NOW, |keys| (keys.leader, keys.status) = (None, status));

        assert!(decide(&view, NOW).status.contains("until the former leader's lease has ended"));
    }
}

#[test]
fn a_standby_that_wins_without_the_status_key_creates_it_so_that_its_release_is_no_restore() {
    let mut winner = replica();
    winner.dcs.cluster.as_mut().unwrap().status = None;
    lead_by(&mut winner, "pg1");
    let created = Write::Status { status: crate::cluster::Status::default(), version: None };
    assert!(decide(&winner, NOW).actions.contains(&created.into()));

    let mut other = replica();
    other.dcs.cluster.as_mut().unwrap().status = None;
    assert!(!decide(&other, NOW).actions.iter().any(|action| matches!(action, Action::Write(Write::Status { .. }))));
    read(&mut other, EARLIER, |keys| keys.status = Some(Versioned { value: Default::default(), version: 0 }));
    read(&mut other, NOW, |keys| keys.leader = None);
    assert!(other.facts.loss.old_lease.is_none());
}
