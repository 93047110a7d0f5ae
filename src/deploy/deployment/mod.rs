//! The state file, which contains everything that later commands need to know about a deployment.
//!
//! Files below the output folder (`./output` by default):
//! ```text
//! output/<deployment>/
//!   deployment.json     this file; mode 0600, because it contains the database passwords
//!   lock                locked (flock) by every command that changes the deployment
//!   project/            the rendered compose project
//!   nodes/<node>/       the nodes of the local backend (can be in a run folder, see [`LocalPlacement::run_dir`])
//!   runs/<time>/        verifications: run.json, events.jsonl, history.jsonl, report.*.md
//!   runs/latest         a link to the newest run
//! ```

mod clusters;
mod edits;
mod entry_points;
pub(crate) mod layout;
mod observers;
pub(crate) mod proxy;
pub mod reach;
pub mod replication;
mod ssh;
mod statistics;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use edits::{EditState, Step};
pub use ssh::SshSettings;

use crate::DeployError;
use labrun_engine::Address;
use labrun_lab::kinds::Layer;
use labrun_lab::model::{DcsKind, FaultKind, Topology};
use labrun_lab::{Text, text};
use labrun_observe::haproxy::Page;
use labrun_topology::{Credentials, NodePlan, Plan, Service, Timing};

/// The format version of the state file.
pub const STATE_FORMAT: &str = "labrun-deployment/v1";
/// The folder of the nodes' folders, below [`LocalPlacement::run_dir`].
pub const NODES: &str = "nodes";
/// A node's log, in its folder.
pub const LOG_FILE: &str = "service.log";

/// The address of a node's port, as seen from this machine.
pub type Endpoint = SocketAddr;

/// A deployed topology.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Deployment {
    /// The state file's format: `labrun-deployment/v1`.
    pub format: String,
    /// The deployment's name.
    pub name: String,
    /// The folder of this deployment.
    pub dir: PathBuf,
    /// The path of its lab file, or `builtin:NAME` for an included lab.
    pub lab_source: String,
    /// SHA-256 of that file, in hex.
    pub lab_sha256: String,
    /// Its phase.
    pub phase: Phase,
    /// When it was deployed (RFC 3339).
    pub created: String,
    /// The time from the start of `deploy` until the cluster was ready, in ms; `None` if it is not ready yet.
    pub ready_after_ms: Option<u64>,
    /// The plan that was carried out.
    pub plan: Plan,
    /// The nodes.
    pub nodes: Vec<DeployedNode>,
    /// The options with which it was deployed.
    pub options: Options,
    /// Its backend, with the data of that backend.
    #[serde(rename = "place")]
    pub placement: Placement,
    /// What edits of its lab have left.
    #[serde(default)]
    pub edits: EditState,
}

/// The lab's topology as the plan has stored it.
pub(crate) fn stored_topology(plan: &Plan) -> Option<Topology> {
    Topology::deserialize(plan.topology.as_ref()?).ok()
}

/// The options of a deployment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Options {
    /// A number that is added to every published port.
    pub port_offset: u16,
    /// Whether ports are published at all.
    pub publish: bool,
    /// The user that runs the nodes, if root specified one.
    pub user: Option<String>,
    /// The address of the Docker host on which ports are published [default: its loopback address].
    #[serde(default)]
    pub publish_on: Option<IpAddr>,
    /// The backend to use.
    pub backend: BackendKind,
}

impl Default for Options {
    fn default() -> Self {
        Options { port_offset: 0, publish: true, user: None, publish_on: None, backend: BackendKind::Local }
    }
}

/// The backend of a deployment, with its data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "backend", rename_all = "lowercase")]
pub enum Placement {
    /// Local processes.
    Local(LocalPlacement),
    /// Containers created by labrun.
    Docker(DockerPlacement),
    /// An attached cluster.
    Attached(Box<AttachedPlacement>),
}

