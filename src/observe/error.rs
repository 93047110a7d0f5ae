//! Errors of requests to a node.

use labrun_lab::{Text, localized};

/// A node did not answer, or its answer was not valid.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ObserveError {
    /// The connection failed.
    #[error("{}", localized!("{what}: нет связи: {why}", "{what} cannot be reached: {why}"))]
    Unreachable {
        /// The request, with its address.
        what: Text,
        /// Why not.
        why: Text,
    },
    /// There was no answer in time.
    #[error("{}", localized!("{what}: нет ответа за {ms} мс", "{what} did not answer within {ms} ms"))]
    TimedOut {
        /// The request, with its address.
        what: Text,
        /// The deadline.
        ms: u128,
    },
    /// The server rejects labrun's login, or requires one. This says nothing about the cluster's health.
    #[error("{}", localized!("{what}: вход отклонён: {why}", "{what}: the login is rejected: {why}"))]
    Login {
        /// The request, with its address.
        what: Text,
        /// The server's answer.
        why: Text,
        /// The status and the words of an answer over HTTP.
        response: Option<(u16, String)>,
    },
    /// The server's certificate is not accepted, or the server does not accept labrun's.
    #[error("{what}: {why}")]
    Certificate {
        /// The request, with its address.
        what: Text,
        /// Which certificate, and why.
        why: Text,
    },
    /// The answer is not valid.
    #[error("{}", localized!("{what}: неверный ответ: {why}", "{what} returned an invalid answer: {why}"))]
    Garbage {
        /// The request, with its address.
        what: Text,
        /// What is wrong with the answer.
        why: Text,
    },
}

impl ObserveError {
    /// Whether the cause is labrun's login or a certificate, and not the state of the cluster.
    pub fn is_about_access(&self) -> bool {
        matches!(self, ObserveError::Login { .. } | ObserveError::Certificate { .. })
    }
}
