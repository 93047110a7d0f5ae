use serde_json::json;

use super::*;
use crate::outage::testing::{outage, timing};
use crate::run::Outage;
use labrun_lab::model::Lang;
use labrun_lab::text;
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
    assert_eq!(after(|c| c.mode = ReplicationMode::Manual), "manual-synchronous");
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

fn english(outage: &Outage, direct: Option<&Outage>, timing: &Timing) -> String {
    explanations(outage, direct, timing).iter().map(|text| text.get(Lang::En)).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_wait_for_the_lease_is_shortened_by_valid_settings() {
    for key in ["lock_free", "lock_taken"] {
        let found = explanations(&of("kill", 28_000, &[(key, 27_000)]), None, &timing());
        let (en, ru) = (found[0].get(Lang::En), found[0].get(Lang::Ru));
        assert!(en.contains("ttl: 20, loop_wait: 10, retry_timeout: 5 would save about 10 s"), "{en}");
        assert!(ru.contains("примерно на 10 с,"), "{ru}");
    }
    let least = Timing { ttl_ms: 20_000, retry_timeout_ms: 5_000, ..timing() };
    assert!(english(&of("kill", 18_000, &[("lock_free", 17_000)]), None, &least).ends_with("no ttl below 20 s."));
}

#[test]
fn no_saving_is_promised_if_the_leader_served_for_a_part_of_its_lease() {
    let cut_off = Outage { gap: (19_400, 28_000), gap_ms: 8_600, ..of("isolate", 28_000, &[("lock_free", 27_000)]) };
    let text = english(&cut_off, None, &timing());
    assert!(text.starts_with("Writes continued for 18.4 s") && !text.contains("would save"), "{text}");
}

#[test]
fn a_saving_never_exceeds_the_outage() {
    let text = english(&of("kill", 9_600, &[("lock_free", 27_000)]), None, &timing());
    assert!(!text.contains("about 10 s"), "{text}");
}

#[test]
fn nothing_is_promised_that_the_observations_do_not_show() {
    let kill = of("kill", 28_000, &[("lock_free", 27_000)]);
    assert_eq!(english(&kill, None, &Timing { assumed: vec!["ttl".to_owned()], ..timing() }), "");
    let text = |outage: Outage| english(&outage, None, &timing());
    assert_eq!(text(Outage { closed: false, ..kill }), "");
    assert_eq!(text(of("kill", 6_000, &[("lock_free", 5_000)])), "", "too early for the lease");
    assert_eq!(text(of("stop", 28_000, &[("lock_taken", 27_000)])), "", "two phases in one");
    assert_eq!(text(of("crash", 9_000, &[("detected", 1_100)])), "");
}

#[test]
fn an_entry_point_has_its_observed_cause_and_its_delay() {
    let causes = [("first_ack".to_owned(), text!("", "reduce server_login_retry"))].into();
    let entry = Outage { causes, ..of("restart", 16_300, &[]) };
    let text = |direct_end| english(&entry, Some(&of("restart", direct_end, &[])), &timing());
    assert_eq!(
        text(4_600),
        "Reduce server_login_retry. Direct connections could write 11.7 s earlier, so the entry point added this time."
    );
    assert_eq!(text(16_000), "Reduce server_login_retry.");
}
