//! The real environment: the servers of a deployment, and the backend that runs them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use hyper::Method;
use serde_json::Value;

use super::homework::Homework;
use super::{Dial, OwnConnections, Session, World, entries};
use crate::roles::ServiceRoles;
use labrun_deploy::trial::Trial;
use labrun_deploy::{
    Awaited, Backend, Concern, DeployError, Deployment, GiveUp, LogPart, LogSink, NetworkRule, NodeLocation,
    NodeStatus, ProcessGroup, ProcessSignal, Processes, ProgramEnd, Watch, disk,
};
use labrun_diagnosis::{Diagnosis, Listening};
use labrun_lab::model::{FaultKind, Operation, Text};
use labrun_lab::pooler::CONSOLE;
use labrun_lab::text;
use labrun_observe::dcs::server;
use labrun_observe::http;
use labrun_observe::http::Answer;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::sql::{CONSOLE_DATABASE, GivenUp, Login, Remarks};
use labrun_observe::{ClusterView, DcsKey, ObserveError, Observer, ProxyView, Room, Sql, SqlError, SqlOutput, haproxy};
use labrun_topology::Credentials;

/// A deployment and its backend.
pub struct Live<'a> {
    deployment: &'a Deployment,
    backend: &'a dyn Backend,
    /// An observer of each cluster, by its scope; the first one first.
    observers: Vec<(&'a str, Observer)>,
    dial: Arc<Sessions>,
    disk: Option<&'a disk::Watch<'a>>,
    nodes: tokio::sync::Mutex<Watch<'a>>,
    roles: ServiceRoles,
    homework: Option<Homework>,
    /// The nodes that this run has stopped or killed at some time.
    ended: Mutex<BTreeSet<String>>,
}

impl<'a> Live<'a> {
    /// The environment of the backend's deployment.
    pub fn new(backend: &'a dyn Backend) -> Live<'a> {
        let deployment = backend.deployment();
        let dial = Arc::new(Sessions::new(deployment));
        let observers = deployment.clusters().into_iter().zip(deployment.observers()).collect();
        let roles = ServiceRoles::new(deployment, None);
        Live {
            deployment,
            backend,
            observers,
            roles,
            dial,
            disk: None,
            homework: None,
            nodes: Watch::new(backend).into(),
            ended: Mutex::default(),
        }
    }

    /// The same, with its disks monitored.
    pub fn watched(self, disk: &'a disk::Watch<'a>) -> Live<'a> {
        Live { disk: Some(disk), ..self }
    }

    /// The same, with the roles that a watcher samples.
    pub fn sharing(self, roles: &ServiceRoles) -> Live<'a> {
        Live { roles: roles.clone(), ..self }
    }

    /// The same, for a lab that can run a student's SQL files.
    pub fn with_homework(self, homework: Homework) -> Live<'a> {
        Live { homework: Some(homework), ..self }
    }

    /// The observer of the cluster with this scope, or of the first one.
    fn observer(&self, scope: &str) -> Option<&Observer> {
        let own = self.observers.iter().find(|(known, _)| *known == scope).or(self.observers.first());
        own.map(|(_, observer)| observer)
    }

    /// The containers that this run has stopped, and that the engine still reports as stopped.
    async fn stopped_containers(&self) -> Vec<String> {
        let (mut stopped, ended) = (Vec::new(), self.ended.lock().unwrap_or_else(PoisonError::into_inner).clone());
        for node in ended.iter().filter_map(|name| self.deployment.node(name)) {
            let is_container = matches!(node.location, NodeLocation::Container(_));
            if is_container && matches!(self.backend.status(&node.name).await, Ok(NodeStatus::Stopped)) {
                stopped.push(node.name.clone());
            }
        }
        stopped
    }

    fn note_end(&self, node: &str) {
        self.ended.lock().unwrap_or_else(PoisonError::into_inner).insert(node.to_owned());
    }

    fn side(&self, node: &str) -> Result<SocketAddr, ObserveError> {
        let side = self.deployment.node(node).and_then(|node| node.side);
        side.ok_or_else(|| ObserveError::Unreachable {
            what: node.into(),
            why: labrun_lab::text!("у него нет порта HTTP", "it has no HTTP port"),
        })
    }
}

