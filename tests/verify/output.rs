//! What a run prints, in a pipe and on a terminal.

use std::process::{Command, Stdio};

use regex::Regex;

use crate::support::{CommandResult, Sandbox};

const COLUMNS: usize = 80;
const REFERENCE: &str = "run ha-postgres --clean-on-success --no-publish";

/// Runs labrun on a terminal. `out` has all that it wrote.
fn on_terminal(sandbox: &Sandbox, words: &str) -> CommandResult {
    let labrun = sandbox.command(&[]);
    let mut script = Command::new("script");
    script.args([
        "-qec",
        &format!("stty cols {COLUMNS} rows 24; exec \"$LABRUN\" {words} --output output"),
        "/dev/null",
    ]);
    script.envs(labrun.get_envs().filter_map(|(name, value)| Some((name, value?))));
    script.env("LABRUN", labrun.get_program()).env("TERM", "xterm").env("SHELL", "/bin/sh").env_remove("NO_COLOR");
    CommandResult::of(script.current_dir(sandbox.dir()).stdin(Stdio::null()).output().unwrap())
}

/// The rows that remain on the terminal. Returning to the start of a row erases it.
fn rows(written: &str) -> Vec<String> {
    let text = Regex::new(r"\x1b\[[0-9;]*[mK]").unwrap().replace_all(written, "").replace("\r\n", "\n");
    let (mut rows, mut row) = (Vec::new(), String::new());
    for c in text.chars() {
        match c {
            '\r' => row.clear(),
            '\n' => rows.push(std::mem::take(&mut row)),
            _ if row.chars().count() == COLUMNS => rows.push(std::mem::replace(&mut row, c.to_string())),
            _ => row.push(c),
        }
    }
    rows
}

#[test]
fn the_reference_lab_fits_into_40_rows_of_a_terminal_in_russian() {
    let written = on_terminal(&Sandbox::new(), &format!("{REFERENCE} --lang ru")).ends(0).out;
    let rows = rows(&written);
    assert!(rows.len() <= 40, "{rows:#?}");
    assert!(rows.iter().any(|row| row == "  labrun check my-project"), "{rows:#?}");
    assert_eq!(rows.iter().filter(|row| row.starts_with("пройдено")).count(), 5, "{rows:#?}");
    assert!(written.contains("запускаются") && !rows.concat().contains("запускаются"), "{written}");
}

#[test]
#[ignore = "slow"]
fn the_reference_lab_fits_into_40_lines_of_a_pipe() {
    let result = Sandbox::new().labrun(&Vec::from_iter(REFERENCE.split(' '))).ends(0);
    let all = result.err + &result.out;
    assert!(rows(&all).len() <= 40 && !all.contains(['\r', '\x1b']), "{all}");
    assert_eq!(all.matches("writes through HAProxy").count(), 1, "{all}");
}

/// Its nodes have the names of roles, its titles have parameters, and its second check fails.
fn small_lab() -> String {
    format!("{}/tests/verify/labs/greetings", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn a_failed_step_is_shown_last_and_the_others_only_on_request() {
    let sandbox = Sandbox::new();
    let brief = sandbox.labrun(&["run", &small_lab()]).ends(1);
    assert!(!brief.all().contains("The node starts again"), "{}", brief.all());
    let end =
        "\nsecond/wrong: fail at the step \"The node answers\"\n  .*It must say hello.*\n\nverdict: fail, points: 1/3";
    assert!(Regex::new(end).unwrap().is_match(&brief.out), "{}", brief.out);
    assert_eq!(brief.all().matches("It must say hello").count(), 1, "{}", brief.all());
    let verbose = sandbox.labrun(&["verify", "--verbose"]).ends(1);
    assert_eq!(verbose.err.matches("The node starts again").count(), 2, "{}", verbose.err);
}

#[test]
fn a_title_has_the_values_of_its_parameters_everywhere() {
    let sandbox = Sandbox::new();
    let printed = sandbox.labrun(&["run", &small_lab()]).ends(1).err;
    let read = |name: &str| std::fs::read_to_string(sandbox.output.join("greetings/runs/latest").join(name)).unwrap();
    let junit = sandbox.labrun(&["report", "--format", "junit"]).out;
    for text in [&printed, &junit, &read("events.jsonl"), &read("report.en.md"), &read("evidence.en.md")] {
        assert!(text.contains("dcs says hello") && text.contains("proxy says no hello"), "{text}");
    }
    assert!(read("report.en.md").contains("The node dcs is polite."));
    assert!(junit.contains("leader says …"), "{junit}");
    assert!(sandbox.labrun(&["steps"]).ends(0).out.contains("dcs says hello"));
    assert!(sandbox.labrun(&["step", "--dry-run"]).ends(0).out.contains("The node dcs is polite."));
}

#[test]
fn a_node_can_have_the_name_of_a_role_that_the_lab_lacks() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["run", &small_lab(), "--only", "first"]).ends(0);
    for node in ["replica", "proxy", "leader", "dcs"] {
        assert!(sandbox.labrun(&["stop", node]).ends(0).all().contains(&format!("{node} is stopped")));
        sandbox.labrun(&["start", node]).ends(0);
    }
}

#[test]
fn a_secret_in_a_title_is_masked() {
    let sandbox = Sandbox::new();
    let lab = include_str!("labs/greetings/lab.yaml")
        .replace("word: hello", "word: s3cr3t-word")
        .replace("kind: service,", "kind: service, environment: {PASSWORD: s3cr3t-word},");
    std::fs::create_dir(sandbox.dir().join("checks")).unwrap();
    std::fs::write(sandbox.dir().join("lab.yaml"), lab).unwrap();
    std::fs::write(sandbox.dir().join("checks/greets.yaml"), include_str!("labs/greetings/checks/greets.yaml"))
        .unwrap();
    let printed = sandbox.labrun(&["run", ".", "--only", "first"]).ends(1).all();
    for text in [printed, sandbox.labrun(&["report", "--format", "junit"]).out] {
        assert!(text.contains("dcs says ") && !text.contains("s3cr3t"), "{text}");
    }
}
