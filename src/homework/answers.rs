//! The queries of a student's file, each with its rows. The file runs once, and all tasks look for their rows here.

use std::collections::HashSet;
use std::ops::RangeInclusive;
use std::sync::OnceLock;

use labrun_lab::results::{ErrorCause, Query};
use labrun_observe::{Room, SqlOutput};

use crate::changes::{Change, needed_by};
use crate::compare::comparable;
use crate::error_causes::missing_name;
use crate::rows::{KEPT, LARGEST, query_of};
use crate::script::Statement;

/// The most cells and bytes that are kept of all queries together. Beyond them, a query keeps only its first rows.
const MAX_CELLS: usize = 4_000_000;
const MAX_BYTES: usize = 128 << 20;
/// The most queries and changes that are kept.
const MAX_ITEMS: usize = 2_000;

/// A name that so many queries have is no typo.
const USES_OF_OWN_TABLE: usize = 3;

/// The settings that can change what a query returns.
const SETTINGS: [&str; 12] = [
    "search_path",
    "DateStyle",
    "IntervalStyle",
    "TimeZone",
    "extra_float_digits",
    "lc_monetary",
    "lc_numeric",
    "lc_time",
    "standard_conforming_strings",
    "transform_null_equals",
    "default_text_search_config",
    "bytea_output",
];

/// The values that a session has for the settings that can change what a query returns.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings(Vec<String>);

impl Settings {
    /// The query that reads them.
    pub fn query() -> String {
        format!("SELECT {}", SETTINGS.map(|name| format!("pg_catalog.current_setting('{name}')")).join(", "))
    }

    /// From the output of that query.
    pub fn of(output: SqlOutput) -> Settings {
        Settings(output.rows.into_iter().flatten().map(Option::unwrap_or_default).collect())
    }

    /// The names and values in which they differ from the `other` ones.
    pub(crate) fn changed_from(&self, other: &Settings) -> Vec<(&'static str, &str)> {
        let pairs = SETTINGS.into_iter().zip(self.0.iter().zip(&other.0));
        pairs.filter(|(_, (own, other))| own != other).map(|(name, (own, _))| (name, own.as_str())).collect()
    }
}

/// A query of the file.
#[derive(Debug, Default)]
pub struct Answer {
    /// Its text, and its rows or its error.
    pub query: Query,
    /// The line in which it ends.
    pub last_line: usize,
    /// Whether it has reached a time limit.
    pub is_late: bool,
    /// The place of the task under whose number or text it stands.
    pub task: Option<usize>,
    /// The place of the task whose model has the most similar words.
    pub(crate) resembles: Option<usize>,
    /// The database in which it ran, by the lab's name for it.
    pub(crate) database: String,
    pub(crate) settings: Settings,
    /// The number of changes that the file had made before it.
    earlier_changes: usize,
    values: OnceLock<HashSet<Option<String>>>,
}

impl Answer {
    /// One of which only the result is known.
    pub fn of(query: Query) -> Answer {
        Answer { query, ..Answer::default() }
    }

    fn missing_table(&self) -> Option<&str> {
        missing_name(self.query.error.as_deref().filter(|message| message.starts_with("relation "))?)
    }

    /// The different values in its first rows.
    pub(crate) fn values(&self) -> &HashSet<Option<String>> {
        self.values.get_or_init(|| self.query.rows.iter().take(KEPT.rows).flatten().map(comparable).collect())
    }
}

/// What a file has done so far.
#[derive(Debug, Default)]
pub struct Answers {
    /// Its queries, also those that have failed.
    pub all: Vec<Answer>,
    /// Whether it has more queries than are kept.
    pub has_more: bool,
    changes: Vec<Change>,
    /// The lines of the other statements that have succeeded, and that can contain a query.
    pub(crate) lines_of_commands: Vec<RangeInclusive<usize>>,
    /// The changes for which the role lacked the rights.
    refused: Vec<Change>,
    /// The number of changes before the transaction that is open.
    committed: Option<usize>,
    cells: usize,
    bytes: usize,
}

impl Answers {
    /// How much of the next result is kept.
    pub fn room(&self) -> Room {
        match (self.cells < MAX_CELLS && self.bytes < MAX_BYTES, self.bytes < 2 * MAX_BYTES) {
            (true, _) => LARGEST,
            (false, true) => KEPT,
            (false, false) => Room { rows: 0, bytes: 0 },
        }
    }

    /// Adds a query that has returned rows in this database, with these settings.
    pub fn add_rows(&mut self, statement: &Statement, output: &SqlOutput, database: &str, settings: &Settings) {
        let cells = output.rows.iter().flatten();
        self.cells += output.rows.len() * output.columns.len();
        self.bytes += cells.map(|cell| size_of::<String>() + cell.as_ref().map_or(0, String::len)).sum::<usize>();

        let query = query_of(statement.without_comments(), output);
        let answer = Answer { database: database.to_owned(), settings: settings.clone(), ..Answer::of(query) };
        self.add(statement, answer);
    }