#[async_trait]
impl World for Live<'_> {
    fn deployment(&self) -> &Deployment {
        self.deployment
    }

    fn dial(&self) -> Arc<dyn Dial> {
        Arc::clone(&self.dial) as Arc<dyn Dial>
    }

    async fn cluster(&self) -> ClusterView {
        self.cluster_of(&self.deployment.plan.scope).await
    }

    async fn cluster_of(&self, scope: &str) -> ClusterView {
        match self.observer(scope) {
            Some(observer) => observer.look_without(&self.stopped_containers().await).await,
            None => ClusterView::default(),
        }
    }

    fn homework(&self) -> Option<&Homework> {
        self.homework.as_ref()
    }

    fn service_roles(&self) -> ServiceRoles {
        self.roles.clone()
    }

    async fn statistics(&self, node: &str) -> Result<ProxyView, ObserveError> {
        let page = self.side(node).map_err(|_| ObserveError::Unreachable {
            what: labrun_lab::text!("статистика {node}", "the statistics page of {node}"),
            why: labrun_lab::text!("она не настроена (`stats uri`)", "it is not configured (`stats uri`)"),
        })?;
        haproxy::statistics(page, &self.deployment.statistics_page(), QUESTION_LIMIT).await
    }

    async fn http(&self, node: &str, path: &str) -> Result<Answer, ObserveError> {
        http::get(self.side(node)?, path, QUESTION_LIMIT).await
    }

    async fn operate(
        &self,
        node: &str,
        operation: Operation,
        body: &Value,
        limit: Duration,
    ) -> Result<Answer, ObserveError> {
        let (method, path) = operation.call();
        let method = if method == "PATCH" { Method::PATCH } else { Method::POST };
        let login = self.deployment.credentials().rest.as_ref().map(|(user, word)| (user.as_str(), word.as_str()));
        http::send(method, self.side(node)?, path, login, body.to_string(), limit).await
    }

    async fn dcs(&self, scope: &str, key: &str) -> Result<(Option<DcsKey>, Vec<String>), ObserveError> {
        match self.observer(scope) {
            Some(observer) => observer.dcs().read(key).await,
            None => Ok((None, Vec::new())),
        }
    }

    async fn delete_key(&self, scope: &str, key: &str) -> Result<(), ObserveError> {
        self.deployment.dcs_reader_of(scope, QUESTION_LIMIT).delete(key).await
    }

    async fn read_config(&self, node: &str, file: &str) -> Result<String, DeployError> {
        self.backend.read_config(node, file).await
    }

    async fn write_config(&self, node: &str, file: &str, text: &str) -> Result<(), DeployError> {
        self.backend.write_config(node, file, text).await
    }

    async fn exec(&self, node: &str, argv: &[String], give_up: GiveUp<'_>) -> Result<ProgramEnd, DeployError> {
        self.backend.exec_until(node, argv, give_up).await
    }

    async fn logs(&self, node: &str, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError> {
        self.backend.logs(node, part, take).await
    }

    async fn status(&self, node: &str) -> Result<NodeStatus, DeployError> {
        self.backend.status(node).await
    }

    async fn stop(&self, node: &str) -> Result<(), DeployError> {
        self.note_end(node);
        self.backend.stop(node).await
    }

    async fn kill(&self, node: &str) -> Result<(), DeployError> {
        self.note_end(node);
        self.backend.kill(node).await
    }

    async fn start(&self, node: &str) -> Result<(), DeployError> {
        self.backend.start(node).await
    }

    async fn down_and_up(&self) -> Result<Option<Text>, DeployError> {
        self.backend.down_and_up().await
    }

    async fn recreate(&self, node: &str) -> Result<(), DeployError> {
        self.backend.recreate(node).await
    }

    async fn container_facts(&self, node: &str) -> Result<labrun_deploy::ContainerFacts, DeployError> {
        self.backend.container_facts(node).await
    }

    fn lacks(&self, kind: FaultKind) -> Option<Text> {
        self.backend.lacks(kind)
    }

    async fn processes(&self, node: &str, group: ProcessGroup) -> Result<Processes, DeployError> {
        self.backend.processes(node, group).await
    }

    async fn signal_processes(
        &self,
        node: &str,
        group: ProcessGroup,
        signal: ProcessSignal,
    ) -> Result<(), DeployError> {
        self.backend.signal_processes(node, group, signal).await
    }

    async fn set_network_rules(&self, rules: &[NetworkRule]) -> Result<Vec<NetworkRule>, DeployError> {
        self.backend.set_network_rules(rules).await
    }

    async fn network_rules(&self) -> Result<Vec<NetworkRule>, DeployError> {
        self.backend.network_rules().await
    }

    async fn trial(&self) -> Result<Box<dyn Trial>, Text> {
        self.backend.trial().await
    }

    async fn full_disk(&self) -> Option<Text> {
        Some(self.disk?.look().await?.text())
    }

    async fn settled(&self, awaited: &Awaited) -> Option<Text> {
        self.nodes.lock().await.until_useless(awaited).await.map(|found| found.brief())
    }

    async fn begin_check(&self) {
        self.nodes.lock().await.begin_check().await;
    }

    async fn begin_fault(&self) {
        self.nodes.lock().await.begin_fault().await;
    }

    async fn diagnose(&self, concern: &Concern) -> Option<Diagnosis> {
        self.nodes.lock().await.diagnose(concern).await
    }

    async fn listening(&self, node: &str) -> Option<Listening> {
        labrun_deploy::listening(self.backend, node).await
    }

    async fn dcs_role(&self, node: &str) -> Option<String> {
        let address = self.deployment.node(node)?.main;
        server::state(self.deployment.dcs(), address, QUESTION_LIMIT).await.ok()?.role
    }
}