/// The data of the local backend.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalPlacement {
    /// The folder that contains `nodes/`. This is the deployment's folder, or, if the nodes' user cannot access it, a
    /// run folder below `/var/tmp` or `/tmp`, which is removed with the deployment.
    pub run_dir: PathBuf,
    /// The user that runs the nodes; `None` if it is the user that runs labrun.
    pub user: Option<String>,
    /// The block of loopback addresses: `127.x.y`.
    pub block: [u8; 3],
    /// Whether the nodes have their own network namespaces, connected by a switch.
    #[serde(default)]
    pub own_network: bool,
    /// Whether they have loopback addresses instead, in one network namespace for all of them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub own_loopback: bool,
    /// The programs that the nodes run.
    pub programs: Programs,
}

impl LocalPlacement {
    /// Whether the nodes are outside the machine's network, and can be reached only through their supervisors.
    pub fn is_private(&self) -> bool {
        self.own_network || self.own_loopback
    }

    /// Whether the nodes run in a container of the launcher.
    pub fn is_in_launcher(&self) -> bool {
        self.run_dir.starts_with(labrun_operation::launched::VOLUME)
    }

    /// The folder with the nodes' folders.
    pub fn nodes_dir(&self) -> PathBuf {
        self.run_dir.join(NODES)
    }
}

/// The data of the docker backend.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DockerPlacement {
    /// The engine.
    pub engine: Address,
    /// The project name, which is the deployment's name.
    pub project: String,
    /// The label of all its objects in the engine: the machine and folder of the deployment.
    pub owner: String,
    /// The first three bytes of the nodes' addresses in the deployment's network.
    pub block: [u8; 3],
    /// The address of the Docker host on which ports are published [default: its loopback address].
    #[serde(default)]
    pub publish_on: Option<IpAddr>,
}

/// The data of an attached cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttachedPlacement {
    /// The source of the cluster (`compose:DIR`), to find it again.
    pub source: String,
    /// How its nodes are controlled.
    #[serde(rename = "over")]
    pub control: NodeControl,
    /// How to request HAProxy's statistics and interpret its servers.
    pub page: Page,
    /// The project's folder, if it is known and on this machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<PathBuf>,
    /// The logins and certificates of its servers, and the entry points of its clients.
    #[serde(default)]
    pub reach: reach::Reach,
    /// If this is the copy of a graded project: the service and the path of each file that is copied instead of mounted.
    /// It is not stored, so no other command can take a cluster for a copy.
    #[serde(skip)]
    pub copy: Option<Vec<(String, String)>>,
}

/// How the nodes of an attached cluster are controlled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeControl {
    /// The engine that runs their containers.
    Engine(Address),
    /// Commands for each node. A node without commands cannot be controlled.
    Commands(BTreeMap<String, NodeCommands>),
    /// The user's own `ssh`, with `sudo` and systemd on the nodes.
    Ssh {
        /// The settings for all nodes.
        settings: SshSettings,
        /// The host of each node that is controlled in this way, by the node's name.
        hosts: BTreeMap<String, String>,
        /// Commands that are used instead of ssh where they are given.
        commands: BTreeMap<String, NodeCommands>,
    },
}

/// The commands for a node, each as a list of arguments. An empty list means that the action is not available.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NodeCommands {
    /// Starts it again.
    #[serde(default)]
    pub start: Vec<String>,
    /// Stops it cleanly.
    #[serde(default)]
    pub stop: Vec<String>,
    /// Kills everything on it.
    #[serde(default)]
    pub kill: Vec<String>,
    /// Freezes it.
    #[serde(default)]
    pub freeze: Vec<String>,
    /// Resumes it.
    #[serde(default)]
    pub thaw: Vec<String>,
    /// Prints its log. Without this command, reports do not include the log.
    #[serde(default)]
    pub log: Vec<String>,
}

