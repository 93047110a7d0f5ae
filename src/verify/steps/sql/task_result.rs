//! The result of a step with a model. It stores only what belongs to its task, so that a run grows with the number of
//! tasks, and not with its square.

use crate::TypedResult;
use crate::conditions::words::expressions;
use labrun_homework::answers::Answer;
use labrun_homework::nearest::introduced;
use labrun_homework::rows::{KEPT, LARGEST, with_first_rows, written};
use labrun_homework::task::{Finding, Task, Verdict};
use labrun_homework::unread;
use labrun_lab::results::{Comparison, ErrorCause, FileError, FilePart, ModelRows, Query, SqlFileResult, Statement};
use labrun_lab::{Text, text};
use labrun_observe::{Room, SqlOutput, table};
use labrun_record::texts::and;
use labrun_record::{Source, SqlStage};
use serde_json::json;

use super::super::{ActionResult, Reply, Trouble, Unmet};
use super::reading::FileRun;
use super::task::TaskStep;

/// The rows that are stored of a right query, and that the output shows of any.
const FIRST_ROWS: Room = Room { rows: 5, ..KEPT };
/// The most errors of the file that a later task stores.
const MAX_ERRORS: usize = 10;

pub(super) struct TaskResult<'a> {
    pub step: &'a TaskStep<'a>,
    pub task: &'a Task<'a>,
    pub run: &'a FileRun,
    pub finding: Option<Finding<'a>>,
    /// Whether this step has run the file. It then stores what belongs to no task.
    pub is_first: bool,
}

