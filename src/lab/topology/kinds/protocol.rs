//! What labrun can ask a running node. Deployments and runs store this for each node.

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AgentKind, DcsKind, KINDS, Kind, Layer, dns, etcd, haproxy, pgbouncer, postgres, service, zookeeper};

/// The service of a node, and its ports at the node's address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Service {
    /// ZooKeeper.
    Zookeeper {
        /// The client port.
        client_port: u16,
    },
    /// etcd.
    Etcd {
        /// The client port.
        client_port: u16,
    },
    /// PostgreSQL and its HA agent.
    Postgres {
        /// The member's name in the cluster.
        member: String,
        /// The HA agent.
        agent: AgentKind,
        /// PostgreSQL's port.
        sql_port: u16,
        /// The agent's REST port; 0 without an agent.
        rest_port: u16,
    },
    /// HAProxy.
    Haproxy {
        /// The entry point's port.
        sql_port: u16,
        /// The port of the statistics page.
        stats_port: u16,
    },
    /// PgBouncer.
    Pgbouncer {
        /// Its port, for SQL and for its console.
        sql_port: u16,
    },
    /// A DNS name that follows the leader.
    Dns {
        /// The port that passes sessions on to the address of the name.
        sql_port: u16,
    },
    /// A program that labrun only reaches through its ports and by running commands.
    #[serde(untagged)]
    Generic {
        /// The node's `kind`.
        kind: String,
        /// The name of its program or image.
        program: String,
        /// Its ports by name.
        ports: IndexMap<String, u16>,
    },
}

impl Service {
    /// The description of its kind of node.
    pub fn description(&self) -> &'static Kind {
        match self {
            Service::Zookeeper { .. } => &zookeeper::KIND,
            Service::Etcd { .. } => &etcd::KIND,
            Service::Postgres { .. } => &postgres::KIND,
            Service::Haproxy { .. } => &haproxy::KIND,
            Service::Pgbouncer { .. } => &pgbouncer::KIND,
            Service::Dns { .. } => &dns::KIND,
            Service::Generic { kind, .. } => KINDS.into_iter().find(|it| it.name == kind).unwrap_or(&service::KIND),
        }
    }

    /// The `kind` of such a node in a lab.
    pub fn kind(&self) -> &'static str {
        self.description().name
    }

    /// The name of its program in texts.
    pub fn title(&self) -> &str {
        match self {
            Service::Generic { program, .. } => program,
            _ => self.description().title,
        }
    }

    /// Whether this is PostgreSQL without an agent.
    pub fn is_plain(&self) -> bool {
        matches!(self, Service::Postgres { agent: AgentKind::None, .. })
    }

    /// The kind of store, if this is a server of the DCS.
    pub fn dcs(&self) -> Option<DcsKind> {
        self.description().store
    }

    /// Its place in pictures.
    pub fn layer(&self) -> Layer {
        self.description().layer
    }

    /// The member's name in the cluster, if this is a PostgreSQL node.
    pub fn member(&self) -> Option<&str> {
        match self {
            Service::Postgres { member, .. } => Some(member),
            _ => None,
        }
    }

    /// Its ports by name, without the additional entry points of HAProxy. The main one is the first.
    pub fn named_ports(&self) -> Vec<(&str, u16)> {
        match self {
            Service::Zookeeper { client_port } | Service::Etcd { client_port } => vec![("client", *client_port)],
            Service::Postgres { sql_port, agent: AgentKind::None, .. } => vec![("sql", *sql_port)],
            Service::Postgres { sql_port, rest_port, .. } => vec![("sql", *sql_port), ("rest", *rest_port)],
            Service::Haproxy { sql_port, stats_port } => vec![("sql", *sql_port), ("stats", *stats_port)],
            Service::Pgbouncer { sql_port } | Service::Dns { sql_port } => vec![("sql", *sql_port)],
            Service::Generic { ports, .. } => ports.iter().map(|(name, port)| (name.as_str(), *port)).collect(),
        }
    }

    /// The port with this name.
    pub fn port(&self, name: &str) -> Option<u16> {
        self.named_ports().into_iter().find(|port| port.0 == name).map(|port| port.1)
    }

    /// Its main port, which is 0 if it has no ports, and its port for the REST API or for statistics.
    pub fn ports(&self) -> (u16, Option<u16>) {
        let ports = self.named_ports();
        let side = ports.get(1).filter(|_| !matches!(self, Service::Generic { .. }));
        (ports.first().map_or(0, |port| port.1), side.map(|port| port.1))
    }
}
