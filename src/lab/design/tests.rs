//! The warnings that follow from a design.

use serde_json::{Value, json};

use crate::{Code, LabError, Loaded};

/// The nodes are `NAME@HOST` or `NAME@HOST@ZONE`. Those that begin with `r` never lead.
fn lab(nodes: &str, dynamic: Value, part: Value) -> Result<Loaded, LabError> {
    let node = |text: &str| {
        let mut words = text.split('@');
        let name = words.next().unwrap().to_owned();
        let mut node = match &name[..1] {
            "e" => json!({"kind": "etcd"}),
            "l" => json!({"kind": "haproxy"}),
            first => json!({"kind": "postgres", "patroni": {"tags": {"nofailover": first == "r"}}}),
        };
        ["host", "zone"].into_iter().zip(words).for_each(|(key, label)| node[key] = json!(label));
        (name, node)
    };
    let defaults = json!({"postgres": {"patroni": {"bootstrap": {"dcs": dynamic}}}});
    let topology = json!({"preset": "ha", "defaults": defaults, "nodes": Value::from_iter(nodes.split(' ').map(node))});
    crate::load_text(
        "x",
        &format!("{:#}", json!({"lab": "labrun/v1", "name": "x", "title": "X", "topology": topology, "parts": [part]})),
    )
}

fn fatal(nodes: &str, dynamic: Value, tolerate: &[&str]) -> Vec<String> {
    let part = json!({"id": "a", "checks": [{"use": "survival", "with": {"tolerate": tolerate}}]});
    let warnings = lab(nodes, dynamic, part).unwrap().warnings.into_iter().filter(|it| it.code == Code::FatalLoss);
    warnings.map(|it| it.message.en().replace("the loss of ", "").replace(" stops writes", "")).collect()
}

#[test]
fn the_placement_shows_fatal_losses() {
    let three = |nodes: &str, dynamic| fatal(&format!("e1@a e2@b e3@c {nodes}"), dynamic, &[]);
    assert_eq!(three("p1@a p2@b l1@a l2@c", json!({})), [""; 0]);
    assert_eq!(three("p1@a p2@b l1", json!({})), ["node l1: no entry point is left without l1"]);
    assert_eq!(three("p1@a r1@b", json!({})), ["host a: tags keep r1 from taking over"]);
    assert_eq!(three("p1@a p2@b", json!({"synchronous_mode_strict": true})).len(), 2);
    assert_eq!(three("p1@a p2@a p3@b", json!({})), ["host a: a synchronous standby is lost with the leader"]);
    assert_eq!(three("p1@a p2@a p3@b", json!({"synchronous_node_count": 2})), [""; 0]);
    assert_eq!(three("p1@a@east p2@b@west l1@c@east l2@b", json!({})), ["zone east: 1 of 3 etcd servers is left"]);
    assert_eq!(fatal("e1@a e2@b p1@a p2@b", json!({}), &["a"]), ["host b: 1 of 2 etcd servers is left"]);
    assert_eq!(fatal("e1 p1 p2", json!({"failsafe_mode": true}), &[]), [""; 0]);
    assert_eq!(fatal("e1@p1 p1 p2", json!({"failsafe_mode": true}), &[]), ["host p1: the only etcd server is lost"]);
}

#[test]
fn labels_and_targets_are_validated() {
    let error = |nodes: &str, on: Value| {
        let steps = json!([{"fault": {"do": "kill", "on": on}, "expect": ["role == 'leader'"]}]);
        lab(nodes, json!({}), json!({"id": "a", "title": "A", "steps": steps})).err().map(|it| it.diagnostics[0].code)
    };
    assert_eq!(error("e1@a@east p1@a p2", json!(["host:a", "zone:leader", "host:p2", "replica"])), None);
    for on in [json!("host:b"), json!("zone:leader"), json!(["p1", "p9"])] {
        assert_eq!(error("e1@a p1@a p2", on), Some(Code::UnknownTarget));
    }
    assert_eq!(error("e1@a@east p1@a@west p2", json!("p1")), Some(Code::Twice));
    assert_eq!(error("e1@leader p1 p2", json!("p1")), Some(Code::BadName));
}

