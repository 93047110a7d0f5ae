//! `labrun mutate --project`: tests a lab with copies of a right solution that have one change each.
//!
//! The copies are graded as a class, in the folder of the experiment. So a second call continues the first one.

mod builds;
mod changes;
mod conditions;

use std::fs;
use std::path::{Path, PathBuf};

use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_operation::file_error::{FileAct, FileError};
use labrun_verify::Cancel;
use serde::Serialize;

use crate::check::{CheckError, copy::copy};
use crate::course::Course;
use crate::intake::assemble::Supplied;
use crate::mark::{Outcome, Points};
use crate::run::containers::Containers;
use crate::store::Folder;
use crate::{GradeError, Grading, Options, grade};

pub use crate::error::WrongSolution;
pub use changes::{Change, ChangeKind, LeftOut, Omission};
pub use conditions::Condition;

/// The name of the unchanged copy.
pub const SOLUTION: &str = "solution";

/// What to change.
#[derive(Debug, Clone)]
pub struct Experiment {
    /// The folder of the solution. It is only read.
    pub solution: PathBuf,
    /// The folder for the copies and their results.
    pub dir: PathBuf,
    /// labrun's folder for deployments, which is not copied.
    pub output: PathBuf,
    /// It selects the changes.
    pub seed: u64,
    /// The most changes.
    pub runs: usize,
}

/// What became of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    /// The copy kept all points.
    Kept,
    /// It lost some.
    Lost,
    /// It got no final mark.
    Undecided,
    /// The user interrupted labrun before it ran.
    NotRun,
}

/// A change with its result.
#[derive(Debug, Clone, Serialize)]
pub struct Tried {
    /// The name of its folder.
    pub name: String,
    /// The change.
    #[serde(flatten)]
    pub change: Change,
    /// What became of it.
    pub effect: Effect,
    /// Its points.
    pub points: Option<Points>,
}

/// The result of an experiment.
#[derive(Debug, Default, Serialize)]
pub struct Findings {
    /// The changes, in the order of their files and lines.
    pub changes: Vec<Tried>,
    /// The conditions of the lab that no change has made false.
    pub never_false: Vec<Condition>,
    /// The number of all conditions.
    pub conditions: usize,
    /// The number of changes from which these were selected. Compose would reject some of them.
    pub possible_changes: usize,
    /// The files that are not changed.
    pub left_out: Vec<LeftOut>,
    /// Whether the user interrupted it.
    pub is_interrupted: bool,
}

/// Shows the progress of an experiment.
pub trait Mutating: Grading {
    /// The solution has got all points, and changes are selected from this many.
    fn selecting(&self, possible: usize);
    /// These changes are graded next, each under the name of its folder.
    fn selected(&self, changes: &[(String, Change)]);
}

/// Grades the solution, and then the changed copies. The folders in `options` are replaced by those of the experiment.
pub async fn mutate(
    experiment: &Experiment,
    options: &Options,
    course: &Course,
    shown: &impl Mutating,
    cancel: &Cancel,
) -> Result<Findings, GradeError> {
    let containers = Containers::find().await.map_err(CheckError::NoContainers)?;
    fs::create_dir_all(&experiment.dir).map_err(FileError::of::<GradeError>(FileAct::Create, &experiment.dir))?;
    let dir = experiment.dir.canonicalize().map_err(FileError::of::<GradeError>(FileAct::Find, &experiment.dir))?;
    let _lock = labrun_deploy::Lock::take(&dir, "labrun mutate")?;
    let (copies, marks) = (dir.join("copies"), dir.join("marks"));
    let options = Options {
        submissions: copies.clone(),
        to: marks.clone(),
        replace: true,
        in_containers: true,
        ..options.clone()
    };
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let _ = fs::remove_dir_all(&copies);
    let original = copies.join(SOLUTION);
    copy(&real(&experiment.solution), &original, &real(&experiment.output)).map_err(CheckError::from)?;
    let first = Box::pin(grade(&options, Some(course), shown, cancel)).await?;
    let Some(solution) = first.results.outcomes.first().filter(|_| !first.is_interrupted) else {
        return Ok(Findings { is_interrupted: true, ..Findings::default() });
    };
    let run_of = |outcome: &Outcome| {
        labrun_report::read_run(&Folder::of(&marks, &outcome.folder).runs().join(outcome.run.as_ref()?)).ok()
    };
    let run = run_of(solution).filter(|_| has_passed(solution)).ok_or_else(|| WrongSolution(first_reason(solution)))?;
    let mut conditions = conditions::of_run(&run, course);
    let project = original.join(solution.project.as_deref().unwrap_or_default());
    let workshop =
        Workshop { containers, supplied: course.supplied(), original, project, scratch: dir.join("scratch") };
    let (possible, left_out) = workshop.possible_changes()?;
    let possible_changes = possible.len();
    shown.selecting(possible_changes);
    let changes = workshop.write_copies(possible, experiment, &copies, cancel).await?;
    shown.selected(&changes);
    let report = Box::pin(grade(&options, Some(course), shown, cancel)).await?;
    let (mut tried, total) = (Vec::new(), conditions.len());
    for (name, change) in changes {
        let outcome = report.results.outcomes.iter().find(|outcome| outcome.folder == name);
        let effect = match outcome {
            None => Effect::NotRun,
            Some(outcome) if has_passed(outcome) => Effect::Kept,
            Some(outcome) if outcome.points.is_some() => Effect::Lost,
            Some(_) => Effect::Undecided,
        };
        if let Some(run) = outcome.and_then(run_of).filter(|_| change.kind != ChangeKind::Idle) {
            conditions::add_run(&mut conditions, &run);
        }
        tried.push(Tried { name, change, effect, points: outcome.and_then(|outcome| outcome.points) });
    }
    tried.sort_by_key(|one| (one.change.file.clone(), one.change.line));
    Ok(Findings {
        changes: tried,
        never_false: conditions,
        conditions: total,
        possible_changes,
        left_out,
        is_interrupted: report.is_interrupted,
    })
}

