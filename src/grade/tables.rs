//! The results as tables: `marks.csv`, `marks.json`, and the files to upload.

use std::io::{Cursor, Write};
use std::path::Path;

use labrun_lab::model::Text;
use labrun_lab::{locale, localized};
use labrun_report::put;
use serde::{Deserialize, Serialize};
use zip::write::SimpleFileOptions;

use crate::GradeError;
use crate::copies::Pair;
use crate::corrections::Form;
use crate::mark::{FEEDBACK, Outcome};
use crate::review::Group;
use crate::same_answers::SameAnswer;
use crate::score::Score;
use crate::sheet::{OtherMark, Table, as_text};
use crate::store::{self, Folder};

/// The name of the file with all results.
pub const MARKS: &str = "marks.json";
/// Its format.
const FORMAT: &str = "labrun-marks/v1";
/// The folder with the files to upload.
pub const UPLOAD: &str = "upload";

/// All results.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Results {
    /// The title of the lab; none if only the files were checked.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub lab: Option<Text>,
    /// The highest number of points in the lab.
    #[serde(default)]
    pub maximum: Option<u32>,
    /// The results, in the order of the submissions.
    pub outcomes: Vec<Outcome>,
    /// The submissions that these results should have, but lack: the call was interrupted, or a part was not merged.
    #[serde(default)]
    pub not_graded: Vec<NotGraded>,
    /// The folders of all students of the course, also of those that another part grades.
    pub all: Vec<String>,
    /// The files that belong to no student.
    pub ignored: Vec<String>,
    /// The submissions whose students are not in the grade sheet.
    pub not_in_sheet: Vec<String>,
    /// The students in the grade sheet without a submission.
    pub without: Vec<String>,
    /// Submissions with results of the same run.
    pub same_run: Vec<Pair>,
    /// Submissions with almost the same answer.
    #[serde(default)]
    pub same_answers: Vec<SameAnswer>,
    /// The submissions that contradict the grade sheet or each other, so that their marks were not entered.
    #[serde(default)]
    pub conflicts: Vec<String>,
    /// The marks in the grade sheet that labrun did not write, and has left in place of its own.
    #[serde(default)]
    pub kept_in_sheet: Vec<OtherMark>,
    /// Those that it has replaced on request.
    #[serde(default)]
    pub replaced_in_sheet: Vec<OtherMark>,
    /// The lost points and open decisions by cause, the costliest first.
    #[serde(default)]
    pub review: Vec<Group>,
    /// The causes that have points in `points.csv`, but no students.
    #[serde(skip)]
    pub unused_decisions: Vec<String>,
    /// The rows of `points.csv`, which the overview lets the instructor fill in.
    #[serde(skip)]
    pub decision_form: Form,
}

/// A submission that has no result yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotGraded {
    /// The student's name.
    pub student: String,
    /// The student's folder.
    pub folder: String,
}

#[derive(Serialize, Deserialize)]
struct File {
    format: String,
    #[serde(flatten)]
    results: Results,
}

impl Results {
    /// Reads the results in a folder; `None` if there are none.
    pub fn read(folder: &Path) -> Result<Option<Results>, GradeError> {
        Ok(store::read::<File>(&folder.join(MARKS), FORMAT)?.map(|file| file.results))
    }

    /// The number of submissions, with those that are not graded yet.
    pub fn count(&self) -> usize {
        self.outcomes.len() + self.not_graded.len()
    }

    /// The students without a result. Another part of the course has them, or labrun was interrupted.
    pub fn missing(&self) -> Vec<&String> {
        self.all.iter().filter(|name| self.outcomes.iter().all(|outcome| outcome.folder != **name)).collect()
    }
}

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
    let file = File { format: FORMAT.to_owned(), results: results.clone() };
    put(&to.join(MARKS), format!("{:#}\n", serde_json::json!(file)).as_bytes())?;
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
