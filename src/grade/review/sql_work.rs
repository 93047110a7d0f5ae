//! What a student's SQL file has to do with a failed step: its error, or its query beside the model's.

use std::collections::{BTreeMap, BTreeSet};

use labrun_homework::nearest;
use labrun_lab::results::{self, SqlFileResult, Statement};
use labrun_lab::results::{Difference, ErrorCause, FileError, FilePart, OtherData, Query};
use labrun_lab::{Text, expr, text};
use labrun_record::{CheckResult, Fact, Run, Source, StepOutcome, StepResult, Verdict, definition};
use serde_json::{Value, json};

use super::open::{form_title, other_result};
use super::shown::{differing_rows, shown_example, shown_rows};
use super::titles::{self, shortened};
use crate::mark::cause::{Cause, CauseKind, ShownWork};

/// The limits of what is stored for the instructor's page.
const MAX_ERRORS: usize = 5;
const LONGEST_STATEMENT: usize = 10_000;
/// The most characters of a list of lines.
const LONGEST_LIST: usize = 60;

/// One run of a file.
struct FileRun<'r> {
    check: &'r CheckResult,
    step: &'r StepResult,
    result: SqlFileResult,
}

pub(super) fn fact<'r>(run: &'r Run, step: &StepResult) -> Option<&'r Fact> {
    run.facts.iter().find(|fact| step.facts.last() == Some(&fact.id))
}

fn steps(run: &Run) -> impl Iterator<Item = (&CheckResult, &StepResult)> {
    run.parts.iter().flat_map(|part| &part.checks).flat_map(|check| check.steps.iter().map(move |step| (check, step)))
}

impl<'r> FileRun<'r> {
    fn new(run: &'r Run, check: &'r CheckResult, step: &'r StepResult) -> Option<Self> {
        let result: SqlFileResult = fact(run, step)?.result()?;
        (!result.sql_file.is_empty()).then_some(FileRun { check, step, result })
    }

    fn path(&self) -> &str {
        &self.result.sql_file
    }

    /// Its errors, without those that scripts are written to run past.
    fn relevant_errors(&self) -> Vec<FileError> {
        let statements = &self.result.statements;
        let is_routine = |error: &FileError| {
            let text = statement_with(statements, error).map(|it| it.text.to_lowercase()).unwrap_or_default();
            text.starts_with("drop") || text.starts_with("create database") || text.contains(" owner to ")
        };
        let mut errors = self.result.errors.clone();
        errors.retain(|error| error.cause.is_some() || error.is_syntax_error() || !is_routine(error));
        errors
    }

    fn placed(&self, error: &FileError) -> Text {
        text!("{}: {}", self.result.place(error.line), error.message())
    }
}

fn statement_with<'s>(statements: &'s [Statement], error: &FileError) -> Option<&'s Statement> {
    statements.iter().rfind(|it| it.line <= error.line && it.error.as_ref() == Some(&error.error))
}

/// The query that was probably meant to have the model's rows.
struct Comparison {
    nearest: Query,
    /// Whether it stands under the task's number or text, so that no other query was meant.
    is_under_task: bool,
    model: Query,
    difference: Option<Difference>,
    other_data: Option<OtherData>,
    /// What the step's reason does not say yet.
    explanation: Option<Text>,
}

/// The comparison of a step with the option `model`, if the file had a query.
fn recorded_comparison(file: &FileRun<'_>) -> Option<Comparison> {
    let results::Comparison { nearest, model, difference, other_data, is_under_task, .. } =
        file.result.comparison.clone()?;
    Some(Comparison {
        nearest: nearest?,
        is_under_task,
        model: model.into(),
        difference,
        other_data,
        explanation: None,
    })
}

