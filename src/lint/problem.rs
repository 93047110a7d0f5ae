//! What a rule reports.

use std::ops::Range;
use std::sync::Arc;

use labrun_compose::Submission;
use labrun_compose::member::Member;
use labrun_compose::project::FilePosition;
use labrun_locale::{Text, text};
use labrun_yaml::diagnostic::{Diagnostic, File};

/// Whether the files alone decide that a mistake has its effect.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Certainty {
    Certain,
    Doubtful,
}

/// What the function of a rule returns. It has neither a code nor a severity.
#[derive(Debug, Clone)]
pub(crate) struct Problem {
    pub message: Text,
    pub help: Option<Text>,
    pub file: Option<Arc<File>>,
    pub labels: Vec<(Range<usize>, Text)>,
    pub certainty: Certainty,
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

pub(crate) fn write_instead(right: &str) -> Text {
    text!("напишите `{right}`", "write `{right}`")
}
