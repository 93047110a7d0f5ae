//! The points of a whole course: `course.csv`, with a row for each student and a column for each lab.

use std::collections::BTreeMap;
use std::path::Path;

use labrun_lab::localized;
use labrun_report::put;

use crate::GradeError;
use crate::mark::Outcome;
use crate::score::Score;
use crate::sheet::{Table, as_text};
use crate::tables::Results;

/// The name of the file.
pub const TOTAL: &str = "course.csv";

/// Writes the table from the results that are in the folders of the labs, also those of earlier calls.
pub fn write(to: &Path, separator: u8) -> Result<(), GradeError> {
    let folders = std::fs::read_dir(to).into_iter().flatten().flatten();
    let read = |path: &Path| Some((path.file_name()?.to_string_lossy().into_owned(), Results::read(path)?));
    let labs: BTreeMap<String, Results> = folders.filter_map(|folder| read(&folder.path())).collect();
    Ok(put(&to.join(TOTAL), &table(&labs, separator).content())?)
}

/// A lab without a mark is an empty cell, and so is the sum until the lab has one. The first row contains the maximums.
fn table(labs: &BTreeMap<String, Results>, separator: u8) -> Table {
    let mut students = BTreeMap::<&str, (&str, Vec<Option<&Outcome>>)>::new();
    for (place, results) in labs.values().enumerate() {
        for outcome in &results.outcomes {
            let (_, marks) = students.entry(&outcome.folder).or_insert((&outcome.student, vec![None; labs.len()]));
            marks[place] = Some(outcome);
        }
    }
    let head = [localized!("студент", "student")].into_iter().chain(labs.keys().cloned());
    let mut table = Table::new(head.chain([localized!("сумма", "sum")]).collect(), separator);
    let mut row = |name: String, points: Vec<Option<Score>>, is_complete: bool| {
        let sum = is_complete.then(|| points.iter().flatten().copied().sum::<Score>());
        let cells = points
            .into_iter()
            .chain([sum])
            .map(|points| points.map(|points| points.cell(separator)).unwrap_or_default());
        table.rows.push([name].into_iter().chain(cells).collect());
    };
    // The results of earlier versions have the maximum only in the marks.
    let of_marks = |results: &Results| results.outcomes.iter().filter_map(|outcome| Some(outcome.points?.of)).max();
    row(
        localized!("максимум", "maximum"),
        labs.values().map(|results| results.maximum.or(of_marks(results)).map(Score::from)).collect(),
        true,
    );
    for (student, marks) in students.values() {
        let points = marks.iter().map(|outcome| Some(outcome.as_ref()?.points?.reached)).collect();
        row(as_text(student), points, marks.iter().flatten().all(|outcome| outcome.points.is_some()));
    }
    table
}
