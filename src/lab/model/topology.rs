//! The topology: nodes and defaults for each kind of node.
//!
//! PostgreSQL's HA settings are written as a fragment of Patroni's YAML, as in practice. labrun adds the settings that
//! depend on the backend (addresses, directories).

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{
    Backups, Certificate, DcsKind, DiskSize, EtcdDefaults, EtcdNode, HaproxyPort, HaproxyPublish, HaproxyRoute,
    PgbouncerDefaults, PgbouncerNode, PostgresVersion, Upgrade, ZookeeperDefaults, ZookeeperNode,
};

/// The nodes of a lab.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Topology {
    /// Default settings for each kind of node.
    #[serde(default)]
    pub defaults: NodeDefaults,
    /// Whether the nodes use the machine's network or their own one [default: their own one, if the machine allows it].
    #[serde(default)]
    pub network: NetworkKind,
    /// A repository for backups that all PostgreSQL nodes reach [default: none].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<Backups>,
    /// Certificates for the PostgreSQL and etcd nodes, by name. A node gets `NAME.crt`, `NAME.key` and `ca.crt`.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub certificates: IndexMap<String, Certificate>,
    /// A second, newer version of PostgreSQL on all PostgreSQL nodes [default: none].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<Upgrade>,
    /// The nodes by name, which is also the host name, in the order for reports.
    pub nodes: IndexMap<String, Node>,
}

impl Topology {
    /// The store in which the agents keep the cluster's state. A valid lab has nodes of only one kind of store.
    pub fn dcs(&self) -> Option<DcsKind> {
        self.nodes.values().find_map(Node::dcs)
    }
}

/// The network of the nodes, on the local backend.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum NetworkKind {
    /// Separate, if the machine allows it, and otherwise shared.
    #[default]
    Auto,
    /// The machine's network. The nodes can reach its servers, and occupy ports on its loopback addresses. A lab with
    /// network faults or limited disks is separate nevertheless.
    Shared,
    /// A network namespace for each node, connected by a switch.
    Separate,
}

/// Defaults for each kind of node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NodeDefaults {
    /// Defaults for `zookeeper` nodes.
    #[serde(default)]
    pub zookeeper: ZookeeperDefaults,
    /// Defaults for `etcd` nodes.
    #[serde(default)]
    pub etcd: EtcdDefaults,
    /// Defaults for `postgres` nodes.
    #[serde(default)]
    pub postgres: PostgresDefaults,
    /// Defaults for `haproxy` nodes.
    #[serde(default)]
    pub haproxy: HaproxyDefaults,
    /// Defaults for `pgbouncer` nodes.
    #[serde(default)]
    pub pgbouncer: PgbouncerDefaults,
}

/// One node of the topology.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Node {
    /// A ZooKeeper server, the DCS.
    Zookeeper(ZookeeperNode),
    /// An etcd server, the DCS.
    Etcd(EtcdNode),
    /// A PostgreSQL server with its HA agent.
    Postgres(PostgresNode),
    /// HAProxy, the entry point for clients.
    Haproxy(Box<HaproxyNode>),
    /// PgBouncer, which shares a few connections to PostgreSQL among many clients.
    Pgbouncer(Box<PgbouncerNode>),
}

impl Node {
    /// The nodes that must be running before this one starts.
    pub fn needs(&self) -> &[String] {
        match self {
            Node::Zookeeper(node) => &node.needs,
            Node::Etcd(node) => &node.needs,
            Node::Postgres(node) => &node.needs,
            Node::Haproxy(node) => &node.needs,
            Node::Pgbouncer(node) => &node.needs,
        }
    }

    /// The kind of store, if this node belongs to the DCS.
    pub fn dcs(&self) -> Option<DcsKind> {
        match self {
            Node::Zookeeper(_) => Some(DcsKind::Zookeeper),
            Node::Etcd(_) => Some(DcsKind::Etcd),
            Node::Postgres(_) | Node::Haproxy(_) | Node::Pgbouncer(_) => None,
        }
    }
}

/// The HA agent of a PostgreSQL node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AgentKind {
    /// `labrun-agent`.
    #[default]
    Labrun,
    /// Patroni from PyPI.
    Patroni,
}

/// A PostgreSQL node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PostgresNode {
    /// Nodes that must be running before this one starts.
    #[serde(default)]
    pub needs: Vec<String>,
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
    /// Ports to publish on the host.
    #[serde(default)]
    pub publish: PostgresPublish,
    /// A fragment of Patroni's YAML, merged over the defaults.
    #[serde(default)]
    pub patroni: Map<String, Value>,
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
}

/// An HAProxy node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HaproxyNode {
    /// Nodes that must be running before this one starts.
    #[serde(default)]
    pub needs: Vec<String>,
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
    /// The node. If no node has this name, the host does not exist.
    pub node: String,
    /// The server's name [default: the node].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The port for sessions [default: 5432].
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
}
