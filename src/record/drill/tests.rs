use serde_json::json;

use super::*;
use crate::outage::testing::{outage, timing};
use crate::run::Outage;
use labrun_lab::model::Lang;
use labrun_topology::Timing;

fn safe() -> ClusterFacts {
    let member = |name: &str, role: &str| MemberFacts {
        name: name.to_owned(),
        role: role.to_owned(),
        tags: Value::Null,
        version: Some("4.1.0".to_owned()),
    };
    ClusterFacts {
        mode: ReplicationMode::Synchronous,
        config: json!({"synchronous_mode_strict": true, "failsafe_mode": "on", "postgresql": {"use_pg_rewind": true}}),
        members: vec![member("a", "leader"), member("b", "sync_standby"), member("c", "replica")],
        store: Some(StoreFacts { kind: "etcd".to_owned(), servers: 3 }),
        watchdog: Some("required".to_owned()),
        data_checksums: Some(true),
        entries: vec![EntryFacts { name: "db".to_owned(), ..EntryFacts::default() }],
        ..ClusterFacts::default()
    }
}

/// The risks after a change; unknown ones end with a question mark.
fn after(change: impl Fn(&mut ClusterFacts)) -> String {
    let mut cluster = safe();
    change(&mut cluster);
    let name = |risk: Risk| format!("{}{}", risk.id, if risk.is_known { "" } else { "?" });
    risks(&cluster).into_iter().map(name).collect::<Vec<_>>().join(" ")
}

fn store(kind: &str, servers: usize) -> Option<StoreFacts> {
    Some(StoreFacts { kind: kind.to_owned(), servers })
}

#[test]
fn each_risk_follows_from_its_setting() {
    assert_eq!(after(|_| ()), "");
    assert_eq!(after(|c| c.mode = ReplicationMode::Asynchronous), "asynchronous");
    assert_eq!(after(|c| c.config["synchronous_mode_strict"] = json!(false)), "not-strict");
    for value in [json!("local"), json!("off"), json!(false)] {
        let change = |c: &mut ClusterFacts| c.config["postgresql"]["parameters"] = json!({"synchronous_commit": value});
        assert_eq!(after(change), "commit-does-not-wait");
    }
    assert_eq!(after(|c| c.entries[0].reached_replica = true), "entry-reaches-replica");
    assert_eq!(after(|c| c.watchdog = Some("off".to_owned())), "no-fencing");
    assert_eq!(after(|c| c.store = store("etcd", 1)), "single-store");
    assert_eq!(after(|c| c.store = store("etcd", 2)), "single-store");
    assert_eq!(after(|c| c.config["failsafe_mode"] = Value::Null), "no-failsafe");
    assert_eq!(after(|c| c.config["postgresql"] = json!({})), "no-rewind");
    assert_eq!(after(|c| (c.data_checksums, c.wal_log_hints) = (Some(false), Some(false))), "no-rewind");
    assert_eq!(after(|c| c.members[2].tags = json!({"nofailover": true})), "one-candidate");
    assert_eq!(after(|c| c.members[2].tags = json!({"failover_priority": 0})), "one-candidate");
    assert_eq!(after(|c| c.members[2].version = Some("3.3.2".to_owned())), "mixed-versions");
}

#[test]
fn early_takeovers_add_a_risk_only_in_asynchronous_mode() {
    let with = |mode: ReplicationMode, seconds: f64, is_asynchronous: bool| {
        after(|c| {
            c.mode = mode;
            (c.config["takeover_after"], c.config["takeover_asynchronous"]) = (json!(seconds), json!(is_asynchronous));
        })
    };
    assert_eq!(with(ReplicationMode::Asynchronous, 1.5, true), "asynchronous asynchronous-takeover");
    assert_eq!(with(ReplicationMode::Asynchronous, 1.5, false), "asynchronous");
    assert_eq!(with(ReplicationMode::Asynchronous, 0.0, true), "asynchronous");
    assert_eq!(with(ReplicationMode::Quorum, 1.5, true), "");
}

