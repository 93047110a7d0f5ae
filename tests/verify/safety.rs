//! The included labs that teach the main claims about safety: never two writers, and no lost write in synchronous mode.

use labrun::lab::catalogue::catalogue;
use labrun::lab::model::Lang;
use labrun::record::Run;
use serde_json::{Value, json};

use super::builtin::passed;

/// What the step `judge` of a check has found in the history of its workload.
fn judgement<'a>(run: &'a Run, check: &str) -> &'a Value {
    let scope = format!("/{check}/judge");
    &run.facts.iter().rfind(|fact| fact.scope.ends_with(&scope)).unwrap_or_else(|| panic!("no {scope}")).value
}

/// The lab's own conditions could be weakened by mistake, so the result is checked here again.
fn assert_safe(run: &Run, check: &str) {
    let found = judgement(run, check);
    assert!(found["acked"].as_u64() > Some(0), "{found}");
    assert_eq!((&found["lost_count"], &found["overlap"]), (&json!(0), &json!([])), "{found}");
}

/// The faults after which another node acknowledged writes.
fn failovers(run: &Run) -> Vec<&str> {
    let direct = run.outages.iter().filter(|outage| outage.path == "direct" && outage.closed);
    direct.filter(|outage| outage.seen_by.contains_key("lock_taken")).map(|outage| outage.fault.as_str()).collect()
}

#[test]
#[ignore = "slow"]
fn an_asynchronous_failover_loses_acknowledged_writes() {
    let (sandbox, run) = passed("asynchronous");
    assert!(sandbox.labrun(&["recheck"]).ends(0).out.contains("still holds: pass"));
    let proved = run.parts[0].checks[0].proves.get(labrun::lab::model::Lang::En);
    assert!(proved.ends_with("agree on this. Replication to pg-b is asynchronous."), "{proved}");
    let found = judgement(&run, "async-loss");
    assert!(found["lost_count"].as_u64() > Some(0), "{found}");
    assert_eq!(found["overlap"], json!([]));
}

#[test]
#[ignore = "slow"]
fn the_leader_stays_when_the_ensemble_loses_its_own() {
    let (_sandbox, run) = passed("ensemble");
    assert_safe(&run, "ensemble-leader-lost");
    assert_eq!(failovers(&run), [""; 0], "{:#?}", run.outages);
}

#[test]
#[ignore = "slow"]
fn a_frozen_agent_and_a_paused_node_leave_no_second_writer() {
    let (_sandbox, run) = passed("frozen-agent");
    assert_safe(&run, "frozen-agent");
    assert_safe(&run, "paused-leader");
    assert_eq!(failovers(&run), ["freeze", "pause"]);
}

#[test]
#[ignore = "slow"]
fn a_leader_that_is_cut_off_stops_before_another_one_writes() {
    let (_sandbox, run) = passed("partition");
    assert_safe(&run, "isolation");
    assert_safe(&run, "leader-without-dcs");
    assert_eq!(failovers(&run), ["isolate", "cut"]);
}

#[test]
#[ignore = "slow"]
fn a_failover_in_quorum_mode_loses_nothing() {
    let (_sandbox, run) = passed("quorum");
    assert_safe(&run, "leader-killed");
    assert_eq!(failovers(&run), ["kill"]);
}

#[test]
fn every_included_lab_has_a_test_that_runs_it() {
    let tests = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    let files = ["verify", "docker"].into_iter().flat_map(|folder| std::fs::read_dir(tests.join(folder)).unwrap());
    let sources: String = files.filter_map(|file| std::fs::read_to_string(file.unwrap().path()).ok()).collect();
    let is_run = |lab: &String| lab == super::run::LAB || sources.contains(&format!("passed(\"{lab}\")"));
    let untested: Vec<_> =
        catalogue(Lang::En).unwrap().into_iter().map(|lab| lab.name).filter(|lab| !is_run(lab)).collect();
    assert_eq!(untested, [""; 0]);
}
