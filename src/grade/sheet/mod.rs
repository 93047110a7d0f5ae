//! The grade sheet that an instructor exported from Moodle or Canvas. labrun fills in the exported file, so that names,
//! numbers and the language of the headers are right.

mod assign;
mod canvas;
mod entered;
mod error;
mod maximum;
mod moodle;
mod moodle_titles;
mod names;
mod reading;
mod table;
mod teams;

use std::path::Path;

use labrun_lab::model::Text;
use labrun_lab::text;

use crate::mark::Points;
pub use assign::Assignment;
pub use entered::{Entered, OtherMark};
pub use error::SheetError;
use maximum::Maximum;
pub use table::{Table, as_text, title};
use teams::Teams;

/// Begins labrun's part of a comment, which regrading replaces. It also keeps the text from being read as a formula.
const OWN_COMMENT: &str = "[labrun]";

/// The system that exported a sheet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum System {
    Moodle,
    Canvas,
}

/// What is where in a sheet. Rows and columns are counted from 0.
#[derive(Debug, Clone)]
struct Layout {
    system: System,
    /// The column with the student's number in the system.
    id: usize,
    /// The column for the mark.
    grade: usize,
    maximum: Maximum,
    /// The columns with the parts of the student's name.
    names: Vec<usize>,
    /// The columns with the student's login or address.
    logins: Vec<usize>,
    /// The columns with the student's team.
    groups: Vec<usize>,
    /// The column for a comment to the student.
    comment: Option<usize>,
    /// The column with the time of the submission.
    submitted: Option<usize>,
    /// The rows with a student, and their numbers.
    students: Vec<(usize, u64)>,
}

/// A sheet.
#[derive(Debug, Clone)]
pub struct Sheet {
    table: Table,
    layout: Layout,
    teams: Teams,
    /// The digest of the table as it was read.
    digest: String,
    notices: Vec<Text>,
}

impl Sheet {
    /// Reads a sheet. `column` is the title of the column for the marks, or a part of it. `teams` is a list of the members of
    /// teams. `students` are the names of the submissions.
    pub fn read(
        path: &Path,
        column: Option<&str>,
        teams: Option<&Path>,
        students: &[&str],
    ) -> Result<Sheet, SheetError> {
        let titles: Vec<&str> =
            moodle_titles::ALL.iter().flat_map(|titles| titles.split('|')).chain(canvas::TITLES).collect();
        let table = Table::read(path, &titles, students);
        let mut table = table.map_err(|why| SheetError::Unreadable { path: path.to_owned(), why })?;
        // Both systems import only files that begin with the header.
        table.preamble.clear();

        let notice = table.notice(path);
        let layout = find_layout(&table, path, column).map_err(|error| error.with_notice(notice.clone()))?;
        let digest = crate::digest::digest(&table.content());
        let mut sheet = Sheet { table, layout, teams: Teams::default(), digest, notices: notice.into_iter().collect() };
        match teams {
            Some(path) => {
                let list = teams::read_list(path, &sheet, students)?;
                sheet.notices.extend(list.notice(path));
                sheet.teams =
                    Teams::of_list(&list, path, &sheet).map_err(|error| error.with_notice(list.notice(path)))?;
            }
            None => sheet.teams = Teams::of_sheet(&sheet),
        }
        Ok(sheet)
    }

    /// The lines that name the guessed encodings of the sheet and of the list of teams.
    pub fn notices(&self) -> &[Text] {
        &self.notices
    }

    /// The name of the student in a row; with anonymous marking, the identifier.
    pub fn name(&self, row: usize) -> String {
        let parts: Vec<&str> = self.layout.names.iter().map(|column| self.table.cell(row, *column)).collect();
        if parts.is_empty() { self.table.cell(row, self.layout.id).to_owned() } else { parts.join(" ") }
    }

    /// When the student submitted, as the sheet says.
    pub fn submitted(&self, row: usize) -> Option<String> {
        let cell = self.table.cell(row, self.layout.submitted?);
        Some(cell.to_owned()).filter(|cell| !cell.is_empty() && cell != "-")
    }

    /// The students that are not in `rows`.
    pub fn others(&self, rows: &[usize]) -> Vec<String> {
        let others = self.layout.students.iter().filter(|(row, _)| !rows.contains(row));
        others.map(|(row, _)| self.name(*row)).filter(|name| !name.is_empty()).collect()
    }

    /// Fills in a mark, as a share of the sheet's maximum, and a comment. A cell with a word, such as `EX` for an excused
    /// student in Canvas, is kept; the error says so.
    pub fn fill(&mut self, row: usize, points: Option<Points>, comment: &str) -> Result<(), Text> {
        let (name, cell) = (self.name(row), self.table.cell(row, self.layout.grade));
        if cell.contains(char::is_alphabetic) {
            return Err(text!(
                "в таблице оценок у студента «{name}» стоит «{cell}», поэтому оценка не записана",
                "the grade sheet has `{cell}` for `{name}`, so the mark was not entered"
            ));
        }
        if let Some(mark) = points.and_then(|points| self.layout.maximum.share(points, self.table.separator)) {
            self.table.set(row, self.layout.grade, mark);
        }
        let has_own = |column: &usize| !comment.is_empty() || self.table.cell(row, *column).contains(OWN_COMMENT);
        if let Some(column) = self.layout.comment.filter(has_own) {
            let others = self.table.cell(row, column).split(OWN_COMMENT).next().unwrap_or_default().trim();
            let text = if comment.is_empty() { others.to_owned() } else { format!("{others} {OWN_COMMENT} {comment}") };
            self.table.set(row, column, text.trim_start().to_owned());
        }
        Ok(())
    }

    /// The file with the changes, in its original form.
    pub fn content(&self) -> Vec<u8> {
        self.table.content()
    }
}

fn find_layout(table: &Table, path: &Path, column: Option<&str>) -> Result<Layout, SheetError> {
    if matches!(table.header.as_slice(), [only] if only.contains([',', ';'])) {
        return Err(SheetError::OneColumn(path.to_owned()));
    }
    if let Some(layout) = canvas::layout(table, column)? {
        return Ok(layout);
    }
    let layout = moodle::layout(table, column)?;
    layout.ok_or_else(|| SheetError::Unknown { path: path.to_owned(), header: table.header.join(", ") })
}

#[cfg(test)]
mod tests;