/// Answers to questions do not count: a solution needs none.
fn has_passed(outcome: &Outcome) -> bool {
    !outcome.checks.is_empty() && outcome.checks.iter().all(|check| check.verdict == labrun_record::Verdict::Pass)
}

fn first_reason(outcome: &Outcome) -> Text {
    let of_attempt = outcome.attempts.last().and_then(|attempt| attempt.reason.clone());
    let of_files = || outcome.errors().next().map(|error| error.with_place());
    let other = || outcome.attention.iter().chain(&outcome.notes).next().cloned();
    of_attempt.or_else(of_files).or_else(other).unwrap_or_else(|| text!("оно не запускалось", "it did not run"))
}

/// Whether a file is in the folder in which `labrun check` has left its report.
fn is_in_report(project: &Path, file: &str) -> bool {
    let mut folders = Path::new(file).ancestors().filter(|folder| *folder != Path::new(""));
    folders.any(|folder| project.join(folder).join(".labrun-report").exists())
}

/// Makes the changed copies.
struct Workshop {
    containers: Containers,
    supplied: Option<Supplied>,
    original: PathBuf,
    /// The folder of the project, in `original`.
    project: PathBuf,
    /// Where a project is put together with the lab's files.
    scratch: PathBuf,
}

impl Workshop {
    /// The changes of the files that a student hands in, and those of the files that are left out.
    fn possible_changes(&self) -> Result<(Vec<Change>, Vec<LeftOut>), CheckError> {
        let is_students = |path: &str| {
            self.supplied.as_ref().is_none_or(|supplied| supplied.is_handed_in(path))
                && self.project.join(path).is_file()
                && !is_in_report(&self.project, path)
        };
        let (mut all, mut left_out) = changes::of_project(&self.whole(&self.project)?, self.supplied.is_none());
        all.retain(|change| is_students(&change.file));
        left_out.retain(|one| is_students(&one.file));
        Ok((all, left_out))
    }

    /// Writes a copy for each selected change that Compose accepts with the same images.
    async fn write_copies(
        &self,
        all: Vec<Change>,
        experiment: &Experiment,
        copies: &Path,
        cancel: &Cancel,
    ) -> Result<Vec<(String, Change)>, GradeError> {
        let whole = self.whole(&self.project)?;
        let images = self.containers.image_sources(&whole).await.unwrap_or_default();
        let mut written = Vec::new();
        for change in changes::in_order(all, experiment.seed) {
            if written.len() >= experiment.runs || cancel.is_cancelled() {
                break;
            }
            let (name, below) = (change.name(), self.project.strip_prefix(&self.original).unwrap_or(Path::new("")));
            let (folder, project) = (copies.join(&name), copies.join(&name).join(below));
            copy(&self.original, &folder, &self.scratch).map_err(CheckError::from)?;
            change.apply(&project).map_err(FileError::of::<GradeError>(FileAct::Write, &project))?;
            let sources = self.containers.image_sources(&self.whole(&project)?).await;
            if sources.is_some_and(|sources| sources.iter().all(|source| images.contains(source))) {
                written.push((name, change));
            } else {
                fs::remove_dir_all(&folder).map_err(FileError::of::<GradeError>(FileAct::Remove, &folder))?;
            }
        }
        let _ = fs::remove_dir_all(&self.scratch);
        Ok(written)
    }

    /// The project with the lab's files, if it has some.
    fn whole(&self, project: &Path) -> Result<PathBuf, CheckError> {
        let Some(supplied) = &self.supplied else { return Ok(project.to_owned()) };
        let _ = fs::remove_dir_all(&self.scratch);
        supplied.assemble(&supplied.find(&[(project.to_owned(), 0)]), &self.scratch)?;
        Ok(self.scratch.clone())
    }
}

#[cfg(test)]
#[test]
fn the_report_of_an_earlier_check_is_no_part_of_the_solution() {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("report")).unwrap();
    fs::write(dir.path().join("report/.labrun-report"), "").unwrap();
    assert_eq!(["report/pictures/a.svg", "conf/a.cfg"].map(|file| is_in_report(dir.path(), file)), [true, false]);
}
