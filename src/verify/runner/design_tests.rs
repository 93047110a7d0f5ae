//! The basic checks on designs other than the reference lab, in the simulated environment.

use super::tests::{reference, texts, verify};
use crate::Cancel;
use crate::world::simulated::{Quirk, Simulated};
use labrun_lab::Loaded;
use labrun_record::{Run, Verdict};

async fn run(loaded: &Loaded, only: Option<&str>, quirks: &[Quirk]) -> Run {
    let folder = tempfile::tempdir().unwrap();
    verify(&Simulated::new(loaded, folder.path(), quirks), loaded, only, Cancel::never()).await
}

/// Runs one check with these entry points. In the simulation, only the one called `haproxy` works.
async fn with_entry_points(nodes: &str, check: &str) -> Run {
    let folder = tempfile::tempdir().unwrap();
    let lab = format!(
        "lab: labrun/v1\nname: t\ntitle: T\nparts: [{{id: p, checks: [{{use: {check}}}]}}]\n\
         topology: {{nodes: {{zoo: {{kind: zookeeper}}, a: {{kind: postgres}}, b: {{kind: postgres}}, {nodes}}}}}"
    );
    std::fs::write(folder.path().join("lab.yaml"), lab).unwrap();
    run(&labrun_lab::load(folder.path().to_str().unwrap()).unwrap(), None, &[]).await
}

const TWO: &str = "haproxy: {kind: haproxy}, dead: {kind: haproxy}";

#[tokio::test(start_paused = true)]
async fn every_entry_point_has_to_work() {
    for check in ["routing", "failover"] {
        let run = with_entry_points(TWO, check).await;
        assert_eq!(run.verdict, Verdict::Fail);
        assert!(texts(&run).starts_with("the entry point `dead` does not answer"), "{}", texts(&run));
        let run =
            with_entry_points("haproxy: {kind: haproxy, ports: {sql: {servers: [{node: a}, {node: b}]}}}", check).await;
        assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
    }
}

#[tokio::test(start_paused = true)]
async fn the_outage_is_measured_where_clients_connect() {
    let run = with_entry_points(TWO, "failover, with: {entry_points: false}").await;
    assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
    assert!(run.outages.iter().any(|outage| outage.path == "clients" && outage.closed));
}

#[tokio::test(start_paused = true)]
async fn a_cluster_whose_commits_do_not_wait_is_not_synchronous() {
    let run = run(&reference(), Some("setup"), &[Quirk::CommitsDoNotWait]).await;
    assert_eq!(run.verdict, Verdict::Fail);
    assert!(texts(&run).contains("pg-slave: off"), "{}", texts(&run));
}

#[tokio::test(start_paused = true)]
async fn a_loss_fails_at_once_and_names_the_setting() {
    let run = run(&reference(), Some("failover"), &[Quirk::CommitsDoNotWait, Quirk::LosesWrites]).await;
    assert!(texts(&run).contains("pg-master had `synchronous_commit` = off"), "{}", texts(&run));
    let (from, to) = run.parts[0].checks[0].steps.iter().find(|step| step.id == "judge").unwrap().span_ms;
    assert!(to - from < 5_000, "the clock belongs to the test: {from} {to}");
}

#[tokio::test(start_paused = true)]
async fn a_failover_is_held_to_its_targets() {
    let with = async |limit: &str| {
        with_entry_points("haproxy: {kind: haproxy}", &format!("failover, with: {{max_outage: {limit}}}")).await
    };
    let met = with("2m").await;
    assert_eq!(met.verdict, Verdict::Pass, "{}", texts(&met));

    let missed = with("1ms").await;
    assert_eq!(missed.verdict, Verdict::Fail);
    assert!(texts(&missed).contains("`max_outage` allows"), "{}", texts(&missed));
}