/// Opens sessions with the servers, by default as the superuser.
pub struct Sessions {
    /// The address of each node and of its entry points, and the database if it is not that of the credentials.
    addresses: BTreeMap<String, (SocketAddr, Option<&'static str>)>,
    entries: BTreeMap<String, entries::Host>,
    credentials: Credentials,
    own: Mutex<OwnConnections>,
}

impl Sessions {
    /// For the nodes of `deployment`.
    pub fn new(deployment: &Deployment) -> Sessions {
        let addresses = deployment.nodes.iter().flat_map(|node| {
            let points = node.entry_points.iter().map(|(name, address)| (name.as_str(), (*address, None)));
            let points = points.chain(node.console().map(|address| (CONSOLE, (address, Some(CONSOLE_DATABASE)))));
            let points = points.map(|(name, at)| (format!("{}:{name}", node.name), at));
            points.chain([(node.name.clone(), (node.main, None))])
        });
        let entries = entries::hosts(deployment).into_iter().collect();
        Sessions {
            addresses: addresses.collect(),
            entries,
            credentials: deployment.credentials().clone(),
            own: Mutex::default(),
        }
    }

    fn own(&self) -> std::sync::MutexGuard<'_, OwnConnections> {
        self.own.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[async_trait]
impl Dial for Sessions {
    async fn open(&self, node: &str, limit: Duration) -> Result<Box<dyn Session>, SqlError> {
        self.open_as(node, &Login::default(), limit).await
    }

    async fn open_as(&self, node: &str, login: &Login, limit: Duration) -> Result<Box<dyn Session>, SqlError> {
        let name = node.split_once(':').map_or(node, |(name, _)| name);
        *self.own().attempts.entry(name.to_owned()).or_default() += 1;
        let session = self.connect(node, login, limit).await?;
        self.own().sessions += 1;
        Ok(session)
    }

    fn own_connections(&self) -> OwnConnections {
        self.own().clone()
    }
}

impl Sessions {
    async fn connect(&self, node: &str, login: &Login, limit: Duration) -> Result<Box<dyn Session>, SqlError> {
        let credentials = login.applied_to(&self.credentials);
        if let Some(host) = self.entries.get(node) {
            return Ok(Box::new(host.open(&credentials, limit).await?));
        }
        let unknown = SocketAddr::from(([0, 0, 0, 0], 0));
        let (address, database) = self.addresses.get(node).copied().ok_or_else(|| SqlError::Broken {
            address: unknown,
            why: text!("узла `{node}` нет", "there is no node `{node}`"),
        })?;
        Ok(Box::new(match database {
            Some(database) => Sql::connect_to((address, database), &credentials, limit).await?,
            None => Sql::connect(address, &credentials, limit).await?,
        }))
    }
}

#[async_trait]
impl Session for Sql {
    async fn run_within(&self, statements: &str, room: Room) -> Result<SqlOutput, SqlError> {
        Sql::run_within(self, statements, room).await
    }

    async fn run_until(
        &self,
        statements: &str,
        room: Room,
        give_up: GiveUp<'_>,
    ) -> Result<Result<SqlOutput, SqlError>, GivenUp> {
        Sql::run_until(self, statements, room, give_up).await
    }

    fn offer_copy_data(&self, data: Option<&str>) {
        Sql::offer_copy_data(self, data);
    }

    fn remarks(&self) -> Remarks {
        Sql::remarks(self)
    }

    async fn pid(&self) -> Option<i32> {
        Sql::pid(self).await
    }
}
