//! The points of a whole course: `course.csv`, with a row for each student and a column for each lab.

use std::collections::BTreeMap;
use std::path::Path;

use labrun_lab::localized;
use labrun_report::put;

use crate::GradeError;
use crate::mark::score::Score;
use crate::results::Results;
use crate::sheet::{Table, as_text};

/// The name of the file.
pub const TOTAL: &str = "course.csv";

/// Writes the table from the results that are in the folders of the labs, also those of earlier calls.
pub fn write(to: &Path, separator: u8) -> Result<(), GradeError> {
    let mut labs = BTreeMap::new();
    for folder in std::fs::read_dir(to).into_iter().flatten().flatten() {
        if let Some(results) = Results::read(&folder.path())? {
            labs.insert(folder.file_name().to_string_lossy().into_owned(), results);
        }
    }
    Ok(put(&to.join(TOTAL), &table(&labs, separator).content())?)
}

/// The row of a student.
struct Student<'a> {
    name: &'a str,
    /// The mark for each lab.
    points: Vec<Option<Score>>,
    /// Whether a lab was handed in, but has no mark yet.
    lacks_mark: bool,
}

impl<'a> Student<'a> {
    fn new(name: &'a str, labs: usize) -> Student<'a> {
        Student { name, points: vec![None; labs], lacks_mark: false }
    }
}

/// A lab without a mark is an empty cell, and so is the sum until the lab has one. The first row contains the maximums.
fn table(labs: &BTreeMap<String, Results>, separator: u8) -> Table {
    let mut students = BTreeMap::<&str, Student<'_>>::new();
    for (place, results) in labs.values().enumerate() {
        for outcome in &results.outcomes {
            let student = students.entry(&outcome.folder).or_insert(Student::new(&outcome.student, labs.len()));
            student.points[place] = outcome.points.map(|points| points.reached);
            student.lacks_mark |= outcome.points.is_none();
        }
        for submission in &results.not_graded {
            let student = students.entry(&submission.folder).or_insert(Student::new(&submission.student, labs.len()));
            student.lacks_mark = true;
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
    row(
        localized!("максимум", "maximum"),
        labs.values().map(|results| results.maximum.map(Score::from)).collect(),
        true,
    );
    for student in students.into_values() {
        row(as_text(student.name), student.points, !student.lacks_mark);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::intake::Delivery;
    use crate::intake::identity::Identity;
    use crate::mark::{Basis, Outcome, Points};
    use crate::results::NotGraded;

    #[test]
    fn a_student_has_no_sum_while_a_lab_is_not_graded() {
        let delivery =
            Delivery { student: "Anna".into(), identity: Identity::Name, late: false, submitted: None, parts: vec![] };
        let outcome = Outcome::new("anna", &delivery, Basis::default()).graded(Points::new(4, 5));
        let finished = Results { outcomes: vec![outcome], ..Results::default() };
        let anna = NotGraded { student: "Anna".into(), folder: "anna".into() };
        let interrupted = Results { not_graded: vec![anna], ..Results::default() };

        let labs = BTreeMap::from([("1".to_owned(), finished), ("2".to_owned(), interrupted)]);
        assert_eq!(table(&labs, b',').rows[1], ["Anna", "4", "", ""]);
    }
}
