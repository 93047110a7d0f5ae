//! Labs with several entry points, and with too few connections.

use crate::validate;

/// The findings about a lab with this HAProxy node, these dynamic settings and this step.
fn findings(haproxy: &str, dcs: &str, step: &str) -> Vec<String> {
    let lab = format!(
        "lab: labrun/v1
name: mine
title: Mine
lang: en
topology:
  defaults:
    postgres:
      patroni:
        scope: mine
        bootstrap: {{dcs: {{{dcs}}}}}
        postgresql:
          authentication:
            superuser: {{username: postgres, password: secret}}
            replication: {{username: replicator, password: secret}}
  nodes:
    zoo: {{kind: zookeeper}}
    a: {{kind: postgres}}
    b: {{kind: postgres}}
    entry: {{kind: haproxy, {haproxy}}}
parts:
  - {{id: first, title: First, checks: [{{use: mine}}]}}
"
    );
    let check = format!(
        "check: labrun/v1\nname: mine\ntitle: Mine\nproves: It works.\nsteps:\n  - {step}\n  - {{sql: {{on: a, run: SELECT 1}}, expect: [first == 1]}}\n"
    );
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::create_dir(dir.path().join("checks")).expect("a folder");
    std::fs::write(dir.path().join("lab.yaml"), lab).expect("written");
    std::fs::write(dir.path().join("checks/mine.yaml"), check).expect("written");
    let found = validate(&dir.path().display().to_string()).diagnostics;
    let shown = |finding: &crate::Diagnostic| {
        format!("{} {} ({})", finding.code, finding.message, finding.help.as_ref().map(crate::Text::en).unwrap_or(""))
    };
    found.iter().map(shown).collect()
}

const CLUSTER: &str = "cluster: {}";

fn about_haproxy(haproxy: &str) -> String {
    findings(haproxy, "", CLUSTER).join("\n")
}

fn about_step(step: &str) -> String {
    findings("ports: {read: replica, all: any}", "", step).join("\n")
}

#[test]
fn what_a_step_proves_needs_an_expectation_and_known_names() {
    let step = |more: &str| about_step(&format!("{{sql: {{on: a, run: SELECT 1}}, capture: {{one: first}}, {more}}}"));
    assert_eq!(step("expect: [first == 1], proves: 'It is {{ one }}.'"), "");
    assert!(step("expect: [first == 1], proves: 'It is {{ onne }}.'").contains("did you mean `one`?"));
    assert!(step("proves: It works.").contains("this step has no expectations"));
}

#[test]
fn an_entry_point_for_readers_needs_no_accepted_warning() {
    for right in [
        "ports: {sql: replica}",
        "ports: {read: replica, sync: sync_standby, all: any}, publish: {read: 5001, sql: 5000}",
        "settings: {route: store}, ports: {read: replica, slow: {route: checks, check: tcp}}",
        "ports: {report: {check_path: /replica?lag=1MB, servers: [{node: b}]}}",
    ] {
        assert_eq!(about_haproxy(right), "", "{right}");
    }
    assert!(about_haproxy("settings: {check_path: /replica}").contains("is written as `ports: {sql: replica}`"));
}

#[test]
fn mistakes_in_entry_points_are_reported() {
    for (wrong, expected) in [
        ("ports: {read: replicas}", "unknown value `replicas` (did you mean `replica`?"),
        ("ports: {stats: replica}", "`stats` cannot be the name of an entry point"),
        ("ports: {Read: replica}", "`Read` is not a valid name"),
        ("ports: {read: {check_path: \"/a b\"}}", "`/a b` is not a valid path"),
        ("settings: {route: etcd}", "unknown value `etcd`"),
        ("settings: {route: store}, ports: {odd: {check: tcp}}", "`odd` needs health checks that use the REST API"),
        ("settings: {route: store, servers: [{node: a, check: false}]}", "`sql` needs health checks"),
        ("ports: {read: {inter: soon}}", "`soon` is not a valid time for HAProxy"),
        ("ports: {read: replica}, publish: {reed: 5001}", "`entry` has no entry point `reed` (did you mean `read`?)"),
        (
            "ports: {read: replica}, publish: {sql: 5001, read: 5001}",
            "port 5001 is published by both entry.sql and entry.read",
        ),
        ("publish: {read: 0}", "0"),
    ] {
        let found = about_haproxy(wrong);
        assert!(found.contains(expected), "{wrong}: {found}");
    }
}

#[test]
fn steps_can_only_use_entry_points_that_exist() {
    let workload =
        |paths: &str, more: &str| about_step(&format!("workload: {{start: {{name: w, paths: [{paths}]{more}}}}}"));
    assert_eq!(about_step("sql: {on: 'proxy:read', run: SELECT 1}"), "");
    assert_eq!(about_step("sql: {on: 'entry:read', run: SELECT 1}"), "");
    assert_eq!(workload("proxy, 'proxy:read'", ", readers: 1"), "");
    let unknown = "LR0118 this lab has no entry point `proxy:reed` (did you mean `proxy:read`?)";
    assert_eq!(about_step("sql: {on: 'proxy:reed', run: SELECT 1}"), unknown);
    assert_eq!(workload("'proxy:reed'", ", readers: 1"), unknown);
    assert!(about_step("http: {on: 'proxy:read', path: /}").contains("is neither a role nor a node"));
    for path in ["'proxy:read'", "'proxy:all'"] {
        assert!(workload(path, "").contains("so this workload cannot write to it (add `readers: 1`"), "{path}");
    }
}

