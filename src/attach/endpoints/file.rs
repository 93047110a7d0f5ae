//! The keys of a file of endpoints.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use labrun_deploy::{NodeCommands, SshSettings};

/// The format's name and version.
pub const FORMAT: &str = "endpoints/v1";

/// A cluster described by its endpoints.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EndpointsFile {
    /// The format version: `endpoints/v1`.
    pub labrun: String,
    /// The name of the deployment [default: the file name].
    #[serde(default)]
    pub name: Option<String>,
    /// Patroni's `scope`. Required, unless all nodes are services.
    #[serde(default)]
    pub scope: Option<String>,
    /// Patroni's `namespace`.
    #[serde(default = "service")]
    pub namespace: String,
    /// A Patroni file, from which the logins and certificates are taken that this file does not give.
    #[serde(default)]
    pub patroni_file: Option<PathBuf>,
    /// The database's superuser [default name: postgres].
    #[serde(default)]
    pub superuser: Option<User>,
    /// A user without superuser rights, instead of `superuser` [default name: PGUSER, or Patroni's superuser].
    #[serde(default)]
    pub user: Option<User>,
    /// The login of the REST API.
    #[serde(default)]
    pub rest: Option<Login>,
    /// The login of etcd.
    #[serde(default)]
    pub etcd: Option<Login>,
    /// The certificates for all servers that have none of their own.
    #[serde(default)]
    pub tls: Option<TlsFiles>,
    /// The entry points of clients by name: `HOST:PORT`, or a libpq string or URI without a password.
    #[serde(default)]
    pub entries: IndexMap<String, String>,
    /// Controls the PostgreSQL nodes with ssh, sudo and systemd.
    #[serde(default)]
    pub ssh: Option<SshSettings>,
    /// The nodes by name, in the order for reports.
    pub nodes: IndexMap<String, Endpoint>,
}

impl Default for EndpointsFile {
    fn default() -> Self {
        EndpointsFile {
            labrun: FORMAT.to_owned(),
            name: None,
            scope: None,
            namespace: service(),
            patroni_file: None,
            superuser: None,
            user: None,
            rest: None,
            etcd: None,
            tls: None,
            entries: IndexMap::new(),
            ssh: None,
            nodes: IndexMap::new(),
        }
    }
}

impl EndpointsFile {
    /// The text of the file, without the keys that have no value.
    pub fn to_yaml(&self) -> String {
        let mut value = serde_json::json!(self);
        if let Some(keys) = value.as_object_mut() {
            keys.values_mut().for_each(prune);
            // An empty `ssh` or `superuser` means something.
            keys.retain(|key, value| !value.is_null() && (key != "entries" || !self.entries.is_empty()));
        }
        serde_saphyr::to_string(&value).unwrap_or_default()
    }

    /// The same file for use from any folder. Its relative paths start at `base`.
    pub fn with_absolute_paths(&self, base: &Path) -> EndpointsFile {
        let mut file = self.clone();
        let mut paths = vec![&mut file.patroni_file];
        paths.extend(file.superuser.iter_mut().chain(&mut file.user).map(|user| &mut user.password_file));
        paths.extend(file.tls.iter_mut().flat_map(|tls| [&mut tls.ca, &mut tls.cert, &mut tls.key]));
        paths.extend(file.ssh.iter_mut().map(|ssh| &mut ssh.config));
        let of_proxies = file.nodes.values_mut().filter_map(|node| match node {
            Endpoint::Haproxy { stats_login, .. } => stats_login.as_mut(),
            _ => None,
        });
        for login in file.rest.iter_mut().chain(&mut file.etcd).chain(of_proxies) {
            paths.extend([&mut login.password_file, &mut login.ca, &mut login.cert, &mut login.key]);
        }
        paths.into_iter().flatten().for_each(|path| *path = absolute(base, path));
        file
    }
}

/// A path that starts at `base`, for use from any folder.
pub(super) fn absolute(base: &Path, path: &Path) -> PathBuf {
    let path = base.join(path);
    std::path::absolute(&path).unwrap_or(path)
}

