//! The result of the step `sql` for a file: its statements, and their comparison with a model.

use super::prelude::*;
use super::{FileError, OtherData, Query, SqlResult};

/// What a file has done. Its rows are those of its last query, and its error is its first one.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SqlFileResult {
    #[serde(flatten)]
    pub answer: SqlResult,
    /// The statements that were sent, in order.
    pub statements: Vec<Statement>,
    /// Those that returned a table, and the queries that failed.
    #[serde(default)]
    pub queries: Vec<Statement>,
    /// The errors, in order.
    #[serde(default)]
    pub errors: Vec<FileError>,
    /// These statements without comments, psql's commands and the data of `COPY`.
    #[serde(default)]
    pub text: String,
    /// The database in which the file ended.
    #[serde(default)]
    pub database: String,
    /// Its path.
    #[serde(default)]
    pub sql_file: String,
    /// The lines before which a missing semicolon was accepted.
    #[serde(default)]
    pub missing_semicolons: Vec<usize>,
    /// The lines with text that `allow_text` has skipped.
    #[serde(default)]
    pub text_lines: Vec<usize>,
    /// The student's files and cells, if several were read as one file. Its lines are counted through all of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<FilePart>,
    /// The comparison with the `model`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comparison: Option<Comparison>,
}

impl SqlFileResult {
    /// A line as the student can find it, such as `2.sql:3`.
    pub fn place(&self, line: usize) -> String {
        FilePart::place(&self.sources, &self.sql_file, line)
    }
}

/// One of the files or cells that were read as one file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FilePart {
    /// Its path in the submission, with the number of a cell.
    pub name: String,
    /// The number of lines above its first one.
    pub lines_above: usize,
}

impl FilePart {
    /// The part that has a line of the whole file.
    pub fn with_line(parts: &[FilePart], line: usize) -> Option<&FilePart> {
        parts.iter().rfind(|part| part.lines_above < line)
    }

    /// The name of that part, and the line in it. Without parts, it is the line of `file`.
    pub fn place(parts: &[FilePart], file: &str, line: usize) -> String {
        match FilePart::with_line(parts, line) {
            Some(part) => format!("{}:{}", part.name, line - part.lines_above),
            None => format!("{file}:{line}"),
        }
    }
}

/// A statement of a file, with its answer.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Statement {
    /// The line in which it begins.
    pub line: usize,
    /// Its text without comments.
    pub text: String,
    /// What PostgreSQL calls it, such as `INSERT` or `CREATE TABLE`; empty if it failed.
    pub command: String,
    /// Its rows, if all of them were kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rows: Option<Vec<Vec<Value>>>,
    /// The names of its columns.
    pub columns: Vec<String>,
    /// The number of rows that it returned or changed.
    pub count: u64,
    /// The SQLSTATE, if PostgreSQL rejected it.
    pub sqlstate: Option<String>,
    /// The message of that error.
    pub error: Option<String>,
}

/// How the queries of a file compare with the step's model.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Comparison {
    /// Whether a query has the model's rows.
    pub matches: bool,
    /// That query, or the nearest one.
    pub nearest: Option<Query>,
    /// Whether that query stands under the task's number or text.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_under_task: bool,
    /// How the nearest one differs.
    pub difference: Option<Difference>,
    /// The kinds of difference about which the instructor has to decide. With `other_data`, the query differs there, or
    /// could not be tried.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub open: Vec<Difference>,
    /// The model's result.
    pub model: ModelRows,
    /// What that query did on other data: its `result` is `same`, `differs` or `not_tried`.
    #[schemars(with = "Value")]
    pub other_data: Option<OtherData>,
}

/// The result of a model. Its text is left out, because students read the run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ModelRows {
    /// The names of its columns.
    pub columns: Vec<String>,
    /// Its first rows: 1,000, but only five if the step has passed and has no conditions.
    pub rows: Vec<Vec<Value>>,
    /// The number of all rows.
    pub count: u64,
}

/// How a result differs from the model's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Difference {
    /// Only in how values are joined into cells.
    JoinedCells,
    /// Only in the digits to which numbers are rounded.
    Rounding,
    /// Only in the case of letters.
    LetterCase,
    /// Only in sorted rows after those of the model's `LIMIT`.
    FurtherRows,
    /// Only in that it lists the rows that the model counts.
    RowsForCount,
    /// Only in rows that contain NULL.
    NullRows,
    /// Only in the order of the rows.
    RowOrder,
    /// Only in the order of the columns.
    ColumnOrder,
    /// Only in further columns.
    ExtraColumns,
    /// Only in that some columns are missing.
    MissingColumns,
    /// Only in that other columns stand in place of some, such as an id for a name.
    OtherColumns,
    /// Only in that the columns are spread over several queries.
    SeveralQueries,
    /// Only in that it ends earlier in the model's sorted rows.
    FewerRows,
    /// Only in how often rows are repeated.
    Duplicates,
    /// In its rows or values, although no mistake was found in its text. It can be another reading of the task.
    OtherResult,
    /// In anything else.
    Values,
    /// Only on other data than the lab's.
    OtherData,
}

impl From<Statement> for Query {
    fn from(Statement { line, text, columns, rows, count, error, .. }: Statement) -> Query {
        Query { line, text, columns, rows: rows.unwrap_or_default(), count, error }
    }
}

impl From<ModelRows> for Query {
    fn from(ModelRows { columns, rows, count }: ModelRows) -> Query {
        Query { columns, rows, count, ..Query::default() }
    }
}
