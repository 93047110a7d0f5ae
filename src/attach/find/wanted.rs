//! What a lab says about the nodes to find, and how well a container fits one.

use regex::Regex;

use super::candidate::{Candidate, State};
use super::ports;
use labrun_lab::kinds::Port;
use labrun_lab::model::{Node, Topology};

/// A node to find.
#[derive(Debug)]
pub struct Wanted {
    pub name: String,
    pub programs: Vec<String>,
    /// It replaces `programs`.
    pub process: Option<Regex>,
    pub ports: Vec<Port>,
    pub place: Place,
    /// Whether the lab names no program, so that any can be the right one.
    pub has_only_ports: bool,
    /// Whether it is the only node to find.
    is_alone: bool,
}

/// What distinguishes a node from others with the same program and ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// Something that labrun cannot see, such as its configuration.
    Unknown,
    Interchangeable,
    Primary,
    Standby,
}

/// How well a container fits. Earlier fields matter more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fit {
    pub sign: Sign,
    pub has_enough_ports: bool,
    usual_ports: usize,
    ports_published_alike: usize,
    publishes: bool,
}

/// Why a container can be the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sign {
    /// Another program listens on the node's ports.
    Ports,
    /// The node can run any program, and this container is meant for clients, because it publishes a port.
    Published,
    /// It has the node's program, which has failed or does not listen.
    Program,
    Serves,
}

pub fn of_lab(lab: &Topology) -> Vec<Wanted> {
    let wanted = lab.nodes_to_find().map(|(name, node)| {
        let (process, place) = match node {
            Node::Service(node) => {
                let said = node.in_project.clone().unwrap_or_default();
                let place = if said.interchangeable { Place::Interchangeable } else { Place::Unknown };
                (said.process.and_then(|pattern| Regex::new(&pattern).ok()), place)
            }
            Node::Postgres(node) if node.empty || node.standby_of.is_some() => (None, Place::Standby),
            _ => (None, Place::Primary),
        };
        let has_only_ports = matches!(node, Node::Service(node) if node.has_only_ports());
        let (programs, ports, is_alone) =
            (lab.program_names(name), lab.ports_of(name), lab.nodes_to_find().count() == 1);
        Wanted { name: name.to_owned(), programs, process, ports, place, has_only_ports, is_alone }
    });
    wanted.collect()
}

impl Wanted {
    pub fn is_postgres(&self) -> bool {
        matches!(self.place, Place::Primary | Place::Standby)
    }

    /// Whether the same containers fit both.
    pub fn is_like(&self, other: &Wanted) -> bool {
        let numbers = |node: &Wanted| Vec::from_iter(node.ports.iter().map(|port| port.number));
        self.programs == other.programs
            && self.process.as_ref().map(Regex::as_str) == other.process.as_ref().map(Regex::as_str)
            && numbers(self) == numbers(other)
    }

    pub fn fit(&self, candidate: &Candidate) -> Option<Fit> {
        let open = candidate.ports().len();
        let usual_ports = self.ports.iter().filter(|port| !ports::usual(port, candidate).is_empty()).count();
        let is_any_program = self.has_only_ports && self.process.is_none();
        let has_program = candidate.commands.iter().any(|command| self.is_its_command(command))
            || (is_any_program && candidate.service == self.name);
        let is_its_job = is_any_program && self.ports.is_empty() && candidate.is_job();
        let sign = match candidate.state {
            _ if is_its_job && has_program => Sign::Serves,
            _ if is_its_job => Sign::Program,
            State::Finished => return None,
            State::Running if has_program && (open > 0 || self.ports.is_empty()) => Sign::Serves,
            _ if has_program => Sign::Program,
            _ if is_any_program && self.is_alone && !candidate.published.is_empty() => Sign::Published,
            // Proxies and poolers have PostgreSQL's port, too.
            _ if usual_ports > 0 && usual_ports == self.ports.len() && !self.is_postgres() => Sign::Ports,
            _ => return None,
        };
        let is_alike =
            |port: &&Port| candidate.published.iter().any(|(host, _)| *host == port.publish.unwrap_or(port.number));
        Some(Fit {
            sign,
            has_enough_ports: open >= self.ports.len(),
            usual_ports,
            ports_published_alike: self.ports.iter().filter(is_alike).count(),
            publishes: !candidate.published.is_empty(),
        })
    }

    fn is_its_command(&self, command: &str) -> bool {
        if let Some(pattern) = &self.process {
            return pattern.is_match(command);
        }
        // Servers change their titles: `nginx: worker process`.
        let program = command.split([' ', ':']).next().and_then(|path| path.rsplit('/').next());
        self.programs.iter().any(|name| Some(name.as_str()) == program)
    }
}

impl Fit {
    /// That of a container which shows nothing.
    pub const FAILED: Fit =
        Fit { sign: Sign::Ports, has_enough_ports: false, usual_ports: 0, ports_published_alike: 0, publishes: false };

    pub fn is_complete(self) -> bool {
        self.sign == Sign::Serves && self.has_enough_ports
    }

    /// The part that tells nodes of different kinds apart.
    pub fn of_kind(self) -> (Sign, bool, usize) {
        (self.sign, self.has_enough_ports, self.usual_ports)
    }
}
