//! What a verdict of `survival` holds for, what must not make it fail, and how long a case waits.

use serde_json::json;

use super::survival::{TWO_HOSTS, deployed, deployed_with, edit, read, survival, verified};
use crate::support::Sandbox;

/// Applies a remedy to the running lab.
fn repair(sandbox: &Sandbox, from: &str, to: &str) {
    edit(&sandbox.dir().join("lab.yaml"), from, to);
    sandbox.labrun(&["deploy", "."]).ends(0);
}

#[test]
#[ignore = "slow"]
fn an_open_session_that_hangs_misses_the_target() {
    let nodes = format!("{TWO_HOSTS}, lb: {{kind: haproxy, settings: {{shutdown_sessions: false}}}}");
    let sandbox = deployed(&nodes, &survival("only: [a], faults: [isolate], max_outage: 45s"));
    assert!(sandbox.labrun(&["validate", "."]).ends(0).all().contains("LR0148"));

    let result = verified(&sandbox, 1, &["keeps its session through lb could not write", "`shutdown_sessions: true`"]);
    assert_eq!(result["losses"][0]["session"]["resumed"], false);
    let again = sandbox.labrun(&["recheck", "--json"]).ends(1).json();
    assert!(again.as_array().unwrap().iter().any(|history| history["check"]["verdict"] == "fail"), "{again}");

    repair(&sandbox, "max_outage: 45s", "max_outage: 45s, client_timeout: 3s");
    verified(&sandbox, 0, &["the result holds for clients that give up after 3"]);
}

#[test]
#[ignore = "slow"]
fn a_target_for_lost_writes_is_tested_with_a_partition() {
    let sandbox =
        deployed_with("synchronous_mode: false", TWO_HOSTS, &survival("only: [a], faults: [kill], max_lost_writes: 0"));
    verified(&sandbox, 1, &["acknowledged writes were lost", "clients must find the leader among pg1, pg2"]);
}

#[test]
#[ignore = "slow"]
fn without_a_partition_such_a_target_is_not_proved() {
    let sandbox = Sandbox::new();
    let patroni = "{bootstrap: {dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5, synchronous_mode: false}}}";
    let topology = format!(
        "{{preset: ha, network: shared, defaults: {{postgres: {{patroni: {patroni}}}}}, nodes: {{{TWO_HOSTS}}}}}"
    );
    let part = survival("only: [a], max_lost_writes: 0");
    let lab = format!("lab: labrun/v1\nname: x\ntitle: X\ntopology: {topology}\nparts: [{part}]\n");
    std::fs::write(sandbox.dir().join("lab.yaml"), lab).unwrap();
    sandbox.labrun(&["deploy", "."]).ends(0);

    let out = sandbox.labrun(&["verify"]).out;
    assert!(out.contains("verdict: inconclusive") && out.contains("a kill proves nothing"), "{out}");
}

#[test]
#[ignore = "slow"]
fn writes_that_stop_under_another_leader_are_a_failure() {
    let rules = "pg_hba: [local all all trust, host all all all md5]";
    let nodes = TWO_HOSTS.replace("host: b", &format!("host: b, patroni: {{postgresql: {{{rules}}}}}"));
    let nodes = format!("{nodes}, lb1: {{kind: haproxy}}, lb2: {{kind: haproxy}}");
    let sandbox = deployed_with("synchronous_mode_strict: true", &nodes, &survival("only: [lb1], faults: [kill]"));
    let phrases =
        ["writes stopped without a loss", "while pg2 leads, no standby can connect", "labrun could not restore them"];
    verified(&sandbox, 1, &phrases);

    repair(&sandbox, "host all all all md5]", "host all all all md5, host replication all all md5]");
    verified(&sandbox, 0, &["went on"]);
}

#[test]
#[ignore = "slow"]
fn a_backup_server_is_blamed_only_for_what_happens_after_a_failover() {
    let lb = "lb: {kind: haproxy, settings: {check: tcp, servers: [{node: pg1}, {node: pg2, backup: true}]}}";
    let parts = format!("{{id: ready, checks: [{{use: cluster-ready}}]}}, {}", survival("only: [a], faults: [kill]"));
    let sandbox = deployed(&format!("{TWO_HOSTS}, {lb}"), &parts);

    let result = verified(&sandbox, 1, &["HAProxy sends some writes to pg1", "`check: http`"]);
    assert!(result["left_without_writes"].is_null(), "{result}");
    sandbox.labrun(&["sql", "--on", "proxy", "CREATE TABLE after_the_run ()"]).ends(0);
}

