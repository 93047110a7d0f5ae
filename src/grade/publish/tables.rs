//! The results as tables: `marks.csv`, `marks.json`, and the files to upload.

use std::io::{Cursor, Write};
use std::path::Path;

use labrun_lab::{locale, localized};
use labrun_report::put;
use zip::write::SimpleFileOptions;

use crate::GradeError;
use crate::mark::FEEDBACK;
use crate::mark::score::Score;
use crate::results::{NotGraded, Results};
use crate::sheet::{Table, as_text};
use crate::store::Folder;

/// The folder with the files to upload.
pub const UPLOAD: &str = "upload";

/// The titles in `marks.csv`.
const TITLES: [&str; 13] = [
    "student",
    "points",
    "maximum",
    "status",
    "needs_person",
    "why",
    "errors",
    "late",
    "submitted",
    "folder",
    "points_so_far",
    "to_read",
    "members",
];

/// Writes `marks.csv` and `marks.json`.
pub fn write(to: &Path, results: &Results, separator: u8) -> Result<(), GradeError> {
    results.write(to)?;
    let mut table = Table::new(TITLES.map(str::to_owned).into(), separator);
    for outcome in &results.outcomes {
        let number = |number: Option<Score>| number.map(|number| number.cell(separator)).unwrap_or_default();
        let yes = |is: bool| if is { "yes" } else { "no" }.to_owned();
        let so_far = outcome.points.or(outcome.provisional);
        table.rows.push(vec![
            as_text(&outcome.student),
            number(outcome.points.map(|points| points.reached)),
            number(so_far.map(|points| points.of).or(results.maximum).map(Score::from)),
            outcome.status.word().to_owned(),
            yes(outcome.needs_person()),
            as_text(&outcome.why(locale::lang())),
            outcome.errors().count().to_string(),
            yes(outcome.late),
            as_text(outcome.submitted.as_deref().unwrap_or_default()),
            outcome.folder.clone(),
            number(so_far.map(|points| points.reached)),
            outcome.unread.join(" "),
            as_text(&outcome.members.join("; ")),
        ]);
    }
    for submission in &results.not_graded {
        table.rows.push(row_without_result(submission, results.maximum));
    }
    Ok(put(&to.join("marks.csv"), &table.content())?)
}

/// The row of a submission that is not graded yet. Without it, the table would look like that of a smaller class.
fn row_without_result(submission: &NotGraded, maximum: Option<u32>) -> Vec<String> {
    let mut row = Vec::new();
    for title in TITLES {
        row.push(match title {
            "student" => as_text(&submission.student),
            "maximum" => maximum.map(|points| points.to_string()).unwrap_or_default(),
            "status" => "not_graded".to_owned(),
            "needs_person" => "no".to_owned(),
            "why" => localized!("работа ещё не проверена", "not graded yet"),
            "folder" => submission.folder.clone(),
            _ => String::new(),
        });
    }
    row
}

/// Writes the feedback for all students. That of a conflict could reach the wrong student, so it is left out.
pub fn write_feedback(to: &Path, results: &Results) -> Result<(), GradeError> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for outcome in results.outcomes.iter().filter(|outcome| !results.conflicts.contains(&outcome.folder)) {
        let page = std::fs::read(Folder::of(to, &outcome.folder).path().join(FEEDBACK)).unwrap_or_default();
        // Writing to memory does not fail.
        let _ = archive.start_file(&outcome.upload, SimpleFileOptions::default()).map(|()| archive.write_all(&page));
    }
    let packed = archive.finish().map(Cursor::into_inner).unwrap_or_default();
    Ok(put(&to.join(UPLOAD).join("feedback.zip"), &packed)?)
}
