//! Opens sessions at the entry points of an attached cluster.

use std::net::SocketAddr;
use std::time::Duration;

use labrun_deploy::{Deployment, Entry};
use labrun_lab::text;
use labrun_observe::{Sql, SqlError, access};
use labrun_topology::Credentials;

/// The start of the name of an entry point's path.
pub const PATH: &str = "entry:";

/// One host of an entry point.
pub(super) struct Host {
    port: u16,
    server: access::Server,
    database: Option<String>,
}

/// The names under which [`super::Dial`] opens the hosts of an entry point.
pub fn targets(entry: &Entry) -> Vec<String> {
    entry.hosts.iter().map(|(host, port)| format!("{PATH}{} ({host}:{port})", entry.name)).collect()
}

/// The hosts of all entry points, by these names.
pub(super) fn hosts(deployment: &Deployment) -> Vec<(String, Host)> {
    let mut hosts = Vec::new();
    for entry in deployment.entries() {
        for (target, (host, port)) in targets(entry).into_iter().zip(&entry.hosts) {
            let server = access::Server { host: host.clone(), ..entry.server.clone() };
            hosts.push((target, Host { port: *port, server, database: entry.database.clone() }));
        }
    }
    hosts
}

impl Host {
    /// Resolves the name each time, because a failover can change its addresses, and tries them in turn.
    pub async fn open(&self, credentials: &Credentials, limit: Duration) -> Result<Sql, SqlError> {
        let host = self.server.host.as_str();
        let unresolved = |why: &str| SqlError::Broken {
            address: SocketAddr::from(([0, 0, 0, 0], self.port)),
            why: text!("{host}: {why}"),
        };
        let found = tokio::net::lookup_host((host, self.port)).await.map_err(|error| unresolved(&error.to_string()))?;
        let addresses: Vec<SocketAddr> = found.collect();
        let mut opened = Err(unresolved("the name has no address"));
        for address in addresses {
            access::register(address, &self.server).map_err(|why| SqlError::Broken { address, why })?;
            opened = match &self.database {
                Some(database) => Sql::connect_to((address, database), credentials, limit).await,
                None => Sql::connect(address, credentials, limit).await,
            };
            if opened.is_ok() {
                break;
            }
        }
        opened
    }
}