impl TaskResult<'_> {
    fn answer(&self) -> Option<&Answer> {
        self.finding.as_ref().map(|finding| finding.answer)
    }

    fn verdict(&self) -> Option<&Verdict> {
        self.finding.as_ref().map(|finding| &finding.verdict)
    }

    fn can_be_right(&self) -> bool {
        matches!(self.verdict(), Some(Verdict::Right | Verdict::Open(_)))
    }

    fn is_under_task(&self) -> bool {
        self.answer().is_some_and(|answer| self.task.is_own(answer))
    }

    /// Fails if the right query can be in what labrun has not run or kept.
    pub fn unless_unknown(&self) -> Result<(), Trouble> {
        if self.can_be_right() {
            return Ok(());
        }

        let count = self.task.model.query().count;
        let is_cut = |answer: &Answer| answer.query.count == count && answer.query.rows.len() as u64 != count;
        if self.run.answers.room() != LARGEST && self.run.answers.all.iter().any(is_cut) {
            return Err(Trouble::Unsupported(text!(
                "результаты запросов в файле слишком велики для labrun",
                "the results of the file's queries are too large for labrun"
            )));
        }

        if let Some(name) = self.answer().and_then(|answer| self.run.answers.table_of_own_database(answer)) {
            return Err(Trouble::Unsupported(text!(
                "запросы в файле читают таблицу `{name}`, которая в лабораторной может называться иначе",
                "the file's queries read the table `{name}`, which may have another name in the lab"
            )));
        }

        let text = &self.step.request.statement;
        if self.step.step.allow_text
            && unread::has_query_for(self.task.model.query(), text, &self.run.answers, self.answer())
        {
            return Err(Trouble::Unsupported(text!(
                "запрос для этой задачи стоит в комментарии или среди текста, поэтому он не выполнялся",
                "the query for this task seems to stand in a comment or among other text, so it was not run"
            )));
        }

        let has_run_own_query = self.is_under_task() && self.answer().is_some_and(|it| it.query.error.is_none());
        match &self.run.gap {
            Some(why) if !has_run_own_query => Err(Trouble::Unsupported(why.clone())),
            _ => Ok(()),
        }
    }

    pub fn of_step(&self) -> ActionResult {
        let TaskStep { step, request, .. } = self.step;
        let mut result = self.run.results.result(&request.target.node, self.is_read());
        if !self.is_read() {
            self.keep_own_part(&mut result);
        }
        if let Some(answer) = self.answer().filter(|answer| answer.query.error.is_none()) {
            result.answer.columns.clone_from(&answer.query.columns);
            result.answer.count = answer.query.count;
        }
        if self.is_read() && self.can_be_right() {
            result.answer.rows = self.answer().map_or_default(|answer| with_first_rows(&answer.query, KEPT).rows);
            result.answer.first = result.answer.rows.iter().flatten().next().cloned().unwrap_or_default();
            super::note_omitted_rows(&mut result.answer);
        }
        result.comparison = Some(self.comparison());

        let output = match self.answer() {
            _ if self.is_read() => self.run.results.output(),
            Some(answer) => shown(&answer.query),
            None => String::new(),
        };
        let mut observation =
            request.observation(SqlStage::Whole, &output, json!(result), TypedResult::SqlFile(Box::new(result)));
        if !self.is_read()
            && let Source::Sql { statement, .. } = &mut observation.source
        {
            *statement = self.answer().map_or_default(|answer| answer.query.text.clone());
        }

        let caveat = match &self.run.results.interruption {
            Some(failure) if !self.can_be_right() => failure.caveat(step, &request.statement),
            _ => None,
        };
        ActionResult { observation, unmet: self.unmet(), caveat, answer: None, reply: self.reply() }
    }

    /// Whether the lab can read the result, which then needs all its fields.
    fn is_read(&self) -> bool {
        let whole = self.step.whole;
        !expressions(whole).is_empty() || whole.hint.is_some() || whole.proves.is_some()
    }

    fn keep_own_part(&self, result: &mut SqlFileResult) {
        if self.is_first {
            return;
        }

        result.missing_semicolons.clear();
        result.text_lines.clear();
        result.errors.retain(|error| self.can_matter(error));
        result.errors.truncate(MAX_ERRORS);
        let errors = &result.errors;
        result.statements.retain(|statement| errors.iter().any(|error| is_error_of(statement, error)));

        let lines = errors.iter().map(|error| error.line).chain(self.answer().map(|answer| answer.query.line));
        let mut parts: Vec<FilePart> =
            lines.filter_map(|line| FilePart::with_line(&result.sources, line)).cloned().collect();
        parts.sort_by_key(|part| part.lines_above);
        parts.dedup();
        result.sources = parts;
    }

    /// Whether an error of the file can be why this task has no right query.
    fn can_matter(&self, error: &FileError) -> bool {
        if self.can_be_right() {
            return false;
        }
        if self.run.answers.all.is_empty() || error.cause == Some(ErrorCause::Extension) {
            return true;
        }

        let is_in = |answer: &Answer| (answer.query.line..=answer.last_line).contains(&error.line);
        let is_foreign = self.run.answers.all.iter().any(|answer| is_in(answer) && self.task.is_foreign(answer));
        self.answer().is_some_and(is_in) || (error.cause.is_some() && !is_foreign)
    }

    fn comparison(&self) -> Comparison {
        let matches = self.verdict() == Some(&Verdict::Right);
        let room = if matches && !self.is_read() { FIRST_ROWS } else { KEPT };
        let Query { columns, rows, count, .. } = with_first_rows(self.task.model.query(), room);
        let (difference, open) = match self.verdict() {
            Some(Verdict::Wrong(difference)) => (Some(*difference), Vec::new()),
            Some(Verdict::Open(open)) => (open.first().copied(), open.clone()),
            Some(Verdict::Right) | None => (None, Vec::new()),
        };
        Comparison {
            matches,
            nearest: self.answer().map(|answer| with_first_rows(&answer.query, room)),
            is_under_task: self.is_under_task(),
            difference,
            open,
            model: ModelRows { columns, rows, count },
            other_data: self.finding.as_ref().and_then(|finding| finding.other_data.clone()),
        }
    }

    fn unmet(&self) -> Option<Unmet> {
        let results = &self.run.results;
        let missing = text!("ни один запрос не возвращает нужные строки", "no query returns the expected rows");
        let Some(finding) = &self.finding else {
            let why = match results.first_error() {
                Some(error) if self.run.answers.all.is_empty() => error,
                _ if self.run.answers.all.is_empty() => return Some(missing.into()),
                _ => text!("все запросы стоят под другими задачами", "all queries stand under other tasks"),
            };
            return Some(self.with_interruption(and(missing, "; ", &why)).into());
        };

        let query = &finding.answer.query;
        let mut why = finding.explanation(self.task.model)?;
        if let Some(cause) = results.cause_in(query.line..=finding.answer.last_line) {
            why = and(why, "; ", &cause.text());
        }
        let why = introduced(&results.place(query.line), query, &why);
        Some(match &finding.verdict {
            Verdict::Open(_) => {
                let words = text!("решает преподаватель: {why}", "the instructor decides: {why}");
                Unmet { is_undefined: true, ..words.into() }
            }
            _ if finding.other_data.is_some() => why.into(),
            _ => self.with_interruption(and(missing, "; ", &why)).into(),
        })
    }

    fn with_interruption(&self, reason: Text) -> Text {
        match &self.run.results.interruption {
            Some(failure) => {
                text!("{reason}; файл прерван: {failure}", "{reason}; the file was interrupted: {failure}")
            }
            None => reason,
        }
    }

    fn reply(&self) -> Reply {
        if self.can_be_right() {
            return Reply::OwnText;
        }

        // On a less busy machine, a late query could have the right rows.
        let may_be_late = match self.answer() {
            Some(answer) if self.is_under_task() => answer.is_late,
            _ => self.run.answers.all.iter().any(|answer| answer.is_late && !self.task.is_foreign(answer)),
        };
        if may_be_late || self.run.results.has_lost_its_session() {
            return Reply::Silence;
        }

        let is_rejected = match self.answer() {
            Some(answer) => answer.query.error.is_some(),
            None => self.run.answers.all.is_empty() && self.run.results.first_error().is_some(),
        };
        if is_rejected { Reply::OwnTextRejected } else { Reply::OwnText }
    }
}

fn is_error_of(statement: &Statement, error: &FileError) -> bool {
    statement.line <= error.line && statement.error.as_ref() == Some(&error.error)
}

/// The first rows of a query as psql prints them, or its error.
fn shown(query: &Query) -> String {
    if let Some(error) = &query.error {
        return format!("ERROR:  {error}");
    }
    let rows = with_first_rows(query, FIRST_ROWS).rows;
    let rows: Vec<Vec<Option<String>>> = rows.iter().map(|row| row.iter().map(written).collect()).collect();
    let left_out = query.count - rows.len() as u64;
    table::result("", &SqlOutput { columns: query.columns.clone(), rows, count: query.count, left_out })
}