/// The warnings for three hosts with a store, and these further nodes.
fn warnings(store: &str, dynamic: &str, nodes: &str) -> Vec<String> {
    let servers = ["a", "b", "c"].map(|host| format!("s{host}: {{kind: {store}, host: {host}}}")).join(", ");
    let defaults = format!("{{postgres: {{patroni: {{bootstrap: {{dcs: {{{dynamic}}}}}}}}}}}");
    let text = format!(
        "lab: labrun/v1\nname: x\ntitle: X\nparts: [{{id: a, checks: [{{use: survival}}]}}]\n\
         topology: {{preset: ha, defaults: {defaults}, nodes: {{{servers}, {nodes}}}}}"
    );
    let all = crate::load_text("x", &text).unwrap().warnings;
    all.into_iter().map(|it| format!("{}; {}", it.message.en(), it.help.unwrap_or_default().en())).collect()
}

#[track_caller]
fn assert_only(warnings: &[String], part: &str) {
    assert!(matches!(warnings, [only] if only.contains(part)), "{warnings:#?}");
}

const TWO_NODES: &str = "p1: {kind: postgres, host: a}, p2: {kind: postgres, host: b}";

#[test]
fn a_pooler_behind_haproxy_is_on_the_path_to_its_node() {
    let with_pooler_on = |host: &str| {
        let servers = "settings: {servers: [{node: q1}, {node: q2}]}";
        let nodes = format!(
            "{TWO_NODES}, q1: {{kind: pgbouncer, to: p1, host: a}}, q2: {{kind: pgbouncer, to: p2, host: {host}}}, \
             l1: {{kind: haproxy, host: a, {servers}}}, l2: {{kind: haproxy, host: b, {servers}}}"
        );
        warnings("etcd", "", &nodes)
    };
    assert_only(
        &with_pooler_on("c"),
        "host c stops writes: while p2 leads, clients reach it only through q2; put q2 on",
    );
    assert_eq!(with_pooler_on("b"), [""; 0]);
}

#[test]
fn a_pooler_is_told_which_haproxy_is_left() {
    let with = |setting: &str| {
        let nodes = format!(
            "{TWO_NODES}, l1: {{kind: haproxy, host: a}}, l2: {{kind: haproxy, host: b}}, \
             q1: {{kind: pgbouncer, host: a}}, q2: {{kind: pgbouncer, host: b, {setting}}}"
        );
        warnings("etcd", "", &nodes)
    };
    assert_only(&with("needs: [l2]"), "q2 connects to l1; write `to: l2` for q2");
    assert_eq!(with("to: l2"), [""; 0]);
}

#[test]
fn haproxy_can_balance_over_poolers() {
    let inner = "l1: {kind: haproxy, host: a}, l2: {kind: haproxy, host: b}, \
                 q1: {kind: pgbouncer, to: l1, host: a}, q2: {kind: pgbouncer, to: l2, host: b}";
    let outer = "front: {kind: haproxy, settings: {check: tcp, servers: [{node: q1}, {node: q2}]}}";
    assert_only(
        &warnings("etcd", "", &format!("{TWO_NODES}, {inner}, {outer}")),
        "no entry point is left without front",
    );

    let reversed = warnings("etcd", "", &format!("{TWO_NODES}, {}, {inner}", outer.replace("tcp", "http"))).concat();
    assert!(reversed.contains("`check: tcp`") && reversed.contains("is the first HAProxy"), "{reversed}");
}

#[test]
fn a_commit_can_wait_for_a_named_standby() {
    let nodes = "p1: {kind: postgres, host: a, patroni: {postgresql: {parameters: {synchronous_standby_names: p2}}}}, \
                 p2: {kind: postgres, host: b}, p3: {kind: postgres, host: c}";
    assert_only(&warnings("etcd", "", nodes), "host b stops writes: commits on p1 wait");
}

#[test]
fn only_clients_of_etcd_find_the_servers_that_they_were_not_given() {
    let nodes =
        |store: &str| TWO_NODES.replace("postgres,", &format!("postgres, patroni: {{{store}: {{hosts: [sc]}}}},"));
    assert_only(
        &warnings("zookeeper", "", &nodes("zookeeper")),
        "host c stops writes: no ZooKeeper server in `hosts` of p1, p2",
    );
    assert_eq!(warnings("etcd", "", &nodes("etcd3")), [""; 0]);
}

