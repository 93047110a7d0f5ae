//! The empty rows of `points.csv`: those that a mark waits for, those for groups, and those for any other lost points.

use labrun_lab::{locale, localized};

use super::{EVERYBODY, Entry, TOTAL, by_hand, final_mark, version};
use crate::mark::ONLY_FILES;
use crate::mark::cause::CauseKind;
use crate::mark::score::Score;
use crate::mark::{CheckMark, Outcome, Points};
use crate::results::Results;
use crate::review::{Group, Member};
use crate::sheet::as_text;

/// The longest text in a cell, in characters. Excel allows 32,767.
const LONGEST: usize = 4_000;

/// The cells of a row, in the order of a new file.
type Row = [String; 9];

/// `results` are labrun's own, without the `entries`.
pub(super) fn rows(results: &Results, entries: &[Entry]) -> Vec<Row> {
    let mut needed = Vec::new();
    let mut optional = Vec::new();
    for own in results.outcomes.iter().filter(|outcome| outcome.basis.place != ONLY_FILES) {
        let is_entered =
            |item: &str| entries.iter().any(|it| it.folder == own.folder && it.item == item && it.is_current(own));
        if is_entered(TOTAL) {
            continue;
        }
        let outcome = &final_mark(own.clone(), entries, results.maximum);
        let is_open = own.needs_person() && outcome.needs_person();

        if !is_open {
            needed.extend(answer_rows(outcome, results).filter(|row| !is_entered(&row[1])));
        }
        for (check, before) in outcome.checks.iter().zip(&own.checks).filter(|(check, _)| !is_entered(&check.id)) {
            // The rows of the groups settle such differences, and must not come after a row for each query.
            if is_open && check.is_undecided() && !check.has_open_difference() {
                needed.push(check_row(outcome, check));
            } else if before.points.lost() > Score::ZERO {
                optional.push(check_row(outcome, check));
            }
        }

        let so_far = outcome.points.or(outcome.provisional);
        let maximum = so_far.map(|points| points.of).or(results.maximum).unwrap_or_default();
        let total = row(outcome, TOTAL, maximum, "", &note(so_far, &outcome.why(locale::lang())));
        if is_open && !waits_only_for_groups(own) {
            needed.push(total);
        } else if own.lost_in_checks(maximum) > Score::ZERO {
            optional.push(total);
        }
    }

    let groups = results.review.iter().filter_map(|group| group_row(group, results));
    needed.into_iter().chain(groups).chain(optional).collect()
}

fn waits_only_for_groups(outcome: &Outcome) -> bool {
    let mut undecided = outcome.checks.iter().filter(|check| check.is_undecided());
    outcome.waits_for_checks() && outcome.attention.len() == 1 && undecided.all(CheckMark::has_open_difference)
}

fn cell(text: &str) -> String {
    as_text(&String::from_iter(text.chars().take(LONGEST)))
}

pub(super) fn row(outcome: &Outcome, item: &str, maximum: u32, answer: &str, note: &str) -> Row {
    [
        cell(&outcome.student),
        item.to_owned(),
        String::new(),
        maximum.to_string(),
        String::new(),
        cell(answer),
        cell(note),
        outcome.folder.clone(),
        version(outcome, item),
    ]
}

fn note(so_far: Option<Points>, why: &str) -> String {
    let so_far = so_far.map(|Points { reached, of }| localized!("пока {reached} из {of}", "{reached} of {of} so far"));
    Vec::from_iter(so_far.as_deref().into_iter().chain([why]).filter(|part| !part.is_empty())).join(": ")
}

fn check_row(outcome: &Outcome, check: &CheckMark) -> Row {
    let statement = check.work.as_ref().map_or("", |work| &work.text);
    let why = check.reason.as_ref().map_or("", |reason| reason.get(locale::lang()));
    let in_one_line = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
    row(outcome, &check.id, check.points.of, &in_one_line(statement), &note(Some(check.points), &in_one_line(why)))
}

fn answer_rows<'a>(outcome: &'a Outcome, results: &'a Results) -> impl Iterator<Item = Row> + 'a {
    let error = outcome.answer_mistakes.iter().find(|mistake| !mistake.is_warning);
    by_hand(outcome).map(move |answer| {
        let copies = results.same_answers.iter().filter(|pair| pair.question == answer.question);
        let copies = copies.filter_map(|pair| pair.other_than(&outcome.folder));
        let copies =
            copies.map(|other| localized!("почти тот же ответ у {other}", "{other} has almost the same answer"));
        let notes = Vec::from_iter(copies.chain(error.map(|error| error.with_place().get(locale::lang()).to_owned())));
        row(outcome, &answer.question, answer.points.of, answer.text.as_deref().unwrap_or_default(), &notes.join("; "))
    })
}

/// Its `version` lists the submissions that the instructor can see now, so that a later one gets no points unseen.
fn group_row(group: &Group, results: &Results) -> Option<Row> {
    let mut rest = group.clone();
    rest.members.retain(|member| !member.is_decided);
    let largest = rest.members.iter().map(Member::points_at_stake).max()?;

    let outcomes =
        results.outcomes.iter().filter(|outcome| rest.members.iter().any(|member| member.folder == outcome.folder));
    let versions = Vec::from_iter(outcomes.map(|outcome| version(outcome, &group.id))).join(" ");
    let mut summary = cell(rest.summary().get(locale::lang()));
    if group.cause.kind == CauseKind::Doubtful {
        summary += &localized!("; впишите баллы, которые остаются у каждого", "; enter the points that each one keeps");
    }
    Some([
        EVERYBODY.to_owned(),
        group.id.clone(),
        String::new(),
        largest.to_string(),
        String::new(),
        String::new(),
        summary,
        String::new(),
        versions,
    ])
}
