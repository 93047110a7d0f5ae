//! Hosts and zones on real servers.

use serde_json::{Value, json};

use crate::support::Sandbox;

/// Deploys a lab with these nodes and parts.
pub(super) fn deployed(nodes: &str, parts: &str) -> Sandbox {
    deployed_with("", nodes, parts)
}

/// `dynamic` has further settings of the cluster.
pub(super) fn deployed_with(dynamic: &str, nodes: &str, parts: &str) -> Sandbox {
    let sandbox = Sandbox::new();
    let patroni = format!("{{bootstrap: {{dcs: {{ttl: 20, loop_wait: 2, retry_timeout: 5, {dynamic}}}}}}}");
    let defaults =
        format!("{{postgres: {{patroni: {patroni}}}, haproxy: {{settings: {{inter: 1s, timeout_check: 2s}}}}}}");
    let lab = format!(
        "lab: labrun/v1\nname: x\ntitle: X\ntopology: {{preset: ha, defaults: {defaults}, nodes: {{{nodes}}}}}\nparts: [{parts}]\n"
    );
    std::fs::write(sandbox.dir().join("lab.yaml"), lab).unwrap();
    sandbox.labrun(&["deploy", "."]).ends(0);
    sandbox
}

pub(super) fn survival(options: &str) -> String {
    format!("{{id: losses, checks: [{{use: survival, with: {{{options}}}}}]}}")
}

pub(super) fn read(sandbox: &Sandbox, file: &str) -> String {
    std::fs::read_to_string(sandbox.output.join("x/runs/latest").join(file)).unwrap()
}

/// Verifies the lab, and returns the result of its step `survival`. The terminal and the report must have all `phrases`.
#[track_caller]
pub(super) fn verified(sandbox: &Sandbox, code: i32, phrases: &[&str]) -> Value {
    let out = sandbox.labrun(&["verify"]).ends(code).out;
    sandbox.labrun(&["report"]).ends(0);
    for text in [out, read(sandbox, "report.en.md").replace('\\', "")] {
        for phrase in phrases {
            // The report begins each sentence with a capital letter.
            assert!(text.to_lowercase().contains(&phrase.to_lowercase()), "{phrase}: {text}");
        }
    }

    let run: Value = serde_json::from_str(&read(sandbox, "run.json")).unwrap();
    let mut facts = run["facts"].as_array().unwrap().iter();
    facts.find(|fact| fact["value"].get("cases").is_some()).unwrap()["value"].clone()
}

pub(super) fn edit(file: &std::path::Path, from: &str, to: &str) {
    let text = std::fs::read_to_string(file).unwrap();
    assert!(text.contains(from), "{from}: {text}");
    std::fs::write(file, text.replace(from, to)).unwrap();
}

pub(super) const TWO_HOSTS: &str =
    "store: {kind: etcd}, pg1: {kind: postgres, host: a}, pg2: {kind: postgres, host: b}";

#[test]
#[ignore = "slow"]
fn the_starting_lab_with_three_hosts_passes() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["init", "x", "--from", "three-hosts"]).ends(0);
    sandbox.labrun(&["deploy", "./x", "--no-publish"]).ends(0);

    let result = verified(&sandbox, 0, &["went on"]);
    let cases = result["cases"].as_array().unwrap();
    assert_eq!(cases.len(), 18);
    for case in cases {
        let nodes = case["nodes"].as_array().unwrap();
        assert!(nodes.contains(&case["leader"]) || nodes.contains(&case["sync_standbys"][0]), "{case}");
    }
    assert!(!read(&sandbox, "report.en.md").contains("of this run has tested"));
}

#[test]
#[ignore = "slow"]
fn the_fast_starting_lab_gets_a_page_for_a_decision() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["init", "x", "--from", "fast-hosts"]).ends(0);
    // Tests run on a busy computer.
    edit(&sandbox.dir().join("x/lab.yaml"), "max_outage: 8s", "only: [m1]\n          max_outage: 60s");
    sandbox.labrun(&["deploy", "./x", "--no-publish"]).ends(0);
    verified(&sandbox, 0, &["clients need a list of addresses (lb-1, lb-2)", "clients need a time limit"]);

    let report = read(&sandbox, "report.en.md");
    let (first_screen, _) = report.split_once("### Each loss").unwrap();
    for phrase in
        ["| Worst outage | ≤ 60", "✓ met", "**Single points of failure:** none among m1", "managed by labrun-agent"]
    {
        assert!(first_screen.contains(phrase), "{phrase}: {first_screen}");
    }
    for phrase in ["points:", "**Task.**", "Dockerfile"] {
        assert!(!report.contains(phrase), "{phrase}: {report}");
    }
}

#[test]
#[ignore = "slow"]
fn the_table_has_each_loss_in_its_worst_case() {
    // pg3 starts last, so it is not the synchronous standby at first.
    let nodes = format!("{TWO_HOSTS}, pg3: {{kind: postgres, host: a, needs: [pg2]}}");
    let sandbox = deployed(&nodes, &survival("tolerate: [store], only: [store, a], faults: [kill]"));

    let phrases = [
        "only etcd server is lost",
        "standby is lost with the leader",
        "stopped writes: a",
        "`only: [store, a]`: the loss of b",
    ];
    let result = verified(&sandbox, 1, &phrases);
    assert_eq!(result["fatal"], json!(["store", "a"]));
    assert_eq!(result["cases"].as_array().unwrap().len(), 2);
}

