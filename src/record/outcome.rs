//! What a step that did not pass has seen. Grading decides from this what a failure proves.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Why a step did not pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StepOutcome {
    /// The submission lacks the file or the service.
    Absent,
    /// The server has rejected the student's statements, so they have no result that could be right or wrong.
    NotRun,
    /// A file of the submission is wrong: a setting in it, or the result of its SQL. No log can say more.
    WrongFile,
    /// A node has given a wrong answer at once.
    WrongResult,
    /// The answer was still wrong at the time limit, or depends on the speed of the machine.
    Late,
    /// A node did not answer.
    NoAnswer,
    /// labrun could not ask, or the answer proves nothing. Another run can do better.
    NotAsked,
    /// labrun cannot run or judge this file of the submission, in any run.
    Unsupported,
}

impl StepOutcome {
    /// Whether the submission's files alone decide it, so that the machine and the other nodes do not matter.
    pub fn is_in_files(self) -> bool {
        matches!(self, StepOutcome::Absent | StepOutcome::NotRun | StepOutcome::WrongFile | StepOutcome::Unsupported)
    }
}
