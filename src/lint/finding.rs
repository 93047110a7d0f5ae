//! What a rule reports, and the severity that follows from it.

use std::ops::Range;
use std::sync::Arc;

use labrun_compose::Submission;
use labrun_compose::member::Member;
use labrun_compose::project::FilePosition;
use labrun_lab::diagnostic::{Diagnostic, File};
use labrun_lab::locale::Lang;
use serde::{Serialize, Serializer};

use crate::rule::{Effect, Rule};
use labrun_lab::{Text, text};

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

/// Whether the files alone decide that a mistake has its effect.
#[derive(Debug, Clone, Copy)]
enum Certainty {
    Certain,
    Doubtful,
}

fn severity(effect: Effect, certainty: Certainty) -> Severity {
    match (effect, certainty) {
        (Effect::Advice, _) => Severity::Advice,
        (_, Certainty::Doubtful) => Severity::Warning,
        (_, Certainty::Certain) => Severity::Error,
    }
}

/// What the function of a rule returns. It has neither a code nor a severity.
#[derive(Debug, Clone)]
pub(crate) struct Problem {
    message: Text,
    help: Option<Text>,
    file: Option<Arc<File>>,
    labels: Vec<(Range<usize>, Text)>,
    certainty: Certainty,
}

impl Problem {
    pub fn new(message: Text) -> Self {
        Self { message, help: None, file: None, labels: Vec::new(), certainty: Certainty::Certain }
    }

    pub fn advice(self, help: Text) -> Self {
        Self { help: Some(help), ..self }
    }

    /// Says that the effect depends on something besides the files.
    pub fn doubtful(self) -> Self {
        Self { certainty: Certainty::Doubtful, ..self }
    }

    pub fn doubtful_if(self, is_doubtful: bool) -> Self {
        if is_doubtful { self.doubtful() } else { self }
    }

    /// Adds a location with a label. The first one is the main one.
    pub fn at(mut self, file: &Arc<File>, span: Range<usize>, label: Text) -> Self {
        self.file = Some(Arc::clone(file));
        self.labels.push((span, label));
        self
    }

    pub fn on(self, file: &Arc<File>, span: Range<usize>) -> Self {
        self.at(file, span, text!("здесь", "here"))
    }

    pub fn within(self, submission: &Submission, at: &FilePosition) -> Self {
        self.on(submission.file(at), at.span.clone())
    }

    pub fn is_certain(&self) -> bool {
        matches!(self.certainty, Certainty::Certain)
    }

    /// Whether both point to the same text of one file.
    pub fn has_place_of(&self, other: &Problem) -> bool {
        self.labels.first().map(|(span, _)| span) == other.labels.first().map(|(span, _)| span)
    }

    /// Points to a setting of a node, in its file or in its variables.
    pub fn on_setting(self, submission: &Submission, member: &Member, path: &[&str]) -> Self {
        let (file, span) = submission.place_of_setting(member, path);
        self.on(file, span)
    }
}

impl From<Diagnostic> for Problem {
    fn from(Diagnostic { message, help, file, labels, .. }: Diagnostic) -> Self {
        Self { help, file, labels, ..Self::new(message) }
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

pub(crate) fn write_instead(right: &str) -> Text {
    text!("напишите `{right}`", "write `{right}`")
}
