//! How each server is reached: its name, its certificates and its login.
//!
//! There is one table for the process, which all clients of this crate consult, so no caller can forget it. A server that
//! is not in the table is reached as it offers, without verification.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rustls::ClientConfig;
use serde::{Deserialize, Serialize};

use crate::tls;
use labrun_lab::Text;

/// The certificates for a server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Tls {
    /// Whether the server's certificate must be from `ca`, and for the server's name.
    pub verify: bool,
    /// Whether a certificate for another name is accepted, as with libpq's `verify-ca`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ignores_name: bool,
    /// The trusted authorities. Without it, those of the system.
    pub ca: Option<PathBuf>,
    /// The client certificate.
    pub cert: Option<PathBuf>,
    /// Its key, if it is not in the same file.
    pub key: Option<PathBuf>,
}

/// How a server is reached.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Server {
    /// Its name, for the certificate and the header `Host`. If it is empty, the IP address is used.
    pub host: String,
    /// Whether it uses TLS. `None` means as it offers.
    pub is_encrypted: Option<bool>,
    /// The certificates.
    pub tls: Tls,
    /// User name and password for HTTP or etcd. SQL sessions have their own.
    pub login: Option<(String, String)>,
}

impl std::fmt::Debug for Server {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Server")
            .field("host", &self.host)
            .field("is_encrypted", &self.is_encrypted)
            .field("tls", &self.tls)
            .field("user", &self.login.as_ref().map(|(user, _)| user))
            .finish_non_exhaustive()
    }
}

/// A registered server.
#[derive(Clone)]
pub(crate) struct Known {
    pub server: Server,
    pub config: Arc<ClientConfig>,
}

struct Table {
    servers: BTreeMap<SocketAddr, Known>,
    /// Servers share these, because reading the system's authorities is slow.
    configs: Vec<(Tls, Arc<ClientConfig>)>,
}

static TABLE: Mutex<Table> = Mutex::new(Table { servers: BTreeMap::new(), configs: Vec::new() });

fn table() -> MutexGuard<'static, Table> {
    TABLE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Records how the server at `address` is reached from now on. The files are read only the first time.
pub fn register(address: SocketAddr, server: &Server) -> Result<(), Text> {
    let kept = table().configs.iter().find(|(tls, _)| *tls == server.tls).map(|(_, config)| Arc::clone(config));
    let config = match kept {
        Some(config) => config,
        None => {
            let config = tls::config_for(&server.tls)?;
            table().configs.push((server.tls.clone(), Arc::clone(&config)));
            config
        }
    };
    let mut server = server.clone();
    server.host = match server.host.trim_matches(['[', ']']) {
        "" => address.ip().to_string(),
        host => host.to_owned(),
    };
    table().servers.insert(address, Known { server, config });
    Ok(())
}

/// Whether the server at `address` is in the table, so that it belongs to an attached cluster.
pub fn is_registered(address: SocketAddr) -> bool {
    table().servers.contains_key(&address)
}

pub(crate) fn known(address: SocketAddr) -> Option<Known> {
    table().servers.get(&address).cloned()
}

/// The configuration for the server with this name, for a client that resolves the name itself.
pub(crate) fn config_of(host: &str, port: u16) -> Option<Arc<ClientConfig>> {
    let table = table();
    let found = table.servers.iter().find(|(address, known)| address.port() == port && known.server.host == host);
    found.map(|(_, known)| Arc::clone(&known.config))
}

impl Known {
    /// Whether to use TLS in the first attempt, and whether the other way may be tried if it fails. `last` is what worked
    /// the last time.
    pub fn attempts(&self, last: Option<bool>) -> (bool, bool) {
        match (self.server.is_encrypted, last) {
            (Some(is_encrypted), _) => (is_encrypted, false),
            (None, Some(true)) => (true, !self.server.tls.verify),
            (None, Some(false)) => (false, true),
            // A password must not be sent as plain text to a server that has TLS.
            (None, None) => (self.server.tls.verify || self.server.login.is_some(), true),
        }
    }
}

#[cfg(test)]
mod tests;
