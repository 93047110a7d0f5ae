//! `labrun recheck` says whether the verdicts of the checks still hold.

use labrun::record::{Fact, Run, Source, StepResult, Verdict};
use serde_json::{Value, json};

use super::fixture;
use crate::support::{CommandResult, Sandbox};

/// A passed run whose only check stops the workload `w` in each of these steps. The history of each has two writes.
fn run_with(steps: &[Value]) -> Run {
    let mut run = fixture::passed();
    run.parts.truncate(1);
    let (check, fact) = (&mut run.parts[0].checks[0], run.facts.drain(..).next().unwrap());
    let example = check.steps.drain(..).next().unwrap();
    for (place, step) in (0..).zip(steps) {
        let (id, mut definition) = (format!("F{place}"), step.clone());
        definition["workload"] = json!({"stop": "w"});
        let (action, definition, facts) = ("workload".to_owned(), Some(definition), vec![id.clone()]);
        check.steps.push(StepResult { id: "judge".to_owned(), action, definition, facts, ..example.clone() });
        let source = Source::Workload { name: "w".into() };
        let value = json!({"table": "t", "verdict": "fail", "lost_count": 1});
        run.facts.push(Fact { id, at_ms: place * 1_000 + 900, source, value, ..fact.clone() });
    }
    run
}

/// Evaluates a run again, with one history for each list of stored ids.
fn recheck(run: &Run, stored: &[&[u64]], more: &[&str]) -> CommandResult {
    let mut lines = Vec::new();
    for (at_us, ids) in (0_u64..).step_by(1_000_000).zip(stored) {
        lines.push(json!({"line": "begin", "workload": "w", "table": "t", "at_us": at_us, "paths": ["direct"]}));
        lines.extend([1, 2].map(|id| {
            json!({"line": "end", "workload": "w", "id": id, "path": "direct", "outcome": "acked", "node": "pg-master",
                "timeline": 1, "sent_us": at_us + id * 100, "done_us": at_us + id * 100 + 50})
        }));
        lines.push(json!({"line": "stored", "workload": "w", "ids": ids}));
    }
    let sandbox = Sandbox::new();
    let history: String = lines.iter().map(|line| format!("{line}\n")).collect();
    std::fs::write(sandbox.dir().join("history.jsonl"), history).unwrap();
    std::fs::write(sandbox.dir().join("run.json"), serde_json::to_string(run).unwrap()).unwrap();
    sandbox.labrun(&[&["recheck", sandbox.dir().to_str().unwrap()], more].concat())
}

#[test]
fn a_loss_that_the_check_expects_is_no_failure() {
    let run = run_with(&[json!({"expect": ["lost_count > 0"]})]);
    let shown = recheck(&run, &[&[1]], &[]).ends(0).out;
    assert!(shown.contains("still holds: pass; the check expects or allows these errors"), "{shown}");
    let found = recheck(&run, &[&[1]], &["--json"]).ends(0).json();
    assert_eq!((&found[0]["verdict"], &found[0]["then"]), (&json!("fail"), &json!("fail")));
    assert_eq!((&found[0]["check"]["verdict"], &found[0]["check"]["holds"]), (&json!("pass"), &json!(true)));
    let shown = recheck(&run, &[&[1, 2]], &[]).ends(1).out;
    assert!(shown.contains("no longer holds: fail (was: pass); the deciding condition is `lost_count > 0`"), "{shown}");
}

#[test]
fn workloads_with_the_same_name_belong_to_their_own_steps() {
    let run = run_with(&[json!({"expect": ["lost_count > 0"]}), json!({"expect": ["lost == []"]})]);
    recheck(&run, &[&[1], &[1, 2]], &[]).ends(0);
    recheck(&run, &[&[1, 2], &[1]], &[]).ends(1);
}

#[test]
fn a_later_step_that_uses_the_result_is_evaluated_too() {
    let mut run = run_with(&[json!({"capture": {"missing": "lost_count"}}), json!({})]);
    run.parts[0].checks[0].captures.insert("missing".to_owned(), json!(1));
    run.parts[0].checks[0].steps[1].definition = Some(json!({"cluster": {}, "expect": ["missing == 1"]}));
    run.facts[1].source = Source::Cluster;
    recheck(&run, &[&[1]], &[]).ends(0);
    assert!(recheck(&run, &[&[]], &[]).ends(1).out.contains("`missing == 1`"));
}

#[test]
fn a_failed_step_stays_failed_and_a_missing_history_is_an_error() {
    let mut run = run_with(&[json!({"expect": ["lost == []"]})]);
    (run.verdict, run.parts[0].checks[0].steps[0].verdict) = (Verdict::Fail, Verdict::Fail);
    assert!(recheck(&run, &[&[1]], &[]).ends(1).out.contains("still holds: fail"));
    assert!(recheck(&run, &[], &[]).err.contains("it lacks the workload w"));
}

#[test]
fn a_run_without_its_conditions_is_judged_by_its_values_or_by_the_included_check() {
    let mut run = run_with(&[json!({})]);
    run.parts[0].checks[0].steps[0].definition = None;
    recheck(&run, &[&[1]], &[]).ends(0);
    recheck(&run, &[&[1, 2]], &[]).ends(3);
    run.parts[0].checks[0].uses = "async-loss".to_owned();
    recheck(&run, &[&[1, 2]], &[]).ends(1);
}
