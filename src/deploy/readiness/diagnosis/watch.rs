//! Compares the processes and logs of a deployment's nodes with what the servers answer.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use labrun_diagnosis::{Diagnosis, Layer, Node, Observations, Origin, Process, diagnose};
use labrun_observe::{ClusterView, Observer};
use labrun_topology::{Service, Timing};
use serde_json::Value;

use super::cause::{Findings, apart, lost_majority, same_name, without_agents};
use super::proxy::ProxyConfig;
use super::stability::Stability;
use super::symptoms::{Symptom, symptom, unapplied_wal};
use crate::nodes::probe;
use crate::nodes::watch::NodeWatch;
use crate::{Backend, BackendKind, Deployment};

/// The time between two observations.
const LOOK_EVERY: Duration = Duration::from_secs(2);
/// How long the other nodes must log nothing new after one has failed for good.
const QUIET: Duration = Duration::from_secs(10);
/// PostgreSQL's states in which a node works on something that can take long.
const BUSY: [&str; 8] = [
    "unreachable",
    "initializing new cluster",
    "running custom bootstrap script",
    "starting after custom bootstrap",
    "creating replica",
    "starting",
    "restarting",
    "stopping",
];

/// What a failed step has to do with, besides the cluster and the services.
#[derive(Debug, Clone, Default)]
pub struct Concern {
    /// The node that it asked.
    pub node: Option<String>,
    /// Whether it needs HAProxy or PgBouncer.
    pub uses_proxy: bool,
    /// Whether labrun has injected a fault before.
    pub follows_fault: bool,
    /// The nodes with a fault that is in effect.
    pub faulted: Vec<String>,
}

/// What a step waits for.
#[derive(Debug, Clone)]
pub enum Awaited {
    /// A state that a cluster without faults reaches by itself, or never.
    Cluster {
        /// Whether it was just started, so that an error that cannot go away ends the wait, too.
        is_new: bool,
    },
    /// The roles of nodes that were just started.
    Roles,
    /// A new primary, while these nodes are down.
    Failover(Vec<String>),
}

/// What has been seen of a deployment so far.
pub struct Watch<'a> {
    deployment: &'a Deployment,
    backend: &'a dyn Backend,
    observers: Vec<Observer>,
    views: Vec<ClusterView>,
    nodes: NodeWatch<'a>,
    /// The number of each node's messages before the current check.
    earlier_messages: BTreeMap<String, u64>,
}

impl<'a> Watch<'a> {
    /// Nothing is observed yet.
    pub fn new(backend: &'a dyn Backend) -> Self {
        let (deployment, nodes) = (backend.deployment(), NodeWatch::of_backend(backend));
        Self {
            deployment,
            backend,
            observers: deployment.observers(),
            views: Vec::new(),
            nodes,
            earlier_messages: BTreeMap::new(),
        }
    }

    /// Notes where the logs end, because an error belongs to the check that has caused it.
    pub async fn begin_check(&mut self) {
        self.nodes.look().await;
        self.earlier_messages = self.nodes.nodes.iter().map(|node| (node.name.clone(), node.log.messages())).collect();
    }

    /// The same before a fault.
    pub async fn begin_fault(&mut self) {
        self.nodes.look().await;
        self.nodes.nodes.iter_mut().for_each(|node| node.messages_before_fault = node.log.messages());
    }

    /// Looks once more, and explains why a step or a start has failed.
    pub async fn diagnose(&mut self, concern: &Concern) -> Option<Diagnosis> {
        self.look(concern).await;
        let mut reported = self.reported(concern).filter(|_| !concern.follows_fault);
        if let (None, Some(node)) = (&reported, &concern.node) {
            reported = unapplied_wal(self.deployment, node).await;
        }
        let found = diagnose(&Observations { reported, ..self.seen(concern) });
        // The errors of nodes that still run are then only consequences.
        let store = self.lost_store(concern).filter(|_| found.as_ref().is_none_or(|it| it.ending.is_none()));
        let found = store.or(found);
        // Without an error, a node that runs adds nothing to what the step itself has seen.
        let is_stuck =
            |name: &String| !concern.follows_fault && self.nodes.of_layer(Layer::Member).any(|it| it.name == *name);
        self.masked(
            found.filter(|it| it.origin != Origin::Unknown || it.ending.is_some() || it.node.iter().any(is_stuck)),
        )
    }

    /// A store that does not answer after faults have taken its majority, although nodes without a fault need it.
    fn lost_store(&self, concern: &Concern) -> Option<Diagnosis> {
        let is_down = |name: &&str| {
            let mut faulted = self.nodes.nodes.iter().filter(|node| concern.faulted.contains(&node.name));
            faulted.any(|node| node.name == *name && matches!(node.process, Process::Stopped | Process::Exited(_)))
        };
        let is_needed = |view: &ClusterView| view.members.iter().any(|it| !concern.faulted.contains(&it.node));
        let clusters = self.deployment.clusters().into_iter().zip(&self.views);
        clusters.filter(|(_, view)| !view.dcs_seen && is_needed(view)).find_map(|(scope, _)| {
            let servers = self.deployment.store_of(scope);
            let down = Vec::from_iter(servers.iter().map(|server| server.name.as_str()).filter(is_down));
            lost_majority(self.deployment.dcs(), &down, servers.len())
        })
    }

