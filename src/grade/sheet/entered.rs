//! Which numbers in a grade sheet are labrun's. Any other number is the instructor's own mark, which an import of the completed
//! sheet would erase.

use std::collections::BTreeMap;
use std::path::Path;

use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_report::{ReportError, put};
use serde::{Deserialize, Serialize};

use super::Sheet;
use crate::mark::Points;
use crate::mark::score::number;

/// The file in the folder of results.
const FILE: &str = ".entered.json";

/// The marks that labrun has written into sheets, by their column and student.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Entered(BTreeMap<String, Entry>);

#[derive(Debug, Serialize, Deserialize)]
struct Entry {
    mark: String,
    /// The digest of the exported sheet. A repeated call finds the old number in that file again, and may replace it again.
    sheet: String,
}

/// A mark in the sheet that labrun did not write, and that differs from labrun's.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherMark {
    /// The name in the sheet.
    pub student: String,
    /// The cell as it was exported.
    pub in_sheet: String,
    /// labrun's mark on the sheet's scale.
    pub of_labrun: String,
}

impl OtherMark {
    /// The reason for the instructor's attention.
    pub fn why_kept(&self) -> Text {
        let OtherMark { student, in_sheet, of_labrun } = self;
        text!(
            "в таблице оценок у студента «{student}» уже стоит {in_sheet}, и эту оценку поставил не labrun, поэтому она \
             сохранена; записать {of_labrun}: --replace",
            "the grade sheet already has {in_sheet} for `{student}`, which labrun did not write, so it was kept; to \
             enter {of_labrun}, add --replace"
        )
    }
}

impl Entered {
    /// Without a readable file, no number is known to be labrun's.
    pub fn read(results: &Path) -> Entered {
        let bytes = std::fs::read(results.join(FILE)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    /// Stores it in the folder of results.
    pub fn write(&self, results: &Path) -> Result<(), ReportError> {
        put(&results.join(FILE), format!("{:#}\n", serde_json::json!(self)).as_bytes())
    }

    /// The mark in this row that the `points` would replace, unless it is labrun's own.
    pub fn other_mark(&self, sheet: &Sheet, row: usize, points: Option<Points>) -> Option<OtherMark> {
        let of_labrun = sheet.layout.maximum.share(points?, sheet.table.separator)?;
        let cell = grade(sheet, row);
        // A word is never replaced.
        let is_mark = !matches!(cell, "" | "-") && !cell.contains(char::is_alphabetic);
        if !is_mark || is_same(cell, &of_labrun) || self.owns(sheet, row) {
            return None;
        }
        Some(OtherMark { student: sheet.name(row), in_sheet: cell.to_owned(), of_labrun })
    }

    /// Does [`Sheet::fill`], and remembers the mark.
    pub fn fill(&mut self, sheet: &mut Sheet, row: usize, points: Option<Points>, comment: &str) -> Result<(), Text> {
        let was_own = self.owns(sheet, row);
        let before = grade(sheet, row).to_owned();
        sheet.fill(row, points, comment)?;

        // An instructor's mark stays theirs if labrun only happens to agree.
        let mark = grade(sheet, row).to_owned();
        if points.is_some() && (was_own || !is_same(&before, &mark)) {
            self.0.insert(key(sheet, row), Entry { mark, sheet: sheet.digest.clone() });
        }
        Ok(())
    }

    fn owns(&self, sheet: &Sheet, row: usize) -> bool {
        let entry = self.0.get(&key(sheet, row));
        entry.is_some_and(|entry| entry.sheet == sheet.digest || is_same(&entry.mark, grade(sheet, row)))
    }
}

fn grade(sheet: &Sheet, row: usize) -> &str {
    sheet.table.cell(row, sheet.layout.grade)
}

fn key(sheet: &Sheet, row: usize) -> String {
    format!("{}: {}", sheet.table.header[sheet.layout.grade].trim(), sheet.table.cell(row, sheet.layout.id))
}

/// Course systems export `80` as `80.00` or `80,00`.
fn is_same(one: &str, other: &str) -> bool {
    number(one).is_some() && number(one) == number(other)
}
