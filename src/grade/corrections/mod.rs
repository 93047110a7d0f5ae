//! The instructor's points and corrections. They are kept in `points.csv`, apart from labrun's own results, and are applied
//! to those on each call. So regrading never loses them.

mod apply;
mod file;
mod form;
mod groups;
mod offers;
mod rows;

pub use crate::mark::{ADJUSTMENT, TOTAL};
pub use apply::final_mark;
pub use file::{FILE, PointsFile, workbook};
pub use form::{Field, Form};

use labrun_lab::answers::Grade;

use crate::digest::digest;
use crate::mark::cause::Cause;
use crate::mark::{AnswerMark, Outcome};

/// The `student` of a row that decides a whole group.
const EVERYBODY: &str = "*";

/// A row in which the instructor has entered points.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Entry {
    /// The student's folder; `*` for all students with a cause.
    pub folder: String,
    /// The name of a question, a check or a cause, [`TOTAL`] or [`ADJUSTMENT`].
    pub item: String,
    /// The points as they were written.
    pub points: String,
    /// The comment for the student.
    pub comment: String,
    /// The `version` that was graded; empty in a row that the instructor added.
    pub version: String,
}

impl Entry {
    /// Whether it is about the submission as it is now.
    fn is_current(&self, outcome: &Outcome) -> bool {
        // Before labrun offered rows for checks, instructors made them from that for the total.
        let is_from_total = is_check(outcome, &self.item) && self.version == version(outcome, TOTAL);
        let current = version(outcome, &self.item);
        self.version.is_empty() || is_from_total || self.version.split(' ').any(|graded| graded == current)
    }

    /// Whether a version that is not current comes from another row. labrun writes no rows for adjustments.
    fn is_copied(&self, outcome: &Outcome) -> bool {
        let mut items = outcome.answers.iter().map(|answer| answer.question.as_str()).chain([TOTAL]);
        self.item == ADJUSTMENT
            || (is_check(outcome, &self.item) && !self.version.starts_with('c'))
            || items.any(|item| version(outcome, item) == self.version)
    }
}

/// A question can have the name of a check, and then counts.
fn is_check(outcome: &Outcome, item: &str) -> bool {
    outcome.checks.iter().any(|check| check.id == item) && outcome.answers.iter().all(|answer| answer.question != item)
}

/// Identifies what an item's points were given for: the text of an answer, or else the files. The letter keeps spreadsheets
/// from reading it as a number.
fn version(outcome: &Outcome, item: &str) -> String {
    if Cause::is_id(item) {
        return format!("g{}", &digest(format!("{} {}", outcome.folder, outcome.basis.files).as_bytes())[..8]);
    }
    let letter = if is_check(outcome, item) { 'c' } else { 'v' };
    let answer = outcome.answers.iter().find(|answer| answer.question == item);
    let graded = answer.and_then(|answer| answer.text.as_deref()).unwrap_or(&outcome.basis.files);
    format!("{letter}{}", &digest(graded.as_bytes())[..8])
}

/// The answers for which only a person can give points.
fn by_hand(outcome: &Outcome) -> impl Iterator<Item = &AnswerMark> {
    outcome.named_answers().filter(|answer| answer.grade == Grade::ByHand)
}

#[cfg(test)]
mod tests;
