//! A lab with the addresses of its nodes: what a kind of node needs to know about the others.

use std::net::Ipv4Addr;

use indexmap::{IndexMap, IndexSet};
use serde_json::{Map, Value};

use super::render::{Renderer, TemplateError};
use super::{DcsKind, Node, NodeDefaults};
use crate::topology::Topology;
use crate::{Library, clusters, settings, stores};

/// The last byte of the first node's address.
const FIRST: u8 = 10;

/// The address of a node: `.10` of the block for the lab's first node, `.11` for the second, and so on.
pub fn node_address(block: Ipv4Addr, index: usize) -> Ipv4Addr {
    let [a, b, c, _] = block.octets();
    let offset = u8::try_from(index).unwrap_or(u8::MAX);
    Ipv4Addr::new(a, b, c, FIRST.saturating_add(offset))
}

/// A lab with an address block.
pub struct Site<'a> {
    pub(super) vars: &'a IndexMap<String, Value>,
    pub(crate) library: &'a Library,
    pub(super) renderer: Renderer<'a>,
    topology: &'a Topology,
    block: Ipv4Addr,
    pub(super) numbers: super::NodeNumbers,
}

impl<'a> Site<'a> {
    /// Assigns the addresses of `block` to the nodes. `vars` are the lab's values for the templates of services.
    pub(crate) fn of_topology(
        topology: &'a Topology,
        vars: &'a IndexMap<String, Value>,
        library: &'a Library,
        block: Ipv4Addr,
    ) -> Self {
        let numbers = super::NodeNumbers::default().completed(topology);
        Self { vars, library, renderer: Renderer::new(library), topology, block, numbers }
    }

    /// The same lab, in which these nodes keep their numbers.
    pub fn keeping(self, numbers: super::NodeNumbers) -> Self {
        Self { numbers: numbers.completed(self.topology), ..self }
    }

    /// Renders `templates/config/NAME.j2`.
    pub fn render(&self, name: &str, context: &Value) -> Result<String, TemplateError> {
        self.renderer.file(name, context)
    }

    /// The first PostgreSQL node's fragment of Patroni's YAML. Settings of the whole cluster are read from it.
    pub fn cluster_settings(&self) -> Map<String, Value> {
        settings::of_cluster(self.topology)
    }

    /// The whole topology.
    pub fn topology(&self) -> &'a Topology {
        self.topology
    }

    /// The defaults for each kind of node.
    pub fn defaults(&self) -> &'a NodeDefaults {
        &self.topology.defaults
    }

    /// All nodes with their names, in the lab's order.
    pub fn nodes(&self) -> impl Iterator<Item = (&'a str, &'a Node)> + use<'a> {
        self.topology.nodes.iter().map(|(name, node)| (name.as_str(), node))
    }

    /// The names of the servers of the store that a node belongs to or uses.
    pub fn dcs_names(&self, node: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        stores::of_node(self.topology, node).into_iter()
    }

    /// The section of Patroni's configuration that names the DCS of `node`, and its servers as `host:port`. `host` returns the host
    /// of a node.
    pub fn dcs_hosts(&self, node: &str, host: impl Fn(&str) -> String) -> (&'static str, Vec<String>) {
        let dcs = self.topology.dcs().unwrap_or(DcsKind::Zookeeper);
        let hosts = self.dcs_names(node).map(|name| format!("{}:{}", host(name), dcs.client_port()));
        (dcs.section(), hosts.collect())
    }

    /// The names of the PostgreSQL nodes in the first cluster.
    pub fn main_names(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        let topology = self.topology;
        let cluster_of = |node: &Node| match node {
            Node::Postgres(node) => Some(clusters::of_node(topology, node)),
            _ => None,
        };
        let first = topology.nodes.values().find_map(cluster_of);
        self.nodes().filter(move |(_, node)| first.is_some() && cluster_of(node) == first).map(|(name, _)| name)
    }

    /// The node's address.
    pub fn ip(&self, name: &str) -> Ipv4Addr {
        node_address(self.block, self.numbers.addresses.get(name).copied().unwrap_or(0))
    }

    /// The node's address, as text.
    pub fn address(&self, name: &str) -> String {
        self.ip(name).to_string()
    }

    /// The address of the host with this name. If no node has the name, it is a name that cannot be resolved: the
    /// resolver rejects it at once because of its empty label, and does not ask another machine.
    pub fn host(&self, name: &str) -> String {
        if self.topology.nodes.contains_key(name) { self.address(name) } else { format!("{name}..") }
    }
}

/// The files of a lab's compose project.
pub fn project_files(site: &Site<'_>) -> Vec<String> {
    let of_nodes = site.nodes().flat_map(|(name, node)| node.described().project_files(site, name));
    of_nodes.chain(["docker-compose.yml".to_owned()]).collect::<IndexSet<_>>().into_iter().collect()
}
