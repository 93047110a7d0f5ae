//! Makes the final mark from labrun's result and the instructor's entries. There is none while anything is in doubt.

use labrun_lab::model::Text;
use labrun_lab::text;

use super::{ADJUSTMENT, Entry, FILE, TOTAL, by_hand, groups};
use crate::mark::cause::Cause;
use crate::mark::score::Score;
use crate::mark::{Correction, Outcome, Points, Status};

/// The result with the instructor's entries. `maximum` is that of the lab.
pub fn final_mark(mut outcome: Outcome, entries: &[Entry], maximum: Option<u32>) -> Outcome {
    let maximum = outcome.points.map(|points| points.of).or(maximum).unwrap_or_default();
    let mut problems = add_corrections(&mut outcome, entries, maximum);
    problems.extend(groups::add_corrections(&mut outcome, entries, maximum));

    let mut reached = outcome.points.or(outcome.provisional).map(|points| points.reached);
    for correction in &outcome.corrections {
        let answers = outcome.answers.iter_mut().map(|answer| (&answer.question, &mut answer.points));
        let checks = outcome.checks.iter_mut().map(|check| (&check.id, &mut check.points));
        if let Some((_, points)) = answers.chain(checks).find(|(item, _)| **item == correction.item) {
            reached = reached.map(|reached| reached - points.reached + correction.points);
            points.reached = correction.points;
        }
    }

    settle_checks(&mut outcome);
    if let Some(refund) = outcome.corrections.iter().find(|correction| Cause::is_id(&correction.item)) {
        let for_answers = outcome.answers.iter().map(|answer| answer.points.reached).sum();
        reached = Some(reached.unwrap_or(for_answers) + refund.points);
        outcome.details.append(&mut outcome.attention);
    }

    let unread = by_hand(&outcome).filter(|answer| outcome.correction(&answer.question).is_none());
    outcome.unread = unread.map(|answer| answer.question.clone()).collect();
    if let Some(total) = outcome.correction(TOTAL) {
        reached = Some(total.points);
        outcome.unread.clear();
        outcome.details.append(&mut outcome.attention);
    }
    // A mark of an earlier version stays until the instructor replaces it.
    let is_earlier = outcome.project.is_none() && outcome.points.is_some();
    let has_doubt = !problems.is_empty() || (!outcome.attention.is_empty() && !is_earlier);
    outcome.attention.extend(problems);
    let Some(reached) = reached else {
        outcome.unread.clear();
        return outcome;
    };
    let reached = reached + outcome.correction(ADJUSTMENT).map_or(Score::ZERO, |adjustment| adjustment.points);
    let points = Points { reached: reached.clamp(Score::ZERO, maximum.into()), of: maximum };
    let unreadable = unreadable_answers(&outcome);
    outcome.status = match () {
        () if has_doubt || unreadable.is_some() => Status::Open,
        () if !outcome.unread.is_empty() => Status::Unread,
        () => return Outcome { provisional: None, ..outcome.graded(points) },
    };
    outcome.attention.extend(unreadable);
    (outcome.points, outcome.provisional) = (None, Some(points));
    outcome
}

/// Adds the rows for this student's checks, answers and total. Returns what is wrong with them.
fn add_corrections(outcome: &mut Outcome, entries: &[Entry], maximum: u32) -> Vec<Text> {
    let folder = outcome.folder.clone();
    let mut problems = Vec::new();
    for entry in entries.iter().filter(|entry| entry.folder == folder && !Cause::is_id(&entry.item)) {
        let item = &entry.item;
        if !entry.is_current(outcome) && entry.is_copied(outcome) {
            problems.push(text!(
                "в {FILE} у строки для `{item}` стоит `version` другой строки; очистите эту ячейку или удалите строку",
                "the row for `{item}` in {FILE} has the `version` of another row; clear that cell, or delete the row"
            ));
            continue;
        }
        if !entry.is_current(outcome) {
            outcome.details.push(text!(
                "баллы за `{item}` в {FILE} поставлены прежней версии работы и не учтены",
                "the points for `{item}` in {FILE} were given to an earlier version, and do not count"
            ));
            continue;
        }
        match correction(entry, outcome, maximum) {
            Ok(correction) if outcome.correction(item).is_none() => outcome.corrections.push(correction),
            Ok(_) if item == ADJUSTMENT => problems.push(text!(
                "в {FILE} несколько строк для `{item}`; запишите их сумму в одной",
                "{FILE} has several rows for `{item}`; write their sum in one"
            )),
            Ok(correction) if outcome.correction(item).is_some_and(|known| known.points == correction.points) => {}
            Ok(_) => problems.push(text!(
                "в {FILE} несколько строк с разными баллами за `{item}`",
                "{FILE} has several rows with different points for `{item}`"
            )),
            Err(problem) => problems.push(problem),
        }
    }
    problems
}

/// Ends the wait for checks without a result if all of them have points. After only some, it names the rest.
fn settle_checks(outcome: &mut Outcome) {
    if !outcome.waits_for_checks() {
        return;
    }
    let undecided = outcome.checks.iter().filter(|check| check.is_undecided()).map(|check| check.id.as_str());
    let (decided, open): (Vec<_>, Vec<_>) = undecided.partition(|check| outcome.correction(check).is_some());
    if open.is_empty() {
        outcome.details.push(outcome.attention.remove(0));
    } else if !decided.is_empty() {
        outcome.attention[0] =
            text!("в {FILE} ещё нужны баллы за: {}", "{FILE} still needs points for: {}", open.join(", "));
    }
}

/// The first error in the file of answers, as long as it can matter.
fn unreadable_answers(outcome: &Outcome) -> Option<Text> {
    let error = outcome.answer_mistakes.iter().find(|mistake| !mistake.is_warning)?;
    (!outcome.unread.is_empty()).then(|| error.with_place())
}

fn correction(entry: &Entry, outcome: &Outcome, maximum: u32) -> Result<Correction, Text> {
    let (item, written) = (entry.item.as_str(), &entry.points);
    let answers = outcome.named_answers().map(|answer| (answer.question.as_str(), answer.points.of));
    let checks = outcome.checks.iter().map(|check| (check.id.as_str(), check.points.of));
    let items: Vec<(&str, u32)> =
        [(TOTAL, maximum), (ADJUSTMENT, maximum)].into_iter().chain(answers).chain(checks).collect();
    let Some((_, most)) = items.iter().find(|(name, _)| *name == item) else {
        let known = items.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
        return Err(text!(
            "в {FILE} есть баллы за `{item}`, а у этой работы есть только: {known}",
            "{FILE} has points for `{item}`, but this submission has only: {known}"
        ));
    };
    let most = Score::from(*most);
    let least = if item == ADJUSTMENT { Score::ZERO - most } else { Score::ZERO };
    let points = Score::parse(written).filter(|points| (least..=most).contains(points)).ok_or_else(|| {
        text!(
            "в {FILE} за `{item}` стоит «{written}», а нужно число от {least} до {most} с шагом 0,5",
            "{FILE} has `{written}` for `{item}`, but a whole or half number from {least} to {most} is needed"
        )
    })?;
    Ok(Correction { item: item.to_owned(), points, comment: entry.comment.clone() })
}