    /// Returns when waiting longer is useless, with the cause if one was seen.
    pub async fn until_useless(&mut self, awaited: &Awaited) -> Option<Diagnosis> {
        let concern = match awaited {
            // labrun cannot see whether a service is still making progress.
            Awaited::Cluster { .. } if !self.deployment.has_postgres() => return std::future::pending().await,
            Awaited::Cluster { .. } | Awaited::Roles => Concern { uses_proxy: true, ..Concern::default() },
            Awaited::Failover(down) => Concern { follows_fault: true, faulted: down.clone(), ..Concern::default() },
        };
        self.nodes.begin_wait();
        let (mut stability, mut last) = (Stability::default(), Instant::now());
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            self.look(&concern).await;
            let of_logs =
                self.nodes.nodes.iter().map(|node| format!("{} {}", node.name, node.log.different_messages()));
            let signs = Vec::from_iter(self.views.iter().flat_map(signs).chain(of_logs));
            let is_busy = matches!(awaited, Awaited::Cluster { .. }) && self.is_busy().await;
            let unchanged = stability.add(signs, last.elapsed(), is_busy);
            last = Instant::now();
            let is_useless = match awaited {
                Awaited::Cluster { is_new } => {
                    unchanged >= enough(self.deployment.timing())
                        || (*is_new && !has_other_services(self.deployment) && self.nodes.is_hopeless())
                }
                Awaited::Roles => {
                    let has_ended = self.nodes.nodes.iter().any(|it| self.nodes.seen().has_ended_for_good(it));
                    (unchanged >= QUIET && has_ended) || (unchanged >= QUIET / 2 && self.is_refused_at_each_start())
                }
                Awaited::Failover(_) => self.cannot_fail_over(&concern),
            };
            if is_useless {
                return self.masked(self.cause(&concern));
            }
        }
    }

    /// The cause in the lab or the project, if the last look shows one.
    fn cause(&self, concern: &Concern) -> Option<Diagnosis> {
        let logged = diagnose(&self.seen(concern)).filter(|found| found.origin < Origin::Machine);
        match self.deployment.is_plain() {
            _ if concern.follows_fault => logged,
            true => logged.or_else(|| self.views.iter().find_map(without_agents)),
            false => self.reported(concern).or(logged),
        }
    }

    /// Whether a node keeps ending with the same answer of another one, and no further service can change that answer.
    fn is_refused_at_each_start(&self) -> bool {
        let is_refused = |node: &Node| {
            let found = self.nodes.seen().of_node(node).filter(|found| found.origin == Origin::Cluster);
            matches!(node.process, Process::Restarted(4..))
                && found.is_some_and(|it| it.error().is_some_and(|error| error.times >= 4))
        };
        let is_node = |name: &String| {
            let mut nodes = self.deployment.plan.nodes.iter();
            nodes.any(|node| node.compose_service.as_ref().unwrap_or(&node.name) == name)
        };
        let has_only_nodes = |file: Value| file["services"].as_object().is_none_or(|all| all.keys().all(is_node));
        self.nodes.nodes.iter().any(is_refused) && yaml_files(self.deployment).all(has_only_nodes)
    }

    /// Whether the store works and the old lease is gone, but each remaining member keeps repeating a new error.
    fn cannot_fail_over(&self, concern: &Concern) -> bool {
        let is_free = |view: &ClusterView| view.dcs_seen && view.leader.iter().all(|it| !concern.faulted.contains(it));
        let remaining =
            Vec::from_iter(self.nodes.of_layer(Layer::Member).filter(|it| !concern.faulted.contains(&it.name)));
        let is_failing = |node: &&Node| self.nodes.lasting_error(&self.seen(concern), node) == Some(Origin::Cluster);
        self.views.iter().all(is_free) && !remaining.is_empty() && remaining.iter().all(is_failing)
    }

    fn masked(&self, mut found: Option<Diagnosis>) -> Option<Diagnosis> {
        found.as_mut()?.mask(&|text| *text = self.deployment.plan.masked(text));
        found
    }

    fn seen(&self, concern: &Concern) -> Observations<'_> {
        Observations {
            follows_fault: concern.follows_fault,
            is_during_fault: !concern.faulted.is_empty(),
            ..self.nodes.seen()
        }
    }

    async fn look(&mut self, concern: &Concern) {
        let observers = self.observers.iter().filter(|_| self.deployment.has_postgres());
        self.views = join_all(Vec::from_iter(observers.map(Observer::look))).await;
        self.nodes.look().await;
        for node in &mut self.nodes.nodes {
            (node.symptom, node.earlier_messages) = match symptom(self.backend, node, &self.views, concern).await {
                Some(Symptom::Suspected(text)) => {
                    (Some(text), self.earlier_messages.get(&node.name).copied().unwrap_or(0))
                }
                Some(Symptom::Broken(text)) => (Some(text), 0),
                None => (None, 0),
            };
        }
    }

    /// Whether a node works on something. One that repeats an error only tries again, unless it waits for a slow peer.
    async fn is_busy(&self) -> bool {
        let has_leader = self.views.iter().all(|view| view.leader.is_some());
        for node in &self.nodes.nodes {
            let Some(deployed) = self.deployment.node(&node.name) else { continue };
            let is_down = matches!(node.process, Process::Stopped | Process::Exited(_) | Process::OutOfMemory);
            if is_down
                || self
                    .nodes
                    .lasting_error(&self.nodes.seen(), node)
                    .is_some_and(|it| it <= Origin::Cluster || has_leader || node.process.has_ended())
            {
                continue;
            }
            let is_busy = match &deployed.service {
                Service::Postgres { .. } if !deployed.service.is_plain() => {
                    let member = self.views.iter().find_map(|view| view.member(&node.name));
                    member.is_none_or(|member| BUSY.contains(&member.state.as_str()))
                }
                _ => probe::unready_reason(self.backend, deployed).await.is_some(),
            };
            if is_busy {
                return true;
            }
        }
        false
    }

    /// The cause that the state of the cluster and its settings show.
    fn reported(&self, concern: &Concern) -> Option<Diagnosis> {
        let deployment = Some(self.deployment).filter(|deployment| !deployment.is_plain())?;
        // The nodes of an attached cluster can have other names in its files.
        let servers = deployment.dcs_nodes().filter(|_| deployment.kind() != BackendKind::Attached);
        let servers = Vec::from_iter(servers.map(|node| node.name.clone()));
        let started = self.nodes.nodes.iter().filter(|node| node.process != Process::Stopped);
        let started = &started.map(|node| node.name.clone()).collect();
        let (settings, dcs) = (&settings(deployment), (deployment.dcs(), servers.as_slice()));
        let mut members = deployment.nodes.iter().filter_map(|node| node.service.member());
        let mut names = std::collections::BTreeSet::new();
        if members.any(|name| !names.insert(name))
            && let Some(found) = same_name(&Vec::from_iter(yaml_files(deployment)))
        {
            return Some(found);
        }
        let proxy = concern
            .uses_proxy
            .then(|| ProxyConfig::of(deployment).or_else(|| ProxyConfig::of_project(deployment)).unwrap_or_default());
        let apart = apart(&self.views, settings);
        // HAProxy's checks pass on both, so it would be blamed.
        let proxy_view = self.views.first().and_then(|view| view.proxy.as_ref());
        let mut primaries = self.views.iter().flat_map(|view| &view.members).filter(|member| member.primary);
        if apart.is_some() && proxy_view.is_some_and(|proxy| primaries.all(|member| proxy.up.contains(&member.node))) {
            return apart;
        }
        let cause = |view| Findings { view, settings, started, dcs, proxy: proxy.as_ref() }.cause();
        self.views.iter().find_map(cause).or(apart.filter(|_| concern.node.is_none()))
    }
}

