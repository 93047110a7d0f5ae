//! `points.csv`. labrun adds a row for each decision that it offers, and never changes a row that the instructor has filled in.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

use labrun_lab::{Text, localized};
use labrun_report::put;

use super::{EVERYBODY, Entry, Form, offers, rows};
use crate::GradeError;
use crate::results::Results;
use crate::sheet::{Table, title};

/// The name of the file.
pub const FILE: &str = "points.csv";
/// The titles of its columns.
const TITLES: [&str; 9] = ["student", "item", "points", "maximum", "comment", "answer", "note", "folder", "version"];

/// The file.
#[derive(Debug)]
pub struct PointsFile {
    path: PathBuf,
    table: Table,
    /// The content when it was read.
    before: Vec<u8>,
}

impl PointsFile {
    /// Reads the file in a folder of results. `separator` is for a new one. `students` are the folders and names of all
    /// students of the course.
    pub fn read(to: &Path, separator: u8, students: &[(&str, &str)]) -> Result<PointsFile, GradeError> {
        let names: Vec<&str> = students.iter().map(|(_, name)| *name).collect();
        let path = to.join(FILE);
        let unusable = |why| GradeError::Points { path: path.clone(), why };
        let table = match path.exists() {
            true => Table::read(&path, &TITLES, &names).map_err(unusable)?,
            false => Table::new(TITLES.map(str::to_owned).into(), separator),
        };
        if matches!(table.header.as_slice(), [only] if only.contains([',', ';'])) {
            return Err(unusable(localized!(
                "каждая строка стала одной ячейкой: файл открыли с другим разделителем и сохранили",
                "each line has become a single cell: the file was opened with another separator and saved"
            )));
        }
        if let Some(missing) = ["item", "points", "folder"].into_iter().find(|name| table.column(name).is_none()) {
            let header = table.header.join(", ");
            return Err(unusable(localized!(
                "нет столбца `{missing}`; найдены столбцы: {header}",
                "it has no column `{missing}`; its columns are: {header}"
            )));
        }
        let before = if path.exists() { table.content() } else { Vec::new() };
        Ok(PointsFile { path, table, before })
    }

    fn cell(&self, row: usize, title: &str) -> &str {
        self.table.column(title).map_or("", |column| self.table.cell(row, column))
    }

    /// The rows with points. `students` are the folders and names of all students of the course.
    pub fn entries(&self, students: &[(&str, &str)]) -> Result<Vec<Entry>, GradeError> {
        rows::entries(&self.table, students).map_err(|mut why| {
            // A wrong guess can be why a name is not found.
            if let Some(notice) = self.notice() {
                why = format!("{why}; {notice}");
            }
            GradeError::Points { path: self.path.clone(), why }
        })
    }

    /// The line for the instructor if its encoding is a guess.
    pub fn notice(&self) -> Option<Text> {
        self.table.notice(&self.path)
    }

    /// Writes the file with a row for each decision that is left. `results` are labrun's own, without the `entries`.
    /// Returns its rows as a form.
    pub fn write(mut self, results: &Results, entries: &[Entry]) -> Result<Form, GradeError> {
        let is_own = |row: usize| {
            self.cell(row, "points").is_empty()
                && self.cell(row, "comment").is_empty()
                && !self.cell(row, "version").is_empty()
        };
        let kept = (0..self.table.rows.len()).filter(|row| !is_own(*row));
        let kept: Vec<usize> = kept.collect();
        let mut rows: Vec<Vec<String>> = kept.iter().map(|row| self.table.rows[*row].clone()).collect();
        let key = |row: usize| ["folder", "item", "version"].map(|title| self.cell(row, title));
        let known = HashSet::<_>::from_iter((0..self.table.rows.len()).map(key));
        let filled = HashSet::<_>::from_iter(kept.iter().copied().map(key));
        let mut has_new_rows = self.before.is_empty();
        for cells in offers::rows(results, entries) {
            let [_, item, .., folder, version] = &cells;
            let key = [folder, item, version].map(String::as_str);
            if !filled.contains(&key) {
                has_new_rows |= !known.contains(&key);
                rows.push(self.arranged(&cells));
            }
        }
        self.table.rows = rows;
        let content = self.table.content();
        if content != self.before {
            // A spreadsheet may have the file open. That must not keep the marks from being written only for newer notes.
            let written = put(&self.path, &content);
            if has_new_rows {
                written?;
            }
        }
        Ok(self.form(results))
    }

    /// A field for each group, and for each of its students.
    fn form(&self, results: &Results) -> Form {
        let mut form = Form::of(&self.table);
        let mut existing = HashMap::new();
        for row in 0..self.table.rows.len() {
            let owner = if self.cell(row, "student") == EVERYBODY { "" } else { self.cell(row, "folder") };
            // The last row of a group is for its newest submissions.
            existing.insert((owner, self.cell(row, "item")), row);
        }

        for group in &results.review {
            let of_group =
                existing.get(&("", group.id.as_str())).filter(|row| self.cell(**row, "student") == EVERYBODY);
            if let Some(row) = of_group {
                form.use_row(&group.id, None, *row);
            }
            for member in &group.members {
                let Some(outcome) = results.outcomes.iter().find(|it| it.folder == member.folder) else { continue };
                let mut cells = offers::row(outcome, &group.id, 0, "", "");
                let [_, _, _, maximum, .., version] = &mut cells;
                *maximum = member.points_at_stake().cell(self.table.separator);
                let is_current = |row: &&usize| ["", version.as_str()].contains(&self.cell(**row, "version"));
                match existing.get(&(member.folder.as_str(), group.id.as_str())).filter(is_current) {
                    Some(row) => form.use_row(&group.id, Some(&member.folder), *row),
                    None => form.offer_row(&group.id, &member.folder, self.arranged(&cells)),
                }
            }
        }
        form
    }

    /// Cells in the order of [`TITLES`] as a row of the file, whose columns the instructor may have moved.
    fn arranged(&self, cells: &[String; 9]) -> Vec<String> {
        let cell =
            |own: &String| TITLES.iter().position(|known| *known == title(own)).map(|place| cells[place].clone());
        self.table.header.iter().map(|own| cell(own).unwrap_or_default()).collect()
    }
}

/// A workbook that a spreadsheet has saved beside the file. Its points are not read.
pub fn workbook(to: &Path) -> Option<PathBuf> {
    ["xlsx", "xls", "ods", "numbers"]
        .map(|end| to.join(FILE).with_extension(end))
        .into_iter()
        .find(|path| path.exists())
}
