//! The values for the overview of a course.

use std::collections::BTreeMap;

use labrun_lab::model::{Lang, Text};
use labrun_record::Verdict;
use labrun_report::format;
use serde_json::{Value, json};

use super::student::{points, work};
use crate::corrections::Form;
use crate::mark::Outcome;
use crate::mark::cause::CauseKind;
use crate::results::Results;
use crate::review::open::entries_of_lab;
use crate::review::{Group, Tally};

/// The most bars that show each number of points; with more points, a bar shows a range.
const BARS: u32 = 11;

/// The values.
pub fn values(results: &Results, form: &Form, lang: Lang) -> Value {
    let text = |text: &Text| text.get(lang).to_owned();
    let student = |outcome: &Outcome| {
        json!({
            "name": outcome.student,
            "folder": outcome.folder,
            "status": outcome.status.word(),
            "points": outcome.points.map(points),
            "provisional": outcome.provisional.map(points),
            "unread": outcome.unread,
            "why": outcome.why(lang),
            "error": outcome.errors().next().map(|mistake| text(&mistake.message)),
            "late": outcome.late,
            "submitted": outcome.submitted,
            "needs_person": outcome.needs_person(),
        })
    };
    let students: Vec<Value> = results.outcomes.iter().map(student).collect();
    let name = |folder: &String| {
        let known = results.outcomes.iter().find(|outcome| outcome.folder == *folder);
        known.map_or_else(|| folder.clone(), |outcome| outcome.student.clone())
    };
    json!({
        "lab": results.lab.as_ref().map(text),
        "count": results.count(),
        "not_graded": results.not_graded.iter().map(|submission| &submission.student).collect::<Vec<_>>(),
        "graded": results.outcomes.iter().filter(|outcome| outcome.points.is_some()).count(),
        "review": Vec::from_iter(results.review.iter().map(|one| group(one, results, form, lang))),
        "tally": Tally::of(&results.outcomes, &results.review).lines().iter().map(text).collect::<Vec<_>>(),
        "decided_line": decided_line(results, form),
        "form": json!(form).to_string(),
        "untried": untried(&results.outcomes, lang),
        "bars": bars(&results.outcomes),
        "checks": checks(&results.outcomes, lang),
        "outages": outages(&results.outcomes, lang),
        "mistakes": mistakes(&results.outcomes, lang),
        "students": students,
        "missing": results.missing(),
        "ignored": results.ignored,
        "not_in_sheet": results.not_in_sheet.iter().map(name).collect::<Vec<_>>(),
        "without": results.without,
        "same_answers": results.same_answers.iter().map(|pair| json!({
            "students": pair.students.iter().map(|folder| json!({"name": name(folder), "folder": folder})).collect::<Vec<_>>(),
            "question": pair.question,
        })).collect::<Vec<_>>(),
        "same_run": results.same_run.iter().map(|pair| json!({
            "students": pair.students.iter().map(|folder| json!({"name": name(folder), "folder": folder})).collect::<Vec<_>>(),
            "what": text(&pair.kind.title()),
            "found": pair.found.iter().take(3).collect::<Vec<_>>(),
            "files": pair.files,
        })).collect::<Vec<_>>(),
    })
}

fn group(group: &Group, results: &Results, form: &Form, lang: Lang) -> Value {
    let mut members = Vec::new();
    for member in &group.members {
        let Some(outcome) = results.outcomes.iter().find(|it| it.folder == member.folder) else { continue };
        let check = outcome.checks.iter().find(|check| check.causes().any(|cause| *cause == group.cause));
        members.push(json!({
            "name": outcome.student,
            "folder": member.folder,
            "points": member.points,
            "example": member.example.get(lang),
            "work": check.and_then(|check| check.work.as_ref()).map(|shown| work(shown, lang)),
            "field": form.field(&group.id, Some(&member.folder)),
        }));
    }
    json!({
        "id": group.id,
        "size": group.size().get(lang),
        "title": group.cause.full_title().get(lang),
        "kind": group.cause.kind.text().get(lang),
        "needs_look": group.cause.kind != CauseKind::Wrong,
        "is_doubtful": group.cause.kind == CauseKind::Doubtful,
        "is_difference": group.cause.difference.is_some(),
        "lines_of_lab": group.cause.difference.and_then(entries_of_lab).map(|entries| entries.map(|it| line_of_lab(&[it]))),
        "is_decided": group.is_decided(),
        "field": form.field(&group.id, None),
        "members": members,
    })
}

fn line_of_lab(entries: &[&str]) -> String {
    format!("queries: {{{}}}", entries.join(", "))
}

