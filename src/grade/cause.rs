//! Why points were lost, in a form that is the same for all students with that cause.

use labrun_lab::{Text, text};
use serde::{Deserialize, Serialize};

use crate::course::digest;

const ID_PREFIX: &str = "cause-";
const ID_DIGITS: usize = 8;

/// What is known about the work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CauseKind {
    /// labrun cannot decide, so there is no mark until a person does.
    Undecided,
    /// The work, or a part of it, never got to run. It can be right nevertheless.
    NotRun,
    /// It ran, and gave a wrong result.
    Wrong,
}

impl CauseKind {
    /// Its name for people.
    pub fn text(self) -> Text {
        match self {
            CauseKind::Undecided => text!("нужно ваше решение", "you decide"),
            CauseKind::NotRun => text!("не выполнилось", "did not run"),
            CauseKind::Wrong => text!("неверный результат", "wrong result"),
        }
    }

    /// A cause of this kind.
    pub fn titled(self, title: Text) -> Cause {
        Cause { kind: self, title }
    }
}

/// A cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// What is known about the work.
    pub kind: CauseKind,
    /// It has no lines or other details of one student.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
}

impl Cause {
    /// Its `item` in `points.csv`.
    pub fn id(&self) -> String {
        format!(
            "{ID_PREFIX}{}",
            &digest(serde_json::json!([self.kind, self.title.en()]).to_string().as_bytes())[..ID_DIGITS]
        )
    }

    /// Whether an item names a cause.
    pub fn is_id(item: &str) -> bool {
        item.strip_prefix(ID_PREFIX)
            .is_some_and(|rest| rest.len() == ID_DIGITS && rest.bytes().all(|it| it.is_ascii_hexdigit()))
    }
}

/// A statement of a student with its result, beside the model's.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownWork {
    /// The file and the line.
    pub place: String,
    /// The statement.
    pub text: String,
    /// The file's first errors.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub errors: Vec<Text>,
    /// The statement's rows.
    pub rows: Option<ShownRows>,
    /// Those of the instructor's query.
    pub model: Option<ShownRows>,
}

/// A few rows of a result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownRows {
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The first rows, and the first ones that differ.
    pub rows: Vec<ShownRow>,
    /// The number of all rows.
    pub count: u64,
}

/// One row of a result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownRow {
    /// Counted from 1.
    pub number: usize,
    /// Its values.
    pub cells: Vec<String>,
    /// Whether the other result lacks it.
    pub differs: bool,
}
