//! Errors and warnings about a configuration.

use std::fmt;
use std::path::PathBuf;

use miette::{Diagnostic, NamedSource, SourceSpan};
use thiserror::Error;

/// Errors that prevent the agent from using a configuration.
#[derive(Debug, Error, Diagnostic)]
pub enum Error {
    #[error("cannot read the configuration {}: {source}", path.display())]
    #[diagnostic(code(config::unreadable))]
    Unreadable { path: PathBuf, source: std::io::Error },

    #[error("{file}: {reason}")]
    #[diagnostic(code(config::yaml), help("check the indentation: indent nested keys with spaces, not with tabs"))]
    Yaml { file: String, reason: String },

    #[error(transparent)]
    #[diagnostic(transparent)]
    Invalid(Box<Invalid>),
}

/// A value that is missing or invalid, with its location in the file.
#[derive(Debug, Error, Diagnostic)]
#[error("{file}:{line}: {reason}")]
#[diagnostic(code(config::invalid))]
pub struct Invalid {
    pub file: String,
    pub line: u64,
    pub reason: String,
    #[source_code]
    pub text: NamedSource<String>,
    #[label("here")]
    pub span: Option<SourceSpan>,
    #[help]
    pub help: Option<String>,
}

/// A problem that does not stop the agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    pub file: String,
    /// The line, counted from 1; 0 if unknown.
    pub line: u64,
    pub text: String,
}

impl Warning {
    /// Turns the error about an invalid value into a warning.
    pub(super) fn of(error: Error) -> Option<Warning> {
        let Error::Invalid(invalid) = error else { return None };
        Some(Warning { file: invalid.file, line: invalid.line, text: invalid.reason })
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}: {}", self.file, self.text),
            line => write!(f, "{}:{line}: {}", self.file, self.text),
        }
    }
}
