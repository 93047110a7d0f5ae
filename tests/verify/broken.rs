//! Mistakes in the reference lab get the right verdict and the cause, and never pass.

use labrun::lab::model::Lang;
use labrun::record::{Run, Verdict};

use crate::support::Sandbox;
use crate::verify::run::{LAB, deployed, run, verdicts, verify};

fn reasons(run: &Run) -> String {
    let reasons = run.parts.iter().flat_map(|part| &part.checks).filter_map(|check| check.reason.as_ref());
    reasons.map(|reason| reason.get(Lang::En)).collect::<Vec<_>>().join("\n")
}

/// Edits a file of a node and restarts the node.
fn edit(sandbox: &Sandbox, node: &str, file: &str, from: &str, to: &str) {
    let path = format!("{}/{LAB}/nodes/{node}/{file}", run_dir(sandbox));
    let text = std::fs::read_to_string(&path).unwrap();
    assert!(text.contains(from), "{from:?} is not in {path}:\n{text}");
    std::fs::write(&path, text.replace(from, to)).unwrap();
    sandbox.labrun(&["restart", node]).ends(0);
}

/// The folder that contains the nodes, which can differ from the folder of the state.
fn run_dir(sandbox: &Sandbox) -> String {
    let state = sandbox.state(LAB);
    let node = state["nodes"][0]["dir"].as_str().unwrap();
    node.split(&format!("/{LAB}/nodes/")).next().unwrap().to_owned()
}

#[test]
#[ignore = "slow"]
fn the_failover_check_is_inconclusive_if_the_standby_was_stopped_before() {
    let sandbox = deployed();
    sandbox.labrun(&["stop", "sync_standby"]).ends(0);
    verify(&sandbox, &["--only", "failover"]).ends(3);
    let run = run(&sandbox);
    assert_eq!(verdicts(&run), [("failover", Verdict::Inconclusive)]);
    assert!(reasons(&run).contains("Without a running synchronous standby"), "{}", reasons(&run));
    assert!(
        run.facts.iter().any(|fact| fact.scope == "failover/failover/collect/dcs-leader"),
        "a fact that explains it"
    );
    assert!(!run.facts.iter().any(|fact| fact.scope.ends_with("/stop")), "the leader was not stopped");
}

#[test]
fn the_routing_check_fails_if_the_health_check_passes_on_a_replica() {
    let sandbox = deployed();
    edit(&sandbox, "haproxy", "haproxy.cfg", "option httpchk", "option httpchk OPTIONS /health\n    #");
    verify(&sandbox, &["--only", "routing"]).ends(1);
    let run = run(&sandbox);
    assert_eq!(verdicts(&run), [("routing", Verdict::Fail)]);
    assert!(reasons(&run).contains("it also passes the health check"), "{}", reasons(&run));
}

#[test]
#[ignore = "slow"]
fn a_cluster_with_a_wrong_replication_password_is_not_ready() {
    let sandbox = deployed();
    edit(&sandbox, "pg-slave", "postgres1.yml", "rep-pass", "wrong-pass");
    verify(&sandbox, &[]).ends(1);
    let run = run(&sandbox);
    assert_eq!(verdicts(&run)[0], ("setup", Verdict::Fail));
    assert!(verdicts(&run)[1..].iter().all(|(_, verdict)| *verdict == Verdict::Skipped), "{:?}", verdicts(&run));
    let log = run.facts.iter().find(|fact| fact.scope == "setup/cluster-ready/collect/log-pg-slave").unwrap();
    assert!(log.output.contains("password authentication failed"), "{}", log.output);
}

#[test]
#[ignore = "slow"]
fn an_unknown_part_is_a_usage_error_that_lists_the_parts() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &crate::support::lab("keeper"), "--no-publish"]).ends(0);
    let result = verify(&sandbox, &["--only", "failovr"]).ends(2);
    assert!(result.err.contains("has no part `failovr`"), "{}", result.err);
}
