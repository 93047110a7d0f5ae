//! The values for the pages about one student.

use labrun_diagnosis::Diagnosis;
use labrun_lab::answers::Grade;
use labrun_lab::library::builtin;
use labrun_lab::model::{Lang, Text};
use labrun_lab::results::Obstacle;
use labrun_lab::{localized, text};
use labrun_record::{Verdict, texts};
use labrun_report::{format, to_html};
use serde_json::{Value, json};

use super::explanation::explanation;
use crate::corrections::{ADJUSTMENT, TOTAL};
use crate::mark::cause::{Cause, ShownWork};
use crate::mark::score::Score;
use crate::mark::{CheckMark, Mistake, Outcome, Points, Status};
use crate::results::Results;
use crate::review::open;

/// The most rows of the model that a student sees.
const MODEL_ROWS_FOR_STUDENTS: usize = 3;

/// The values. Only the instructor's page has everything.
pub fn values(outcome: &Outcome, results: &Results, lang: Lang, is_teacher: bool) -> Value {
    let text = |text: &Text| text.get(lang).to_owned();
    let (warnings, errors): (Vec<&Mistake>, Vec<&Mistake>) = outcome.mistakes.iter().partition(|one| one.is_warning);
    let checks = outcome.checks.iter().map(|check| self::check(check, outcome, lang, is_teacher));
    let answers = outcome.answers.iter().map(|answer| {
        let correction = outcome.correction(&answer.question);
        let class = match answer.grade {
            _ if correction.is_some() && answer.points.lost() == Score::ZERO => "pass",
            _ if correction.is_some() => "fail",
            Grade::Correct => "pass",
            Grade::Wrong | Grade::Missing => "fail",
            Grade::ByHand => "inconclusive",
        };
        let explain = answer.explain.as_ref().map(text);
        let model = answer.model.as_ref().filter(|_| is_teacher).map(|model| to_html(model.get(lang)));
        json!({
            "ask": text(&answer.ask), "text": answer.text, "grade": answer.grade, "class": class, "explain": explain,
            "model": model, "correction": correction, "points": points(answer.points),
        })
    });
    let attempts = outcome.attempts.iter().map(|attempt| {
        let reason = attempt.reason.as_ref().map(text);
        json!({"run": attempt.run, "verdict": verdict(attempt.verdict, lang), "points": attempt.points.map(points), "reason": reason})
    });
    let same_run = results.same_run.iter().filter(|pair| pair.students.contains(&outcome.folder)).map(|pair| {
        let other = pair.students.iter().find(|name| **name != outcome.folder);
        json!({"other": other, "what": text(&pair.kind.title()), "found": pair.found.first(), "files": pair.files.join(", ")})
    });
    let same_answers = results.same_answers.iter().filter(|_| is_teacher);
    let same_answers = same_answers
        .filter_map(|pair| Some(json!({"other": pair.other_than(&outcome.folder)?, "question": pair.question})));
    let is_general = |item: &str| [TOTAL, ADJUSTMENT].contains(&item) || Cause::is_id(item);
    let comments = outcome.corrections.iter().filter(|it| is_general(&it.item)).map(|it| &it.comment);
    json!({
        "explanation": explanation(outcome),
        "diagnosis": diagnosis(outcome).map(|found| found.text(lang)),
        "logs": outcome.attempts.last().and_then(|attempt| attempt.logs.as_ref()),
        "comments": comments.filter(|comment| !comment.is_empty()).collect::<Vec<_>>(),
        "has_failed": outcome.checks.iter().filter(|check| check.verdict != Verdict::Pass && check.work.is_none()).count() > 1,
        "answer_mistakes": outcome.answer_mistakes.iter().map(|mistake| self::mistake(mistake, lang, false)).collect::<Vec<_>>(),
        "same_answers": same_answers.collect::<Vec<_>>(),
        "student": outcome.student,
        "lab": results.lab.as_ref().map(text),
        "status": outcome.status.word(),
        "points": outcome.points.map(points),
        "is_full": outcome.points.is_some_and(|points| points.lost() == Score::ZERO),
        "errors": errors.iter().map(|mistake| self::mistake(mistake, lang, true)).collect::<Vec<_>>(),
        "warnings": warnings.iter().map(|mistake| self::mistake(mistake, lang, true)).collect::<Vec<_>>(),
        "checks": checks.collect::<Vec<_>>(),
        "answers": answers.collect::<Vec<_>>(),
        "notes": outcome.notes.iter().filter(|note| !is_teacher || !outcome.attention.contains(note))
            .chain(outcome.details.iter().filter(|_| is_teacher)).map(text).collect::<Vec<_>>(),
        "late": outcome.late,
        "submitted": outcome.submitted,
        "attention": if is_teacher { outcome.attention.iter().map(text).collect::<Vec<_>>() } else { Vec::new() },
        "attempts": if is_teacher { attempts.collect::<Vec<_>>() } else { Vec::new() },
        "outages": outcome.outages.iter().map(|outage| {
            json!({"fault": outage.fault, "path": outage.path, "time": format::millis(outage.ms, lang)})
        }).collect::<Vec<_>>(),
        "same_run": if is_teacher { same_run.collect::<Vec<_>>() } else { Vec::new() },
        "has_run": outcome.run.is_some(),
        "needs_person": outcome.needs_person(),
        "is_rejected": outcome.status == Status::Rejected,
    })
}

