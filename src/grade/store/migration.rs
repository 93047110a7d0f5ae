//! Completes the marks that earlier versions have stored, so that other code knows only today's form. No mark changes.

use crate::mark::Outcome;

/// What earlier versions stored as a reason for attention. Such answers are now listed separately.
const FORMER_ATTENTION: &str = "some answers must be graded by hand";

/// Completes the result of one student.
pub fn complete(outcome: &mut Outcome) {
    outcome.add_missing_causes();
    outcome.attention.retain(|text| text.en() != FORMER_ATTENTION);
}

/// The maximum of a lab, which earlier versions stored only in the marks.
pub fn maximum(outcomes: &[Outcome]) -> Option<u32> {
    outcomes.iter().filter_map(|outcome| outcome.points).map(|points| points.of).max()
}
