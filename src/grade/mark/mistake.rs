//! A mistake in a submission's files, as a mark stores it.

use labrun_lab::{Code, Text};
use labrun_lint::{Component, Rule};
use serde::{Deserialize, Serialize};

/// A mistake in a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mistake {
    /// Its code, for `labrun explain`.
    pub code: String,
    /// The linter's rule. Mistakes in labs and answers have none, and neither do the results of earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// Whether the cluster can work in spite of it.
    pub is_warning: bool,
    /// The message.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub message: Text,
    /// What to do.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub help: Option<Text>,
    /// The file.
    pub file: Option<String>,
    /// The line.
    pub line: Option<usize>,
    /// The lines around it with their numbers.
    pub excerpt: Vec<(usize, String)>,
    /// The part of the project that it is about. Only grading needs it, so it is not stored.
    #[serde(skip)]
    pub component: Component,
}

impl Mistake {
    /// The rule that found it.
    pub fn rule(&self) -> Option<&'static Rule> {
        Rule::named(self.rule.as_deref()?)
    }

    /// Whether it is a setting that the lab demands.
    pub fn is_demanded_setting(&self) -> bool {
        self.rule().is_some_and(|rule| rule.code == Code::NotSynchronous)
    }

    /// The message after the file and the line.
    pub fn with_place(&self) -> Text {
        let place =
            self.file.as_ref().zip(self.line).map(|(file, line)| format!("{file}:{line}: ")).unwrap_or_default();
        Text::each(|lang| format!("{place}{}", self.message.get(lang)))
    }
}