/// The errors in the files stand on the same page, each with its instruction.
fn diagnosis(outcome: &Outcome) -> Option<Diagnosis> {
    let mut found = outcome.diagnosis.clone()?;
    if outcome.errors().next().is_some() {
        found.defer_to_linter();
    }
    Some(found)
}

fn check(check: &CheckMark, outcome: &Outcome, lang: Lang, is_teacher: bool) -> Value {
    let correction = outcome.correction(&check.id);
    let is_full = check.points.lost() == Score::ZERO;
    let verdict = match correction {
        Some(_) if is_full && check.verdict == Verdict::Pass => verdict(check.verdict, lang),
        Some(_) if is_full => json!({"class": "pass", "word": localized!("принято", "accepted")}),
        Some(_) if check.points.reached > Score::ZERO => {
            json!({"class": "inconclusive", "word": localized!("принято частично", "partly accepted")})
        }
        Some(_) if check.verdict != Verdict::Fail => {
            json!({"class": "fail", "word": localized!("не принято", "not accepted")})
        }
        _ => verdict(check.verdict, lang),
    };

    // A student who has all points reads nothing about a mistake, and nothing about a hidden check but its hint.
    let is_explained = is_teacher || !is_full || (correction.is_none() && check.verdict != Verdict::Pass);
    let is_visible = !check.hidden && check.work.as_ref().is_some_and(|work| work.is_visible);
    let may_see_work = is_teacher || (is_explained && is_visible);
    let reason = if check.is_doubtful() && may_see_work {
        Some(text!("на других данных запрос даёт другой результат", "the query gives another result on other data"))
    } else if correction.is_some() && may_see_work && !is_teacher && check.has_open_difference() {
        // Its own reason says that the instructor has yet to decide.
        open::differences_of(check)
    } else if is_teacher {
        let untried = check.untried.as_ref().map(Obstacle::text);
        check
            .reason
            .clone()
            .or(untried.map(|why| text!("не проверено на других данных: {why}", "not tried on other data: {why}")))
    } else {
        check.hint.clone().filter(|_| is_explained)
    };
    let mut shown = check.work.clone().filter(|_| may_see_work);
    if let Some(ShownWork { model: Some(model), tables, errors, .. }) = &mut shown
        && !is_teacher
        && tables.is_empty()
    {
        // The whole result would be the solution, and the file's other errors belong to other tasks.
        if model.rows.iter().any(|row| row.differs) {
            model.rows.retain(|row| row.differs);
        }
        model.rows.truncate(MODEL_ROWS_FOR_STUDENTS);
        errors.clear();
    }
    json!({
        "title": check.title.get(lang),
        "verdict": verdict,
        "reason": reason.as_ref().map(|reason| reason.get(lang)),
        "points": points(check.points),
        "hidden": is_teacher && check.hidden,
        "correction": correction,
        "id": check.id,
        "work": shown.map(|shown| work(&shown, lang)),
    })
}

pub fn work(work: &ShownWork, lang: Lang) -> Value {
    let mut values = json!(work);
    values["errors"] = work.errors.iter().map(|error| error.get(lang)).collect();
    values
}

pub fn points(points: Points) -> Value {
    json!({"reached": points.reached.to_string(), "of": points.of})
}

pub fn verdict(verdict: Verdict, lang: Lang) -> Value {
    let class = match verdict {
        Verdict::InfraError => "infra",
        verdict => verdict.word(),
    };
    let word = match lang {
        Lang::Ru => texts::verdict_ru(verdict),
        Lang::En => match verdict {
            Verdict::Pass => "passed",
            Verdict::Fail => "failed",
            Verdict::InfraError => "infrastructure error",
            verdict => verdict.word(),
        },
    };
    json!({"class": class, "word": word})
}

/// The pages about the codes are written for labs and projects, so mistakes in answers have none.
fn mistake(mistake: &Mistake, lang: Lang, has_page: bool) -> Value {
    let lines = mistake
        .excerpt
        .iter()
        .map(|(number, text)| json!({"number": number, "text": text, "is_it": Some(*number) == mistake.line}));
    let of_rule = mistake.rule().map(|rule| to_html(rule.explanation(lang)));
    let why = of_rule.or_else(|| explained(&mistake.code, lang)).filter(|_| has_page);
    json!({
        "message": mistake.message.get(lang),
        "help": mistake.help.as_ref().map(|help| help.get(lang)),
        "file": mistake.file,
        "line": mistake.line,
        "lines": lines.collect::<Vec<_>>(),
        "why": why,
    })
}

/// The page about a kind of mistake, without its title.
fn explained(code: &str, lang: Lang) -> Option<String> {
    let own = (lang == Lang::Ru).then(|| builtin(&format!("docs/errors/ru/{code}.md"))).flatten();
    let page = own.or_else(|| builtin(&format!("docs/errors/{code}.md")))?;
    Some(to_html(page.split_once('\n').map_or("", |(_, rest)| rest)))
}
