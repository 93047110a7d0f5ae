//! Collects the queries of a file while it runs for a step with a model.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use labrun_homework::answers::{Answers, Settings};
use labrun_homework::is_query;
use labrun_homework::script::Statement;
use labrun_homework::semicolons::SYNTAX_ERROR;
use labrun_homework::task::Model;
use labrun_lab::Text;
use labrun_observe::SqlOutput;

use super::results::Results;
use super::send::Failure;

const INSUFFICIENT_PRIVILEGE: &str = "42501";
const DISK_FULL: &str = "53100";

/// What a file has done. Further tasks find their queries in it, without running the file again.
pub(super) struct FileRun {
    pub(super) results: Results,
    pub(super) answers: Answers,
    /// Why a part of the file has not run.
    pub(super) gap: Option<Text>,
    /// The time that each statement had.
    pub(super) statement_time: Duration,
}

/// The runs that further tasks can use, by the file and by all that says how it runs.
#[derive(Default)]
pub(crate) struct FileRuns(Mutex<HashMap<String, Arc<FileRun>>>);

impl FileRuns {
    fn lock(&self) -> MutexGuard<'_, HashMap<String, Arc<FileRun>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn get(&self, key: &str) -> Option<Arc<FileRun>> {
        self.lock().get(key).cloned()
    }

    pub(super) fn keep(&self, key: String, run: Arc<FileRun>) {
        self.lock().insert(key, run);
    }

    /// For a step that can change the data, after which the files can have other rows.
    pub(crate) fn forget(&self) {
        self.lock().clear();
    }
}

/// A file that is running.
pub(super) struct Reading<'m> {
    pub answers: Answers,
    pub statement_time: Duration,
    /// Why a part of the file has not run.
    pub gap: Option<Text>,
    /// The session's settings; `None` if they can have changed since they were read.
    pub settings: Option<Settings>,
    /// The step's model, if the file runs in the database that the models read.
    in_lab_database: Option<&'m Model>,
    has_match: bool,
    /// Whether another task would see the same if it ran the file.
    pub is_reusable: bool,
}

impl<'m> Reading<'m> {
    pub fn new(model: &'m Model, has_copy: bool, statement_time: Duration) -> Reading<'m> {
        Reading {
            answers: Answers::default(),
            statement_time,
            gap: None,
            settings: None,
            in_lab_database: if has_copy { None } else { Some(model) },
            has_match: false,
            is_reusable: true,
        }
    }

    /// Whether a statement is left out. Without a copy, what follows the task's query must not change the data of the
    /// next task.
    pub fn skips(&mut self, statement: &Statement) -> bool {
        let is_skipped = self.has_match && !is_query(statement.written());
        self.is_reusable &= !is_skipped;
        is_skipped
    }

    /// Notes a statement that has succeeded, and that the server calls `tag`.
    pub fn add_success(&mut self, statement: &Statement, tag: &str, has_rows: bool) {
        if self.in_lab_database.is_some() && !is_query(statement.written()) {
            self.is_reusable = false;
        }
        if !has_rows {
            self.answers.add_command(statement, tag);
        }
        if !has_rows || statement.written().to_lowercase().contains("set_config") {
            self.settings = None;
        }
    }

    pub fn add_rows(&mut self, statement: &Statement, output: &SqlOutput, database: &str) {
        self.answers.add_rows(statement, output, database, &self.settings.clone().unwrap_or_default());
        if let Some((model, answer)) = self.in_lab_database.zip(self.answers.all.last()) {
            self.has_match = self.has_match || model.has_rows_of(&answer.query);
        }
    }

    pub fn add_failure(&mut self, statement: &Statement, failure: &Failure) {
        let sqlstate = failure.refusal().map(|(sqlstate, _)| sqlstate);
        if sqlstate == Some(INSUFFICIENT_PRIVILEGE) {
            self.answers.add_refused(statement);
        }
        if sqlstate == Some(DISK_FULL) {
            self.gap.get_or_insert_with(|| Text::of(failure));
        }

        // The first word itself can be misspelled. But a pasted schema of another dialect has no task's query.
        let is_other_command = ["insert", "drop", "alter", "use", "set"].iter().any(|word| statement.begins_with(word));
        if statement.begins_like_query() || (sqlstate == Some(SYNTAX_ERROR) && !is_other_command) {
            self.answers.add_error(statement, failure.message(), failure.is_late());
        }
    }
}
