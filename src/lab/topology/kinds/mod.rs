//! The kinds of nodes. Each has one module with its settings, ports, program, image, files and readiness.
//!
//! A kind implements [`NodeKind`] and is listed in this file. The planner, the backends and the commands work with its
//! description; only code that speaks the protocol of a server knows that server.

mod description;
pub mod dns;
mod etcd;
pub mod haproxy;
mod launch;
mod numbers;
pub mod pgbouncer;
pub mod postgres;
mod protocol;
mod render;
mod router;
pub mod service;
mod site;
mod store;
pub mod template_values;
mod zookeeper;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use crate::files::new_folder::mode;
pub use description::{Kind, Layer, LocalNode, NodeKind, Port, Probe};
pub use etcd::{EtcdDefaults, EtcdNode, EtcdPublish, EtcdSettings};
pub use launch::{
    AGENT_FILE, Argument, Build, ConfigFile, Container, LocalFolders, Process, Program, Purpose, Requirement,
    SharedFolder, TruncatedFiles,
};
pub use numbers::NodeNumbers;
pub use protocol::Service;
pub use render::{TemplateError, yaml};
pub use router::AGENT_PATH;
pub use site::{Site, node_address, project_files};
pub use store::DcsKind;
pub use zookeeper::{ZookeeperDefaults, ZookeeperNode, ZookeeperPublish, ZookeeperSettings};

use dns::DnsNode;
use haproxy::{HaproxyDefaults, HaproxyNode};
use pgbouncer::{PgbouncerDefaults, PgbouncerNode};
use postgres::{AgentKind, PostgresDefaults, PostgresNode};
use service::ServiceNode;

/// All kinds, in the order for lists.
pub const KINDS: [&Kind; 7] =
    [&postgres::KIND, &zookeeper::KIND, &etcd::KIND, &haproxy::KIND, &pgbouncer::KIND, &dns::KIND, &service::KIND];

/// Their names.
pub const NAMES: [&str; KINDS.len()] = {
    let (mut names, mut index) = ([""; KINDS.len()], 0);
    while index < KINDS.len() {
        names[index] = KINDS[index].name;
        index += 1;
    }
    names
};

/// One node of the topology.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
#[allow(clippy::large_enum_variant, reason = "a lab has few nodes")]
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
    /// A DNS name that moves to the new leader, as with a managed database.
    Dns(DnsNode),
    /// Any other program.
    Service(Box<ServiceNode>),
}

impl Node {
    /// Its description.
    pub fn described(&self) -> &dyn NodeKind {
        match self {
            Node::Zookeeper(node) => node,
            Node::Etcd(node) => node,
            Node::Postgres(node) => node,
            Node::Haproxy(node) => &**node,
            Node::Pgbouncer(node) => &**node,
            Node::Dns(node) => node,
            Node::Service(node) => &**node,
        }
    }

    /// Its `host` and `zone` as they are written.
    pub fn place(&self) -> crate::places::Place {
        let (host, zone) = match self {
            Node::Zookeeper(node) => (&node.host, &node.zone),
            Node::Etcd(node) => (&node.host, &node.zone),
            Node::Postgres(node) => (&node.host, &node.zone),
            Node::Haproxy(node) => (&node.host, &node.zone),
            Node::Pgbouncer(node) => (&node.host, &node.zone),
            Node::Dns(_) => (&None, &None),
            Node::Service(node) => (&node.host, &node.zone),
        };
        crate::places::Place { host: host.clone(), zone: zone.clone() }
    }

    /// What all nodes of its kind have in common.
    pub fn kind(&self) -> &'static Kind {
        self.described().kind()
    }

    /// The nodes that must be running before this one starts.
    pub fn needs(&self) -> &[String] {
        self.described().needs()
    }

    /// The kind of store, if this node belongs to the DCS.
    pub fn dcs(&self) -> Option<DcsKind> {
        self.kind().store
    }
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

/// The image of a node: its own, the lab's default, or `usual`.
fn image<'a>(node: &'a dyn NodeKind, topology: &'a crate::topology::Topology, usual: &'a str) -> &'a str {
    node.images(topology).into_iter().flatten().next().unwrap_or(usual)
}

/// The name of a node's file in the compose project: `single` if the lab has one node of its kind, else `NAME.EXTENSION`.
fn project_file(site: &Site<'_>, kind: &Kind, name: &str, single: &str) -> String {
    match (site.nodes().filter(|(_, node)| node.kind().name == kind.name).count(), single.rsplit_once('.')) {
        (2.., Some((_, extension))) => format!("{name}.{extension}"),
        _ => single.to_owned(),
    }
}