#[test]
fn settings_are_read_as_the_agent_reads_them() {
    let nodes = format!("{TWO_NODES}, p3: {{kind: postgres, host: a}}");
    assert_only(&warnings("etcd", "synchronous_mode: 1", &nodes), "lost with the leader");
    assert_eq!(warnings("etcd", "synchronous_mode: 'false'", &nodes), [""; 0]);
    assert_eq!(warnings("etcd", "synchronous_node_count: '2'", &nodes), [""; 0]);
}

#[test]
fn settings_that_do_not_survive_a_crash_get_a_warning() {
    let with = |parameter: &str| warnings("etcd", &format!("postgresql: {{parameters: {{{parameter}}}}}"), TWO_NODES);
    assert_only(&with("fsync: 'off'"), "power failure");
    assert_only(&with("full_page_writes: false"), "pg_rewind");
    assert_eq!(with("fsync: 'on'"), [""; 0]);
}

#[test]
fn the_options_of_survival_and_the_targets_are_validated() {
    let load =
        |check: &str, with| lab("e1 p1 p2", json!({}), json!({"id": "a", "checks": [{"use": check, "with": with}]}));
    let wrong_targets = [json!({"max_outage": 30}), json!({"max_lost_writes": -1})];
    for wrong in
        [json!({"faults": ["stop"]}), json!({"faults": []}), json!({"only": ["m9"]})].iter().chain(&wrong_targets)
    {
        assert!(load("survival", wrong.clone()).is_err(), "{wrong}");
    }
    for wrong in wrong_targets {
        assert!(load("failover", wrong).is_err());
    }

    let loaded = load("survival", json!({"faults": ["isolate"], "only": "p1", "max_outage": "30s"})).unwrap();
    assert!(loaded.lab.faults().any(|kind| kind.is_of_network()));
}

/// The warnings with this code about a lab with these options of `survival`, each with its help.
fn survival_warnings(code: Code, nodes: &str, dynamic: Value, options: Value) -> Vec<String> {
    let part = json!({"id": "a", "checks": [{"use": "survival", "with": options}]});
    let found = lab(nodes, dynamic, part).unwrap().warnings.into_iter().filter(|it| it.code == code);
    found.map(|it| format!("{}; {}", it.message.en(), it.help.unwrap().en())).collect()
}

#[test]
fn a_target_that_the_settings_cannot_meet_gets_a_warning() {
    let missed = |dynamic, options| {
        survival_warnings(Code::UnreachableTarget, "e1@a e2@b e3@c p1@a p2@b l1@a l2@c", dynamic, options).concat()
    };
    let asynchronous = || json!({"synchronous_mode": false});
    assert!(missed(asynchronous(), json!({"max_lost_writes": 0})).contains("set `synchronous_mode: true`"));
    assert!(missed(json!({}), json!({"max_outage": "10s"})).contains("the leader key stays for at least 20 s"));
    assert!(missed(json!({"takeover_after": 2}), json!({"max_outage": "2s"})).contains("`route: store`"));

    assert_eq!(missed(asynchronous(), json!({"max_lost_writes": 500})), "");
    assert_eq!(missed(json!({}), json!({"max_outage": "30s", "max_lost_writes": 0})), "");
    assert_eq!(missed(json!({"takeover_after": 2}), json!({"max_outage": "10s"})), "");
    assert_eq!(missed(json!({}), json!({"max_outage": "1s", "only": ["c"]})), "");
}

#[test]
fn the_remedy_for_a_store_adds_servers_or_moves_one() {
    let remedy = |nodes| survival_warnings(Code::FatalLoss, nodes, json!({}), json!({})).pop().unwrap();
    assert!(remedy("e1@a@x e2@b@x e3@c@y e4@d@y p1@a p2@c").contains("add one etcd server in a new zone"));
    assert!(remedy("e1@a p1@a p2@b p3@c").contains("add 2 etcd servers: one on host b, one on host c"));
    assert!(remedy("e1@a e2@a e3@b p1@a p2@b").contains("one on host b, one on a new host"));

    assert!(remedy("e1@a e2@b e3@a p1@a p2@b p3@c").contains("move e3 to host c, or add 2 etcd servers"));
    for needs_more in ["e1@a p1@a p2@b p3@c", "e1@a e2@a e3@a p1@a p2@b p3@c", "e1@a e2@a e3@b p1@a p2@b"] {
        assert!(!remedy(needs_more).contains("move e"), "{needs_more}");
    }
}
