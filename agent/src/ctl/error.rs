//! Why a command has failed. Each error is one line, and the exit code is 1.

use crate::config;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Config(#[from] config::Error),
    #[error(transparent)]
    Tls(#[from] crate::tls::Error),
    #[error("cannot use {store} at {hosts}: {reason}")]
    Store { store: &'static str, hosts: String, reason: String },
    #[error("the REST API of {member} cannot be reached: {reason}")]
    Unreachable { member: String, reason: String },
    #[error("cannot {what}: {source}")]
    Io { what: String, source: std::io::Error },
    /// The request is impossible, or the user has not confirmed it.
    #[error("{0}")]
    Refused(String),
    /// The input has ended before a question was answered.
    #[error("aborted")]
    Aborted,
    /// An operation has failed, and the output already says so.
    #[error("the operation has failed")]
    Reported,
    /// The reader of a list, such as `head`, has read enough.
    #[error("the output is closed")]
    OutputClosed,
}

impl Error {
    pub fn refused(why: impl Into<String>) -> Error {
        Error::Refused(why.into())
    }

    pub fn io(what: impl Into<String>) -> impl FnOnce(std::io::Error) -> Error {
        |source| Error::Io { what: what.into(), source }
    }
}

/// The result of a command that continues after a failure.
pub fn unless_failed(has_failed: bool) -> Result<(), Error> {
    if has_failed { Err(Error::Reported) } else { Ok(()) }
}
