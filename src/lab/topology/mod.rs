//! The `topology` of a lab: its nodes, their kinds, and what follows from their settings.
//!
//! A topology consists of nodes, and each node describes itself from the whole topology. So these modules use each other.

mod certificate;
pub mod clusters;
mod compose;
pub mod kinds;
pub mod node_values;
pub mod patroni_keys;
pub mod places;
mod roles;
pub mod routes;
pub mod senders;
pub mod settings;
mod storage;
pub mod stores;
mod tags;
mod upgrade;

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::certificate::Certificate;
pub use self::compose::ComposeProject;
use self::kinds::Port;
pub use self::kinds::haproxy::{
    HaproxyCheck, HaproxyDefaults, HaproxyMode, HaproxyNode, HaproxyPort, HaproxyPublish, HaproxyRoute, HaproxyServer,
    HaproxySettings, HaproxyTarget,
};
pub use self::kinds::pgbouncer::{
    PgbouncerDefaults, PgbouncerNode, PgbouncerPublish, PgbouncerRoute, PgbouncerSettings, PoolMode,
};
pub use self::kinds::postgres::{AgentKind, PostgresDefaults, PostgresNode, PostgresPublish};
use self::kinds::service::ServiceNode;
pub use self::kinds::{
    DcsKind, EtcdDefaults, EtcdNode, EtcdPublish, EtcdSettings, Node, NodeDefaults, ZookeeperDefaults, ZookeeperNode,
    ZookeeperPublish, ZookeeperSettings,
};
pub use self::roles::{RoleGroup, output_pattern};
pub use self::storage::{Backups, DiskSize};
pub use self::tags::{Tags, never_leads};
pub use self::upgrade::{PostgresVersion, Upgrade};

/// The nodes of a lab.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Topology {
    /// labrun's defaults for what the lab leaves out [default: `ha`, unless the lab sets `scope` and both logins].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preset: Option<Preset>,
    /// Default settings for each kind of node.
    #[serde(default)]
    pub defaults: NodeDefaults,
    /// Whether the nodes use the machine's network or their own one [default: their own one, if the machine allows it].
    #[serde(default)]
    pub network: NetworkKind,
    /// A repository for backups that all PostgreSQL nodes reach [default: none].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<Backups>,
    /// Certificates for the PostgreSQL and etcd nodes and for services, by name. A node gets `NAME.crt`, `NAME.key` and `ca.crt`.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub certificates: IndexMap<String, Certificate>,
    /// A second, newer version of PostgreSQL on all PostgreSQL nodes [default: none].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<Upgrade>,
    /// Your own compose project. Its copy runs beside the nodes, and the cluster replaces its PostgreSQL service [default: none].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compose: Option<ComposeProject>,
    /// The nodes by name, which is also the host name, in the order for reports.
    pub nodes: IndexMap<String, Node>,
    /// How the roles of services are recognized, so that steps can name a role instead of a node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<RoleGroup>,
}

impl Topology {
    /// The store in which the agents keep the cluster's state. A valid lab has nodes of only one kind of store.
    pub fn dcs(&self) -> Option<DcsKind> {
        self.nodes.values().find_map(Node::dcs)
    }

    /// The PostgreSQL nodes with their names.
    pub fn postgres_nodes(&self) -> impl Iterator<Item = (&str, &PostgresNode)> {
        self.nodes.iter().filter_map(|(name, node)| match node {
            Node::Postgres(node) => Some((name.as_str(), node)),
            _ => None,
        })
    }

    /// The nodes of `kind: service` with their names.
    pub fn service_nodes(&self) -> impl Iterator<Item = (&str, &ServiceNode)> {
        self.nodes.iter().filter_map(|(name, node)| match node {
            Node::Service(node) => Some((name.as_str(), &**node)),
            _ => None,
        })
    }

    /// The names of the lab's own clients.
    pub fn client_names(&self) -> Vec<String> {
        self.service_nodes().filter(|(_, node)| node.client).map(|(name, _)| name.to_owned()).collect()
    }

    /// The nodes that are found in a project by what its containers do: services except clients, and plain PostgreSQL.
    pub fn nodes_to_find(&self) -> impl Iterator<Item = (&str, &Node)> {
        self.nodes.iter().map(|(name, node)| (name.as_str(), node)).filter(|(_, node)| match node {
            Node::Service(service) => !service.client,
            Node::Postgres(server) => server.is_plain(self),
            _ => false,
        })
    }

    /// The names that a node's program can have in a project.
    pub fn program_names(&self, name: &str) -> Vec<String> {
        match self.nodes.get(name) {
            Some(Node::Service(service)) if service.has_only_ports() => vec![name.to_owned()],
            Some(Node::Service(service)) => service.program_names(),
            other => Vec::from_iter(other.map(|node| node.kind().name.to_owned())),
        }
    }

    /// Whether PostgreSQL has no agents. In a valid lab, either all of its nodes have one, or none.
    pub fn is_plain(&self) -> bool {
        self.postgres_nodes().any(|(_, node)| node.is_plain(self))
    }

    /// The ports of a node for clients; the main one is the first.
    pub fn ports_of(&self, name: &str) -> Vec<Port> {
        self.nodes.get(name).map(|node| node.described().ports(self)).unwrap_or_default()
    }
}

/// A set of defaults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Preset {
    /// A synchronous cluster with pg_rewind, logins, access rules and a start order.
    Ha,
}

/// The network of the nodes, on the local backend.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum NetworkKind {
    /// The lab's own, if the machine allows it. Otherwise shared, but only on a machine without other users.
    #[default]
    Auto,
    /// The machine's network. The nodes can reach its servers, and all its users can reach the nodes. A lab with
    /// network faults or limited disks is separate nevertheless.
    Shared,
    /// A network namespace for each node, connected by a switch.
    Separate,
}
