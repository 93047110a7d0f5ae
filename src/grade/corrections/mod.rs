//! The instructor's points and corrections. They are kept in `points.csv`, apart from labrun's own results, and are applied
//! to those on each call. So regrading never loses them.

mod apply;
mod file;
mod rows;

pub use apply::final_mark;
pub use file::{FILE, PointsFile, workbook};

use labrun_lab::answers::Grade;

use crate::course::digest;
use crate::mark::{AnswerMark, Outcome};

/// The item for the whole mark.
pub const TOTAL: &str = "total";
/// The item for points to add or deduct.
pub const ADJUSTMENT: &str = "adjustment";

/// A row in which the instructor has entered points.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Entry {
    /// The student's folder.
    pub folder: String,
    /// The name of a question or check, [`TOTAL`] or [`ADJUSTMENT`].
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
        self.version.is_empty() || self.version == version(outcome, &self.item)
    }

    /// Whether a version that is not current comes from another row. labrun writes rows only for totals and answers.
    fn is_copied(&self, outcome: &Outcome) -> bool {
        let mut items = outcome.answers.iter().map(|answer| answer.question.as_str()).chain([TOTAL]);
        self.item == ADJUSTMENT
            || outcome.checks.iter().any(|check| check.id == self.item)
            || items.any(|item| version(outcome, item) == self.version)
    }
}

/// Identifies what an item's points were given for: the text of an answer, or else the files. The letter keeps spreadsheets
/// from reading it as a number.
fn version(outcome: &Outcome, item: &str) -> String {
    let answer = outcome.answers.iter().find(|answer| answer.question == item);
    let graded = answer.and_then(|answer| answer.text.as_deref()).unwrap_or(&outcome.basis.files);
    format!("v{}", &digest(graded.as_bytes())[..8])
}

/// The answers for which only a person can give points. Earlier versions did not store the names of the questions, and did not
/// count these answers.
fn by_hand(outcome: &Outcome) -> impl Iterator<Item = &AnswerMark> {
    outcome.answers.iter().filter(|answer| answer.grade == Grade::ByHand && !answer.question.is_empty())
}

#[cfg(test)]
mod tests;