/// The comparison of a lab that captures the model's rows in one step, and uses them in the conditions of a later one.
fn captured_comparison(run: &Run, file: &FileRun<'_>) -> Option<Comparison> {
    let step = definition::of(file.step)?;
    let condition = step.expect.get(*file.step.violated.first()?)?.as_str();
    let paths = expr::check_expression(condition).ok()?;
    let names: BTreeSet<&str> = paths.iter().flat_map(|path| path.split('.')).collect();
    let gives_rows = |earlier: &&StepResult| {
        let captures = definition::of(earlier).map(|step| step.capture).unwrap_or_default();
        captures
            .iter()
            .any(|(name, value)| names.contains(name.as_str()) && (value == "rows" || value == "rows | sort"))
    };
    let model =
        fact(run, file.check.steps.iter().take_while(|step| step.id != file.step.id).filter(gives_rows).last()?)?;
    let Source::Sql { statement, .. } = &model.source else { return None };
    let model = Query { text: statement.clone(), ..model.result()? };
    model.rows.first()?;

    let mut queries = file.result.queries.clone();
    let index = expr::constant_index(condition, "queries");
    let accepts_any = index.is_none() && names.contains("queries");
    if !accepts_any {
        queries = vec![index.map_or(queries.last(), |index| queries.get(index))?.clone()];
    }

    let found = nearest::among(queries.into_iter().map(Query::from).collect(), &model)?;
    let (difference, why) = found.difference.unzip();
    let explanation = match why {
        Some(why) if accepts_any => Some(nearest::introduced(&file.result.place(found.query.line), &found.query, &why)),
        _ => None,
    };
    Some(Comparison { nearest: found.query, is_under_task: false, difference, other_data: None, explanation, model })
}

/// Whether such an error in another query than the nearest one can be why a task has failed.
fn can_hide_query(cause: ErrorCause) -> bool {
    !matches!(cause, ErrorCause::Invisible { .. })
}

/// A failed step that has run a file, or has tested what one has left.
pub(super) struct SqlFailure<'r> {
    file: FileRun<'r>,
    comparison: Option<Comparison>,
    /// The error that has kept the work from running.
    error: Option<FileError>,
}

impl<'r> SqlFailure<'r> {
    pub fn find(run: &'r Run, check: &'r CheckResult, step: &'r StepResult) -> Option<Self> {
        let Some(file) = FileRun::new(run, check, step) else { return Self::after_file(run, step) };
        let comparison = recorded_comparison(&file).or_else(|| captured_comparison(run, &file));

        let all = &file.result.errors;
        let relevant = file.relevant_errors();
        let error = match &comparison {
            Some(Comparison { nearest, .. }) if nearest.error.is_some() => {
                // A missing extension also makes the statements after it fail.
                let needs_extension =
                    |error: &&FileError| error.cause == Some(ErrorCause::Extension) && error.line < nearest.line;
                let own =
                    all.iter().find(|error| error.line >= nearest.line && Some(&error.error) == nearest.error.as_ref());
                all.iter().find(needs_extension).or(own)
            }
            Some(Comparison { difference, is_under_task, .. })
                if *is_under_task || !matches!(difference, Some(Difference::Values | Difference::MissingColumns)) =>
            {
                None
            }
            // The right query can be among those that have not run.
            Some(_) => all.iter().find(|error| error.cause.is_some_and(can_hide_query)),
            None if file.result.comparison.is_some() && step.outcome == Some(StepOutcome::WrongFile) => {
                all.iter().find(|error| error.cause.is_some_and(can_hide_query))
            }
            None if step.outcome == Some(StepOutcome::WrongFile) => all.iter().find(|error| error.cause.is_some()),
            None => relevant.first().or(all.first()),
        };
        let error = error.cloned();
        Some(SqlFailure { error, comparison, file })
    }

    /// For a step that tests the tables which the last file was to make.
    fn after_file(run: &'r Run, failed: &StepResult) -> Option<Self> {
        if failed.action != "sql" || failed.facts.is_empty() {
            return None;
        }
        let earlier: Vec<_> = steps(run).take_while(|(_, step)| !std::ptr::eq(*step, failed)).collect();
        let file = earlier.into_iter().rev().find_map(|(check, step)| FileRun::new(run, check, step))?;
        let error =
            file.relevant_errors().into_iter().min_by_key(|error| !error.cause.is_some_and(ErrorCause::is_in_server));
        Some(SqlFailure { file, comparison: None, error })
    }

    /// Whether students have the check that has run the file.
    pub fn is_visible(&self) -> bool {
        !self.file.check.hidden
    }

