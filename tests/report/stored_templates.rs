//! `labrun report` for a run whose lab has its own templates, and was edited, moved or deleted.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use labrun::record::run::OwnTemplates;

use super::fixture;
use crate::support::Sandbox;

const ANSWER: &str = "questions/mine.en.md.j2";
const LAB: &str = "lab: labrun/v1
name: own
title: Own
lang: en
topology: {defaults: {postgres: {agent: none}}, nodes: {db: {kind: postgres}}}
parts: [{id: a, title: A, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 1]}]}]
questions: [{id: restart, ask: What?, answer: mine}]
";

/// Writes the run into `run`. Its lab would be in `lab`.
fn stored(sandbox: &Sandbox, has_templates: bool) {
    let mut run = fixture::passed();
    (run.lab.name, run.lab.questions[0].answer) = ("own".to_owned(), Some("mine".to_owned()));
    let lab = sandbox.dir().join("lab/lab.yaml").display().to_string();
    let files = BTreeMap::from([(ANSWER.to_owned(), "The stored answer.".to_owned())]);
    run.templates = has_templates.then_some(OwnTemplates { lab, files });
    fs::create_dir(sandbox.dir().join("run")).unwrap();
    fs::write(sandbox.dir().join("run/run.json"), serde_json::to_vec(&run).unwrap()).unwrap();
}

fn lab(sandbox: &Sandbox, folder: &str) -> PathBuf {
    let dir = sandbox.dir().join(folder);
    fs::create_dir_all(dir.join("templates/questions")).unwrap();
    fs::write(dir.join("lab.yaml"), LAB).unwrap();
    fs::write(dir.join("templates").join(ANSWER), "The edited answer.").unwrap();
    dir
}

fn report(sandbox: &Sandbox, more: &[&str]) -> (String, String) {
    let result = sandbox.labrun(&[&["report", "./run", "--lang", "en"], more].concat()).ends(0);
    (fs::read_to_string(sandbox.dir().join("run/report.md")).unwrap(), result.err)
}

#[test]
fn the_labs_current_templates_come_before_those_of_the_run() {
    let sandbox = Sandbox::new();
    stored(&sandbox, true);
    assert!(report(&sandbox, &[]).0.contains("The stored answer."));
    let dir = lab(&sandbox, "lab");
    assert!(report(&sandbox, &[]).0.contains("The edited answer."));
    fs::write(dir.join("lab.yaml"), LAB.replace("name: own", "name: another")).unwrap();
    assert!(report(&sandbox, &[]).0.contains("The stored answer."));
}

#[test]
fn a_run_without_templates_needs_its_lab_or_keeps_its_reports() {
    let sandbox = Sandbox::new();
    stored(&sandbox, false);
    let refused =
        |more: &[&str]| sandbox.labrun(&[&["report", "./run", "--lang", "en"], more].concat()).err.contains("LR0610");
    assert!(refused(&[]) && refused(&["--to", "hand-in"]));
    let dir = lab(&sandbox, "moved");
    assert!(report(&sandbox, &[]).0.contains("The edited answer."));
    report(&sandbox, &["--to", "hand-in"]);

    fs::create_dir(sandbox.dir().join("far")).unwrap();
    fs::rename(dir, sandbox.dir().join("far/away")).unwrap();
    let (kept, note) = report(&sandbox, &[]);
    assert!(kept.contains("The edited answer.") && note.contains("that lab was not found"), "{note}");
    assert!(refused(&["--to", "hand-in"]));
    assert!(fs::read_to_string(sandbox.dir().join("hand-in/README.md")).unwrap().contains("The edited answer."));
    assert_eq!(report(&sandbox, &["--lab", "far/away"]).1, "");
}
