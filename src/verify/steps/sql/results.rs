//! The results of a file's statements, as conditions and students see them. Their size is limited.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::{Value, json};

use super::super::{ActionResult, Reply, Unmet, bounded};
use super::send::{Failure, KEPT, MAX_MESSAGE};
use super::{Request, result, unmet, with_notices};
use crate::TypedResult;
use labrun_homework::rows::typed_rows;
use labrun_homework::script::Statement;
use labrun_lab::model::SqlStep;
use labrun_lab::results::{self, ErrorCause, FileError, FilePart, Partial, SqlFileResult, SqlResult, Truncation};
use labrun_lab::{Text, text};
use labrun_observe::sql::Remarks;
use labrun_observe::{SqlOutput, table};
use labrun_record::SqlStage;
use labrun_record::texts::and;

/// The most items of a list.
const MAX_ITEMS: usize = 1_000;
/// The most bytes of the text, and of each list. Rows can take half of a list.
const MAX_BYTES: usize = 8 << 20;
/// The size of the output in bytes after which only errors are added.
const MAX_OUTPUT: usize = 100_000;
/// The most errors in the reason of a step.
const MAX_NAMED: usize = 10;
/// The error of every statement that follows the first error of a transaction.
const ABORTED_TRANSACTION: &str = "25P02";

/// Where an error is.
#[derive(Clone, Copy)]
pub(super) struct Lines {
    /// The line to which the server points, or else the first of the statement.
    pub place: usize,
    /// The last line of the statement.
    pub last: usize,
}

impl Lines {
    pub(super) fn single(line: usize) -> Lines {
        Lines { place: line, last: line }
    }
}

/// The first items of a list.
struct List<T> {
    items: Vec<T>,
    count: usize,
    bytes: usize,
}

impl<T> Default for List<T> {
    fn default() -> Self {
        List { items: Vec::new(), count: 0, bytes: 0 }
    }
}

impl<T: Serialize + Clone> List<T> {
    fn push(&mut self, item: T) {
        self.count += 1;
        if self.count <= MAX_ITEMS && self.bytes <= MAX_BYTES {
            self.bytes += size(&json!(item));
            self.items.push(item);
        }
    }

    /// The items of the field with this name. `partial` gets a note if there were more.
    fn kept(&self, field: &str, partial: &mut Partial) -> Vec<T> {
        if self.items.len() < self.count {
            partial.insert(field.to_owned(), Truncation::items(self.items.len() as u64, self.count as u64));
        }
        self.items.clone()
    }
}

impl List<results::Statement> {
    fn push_statement(&mut self, mut statement: results::Statement) {
        if self.count < MAX_ITEMS && self.bytes + size(&json!(statement)) > MAX_BYTES / 2 {
            statement.rows = None;
        }
        self.push(statement);
    }
}

/// Roughly the memory that a value takes.
fn size(value: &Value) -> usize {
    let content = match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(size).sum(),
        Value::Object(fields) => fields.values().map(size).sum(),
        _ => 0,
    };
    size_of::<Value>() + content
}

#[derive(Default)]
pub(super) struct Results {
    pub file: String,
    /// The database of the current session.
    pub database: String,
    /// The failure after which the file could not continue.
    pub interruption: Option<Failure>,
    /// The files and cells that the file consists of, if it has several.
    pub sources: Vec<FilePart>,
    /// Whether each statement has a time limit of its own, after which the file continues.
    pub limits_each_statement: bool,
    /// The lines with text that was skipped.
    pub text_lines: Vec<usize>,
    missing_semicolons: Vec<usize>,
    /// Whether the connection or the time has failed any statement.
    lacks_an_answer: bool,
    shows_notices: bool,
    statements: List<results::Statement>,
    queries: List<results::Statement>,
    errors: List<FileError>,
    /// The errors for the reason of the step, each with its place.
    named_errors: Vec<Text>,
    text: String,
    /// The size of the whole text.
    text_bytes: usize,
    /// The last rows and the last count of the current session.
    last: SqlOutput,
    /// The same of all sessions that have ended.
    joined: SqlOutput,
    notices: Remarks,
    output: String,
}

impl Results {
    pub(super) fn new(file: &str, shows_notices: bool) -> Results {
        Results { file: file.to_owned(), shows_notices, ..Results::default() }
    }

