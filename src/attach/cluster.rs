//! The description of an attached cluster: its nodes with their addresses, names, users and timing settings.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use super::timing::HealthChecks;
use labrun_deploy::{DeployedNode, NodeControl, NodeLocation, Reach};
use labrun_lab::model::{Text, Topology};
use labrun_observe::haproxy::Page;
use labrun_topology::{ConfigFile, ContainerPlan, Credentials, NodePlan, Publish, Service};

/// A cluster that labrun did not start.
#[derive(Debug, Clone)]
pub struct Cluster {
    /// Its name as a deployment.
    pub name: String,
    /// Patroni's scope.
    pub scope: String,
    /// Patroni's namespace, without slashes around it.
    pub namespace: String,
    /// The database's users.
    pub credentials: Credentials,
    /// The nodes, in the order of their description.
    pub nodes: Vec<Member>,
    /// The nodes and their settings as the topology of a lab.
    pub topology: Topology,
    /// Its files as the author wrote them.
    pub project: Vec<ConfigFile>,
    /// What must not leave these files.
    pub private: crate::public_files::Private,
    /// The folder of these files, if known.
    pub folder: Option<PathBuf>,
    /// How its nodes are stopped and started.
    pub control: NodeControl,
    /// How to request HAProxy's statistics.
    pub page: Page,
    /// What HAProxy's configuration says about the health checks of the entry point.
    pub health_checks: HealthChecks,
    /// Notes about it.
    pub notes: Vec<Text>,
    /// The logins and certificates of its servers, and the entry points of its clients.
    pub reach: Reach,
    /// Whether a container runs, but not yet its server, whose settings can therefore still change.
    pub is_starting: bool,
    /// Whether a compose project has a store that is not among the nodes.
    pub has_hidden_store: bool,
    /// The nodes that were found by what their containers do.
    pub counterparts: crate::Counterparts,
}

/// A node of it.
#[derive(Debug, Clone)]
pub struct Member {
    /// Its name.
    pub name: String,
    /// What runs on it.
    pub service: Service,
    /// The address of its main port, as seen from this machine.
    pub main: SocketAddr,
    /// The address of its second port.
    pub side: Option<SocketAddr>,
    /// The addresses of a service's ports after the first one, by name.
    pub other_ports: BTreeMap<String, SocketAddr>,
    /// Its own address, if known.
    pub address: Option<Ipv4Addr>,
    /// Published ports: (host's, node's).
    pub published: Vec<(u16, u16)>,
    /// Its container, if it has one.
    pub container: Option<String>,
    /// What is known about the container of a service.
    pub settings: Option<ContainerPlan>,
}

impl Member {
    /// Converts it for a plan. labrun has no configuration files for an attached node.
    pub fn planned(&self) -> NodePlan {
        let publish = self
            .published
            .iter()
            .map(|(host_port, node_port)| Publish { host_port: *host_port, node_port: *node_port });
        let of_main = match self.main {
            SocketAddr::V4(address) => *address.ip(),
            SocketAddr::V6(_) => Ipv4Addr::UNSPECIFIED,
        };
        NodePlan {
            publish: publish.collect(),
            container: self.settings.clone(),
            ..NodePlan::new(&self.name, self.address.unwrap_or(of_main), self.service.clone())
        }
    }

    /// Converts it for a deployment.
    pub fn deployed(&self) -> DeployedNode {
        DeployedNode {
            name: self.name.clone(),
            service: self.service.clone(),
            main: self.main,
            side: self.side,
            entry_points: self.other_ports.clone(),
            published: self.published.clone(),
            location: self.container.clone().map_or(NodeLocation::Elsewhere, NodeLocation::Container),
        }
    }
}

/// A topology without nodes.
pub fn empty_topology() -> Topology {
    Topology {
        compose: None,
        preset: None,
        defaults: Default::default(),
        network: Default::default(),
        backups: None,
        certificates: Default::default(),
        upgrade: None,
        nodes: Default::default(),
        roles: Vec::new(),
    }
}

/// The number of nodes of each kind.
pub fn count<'a>(kinds: impl Iterator<Item = &'a str>) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    kinds.for_each(|kind| *counts.entry(kind.to_owned()).or_default() += 1);
    counts
}