fn prune(value: &mut Value) {
    let Some(keys) = value.as_object_mut() else { return };
    keys.values_mut().for_each(prune);
    keys.retain(|_, value| match value {
        Value::Null => false,
        Value::Array(items) => !items.is_empty(),
        Value::Object(keys) => !keys.is_empty(),
        _ => true,
    });
}

fn service() -> String {
    "service".to_owned()
}

/// A user of the database.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct User {
    /// The name.
    #[serde(default)]
    pub username: Option<String>,
    /// The database for labrun's tables [default: PGDATABASE, or postgres].
    #[serde(default)]
    pub database: Option<String>,
    /// The environment variable that contains the password.
    #[serde(default)]
    pub password_env: Option<String>,
    /// The file that contains only the password, relative to this file.
    #[serde(default)]
    pub password_file: Option<PathBuf>,
}

/// How to log in to an HTTP server. Paths are relative to this file.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Login {
    /// The user's name.
    pub username: Option<String>,
    /// The environment variable that contains the password.
    pub password_env: Option<String>,
    /// The file that contains only the password.
    pub password_file: Option<PathBuf>,
    /// The authority of the server's certificate.
    pub ca: Option<PathBuf>,
    /// The client certificate.
    pub cert: Option<PathBuf>,
    /// Its key.
    pub key: Option<PathBuf>,
}

/// Certificates. Paths are relative to this file.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TlsFiles {
    /// Whether the servers' certificates are verified [default: true].
    pub verify: Option<bool>,
    /// The authority of the servers' certificates [default: those of this machine].
    pub ca: Option<PathBuf>,
    /// The client certificate.
    pub cert: Option<PathBuf>,
    /// Its key.
    pub key: Option<PathBuf>,
}

/// One node and its addresses, as seen from this machine.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase", deny_unknown_fields)]
pub enum Endpoint {
    /// A ZooKeeper server.
    Zookeeper {
        /// `HOST:PORT` for clients.
        client: String,
        /// Commands that stop, start or otherwise control it. Faults without a command are not available.
        #[serde(default)]
        commands: NodeCommands,
    },
    /// An etcd server.
    Etcd {
        /// `HOST:PORT` for clients, optionally after `https://` or `http://`.
        client: String,
        /// Commands that stop, start or otherwise control it.
        #[serde(default)]
        commands: NodeCommands,
    },
    /// PostgreSQL with Patroni (or labrun-agent).
    Postgres {
        /// The member's name in the cluster [default: the node's name].
        #[serde(default)]
        member: Option<String>,
        /// `HOST:PORT` of PostgreSQL.
        sql: String,
        /// `HOST:PORT` of the REST API, optionally after `https://` or `http://`.
        rest: String,
        /// The host for ssh [default: that of `sql`].
        #[serde(default)]
        ssh_host: Option<String>,
        /// Commands that stop, start or otherwise control it.
        #[serde(default)]
        commands: NodeCommands,
    },
    /// HAProxy.
    Haproxy {
        /// `HOST:PORT` of the entry point.
        sql: String,
        /// `HOST:PORT` of the statistics page.
        #[serde(default)]
        stats: Option<String>,
        /// The page's path (`stats uri`).
        #[serde(default = "root")]
        stats_path: String,
        /// The page's login (`stats auth`).
        #[serde(default)]
        stats_login: Option<Login>,
        /// The section whose servers are used, if there are several.
        #[serde(default)]
        section: Option<String>,
        /// Maps the names of HAProxy's servers to nodes, if they differ.
        #[serde(default)]
        servers: BTreeMap<String, String>,
        /// Commands that stop, start or otherwise control it.
        #[serde(default)]
        commands: NodeCommands,
    },
    /// The lab's service with the same name.
    Service {
        /// `HOST:PORT` of each port, by its name in the lab. The lab's first one shows whether the service is running.
        ports: IndexMap<String, String>,
        /// Commands that stop, start or otherwise control it.
        #[serde(default)]
        commands: NodeCommands,
    },
}

fn root() -> String {
    "/".to_owned()
}
