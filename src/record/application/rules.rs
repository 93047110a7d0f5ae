//! The rules about an application's data that a lab states in `never`.

use labrun_lab::{Text, text};

use super::{Finding, FindingKind};

/// The rows that a message quotes.
const MOST_ROWS: usize = 3;

/// A query of `never` that has returned rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokenRule {
    pub name: String,
    /// The rows that no earlier look has shown, without secrets.
    pub rows: Vec<String>,
}

impl BrokenRule {
    pub fn text(&self) -> Text {
        let name = &self.name;
        let shown = self.rows[..self.rows.len().min(MOST_ROWS)].join(", ");
        match self.rows.len().saturating_sub(MOST_ROWS) {
            0 => {
                text!("запрос `{name}` из `never` возвращает {shown}", "the query `{name}` of `never` returns {shown}")
            }
            more => text!(
                "запрос `{name}` из `never` возвращает {shown} и ещё {more}",
                "the query `{name}` of `never` returns {shown} and {more} more"
            ),
        }
    }

    pub(super) fn finding(&self) -> Finding {
        Finding::new(FindingKind::BreaksRule, self.text())
    }
}