#[test]
#[ignore = "slow"]
fn readiness_and_routing_follow_a_balancer_through_poolers() {
    let pooler = "{kind: pgbouncer, to: pg1, route: store}";
    let front = "{kind: haproxy, settings: {check: tcp, servers: [{node: q1}, {node: q2}]}}";
    let parts = "{id: ready, checks: [{use: cluster-ready}]}, {id: routing, checks: [{use: routing}]}";
    let sandbox = deployed(&format!("{TWO_HOSTS}, q1: {pooler}, q2: {pooler}, front: {front}"), parts);

    let result = sandbox.labrun(&["verify"]).ends(0);
    assert!(!result.all().contains("LR0131"), "{}", result.all());
    sandbox.labrun(&["report"]).ends(0);
    assert!(read(&sandbox, "report.en.md").contains("`front` leads to **pg1**"));
}

const THREE_STORES: &str = "e1: {kind: etcd}, e2: {kind: etcd}, e3: {kind: etcd}";

#[test]
#[ignore = "slow"]
fn a_case_does_not_wait_for_a_lease_that_was_renewed() {
    let sandbox =
        deployed(&format!("{THREE_STORES}, pg1: {{kind: postgres}}"), &survival("only: [e1], faults: [kill]"));
    // The test would reach its time limit first.
    repair(&sandbox, "ttl: 20", "ttl: 3600");
    verified(&sandbox, 0, &["went on"]);
}

#[test]
#[ignore = "slow"]
fn a_case_waits_for_the_lease_of_a_standby_that_has_lost_the_store() {
    let only_e1 = "patroni: {etcd3: {hosts: ['e1:2379'], use_proxies: true}, tags: {nofailover: true}}";
    let nodes = format!("{THREE_STORES}, pg1: {{kind: postgres}}, pg2: {{kind: postgres, {only_e1}}}");
    let sandbox = deployed_with("synchronous_mode_strict: true", &nodes, &survival("only: [e1], faults: [kill]"));
    let out = sandbox.labrun(&["verify"]).all();

    let history = read(&sandbox, "history.jsonl");
    let time_of = |kind: &str| {
        let mut lines = history.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
        lines.find(|line| line["line"] == kind).unwrap()["at_us"].as_u64().unwrap()
    };
    assert!(time_of("halt") - time_of("fault") >= 20_000_000, "{out}");
}

#[test]
fn a_late_write_of_an_earlier_workload_counts_in_no_other() {
    let enough =
        |name: &str, path: &str| json!({"wait": {"until": {"too few": format!("workload.{name}.{path}.acked >= 3")}}});
    let start = |name: &str| json!({"workload": {"start": {"name": name, "paths": ["direct"]}}});
    let commands = |name: &str| {
        let commands = json!({
            "on": "pg1", "prepare": ["sh", "-c", ": > ids"], "list": ["cat", "ids"],
            "write": ["sh", "-c", "echo {{ id }} >> ids"],
        });
        json!({"workload": {"start": {"name": name, "commands": commands}}})
    };
    let stop = |name: &str| json!({"workload": {"stop": name}, "expect": ["verdict == 'pass'"]});
    let sent = "SELECT query FROM pg_stat_activity WHERE query LIKE 'INSERT INTO labrun_workload %'";
    let steps = json!([
        start("first"), enough("first", "direct"),
        {"sql": {"on": "leader", "run": sent}, "within": "10s", "expect": ["count == 1"], "capture": {"late": "first"}},
        stop("first"), start("second"), enough("second", "direct"),
        {"sql": {"on": "leader", "run": "{{ late }}"}, "expect": ["sqlstate == '23514'"]},
        stop("second"),
        commands("third"), enough("third", "commands"), stop("third"),
        commands("fourth"), enough("fourth", "commands"),
        {"exec": {"on": "pg1", "argv": ["sh", "-c", "echo 1 >> ids"]}},
        stop("fourth"),
    ]);
    let part = json!({"id": "late", "title": "Late", "steps": steps}).to_string();
    deployed("store: {kind: etcd}, pg1: {kind: postgres}", &part).labrun(&["verify"]).ends(0);
}
