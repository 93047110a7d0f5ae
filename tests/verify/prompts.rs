//! A command with a prompt in a report prints what the report shows.

use std::fs;
use std::process::Command;

use crate::support::{CommandResult, Sandbox};

const LAB: &str = r#"lab: labrun/v1
name: own
title: Own
lang: en
topology:
  nodes:
    db: {kind: postgres, agent: none}
parts:
  - id: all
    title: All
    proves: The program `printf` runs.
    steps:
      - sql: {on: db, run: "CREATE TABLE t (a int, b text); INSERT INTO t VALUES (1, 'w'), (2, 'x')"}
      - title: The rows
        sql: {on: db, run: SELECT * FROM t ORDER BY a}
        expect: [count == 2, step_ms < 60000]
      - sql: {on: db, run: SELECT NULL}
      - sql: {on: db, run: SELECT 1 / 0}
        expect: [sqlstate == '22012']
      - title: A title that explains this step
        exec: {on: db, argv: [printf, '\033[1mRunning\033[0m\n']}
        expect: [code == 0]
      - exec: {on: db, argv: [echo, plain]}
      - sql: {on: db, run: SELECT max(a) FROM t}
      - fault: {do: restart, on: db}
      - {cluster: {}, within: 60s, expect: [cluster.leader == 'db']}
      - logs: {on: db, matches: ready to accept}
"#;

#[test]
fn each_command_with_a_prompt_prints_its_output_again() {
    let sandbox = Sandbox::new();
    fs::write(sandbox.dir().join("lab.yaml"), LAB).unwrap();
    sandbox.labrun(&["run", ".", "--no-publish", "--lang", "en"]).ends(0);
    let read = |name: &str| fs::read_to_string(sandbox.output.join("own/runs/latest").join(name)).unwrap();
    let (report, evidence) = (read("report.en.md"), read("evidence.en.md"));
    assert!(report.contains("The program `printf` runs.") && !report.contains("\n$ "), "{report}");
    assert!(!read("report.en.html").contains('\u{fffd}'), "colour codes are removed");

    let pictures = fs::read_dir(sandbox.output.join("own/runs/latest/images")).unwrap().flatten();
    let pictures = String::from_iter(pictures.map(|file| fs::read_to_string(file.path()).unwrap()));
    assert_eq!(pictures.matches(">$<").count(), 4, "two queries and two programs");
    assert!(pictures.contains("# A title that explains this step") && !pictures.contains("step_ms"));

    let terminals = Vec::from_iter(evidence.split("```console\n$ ").skip(1));
    assert_eq!(terminals.len(), 2, "the other two have notes of labrun in the evidence");
    let mut commands =
        Vec::from_iter(terminals.iter().map(|it| it.split("\n```").next().unwrap().split_once('\n').unwrap()));
    let rows = " a | b\n---+---\n 1 | w\n 2 | x\n(2 rows)";
    assert!(evidence.contains(rows), "{evidence}");
    commands.push(("labrun sql --on db 'SELECT * FROM t ORDER BY a'", rows));
    for (command, output) in commands {
        let mut shell = Command::new("sh");
        shell.args(["-c", &command.replacen("labrun", "\"$0\"", 1), env!("CARGO_BIN_EXE_labrun")]);
        let ran = CommandResult::of(shell.env("LABRUN_OUTPUT", &sandbox.output).output().unwrap()).ends(0);
        assert_eq!(ran.out.trim_end(), output, "{command}");
    }
}