/// The paths of the programs that the nodes run. Programs that no node needs can be missing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Programs {
    /// labrun-agent.
    pub agent: PathBuf,
    /// The folder with `postgres`, `initdb`, `pg_basebackup` and `pg_rewind`.
    pub postgres_bin: Option<PathBuf>,
    /// The same for the new version, in a lab with `upgrade`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_postgres_bin: Option<PathBuf>,
    /// ZooKeeper's jars, in class path order.
    pub zookeeper: Vec<PathBuf>,
    /// The folders outside of the system's in which programs of services were found.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub search_folders: Vec<PathBuf>,
    /// The programs that a `LABRUN_*` variable can replace, by their file names, such as `haproxy`.
    #[serde(flatten)]
    pub named: BTreeMap<String, Option<PathBuf>>,
}

/// The kind of backend.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum BackendKind {
    /// Local processes.
    #[default]
    Local,
    /// Containers created by labrun.
    Docker,
    /// An attached cluster.
    #[value(skip)]
    Attached,
}

impl BackendKind {
    /// Its name on the command line and in runs.
    pub fn name(self) -> &'static str {
        match self {
            BackendKind::Local => "local",
            BackendKind::Docker => "docker",
            BackendKind::Attached => "attached",
        }
    }
}

/// The phase of a deployment. It is written to the state file before the corresponding actions start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// It is being started, or labrun was killed during the start.
    Deploying,
    /// The cluster was ready.
    Ready,
    /// It did not become ready. Its nodes are kept for inspection.
    Failed,
    /// It is being removed, or labrun was killed during the removal.
    Destroying,
}

/// A deployed node.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DeployedNode {
    /// Its name.
    pub name: String,
    /// What runs on it.
    pub service: Service,
    /// The address of its main port: SQL for postgres, haproxy and pgbouncer, the client port for zookeeper and etcd,
    /// the first port of a service. Its port is 0 if the service has none.
    pub main: Endpoint,
    /// The address of its second port: REST for postgres, statistics for haproxy.
    pub side: Option<Endpoint>,
    /// The addresses of the additional entry points of haproxy, or of the other ports of a service, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub entry_points: BTreeMap<String, Endpoint>,
    /// Published ports: (host port, node port).
    pub published: Vec<(u16, u16)>,
    /// Where its service runs.
    #[serde(flatten)]
    pub location: NodeLocation,
}

/// Where a node's service runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeLocation {
    /// As local processes, with this folder, which also contains the log.
    Dir(PathBuf),
    /// In the container with this name.
    Container(String),
    /// In an unknown place.
    Elsewhere,
}

impl DeployedNode {
    /// The addresses of all its ports.
    pub fn addresses(&self) -> impl Iterator<Item = Endpoint> {
        let main = Some(self.main).filter(|main| main.port() != 0);
        main.into_iter().chain(self.side).chain(self.entry_points.values().copied())
    }

    /// The address of the port with this name.
    pub fn port(&self, name: &str) -> Option<Endpoint> {
        match self.service.named_ports().iter().position(|port| port.0 == name) {
            Some(0) => Some(self.main),
            Some(1) if self.side.is_some() => self.side,
            _ => self.entry_points.get(name).copied(),
        }
    }

    /// The address of PgBouncer's console.
    pub fn console(&self) -> Option<Endpoint> {
        matches!(self.service, Service::Pgbouncer { .. }).then_some(self.main)
    }

    /// A description of where to read its log.
    pub fn log(&self) -> Text {
        match &self.location {
            // The launcher's volume has no path on the user's computer.
            NodeLocation::Dir(dir) if dir.starts_with(labrun_operation::launched::VOLUME) => {
                Text::of(format!("labrun logs {}", self.name))
            }
            NodeLocation::Dir(dir) => Text::of(dir.join(LOG_FILE).display()),
            NodeLocation::Container(name) => text!("docker logs {name}"),
            NodeLocation::Elsewhere => text!("на самом узле", "on the node itself"),
        }
    }
}