#[test]
fn a_late_early_takeover_is_not_mistaken_for_the_end_of_the_lease() {
    let kill = of("kill", 11_500, &[("lock_taken", 11_000)]);
    let mut short = Timing { ttl_ms: 20_000, retry_timeout_ms: 5_000, ..timing() };
    assert!(remedy(&kill, None, &short).is_some());
    short.other.insert("takeover_after".to_owned(), "10".to_owned());
    assert_eq!(remedy(&kill, None, &short), None);
}

#[test]
fn what_was_not_seen_is_unknown_and_comes_last() {
    assert_eq!(after(|c| c.watchdog = Some("automatic".to_owned())), "no-fencing?");
    assert_eq!(after(|c| c.store = None), "single-store?");
    assert_eq!(after(|c| c.store = store("consul", 1)), "single-store?");
    assert_eq!(after(|c| c.data_checksums = Some(false)), "no-rewind?");
    assert_eq!(after(|c| c.config = Value::Null), "no-rewind?");
    assert_eq!(after(|c| (c.watchdog, c.store) = (None, store("etcd", 1))), "single-store no-fencing?");
}

#[test]
fn settings_that_can_contain_secrets_are_not_kept() {
    let config =
        json!({"ttl": 30, "postgresql": {"use_pg_rewind": true, "parameters": {"archive_command": "KEY=x a"}}});
    assert_eq!(ClusterFacts::used_config(&config), json!({"ttl": 30, "postgresql": {"use_pg_rewind": true}}));
}

fn of(fault: &str, end: u64, marks: &[(&str, u64)]) -> Outage {
    Outage { fault: fault.to_owned(), ..outage((1_000, end), Some(1_000), marks) }
}

#[test]
fn a_wait_for_the_lease_is_shortened_by_valid_settings() {
    for key in ["lock_free", "lock_taken"] {
        let found = remedy(&of("kill", 28_000, &[(key, 27_000)]), None, &timing()).unwrap();
        assert_eq!(found.saves_ms, Some(10_000));
        let (en, ru) = (found.text.get(Lang::En), found.text.get(Lang::Ru));
        assert!(en.contains("ttl: 20, loop_wait: 10, retry_timeout: 5 would save about 10 s"), "{en}");
        assert!(ru.contains("примерно на 10 с,"), "{ru}");
    }
    let least = Timing { ttl_ms: 20_000, retry_timeout_ms: 5_000, ..timing() };
    assert_eq!(remedy(&of("kill", 18_000, &[("lock_free", 17_000)]), None, &least).unwrap().saves_ms, None);
}

#[test]
fn nothing_is_promised_that_the_observations_do_not_show() {
    let kill = of("kill", 28_000, &[("lock_free", 27_000)]);
    assert_eq!(remedy(&kill, None, &Timing { assumed: vec!["ttl".to_owned()], ..timing() }), None);
    assert_eq!(remedy(&Outage { closed: false, ..kill }, None, &timing()), None);
    assert_eq!(remedy(&of("kill", 6_000, &[("lock_free", 5_000)]), None, &timing()), None, "too early for the lease");
    assert_eq!(remedy(&of("stop", 28_000, &[("lock_taken", 27_000)]), None, &timing()), None, "two phases in one");
}

#[test]
fn an_entry_point_is_compared_with_direct_connections() {
    let until = |end| of("switchover", end, &[("lock_taken", 2_000), ("promoted", 2_500)]);
    let saves = |direct: Option<Outage>| remedy(&until(9_000), direct.as_ref(), &timing())?.saves_ms;
    assert_eq!([Some(until(3_000)), Some(until(8_900)), None].map(saves), [Some(6_000), None, None]);
}

#[test]
fn a_crash_without_a_failover_has_no_estimate() {
    let found = remedy(&of("crash", 9_000, &[("detected", 1_100)]), None, &timing()).unwrap();
    assert!(found.saves_ms.is_none() && found.text.get(Lang::En).contains("primary_start_timeout"));
}
