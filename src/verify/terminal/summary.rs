//! The summary at the end of a run.

use indexmap::IndexMap;

use super::{named, painted, word};
use labrun_lab::answers::Grade;
use labrun_lab::model::Lang;
use labrun_observe::table;
use labrun_record::outage::words;
use labrun_record::run::QUESTIONS;
use labrun_record::{CheckResult, Run, Verdict, caveats, texts};
use labrun_record::{Fact, application, survival};

/// The checks with verdicts and points, outages, notes, caveats, and failures. These come last, so that they stay on the screen.
pub fn summary(run: &Run, lang: Lang, colours: bool) -> String {
    let header = match lang {
        Lang::Ru => ["часть", "проверка", "итог", "баллы"],
        Lang::En => ["part", "check", "verdict", "points"],
    };
    let mut rows: Vec<Vec<String>> = run
        .parts
        .iter()
        .flat_map(|part| part.checks.iter().map(move |check| (part, check)))
        .map(|(part, check)| {
            let points = format!("{}/{}", check.points.0, check.points.1);
            vec![part.id.clone(), check.id.clone(), word(check.verdict, lang).to_owned(), points]
        })
        .collect();
    rows.extend(run.answers.iter().map(|answer| {
        let points = format!("{}/{}", answer.points.0, answer.points.1);
        vec![QUESTIONS.to_owned(), answer.question.clone(), grade(answer.grade, lang).to_owned(), points]
    }));
    let mut text = table::table(&header, &rows);
    for survival in run.facts.iter().filter_map(Fact::survival) {
        text += &format!("\n{}\n", survival::table_of_losses(&survival).plain_text(lang));
    }
    for application in run.facts.iter().filter_map(Fact::application) {
        text += &format!("\n{}\n", application::table(&application).plain_text(lang));
    }
    text.extend(words::of_run(run, lang).iter().map(|line| format!("{line}\n")));
    text.extend(run.notes.iter().chain(&caveats::of(run)).map(|note| format!("{}\n", note.get(lang))));
    text.push_str(&failures(run, lang, colours));
    let (verdict, points) = match lang {
        Lang::Ru => ("итог", "баллы"),
        Lang::En => ("verdict", "points"),
    };
    let whole = painted(run.verdict, word(run.verdict, lang), colours);
    text.push_str(&format!("{verdict}: {whole}, {points}: {}/{}, ", run.points.0, run.points.1));
    text.push_str(&texts::time(run.took_ms, lang));
    text
}

/// Why checks were skipped, and then each check that ran and did not pass, with its step and its reason.
pub fn failures(run: &Run, lang: Lang, colours: bool) -> String {
    let mut skipped: IndexMap<&str, Vec<&str>> = IndexMap::new();
    let mut failed = String::new();
    for (part, check) in run.parts.iter().flat_map(|part| part.checks.iter().map(move |check| (part, check))) {
        let reason = check.reason.as_ref().map_or("", |reason| reason.get(lang));
        match check.verdict {
            Verdict::Pass => {}
            Verdict::Skipped => skipped.entry(reason).or_default().push(&check.id),
            verdict => {
                let verdict = painted(verdict, word(verdict, lang), colours);
                failed += &format!("\n{}/{}: {verdict}{}\n", part.id, check.id, deciding_step(check, lang));
                failed.extend(explanation(check, lang).lines().map(|line| format!("  {line}\n")));
            }
        }
    }
    let skipped: String = skipped.iter().map(|(reason, checks)| format!("{}: {reason}\n", checks.join(", "))).collect();
    if failed.is_empty() { skipped } else { format!("{skipped}{failed}\n") }
}

/// The reason and the diagnosis, without saying the same twice.
fn explanation(check: &CheckResult, lang: Lang) -> String {
    let reason = check.reason.as_ref().map_or("", |reason| reason.get(lang));
    match &check.diagnosis {
        Some(found) if reason.starts_with(found.summary.get(lang)) => found.text(lang),
        Some(found) => format!("{reason}\n{}", found.text(lang)),
        None => reason.to_owned(),
    }
}

/// Names the step that gave the check its verdict. There is none if, for example, a parameter had no value.
fn deciding_step(check: &CheckResult, lang: Lang) -> String {
    let Some(step) = check.steps.iter().find(|step| step.verdict == check.verdict) else { return String::new() };
    let title = named(&step.title, &step.id, lang);
    match lang {
        Lang::Ru => format!(" на шаге «{title}»"),
        Lang::En => format!(" at the step \"{title}\""),
    }
}

fn grade(grade: Grade, lang: Lang) -> &'static str {
    match (grade, lang) {
        (Grade::Correct, Lang::Ru) => "верно",
        (Grade::Wrong, Lang::Ru) => "неверно",
        (Grade::Missing, Lang::Ru) => "нет ответа",
        (Grade::ByHand, Lang::Ru) => "оценит преподаватель",
        (Grade::Correct, Lang::En) => "correct",
        (Grade::Wrong, Lang::En) => "wrong",
        (Grade::Missing, Lang::En) => "no answer",
        (Grade::ByHand, Lang::En) => "graded by hand",
    }
}