#[test]
#[ignore = "slow"]
fn a_loss_can_be_fatal_only_under_another_leader() {
    let nodes = format!(
        "{TWO_HOSTS}, q1: {{kind: pgbouncer, to: pg1}}, q2: {{kind: pgbouncer, to: pg2}}, \
         lb: {{kind: haproxy, settings: {{servers: [{{node: q1}}, {{node: q2}}]}}}}"
    );
    let sandbox = deployed(&nodes, &survival("only: [q2]"));
    let result = verified(&sandbox, 1, &["kill, leader pg2", "clients reach it only through q2"]);
    assert_eq!(result["cases"].as_array().unwrap().len(), 1, "the suspect case comes first");
}

#[test]
#[ignore = "slow"]
fn a_standby_that_commits_wait_for_by_name_is_fatal() {
    let parts = format!("{{id: ready, checks: [{{use: cluster-ready}}]}}, {}", survival("only: [b]"));
    let nodes =
        TWO_HOSTS.replace("host: a", "host: a, patroni: {postgresql: {parameters: {synchronous_standby_names: pg2}}}");
    let sandbox = deployed_with("synchronous_mode: 'false'", &nodes, &parts);
    verified(&sandbox, 1, &["stopped writes: b", "commits on pg1 wait", "`tolerate: [b]`"]);
    assert!(read(&sandbox, "report.en.md").contains("**pg2** is synchronous through"));
}

#[test]
#[ignore = "slow"]
fn a_partition_reveals_lost_writes_and_missed_targets() {
    let nodes = format!("{TWO_HOSTS}, lb: {{kind: haproxy, ports: {{read: replica}}}}");
    let options = "only: [a], faults: [isolate], max_outage: 10s, max_lost_writes: 0, tolerate_reads: [a]";
    let sandbox = deployed_with("synchronous_mode: false", &nodes, &survival(options));
    let phrases = [
        "in the case of host a (isolate, leader pg1)",
        "set `synchronous_mode: true`",
        "the longest phase was waiting for",
        "`takeover_asynchronous: true`",
        "reads through lb:read stopped: no remaining node passes",
    ];
    verified(&sandbox, 1, &phrases);
    assert!(read(&sandbox, "report.en.md").contains("Worst outage"));

    let again = sandbox.labrun(&["recheck", "--json"]).ends(1).json();
    assert_eq!([&again[0]["check"]["verdict"], &again[1]["check"]["verdict"]], ["fail", "pass"]);
}

#[test]
#[ignore = "slow"]
fn a_cluster_that_works_only_inside_the_partition_has_not_survived() {
    let nodes = TWO_HOSTS.replace("kind: etcd", "kind: etcd, host: a");
    let sandbox = deployed_with("synchronous_mode: false", &nodes, &survival("only: [a], faults: [isolate]"));
    verified(&sandbox, 1, &["stopped writes: a", "the only etcd server is lost"]);
}

#[test]
#[ignore = "slow"]
fn a_node_that_cannot_rejoin_gives_every_row_its_reason() {
    let dynamic = "synchronous_mode: false, postgresql: {parameters: {full_page_writes: 'off'}}";
    let sandbox = deployed_with(dynamic, TWO_HOSTS, &survival("only: [a], faults: [isolate]"));
    verified(&sandbox, 1, &["must be enabled in the source server", "not ready after the case of host a"]);
}

#[test]
#[ignore = "slow"]
fn by_default_lost_writes_fail_and_a_node_that_has_diverged_gets_its_remedy() {
    let dynamic = "synchronous_mode: false, postgresql: {use_pg_rewind: false}";
    let sandbox = deployed_with(dynamic, TWO_HOSTS, &survival("only: [a], faults: [isolate]"));
    let phrases = [
        "acknowledged writes were lost",
        "to accept this risk: `max_lost_writes:",
        "pg1 has diverged",
        "whichever of `use_pg_rewind`",
    ];
    verified(&sandbox, 1, &phrases);
}

#[test]
#[ignore = "slow"]
fn clients_can_enter_through_haproxy_in_front_of_poolers() {
    let nodes = format!(
        "{TWO_HOSTS}, lb: {{kind: haproxy}}, q1: {{kind: pgbouncer}}, q2: {{kind: pgbouncer}}, \
         front: {{kind: haproxy, settings: {{check: tcp, servers: [{{node: q1}}, {{node: q2}}]}}}}"
    );
    let parts =
        format!("{{id: routing, checks: [{{use: routing}}]}}, {}", survival("only: [front], tolerate: [front]"));
    verified(&deployed(&nodes, &parts), 0, &["no entry point is left without front"]);
}

#[test]
#[ignore = "slow"]
fn a_fault_takes_a_list_a_host_or_a_zone() {
    let nodes = "store: {kind: etcd, host: a, zone: east}, pg1: {kind: postgres, host: a}, pg2: {kind: postgres, zone: east}, \
                 pg3: {kind: postgres}";
    let steps = json!([
        {"fault": {"do": "isolate", "on": "zone:leader"}, "expect": ["nodes == ['pg1', 'store', 'pg2']", "role == 'leader'"]},
        {"exec": {"on": "pg1", "argv": ["pg_isready", "-h", "{{ nodes.pg2.address }}"]}, "expect": ["code == 0"]},
        {"exec": {"on": "pg1", "argv": ["pg_isready", "-h", "{{ nodes.pg3.address }}"]}, "expect": ["code == 2"]},
        {"fault": {"do": "heal", "on": "zone:east"}},
        {"fault": {"do": "pause", "on": ["pg3", "host:pg2", "pg2"]}, "expect": ["nodes == ['pg3', 'pg2']"]},
    ]);
    let sandbox = deployed(nodes, &json!({"id": "faults", "title": "Faults", "steps": steps}).to_string());
    sandbox.labrun(&["verify"]).ends(0);
    for command in ["kill", "start"] {
        assert_eq!(
            sandbox.labrun(&[command, "host:leader", "--json"]).ends(0).json()["nodes"],
            json!(["store", "pg1"])
        );
    }
}