/// The line that makes the instructor's decisions about forms a part of the lab. A lab cannot give half of the points.
fn decided_line(results: &Results, form: &Form) -> Option<String> {
    let mut entries = Vec::new();
    for group in &results.review {
        let Some([accepting, rejecting]) = group.cause.difference.and_then(entries_of_lab) else { continue };
        match form.field(&group.id, None).map(|field| field.points.replace(' ', "")).as_deref() {
            Some("100%") => entries.push(accepting),
            Some("0" | "0%") => entries.push(rejecting),
            _ => {}
        }
    }
    if entries.is_empty() { None } else { Some(line_of_lab(&entries)) }
}

/// The checks whose queries were not tried on other data, each with the reason and the students.
fn untried(outcomes: &[Outcome], lang: Lang) -> Vec<Value> {
    let mut students = BTreeMap::<(&str, String), Vec<&str>>::new();
    for outcome in outcomes {
        for check in &outcome.checks {
            if let Some(obstacle) = &check.untried {
                let reason = obstacle.text().get(lang).to_owned();
                students.entry((check.title.get(lang), reason)).or_default().push(&outcome.student);
            }
        }
    }
    students.into_iter().map(|((check, why), names)| json!({"check": check, "why": why, "names": names})).collect()
}

/// How many students have how many points.
fn bars(outcomes: &[Outcome]) -> Vec<Value> {
    let marks: Vec<_> = outcomes.iter().filter_map(|outcome| outcome.points).collect();
    let Some(most) = marks.iter().map(|points| points.of).max() else { return Vec::new() };
    let width = (most + 1).div_ceil(BARS).max(1);
    let counts: Vec<(u32, usize)> = (0..=most)
        .step_by(width as usize)
        .map(|from| {
            (
                from,
                marks.iter().filter(|points| (from..from + width).contains(&(points.reached.value() as u32))).count(),
            )
        })
        .collect();
    let highest = counts.iter().map(|(_, count)| *count).max().unwrap_or(1).max(1);
    let label = |from: u32| match width {
        1 => from.to_string(),
        _ => format!("{from}–{}", (from + width - 1).min(most)),
    };
    counts
        .iter()
        .map(|(from, count)| json!({"label": label(*from), "count": count, "percent": count * 100 / highest}))
        .collect()
}

/// How often each check passed.
fn checks(outcomes: &[Outcome], lang: Lang) -> Vec<Value> {
    let mut checks: Vec<(&str, &Text, [usize; 3])> = Vec::new();
    for check in outcomes.iter().flat_map(|outcome| &outcome.checks) {
        let place = checks.iter().position(|(id, ..)| *id == check.id).unwrap_or_else(|| {
            checks.push((&check.id, &check.title, [0; 3]));
            checks.len() - 1
        });
        let column = match check.verdict {
            Verdict::Pass => 0,
            Verdict::Fail => 1,
            _ => 2,
        };
        checks[place].2[column] += 1;
    }
    let row = |(_, title, [passed, failed, other]): &(&str, &Text, [usize; 3])| {
        let all = (passed + failed + other).max(1);
        let percent = passed * 100 / all;
        json!({"title": title.get(lang), "passed": passed, "failed": failed, "other": other, "percent": percent})
    };
    checks.iter().map(row).collect()
}

/// The range of the measured outages, by fault and path.
fn outages(outcomes: &[Outcome], lang: Lang) -> Vec<Value> {
    let mut times = BTreeMap::<(&str, &str), Vec<u64>>::new();
    for outage in outcomes.iter().flat_map(|outcome| &outcome.outages) {
        times.entry((&outage.fault, &outage.path)).or_default().push(outage.ms);
    }
    let row = |((fault, path), mut times): ((&str, &str), Vec<u64>)| {
        times.sort_unstable();
        let shown = [times[0], times[times.len() / 2], times[times.len() - 1]].map(|ms| format::millis(ms, lang));
        json!({"fault": fault, "path": path, "count": times.len(), "min": shown[0], "median": shown[1], "max": shown[2]})
    };
    times.into_iter().map(row).collect()
}

/// The most frequent mistakes.
fn mistakes(outcomes: &[Outcome], lang: Lang) -> Vec<Value> {
    let mut counts = BTreeMap::<&str, (usize, &Text)>::new();
    for outcome in outcomes {
        let mut seen = Vec::new();
        for mistake in outcome.errors().filter(|mistake| !seen.contains(&mistake.code)).collect::<Vec<_>>() {
            if !seen.contains(&mistake.code) {
                counts.entry(&mistake.code).or_insert((0, &mistake.message)).0 += 1;
                seen.push(mistake.code.clone());
            }
        }
    }
    let mut rows: Vec<_> = counts.into_iter().collect();
    rows.sort_by_key(|(code, (count, _))| (std::cmp::Reverse(*count), *code));
    let row = |(code, (count, message)): (&str, (usize, &Text))| json!({"code": code, "count": count, "example": message.get(lang)});
    rows.into_iter().take(10).map(row).collect()
}
