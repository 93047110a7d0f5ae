//! The description of a step before it runs.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use labrun_lab::model::Text;

/// What a step would do if it ran now.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Explained {
    /// `part/check/step`.
    pub scope: String,
    /// Its number in the check, and the number of all steps.
    pub place: (usize, usize),
    /// The check's title.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub check: Text,
    /// What a pass of the check proves.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub proves: Text,
    /// The step's title.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
    /// The kind of action (`sql`).
    pub kind: String,
    /// Its action, as data.
    #[serde(rename = "deed")]
    pub action: Value,
    /// What the action does.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub summary: Text,
    /// The statement, request or command that it sends.
    #[serde(default)]
    pub code: Option<String>,
    /// Its targets.
    #[serde(rename = "aims")]
    pub targets: Vec<ExplainedTarget>,
    /// The values that its conditions use and that are already known, by name.
    pub known: Vec<(String, String)>,
    /// The `require` conditions.
    pub require: Vec<String>,
    /// The `expect` conditions.
    pub expect: Vec<String>,
    /// The `never` conditions.
    pub never: Vec<String>,
    /// Its time limit, or how long it observes.
    pub limit: Option<Limit>,
    /// How long `expect` must be true without interruption.
    pub stable_for: Option<String>,
    /// The workloads that are running.
    pub workloads: Vec<String>,
    /// The active faults.
    pub faults: Vec<String>,
}

/// A target of a step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExplainedTarget {
    /// The target in the lab file: a role or a node.
    pub selector: String,
    /// The node that it currently means; none if there is no such node.
    pub node: Option<String>,
    /// The current role of the node.
    pub role: Option<String>,
    /// Why there is no such node.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub why: Option<Text>,
}

impl ExplainedTarget {
    /// A target that exists.
    pub fn at(selector: &str, node: &str, role: Option<String>) -> ExplainedTarget {
        ExplainedTarget { selector: selector.to_owned(), node: Some(node.to_owned()), role, why: None }
    }

    /// A target that currently means no node.
    pub fn missing(selector: &str, why: Text) -> ExplainedTarget {
        ExplainedTarget { selector: selector.to_owned(), node: None, role: None, why: Some(why) }
    }
}

/// The time limit of a step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Limit {
    /// Whether the step observes for this time, instead of waiting at most this long.
    pub during: bool,
    /// The time.
    pub ms: u64,
    /// How it was derived.
    pub derivation: String,
}
