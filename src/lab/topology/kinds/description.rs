//! What every kind of node describes about itself.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ConfigFile, Container, DcsKind, LocalFolders, Process, Purpose, Service, Site, TemplateError};
use crate::expr::types::Type;
use crate::faults::FaultKind;
use crate::topology::Topology;

/// The name of a template, and the values that it can read.
pub type Template = (&'static str, fn() -> Type);

/// What all nodes of a kind have in common. It also applies to the nodes of attached clusters and of stored runs.
#[derive(Debug)]
pub struct Kind {
    /// Its `kind` in a lab.
    pub name: &'static str,
    /// The name of its program in texts.
    pub title: &'static str,
    /// Its place in pictures.
    pub layer: Layer,
    /// The store that its nodes form.
    pub store: Option<DcsKind>,
    /// How to see that a node answers, unless the node has its own way.
    pub ready: fn() -> Probe,
    /// The signal that stops it, without `SIG`.
    pub stop_signal: &'static str,
    /// The time limit for stopping it before it is killed, in seconds.
    pub stop_limit_s: u64,
    /// The memory of a node in MiB, measured and rounded up generously.
    pub memory_mib: u64,
    /// The disk space of a new node in MiB, and the number of its files.
    pub disk: (u64, u64),
    /// Its templates in `templates/config/`.
    pub templates: &'static [Template],
}

impl Kind {
    /// The values for a small server that saves nothing when it stops.
    pub const SMALL: Kind = Kind {
        name: "",
        title: "",
        layer: Layer::Service,
        store: None,
        ready: || Probe::Port,
        stop_signal: "TERM",
        stop_limit_s: 10,
        memory_mib: 30,
        disk: (10, 50),
        templates: &[],
    };
}

/// The rows of the topology's picture, from top to bottom.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layer {
    /// Programs outside of the database cluster. They are shown with their ports, their state and their `needs`.
    Service,
    /// Connection poolers.
    Pooler,
    /// Proxies that select a database node.
    Proxy,
    /// The database nodes, which have roles.
    Database,
    /// The servers of the DCS.
    Store,
}

/// A port of a node for clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Port {
    /// Its name, which is also its key under `publish`.
    pub name: String,
    /// Its number at the node's address.
    pub number: u16,
    /// The host port that is forwarded to it.
    pub publish: Option<u16>,
}

impl Port {
    /// A port with these properties.
    pub fn new(name: &str, number: u16, publish: Option<u16>) -> Port {
        Port { name: name.to_owned(), number, publish }
    }
}

/// How to see that a node's own program answers. This is enough to start the nodes that need it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Probe {
    /// Its main port accepts connections, if it has ports.
    Port,
    /// The port with this name accepts connections.
    Tcp(String),
    /// An HTTP request returns this status.
    Http {
        /// The name of the port.
        port: String,
        /// The path.
        path: String,
        /// The status.
        status: u16,
    },
    /// It answers a client of PostgreSQL, even if it rejects the login.
    Sql,
    /// It serves requests as a server of the store.
    Store,
    /// This command succeeds on the node.
    Exec(Vec<String>),
    /// A line of its log matches this regular expression.
    Log(String),
}

impl Probe {
    /// A request that must return 200.
    pub fn http(port: &str, path: &str) -> Probe {
        Probe::Http { port: port.to_owned(), path: path.to_owned(), status: 200 }
    }
}

/// The process of a node, and the files in its folder.
pub type LocalNode = (Process, Vec<ConfigFile>);

/// A node of one kind, as the lab describes it. `name` is always the node's name.
pub trait NodeKind {
    /// What all such nodes have in common.
    fn kind(&self) -> &'static Kind;

    /// The nodes that must be running before this one starts.
    fn needs(&self) -> &[String];

    /// The image that the node names, and the one in the lab's `defaults`.
    fn images<'a>(&'a self, topology: &'a Topology) -> [Option<&'a str>; 2];

    /// Its ports for clients; the main one is the first.
    fn ports(&self, topology: &Topology) -> Vec<Port>;

    /// Its other ports, on which servers of its kind talk to each other.
    fn peer_ports(&self, _: &Topology, _name: &str) -> Vec<u16> {
        Vec::new()
    }

    /// What labrun can ask it.
    fn service(&self, topology: &Topology, _name: &str) -> Service {
        let (kind, ports) = (self.kind(), self.ports(topology).into_iter());
        let ports = ports.map(|port| (port.name, port.number)).collect();
        Service::Generic { kind: kind.name.to_owned(), program: kind.title.to_owned(), ports }
    }

    /// Whether this fault can be injected into it.
    fn supports(&self, _: &Topology, fault: FaultKind) -> bool {
        !fault.is_of_postgres()
    }

    /// Plans it as a local process. Its output is its log.
    fn local(&self, site: &Site<'_>, name: &str, folders: LocalFolders<'_>) -> Result<LocalNode, TemplateError>;

    /// Plans it as a container.
    fn container(&self, site: &Site<'_>, name: &str, purpose: Purpose) -> Result<Container, TemplateError>;

    /// Its own way to see that it answers. `folders` is `None` in a container.
    fn ready(&self, _: &Site<'_>, _name: &str, _: Option<LocalFolders<'_>>) -> Result<Option<Probe>, TemplateError> {
        Ok(None)
    }

    /// The secrets in its settings, which labrun hides in all its output. `folders` is `None` in a container.
    fn secrets(&self, _: &Site<'_>, _name: &str, _: Option<LocalFolders<'_>>) -> Vec<String> {
        Vec::new()
    }

    /// Its own signal for stopping it.
    fn stop_signal(&self) -> Option<&'static str> {
        None
    }

    /// The paths of its files in the compose project.
    fn project_files(&self, _: &Site<'_>, _name: &str) -> Vec<String> {
        Vec::new()
    }
}
