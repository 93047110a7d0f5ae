//! Finds a lab's services and plain PostgreSQL nodes among the containers of a project, whose author chooses the names and
//! the ports. The nodes keep the lab's names, which its steps use.

mod assign;
mod candidate;
mod doubts;
mod labels;
mod ports;
mod problem;
#[cfg(test)]
mod tests;
mod wanted;

use indexmap::IndexMap;

use crate::AttachError;
use crate::containers::{self, Containers};
use labrun_compose::project::Project;
use labrun_engine::Engine;
use labrun_lab::model::{Text, Topology};

pub use candidate::declared;
pub use labels::{PREFIX as LABEL_PREFIX, check_labels};
pub use problem::{MappingProblem, with_remedy};

/// A node of the lab in a project.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Counterpart {
    /// Its name in the lab.
    pub node: String,
    /// The project's service.
    pub service: String,
    /// The container's ports, by the lab's names.
    pub ports: IndexMap<String, u16>,
    /// Whether the container listens on all of them.
    pub is_listening: bool,
}

/// A service as results show it: `proxy (http 80, https 443)`.
pub fn with_ports(service: &str, ports: &IndexMap<String, u16>) -> String {
    match Vec::from_iter(ports.iter().map(|(name, number)| format!("{name} {number}"))).join(", ") {
        ports if ports.is_empty() => service.to_owned(),
        ports => format!("{service} ({ports})"),
    }
}

/// The lab's nodes in a project.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Counterparts {
    /// In the lab's order.
    pub nodes: Vec<Counterpart>,
    /// The nodes for which no container was found. The steps that need one fail.
    pub absent: Vec<String>,
    /// The problem if one of them has a known program. Only grading goes on without such a node.
    pub shortage: Option<MappingProblem>,
    /// The choices that only a pass confirms. A failure can be their result.
    pub doubts: Vec<Doubt>,
    /// In how many ways the containers of a [`Doubt::Order`] can be paired with their nodes.
    pub orders: usize,
}

/// Why a failure may be labrun's own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Doubt {
    /// Another container or port can be meant, which matters to these nodes. A label would decide.
    Choice(Vec<String>, Text),
    /// The equal containers of these nodes can be meant in another order.
    Order(Vec<String>, Text),
    /// This node runs, but has no open port. It may only be slow.
    NotListening(String, Text),
}

impl Doubt {
    /// The lab's nodes whose failures it can explain.
    pub fn nodes(&self) -> Vec<String> {
        match self {
            Doubt::Choice(nodes, _) | Doubt::Order(nodes, _) => nodes.clone(),
            Doubt::NotListening(node, _) => vec![node.clone()],
        }
    }

    /// Its description.
    pub fn text(&self) -> &Text {
        let (Doubt::Choice(_, text) | Doubt::Order(_, text) | Doubt::NotListening(_, text)) = self;
        text
    }
}

/// What one look at a project's containers shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Survey {
    /// The nodes, or why they are not known.
    pub found: Result<Counterparts, MappingProblem>,
    /// Whether a container that is still starting can change this.
    pub can_change: bool,
    /// Whether a script waits, or a container that is no node runs. Either may yet supply what a node lacks.
    pub has_pending_work: bool,
    /// The services that work without any port, as those do that create a schema or load data.
    pub running_jobs: Vec<String>,
}

/// Looks at the running copy `name` of the compose project whose files are `project`.
pub async fn survey(engine: &Engine, name: &str, project: &Project, lab: &Topology) -> Result<Survey, AttachError> {
    let all = Containers { is_copy: true, ..containers::of_project(engine, name).await? };
    Ok(in_containers(engine, &all, project, lab).await)
}

pub(crate) async fn in_containers(engine: &Engine, all: &Containers, project: &Project, lab: &Topology) -> Survey {
    let wanted = wanted::of_lab(lab);
    if wanted.is_empty() {
        return Survey {
            found: Ok(Counterparts::default()),
            can_change: false,
            has_pending_work: false,
            running_jobs: Vec::new(),
        };
    }
    if let Err(problem) = check_labels(project, lab) {
        return Survey { found: Err(problem), can_change: false, has_pending_work: false, running_jobs: Vec::new() };
    }
    conclude(&wanted, &candidate::observe_all(engine, all, project, lab, &wanted).await, all.order)
}

fn conclude(wanted: &[wanted::Wanted], candidates: &[candidate::Candidate], order: usize) -> Survey {
    let found = assign::assign(wanted, candidates, order);
    let can_change = candidates.iter().filter(|it| it.is_running()).any(|candidate| match &found {
        Ok(found) => match found.nodes.iter().find(|node| node.service == candidate.service) {
            Some(node) => !node.is_listening,
            None => {
                let has_other_names = found.nodes.iter().any(|node| node.node != node.service);
                has_other_names && candidate.ports().is_empty() && !candidate.published.is_empty()
            }
        },
        Err(MappingProblem::Ambiguous { .. } | MappingProblem::Missing { .. }) => candidate.ports().is_empty(),
        Err(MappingProblem::TooFew { .. }) => false,
        // A server can open its ports one after another.
        Err(MappingProblem::AmbiguousPort { service, .. } | MappingProblem::Label { service, .. }) => {
            *service == candidate.service
        }
    });
    let is_node =
        |it: &candidate::Candidate| found.iter().flat_map(|all| &all.nodes).any(|node| node.service == it.service);
    let waits = |it: &candidate::Candidate| {
        !it.ports().is_empty() && it.commands.iter().any(|command| command.starts_with("sleep "))
    };
    let has_pending_work = candidates.iter().any(|it| it.is_running() && (!is_node(it) || waits(it)));
    let is_server = |it: &candidate::Candidate| {
        found.iter().flat_map(|all| &all.nodes).any(|node| node.service == it.service && !node.ports.is_empty())
    };
    let jobs = candidates.iter().filter(|it| it.may_be_running_job() && !is_server(it));
    let running_jobs = jobs.map(|it| it.service.clone()).collect();
    Survey { found, can_change, has_pending_work, running_jobs }
}
