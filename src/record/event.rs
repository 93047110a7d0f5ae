//! Events: everything that labrun does and observes, as it happens.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Fact, Verdict};
use crate::run::{Outage, RoleChange};
use labrun_lab::model::Text;

/// An event with its number and time.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Stamped {
    /// The number of the event, from 1 without gaps.
    pub seq: u64,
    /// The time in ms since the start of the run, from one monotonic clock.
    pub at_ms: u64,
    /// What happened.
    #[serde(flatten)]
    pub event: Event,
}

/// What happened.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// A verification started.
    RunStarted {
        /// The run.
        run: String,
        /// The deployment.
        deployment: String,
    },
    /// A part started.
    PartStarted {
        /// The part.
        part: String,
        /// Its heading.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        title: Text,
    },
    /// A check started.
    CheckStarted {
        /// The part.
        part: String,
        /// The check.
        check: String,
        /// Its title.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        title: Text,
    },
    /// A step started.
    StepStarted {
        /// `part/check/step`.
        scope: String,
        /// Its title.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        title: Text,
    },
    /// A step is waiting. Sent at most once per second.
    Waiting {
        /// `part/check/step`.
        scope: String,
        /// The condition that is not met yet.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        not_yet: Text,
        /// The time waited, in ms.
        waited_ms: u64,
        /// The time limit, in ms.
        deadline_ms: u64,
    },
    /// A long step says what it will do, or what it has done so far.
    Progress {
        /// `part/check/step`.
        scope: String,
        /// The message.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        text: Text,
    },
    /// Something was observed.
    Observed {
        /// The fact.
        fact: Box<Fact>,
    },
    /// A node's role changed.
    RoleChanged {
        /// The change.
        change: RoleChange,
    },
    /// An outage was measured.
    OutageMeasured {
        /// The outage, with its phases.
        outage: Box<Outage>,
    },
    /// A step ended.
    StepFinished {
        /// `part/check/step`.
        scope: String,
        /// Its verdict.
        verdict: Verdict,
        /// Why, unless it passed.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        reason: Option<Text>,
    },
    /// A check ended.
    CheckFinished {
        /// The part.
        part: String,
        /// The check.
        check: String,
        /// Its verdict.
        verdict: Verdict,
        /// Why, unless it passed.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        reason: Option<Text>,
    },
    /// A stepping session restarted a check: results from there on no longer count.
    #[serde(rename = "went_back")]
    CheckRestarted {
        /// The check.
        check: String,
    },
    /// A stepping session uses an edited lab from now on.
    LabEdited {
        /// Which completed steps ran with the old text.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        notes: Vec<Text>,
    },
    /// A part ended.
    PartFinished {
        /// The part.
        part: String,
        /// Its verdict.
        verdict: Verdict,
        /// Why, unless it passed.
        #[serde(serialize_with = "labrun_lab::bilingual")]
        reason: Option<Text>,
    },
    /// A verification ended.
    RunFinished {
        /// Its verdict.
        verdict: Verdict,
        /// Points reached, and the maximum.
        points: (u32, u32),
    },
}
