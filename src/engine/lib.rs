//! The client for container engines: Docker, or Podman through the same API.
//!
//! This module knows nothing about labs and stores nothing on disk.

pub mod address;
pub mod container;
pub mod emulator;
pub mod error;
mod images;
mod pipes;
pub mod project;
mod recreate;
mod ssh;
pub mod visit;

use bollard::{API_DEFAULT_VERSION, Docker};
use labrun_locale::Text;

pub use address::Address;
pub use error::EngineError;
pub use pipes::Pipes;

/// The time limit for one response, in seconds. It is long because stopping waits for a service to end, and disks can
/// be slow.
const ANSWER_LIMIT_S: u64 = 180;

/// A connected engine.
#[derive(Debug, Clone)]
pub struct Engine {
    docker: Docker,
    address: Address,
}

impl Engine {
    /// Whether the engine keeps its networks where programs outside of containers cannot reach them: Docker Desktop in a virtual
    /// machine, a rootless engine in a namespace.
    pub async fn has_hidden_networks(&self) -> bool {
        let Ok(info) = self.docker.info().await else { return false };
        info.operating_system.is_some_and(|system| system.contains("Docker Desktop"))
            || info.security_options.iter().flatten().any(|option| option.contains("rootless"))
    }

    /// Connects to the engine at `address` with the newest API version that both sides support.
    pub async fn connect(address: &Address) -> Result<Engine, EngineError> {
        let mut ssh_messages = None;
        let unreachable = |error: bollard::errors::Error| EngineError::unreachable(address, error::reason(&error));
        let docker = match address {
            Address::Unix(path) => {
                let path = path.to_string_lossy();
                Docker::connect_with_unix(&path, ANSWER_LIMIT_S, API_DEFAULT_VERSION)
            }
            Address::Tcp { host, certs: None } => Docker::connect_with_http(host, ANSWER_LIMIT_S, API_DEFAULT_VERSION),
            Address::Tcp { host, certs: Some(certs) } => {
                // This fails if a provider is already set, which then stays in use.
                let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
                let [key, cert, ca] = ["key.pem", "cert.pem", "ca.pem"].map(|name| certs.join(name));
                Docker::connect_with_ssl(host, &key, &cert, &ca, ANSWER_LIMIT_S, API_DEFAULT_VERSION)
            }
            Address::Ssh(host) => ssh::connect(host, ANSWER_LIMIT_S).map(|(docker, messages)| {
                ssh_messages = Some(messages);
                docker
            }),
        };
        match docker.map_err(unreachable)?.negotiate_version().await {
            Ok(docker) => Ok(Engine { docker, address: address.clone() }),
            Err(error) => {
                // ssh reports the reason; the connection error only says that it was closed.
                let why = match &ssh_messages {
                    Some(messages) => messages.last().await,
                    None => None,
                };
                Err(why.map_or_else(|| unreachable(error), |why| EngineError::unreachable(address, Text::Same(why))))
            }
        }
    }

    /// The complete API client.
    pub fn docker(&self) -> &Docker {
        &self.docker
    }

    /// Its address.
    pub fn address(&self) -> &Address {
        &self.address
    }

    /// For `map_err`: an error that names the failed operation.
    pub fn failed(&self, what: impl Into<Text>) -> impl FnOnce(bollard::errors::Error) -> EngineError {
        let (what, address) = (what.into(), self.address.clone());
        move |error| EngineError::of(what, &address, error)
    }
}