    /// `are_rows_shown` is false if they are only the input of a command.
    pub(super) fn add_statement(
        &mut self,
        statement: &Statement,
        answer: &Result<SqlOutput, Failure>,
        remarks: &Remarks,
        are_rows_shown: bool,
    ) {
        let item = described(statement, answer, remarks);
        // A query that fails keeps its place in the list, so that the next one is not taken for it.
        let is_query = match answer {
            Ok(output) => !output.columns.is_empty(),
            Err(_) => statement.begins_like_query(),
        };
        if is_query && are_rows_shown {
            self.queries.push_statement(item.clone());
            self.last = answer.as_ref().cloned().unwrap_or_default();
        }
        self.statements.push_statement(item);
        self.text_bytes += statement.without_comments().len() + 1;
        if self.text_bytes <= MAX_BYTES {
            self.text.extend([statement.without_comments(), "\n"]);
        }
        self.notices.add_notices_of(remarks);
        let (Ok(output), Some(tag), true) = (answer, &remarks.tag, are_rows_shown) else { return };
        if tag.ends_with(|c: char| c.is_ascii_digit()) {
            self.last.count = output.count;
        }
        if self.output.len() < MAX_OUTPUT {
            self.output += &String::from_utf8_lossy(&remarks.copied);
            self.output += &if is_query { table::result("", output) + "\n\n" } else { format!("{tag}\n") };
            if self.output.len() >= MAX_OUTPUT {
                self.output += "… further results omitted …\n";
            }
        }
    }

    /// A line as the student can find it.
    pub(super) fn place(&self, line: usize) -> String {
        FilePart::place(&self.sources, &self.file, line)
    }

    pub(super) fn first_error(&self) -> Option<Text> {
        self.named_errors.first().cloned()
    }

    /// The known cause of an error in these lines.
    pub(super) fn cause_in(&self, lines: std::ops::RangeInclusive<usize>) -> Option<ErrorCause> {
        self.errors.items.iter().filter(|error| lines.contains(&error.line)).find_map(|error| error.cause)
    }

    pub(super) fn has_lost_its_session(&self) -> bool {
        self.interruption.as_ref().is_some_and(|failure| failure.reply() == Reply::Silence)
    }

    pub(super) fn add_missing_semicolons(&mut self, lines: impl Iterator<Item = usize>) {
        self.missing_semicolons.extend(lines.take(MAX_ITEMS - self.missing_semicolons.len()));
    }

    pub(super) fn add_mistake(&mut self, line: usize, why: &Text) {
        self.add_error(Lines::single(line), None, why, None);
    }

    pub(super) fn add_failure(&mut self, lines: Lines, failure: Failure, cause: Option<ErrorCause>) {
        let is_unanswered = failure.reply() == Reply::Silence;
        self.lacks_an_answer |= is_unanswered;
        let is_late_alone = failure.is_late() && (self.limits_each_statement || failure.refusal().is_some());
        let ends_file = !is_late_alone && (is_unanswered || failure.refusal().is_none());
        if ends_file {
            // The reason must have room for this one.
            self.named_errors.truncate(MAX_NAMED - 1);
        }
        self.add_error(lines, failure.refusal(), &Text::of(&failure), cause);
        self.interruption = ends_file.then_some(failure);
    }

    fn add_error(&mut self, lines: Lines, refusal: Option<(&str, &str)>, why: &Text, cause: Option<ErrorCause>) {
        let (sqlstate, message) = refusal.unzip();
        let message = bounded(message.unwrap_or(why.en()), MAX_MESSAGE);
        let place = self.place(lines.place);
        if self.errors.count < MAX_ITEMS {
            let code = sqlstate.map(|code| format!("{code}: ")).unwrap_or_default();
            self.output += &format!("{place}: ERROR:  {code}{message}\n");
        }
        let is_consequence = sqlstate == Some(ABORTED_TRANSACTION) && self.errors.count > 0;
        if self.named_errors.len() < MAX_NAMED && !is_consequence {
            let named = Text::each(|lang| format!("{place}: {}", bounded(why.get(lang), MAX_MESSAGE)));
            self.named_errors.push(cause.iter().fold(named, |named, cause| and(named, "; ", &cause.text())));
        }
        let sqlstate = sqlstate.map(str::to_owned);
        self.errors.push(FileError { line: lines.place, last_line: lines.last, sqlstate, error: message, cause });
    }