impl Deployment {
    /// The kind of its backend.
    pub fn kind(&self) -> BackendKind {
        match self.placement {
            Placement::Local(_) => BackendKind::Local,
            Placement::Docker(_) => BackendKind::Docker,
            Placement::Attached(_) => BackendKind::Attached,
        }
    }

    /// The node with this name, or an error that lists all nodes.
    pub fn known(&self, name: &str) -> Result<&DeployedNode, DeployError> {
        self.node(name).ok_or_else(|| DeployError::UnknownNode {
            node: name.to_owned(),
            deployment: self.name.clone(),
            known: self.nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>().join(", "),
            roles: self.roles_help(),
        })
    }

    /// The node with this name.
    pub fn node(&self, name: &str) -> Option<&DeployedNode> {
        self.nodes.iter().find(|node| node.name == name)
    }

    /// The plan of the node with this name.
    pub fn planned(&self, name: &str) -> Option<&NodePlan> {
        self.plan.node(name)
    }

    /// The address at which the other nodes reach the node.
    pub fn address_of(&self, name: &str) -> Option<IpAddr> {
        self.planned(name).map(|node| node.address.into())
    }

    /// The PostgreSQL nodes of all clusters.
    pub fn postgres_nodes(&self) -> impl Iterator<Item = &DeployedNode> {
        self.nodes.iter().filter(|node| matches!(node.service, Service::Postgres { .. }))
    }

    /// Whether it has PostgreSQL nodes. Without them there is no cluster.
    pub fn has_postgres(&self) -> bool {
        self.postgres_nodes().next().is_some()
    }

    /// The nodes outside of the database cluster.
    pub fn services(&self) -> impl Iterator<Item = &DeployedNode> {
        self.nodes.iter().filter(|node| node.service.layer() == Layer::Service)
    }

    /// Why a fault makes no sense for this node, or for any node if none is given.
    pub fn inapplicable(&self, fault: FaultKind, node: Option<&str>) -> Option<Text> {
        let is_possible = match node {
            Some(node) => self.services().all(|service| service.name != node),
            None => self.services().count() < self.nodes.len(),
        };
        (fault.is_of_postgres() && !is_possible).then(|| text!("нужен узел PostgreSQL", "a PostgreSQL node is needed"))
    }

    /// The node with this member name. (The DCS contains member names.)
    pub fn node_of_member(&self, member: &str) -> Option<&DeployedNode> {
        self.nodes.iter().find(|node| matches!(&node.service, Service::Postgres { member: m, .. } if m == member))
    }

    /// The first HAProxy node.
    pub fn proxy(&self) -> Option<&DeployedNode> {
        self.nodes.iter().find(|node| matches!(node.service, Service::Haproxy { .. }))
    }

    /// The first PgBouncer node.
    pub fn pooler(&self) -> Option<&DeployedNode> {
        self.nodes.iter().find(|node| matches!(node.service, Service::Pgbouncer { .. }))
    }

    /// The servers of the DCS.
    pub fn dcs_nodes(&self) -> impl Iterator<Item = &DeployedNode> {
        self.nodes.iter().filter(|node| node.service.dcs().is_some())
    }

    /// The kind of the DCS. It is ZooKeeper if there is no such node.
    pub fn dcs(&self) -> DcsKind {
        self.nodes.iter().find_map(|node| node.service.dcs()).unwrap_or(DcsKind::Zookeeper)
    }

    /// The parent of the first cluster's keys in the DCS: `/<namespace>/<scope>`.
    pub fn dcs_base(&self) -> String {
        self.dcs_base_of(&self.plan.scope)
    }

    /// Users and passwords.
    pub fn credentials(&self) -> &Credentials {
        &self.plan.credentials
    }

    /// The timing settings that deadlines are derived from.
    pub fn timing(&self) -> &Timing {
        &self.plan.timing
    }
}
