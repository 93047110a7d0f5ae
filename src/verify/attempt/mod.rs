//! One attempt of an action: what it is given, its target and its time limit, and what it returns. Steps, faults and
//! workloads share these.

mod absent;
pub mod limit;
pub(crate) mod output;
pub(crate) mod request;
pub mod target;

use serde_json::Value;

pub use self::output::bounded;
use crate::conditions::UnmetCondition;
use crate::world::World;
use crate::{Observation, Recorder, Trouble};
use labrun_lab::model::{Text, Topology};
use labrun_lab::{Library, text};

/// The environment of one action.
pub struct StepEnv<'a> {
    /// The deployment and its environment.
    pub world: &'a dyn World,
    /// Records the events and facts of the run.
    pub recorder: &'a Recorder,
    /// `part/check/step`.
    pub scope_name: &'a str,
    /// The values for the action's templates, as they were when it began.
    pub context: Value,
    /// The lab's files, for the steps of a check.
    pub library: Option<&'a Library>,
    /// The lab's topology, for the steps of a check.
    pub topology: Option<&'a Topology>,
}

/// The result of one attempt.
pub type Attempt = Result<ActionResult, Trouble>;

/// The result of an attempt of an action.
#[derive(Debug, Clone, PartialEq)]
pub struct ActionResult {
    /// The observation.
    pub observation: Observation,
    /// The expected result of the action itself that was not met (`expect_status`, `until`, or any answer).
    pub unmet: Option<Unmet>,
    /// What the observation does not show.
    pub caveat: Option<Caveat>,
    /// The text by which a step with `repeat` counts this result.
    pub answer: Option<String>,
    /// Whether the node has answered.
    pub reply: Reply,
}

/// The reason if an action has returned the result of another kind of action.
pub(crate) fn lost_result() -> Text {
    text!(
        "labrun не может прочитать результат этого шага; это ошибка в labrun",
        "labrun cannot read the result of this step; this is a bug in labrun"
    )
}

/// Whether a node has answered an action.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Reply {
    /// It has, perhaps with an error.
    #[default]
    Answer,
    /// It has answered the statements in a student's file.
    OwnText,
    /// It has rejected statements in a student's file whose results the step may need.
    OwnTextRejected,
    /// The connection failed or was lost, or the time ran out.
    Silence,
}

/// What an observation does not show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Caveat {
    /// The action was started but got no result. It may be repeated, which the step's fact then says.
    Unanswered,
    /// The same for a write, which may have taken effect and is never repeated.
    UnansweredWrite,
    /// The log, or a part of it, is not available.
    MissingLog,
    /// The node is stopped, and has logged nothing in the time that was searched.
    StoppedLog,
    /// The command for the role of a running service has failed.
    UnknownRole,
    /// The fault was not injected, because it would have changed nothing.
    NoEffect,
}

/// An expected result that was not met.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unmet {
    /// A short description, shown while the step is waiting.
    pub words: Text,
    /// More information about the cause.
    pub detail: Option<Text>,
    /// The condition of a `wait`, which has its own message for the end of the step.
    pub condition: Option<UnmetCondition>,
    /// Whether the result is unknown because a condition has no value. This proves nothing about the system under test.
    pub is_undefined: bool,
}

impl From<Text> for Unmet {
    fn from(words: Text) -> Unmet {
        Unmet { words, detail: None, condition: None, is_undefined: false }
    }
}

impl Unmet {
    /// The description at the end of the step.
    pub fn text(&self) -> Text {
        let words = self.condition.as_ref().map_or(&self.words, |condition| &condition.reason);
        match &self.detail {
            Some(detail) => Text::each(|lang| format!("{} ({})", words.get(lang), detail.get(lang))),
            None => words.clone(),
        }
    }
}
