//! The HTTP/1.1 client for etcd, the agents' REST APIs and HAProxy's statistics.
//!
//! It has no pool, no retries and no time limits: whether a request may be repeated, and for how long a caller can wait,
//! depends on the lease or the check that the request belongs to.

mod connection;
mod request;
mod unannounced_end;

use thiserror::Error;

pub use connection::{Connection, Stream, read_body, start_tls};
pub use request::{Request, basic_credentials};

/// Why a request has no complete response.
#[derive(Debug, Error)]
pub enum Error {
    /// TLS could not be started, so nothing was sent.
    #[error(transparent)]
    Tls(std::io::Error),
    /// The method, the path or a header cannot be written in HTTP, so nothing was sent.
    #[error(transparent)]
    InvalidRequest(hyper::http::Error),
    /// The connection was closed before the request was sent.
    #[error(transparent)]
    NotSent(hyper::Error),
    /// The server may have executed the request.
    #[error(transparent)]
    NoResponse(hyper::Error),
    #[error(transparent)]
    IncompleteBody(Box<dyn std::error::Error + Send + Sync>),
    #[error("the response is larger than the limit of {limit} bytes")]
    TooLarge { limit: usize },
}

#[cfg(test)]
mod tests;
