//! The results of a whole class: `marks.json`.

use std::path::Path;

use labrun_lab::model::Text;
use labrun_report::put;
use serde::{Deserialize, Serialize};

use crate::GradeError;
use crate::copies::same_answers::SameAnswer;
use crate::copies::same_run::Pair;
use crate::mark::Outcome;
use crate::review::Group;
use crate::sheet::OtherMark;
use crate::store::{self, migration};

/// The name of the file.
const MARKS: &str = "marks.json";
/// Its format.
const FORMAT: &str = "labrun-marks/v1";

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
    /// The lines that name the guessed encodings of the instructor's tables.
    #[serde(skip)]
    pub notices: Vec<Text>,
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
        let Some(File { mut results, .. }) = store::read(&folder.join(MARKS), FORMAT)? else { return Ok(None) };
        results.outcomes.iter_mut().for_each(migration::complete);
        if results.lab.is_some() && results.maximum.is_none() {
            results.maximum = migration::maximum(&results.outcomes);
        }
        Ok(Some(results))
    }

    /// Writes them to a folder.
    pub(crate) fn write(&self, folder: &Path) -> Result<(), GradeError> {
        let file = File { format: FORMAT.to_owned(), results: self.clone() };
        Ok(put(&folder.join(MARKS), format!("{:#}\n", serde_json::json!(file)).as_bytes())?)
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

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::*;
    use crate::mark::Points;
    use crate::mark::cause::CauseKind;
    use crate::store::Folder;

    #[test]
    fn the_marks_of_an_early_version_are_completed_when_they_are_read() {
        let check = |verdict: &str| json!({"id": verdict, "title": "Task", "verdict": verdict, "points": {"reached": 0, "of": 1}, "hidden": false});
        let outcome = json!({
            "format": "labrun-result/v1", "folder": "anna", "student": "Anna", "identity": {"system": "name"},
            "upload": "", "late": false, "status": "graded", "points": {"reached": 1, "of": 3},
            "attention": ["some answers must be graded by hand"], "notes": [], "details": [], "mistakes": [],
            "checks": [check("pass"), check("fail"), check("skipped")], "answers": [], "outages": [], "attempts": [],
            "basis": {"files": "", "checks": "", "rules": "", "place": "local"},
        });
        let marks = json!({
            "format": FORMAT, "lab": "Lab", "outcomes": [outcome], "all": ["anna"], "ignored": [], "not_in_sheet": [],
            "without": [], "same_run": [],
        });
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(MARKS), marks.to_string()).unwrap();
        fs::write(dir.path().join("result.json"), outcome.to_string()).unwrap();

        let results = Results::read(dir.path()).unwrap().unwrap();
        let read = Folder::of(dir.path(), "").result().unwrap().unwrap();

        assert_eq!(results.maximum, Some(3));
        assert_eq!(results.outcomes[0], read);
        assert_eq!((read.points, read.attention.len()), (Some(Points::new(1, 3)), 0));
        let kinds: Vec<_> = read.checks.iter().map(|check| check.cause.as_ref().map(|cause| cause.kind)).collect();
        assert_eq!(kinds, [None, Some(CauseKind::Wrong), Some(CauseKind::NotRun)]);
    }
}
