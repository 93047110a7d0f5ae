//! What a file has created or changed before a query. A trial on other data repeats the statements that the query needs.
//!
//! They are chosen by their words. If one is missed, the query fails without it, and counts as not tried.

use std::collections::HashSet;

use crate::lexemes::{Lexeme, lexemes};

/// The words between a statement's command and the name of what it is about.
const KEYWORDS: [&str; 23] = [
    "or",
    "replace",
    "temp",
    "temporary",
    "unlogged",
    "materialized",
    "recursive",
    "view",
    "table",
    "function",
    "type",
    "if",
    "not",
    "exists",
    "only",
    "into",
    "from",
    "rename",
    "column",
    "to",
    "add",
    "public",
    "cascade",
];
/// After one of these, a statement only uses names.
const BODY: [&str; 8] = ["as", "(", "select", "set", "values", "where", "using", "with"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Effect {
    Creates,
    /// `ALTER` or `DROP`.
    Alters,
    ChangesRows,
}

/// A statement that has created or changed something.
#[derive(Debug, Clone)]
pub(crate) struct Change {
    text: String,
    effect: Effect,
    /// The names of what it is about.
    subjects: Vec<String>,
}

impl Change {
    /// `None` for a statement that cannot change what a later query returns, or only through a setting.
    pub fn of(statement: &str) -> Option<Change> {
        let all = lexemes(statement);
        let (first, rest) = all.split_first()?;
        let (effect, head) = match first.text.as_str() {
            "create" if rest.iter().take(2).any(|word| word.is(&["index"])) => return None,
            "create" => (Effect::Creates, rest),
            "alter" | "drop" | "refresh" => (Effect::Alters, rest),
            "insert" | "update" | "delete" | "truncate" => (Effect::ChangesRows, rest),
            "select" | "with" => {
                let into = rest.iter().position(|word| word.depth == 0 && word.is(&["into"]))?;
                let end = rest[into..].iter().position(|word| word.is(&["from"])).map_or(rest.len(), |end| into + end);
                (Effect::Creates, &rest[into..end])
            }
            _ => return None,
        };

        let head = head.iter().take_while(|lexeme| !lexeme.is(&BODY));
        let subjects = head.filter(|lexeme| lexeme.is_name() && !lexeme.is(&KEYWORDS)).map(|name| name.text.clone());
        Some(Change { text: statement.to_owned(), effect, subjects: subjects.collect() })
    }

    /// Whether it would have given something this name.
    pub fn defines(&self, name: &str) -> bool {
        self.effect != Effect::ChangesRows && self.subjects.iter().any(|subject| subject == name)
    }

    /// Makes it one that no query needs.
    pub fn take_back(&mut self) {
        self.subjects.clear();
    }

    fn is_about_own_table(&self, earlier: &[Change]) -> bool {
        let created = earlier.iter().filter(|other| other.effect == Effect::Creates);
        created.flat_map(|other| &other.subjects).any(|name| self.subjects.contains(name))
    }
}

fn names(statement: &str) -> impl Iterator<Item = String> {
    lexemes(statement).into_iter().filter(Lexeme::is_name).map(|lexeme| lexeme.text)
}

/// Those of the `earlier` changes that the query needs, in their order.
pub(crate) fn needed_by<'c>(query: &str, earlier: &'c [Change]) -> Vec<&'c str> {
    let mut used: HashSet<String> = names(query).collect();
    let mut needed = Vec::new();
    for (place, change) in earlier.iter().enumerate().rev() {
        if !change.subjects.iter().any(|name| used.contains(name)) {
            continue;
        }
        // The model does not see changed rows of the lab's tables, so with them, any query would differ from it.
        if change.effect == Effect::ChangesRows && !change.is_about_own_table(&earlier[..place]) {
            continue;
        }
        used.extend(names(&change.text));
        needed.push(change.text.as_str());
    }
    needed.reverse();
    needed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_needs_what_it_names_and_what_that_was_made_of() {
        let file = [
            "ALTER TABLE readers RENAME first_name TO given_name",
            "CREATE OR REPLACE TEMP VIEW named AS SELECT given_name FROM readers",
            "CREATE VIEW other AS TABLE books",
            "CREATE INDEX ON readers (town)",
            "DELETE FROM readers",
            "SELECT * INTO copied FROM named",
            "INSERT INTO copied VALUES ('x')",
            "COMMIT",
        ];
        let changes: Vec<Change> = file.into_iter().filter_map(Change::of).collect();
        assert_eq!(needed_by("TABLE copied", &changes), [file[0], file[1], file[5], file[6]]);
        assert!(needed_by("SELECT title FROM books", &changes).is_empty());
    }
}
