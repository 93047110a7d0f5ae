//! The lab that a course is graded with: the one that students know, and the instructor's checks.

mod query_lab;

use std::path::{Path, PathBuf};

use labrun_compose::project::facts;
use labrun_lab::answers;
use labrun_lab::library::{LAB_FILE, in_folder};
use labrun_lab::model::{Question, StepAction, Topology};
use labrun_lab::{LabError, Loaded, for_projects, load, with_checks_of};
use labrun_record::{Run, Verdict};
use serde_json::json;

use crate::intake::assemble::Supplied;
use crate::intake::unpack::files;
use crate::mark::Points;
use query_lab::looking_for_queries;

pub use crate::digest::digest;
pub use query_lab::QueryLab;

/// The file in an instructor's lab that contains the lab as students got it.
pub const GIVEN: &str = "given.yaml";

/// The instructor's labs in the folder of a course, in their order, or the folder itself if it is a lab.
pub fn labs(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder.join("labs")).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut labs: Vec<PathBuf> = entries.filter(|lab| lab.join(LAB_FILE).is_file()).collect();
    labs.sort();
    if labs.is_empty() || folder.join(LAB_FILE).is_file() { vec![folder.to_owned()] } else { labs }
}

/// What students hand in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// A compose project.
    Project,
    /// A lab file with a corrected topology, and `answers.yaml`.
    Lab,
}

/// The lab with its checks.
#[derive(Debug, Clone)]
pub struct Course {
    /// What students hand in.
    pub work: Work,
    /// The lab that students have.
    lab: String,
    visible: Loaded,
    /// The lab with the hidden checks, if there is one.
    checks: Option<String>,
    /// What is graded.
    graded: Loaded,
    /// The correct topology, if students have to correct one.
    correct: Option<Topology>,
    query_lab: Option<QueryLab>,
}

impl Course {
    /// Loads the lab for compose projects, and the instructor's checks.
    pub fn load(lab: &str, checks: Option<&str>) -> Result<Course, LabError> {
        Course::as_written(&for_projects(lab)?, checks.map(for_projects).transpose()?.as_deref())
    }

    fn as_written(lab: &str, checks: Option<&str>) -> Result<Course, LabError> {
        let visible = load(lab)?;
        let graded = match checks {
            Some(source) => with_checks_of(visible.clone(), source)?,
            None => visible.clone(),
        };
        let mut course = Course {
            work: Work::Project,
            lab: lab.to_owned(),
            visible,
            checks: checks.map(str::to_owned),
            graded,
            correct: None,
            query_lab: None,
        };
        if course.is_sql_homework()
            && let Some(supplied) = course.supplied()
        {
            course.query_lab = QueryLab::of(&course.graded, &supplied.folder, &supplied.wanted);
        }
        Ok(course)
    }

    /// Loads an instructor's lab of a course from `labrun init --course`, for which students hand in their lab files. Without
    /// `given.yaml`, students have the same lab.
    pub fn of_lab(dir: &Path) -> Result<Course, LabError> {
        let (given, own) = (dir.join(GIVEN), dir.display().to_string());
        let course = match given.exists() {
            true => Course::as_written(&given.display().to_string(), Some(&own))?,
            false => Course::as_written(&own, None)?,
        };
        Ok(Course { work: Work::Lab, correct: Some(load(&own)?.lab.file.topology), query_lab: None, ..course })
    }

    /// The correct topology, if students have to correct one.
    pub fn correct(&self) -> Option<&Topology> {
        self.correct.as_ref()
    }

    /// The name of the lab, which its copies keep.
    pub fn name(&self) -> &str {
        &self.visible.lab.file.name
    }

    /// The lab that students have.
    pub fn visible(&self) -> &Loaded {
        &self.visible
    }

    /// The lab's part of the project, if students hand in only some files.
    pub fn supplied(&self) -> Option<Supplied> {
        let submission = self.visible.lab.file.submission.as_ref()?;
        let folder = self.visible.library.folder(&submission.project).ok()??;
        let mut of_files = Vec::new();
        for step in self.graded.lab.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.check.steps) {
            if let StepAction::Sql(sql) = &step.action
                && sql.file.is_some()
            {
                of_files.push((step, sql));
            }
        }

