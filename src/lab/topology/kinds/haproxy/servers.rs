//! Where a `server` of HAProxy leads: to a PostgreSQL node, to the PgBouncer beside it, or to another entry point.

use super::HaproxyServer;
use crate::kinds::postgres::{REST_PORT, SQL_PORT};
use crate::topology::{Node, Topology};
use crate::{entry_points, pooler};

/// The nodes of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Destination<'a> {
    /// Its name in haproxy.cfg.
    pub name: &'a str,
    /// The node that is checked, and that gets the sessions.
    pub node: &'a str,
    /// The PgBouncer node between them.
    pub pooler: Option<&'a str>,
    /// The port for sessions.
    pub port: u16,
    /// Whether `node` is an HAProxy or a PgBouncer that finds a PostgreSQL node by itself.
    pub is_entry_point: bool,
}

impl Destination<'_> {
    /// Whether the program that should get the sessions listens on its port.
    pub fn has_right_port(&self, topology: &Topology) -> bool {
        match topology.nodes.get(self.pooler.unwrap_or(self.node)) {
            Some(Node::Haproxy(_)) => entry_points::with_port(topology, self.node, self.port).is_some(),
            Some(Node::Pgbouncer(_)) => self.port == pooler::PORT,
            _ => self.port == SQL_PORT,
        }
    }

    /// The node, or the entry point `NODE:NAME`, to which HAProxy connects.
    pub fn next_step(&self, topology: &Topology) -> String {
        let node = self.pooler.unwrap_or(self.node);
        entry_points::with_port(topology, node, self.port).map_or_else(|| node.to_owned(), |point| point.address(node))
    }
}

impl HaproxyServer {
    /// `{node: pool1}` and `{node: pg1, port: 6432}` both mean the PgBouncer beside `pg1`, if the agent is checked.
    pub fn destination<'a>(&'a self, topology: &'a Topology) -> Destination<'a> {
        let checks_agent = self.check != Some(false) && self.check_port.is_none_or(|port| port == REST_PORT);
        let pair = pooler::beside_nodes(topology).find(|(pooler, node)| {
            checks_agent && (*pooler == self.node || *node == self.node && self.port == Some(pooler::PORT))
        });
        let written = topology.nodes.get(&self.node);
        let is_outer_pooler = matches!(written, Some(Node::Pgbouncer(_)))
            && pooler::beside_nodes(topology).all(|(pooler, _)| pooler != self.node);
        let usual_port = if pair.is_some() || is_outer_pooler { pooler::PORT } else { SQL_PORT };

        let node = pair.map_or(self.node.as_str(), |(_, node)| node);
        Destination {
            name: self.name.as_deref().unwrap_or(node),
            node,
            pooler: pair.map(|(pooler, _)| pooler),
            port: self.port.unwrap_or(usual_port),
            is_entry_point: is_outer_pooler || matches!(written, Some(Node::Haproxy(_))),
        }
    }
}