    pub(super) fn end_session(&mut self) {
        self.joined.append(std::mem::take(&mut self.last), KEPT);
    }

    /// Unless it `is_whole`, it has no rows and no text, and only the statements that have failed.
    pub(super) fn result(&self, node: &str, is_whole: bool) -> SqlFileResult {
        let mut answer = match is_whole {
            true => result(node, &Ok(self.joined.clone()), &self.notices),
            false => SqlResult { node: node.to_owned(), ..SqlResult::default() },
        };
        if let Some(first) = self.errors.items.first() {
            answer.sqlstate = first.sqlstate.clone();
            answer.error = Some(first.error.clone());
        }
        self.with_answer(answer, is_whole)
    }

    /// Adds the fields that only the result of a file has.
    pub(super) fn with_answer(&self, mut answer: SqlResult, is_whole: bool) -> SqlFileResult {
        let partial = &mut answer.partial;
        let mut result = SqlFileResult {
            errors: self.errors.kept("errors", partial),
            database: self.database.clone(),
            sql_file: self.file.clone(),
            missing_semicolons: self.missing_semicolons.clone(),
            text_lines: self.text_lines.clone(),
            sources: self.sources.clone(),
            ..SqlFileResult::default()
        };

        if is_whole {
            result.statements = self.statements.kept("statements", partial);
            result.queries = self.queries.kept("queries", partial);
            result.text = self.text.trim_end().to_owned();
            if self.text_bytes > MAX_BYTES {
                partial.insert("text".to_owned(), Truncation::bytes(self.text.len() as u64, self.text_bytes as u64));
            }
        } else {
            result.statements = self.statements.items.iter().filter(|it| it.error.is_some()).cloned().collect();
        }
        SqlFileResult { answer, ..result }
    }

    /// What psql would have printed.
    pub(super) fn output(&self) -> String {
        with_notices(self.output.trim_end().to_owned(), &self.notices, self.shows_notices)
    }

    fn unmet(&self, step: &SqlStep, asked: &BTreeSet<String>) -> Option<Text> {
        let Some(mut errors) = self.named_errors.iter().cloned().reduce(|all, next| and(all, "; ", &next)) else {
            return unmet(step, asked, &Ok(SqlOutput::default())).map(|words| text!("{}: {words}", self.file));
        };
        if self.errors.count > self.named_errors.len() {
            errors = text!("{errors}; всего ошибок: {}", "{errors}; {} errors in all", self.errors.count);
        }
        let is_answered = self.interruption.as_ref().is_none_or(|failure| failure.refusal().is_some());
        let reads_errors = ["sqlstate", "error", "errors"].iter().any(|name| asked.contains(*name));
        match &step.expect_error {
            Some(wanted) if is_answered && self.errors.items.first()?.sqlstate.as_ref() == Some(wanted) => None,
            Some(wanted) => Some(text!(
                "ожидался SQLSTATE {wanted}, получено: {errors}",
                "expected SQLSTATE {wanted}, got: {errors}"
            )),
            None if self.interruption.is_none() && (step.allow_errors || reads_errors) => None,
            None => Some(errors),
        }
    }

    fn reply(&self, step: &SqlStep, asked: &BTreeSet<String>) -> Reply {
        if self.lacks_an_answer {
            return Reply::Silence;
        }

        let is_rejected = if self.unmet(step, asked).is_some() {
            self.errors.count > 0
        } else {
            // The step allows errors. Those of `DROP TABLE`, for example, leave no query without its result.
            self.queries.items.iter().any(|query| query.error.is_some())
                || self.errors.items.iter().any(FileError::is_syntax_error)
        };
        if is_rejected { Reply::OwnTextRejected } else { Reply::OwnText }
    }

    pub(super) fn of_step(&self, step: &SqlStep, asked: &BTreeSet<String>, request: &Request) -> ActionResult {
        let result = self.result(&request.target.node, true);
        ActionResult {
            observation: request.observation(
                SqlStage::Whole,
                &self.output(),
                json!(result),
                TypedResult::SqlFile(Box::new(result)),
            ),
            unmet: self.unmet(step, asked).map(Unmet::from),
            caveat: self.interruption.as_ref().and_then(|failure| failure.caveat(step, &request.statement)),
            answer: None,
            reply: self.reply(step, asked),
        }
    }
}

