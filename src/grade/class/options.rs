//! The options of `labrun grade`.

use std::path::PathBuf;
use std::time::Duration;

use labrun_lab::model::Lang;
use labrun_lint::Expected;

use super::Partition;
use crate::run::admission::Jobs;
use crate::sheet::Sheet;
use crate::{GradeError, publish};

/// What to grade, and how.
#[derive(Debug, Clone)]
pub struct Options {
    /// The folder or archive with the submissions.
    pub submissions: PathBuf,
    /// The folder for the results.
    pub to: PathBuf,
    /// The exported grade sheet.
    pub sheet: Option<PathBuf>,
    /// The title of its column for the marks.
    pub column: Option<String>,
    /// The list of the members of teams.
    pub teams: Option<PathBuf>,
    /// The separator in the tables that labrun creates.
    pub separator: u8,
    /// The part of the course to grade.
    pub partition: Partition,
    /// The students to grade again, by their folders or names.
    pub again: Vec<String>,
    /// Whether to replace marks that change.
    pub replace: bool,
    /// How many clusters run at the same time.
    pub jobs: Jobs,
    /// The time limit of a run.
    pub limit: Duration,
    /// Whether projects run in their containers. Otherwise their settings run as processes of this machine.
    pub in_containers: bool,
    /// Whether to build and run also what labrun cannot keep from the services of this machine.
    pub is_trusted: bool,
    /// What the projects must contain if only their files are checked. Otherwise, the lab of the course says so.
    pub expected: Expected,
    /// The language of the pages.
    pub lang: Lang,
}

impl Options {
    /// The grade sheet, if there is one. `students` are the names of the submissions.
    pub(super) fn read_sheet(&self, students: &[&str]) -> Result<Option<Sheet>, GradeError> {
        let read = |path: &PathBuf| Sheet::read(path, self.column.as_deref(), self.teams.as_deref(), students);
        Ok(self.sheet.as_ref().map(read).transpose()?)
    }

    pub(super) fn for_publishing(&self) -> publish::Settings<'_> {
        publish::Settings {
            sheet: self.sheet.as_deref(),
            replace: self.replace,
            separator: self.separator,
            lang: self.lang,
        }
    }
}
