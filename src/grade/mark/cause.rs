//! Why points were lost, in a form that is the same for all students with that cause.

use labrun_lab::results::Difference;
use labrun_lab::{Text, text};
use serde::{Deserialize, Serialize};

use crate::digest::digest;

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
    /// It has its points, but gives another result than the model on other data.
    Doubtful,
}

impl CauseKind {
    /// Its name for people.
    pub fn text(self) -> Text {
        match self {
            CauseKind::Undecided => text!("нужно ваше решение", "you decide"),
            CauseKind::NotRun => text!("не выполнилось", "did not run"),
            CauseKind::Wrong => text!("неверный результат", "wrong result"),
            CauseKind::Doubtful => text!("принято, но под сомнением", "accepted, but doubtful"),
        }
    }

    /// A cause of this kind.
    pub fn titled(self, title: Text) -> Cause {
        Cause { kind: self, title, detail: None, difference: None }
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
    /// What sets it apart from other causes with this title. Results of earlier versions do not have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<Detail>,
    /// The kind of difference, if a query waits for the instructor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub difference: Option<Difference>,
}

/// What the students of one group have in common, so that one decision is right for all of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Detail {
    /// For the instructor.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub text: Text,
    /// A digest of all that must be equal, such as the wrong rows.
    pub key: String,
}

impl Cause {
    /// The narrower cause that students share only if they have the same `key`.
    pub fn narrowed(self, text: Text, key: impl Serialize) -> Cause {
        let key = digest(serde_json::json!(key).to_string().as_bytes())[..2 * ID_DIGITS].to_owned();
        Cause { detail: Some(Detail { text, key }), ..self }
    }

    /// Its title with the detail.
    pub fn full_title(&self) -> Text {
        match &self.detail {
            Some(detail) => text!("{}: {}", self.title, detail.text),
            None => self.title.clone(),
        }
    }

    /// Its `item` in `points.csv`.
    pub fn id(&self) -> String {
        match &self.detail {
            Some(detail) => id_of(&serde_json::json!([self.kind, self.title.en(), detail.text.en(), detail.key])),
            None => self.wider_id(),
        }
    }

    /// The id that it had before groups had details. Decisions that were made then still count.
    pub fn wider_id(&self) -> String {
        id_of(&serde_json::json!([self.kind, self.title.en()]))
    }

    /// Whether an item names a cause.
    pub fn is_id(item: &str) -> bool {
        item.strip_prefix(ID_PREFIX)
            .is_some_and(|rest| rest.len() == ID_DIGITS && rest.bytes().all(|it| it.is_ascii_hexdigit()))
    }
}

fn id_of(parts: &serde_json::Value) -> String {
    format!("{ID_PREFIX}{}", &digest(parts.to_string().as_bytes())[..ID_DIGITS])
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
    /// The other data on which both results were computed; empty for the lab's own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tables: Vec<ShownTable>,
    /// Whether students have the check that has run the file. Otherwise its rows and errors can reveal hidden data.
    #[serde(default)]
    pub is_visible: bool,
}

/// A table of an example.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownTable {
    /// Its name.
    pub name: String,
    /// Its rows.
    pub content: ShownRows,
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
