//! Controls the progress of a run: `verify` runs all steps without a pause; a stepping session waits for its user
//! before each step, and can restart an earlier check.

mod explained;

use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;

pub use self::explained::{Explained, ExplainedTarget, Limit};
use super::recorder::Recorder;
use labrun_lab::model::{Step, Text};
use labrun_lab::{Check, Loaded};
use labrun_record::{Run, StepResult};

/// The position of a run: a step of a check.
pub struct StepPosition<'a> {
    /// The part.
    pub part: &'a str,
    /// The check.
    pub check: &'a Check,
    /// The step.
    pub step: &'a Step,
    /// The step's id within the check.
    pub id: &'a str,
    /// The number of steps before it in the check.
    pub at: usize,
    /// Whether it is one of the check's `finally` steps.
    pub in_finally: bool,
    /// Describes what the step would do now.
    pub explain: &'a dyn Explain,
}

impl StepPosition<'_> {
    /// `part/check/step`.
    pub fn scope(&self) -> String {
        format!("{}/{}/{}", self.part, self.check.id, self.id)
    }
}

/// Describes what a step would do if it ran now: its target and its statement.
#[async_trait]
pub trait Explain: Send + Sync {
    /// The description.
    async fn explain(&self) -> Explained;
}

/// What to do before a step.
#[derive(Debug)]
pub enum BeforeStep {
    /// Run it.
    Run,
    /// The check was edited from this step on, so the new version of the step must be considered first.
    Edited(Box<Check>),
    /// Restart this check, which may be an earlier one.
    Restart(String),
}

/// What to do after a step that did not pass.
#[derive(Debug)]
pub enum AfterFailure {
    /// Accept the result, which decides the check.
    Accept,
    /// Run it again, possibly with an edited check.
    Repeat(Option<Box<Check>>),
    /// Restart this check, which may be an earlier one.
    Restart(String),
}

/// Controls the progress of a run.
#[async_trait]
pub trait StepControl: Send + Sync {
    /// Called before a step: returns when the step may run or the run is cancelled.
    async fn before(&self, place: &StepPosition<'_>) -> BeforeStep;

    /// Called after a step that did not pass. `alone` means that the step can be repeated without restarting its check,
    /// because nothing that it did is still in effect.
    async fn failed(&self, place: &StepPosition<'_>, result: &StepResult, alone: bool) -> AfterFailure;

    /// Whether the run is saved after every step, not only after every check.
    fn saves_each_step(&self) -> bool {
        false
    }

    /// Receives the recorder of the run.
    fn set_recorder(&self, _recorder: &Arc<Recorder>) {}

    /// Notes about an unfinished run.
    fn notes(&self, _run: &Run) -> Vec<Text> {
        Vec::new()
    }
}

/// Runs every step, one after another; the first step that does not pass decides its check.
pub struct RunAll;

#[async_trait]
impl StepControl for RunAll {
    async fn before(&self, _place: &StepPosition<'_>) -> BeforeStep {
        BeforeStep::Run
    }

    async fn failed(&self, _place: &StepPosition<'_>, _result: &StepResult, _alone: bool) -> AfterFailure {
        AfterFailure::Accept
    }
}

/// The lab of a run. A stepping session can replace it by an edited version in which the completed steps are the same.
#[derive(Debug)]
pub struct CurrentLab(Mutex<Arc<Loaded>>);

impl CurrentLab {
    /// Starts with this lab.
    pub fn of(loaded: &Loaded) -> CurrentLab {
        CurrentLab(Mutex::new(Arc::new(loaded.clone())))
    }

    /// The current lab.
    pub fn get(&self) -> Arc<Loaded> {
        Arc::clone(&self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Replaces the lab.
    pub fn set(&self, loaded: Loaded) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(loaded);
    }
}
