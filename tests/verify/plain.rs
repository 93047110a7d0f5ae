//! PostgreSQL without an agent.

use labrun::lab::model::Lang;
use labrun::record::Run;
use labrun::report::{Templates, render};

use crate::support::Sandbox;
use crate::verify::builtin::passed;

fn roles<'r>(run: &'r Run, node: &str) -> Vec<&'r str> {
    let mut roles: Vec<_> = run.timeline.iter().filter(|it| it.node == node).map(|it| it.role.as_str()).collect();
    roles.dedup();
    roles
}

fn assert_no_agent_is_claimed(run: &Run) {
    let report = crate::whole_report::whole(&render(run, Lang::En, &Templates::builtin()).unwrap());
    let words = ["leader key", "the lock", "lease", "election", "ZooKeeper", "DCS", "ttl", "loop_wait", "its agent"];
    // The port's number alone can also be a time.
    for word in words.into_iter().chain([":8008", "port 8008"]) {
        let line = report.lines().find(|line| line.contains(word) && !line.contains("SHA-256"));
        assert_eq!(line, None, "{word}");
    }
}

#[test]
#[ignore = "slow"]
fn a_standby_is_created_and_promoted_by_hand_and_the_old_primary_rewound() {
    let (_sandbox, run) = passed("streaming-replication");
    assert_eq!(roles(&run, "pg-a"), ["leader", "down", "primary", "down", "replica"]);
    assert_eq!(roles(&run, "pg-b"), ["down", "replica", "leader", "primary", "leader"]);
    let marks: Vec<_> = run.outages[0].marks.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(marks, ["fault", "detected", "promoted", "first_ack"]);
    assert_eq!(run.outages[0].dominant.as_deref(), Some("promoted"));
    assert_no_agent_is_claimed(&run);
}

#[test]
#[ignore = "slow"]
fn rules_that_reject_the_clients_are_a_mistake_of_the_lab() {
    let sandbox = Sandbox::new();
    let text = labrun::lab::library::builtin("labs/streaming-replication/lab.yaml").unwrap();
    let lab = sandbox.dir().join("lab.yaml");
    std::fs::write(&lab, text.replace("host all all all", "host all replicator all")).unwrap();
    let result = sandbox.labrun(&["run", lab.to_str().unwrap(), "--no-publish", "--clean", "--lang", "en"]).ends(1);
    assert!(result.all().contains("no pg_hba.conf entry"), "{}", result.all());
}

#[test]
#[ignore = "slow"]
fn roles_faults_and_workloads_need_no_agent() {
    let sandbox = Sandbox::new();
    let lab = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/verify/labs/without-agent");
    sandbox.labrun(&["run", lab, "--no-publish", "--clean-on-success"]).ends(0);
    let run = labrun::report::read_run(&sandbox.output.join("without-agent/runs/latest")).unwrap();
    assert_eq!((roles(&run, "pg-b")[0], roles(&run, "other")), ("sync_standby", vec!["leader"]));
    assert!(run.outages[0].marks.iter().all(|(name, _)| name != "promoted"), "a restart is no promotion");
    assert_no_agent_is_claimed(&run);
    sandbox.assert_nothing_left();
}