    /// Adds a query that has failed.
    pub fn add_error(&mut self, statement: &Statement, error: String, is_late: bool) {
        let query = Query { text: statement.without_comments().to_owned(), error: Some(error), ..Query::default() };
        self.add(statement, Answer { is_late, ..Answer::of(query) });
    }

    fn add(&mut self, statement: &Statement, mut answer: Answer) {
        if self.all.len() == MAX_ITEMS {
            self.has_more = true;
            return;
        }
        answer.query.line = statement.first_line();
        answer.last_line = statement.last_line();
        answer.earlier_changes = self.changes.len();
        self.all.push(answer);
    }

    /// Notes another statement that has succeeded. `tag` is what the server calls it.
    pub fn add_command(&mut self, statement: &Statement, tag: &str) {
        if statement.written().to_lowercase().contains("select") && self.lines_of_commands.len() < MAX_ITEMS {
            self.lines_of_commands.push(statement.first_line()..=statement.last_line());
        }
        match tag {
            "BEGIN" | "START TRANSACTION" => self.committed = self.committed.or(Some(self.changes.len())),
            "COMMIT" => self.committed = None,
            // Earlier answers keep their places in the list, so what is taken back is not removed, but made harmless.
            "ROLLBACK" => {
                let first = self.committed.take().unwrap_or(self.changes.len());
                self.changes[first..].iter_mut().for_each(Change::take_back);
            }
            _ if self.changes.len() < MAX_ITEMS => self.changes.extend(Change::of(statement.without_comments())),
            _ => {}
        }
    }

    /// Notes a statement for which the role lacks the rights.
    pub fn add_refused(&mut self, statement: &Statement) {
        if self.refused.len() < MAX_ITEMS && !statement.begins_with("insert") && !statement.begins_with("drop") {
            self.refused.extend(Change::of(statement.without_comments()));
        }
    }

    /// The cause of an error with this message, if it misses what a refused statement would have made.
    pub fn cause(&self, message: &str) -> Option<ErrorCause> {
        let name = missing_name(message)?;
        self.refused.iter().any(|change| change.defines(name)).then_some(ErrorCause::Rights)
    }

    /// The table that a query has failed to find, if the file uses that name throughout. The student's own database
    /// then has a table of this name, and nothing is known about the query.
    pub fn table_of_own_database<'a>(&self, answer: &'a Answer) -> Option<&'a str> {
        let name = answer.missing_table()?;
        let users = self.all.iter().filter(|other| other.missing_table() == Some(name));
        if users.count() >= USES_OF_OWN_TABLE { Some(name) } else { None }
    }

    /// The earlier statements of the file that a query needs.
    pub(crate) fn preparation(&self, answer: &Answer) -> Vec<&str> {
        needed_by(&answer.query.text, &self.changes[..answer.earlier_changes])
    }

    /// A query with those statements, because its conditions can be in a view.
    pub(crate) fn whole_text(&self, answer: &Answer) -> String {
        let mut statements = self.preparation(answer);
        statements.push(&answer.query.text);
        statements.join(";\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn statement(text: &str) -> Statement {
        Statement::generated(text, 1)
    }

    #[test]
    fn a_change_that_was_rolled_back_is_not_repeated() {
        let mut answers = Answers::default();
        for (text, tag) in [
            ("CREATE VIEW v AS TABLE books", "CREATE VIEW"),
            ("BEGIN", "BEGIN"),
            ("DROP VIEW v", "DROP VIEW"),
            ("ROLLBACK", "ROLLBACK"),
        ] {
            answers.add_command(&statement(text), tag);
        }
        answers.add_rows(&statement("TABLE v"), &SqlOutput::default(), "postgres", &Settings::default());
        assert_eq!(answers.preparation(&answers.all[0]), ["CREATE VIEW v AS TABLE books"]);
    }

    #[test]
    fn a_table_that_many_queries_miss_is_no_typo() {
        let mut answers = Answers::default();
        for name in ["jobs", "jbos", "jobs", "jobs"] {
            answers.add_error(&statement("TABLE t"), format!("relation \"{name}\" does not exist"), false);
        }
        assert_eq!(answers.table_of_own_database(&answers.all[0]), Some("jobs"));
        assert_eq!(answers.table_of_own_database(&answers.all[1]), None);
    }

    #[test]
    fn only_a_name_that_the_role_could_not_define_is_the_labs_fault() {
        let mut answers = Answers::default();
        answers.add_refused(&statement("ALTER TABLE readers RENAME first_name TO given_name"));
        assert_eq!(answers.cause("column r.given_name does not exist"), Some(ErrorCause::Rights));
        assert_eq!(answers.cause("column readers.twon does not exist"), None);
    }
}
