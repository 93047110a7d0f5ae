//! Tests of operations in the simulated environment, with a paused clock.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};

use super::tests::{reference, texts, verify};
use crate::Cancel;
use crate::world::simulated::Simulated;
use labrun_lab::model::{Operation, Step};
use labrun_record::{Run, Source, Verdict};

/// Runs the reference lab with these steps in its first check, and returns the requests to agents.
async fn carried_out(steps: Value) -> (Run, Vec<(Operation, Value, Duration)>) {
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let steps: Vec<Step> = serde_json::from_value(steps).unwrap();
    Arc::make_mut(&mut loaded.lab.parts[0].checks[0].check).steps = steps;
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let run = verify(&world, &loaded, Some("setup"), Cancel::never()).await;
    let asked = world.cluster_now().asked.clone();
    (run, asked)
}

#[tokio::test(start_paused = true)]
async fn a_switchover_uses_member_names_and_starts_an_outage() {
    let (run, asked) = carried_out(json!([
        {"workload": {"start": {"name": "w", "paths": ["direct"]}}},
        {"cluster": {}, "within": "10s", "require": ["workload.w.direct.acked >= 5"]},
        {"operate": {"do": "switchover", "on": "leader", "to": "sync_standby", "expect_status": 200},
         "require": ["role == 'leader'"], "capture": {"new": "to", "asked_at": "at"}},
        {"wait": {"until": {"the switchover is not complete": "cluster.leader == new"}}},
        {"cluster": {}, "within": "10s", "expect": ["workload.w.direct.acked_after_fault >= 5"]},
        {"workload": {"stop": "w"}, "expect": ["lost == []", "paths.direct.gap_to >= asked_at"]},
    ]))
    .await;
    assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
    let [(operation, body, limit)] = &asked[..] else { panic!("{asked:?}") };
    let sent = json!({"leader": "postgresql0", "candidate": "postgresql1"});
    assert_eq!((*operation, body), (Operation::Switchover, &sent));
    assert_eq!(*limit, Duration::from_secs(60), "a failover's time");
    let fact = run.facts.iter().find(|fact| matches!(fact.source, Source::Operation { .. })).unwrap();
    assert_eq!((&fact.value["operation"], &fact.value["to"]), (&json!("switchover"), &json!("pg-slave")));
    let [outage] = &run.outages[..] else { panic!("{:?}", run.outages) };
    assert_eq!(outage.fault_at_ms, fact.value["at"].as_u64());
}

#[tokio::test(start_paused = true)]
async fn a_rejected_request_is_not_repeated_and_fails_the_step() {
    let step = json!({"operate": {"do": "reinitialize", "on": "leader", "expect_status": 200}, "within": "5s"});
    let (run, asked) = carried_out(json!([step])).await;
    assert_eq!((run.verdict, asked.len()), (Verdict::Fail, 1));
    assert!(texts(&run).contains("expected status 200, got 503: "), "{}", texts(&run));
    assert_eq!(asked[0].2, Duration::from_secs(5));
    let judged = json!({"operate": {"do": "reinitialize", "on": "leader"}, "expect": ["status == 503"]});
    let (run, _) = carried_out(json!([judged])).await;
    assert_eq!(run.verdict, Verdict::Pass, "a step can expect a rejection: {}", texts(&run));
}

#[tokio::test(start_paused = true)]
async fn a_configuration_keeps_the_types_of_its_values() {
    let set = json!({"postgresql": {"parameters": "{{ {'max_connections': was + 20} }}"}, "pause": null});
    let (run, asked) = carried_out(json!([
        {"cluster": {}, "capture": {"was": "100"}},
        {"operate": {"do": "configure", "on": "leader", "set": set, "expect_status": 200}},
    ]))
    .await;
    assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
    assert_eq!(asked[0].1, json!({"postgresql": {"parameters": {"max_connections": 120}}, "pause": null}));
}

#[tokio::test(start_paused = true)]
async fn a_switchover_to_the_same_node_is_rejected() {
    let step = json!({"operate": {"do": "switchover", "on": "leader", "to": "pg-master", "expect_status": 200}});
    let (run, asked) = carried_out(json!([step])).await;
    assert_eq!((run.verdict, asked.len()), (Verdict::Fail, 0));
    assert!(texts(&run).contains("a switchover from pg-master to itself is impossible"), "{}", texts(&run));
}

#[tokio::test(start_paused = true)]
async fn checks_with_equal_workload_names_keep_their_own_outages() {
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let steps: Vec<Step> = serde_json::from_value(json!([
        {"workload": {"start": {"name": "w", "paths": ["direct"]}}},
        {"operate": {"do": "switchover", "on": "leader", "to": "sync_standby"}, "capture": {"new": "to"}},
        {"wait": {"until": {"the switchover is not complete": "cluster.leader == new"}}},
        {"cluster": {}, "within": "10s", "expect": ["workload.w.direct.acked_after_fault >= 5",
                                                    "cluster.sync_standbys | length == 1"]},
        {"workload": {"stop": "w"}, "expect": ["lost == []"]},
    ]))
    .unwrap();
    let checks = &mut loaded.lab.parts[0].checks;
    Arc::make_mut(&mut checks[0].check).steps = steps;
    let second = labrun_lab::Check { id: "second".into(), ..checks[0].clone() };
    checks.push(second);
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let run = verify(&world, &loaded, Some("setup"), Cancel::never()).await;
    assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
    let scopes = run.outages.iter().map(|outage| run.facts.iter().find(|fact| fact.id == outage.fact).unwrap());
    let scopes: Vec<&str> = scopes.map(|fact| fact.scope.rsplit_once('/').unwrap().0).collect();
    assert_eq!(scopes, ["setup/cluster-ready", "setup/second"]);
}
