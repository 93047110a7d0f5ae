//! `labrun status` names the faults in effect, and an unfinished edit.

use serde_json::json;

use crate::support::{Sandbox, until};

const LAB: &str = "
lab: labrun/v1
name: mine
title: One server
topology:
  nodes:
    db: {kind: postgres, agent: none}
    # more nodes
parts: [{id: up, title: Up, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 1]}]}]
";

fn deployed(lab: &str) -> Sandbox {
    let sandbox = Sandbox::new();
    std::fs::write(sandbox.dir().join("lab.yaml"), lab).unwrap();
    sandbox.labrun(&["deploy", "."]).ends(0);
    sandbox
}

#[test]
fn a_fault_is_named_until_it_ends() {
    let sandbox = deployed(&LAB.replace("{kind: postgres, agent: none}", "{kind: postgres}\n    etcd: {kind: etcd}"));
    // Without its agent, PostgreSQL goes on answering.
    sandbox.labrun(&["fault", "freeze", "db"]).ends(0);
    let text = sandbox.labrun(&["status"]).ends(0).out;
    assert!(text.contains("! faults in effect: freeze db; to undo them: labrun heal --output "), "{text}");
    let status = sandbox.labrun(&["status", "--json"]).ends(0).json();
    assert_eq!((&status["faults"][0]["kind"], &status["ready"]), (&json!("freeze"), &json!(false)));

    sandbox.labrun(&["heal"]).ends(0);
    let status = sandbox.status_when("mine", "ready again", |status| status["ready"] == true);
    assert_eq!(status["faults"], json!([]));

    // `deploy` calls it ready, so it has to end the fault even if the lab is unchanged.
    sandbox.labrun(&["fault", "freeze", "db"]).ends(0);
    let said = sandbox.labrun(&["deploy", "."]).ends(0).all();
    assert!(said.contains("undone: freeze db"), "{said}");
    assert_eq!(sandbox.labrun(&["status", "--json"]).ends(0).json()["faults"], json!([]));

    // The journal does not learn that the agent has started PostgreSQL again.
    sandbox.labrun(&["fault", "crash", "db"]).ends(0);
    let status = sandbox.status_when("mine", "recovered", |status| status["ready"] == true);
    assert_eq!(status["faults"], json!([]));
}

#[test]
fn an_edit_is_named_until_it_is_finished() {
    let sandbox = deployed(LAB);
    // The edit waits for this node until the test lets it become ready.
    let gate = sandbox.dir().join("gate");
    let node = format!(
        "late: {{kind: service, program: {{command: [sleep, infinity]}}, ready: {{exec: [test, -e, {}]}}}}",
        gate.display()
    );
    std::fs::write(sandbox.dir().join("lab.yaml"), LAB.replace("# more nodes", &node)).unwrap();
    let mut editing = sandbox.command(&["deploy", "."]).spawn().unwrap();
    until("the new node runs", || sandbox.processes().iter().any(|process| process.contains("sleep infinity")));
    let meanwhile = sandbox.labrun(&["status"]).ends(0).out;
    editing.kill().unwrap();
    editing.wait().unwrap();
    assert!(meanwhile.contains("is still running"), "{meanwhile}");

    std::fs::write(gate, "").unwrap();
    let status = sandbox.status_when("mine", "all answer", |status| status["not_ready"] == "an edit is unfinished");
    assert_eq!((&status["unfinished_edit"], &status["ready"]), (&json!(true), &json!(false)));
    let text = sandbox.labrun(&["status"]).ends(0).out;
    let (_, suggested) = text.split_once("to finish it: labrun ").expect(&text);

    let mut finishing = std::process::Command::new(env!("CARGO_BIN_EXE_labrun"));
    assert!(finishing.args(suggested.split_whitespace()).status().unwrap().success());
    let status = sandbox.labrun(&["status", "--json"]).ends(0).json();
    assert_eq!((&status["unfinished_edit"], &status["ready"]), (&json!(false), &json!(true)));
}