    /// `None` if the result is simply wrong. `task` is the title of the check.
    pub fn cause(&self, task: &Text) -> Option<Cause> {
        if let Some(error) = &self.error {
            let kind = if error.cause.is_some_and(ErrorCause::is_in_server) {
                CauseKind::Undecided
            } else {
                CauseKind::NotRun
            };
            let cause = kind.titled(titles::sql_error(error));
            // Nothing is known about a statement that has not run, so only its copies can be decided with it.
            let statements = &self.file.result.statements;
            return Some(match statement_with(statements, error).filter(|_| error.cause.is_none()) {
                Some(statement) => {
                    cause.narrowed(Text::Same(self.file.path().to_owned()), plain_words(&statement.text))
                }
                None => cause,
            });
        }

        let title = match self.comparison.as_ref()?.difference? {
            Difference::RowOrder => text!("верные строки в другом порядке", "the right rows in another order"),
            Difference::ColumnOrder => text!("верные столбцы в другом порядке", "the right columns in another order"),
            Difference::ExtraColumns => {
                text!("верные строки с лишними столбцами", "the right rows with further columns")
            }
            // Which columns are missing matters, and `wrong_rows` tells that apart.
            Difference::MissingColumns => return None,
            other => form_title(other)?,
        };
        // One task may ask for an order that another one leaves open.
        Some(CauseKind::Wrong.titled(title).narrowed(task.clone(), ()))
    }

    /// How the nearest query's result is wrong, and a key that is equal for results that are wrong in the same way.
    pub fn wrong_rows(&self) -> Option<(Text, Value)> {
        let Comparison { nearest, model, difference, other_data, .. } = self.comparison.as_ref()?;
        if let Some(OtherData::Differs { fingerprint, .. }) = other_data {
            return Some((other_result(), json!(fingerprint)));
        }

        let detail = if *difference == Some(Difference::MissingColumns) {
            text!("верные строки, но не хватает столбцов", "the right rows, but columns are missing")
        } else if nearest.count != model.count {
            text!("число строк {} вместо {}", "the number of rows is {} instead of {}", nearest.count, model.count)
        } else {
            text!("другие значения", "other values")
        };
        // Many different mistakes give no rows, and the first rows of a large result do not show the rest.
        if nearest.rows.is_empty() || (nearest.rows.len() as u64) < nearest.count {
            return Some((detail, json!(plain_words(&nearest.text))));
        }
        Some((detail, json!([differing_rows(nearest, model), differing_rows(model, nearest)])))
    }

    /// The step's reason, with the error or the nearest query if it lacks them.
    pub fn completed(&self, reason: Text) -> Text {
        let addition = match &self.error {
            Some(error) if reason.en().contains(&error.error) => {
                error.cause.map(ErrorCause::text).filter(|it| !reason.en().contains(it.en()))
            }
            Some(error) => Some(text!("в файле есть ошибка: {}", "the file has an error: {}", self.file.placed(error))),
            None => self.comparison.as_ref().and_then(|it| it.explanation.clone()),
        };
        addition.map_or(reason.clone(), |addition| text!("{reason}; {addition}"))
    }

    pub fn shown(&self) -> ShownWork {
        if let Some(work) = self.comparison.as_ref().and_then(|comparison| comparison.example(&self.file)) {
            return work;
        }

        let statements = &self.file.result.statements;
        let failed = self.error.as_ref().and_then(|error| statement_with(statements, error));
        let only = match statements.as_slice() {
            // A step with a model keeps only the statements that have failed.
            [only] if self.file.result.comparison.is_none() => Some(only),
            _ => None,
        };
        let statement = failed.or(only).cloned().map(Query::from);
        let query = self.comparison.as_ref().map(|it| &it.nearest).or(statement.as_ref());
        let model = self.comparison.as_ref().map(|it| &it.model);

        let others = self.file.result.errors.iter().filter(|&error| Some(error) != self.error.as_ref()).cloned();
        let errors = self.error.clone().into_iter().chain(others);
        let whole_file = &self.file.result.text;
        let answered = query.filter(|query| !query.columns.is_empty());
        ShownWork {
            place: query.map_or_else(|| self.file.path().to_owned(), |query| self.file.result.place(query.line)),
            text: shortened(query.map_or(whole_file, |query| &query.text), LONGEST_STATEMENT),
            errors: errors.take(MAX_ERRORS).map(|error| self.file.placed(&error)).collect(),
            rows: answered.map(|query| shown_rows(query, model)),
            model: model.map(|model| shown_rows(model, answered)),
            tables: Vec::new(),
            is_visible: self.is_visible(),
        }
    }
}

