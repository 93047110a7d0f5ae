//! Why servers cannot be used.

use super::connection::Failure;
use super::{Endpoint, Error};

#[derive(Debug)]
pub(crate) enum Unusable {
    OtherCluster,
    Failure(Failure),
    Tls(String),
}

impl From<Failure> for Unusable {
    fn from(failure: Failure) -> Unusable {
        Unusable::Failure(failure)
    }
}

/// The error of a request for which these servers have failed.
pub(crate) fn unavailable(failures: Vec<(Endpoint, Unusable)>) -> Error {
    let mut reasons = Vec::new();
    for (server, failure) in failures {
        reasons.push(match failure {
            Unusable::Tls(reason) => return Error::Tls(reason),
            Unusable::OtherCluster => format!("{server} belongs to another etcd cluster than before"),
            Unusable::Failure(failure) => format!("{server} {failure}"),
        });
    }
    Error::Unavailable(reasons.join("; "))
}
