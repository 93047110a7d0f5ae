//! The step `logs`.

use super::prelude::*;
use crate::text;

/// Read a node's log.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogsStep {
    /// A role or a node.
    pub on: String,
    /// A regular expression that a line must match.
    #[serde(default)]
    pub matches: Option<String>,
    /// Whether to include lines from before this check.
    #[serde(default)]
    pub from_start: bool,
    /// The maximum number of lines. The last ones are kept [default: 50].
    #[serde(default)]
    pub last: Option<usize>,
}

impl Action for LogsStep {
    fn properties(&self) -> Properties {
        Properties { targets: &["on"], templates: &["matches"], ..default() }
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let summary = text!("читает журнал", "reads the log");
        Preview::new(summary, json!({"logs": {"matches": self.matches}}), self.matches.clone())
    }

    fn mistakes(&self) -> Vec<Mistake> {
        self.matches.iter().filter_map(|pattern| Mistake::in_pattern(&["matches"], pattern)).collect()
    }
}