        let allows_text = !of_files.is_empty() && of_files.iter().all(|(_, sql)| sql.allow_text);
        let reads_all_sql = allows_text
            && matches!(&submission.files[..], [only] if only.to_lowercase().ends_with(".sql"))
            && of_files.iter().all(|(step, _)| looking_for_queries(step).is_some());
        Some(Supplied { folder, wanted: submission.files.clone(), allows_text, reads_all_sql })
    }

    /// Where the queries run, if the lab does nothing else, so that a class can share a server.
    pub fn query_lab(&self) -> Option<&QueryLab> {
        self.query_lab.as_ref()
    }

    /// The lab with all checks.
    pub fn graded(&self) -> &Loaded {
        &self.graded
    }

    /// The checks for a student's own topology.
    pub fn on_topology_of(&self, student: Loaded) -> Result<Loaded, LabError> {
        let mut known = with_checks_of(student, &self.lab)?;
        // The student's lab was made from a project. Only the lab of the course says what students know.
        known.lab.parts.iter_mut().flat_map(|part| &mut part.checks).for_each(|check| check.hidden = false);
        self.with_hidden_checks(known)
    }

    /// Adds the instructor's checks to the lab that students have.
    pub fn with_hidden_checks(&self, known: Loaded) -> Result<Loaded, LabError> {
        match &self.checks {
            Some(source) => with_checks_of(known, source),
            None => Ok(known),
        }
    }

    /// Adds the student's answers, which are in the folder of the project. The experiments for control questions are left out:
    /// they are for reports, and take longer than the checks.
    pub fn complete(&self, loaded: &mut Loaded, dir: &Path) {
        loaded.lab.file.questions.iter_mut().for_each(|question| question.experiment = None);
        loaded.answers = answers::read(&in_folder(dir), &loaded.lab.file.questions, &mut Vec::new());
    }

    /// The files of the submission that steps run.
    pub fn sql_files(&self) -> std::collections::BTreeSet<String> {
        let checks = self.graded.lab.parts.iter().flat_map(|part| &part.checks);
        let files = checks.flat_map(|check| {
            let steps = check.check.steps.iter().chain(&check.check.finally);
            steps.filter_map(|step| if let StepAction::Sql(sql) = &step.action { sql.file_in(check) } else { None })
        });
        files.collect()
    }

    /// Whether students hand in only SQL files, or folders, which steps run without any fault.
    pub fn is_sql_homework(&self) -> bool {
        let checks = || self.graded.lab.parts.iter().flat_map(|part| &part.checks);
        let actions = || checks().flat_map(|check| &check.check.steps).map(|step| &step.action);
        let is_sql = |path: &String| path.to_lowercase().ends_with(".sql") || !path.contains('.');
        self.visible.lab.file.submission.as_ref().is_some_and(|submission| submission.files.iter().all(is_sql))
            && actions().any(|action| matches!(action, StepAction::Sql(sql) if sql.file.is_some()))
            && actions().all(|action| matches!(action, StepAction::Sql(_) | StepAction::Exec(_)))
    }

    /// Whether a check can give points for the project's files, even if no node runs.
    pub fn has_file_checks(&self) -> bool {
        let independent = self.graded.lab.parts.iter().filter(|part| part.needs.is_empty());
        let mut first_steps = independent.flat_map(|part| &part.checks).filter_map(|check| check.check.steps.first());
        first_steps.any(|step| matches!(step.action, StepAction::Container(_)))
    }

    /// Whether the lab and all its checks come with labrun, so that a new version can change them.
    pub fn is_included(&self) -> bool {
        let is_included = |source: &String| {
            labrun_lab::library::find(source).is_ok_and(|found| found.file.name.starts_with("builtin:"))
        };
        is_included(&self.lab) && self.checks.iter().all(is_included)
    }

    fn questions(&self) -> impl Iterator<Item = &Question> {
        self.graded.lab.file.questions.iter().filter(|question| question.is_for_students())
    }

    /// The highest number of points: for all checks and all questions.
    pub fn maximum(&self) -> u32 {
        let checks = self.graded.lab.parts.iter().flat_map(|part| &part.checks).map(|check| check.points);
        checks.chain(self.questions().map(|question| question.points.unwrap_or(1))).sum()
    }

    /// The digest of what the checks do. If it changes, the cluster must run again.
    pub fn digest_of_checks(&self) -> String {
        let parts = self.graded.lab.parts.iter().map(|part| {
            let checks =
                part.checks.iter().map(|check| json!([check.id, *check.check, check.params])).collect::<Vec<_>>();
            json!([part.id, part.needs, checks])
        });
        let mut all = Vec::from_iter(parts);
        if let Some(Supplied { folder, wanted, .. }) = self.supplied() {
            let of_file = |file: &PathBuf| {
                let path = file.strip_prefix(&folder).unwrap_or(file).to_string_lossy();
                json!([path, digest(&std::fs::read(file).unwrap_or_default())])
            };
            all.extend(files(&folder).iter().map(of_file).chain([json!(wanted)]));
        }
        digest(json!(all).to_string().as_bytes())
    }

    /// The digest of the nodes that are looked for in a project.
    pub fn digest_of_nodes(&self) -> String {
        digest(json!(self.visible.lab.file.topology).to_string().as_bytes())
    }

    /// The digest of the points and accepted answers. They can be applied to a stored run.
    pub fn digest_of_rules(&self) -> String {
        let checks = self.graded.lab.parts.iter().flat_map(|part| &part.checks);
        let points: Vec<_> = checks.map(|check| (&check.id, check.points)).collect();
        digest(json!([points, self.questions().collect::<Vec<_>>()]).to_string().as_bytes())
    }

    /// Applies the current points and accepted answers to a stored run of the same checks.
    pub fn apply_rules(&self, run: &mut Run) {
        for check in run.parts.iter_mut().flat_map(|part| &mut part.checks) {
            let wanted =
                self.graded.lab.parts.iter().flat_map(|part| &part.checks).find(|wanted| wanted.id == check.id);
            let Some(wanted) = wanted else { continue };
            let (reached, of) = check.points;
            check.points = match check.verdict {
                Verdict::Pass => (wanted.points, wanted.points),
                Verdict::InfraError => (0, 0),
                _ if of == 0 => (0, wanted.points),
                _ => (reached * wanted.points / of, wanted.points),
            };
        }
        let texts = run.answers.iter().filter_map(|answer| Some((answer.question.clone(), answer.text.clone()?)));
        let values = answers::values(&facts(&run.project), &self.graded.lab.file, Some(run.captured()));
        run.answers = answers::grade(&self.graded.lab.file.questions, &texts.collect(), &values);
        let checks = run.parts.iter().flat_map(|part| &part.checks).map(|check| check.points);
        let answers = run.answers.iter().filter(|answer| answer.is_automatic()).map(|answer| answer.points);
        run.points = checks.chain(answers).fold((0, 0), |sum, points| (sum.0 + points.0, sum.1 + points.1));
    }

    /// No points.
    pub fn nothing(&self) -> Points {
        Points::new(0, self.maximum())
    }
}
