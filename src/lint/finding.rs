//! A problem with the rule that found it, and the severity that follows from both.

use std::ops::Range;

use labrun_locale::Lang;
use labrun_yaml::diagnostic::{Diagnostic, File};
use serde::{Serialize, Serializer};

use crate::problem::{Certainty, Problem};
use crate::rule::{Effect, Rule};

/// How serious a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// The project does not work.
    Error,
    /// It does not work unless timing, the computer or the way in which it is used helps.
    Warning,
    /// It works. JSON and marks call this a warning, too.
    Advice,
}

fn severity(effect: Effect, certainty: Certainty) -> Severity {
    match (effect, certainty) {
        (Effect::Advice, _) => Severity::Advice,
        (_, Certainty::Doubtful) => Severity::Warning,
        (_, Certainty::Certain) => Severity::Error,
    }
}

/// A mistake in a project, in both languages.
#[derive(Debug, Clone)]
pub struct Finding {
    /// The rule that found it.
    pub rule: &'static Rule,
    problem: Problem,
}

impl Finding {
    pub(crate) fn new(rule: &'static Rule, problem: Problem) -> Self {
        Self { rule, problem }
    }

    /// Shows its cause instead. The rule and the severity stay.
    pub(crate) fn replace_by(&mut self, cause: Diagnostic) {
        self.problem = Problem { certainty: self.problem.certainty, ..cause.into() };
    }

    /// How serious it is.
    pub fn severity(&self) -> Severity {
        severity(self.rule.effect, self.problem.certainty)
    }

    /// Whether the project certainly does not work.
    pub fn is_error(&self) -> bool {
        self.severity() == Severity::Error
    }

    /// What is wrong.
    pub fn message(&self, lang: Lang) -> &str {
        self.problem.message.get(lang)
    }

    pub(crate) fn location(&self) -> Option<(&File, &Range<usize>)> {
        Some((self.problem.file.as_ref()?, &self.problem.labels.first()?.0))
    }

    /// The finding, to be shown.
    pub fn diagnostic(&self) -> Diagnostic {
        let Problem { message, help, file, labels, .. } = self.problem.clone();
        Diagnostic { code: self.rule.code, warning: !self.is_error(), message, help, file, labels }
    }
}

impl Serialize for Finding {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Fields {
            #[serde(flatten)]
            diagnostic: Diagnostic,
            rule: &'static str,
        }
        Fields { diagnostic: self.diagnostic(), rule: self.rule.name }.serialize(serializer)
    }
}
