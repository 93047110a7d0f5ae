//! Tests of the rule for verdicts in the simulated environment: beside a pass stands only what the lab has accepted.

use serde_json::{Value, json};

use super::tests::{texts, verify, verify_for_points};
use crate::Cancel;
use crate::faults::journal;
use crate::summary::summary;
use crate::world::simulated::{Quirk, Simulated};
use labrun_lab::Loaded;
use labrun_lab::model::Lang;
use labrun_record::{Run, Verdict};

/// An asynchronous cluster with this part.
fn lab(mut part: Value) -> Loaded {
    part["id"] = json!("p");
    part["title"] = json!("P");
    let nodes = json!({"zoo": {"kind": "zookeeper"}, "a": {"kind": "postgres"}, "b": {"kind": "postgres"}});
    let defaults = json!({"postgres": {"patroni": {"bootstrap": {"dcs": {"synchronous_mode": false}}}}});
    let topology = json!({"preset": "ha", "defaults": defaults, "nodes": nodes});
    let lab = json!({"lab": "labrun/v1", "name": "t", "title": "T", "topology": topology, "parts": [part]});
    labrun_lab::load_text("t", &lab.to_string()).unwrap()
}

async fn run(part: Value, quirks: &[Quirk]) -> Run {
    let loaded = lab(part);
    let folder = tempfile::tempdir().unwrap();
    verify(&Simulated::new(&loaded, folder.path(), quirks), &loaded, None, Cancel::never()).await
}

fn using(check: &str, with: Value) -> Value {
    json!({"checks": [{"use": check, "with": with}]})
}

/// A failover under load, and then the `last` step.
fn own_failover(last: Value) -> Value {
    json!({"steps": [
        {"workload": {"start": {"name": "w", "paths": ["direct"]}}},
        {"wait": {"until": {"few": "workload.w.direct.acked >= 20"}}},
        {"fault": {"do": "kill", "on": "leader"}},
        {"wait": {"until": {"few": "workload.w.direct.acked_after_fault >= 20"}}},
        last,
    ]})
}

#[track_caller]
fn assert_says(run: &Run, verdict: Verdict, words: &[&str]) {
    let said = summary(run, Lang::En, false);
    assert_eq!(run.verdict, verdict, "{said}");
    for words in words {
        assert!(said.contains(words), "{words}: {said}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_asynchronous_failover_fails_with_lost_writes_unless_the_lab_accepts_them() {
    for check in ["failover", "leader-killed"] {
        let lossless = run(using(check, json!({})), &[]).await;
        assert_says(&lossless, Verdict::Pass, &[]);
        assert_eq!(lossless.parts[0].checks[0].notes, Some(Vec::new()));

        let lossy = run(using(check, json!({})), &[Quirk::LosesWrites]).await;
        assert_says(&lossy, Verdict::Fail, &["set `synchronous_mode: true` (to accept this risk: `max_lost_writes: "]);

        let exceeded = run(using(check, json!({"max_lost_writes": 0})), &[Quirk::LosesWrites]).await;
        assert_says(&exceeded, Verdict::Fail, &["`max_lost_writes"]);

        let accepted = run(using(check, json!({"max_lost_writes": 500})), &[Quirk::LosesWrites]).await;
        let stored: Run = serde_json::from_value(json!(accepted)).unwrap();
        assert_says(&stored, Verdict::Pass, &["accepted by `max_lost_writes: 500`: acknowledged writes were lost"]);
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_condition_about_the_loss_accepts_it() {
    let others = json!({"workload": {"stop": "w"}, "expect": ["unexpected == []", "duplicated == []"]});
    let unnamed = run(own_failover(others), &[Quirk::LosesWrites]).await;
    assert_says(&unnamed, Verdict::Fail, &["`expect: [lost_count <= "]);

    let bounded = json!({"workload": {"stop": "w"}, "expect": ["lost_count < 500"]});
    let named = run(own_failover(bounded), &[Quirk::LosesWrites]).await;
    assert_says(&named, Verdict::Pass, &["accepted by `lost_count < 500`"]);
}

#[tokio::test(start_paused = true)]
async fn a_loss_that_the_instructors_conditions_allow_costs_no_points() {
    let loaded = lab(using("failover", json!({})));
    let folder = tempfile::tempdir().unwrap();
    let graded = verify_for_points(&Simulated::new(&loaded, folder.path(), &[Quirk::LosesWrites]), &loaded).await;
    assert_says(&graded, Verdict::Pass, &["acknowledged writes were lost", "points: 1/1"]);
}

#[tokio::test(start_paused = true)]
async fn a_workload_that_no_step_stops_cannot_lose_writes_beside_a_pass() {
    let last = json!({"cluster": {}, "expect": ["cluster.leader is not none"]});
    assert_says(&run(own_failover(last.clone()), &[]).await, Verdict::Pass, &[]);

    let lossy = run(own_failover(last), &[Quirk::LosesWrites]).await;
    assert_says(&lossy, Verdict::Fail, &["in the check `p`", "{workload: {stop: w}, expect:", "points: 0/1"]);
}

#[tokio::test(start_paused = true)]
async fn skipped_faults_of_chaos_are_inconclusive_unless_a_condition_leaves_them_out() {
    // Without the standby, the faults for the role `replica` have no target.
    let mut step =
        json!({"chaos": {"seed": 1, "duration": "200s", "mix": {"pause": 1}, "hold": "1s"}, "expect": ["count > 0"]});
    let skipped = run(json!({"steps": [step]}), &[Quirk::StandbyDown]).await;
    assert_says(&skipped, Verdict::Inconclusive, &["to leave this out: `require: [skipped | length <= "]);

    step["require"] = json!(["skipped | length <= 99"]);
    let left_out = run(json!({"steps": [step]}), &[Quirk::StandbyDown]).await;
    assert_says(&left_out, Verdict::Pass, &["left out by `skipped | length <= 99`"]);
}

#[tokio::test(start_paused = true)]
async fn unknown_faults_of_an_earlier_run_prevent_a_pass() {
    let loaded = lab(json!({"steps": [{"cluster": {}, "expect": ["cluster.leader is not none"]}]}));
    let folder = tempfile::tempdir().unwrap();
    let world = Simulated::new(&loaded, folder.path(), &[]);
    std::fs::create_dir_all(folder.path().join(journal::FILE)).unwrap();

    let run = verify(&world, &loaded, None, Cancel::never()).await;
    assert_eq!(run.verdict, Verdict::InfraError);
    assert!(texts(&run).contains("the fault journal cannot be read"), "{}", texts(&run));
}
