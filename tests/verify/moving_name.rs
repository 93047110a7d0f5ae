//! The route of a DNS name that moves, with local nodes.

use super::survival::edit;
use crate::support::{Sandbox, until};

#[test]
#[ignore = "slow, needs root"]
fn the_name_follows_the_leader_and_a_cached_address_fails() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["init", "x", "--from", "application"]).ends(0);
    let lab = sandbox.dir().join("x/lab.yaml");
    edit(&lab, "{kind: haproxy, settings: {shutdown_sessions: false}}", "{kind: dns, delay: 2s}");
    edit(&lab, "database: shop\n", "database: shop\n          faults: [switchover]\n");
    sandbox.labrun(&["deploy", "./x"]).ends(0);

    let address = |name: &str| {
        let line = sandbox.labrun(&["exec", "app", "--", "sh", "-c", &format!("getent hosts {name}")]).ends(0).out;
        line.split_whitespace().next().unwrap().to_owned()
    };
    assert_eq!(address("lb"), address("pg-1"));
    let out = sandbox.labrun(&["verify"]).ends(0).out;
    assert!(!out.contains("address never changed") && !out.contains("PgBouncer"), "{out}");
    until("the name has moved", || address("lb") == address("pg-2"));

    // This is what a program does that resolves the name only once.
    edit(&lab, "{<<: *database,", "{<<: *database, PGHOSTADDR: \"{{ nodes['pg-2'].address }}\",");
    sandbox.labrun(&["deploy", "./x"]).ends(0);
    let out = sandbox.labrun(&["verify"]).ends(1).out;
    assert!(out.contains("read-only transaction"), "{out}");
}
