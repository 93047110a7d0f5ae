//! A mistake in one of a lab's own templates affects only the text that it writes.

use labrun::lab::model::Lang;
use labrun::report::{Report, Templates, render};

use super::read::section;
use super::{LANGS, fixture, report};

/// The report with a changed template.
fn with(lang: Lang, name: &str, source: &str) -> Report {
    let report =
        render(&fixture::passed(), lang, &Templates::builtin().with(name, source)).expect("it can be rendered");
    Report { markdown: crate::whole_report::whole(&report), ..report }
}

/// The lines of the report that differ from the one with the built-in templates.
fn changed(report: &Report) -> Vec<String> {
    let complete = super::report(&fixture::passed(), report.lang).markdown;
    // If a text is missing, later pictures have other numbers.
    let without_number = |line: &str| line.replace(|c: char| c.is_ascii_digit() && line.starts_with("*Figure"), "");
    let known: Vec<String> = complete.lines().map(without_number).collect();
    let new = report.markdown.lines().filter(|line| !line.is_empty() && !known.contains(&without_number(line)));
    new.map(str::to_owned).collect()
}

#[test]
fn a_wrong_answer_costs_only_this_answer() {
    for (lang, words, heading) in [
        (Lang::En, "This text could not be written.", "## Answers"),
        (Lang::Ru, "Этот текст не удалось составить.", "## Ответы"),
    ] {
        let name = format!("questions/restart.{}.md.j2", lang.code());
        for (source, reason) in [
            ("One.\n{{ project.servces }}\n", "servces"),
            ("One.\n{% if %}\n", "line 2: unexpected end"),
            ("{{ rest_port | cod }}", "cod"),
        ] {
            let report = with(lang, &name, source);
            let [note] = &changed(&report)[..] else { panic!("{source}: {:#?}", changed(&report)) };
            let plain = note.replace('\\', "");
            assert!(plain.contains(words) && plain.contains(&name) && plain.contains(reason), "{source}: {note}");
            let answers = section(&report.markdown, heading);
            assert!(section(answers, "### 1.").contains(note) && !section(answers, "### 2.").contains(note));
            assert_eq!(report.failures.len(), 1, "{:?}", report.failures);
        }
    }
}

#[test]
fn a_wrong_text_about_a_check_costs_only_this_text() {
    let report = with(Lang::En, "report/checks/failover.en.md.j2", "{{ chek.title }}");
    let [note] = &changed(&report)[..] else { panic!("{:#?}", changed(&report)) };
    assert!(note.contains("could not be written"), "{note}");
    let complete = super::report(&fixture::passed(), Lang::En).markdown;
    assert_eq!(section(&report.markdown, "## Part 3."), section(&complete, "## Part 3."));
}

#[test]
fn the_built_in_page_replaces_a_wrong_one() {
    for lang in LANGS {
        for (name, notes) in [("report/report.md.j2", 1), ("report/check.md.j2", 5)] {
            let report = with(lang, name, "{{ lab.titl }}");
            let found = changed(&report);
            assert!(found.len() == notes && found.iter().all(|note| *note == found[0]), "{name}: {found:#?}");
            assert_eq!(report.failures.len(), 1, "{:?}", report.failures);
        }
        let report = with(lang, &format!("report/words.{}.yaml", lang.code()), "page: [");
        assert_eq!((changed(&report), report.failures.len()), (Vec::new(), 1));
    }
}

#[test]
fn a_correct_report_has_no_failures() {
    for lang in LANGS {
        assert!(report(&fixture::passed(), lang).failures.is_empty());
    }
}

#[test]
fn a_sentence_with_an_empty_or_missing_value_is_left_out_and_reported() {
    let name = "report/checks/replication.en.md.j2";
    let sentence = |value: &str| {
        let source = format!("Kept.\n{{% call(e) claim(\"read\") %}}\nIt is <{{{{ {value} }}}}>.\n{{% endcall %}}\n");
        let report = with(Lang::En, name, &source);
        assert!(report.markdown.contains("Kept."), "{value}");
        (report.markdown.contains("It is <"), report.failures.iter().map(ToString::to_string).collect::<Vec<_>>())
    };
    let none = "e.read.value.sqlstate";
    for (value, why) in [
        ("[] | join(', ')", "is empty"),
        ("[] | codes", "is empty"),
        ("' ' | trim", "is empty"),
        ("' ' | code", "is empty"),
        (none, "does not exist"),
        (&format!("{none} | code"), "does not exist"),
        (&format!("{none} | node"), "does not exist"),
        (&format!("{none} | role"), "does not exist"),
        (&format!("[{none}] | codes"), "does not exist"),
    ] {
        assert_eq!(sentence(value), (false, vec![format!("template {name}, line 3: the value {why}")]), "{value}");
    }
    for intended in ["'' if true else 'x'", "'x' if false else \"\"", &format!("{none} or ''"), "e.x | default('')"] {
        assert_eq!(sentence(intended), (true, Vec::new()), "{intended}");
    }
}

#[test]
fn an_empty_value_in_an_answer_is_an_error() {
    let report = with(Lang::En, "questions/restart.en.md.j2", "It has **{{ [] | join }}**.");
    let [note] = &changed(&report)[..] else { panic!("{:#?}", changed(&report)) };
    assert!(note.contains("line 1: the value is empty"), "{note}");
}

#[test]
fn an_answer_compares_values_as_a_check_does() {
    let answer = |lag: &str| {
        let source = format!("{{% set lag = {lag} %}}\nThe lag is {{{{ 'small' if lag < 100 else 'large' }}}}.");
        changed(&with(Lang::En, "questions/restart.en.md.j2", &source)).join("\n")
    };
    assert_eq!(answer("'1.5'"), "The lag is small.");
    let unknown = answer("none");
    assert!(unknown.contains("line 2") && unknown.contains("cannot be compared"), "{unknown}");
}
