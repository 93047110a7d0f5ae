use serde_json::Value;

use super::*;
use labrun_observe::{ClusterView, MemberView};

/// The problem of the last entry point. `a` leads, `b` is its standby, and `far` may not lead.
fn problem(mut nodes: Value, reached: &[&str], servers: &[(&str, Option<u16>)]) -> String {
    let members = [("a", "leader"), ("b", "sync_standby"), ("far", "replica")].map(|(node, role)| {
        nodes[node] = json!({"kind": "postgres"});
        MemberView { node: node.into(), role: role.into(), never_leads: node == "far", ..MemberView::default() }
    });
    let view = ClusterView { leader: Some("a".into()), members: members.to_vec(), ..ClusterView::default() };
    let topology = serde_json::from_value(json!({"nodes": nodes})).unwrap();
    let servers = servers.iter().map(|&(name, check_code)| ServerView {
        name: name.into(),
        section: String::new(),
        status: if check_code == Some(200) { "UP" } else { "DOWN" }.into(),
        check_status: "L4CON".into(),
        check_code,
        sessions: 0,
        is_backup: false,
    });
    let reached = BTreeSet::from_iter(reached.iter().map(ToString::to_string));
    let reached = if reached.is_empty() { Err("closed".into()) } else { Ok(reached) };
    let (routes, seen) = (Routes::new(&topology), Seen { reached, servers: Ok(servers.collect()) });
    let design = Design { topology: &topology, routes: &routes, view: &view };
    design.problem(routes.all().last().unwrap(), &seen).unwrap_or_default().en().to_owned()
}

const HEALTHY: [(&str, Option<u16>); 2] = [("a", Some(200)), ("b", Some(503))];

#[test]
fn an_entry_point_for_writes_needs_a_way_to_every_possible_leader() {
    let usual = || json!({"lb": {"kind": "haproxy"}});
    assert_eq!(problem(usual(), &["a"], &HEALTHY), "");
    assert_eq!(problem(usual(), &["a", "b"], &HEALTHY), "leads to b, which is not the leader");
    assert!(problem(usual(), &["a"], &HEALTHY[..1]).ends_with("has no server for it"));
    assert!(problem(usual(), &["a"], &[HEALTHY[0], ("b", None)]).ends_with("no answer (L4CON)"));
    let wrong = json!({"lb": {"kind": "haproxy", "settings": {"servers": [{"node": "a"}, {"node": "b", "port": 1}]}}});
    assert!(problem(wrong, &["a"], &HEALTHY).ends_with("wrong port 1"));
}

#[test]
fn an_entry_point_for_reads_must_reach_nodes_with_its_role() {
    let nodes = || json!({"lb": {"kind": "haproxy", "ports": {"read": "replica"}}});
    assert_eq!(problem(nodes(), &["far"], &[("far", Some(200))]), "");
    assert!(problem(nodes(), &["a"], &HEALTHY).starts_with("leads to a"));
    assert!(problem(nodes(), &[], &HEALTHY[1..]).ends_with("no server passes its health check `/replica`"));
}

#[test]
fn poolers_of_single_nodes_must_cover_the_possible_leaders() {
    let to = |node: &str| json!({"kind": "pgbouncer", "to": node});
    assert!(problem(json!({"p": to("a")}), &["a"], &[]).starts_with("cannot reach b"));
    assert_eq!(problem(json!({"p": to("a"), "q": to("b")}), &["b"], &[]), "");
}

#[test]
fn a_server_can_be_another_entry_point() {
    let with_inner = |servers| {
        let front = json!({"kind": "haproxy", "settings": {"check": "tcp", "servers": [{"node": "lb"}]}});
        let nodes = json!({"lb": {"kind": "haproxy", "settings": {"servers": servers}}, "front": front});
        problem(nodes, &["a"], &[("lb", Some(200))])
    };
    assert_eq!(with_inner(json!([{"node": "a"}, {"node": "b"}])), "");
    assert!(with_inner(json!([{"node": "a"}])).starts_with("cannot reach b"));
}
