use std::path::Path;

use labrun_record::Verdict;

use super::*;
use crate::intake::Delivery;
use crate::intake::identity::Identity;
use crate::mark::{Basis, CheckMark, Correction, Mistake, Outcome, Points};
use labrun_lab::text;

fn outcome() -> Outcome {
    let student = "<b>Анна</b>".to_owned();
    let delivery = Delivery { student, identity: Identity::Name, late: true, submitted: None, parts: Vec::new() };
    let mut outcome = Outcome::new("anna", &delivery, Basis::default()).graded(Points::new(1, 3));
    outcome.mistakes.push(Mistake {
        code: "LR0701".to_owned(),
        rule: None,
        is_warning: false,
        message: text!("проверка проходит на репликах", "the check passes on replicas"),
        help: Some(text!("уберите /health", "remove /health")),
        file: Some("haproxy.cfg".to_owned()),
        line: Some(7),
        component: labrun_lint::Component::Proxy,
        excerpt: vec![(6, "listen <x>".to_owned()), (7, "option httpchk /health".to_owned())],
    });
    outcome.checks.push(CheckMark {
        id: "secret".to_owned(),
        title: text!("Скрытая проверка", "A hidden check"),
        verdict: Verdict::Fail,
        reason: Some(text!("ожидалось 42", "expected 42")),
        hint: Some(text!("посмотрите журнал", "look at the log")),
        points: Points::new(0, 2),
        hidden: true,
        cause: None,
        further_causes: Vec::new(),
        work: Some(crate::mark::cause::ShownWork { text: "SELECT 4242".to_owned(), ..Default::default() }),
        untried: None,
    });
    outcome
}

fn pages(lang: Lang) -> (tempfile::TempDir, impl Fn(&str) -> String) {
    let dir = tempfile::tempdir().unwrap();
    let results = Results {
        lab: Some(text!("Работа 1", "Lab 1")),
        outcomes: vec![outcome()],
        all: vec!["anna".to_owned(), "bo".to_owned()],
        ..Results::default()
    };
    write(dir.path(), &results, &Form::default(), lang).unwrap();
    let root = dir.path().to_owned();
    (dir, move |path: &str| std::fs::read_to_string(Path::new(&root).join(path)).unwrap())
}

#[test]
fn students_see_their_mistakes_but_nothing_of_hidden_checks() {
    for (lang, shown, why) in [
        (Lang::Ru, "Проверка проходит на репликах", "Почему это важно"),
        (Lang::En, "The check passes on replicas", "Why this matters"),
    ] {
        let (_dir, page) = pages(lang);
        let feedback = page("anna/feedback.html");
        for text in [shown, why, "haproxy.cfg:7", "listen &lt;x&gt;", "&lt;b&gt;Анна&lt;"] {
            assert!(feedback.contains(text), "{text}: {feedback}");
        }
        let teacher = page("anna/teacher.html");
        assert!(teacher.contains("42") && !feedback.contains("42"), "{feedback}");
        assert!(!feedback.contains("<b>Анна"), "{feedback}");
    }
}

#[test]
fn an_open_check_that_got_no_points_is_not_accepted() {
    let mut outcome = outcome();
    outcome.checks[0].verdict = Verdict::Inconclusive;
    outcome.corrections.push(Correction { item: "secret".to_owned(), points: 0.into(), comment: String::new() });
    let dir = tempfile::tempdir().unwrap();
    let results = Results { outcomes: vec![outcome], ..Results::default() };

    write(dir.path(), &results, &Form::default(), Lang::En).unwrap();

    assert!(std::fs::read_to_string(dir.path().join("anna/feedback.html")).unwrap().contains(">not accepted<"));
}

#[test]
fn text_in_backticks_is_code() {
    assert_eq!(inline("use `a<b>` & `c"), "use <code>a&lt;b&gt;</code> &amp; `c");
    assert_eq!((inline("`x`"), sentence("ясно")), ("<code>x</code>".to_owned(), "Ясно".to_owned()));
}

#[test]
fn the_overview_has_the_whole_course() {
    let (_dir, page) = pages(Lang::En);
    let overview = page("overview.html");
    for text in ["href=\"anna/teacher.html\"", "1 of 3", "A hidden check", "LR0701", "<p>bo</p>"] {
        assert!(overview.contains(text), "{text}: {overview}");
    }
}
