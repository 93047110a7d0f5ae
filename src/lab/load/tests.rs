//! Loads small labs from folders.

use std::fs;
use std::path::Path;

use super::*;
use crate::answers::Grade;
use crate::validate;

/// A lab with a read-only entry point and one language.
const LAB: &str = "lab: labrun/v1
name: mine
title: Mine
lang: en
accept_warnings: [LR0131]
topology:
  defaults:
    postgres:
      patroni:
        scope: mine
        bootstrap: {}
        postgresql:
          authentication:
            superuser: {username: postgres, password: secret}
            replication: {username: replicator, password: secret}
  nodes:
    zoo: {kind: zookeeper}
    a: {kind: postgres}
    reader: {kind: haproxy, settings: {check_path: /replica}}
parts:
  - {id: first, title: First, checks: [{use: mine}]}
questions:
  - {id: port, ask: Which port?}
  - {id: why, ask: Why?, answer: why}
";
const CHECK: &str = "check: labrun/v1\nname: mine\ntitle: Mine\nproves: It works.\nsteps:\n  - {sql: {on: a, run: SELECT 1}, expect: [first == 1]}\n";

fn write(dir: &Path, files: &[(&str, &str)]) -> String {
    for (path, text) in files {
        let path = dir.join(path);
        fs::create_dir_all(path.parent().expect("a parent")).expect("a folder");
        fs::write(path, text).expect("written");
    }
    dir.display().to_string()
}

fn messages(source: &str) -> Vec<String> {
    validate(source).diagnostics.iter().map(ToString::to_string).collect()
}

#[test]
fn the_lab_in_the_documentation_is_valid() {
    let page = include_str!("../../../docs/instructors/authors.md");
    let examples: Vec<&str> = page.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    let dir = tempfile::tempdir().expect("a folder");
    let lab = format!(
        "{}{}{}",
        examples[0],
        examples[2],
        examples[3].replace(", answer: restart", "").replace(", model: outage", "")
    );
    let files = [("lab.yaml", lab.as_str()), ("checks/has-rows.yaml", examples[1]), ("answers.yaml", examples[4])];
    assert_eq!(Some(examples[0]), library::builtin("templates/init/minimal.yaml"));
    assert_eq!(messages(&write(dir.path(), &files)), Vec::<String>::new());
}

#[test]
fn a_lab_in_one_language_needs_only_its_templates() {
    let dir = tempfile::tempdir().expect("a folder");
    let template = ("templates/questions/why.en.md.j2", "Because.");
    let lab = write(dir.path(), &[("lab.yaml", LAB), ("checks/mine.yaml", CHECK), template]);
    assert_eq!(messages(&lab), Vec::<String>::new());
    write(dir.path(), &[("lab.yaml", &LAB.replace("lang: en\n", ""))]);
    assert_eq!(messages(&lab), ["there is no template templates/questions/why.ru.md.j2"]);
}

#[test]
fn nodes_with_their_own_network_need_access_rules() {
    let dir = tempfile::tempdir().expect("a folder");
    let template = ("templates/questions/why.en.md.j2", "Because.");
    let isolating = format!("{CHECK}  - {{fault: {{do: isolate, on: leader}}}}\n");
    let lab = write(dir.path(), &[("lab.yaml", LAB), ("checks/mine.yaml", &isolating), template]);
    assert!(messages(&lab)[0].starts_with("the Patroni settings have no `pg_hba`"), "{:?}", messages(&lab));
    let with_rules = LAB.replace("bootstrap: {}", "bootstrap: {pg_hba: [host all all all md5]}");
    write(dir.path(), &[("lab.yaml", &with_rules)]);
    assert_eq!(messages(&lab), Vec::<String>::new());
}

#[test]
fn a_warning_is_accepted_only_if_it_exists() {
    let dir = tempfile::tempdir().expect("a folder");
    let template = ("templates/questions/why.en.md.j2", "Because.");
    let with = |from: &str, to: &str| {
        write(dir.path(), &[("lab.yaml", &LAB.replace(from, to)), ("checks/mine.yaml", CHECK), template])
    };
    assert_eq!(messages(&with("[LR0131]", "[]")), ["`/replica` returns 200 only on replicas"]);
    assert_eq!(messages(&with("/replica", "/primary")), ["the lab has no warning LR0131"]);
    assert!(messages(&with("LR0131", "LR1031")).contains(&"there is no code `LR1031`".to_owned()));
}

#[test]
fn an_instructors_checks_are_used_on_a_students_topology() {
    let (student, instructor) = (tempfile::tempdir().expect("a folder"), tempfile::tempdir().expect("a folder"));
    let template = ("templates/questions/why.en.md.j2", "Because.");
    let answers = ("answers.yaml", "port: 5432\n");
    let own = LAB.replace("reader:", "entry:").replace("name: mine", "name: theirs");
    let lab = write(student.path(), &[("lab.yaml", &own), ("checks/mine.yaml", CHECK), template, answers]);
    let secret = CHECK.replace("name: mine", "name: secret");
    let parts = "checks: [{use: mine}, {use: secret, points: 3}]";
    let graded = LAB.replace("checks: [{use: mine}]", parts).replace("port?}", "port?, accept: ['5432']}");
    let full = [("lab.yaml", graded.as_str()), ("checks/mine.yaml", CHECK), ("checks/secret.yaml", &secret), template];
    let source = write(instructor.path(), &full);

    let load_both = || with_checks_of(load(&lab).expect("sound"), &source);
    let loaded = load_both().expect("sound");
    let checks: Vec<_> = loaded.lab.parts[0].checks.iter().map(|check| (check.id.as_str(), check.hidden)).collect();
    assert_eq!(checks, [("mine", false), ("secret", true)]);
    assert!(loaded.lab.file.topology.nodes.contains_key("entry") && loaded.lab.file.name == "theirs");
    assert!(loaded.source_text.contains("entry:") && loaded.warnings.is_empty(), "{:?}", loaded.warnings);
    let grades = answers::grade(&loaded.lab.file.questions, &loaded.answers, &serde_json::Value::Null);
    assert_eq!(grades[0].grade, Grade::Correct);

    write(instructor.path(), &[("checks/secret.yaml", &secret.replace("on: a", "on: reader"))]);
    let error = load_both().expect_err("the student has no such node");
    assert_eq!(error.diagnostics[0].code, Code::UnknownTarget);
}