/// How long a cluster must not change. By then, a stale lease has expired, each agent has tried again, and HAProxy has
/// marked its servers.
fn enough(timing: &Timing) -> Duration {
    // Without agents, a standby tries again every five seconds.
    let agents = if timing.has_agents() { 2 * timing.loop_wait_ms + 5_000 } else { 12_000 };
    let proxy = u64::from(timing.fall + timing.rise) * timing.inter_ms + 5_000;
    Duration::from_millis(timing.ttl_ms.max(agents).max(proxy))
}

/// The state of the cluster as texts that change only when something happens.
fn signs(view: &ClusterView) -> Vec<String> {
    let leader = format!("leader {:?}, sync {:?}", view.leader, view.sync_standbys);
    let members = view.members.iter().map(|member| {
        let timeline = member.timeline.unwrap_or_default();
        format!("{} {} {} {} {timeline}", member.node, member.role, member.state, member.primary)
    });
    let servers = view.proxy.iter().flat_map(|proxy| &proxy.servers);
    let servers = servers.map(|server| format!("server {} {} {}", server.name, server.status, server.check()));
    std::iter::once(leader).chain(members).chain(servers).collect()
}

fn yaml_files(deployment: &Deployment) -> impl Iterator<Item = Value> {
    let files =
        deployment.plan.project.iter().filter(|file| file.path.ends_with(".yml") || file.path.ends_with(".yaml"));
    files.filter_map(|file| labrun_lab::yaml::of_patroni(&file.content).ok())
}

/// Whether the project has services that are not observed. One of them may yet supply what a node lacks.
fn has_other_services(deployment: &Deployment) -> bool {
    let is_other = |name: &String| deployment.node(name).is_none();
    yaml_files(deployment).any(|file| file["services"].as_object().is_some_and(|all| all.keys().any(is_other)))
}

/// The Patroni settings of each PostgreSQL node.
pub(super) fn settings(deployment: &Deployment) -> BTreeMap<String, Value> {
    let of_node = |settings: Value| {
        let node = deployment.node_of_member(settings.get("name")?.as_str()?)?;
        Some((node.name.clone(), settings))
    };
    yaml_files(deployment).filter_map(of_node).collect()
}