#[test]
fn too_few_connections_are_reported_with_the_number_that_is_needed() {
    let found = |connections: &str, clients: u32| {
        let dcs = format!("postgresql: {{parameters: {{{connections}}}}}");
        let step = format!("workload: {{start: {{name: w, paths: [proxy, direct], clients: {clients}}}}}");
        findings("", &dcs, &step).join("\n")
    };
    assert_eq!(found("max_connections: 30", 11), "", "22 clients, 3 connections of agents, 3 of labrun");
    assert_eq!(found("", 47), "");
    let words =
        "LR0135 PostgreSQL accepts 30 connections, but this lab needs 46 (clients of workloads open 40, the agents 3";
    assert!(found("max_connections: 30", 20).starts_with(words), "{}", found("max_connections: 30", 20));
    assert!(found("max_connections: '30'", 20).starts_with(words));
    assert!(found("", 50).starts_with("LR0135 PostgreSQL accepts 100 connections, but this lab needs 106"));
    let ignored = found("max_connections: 10", 1);
    assert!(
        ignored.starts_with("LR0135 `max_connections: 10` has no effect, because Patroni's minimum is 25"),
        "{ignored}"
    );
}

#[test]
fn mistakes_of_poolers_are_reported() {
    let about = |pooler: &str| about_haproxy(&format!("needs: [a]}}\n    pool: {{kind: pgbouncer, {pooler}"));
    for right in [
        "needs: [entry]",
        "to: a",
        "to: a, route: store",
        "route: store",
        "settings: {pool_mode: transaction, server_login_retry: 1}",
    ] {
        assert_eq!(about(right), "", "{right}");
    }
    for (wrong, expected) in [
        ("to: 'proxy:reed'", "`pool` cannot connect to `proxy:reed`"),
        ("settings: {server_reset_query: \"a\\nb\"}", "`server_reset_query` must be a single line"),
        ("settings: {pool_mode: transactions}", "unknown value `transactions`"),
    ] {
        let found = about(wrong);
        assert!(found.contains(expected), "{wrong}: {found}");
    }
    let to_standbys =
        about_haproxy("ports: {read: replica}}\n    pool: {kind: pgbouncer, to: 'proxy:read', route: store");
    assert!(to_standbys.contains("`proxy:read` leads to other nodes"), "{to_standbys}");
    let unknown = about_step("workload: {start: {name: w, paths: ['pooler:a']}}");
    assert!(unknown.contains("no PgBouncer node `a`"), "{unknown}");
    let without_pooler = about_step("sql: {on: 'pooler:admin', run: SHOW POOLS}");
    assert!(without_pooler.contains("needs a node of kind `pgbouncer`"), "{without_pooler}");
}

#[test]
fn a_role_can_belong_to_another_cluster() {
    let second = "ports: {}}\n    c: {kind: postgres, patroni: {scope: second}";
    let about = |step: &str| findings(second, "", step).join("\n");
    for right in [
        "sql: {on: standby_leader@second, run: SELECT 1}",
        "sql: {on: leader@mine, run: SELECT 1}",
        "cluster: {of: second}",
        "dcs: {get: leader, of: second}",
        "fault: {do: stop, on: all@second}",
    ] {
        assert_eq!(about(right), "", "{right}");
    }
    for (wrong, expected) in [
        ("sql: {on: leader@secnd, run: SELECT 1}", "this lab has no cluster `secnd` (did you mean `second`?)"),
        ("cluster: {of: other}", "this lab has no cluster `other` (a cluster is the `scope` of its nodes"),
        ("sql: {on: proxy@second, run: SELECT 1}", "`proxy` is not a role in a cluster"),
        ("sql: {on: all@second, run: SELECT 1}", "`all` is not a role in a cluster"),
        ("operate: {do: restart, on: all@second}", "`restart` is a request to the agent of one node"),
    ] {
        assert!(about(wrong).contains(expected), "{wrong}: {}", about(wrong));
    }
}

#[test]
fn haproxy_needs_servers_only_for_the_clusters_that_it_leads_to() {
    let about = |servers: &str| {
        let node = format!("settings: {{servers: [{servers}]}}}}\n    c: {{kind: postgres, patroni: {{scope: second}}");
        findings(&node, "", CLUSTER).join("\n")
    };
    assert_eq!(about("{node: a}, {node: b}"), "");
    assert_eq!(about("{node: c}"), "");
    assert!(about("{node: a}, {node: c}").contains("HAProxy has no server for `b`"));
}

/// The errors of an included lab after a replacement.
pub fn errors_after(lab: &str, find: &str, replace: &str) -> String {
    let text = crate::library::builtin(&format!("labs/{lab}/lab.yaml")).unwrap();
    assert!(text.contains(find), "{find}");
    match crate::load_text("changed", &text.replacen(find, replace, 1)) {
        Ok(_) => String::new(),
        Err(error) => error.diagnostics.iter().map(|finding| format!("{}\n", finding.message)).collect(),
    }
}
