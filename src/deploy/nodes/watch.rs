//! Follows the processes and logs of nodes: those of a deployment on any backend, or the services of a compose project in
//! which labrun has not found a cluster yet.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use labrun_diagnosis::{Layer, Node, Observations, Origin, Process};
use labrun_engine::project::Project;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_topology::Service;

use crate::control::container::process_of;
use crate::{Backend, BackendKind, DeployedNode, LogPart};

/// How far back a log is read.
const LINES: usize = 20_000;
/// An error that is still repeated after this time has outlasted a retry, and is more than a burst.
const LASTING: Duration = Duration::from_secs(7);

#[derive(Clone, Copy)]
enum Source<'a> {
    Backend(&'a dyn Backend),
    Project(Project<'a>),
}

/// What has been seen of the nodes so far.
pub struct NodeWatch<'a> {
    source: Source<'a>,
    /// In the order of their layers.
    pub nodes: Vec<Node>,
    log_marks: BTreeMap<String, u64>,
    /// The time of each look of the current wait, with the number of each node's messages then.
    looks: BTreeMap<String, Vec<(Instant, u64)>>,
}

impl<'a> NodeWatch<'a> {
    /// For the nodes of a deployment. None of them has a symptom yet.
    pub fn of_backend(backend: &'a dyn Backend) -> Self {
        let nodes = backend.deployment().nodes.iter().map(|node| (node.name.clone(), layer(node), None));
        let mut watch = Self::new(Source::Backend(backend), nodes);
        for node in &mut watch.nodes {
            node.service = backend.deployment().planned(&node.name).and_then(|plan| plan.compose_service.clone());
        }
        watch
    }

    /// For these services. Nothing shows yet that one of them works.
    pub fn of_project(project: Project<'a>, services: impl Iterator<Item = (String, Layer)>) -> Self {
        Self::new(Source::Project(project), services.map(|(name, layer)| (name.clone(), layer, Some(Text::Same(name)))))
    }

    fn new(source: Source<'a>, nodes: impl Iterator<Item = (String, Layer, Option<Text>)>) -> Self {
        let mut nodes =
            Vec::from_iter(nodes.map(|(name, layer, symptom)| Node { name, layer, symptom, ..Node::default() }));
        nodes.sort_by_key(|node| node.layer);
        Self { source, nodes, log_marks: BTreeMap::new(), looks: BTreeMap::new() }
    }

    /// Reads the state of each process, and the new part of its log.
    pub async fn look(&mut self) {
        let containers = match self.source {
            Source::Backend(_) => Vec::new(),
            Source::Project(project) => project.containers().await.unwrap_or_default(),
        };
        for node in &mut self.nodes {
            let mark = self.log_marks.get(&node.name).copied();
            // A look can be cancelled, and lines must not be counted twice.
            let mut log = node.log.clone();
            let mut take = |piece: &[u8]| {
                log.push(piece);
                ControlFlow::Continue(())
            };
            let (process, mark) = match self.source {
                Source::Backend(backend) => (
                    backend.process(&node.name).await.unwrap_or_default(),
                    backend.logs(&node.name, mark.map_or(LogPart::Last(LINES), LogPart::After), &mut take).await.ok(),
                ),
                Source::Project(project) => {
                    let Some((id, _)) = containers.iter().find(|(_, service)| *service == node.name) else { continue };
                    let container = project.engine.container(id);
                    let Ok((state, restarts)) = container.state().await else { continue };
                    (process_of(&state, restarts), container.logs(mark.unwrap_or(0), None, &mut take).await.ok())
                }
            };
            node.update(process);
            // A node that was never started has no log.
            if let Some(mark) = mark {
                self.log_marks.insert(node.name.clone(), mark);
                self.looks.entry(node.name.clone()).or_default().push((Instant::now(), log.messages()));
                node.log = log;
            }
        }
    }

    /// What was seen, without any fault.
    pub fn seen(&self) -> Observations<'_> {
        let shares_host = matches!(self.source, Source::Backend(it) if it.deployment().kind() == BackendKind::Local);
        Observations { nodes: &self.nodes, shares_host, ..Observations::default() }
    }

    /// The nodes of a layer.
    pub fn of_layer(&self, layer: Layer) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(move |node| node.layer == layer)
    }

    /// What was logged until now counts as logged at the next look.
    pub(crate) fn begin_wait(&mut self) {
        self.looks.clear();
    }

    /// The origin of the error that a node keeps repeating. In a project, it may work nevertheless.
    pub(crate) fn lasting_error(&self, seen: &Observations<'_>, node: &Node) -> Option<Origin> {
        let found = seen.of_node(node).filter(|_| matches!(self.source, Source::Backend(_)))?;
        let (looks, (first, last)) = (self.looks.get(&node.name)?, seen.span_of_error(node)?);
        let time_of =
            |message: u64| looks.iter().find(|(_, count)| *count > message).or(looks.last()).map(|look| look.0);
        (found.error().is_some() && time_of(last)? - time_of(first)? >= LASTING).then_some(found.origin)
    }

    /// Whether a node will not come back.
    pub fn has_failed_for_good(&self, node: &Node) -> bool {
        // Such a service may yet supply what a node lacks.
        let may_help = self.of_layer(Layer::Other).any(|node| node.process == Process::Running);
        let has_ended =
            self.seen().has_ended_for_good(node) && !(may_help && matches!(node.process, Process::Restarted(_)));
        has_ended || self.lasting_error(&self.seen(), node) == Some(Origin::Node)
    }

    /// Whether each member that is not known to work has failed for good, or all servers of the store have.
    pub fn is_hopeless(&self) -> bool {
        [Layer::Store, Layer::Member].into_iter().any(|layer| {
            let nodes =
                Vec::from_iter(self.of_layer(layer).filter(|node| layer == Layer::Store || node.symptom.is_some()));
            !nodes.is_empty() && nodes.iter().all(|node| self.has_failed_for_good(node))
        })
    }
}

fn layer(node: &DeployedNode) -> Layer {
    match &node.service {
        service if service.dcs().is_some() => Layer::Store,
        Service::Postgres { .. } => Layer::Member,
        Service::Generic { .. } => Layer::Service,
        _ => Layer::Proxy,
    }
}

/// The errors in the log of a node that does not work, or else the end of the log.
pub async fn log_excerpt(backend: &dyn Backend, name: &str) -> Text {
    let nodes = std::iter::once((name.to_owned(), Layer::Other, Some(Text::default())));
    let mut watch = NodeWatch::new(Source::Backend(backend), nodes);
    watch.look().await;
    let found = labrun_diagnosis::diagnose(&watch.seen()).filter(|found| !found.quotes.is_empty());
    let Some(found) = found else { return text!("его журнал пуст", "its log is empty") };
    let quoted = backend.deployment().plan.masked(found.quoted().trim_end());
    match found.error() {
        Some(_) => text!("ошибки в его журнале:\n{quoted}", "the errors in its log:\n{quoted}"),
        None => text!("последние строки его журнала:\n{quoted}", "its log ends with:\n{quoted}"),
    }
}
