//! How many marks nobody has looked at yet. A final mark can be too low, or too high.

use labrun_lab::{Text, text};
use serde::Serialize;

use super::Group;
use crate::mark::Outcome;
use crate::mark::cause::CauseKind;
use crate::mark::score::Score;

/// Numbers of submissions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Tally {
    /// Those whose mark has all points.
    pub full: usize,
    /// Those whose mark lacks points for a cause that the instructor has not decided about.
    pub unreviewed: usize,
    /// Those with an accepted query that differs on other data, and that the instructor has not decided about.
    pub doubtful: usize,
    /// Those with an accepted query that labrun could not try on other data.
    pub untried: usize,
}

impl Tally {
    /// `outcomes` have the instructor's points.
    pub fn of(outcomes: &[Outcome], review: &[Group]) -> Tally {
        let mut lost = std::collections::HashSet::new();
        let mut doubtful = std::collections::HashSet::new();
        for group in review {
            let students = if group.cause.kind == CauseKind::Doubtful { &mut doubtful } else { &mut lost };
            students.extend(group.members.iter().filter(|member| !member.is_decided).map(|member| &member.folder));
        }

        let mut tally = Tally { doubtful: doubtful.len(), ..Tally::default() };
        for outcome in outcomes {
            match outcome.points {
                Some(points) if points.lost() == Score::ZERO => tally.full += 1,
                Some(_) if lost.contains(&outcome.folder) => tally.unreviewed += 1,
                _ => {}
            }
            if outcome.checks.iter().any(|check| check.untried.is_some()) {
                tally.untried += 1;
            }
        }
        tally
    }

    /// One line for each statement.
    pub fn lines(self) -> Vec<Text> {
        let Tally { full, unreviewed, doubtful, untried } = self;
        let mut lines = vec![text!(
            "оценок с полным баллом: {full}; оценок, сниженных по причинам, которые вы ещё не рассмотрели: {unreviewed}",
            "full marks: {full}; marks that lost points for causes that you have not reviewed: {unreviewed}"
        )];
        if doubtful > 0 {
            lines.push(text!(
                "работ с принятым запросом, который расходится с образцом на других данных: {doubtful}",
                "submissions with an accepted query that differs from the model on other data: {doubtful}"
            ));
        }
        if untried > 0 {
            lines.push(text!(
                "работ с запросом, который не удалось проверить на других данных: {untried}",
                "submissions with a query that could not be tried on other data: {untried}"
            ));
        }
        lines
    }
}
