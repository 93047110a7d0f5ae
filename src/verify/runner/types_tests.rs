//! Tests that results have the fields and types with which expressions are validated, and that an undefined value proves
//! nothing.

use std::sync::Arc;

use serde_json::{Value, json};

use super::tests::{reference, texts, verify};
use crate::Cancel;
use crate::world::simulated::Simulated;
use labrun_lab::model::{Step, named_steps};
use labrun_lab::types::workload;
use labrun_record::{Run, Verdict};

/// Runs the reference lab with these steps in its first check.
async fn run_steps(steps: &[Step]) -> Run {
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    Arc::make_mut(&mut loaded.lab.parts[0].checks[0].check).steps = steps.to_vec();
    let world = Simulated::new(&loaded, folder.path(), &[]);
    verify(&world, &loaded, Some("setup"), Cancel::never()).await
}

fn steps(steps: Value) -> Vec<Step> {
    serde_json::from_value(steps).unwrap()
}

#[tokio::test(start_paused = true)]
async fn every_result_has_its_type() {
    let steps = steps(json!([
        {"sql": {"on": "leader", "run": "SELECT pg_is_in_recovery()"}},
        {"sql": {"on": "replica", "run": "INSERT INTO t VALUES (1)"}, "expect": ["sqlstate is not none"]},
        {"http": {"on": "leader", "path": "/primary"}},
        {"dcs": {"get": "leader"}},
        {"haproxy": {}},
        {"cluster": {}},
        {"exec": {"on": "leader", "argv": ["true"]}},
        {"logs": {"on": "leader"}},
        {"wait": {"until": {"no leader": "cluster.leader is not none"}}},
        {"workload": {"start": {"name": "w", "paths": ["proxy", "direct"], "readers": 1}}},
        {"cluster": {}, "within": "10s", "require": ["workload.w.direct.acked >= 5"], "capture": {"counts": "workload"}},
        {"operate": {"do": "switchover", "on": "leader", "to": "sync_standby"}},
        {"wait": {"until": {"no new leader": "cluster.leader is not none and cluster.sync_standbys != []"}}},
        {"fault": {"do": "slow", "on": "leader", "to": "replica", "delay": "10ms"}},
        {"fault": {"do": "heal", "on": "all"}},
        {"chaos": {"duration": "40s", "mix": {"pause": 1, "cut": 1}}},
        {"workload": {"stop": "w"}},
    ]));
    let run = run_steps(&steps).await;
    let workloads = workload::started(steps.iter().map(|step| &step.action));
    for (step, id) in named_steps(&steps, "") {
        let scope = format!("setup/cluster-ready/{id}");
        let fact = run.facts.iter().rfind(|fact| fact.scope == scope);
        let fact = fact.unwrap_or_else(|| panic!("{id} has no result: {}", texts(&run)));
        let differences = step.action.result(&workloads).differences(&id, &fact.value);
        assert!(differences.is_empty(), "{}", differences.join("\n"));
    }
    let counts = &run.parts[0].checks[0].captures["counts"];
    assert_eq!(workload::counts(&workloads).differences("workload", counts), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn an_undefined_value_proves_nothing() {
    let leader = |step: Value| {
        let mut steps = steps(json!([{"cluster": {}, "expect": ["cluster.leader is not none"]}]));
        steps.push(serde_json::from_value(step).unwrap());
        steps
    };
    for (step, named) in [
        (json!({"cluster": {}, "expect": ["cluster.leadr is not none"]}), "`cluster.leadr` is undefined"),
        (json!({"cluster": {}, "within": "5s", "expect": ["cluster.leadr != 'x'"]}), "`cluster.leadr` is undefined"),
        (json!({"cluster": {}, "require": ["not cluster.leadr is none"]}), "`cluster.leadr` is undefined"),
        (json!({"cluster": {}, "during": "2s", "never": ["cluster.leadr is none"]}), "`cluster.leadr` is undefined"),
        (json!({"when": "leadr is not none", "cluster": {}}), "`leadr` is undefined"),
        (json!({"wait": {"until": {"no leader": "cluster.leadr is not none"}}}), "`cluster.leadr` is undefined"),
        (
            json!({"cluster": {}, "expect": ["cluster.members | selectattr('stat', 'equalto', 'failed') | list == []"]}),
            "an item has no field `stat`",
        ),
        (json!({"sql": {"on": "leader", "run": "{% if leadr is none %}SELECT 1{% endif %}"}}), "`leadr` is undefined"),
    ] {
        let run = run_steps(&leader(step.clone())).await;
        assert_eq!(run.verdict, Verdict::Inconclusive, "{step}: {}", texts(&run));
        assert!(texts(&run).contains(named), "{step}: {}", texts(&run));
    }
}

#[tokio::test(start_paused = true)]
async fn the_duration_of_a_step_includes_all_of_its_attempts() {
    let run = run_steps(&steps(json!([
        {"cluster": {}, "during": "5s", "expect": ["cluster.leader is not none"], "capture": {"began": "clock_ms"}},
        {"cluster": {}, "within": "9s", "expect": ["clock_ms - began >= 2000"], "capture": {"took": "step_ms"}},
    ])))
    .await;
    let took = run.parts[0].checks[0].captures["took"].as_u64().unwrap();
    assert!((1500..4000).contains(&took), "{took}");
    assert!(run.facts.iter().any(|fact| fact.output.contains(&format!("(step_ms: {took})"))));
}