impl Comparison {
    /// The query with the other data on which it differs.
    fn example(&self, file: &FileRun<'_>) -> Option<ShownWork> {
        Some(ShownWork {
            place: file.result.place(self.nearest.line),
            is_visible: !file.check.hidden,
            text: shortened(&self.nearest.text, LONGEST_STATEMENT),
            ..shown_example(self.other_data.as_ref()?.example()?)
        })
    }
}

/// What each query that a check has accepted did on other data, with the example if it differs.
pub(super) fn accepted_queries(run: &Run, check: &CheckResult) -> Vec<(OtherData, ShownWork)> {
    let mut all = Vec::new();
    for file in check.steps.iter().filter_map(|step| FileRun::new(run, check, step)) {
        let Some(comparison) = recorded_comparison(&file) else { continue };
        let work = comparison.example(&file).unwrap_or_default();
        all.extend(comparison.other_data.map(|other_data| (other_data, work)));
    }
    all
}

/// A statement without the differences of its layout.
fn plain_words(statement: &str) -> Vec<String> {
    statement.trim_end_matches(';').split_whitespace().map(str::to_lowercase).collect()
}

/// For the student: each file's first error if anything has failed, the semicolons that were missing, and the lines with text.
pub(super) fn notes(run: &Run) -> Vec<Text> {
    let mut first_errors = BTreeMap::new();
    let mut semicolons = LinesByFile::new();
    let mut texts = LinesByFile::new();
    for file in steps(run).filter_map(|(check, step)| FileRun::new(run, check, step)) {
        add_lines(&mut texts, &file, &file.result.text_lines);
        add_lines(&mut semicolons, &file, &file.result.missing_semicolons);
        if run.verdict != Verdict::Pass
            && !first_errors.contains_key(file.path())
            && let Some(error) = file.relevant_errors().first()
        {
            // A message can quote the data of a hidden check.
            let shown = if file.check.hidden { Text::Same(file.result.place(error.line)) } else { file.placed(error) };
            first_errors.insert(
                file.path().to_owned(),
                text!("первая ошибка в файле: {shown}", "the first error in the file: {shown}"),
            );
        }
    }

    let semicolons = semicolons.into_iter().map(|(path, lines)| {
        let lines = listed(&lines);
        text!(
            "в {path} не хватает точки с запятой перед этими строками: {lines}. Здесь это допускается, но для psql она нужна",
            "{path} lacks a semicolon before these lines: {lines}. That is accepted here, but psql needs it"
        )
    });
    let texts = texts.into_iter().map(|(path, lines)| {
        let lines = listed(&lines);
        text!(
            "в {path} пропущен текст, который не является SQL, в этих строках: {lines}. Для psql перед ним нужно поставить `--`",
            "{path} has text that is not SQL in these lines: {lines}. It was skipped here, but psql needs `--` before it"
        )
    });
    first_errors.into_values().chain(semicolons).chain(texts).collect()
}

type LinesByFile = BTreeMap<String, BTreeSet<usize>>;

/// Adds lines of a file under the names and numbers by which the student knows them.
fn add_lines(all: &mut LinesByFile, file: &FileRun<'_>, lines: &[usize]) {
    for line in lines {
        let (name, lines_above) = match FilePart::with_line(&file.result.sources, *line) {
            Some(part) => (part.name.as_str(), part.lines_above),
            None => (file.path(), 0),
        };
        all.entry(name.to_owned()).or_default().insert(line - lines_above);
    }
}

fn listed(lines: &BTreeSet<usize>) -> String {
    let lines: Vec<String> = lines.iter().map(usize::to_string).collect();
    shortened(&lines.join(", "), LONGEST_LIST)
}
