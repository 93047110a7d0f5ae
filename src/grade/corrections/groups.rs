//! Turns the instructor's decisions about causes into points for one student.

use labrun_lab::{Text, text};

use super::{EVERYBODY, Entry, FILE};
use crate::mark::cause::CauseKind;
use crate::mark::score::Score;
use crate::mark::score::number;
use crate::mark::{Correction, Outcome};
use crate::review::{Loss, Scope, losses};

/// How much of a loss each student gets back, or how much of the doubtful points each one keeps.
#[derive(Clone, Copy, PartialEq)]
enum Refund {
    UpTo(Score),
    Percent(f64),
}

impl Refund {
    fn parse(entry: &Entry) -> Result<Refund, Text> {
        let Entry { item, points: written, .. } = entry;
        let refund = match written.strip_suffix('%') {
            Some(percent) => number(percent.trim()).filter(|percent| *percent <= 100.0).map(Refund::Percent),
            None => Score::parse(written).filter(|points| *points >= Score::ZERO).map(Refund::UpTo),
        };
        refund.ok_or_else(|| {
            text!(
                "в {FILE} за `{item}` стоит «{written}», а нужно число возвращаемых баллов или доля, например 50%",
                "{FILE} has `{written}` for `{item}`, but the points to give back are needed, or a share such as 50%"
            )
        })
    }

    fn points(self, lost: Score) -> Score {
        match self {
            Refund::UpTo(most) => most.min(lost),
            Refund::Percent(percent) => lost.share(percent),
        }
    }
}

/// Adds corrections for the items that have no row of their own. Returns what is wrong with the rows.
pub(super) fn add_corrections(outcome: &mut Outcome, entries: &[Entry], maximum: u32) -> Vec<Text> {
    let mut problems = Vec::new();
    let mut proposed = Vec::new();
    for loss in losses(outcome, maximum) {
        match decision(outcome, &loss, entries) {
            Ok(Some((refund, comment))) => {
                for correction in given_back(outcome, &loss, refund, comment) {
                    let item = correction.item.clone();
                    proposed.push(correction);
                    outcome.corrections.extend(settled(outcome, &item, &proposed));
                }
                outcome.decided_causes.push(loss.cause.id());
            }
            Ok(None) => {}
            Err(problem) => problems.push(problem),
        }
    }
    problems
}

/// The points for an item, unless it waits for another decision. A query with two differences is accepted only as far as
/// both are, so one that is rejected needs no second decision.
fn settled(outcome: &Outcome, item: &str, proposed: &[Correction]) -> Option<Correction> {
    let own: Vec<&Correction> = proposed.iter().filter(|correction| correction.item == item).collect();
    let lowest = *own.iter().min_by_key(|correction| correction.points)?;
    if let Some(check) = outcome.checks.iter().find(|check| check.id == item)
        && own.len() <= check.further_causes.len()
        && lowest.points > check.points.reached
    {
        return None;
    }
    Some(lowest.clone())
}

/// A row that names the student replaces that for the group.
fn decision<'e>(outcome: &Outcome, loss: &Loss, entries: &'e [Entry]) -> Result<Option<(Refund, &'e str)>, Text> {
    let (own_id, wider_id) = (loss.cause.id(), loss.cause.wider_id());
    let student = outcome.folder.as_str();
    for (folder, item) in [(student, &own_id), (student, &wider_id), (EVERYBODY, &own_id), (EVERYBODY, &wider_id)] {
        // The wider group of a doubt still exists. Its row is for this student only if an earlier version put them into it.
        let needs_version = *item != own_id && loss.scope == Scope::Submission && folder == EVERYBODY;
        let applies = |entry: &&Entry| {
            entry.item == *item
                && entry.folder == folder
                && entry.is_current(outcome)
                && !(needs_version && entry.version.is_empty())
        };
        let mut rows = entries.iter().filter(applies);
        let Some(first) = rows.next() else { continue };
        let refund = Refund::parse(first)?;
        if rows.any(|other| Refund::parse(other) != Ok(refund)) {
            return Err(text!(
                "в {FILE} несколько строк с разными баллами за `{item}`",
                "{FILE} has several rows with different points for `{item}`"
            ));
        }
        return Ok(Some((refund, &first.comment)));
    }
    Ok(None)
}

/// The points that one decision gives to each item that has none yet.
fn given_back(outcome: &Outcome, loss: &Loss, refund: Refund, comment: &str) -> Vec<Correction> {
    let correction = |item: &str, points| Correction { item: item.to_owned(), points, comment: comment.to_owned() };
    let Scope::Items(items) = &loss.scope else {
        let decided = outcome.checks.iter().filter(|check| outcome.correction(&check.id).is_some());
        let rest = loss.points - decided.map(|check| check.points.lost()).sum();
        return vec![correction(&loss.cause.id(), refund.points(rest))];
    };

    let answers = outcome.answers.iter().map(|answer| (&answer.question, answer.points));
    let all = answers.chain(outcome.checks.iter().map(|check| (&check.id, check.points)));
    let open = Vec::from_iter(all.filter(|(item, _)| items.contains(item) && outcome.correction(item).is_none()));

    if loss.cause.kind == CauseKind::Doubtful {
        return open.into_iter().map(|(item, points)| correction(item, refund.points(points.reached))).collect();
    }

    // Rounding each item by itself would add up.
    let mut lost = Score::ZERO;
    let mut all = Vec::new();
    for (item, points) in open {
        let given = refund.points(lost + points.lost()) - refund.points(lost);
        lost = lost + points.lost();
        all.push(correction(item, points.reached + given));
    }
    all
}
