//! Groups the lost points and the open decisions of a course by their causes.
//!
//! Each new assignment has a new reason for undeserved zeros. So labrun does not try to know them all: it shows the instructor
//! what has cost most, and one row of `points.csv` decides a whole group.

mod checks;
mod losses;
pub mod open;
mod shown;
mod sql_work;
mod tally;
mod titles;

use std::cmp::Reverse;

use indexmap::IndexMap;
use labrun_lab::{Text, text};
use serde::{Deserialize, Serialize};

pub(crate) use self::checks::add_causes;
pub(crate) use self::losses::{Loss, Scope, losses};
pub use self::tally::Tally;
use crate::mark::Outcome;
use crate::mark::cause::{Cause, CauseKind};
use crate::mark::score::Score;

/// The students with one cause.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Group {
    /// Its `item` in `points.csv`.
    pub id: String,
    /// The cause.
    #[serde(flatten)]
    pub cause: Cause,
    /// What the first student's result says.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub example: Text,
    /// The students.
    pub members: Vec<Member>,
}

/// A student in a group.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Member {
    /// The student's folder.
    pub folder: String,
    /// The points that labrun has not given for this cause.
    pub points: Score,
    /// The points that labrun has given, although this cause puts them in doubt.
    #[serde(default)]
    pub doubtful_points: Score,
    /// Whether the instructor has decided about them.
    pub is_decided: bool,
    /// What this student's result says. Only the pages need it, so it is not stored.
    #[serde(skip)]
    pub example: Text,
}

impl Member {
    /// The points that a decision is about.
    pub fn points_at_stake(&self) -> Score {
        self.points + self.doubtful_points
    }
}

impl Group {
    /// The points that a decision about all members is about.
    pub fn points(&self) -> Score {
        self.members.iter().map(Member::points_at_stake).sum()
    }

    /// Whether nothing is left to look at.
    pub fn is_decided(&self) -> bool {
        self.members.iter().all(|member| member.is_decided)
    }

    /// `8 students, 110 points`.
    pub fn size(&self) -> Text {
        let count = self.members.len();
        let points = self.points();
        let students = if count == 1 { "student" } else { "students" };
        let unit = if points == Score::from(1) { "point" } else { "points" };
        text!("студентов: {count}, баллов: {points}", "{count} {students}, {points} {unit}")
    }

    /// Its size, its cause and its kind in one line.
    pub fn summary(&self) -> Text {
        text!("{} — {} ({})", "{}: {} ({})", self.size(), self.cause.full_title(), self.cause.kind.text())
    }
}

/// The groups, the costliest first, and the doubtful ones last. `own` are labrun's results, and `decided` the same ones with the instructor's points.
pub(crate) fn groups(own: &[Outcome], decided: &[Outcome], maximum: u32) -> Vec<Group> {
    let mut groups = IndexMap::<String, Group>::new();
    for (own, decided) in own.iter().zip(decided) {
        for loss in losses(own, maximum) {
            let is_doubtful = loss.cause.kind == CauseKind::Doubtful;
            let member = Member {
                folder: own.folder.clone(),
                points: if is_doubtful { Score::ZERO } else { loss.points },
                doubtful_points: if is_doubtful { loss.points } else { Score::ZERO },
                is_decided: loss.is_decided_in(decided),
                example: loss.example.clone(),
            };
            let Loss { cause, example, .. } = loss;
            let group = groups.entry(cause.id()).or_insert_with(|| Group {
                id: cause.id(),
                cause,
                example,
                members: Vec::new(),
            });
            group.members.push(member);
        }
    }

    let mut groups = Vec::from_iter(groups.into_values());
    groups.sort_by_key(|group| (group.cause.kind == CauseKind::Doubtful, Reverse(group.points()), group.cause.kind));
    groups
}
