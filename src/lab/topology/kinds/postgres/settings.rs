//! The settings of PostgreSQL nodes.

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::kinds::service::ServiceFile;
use crate::topology::{DiskSize, PostgresVersion};

/// The HA agent of a PostgreSQL node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AgentKind {
    /// `labrun-agent`.
    #[default]
    Labrun,
    /// Patroni from PyPI.
    Patroni,
    /// No agent: plain PostgreSQL, whose roles only the lab's steps change.
    None,
}

/// A PostgreSQL node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PostgresNode {
    /// Nodes that must be running before this one starts.
    #[serde(default)]
    pub needs: Vec<String>,
    /// A label for the nodes that fail together [default: the node is its own host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// A label for the hosts that fail together [default: the zone of its host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The base image of the Dockerfile [default: the image from `defaults`].
    #[serde(default)]
    pub image: Option<String>,
    /// The member's name in the cluster, which is Patroni's `name` [default: the node's name].
    #[serde(default)]
    pub member: Option<String>,
    /// The HA agent of this node [default: the agent from `defaults`].
    #[serde(default)]
    pub agent: Option<AgentKind>,
    /// The version of PostgreSQL with which it starts, in a lab with `upgrade` [default: old].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<PostgresVersion>,
    /// The size of the disk for the data directory [default: the size from `defaults`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<DiskSize>,
    /// Files for `exec` steps, by their path in the folder in which these run. They have the forms of a service's files.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub files: IndexMap<String, ServiceFile>,
    /// Ports to publish on the host.
    #[serde(default)]
    pub publish: PostgresPublish,
    /// A fragment of Patroni's YAML, merged over the defaults.
    #[serde(default)]
    pub patroni: Map<String, Value>,
    /// With `agent: none`: settings of `postgresql.conf`, merged over the defaults.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub parameters: Map<String, Value>,
    /// With `agent: none`: the node whose standby it is at the start [default: it is a primary].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standby_of: Option<String>,
    /// With `agent: none`: whether it starts without data and without a server [default: false].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub empty: bool,
    /// With `agent: none`: the name of its cluster [default: main].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
}

/// Published ports of a PostgreSQL node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PostgresPublish {
    /// The host port of PostgreSQL's 5432.
    #[serde(default)]
    #[schemars(range(min = 1, max = 65535))]
    pub sql: Option<u16>,
    /// The host port of the agent's REST API, 8008.
    #[serde(default)]
    #[schemars(range(min = 1, max = 65535))]
    pub rest: Option<u16>,
}

/// Defaults of PostgreSQL nodes.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PostgresDefaults {
    /// The base image [default: `postgres:15`].
    #[serde(default)]
    pub image: Option<String>,
    /// The HA agent.
    #[serde(default)]
    pub agent: AgentKind,
    /// The size of the disk for each data directory, which is in memory [default: not limited].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<DiskSize>,
    /// A fragment of Patroni's YAML. labrun adds `name`, `restapi`, `zookeeper` or `etcd3` and, under `postgresql`,
    /// `listen`, `connect_address`, `data_dir`, `bin_dir` and `pgpass`.
    #[serde(default)]
    pub patroni: Map<String, Value>,
    /// With `agent: none`: settings of `postgresql.conf`.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub parameters: Map<String, Value>,
    /// With `agent: none`: the lines of `pg_hba.conf` [default: passwords for all users, also for replication].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pg_hba: Option<Vec<String>>,
    /// With `agent: none`: the superuser [default: `postgres`, with the same password].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub superuser: Option<PostgresUser>,
    /// With `agent: none`: the user for replication [default: `replicator`, with the same password].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replication: Option<PostgresUser>,
}

/// A user of PostgreSQL.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PostgresUser {
    /// Its name.
    pub username: String,
    /// Its password.
    pub password: String,
}

/// Users and passwords of the database.
#[derive(Clone, Serialize, Deserialize)]
pub struct Credentials {
    /// The superuser's name.
    pub superuser: String,
    /// Its password.
    pub superuser_password: String,
    /// The replication user's name.
    pub replication: String,
    /// Its password.
    pub replication_password: String,
    /// User name and password for the agents' REST API, if it requires them for changes.
    #[serde(default)]
    pub rest: Option<(String, String)>,
    /// The database in which labrun opens its sessions, if it is not `postgres`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Credentials({}, {}, passwords hidden)", self.superuser, self.replication)
    }
}
