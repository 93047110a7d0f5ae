//! The health check of a server, exactly as HAProxy performs it: one request, and what it expects of the answer.
//!
//! A guess could send writes to a replica. So each keyword is either understood, known to have no effect on the check,
//! or a reason to refuse.

mod expect;
mod rules;
mod sections;
mod server;

use core::net::SocketAddr;

use thiserror::Error;

use super::runtime::RunningServer;
use expect::Expect;
pub use sections::Sections;
pub use server::Tls;

/// The health check of one server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HealthCheck {
    pub address: SocketAddr,
    pub tls: Option<Tls>,
    /// The bytes to send. Its headers can contain a password.
    pub request: String,
    expected: Vec<Expect>,
}

/// Why the health check of a server cannot be performed in HAProxy's place.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Unsupported {
    #[error("no health check runs")]
    Unchecked,
    #[error("there is no IP address and port to check")]
    NoAddress,
    #[error("not found in the configuration")]
    Missing,
    #[error("the health check is not one GET, HEAD or OPTIONS request")]
    NoRequest,
    #[error("the health check expects another status than 200")]
    Inverted,
    #[error("the health check depends on `.if`")]
    Conditional,
    #[error("the health check has an unknown variable or escape sequence")]
    UnknownText,
    #[error("`{0}` is not supported")]
    Keyword(String),
}

impl HealthCheck {
    /// The check of a running server according to the configuration.
    pub fn of(running: &RunningServer, sections: &Sections) -> Result<HealthCheck, Unsupported> {
        if !running.is_checked {
            return Err(Unsupported::Unchecked);
        }
        let (settings, options) = sections.server(&running.section, &running.name)?;
        let rules::Rules { connect, request, expected } = rules::read(settings)?;
        let tls = server::tls(options, &connect, &sections.global)?;
        let ip = connect.address.or(running.check_address).or(running.address);
        let port = connect.port.or(running.check_port).or(running.port);
        let address = ip.zip(port).ok_or(Unsupported::NoAddress)?.into();
        Ok(HealthCheck { address, tls, request, expected })
    }

    /// Whether the check passes with this answer; `None` if that is not certain.
    pub fn passes(&self, answer: &[u8]) -> Option<bool> {
        expect::passes(&self.expected, &String::from_utf8_lossy(answer))
    }

    /// Whether it passes only on the node that holds the leader key, if it asks Patroni's REST API.
    pub fn is_for_leader(&self) -> bool {
        let path = self.request.split(' ').nth(1).unwrap_or_default();
        crate::health_path::HealthPath::of_get(path).is_for_leader()
            && self.expected.iter().any(Expect::rejects_unavailable)
    }
}

#[cfg(test)]
mod tests;
