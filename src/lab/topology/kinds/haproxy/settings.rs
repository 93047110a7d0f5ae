//! The settings of HAProxy nodes and of their entry points.

use std::num::NonZeroU16;

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An HAProxy node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HaproxyNode {
    /// Nodes that must be running before this one starts.
    #[serde(default)]
    pub needs: Vec<String>,
    /// A label for the nodes that fail together [default: the node is its own host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// A label for the hosts that fail together [default: the zone of its host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The container image [default: the image from `defaults`].
    #[serde(default)]
    pub image: Option<String>,
    /// The entry points for clients, by name, with the role of the nodes that get their sessions. `sql` is the main one,
    /// which always exists [default: {sql: leader}]. It has port 5432, and the others have the ports after it.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub ports: IndexMap<String, HaproxyPort>,
    /// Ports to publish on the host: `sql`, `stats`, and the names of other entry points.
    #[serde(default)]
    pub publish: HaproxyPublish,
    /// Settings that override the defaults.
    #[serde(default)]
    pub settings: HaproxySettings,
}

/// Defaults of HAProxy nodes.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HaproxyDefaults {
    /// The container image [default: `haproxy:2.4`].
    #[serde(default)]
    pub image: Option<String>,
    /// Settings.
    #[serde(default)]
    pub settings: HaproxySettings,
}

/// Settings of HAProxy. Times have HAProxy's format (`3s`, `30m`).
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HaproxySettings {
    /// `maxconn` of the process [default: 100].
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub maxconn: Option<u32>,
    /// `maxconn` of each server [default: 100].
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub server_maxconn: Option<u32>,
    /// `retries` [default: 2, or 0 with `route: store`].
    #[serde(default)]
    pub retries: Option<u32>,
    /// `timeout client` [default: 30m].
    #[serde(default)]
    pub timeout_client: Option<String>,
    /// `timeout connect` [default: 4s].
    #[serde(default)]
    pub timeout_connect: Option<String>,
    /// `timeout server` [default: 30m].
    #[serde(default)]
    pub timeout_server: Option<String>,
    /// `timeout check` [default: 5s].
    #[serde(default)]
    pub timeout_check: Option<String>,
    /// `mode` of the entry point [default: tcp].
    #[serde(default)]
    pub mode: Option<HaproxyMode>,
    /// What a health check does [default: http].
    #[serde(default)]
    pub check: Option<HaproxyCheck>,
    /// The method of the health check, `option httpchk METHOD PATH` [default: `OPTIONS`].
    #[serde(default)]
    pub check_method: Option<String>,
    /// The path of the health check [default: `/`, which returns 200 only on the leader].
    #[serde(default)]
    pub check_path: Option<String>,
    /// The expected response of the health check, `http-check expect RESPONSE` [default: `status 200`].
    #[serde(default)]
    pub check_expect: Option<String>,
    /// `inter`: the time between two checks [default: 3s].
    #[serde(default)]
    pub inter: Option<String>,
    /// `fall`: the number of failed checks after which a server is down [default: 3].
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub fall: Option<u32>,
    /// `rise`: the number of passed checks after which a server is up [default: 2].
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub rise: Option<u32>,
    /// Whether to close the sessions of a server that is down: `on-marked-down shutdown-sessions` [default: true].
    #[serde(default)]
    pub shutdown_sessions: Option<bool>,
    /// How HAProxy learns that another node is the leader [default: checks].
    #[serde(default)]
    pub route: Option<HaproxyRoute>,
    /// The servers behind the entry point [default: all PostgreSQL nodes].
    #[serde(default)]
    pub servers: Option<Vec<HaproxyServer>>,
}

/// How HAProxy treats sessions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum HaproxyMode {
    /// It forwards them unchanged.
    Tcp,
    /// It expects HTTP, so PostgreSQL's clients cannot connect.
    Http,
}

/// The kind of a health check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum HaproxyCheck {
    /// An HTTP request to the agent: `option httpchk`.
    Http,
    /// Only a connection, which also succeeds on replicas.
    Tcp,
}

/// A `server` of HAProxy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HaproxyServer {
    /// The PostgreSQL node, or the PgBouncer node that connects to it. If no node has this name, the host does not exist.
    pub node: String,
    /// The server's name [default: the PostgreSQL node].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The port for sessions [default: 5432, or 6432 for PgBouncer].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<u16>,
    /// The port for health checks [default: 8008].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub check_port: Option<u16>,
    /// Whether it is checked. Without a check, HAProxy always treats it as up [default: true].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<bool>,
    /// Whether the health check uses TLS. HAProxy does not verify the certificate then [default: false].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_tls: Option<bool>,
    /// Whether it gets sessions only while all other servers are down [default: false].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<bool>,
}

/// An entry point: the role of the nodes that get its sessions, or its settings.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum HaproxyPort {
    /// The role.
    Role(HaproxyTarget),
    /// Settings that override those of the node, for this entry point.
    Settings(Box<HaproxySettings>),
}

/// The nodes that get the sessions of an entry point.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum HaproxyTarget {
    /// The leader.
    Leader,
    /// Every standby.
    Replica,
    /// The synchronous standbys, or with `synchronous_mode: quorum` those of the quorum.
    SyncStandby,
    /// The leader and every standby.
    Any,
}

/// How HAProxy learns that another node is the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum HaproxyRoute {
    /// From its own health checks, after `rise` × `inter`.
    Checks,
    /// At once: `labrun-agent route` watches the leader key in ZooKeeper or etcd, and informs HAProxy. The health checks
    /// continue.
    Store,
}

/// Published ports of an HAProxy node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct HaproxyPublish {
    /// The host port of the entry point, 5432.
    #[serde(default)]
    #[schemars(range(min = 1, max = 65535))]
    pub sql: Option<u16>,
    /// The host port of the statistics page, 7000.
    #[serde(default)]
    #[schemars(range(min = 1, max = 65535))]
    pub stats: Option<u16>,
    /// The host ports of the other entry points, by their names in `ports`.
    #[serde(flatten)]
    pub others: IndexMap<String, NonZeroU16>,
}
