//! Observes the containers of a project from their start, before labrun knows the cluster in them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use labrun_attach::Counterparts;
use labrun_compose::Kind;
use labrun_compose::project::Project;
use labrun_deploy::process_of;
use labrun_diagnosis::{Diagnosis, Node, Observations, Origin, Process, diagnose};
use labrun_engine::Engine;
use labrun_lab::model::Text;
use labrun_record::texts::{and, both};

use super::upload::containers;

/// What a service is for the lab. Each needs those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Store,
    /// A member of the cluster or, in a lab without one, a service of the lab.
    Node,
    Proxy,
    Other,
}

/// What has been seen of the services so far.
pub struct Services<'a> {
    engine: &'a Engine,
    project: &'a str,
    roles: BTreeMap<String, Role>,
    nodes: Vec<Node>,
    /// The id of each service's container, and how far its log was read.
    containers: BTreeMap<String, (String, u64)>,
    announced: BTreeSet<String>,
}

impl<'a> Services<'a> {
    pub fn new(engine: &'a Engine, name: &'a str, project: &Project) -> Services<'a> {
        let has_cluster = project.services.iter().any(|service| service.kind == Kind::Patroni);
        let roles = project.services.iter().map(|service| match service.kind {
            Kind::Patroni => Role::Node,
            Kind::Etcd | Kind::Zookeeper | Kind::Consul if has_cluster => Role::Store,
            Kind::Haproxy => Role::Proxy,
            _ => Role::Other,
        });
        let roles = BTreeMap::from_iter(project.services.iter().map(|service| service.name.clone()).zip(roles));
        let mut nodes = Vec::from_iter(roles.keys().map(|name| Node { name: name.clone(), ..Node::default() }));
        nodes.sort_by_key(|node| roles[&node.name]);
        Services { engine, project: name, roles, nodes, containers: BTreeMap::new(), announced: BTreeSet::new() }
    }

    /// Takes these as the nodes of a lab without a cluster. The end of one that is in doubt proves nothing.
    pub fn set_nodes(&mut self, found: &Counterparts) {
        if self.with_role(Role::Node).count() == 0 && found.doubts.is_empty() {
            self.roles.extend(found.nodes.iter().map(|node| (node.service.clone(), Role::Node)));
        }
    }

    /// The failure of any service that has ended with an error, or repeats one.
    pub fn any_failure(&self) -> Option<Diagnosis> {
        self.failures().min_by_key(|found| found.origin)
    }

    /// Why the nodes can lack something that another service would have provided outside the isolated network.
    pub fn isolation_doubt(&self) -> Option<Text> {
        let mut ended = self.with_role(Role::Other).filter(|node| matches!(node.process, Process::Exited(1..)));
        let is_of_network = |found: &Diagnosis| found.origin == Origin::Network;
        let found = ended.find_map(|node| Observations::default().of_node(node).filter(is_of_network))?;
        let doubt = both("у копии проекта нет выхода в сеть", "the project's copy has no external network");
        Some(and(doubt, "; ", &found.brief()))
    }

    /// Whether the process of this service has ended at least once.
    pub fn has_ended(&self, service: &str) -> bool {
        self.nodes.iter().any(|node| node.name == service && node.process.has_ended())
    }

    fn failures(&self) -> impl Iterator<Item = Diagnosis> {
        self.nodes.iter().filter(|node| node.process != Process::Exited(0)).filter_map(|node| {
            let found = Observations::default().of_node(node)?;
            (node.process.has_ended() || found.error().is_some_and(|error| error.times > 1)).then_some(found)
        })
    }

    /// Reads the state of each container, and the new part of its log.
    pub async fn look(&mut self) {
        for (id, service) in containers(self.engine, self.project).await.unwrap_or_default() {
            let Some(node) = self.nodes.iter_mut().find(|node| node.name == service) else { continue };
            let container = self.engine.container(&id);
            let Ok((state, restarts)) = container.state().await else { continue };
            node.update(process_of(&state, restarts));
            let mark = self.containers.get(&service).map_or(0, |known| known.1);
            let mut take = |piece: &[u8]| {
                node.log.push(piece);
                ControlFlow::Continue(())
            };
            let mark = container.logs(mark, None, &mut take).await.unwrap_or(mark);
            // Nothing shows yet that it works.
            node.symptom = Some(Text::Same(service.clone()));
            self.containers.insert(service, (id, mark));
        }
    }

    /// Whether a service has ended, and the engine starts it again.
    pub fn is_restarting(&self) -> bool {
        self.nodes.iter().any(|node| matches!(node.process, Process::Restarted(_)))
    }

    /// Whether a server of the store has ended.
    pub fn has_store_ended(&self) -> bool {
        self.with_role(Role::Store).any(|node| node.process.has_ended())
    }

    /// Whether no check can pass any more: all nodes, or all servers of the store, have ended for good.
    pub fn is_hopeless(&self) -> bool {
        let has_failed = |node: &Node| self.has_ended_for_good(node);
        [Role::Store, Role::Node]
            .iter()
            .any(|role| self.with_role(*role).count() > 0 && self.with_role(*role).all(has_failed))
    }

    /// Why the nodes or the store have ended, or the containers fail that this error of Compose names.
    pub fn diagnose(&self, error: &str) -> Option<Diagnosis> {
        let is_concerned = |node: &&Node| {
            // Compose 1 names a container by the start of its id.
            let id = self.containers.get(&node.name).and_then(|known| known.0.get(..12));
            let names = [format!("{}-{}-1", self.project, node.name), format!("\"{}\"", node.name)];
            let is_named = names.iter().map(String::as_str).chain(id).any(|name| error.contains(name));
            (is_named && node.process_failure().is_some())
                || (self.roles[&node.name] <= Role::Node && node.process.has_ended())
        };
        let nodes = Vec::from_iter(self.nodes.iter().filter(is_concerned).cloned());
        diagnose(&Observations { nodes: &nodes, ..Observations::default() })
    }

    /// The errors that have appeared since the last call, at most one for each service.
    pub fn new_errors(&mut self) -> Vec<Diagnosis> {
        let found = self.nodes.iter().filter(|node| self.roles[&node.name] != Role::Other).filter_map(|node| {
            let found = Observations::default().of_node(node).filter(|found| found.origin <= Origin::Cluster)?;
            let is_repeated =
                self.roles[&node.name] == Role::Node && found.error().is_some_and(|error| error.times > 1);
            ((node.process.has_ended() || is_repeated) && self.announced.insert(node.name.clone())).then_some(found)
        });
        found.collect()
    }

    /// Whether one of the nodes will not come back.
    pub fn has_lost_a_node(&self) -> bool {
        self.with_role(Role::Node).any(|node| self.has_ended_for_good(node))
    }

    fn has_ended_for_good(&self, node: &Node) -> bool {
        // Such a service may yet supply what a node lacks.
        let may_help = self.with_role(Role::Other).any(|node| node.process == Process::Running);
        Observations { nodes: &self.nodes, ..Observations::default() }.has_ended_for_good(node)
            && !(may_help && matches!(node.process, Process::Restarted(_)))
    }

    fn with_role(&self, role: Role) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(move |node| self.roles[&node.name] == role)
    }
}
