//! A lab's own templates: which are used, stored, and can be rendered.

use std::fs;

use super::*;
use crate::{load, validate, with_checks_of};

const LAB: &str = "lab: labrun/v1
name: mine
title: Mine
lang: en
vars: {n: 40}
topology: {defaults: {postgres: {agent: none}}, nodes: {db: {kind: postgres}}}
parts:
  - {id: sum, title: Sum, steps: [{sql: {on: db, run: SELECT 42}, capture: {total: first}, expect: [first == 42]}]}
";

fn lab(more: &str, files: &[(&str, &str)]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("lab.yaml"), format!("{LAB}{more}")).unwrap();
    for (name, text) in files {
        let path = dir.path().join("templates").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    dir
}

fn findings(more: &str, files: &[(&str, &str)]) -> Vec<String> {
    let found = validate(lab(more, files).path().to_str().unwrap()).diagnostics;
    found.iter().map(|it| format!("{}; {}", it.message.en(), it.help.as_ref().map_or("", |help| help.en()))).collect()
}

#[test]
fn an_unused_template_gets_the_name_that_was_meant() {
    for (name, meant) in [
        ("hand-in.md.j2", "report/hand-in.md.j2"),
        ("report/checks/sum.en.md.j2", "report/checks/part_sum.en.md.j2"),
        ("report/checks/part_sum.md.j2", "report/checks/part_sum.en.md.j2"),
        ("report/reprot.md.j2", "report/report.md.j2"),
    ] {
        let expected = format!("nothing uses templates/{name}; did you mean `templates/{meant}`?");
        assert_eq!(findings("", &[(name, "Text.")]), [expected]);
    }
    let words = findings(
        "",
        &[("report/words.en.yaml", "page: {zzzzzzz: X, mine: Y}"), ("report/report.md.j2", "{{ w.mine }}")],
    );
    assert!(matches!(&words[..], [only] if only.starts_with("no template reads `w.zzzzzzz`")), "{words:?}");
}

#[test]
fn a_template_that_another_one_includes_is_used() {
    let files = [("report/hand-in.md.j2", "{% include 'report/cover.' ~ lang ~ '.j2' %}"), ("report/cover.en.j2", "A")];
    assert_eq!(findings("", &files), [""; 0]);
    assert_eq!(findings("", &files[1..]).len(), 1);
}

#[test]
fn a_layout_that_cannot_be_rendered_is_reported() {
    let of = |text: &str| findings("", &[("report/report.md.j2", text)]);
    let itself = "the template report/report.md.j2 includes itself; the built-in one is `builtin/report/report.md.j2`";
    assert_eq!(of("{% extends 'report/report.md.j2' %}"), [itself]);
    let extends = "{% extends 'builtin/report/report.md.j2' %}\n";
    assert_eq!(
        of(&format!("{extends}{{% block goal %}}{{{{ super() }}}}{{% if short %}}A{{% endif %}}{{% endblock %}}")),
        [""; 0]
    );
    assert!(of(&format!("{extends}{{% block gaol %}}A{{% endblock %}}"))[0].ends_with("did you mean `goal`?"));
    assert!(of(&format!("{extends}A cover"))[0].contains("outside of blocks"));
    assert_eq!(findings("", &[("report/hand-in.md.j2", "A cover\n{% include 'report/report.md.j2' %}")]), [""; 0]);
}

#[test]
fn questions_read_vars_and_captured_values() {
    let file = [("questions/a.en.md.j2", "{{ vars.n }} {{ checks.sum.total }}")];
    let questions = "questions:
  - {id: a, ask: 'Is it {{ vars.n }}?', answer: a}
  - {id: b, ask: B, answer_text: '{{ checks.sum.total | num }}'}
  - {id: c, ask: C, accept: ['{{ checks.sum.total }}']}
";
    assert_eq!(findings(questions, &file), [""; 0]);
    let wrong = findings(&questions.replace("total", "totl"), &[(file[0].0, "{{ checks.sum.totl }}")]);
    assert!(wrong.len() == 2 && wrong.iter().all(|it| it.contains("total`")), "{wrong:?}");
    assert!(findings(questions, &[(file[0].0, "{{ checks.sum.totl }}")])[0].contains("total`"));
}

#[test]
fn a_run_stores_no_model_answers_and_no_texts_of_hidden_checks() {
    let more = "  - {id: secret, title: S, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 1]}]}
questions: [{id: a, ask: A, answer: a}, {id: b, ask: B, model: b}]";
    let kept = ["questions/a.en.md.j2", "report/checks/part_sum.en.md.j2", "report/words.en.yaml"];
    let names = kept.into_iter().chain(["questions/b.en.md.j2", "report/checks/part_secret.en.md.j2"]);
    let (instructor, student) = (lab(more, &Vec::from_iter(names.map(|name| (name, "{}")))), lab("", &[]));
    let student = load(student.path().to_str().unwrap()).unwrap();
    let loaded = with_checks_of(student, instructor.path().to_str().unwrap()).unwrap();
    assert_eq!(Vec::from_iter(for_run(&loaded).unwrap().into_keys()), kept);
}

#[test]
fn a_built_in_template_is_copied_once_in_the_labs_language() {
    let dir = lab("", &[]);
    for (name, path) in [("report", "report/report.md.j2"), ("words", "report/words.en.yaml")] {
        assert_eq!(export(name, dir.path()).unwrap(), [dir.path().join("templates").join(path)]);
        assert!(export(name, dir.path()).unwrap_err().message.en().ends_with("already exists"));
    }
    assert!(validate(dir.path().to_str().unwrap()).diagnostics.is_empty());
    assert_eq!(export("checks/failovr", dir.path()).unwrap_err().help.unwrap().en(), "did you mean `checks/failover`?");
}
