//! The validated lab: all names are resolved, and all checks have their parameters.

mod damage;
pub(crate) mod resolve;
mod texts;

use std::sync::Arc;

use indexmap::IndexMap;
use serde_json::Value;

use crate::answers::Answers;
use crate::diagnostic::Diagnostic;
use crate::library::Library;
use crate::model::{ApplicationFault, CheckFile, FaultKind, LabFile, LossFault, StepAction, Text};
use crate::types::Type;

/// A loaded, valid lab.
#[derive(Debug, Clone)]
pub struct Loaded {
    /// The lab.
    pub lab: Lab,
    /// Its source: a path or `builtin:NAME`.
    pub source: String,
    /// The lab file's text.
    pub source_text: String,
    /// SHA-256 of that text, in hex.
    pub sha256: String,
    /// The checks that it uses, as they are written, by name.
    pub checks: IndexMap<String, Arc<CheckFile>>,
    /// The type of `checks` after the last check.
    pub captures: Type,
    /// The other files of the lab, such as templates.
    pub library: Library,
    /// The student's answers to control questions.
    pub answers: Answers,
    /// The instructor's lab, if the parts, checks and questions are from there.
    pub checks_from: Option<ChecksFrom>,
    /// Warnings about the lab.
    pub warnings: Vec<Diagnostic>,
}

impl Loaded {
    /// The files with the templates for the report.
    pub fn report_library(&self) -> &Library {
        self.checks_from.as_ref().map_or(&self.library, |from| &from.library)
    }
}

/// The lab from which an instructor's checks are.
#[derive(Debug, Clone)]
pub struct ChecksFrom {
    /// Its source.
    pub source: String,
    /// Its files.
    pub library: Library,
}

/// A valid lab.
#[derive(Debug, Clone)]
pub struct Lab {
    /// The lab file as written.
    pub file: LabFile,
    /// Its parts, in order. Each part only needs earlier ones.
    pub parts: Vec<Part>,
}

/// A part of the assignment.
#[derive(Debug, Clone)]
pub struct Part {
    /// Its name.
    pub id: String,
    /// Its heading.
    pub title: Text,
    /// The parts that must have passed, as indexes in [`Lab::parts`].
    pub needs: Vec<usize>,
    /// Its checks, in order; at least one.
    pub checks: Vec<Check>,
}

/// A check of the library with the parameters of its use.
#[derive(Debug, Clone)]
pub struct Check {
    /// Its name in the lab. Later checks use its captures as `checks.ID.NAME`.
    pub id: String,
    /// The definition from the library, without what its known parameters rule out.
    pub check: Arc<CheckFile>,
    /// All parameters with their values or defaults. Strings can be templates.
    pub params: IndexMap<String, Value>,
    /// The lab's values, which its parameters and texts can use.
    pub vars: Arc<IndexMap<String, Value>>,
    /// The points for a pass.
    pub points: u32,
    /// Whether students do not have this check.
    pub hidden: bool,
}

impl Check {
    /// The values for templates that are known before a run.
    pub fn known_values(&self) -> Value {
        serde_json::json!({"params": self.known_params(), "vars": *self.vars})
    }

    fn adds_isolation(&self) -> bool {
        self.check.steps.iter().any(|step| match &step.action {
            StepAction::Survival(step) => step.options(&self.known_values()).is_ok_and(|it| it.adds_isolation()),
            _ => false,
        })
    }

    pub(crate) fn faults(&self) -> impl Iterator<Item = FaultKind> {
        let steps = self.check.steps.iter().chain(&self.check.finally);
        steps.filter(|step| !step.is_optional_fault()).flat_map(|step| match &step.action {
            StepAction::Fault(fault) => vec![fault.kind],
            StepAction::Survival(survival) => {
                // The default's isolation is no requirement: without it, the check runs, and is inconclusive.
                let losses =
                    survival.chosen_faults(&self.known_values()).ok().flatten().unwrap_or(vec![LossFault::Kill]);
                losses.iter().map(|fault| fault.kind()).chain([FaultKind::Stop, FaultKind::Start]).collect()
            }
            StepAction::Application(step) => {
                let faults = step.faults(&self.known_values()).unwrap_or(ApplicationFault::ALL.to_vec());
                faults.iter().flat_map(|fault| fault.kinds()).copied().collect()
            }
            StepAction::Chaos(chaos) => chaos.faults().into_iter().flatten().map(|(kind, _)| kind).collect(),
            _ => Vec::new(),
        })
    }
}

impl Lab {
    /// The kinds of faults that a deployment must support for its checks.
    pub fn faults(&self) -> impl Iterator<Item = FaultKind> {
        self.parts.iter().flat_map(|part| &part.checks).flat_map(Check::faults)
    }

    /// Whether `survival` isolates although the lab does not name that fault. Where that is impossible, the lab still runs.
    pub fn adds_isolation(&self) -> bool {
        let mut checks = self.parts.iter().flat_map(|part| &part.checks);
        checks.any(Check::adds_isolation)
    }

    /// The part with this name.
    pub fn part(&self, id: &str) -> Option<&Part> {
        self.parts.iter().find(|part| part.id == id)
    }
}
