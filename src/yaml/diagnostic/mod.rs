//! Findings about a lab, with code, location and help. All findings are reported at once.

mod code;
mod file;
mod names;
mod show;

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use labrun_locale::{Text, counted, localized};

pub use crate::secrets::passwords;
pub use code::Code;
pub use file::File;
pub use names::{CONSIDERED, did_you_mean, listed, nearest, typo};

/// The maximum length in bytes of a line that is shown with a finding.
const LONGEST_LINE: usize = 400;

/// One finding.
#[derive(Debug, Clone)]
pub struct Diagnostic {
    /// Its code.
    pub code: Code,
    /// Whether it is only a warning.
    pub warning: bool,
    /// The message.
    pub message: Text,
    /// The help text.
    pub help: Option<Text>,
    /// The file, if the finding is about one.
    pub file: Option<Arc<File>>,
    /// The location in the file in bytes, followed by related locations, each with a label.
    pub labels: Vec<(Range<usize>, Text)>,
}

impl Diagnostic {
    /// Creates an error without a location.
    pub fn error(code: Code, message: impl Into<Text>) -> Self {
        Self { code, warning: false, message: message.into(), help: None, file: None, labels: Vec::new() }
    }

    /// Creates a warning without a location.
    pub fn warning(code: Code, message: impl Into<Text>) -> Self {
        Self { warning: true, ..Self::error(code, message) }
    }

    /// Adds a help text.
    pub fn advice(mut self, help: impl Into<Text>) -> Self {
        self.help = Some(help.into());
        self
    }

    /// Adds an optional help text.
    pub fn maybe_advice(mut self, help: Option<Text>) -> Self {
        self.help = help.or(self.help);
        self
    }

    /// Adds a location. The first call sets the main location, later calls add related ones.
    pub fn at(mut self, file: &Arc<File>, span: Range<usize>, label: impl Into<Text>) -> Self {
        self.file = Some(Arc::clone(file));
        self.labels.push((span, label.into()));
        self
    }

    /// Adds a help text to a finding that is already in a list.
    pub fn with_help(&mut self, help: impl Into<Text>) -> &mut Self {
        self.help = Some(help.into());
        self
    }

    /// Adds a label to its location.
    pub fn with_label(&mut self, label: impl Into<Text>) -> &mut Self {
        if let Some((_, words)) = self.labels.first_mut() {
            *words = label.into();
        }
        self
    }

    /// Adds a related location.
    pub fn with_place(&mut self, place: Range<usize>, label: impl Into<Text>) -> &mut Self {
        self.labels.push((place, label.into()));
        self
    }

    /// Moves a finding from a joined file to the file in which its text is written. It shows only that one.
    pub fn locate(&mut self) {
        let byte = self.labels.first().map_or(0, |(span, _)| span.start);
        let Some((start, file)) = self.file.as_ref().and_then(|file| file.part_at(byte)) else { return };
        self.labels.retain(|(span, _)| start <= span.start && span.end <= start + file.text.len());
        self.labels.iter_mut().for_each(|(span, _)| *span = span.start - start..span.end - start);
        self.file = Some(file);
    }

    /// Whether the lines of the file can be shown: there are some, and neither they nor the adjacent lines are too
    /// long.
    fn is_quotable(&self) -> bool {
        let Some(file) = &self.file else { return false };
        let is_short = |span: &Range<usize>| {
            let line = file.position(span.start).0 - 1;
            (line.saturating_sub(1)..=line + 1).all(|line| file.line(line).len() <= LONGEST_LINE)
        };
        !self.labels.is_empty() && self.labels.iter().all(|(span, _)| is_short(span))
    }

    /// The location as `file:line:column`, as far as known.
    pub fn place(&self) -> Option<String> {
        let file = self.file.as_ref()?;
        let Some((span, _)) = self.labels.first() else { return Some(file.name.clone()) };
        let (line, column) = file.position(span.start);
        Some(format!("{}:{line}:{column}", file.name))
    }
}

impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.place().filter(|_| !self.is_quotable()) {
            Some(place) => write!(f, "{place}: {}", self.message),
            None => f.write_str(&self.message.to_string()),
        }
    }
}

impl std::error::Error for Diagnostic {}

/// The findings that make a lab unusable: errors first, then warnings, sorted by location.
#[derive(Debug, Clone)]
pub struct LabError {
    /// The lab, as specified by the user.
    pub lab: String,
    /// The findings. There is at least one error, except when only warnings are shown.
    pub diagnostics: Vec<Diagnostic>,
}

impl LabError {
    /// The error with this one finding.
    pub fn one(lab: &str, diagnostic: Diagnostic) -> Self {
        Self { lab: lab.to_owned(), diagnostics: vec![diagnostic] }
    }
}

impl fmt::Display for LabError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (lab, all) = (&self.lab, self.diagnostics.len());
        let errors = self.diagnostics.iter().filter(|diagnostic| !diagnostic.warning).count();
        let some_errors = counted(errors, ["ошибка", "ошибки", "ошибок"], ["error", "errors"]);
        f.write_str(&match (errors, all) {
            (0, 1) => localized!(
                "в лабораторной `{lab}` нет ошибок, но есть предупреждение",
                "the lab `{lab}` is valid, with a warning"
            ),
            (0, _) => localized!(
                "в лабораторной `{lab}` нет ошибок; предупреждений: {all}",
                "the lab `{lab}` is valid, with {all} warnings"
            ),
            (1, _) => localized!("в лабораторной `{lab}` есть ошибка", "the lab `{lab}` has an error"),
            _ => localized!("в лабораторной `{lab}` {some_errors}", "the lab `{lab}` has {some_errors}"),
        })
    }
}

impl std::error::Error for LabError {}