/// An item of `statements`. It has no `rows` unless all were kept, so that no condition passes on a part of them.
fn described(statement: &Statement, answer: &Result<SqlOutput, Failure>, remarks: &Remarks) -> results::Statement {
    let none = SqlOutput::default();
    let output = answer.as_ref().unwrap_or(&none);
    let (sqlstate, error) = answer.as_ref().err().and_then(Failure::refusal).unzip();
    let command = remarks.tag.as_deref().map(|tag| tag.trim_end_matches(|c: char| c.is_ascii_digit() || c == ' '));
    results::Statement {
        line: statement.first_line(),
        text: statement.without_comments().to_owned(),
        command: command.unwrap_or_default().to_owned(),
        rows: (output.left_out == 0).then(|| typed_rows(output)),
        columns: output.columns.clone(),
        count: output.count.max(output.rows.len() as u64 + output.left_out),
        sqlstate: sqlstate.map(str::to_owned),
        error: error.map(|message| bounded(message, MAX_MESSAGE)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conditions::truncated;
    use labrun_observe::SqlError;
    use labrun_observe::sql::GivenUp;

    fn refused(sqlstate: &str) -> Failure {
        Failure::Sent(SqlError::Refused { sqlstate: sqlstate.into(), message: "no".into() })
    }

    fn add(results: &mut Results, tag: &str, answer: Result<SqlOutput, Failure>) {
        let mut remarks = Remarks::default();
        remarks.tag = Some(tag.to_owned());
        results.add_statement(&Statement::generated(tag, 1), &answer, &remarks, true);
    }

    fn one_row(cell: &str) -> SqlOutput {
        SqlOutput { columns: vec!["n".into()], rows: vec![vec![Some(cell.into())]], count: 1, left_out: 0 }
    }

    #[test]
    fn each_query_keeps_its_place_and_the_last_one_gives_the_rows() {
        let mut results = Results::new("a.sql", false);
        add(&mut results, "SELECT x", Err(refused("42703")));
        add(&mut results, "SELECT 9", Ok(SqlOutput { left_out: 8, ..one_row("1") }));
        add(&mut results, "SELECT 1", Ok(one_row("7")));
        add(&mut results, "COMMIT", Ok(SqlOutput::default()));
        results.end_session();
        let value = json!(results.result("db", true));
        assert_eq!(json!([value["rows"], value["count"], value["queries"][2]["rows"]]), json!([[[7]], 1, [[7]]]));
        assert!(value["queries"][1].get("rows").is_none() && value["queries"][1]["count"] == 9);
        assert_eq!(value["statements"][3]["command"], "COMMIT");
    }

    #[test]
    fn a_long_list_is_marked_as_truncated() {
        let mut results = Results::new("a.sql", false);
        (0..=MAX_ITEMS).for_each(|_| add(&mut results, "INSERT 0 1", Ok(SqlOutput::default())));
        assert!(truncated::judged("statements[-1].command == 'INSERT'", &json!(results.result("db", true))).is_err());
    }

    #[test]
    fn errors_can_be_allowed_but_an_unfinished_file_cannot() {
        let (strict, tolerant) = (SqlStep::default(), SqlStep { allow_errors: true, ..SqlStep::default() });
        let (mut results, nothing) = (Results::new("a.sql", false), BTreeSet::new());
        for (line, sqlstate) in [(2, "23505"), (3, ABORTED_TRANSACTION), (7, "42601")] {
            results.add_failure(Lines::single(line), refused(sqlstate), None);
        }
        let reason = results.unmet(&strict, &nothing).unwrap();
        assert_eq!(reason.en(), "a.sql:2: no (SQLSTATE 23505); a.sql:7: no (SQLSTATE 42601); 3 errors in all");
        assert_eq!(results.unmet(&tolerant, &nothing), None);
        assert_eq!(results.unmet(&strict, &BTreeSet::from(["errors".to_owned()])), None);
        results.add_failure(
            Lines::single(9),
            Failure::GivenUp(GivenUp::Cancelled, std::time::Duration::from_secs(5)),
            None,
        );
        assert!(results.unmet(&tolerant, &nothing).unwrap().en().contains("a.sql:9: the statement did not end"));
    }
}
