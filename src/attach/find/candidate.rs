//! Observes what the containers of a project run and where they listen. Their images need no programs for this.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use bollard::models::{ContainerState, ContainerStateStatusEnum};
use futures_util::future::join_all;

use super::labels::Labels;
use super::ports;
use super::wanted::Wanted;
use crate::containers::{Containers, Found};
use labrun_compose::Kind;
use labrun_compose::project::{PortDirective, Project, Service};
use labrun_deploy::{LISTENING_COMMAND, accepts_connections, listening_in};
use labrun_engine::Engine;
use labrun_lab::model::Topology;
use labrun_lab::{Text, text};

const LIMIT: Duration = Duration::from_secs(10);
/// The most ports that are tried in a container whose sockets cannot be listed.
const MOST_TRIED: usize = 64;

/// A container that can be a node.
#[derive(Debug, Clone, Default)]
pub struct Candidate {
    pub service: String,
    pub labels: Labels,
    pub state: State,
    /// The command lines of its processes, or what it was to run. They can contain passwords.
    pub commands: Vec<String>,
    pub listening: Vec<SocketAddr>,
    /// Whether `listening` has only those of the tried ports that answered.
    pub is_probed: bool,
    /// (host's, container's), as in the compose file.
    pub published: Vec<(u16, u16)>,
    /// Whether it also publishes a range, or a port whose number on the host the engine chooses.
    pub publishes_more: bool,
    /// The services in its `depends_on`.
    pub dependencies: Vec<String>,
    /// Whether another service waits for its end.
    pub is_awaited_job: bool,
    /// Whether the project builds its image.
    pub is_built: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum State {
    #[default]
    Running,
    Restarting,
    Failed,
    /// It has ended without an error, like a job that creates certificates.
    Finished,
    /// It was created but never started, for example because a dependency has failed.
    NotStarted,
    /// Only the files have it, for example because its image could not be built.
    NoContainer,
}

impl Candidate {
    /// Whether it runs, or will again.
    pub fn is_running(&self) -> bool {
        matches!(self.state, State::Running | State::Restarting)
    }

    /// Whether it has ended with an error, or certainly serves nothing.
    pub fn has_failed(&self) -> bool {
        self.state != State::Finished && self.listening.is_empty() && !self.is_probed
    }

    /// Whether it is meant to end, so that it is no server.
    pub fn is_job(&self) -> bool {
        self.is_awaited_job || (self.state == State::Finished && self.published.is_empty())
    }

    /// Whether it is a ready-made program that only works for `other`, like the cache behind an application.
    pub fn is_behind(&self, other: &Candidate) -> bool {
        !self.is_built && self.published.is_empty() && other.is_built && !other.published.is_empty()
    }

    /// Whether it runs without a port, and is not only kept alive for `docker exec`.
    pub fn may_be_running_job(&self) -> bool {
        let is_idle = self.commands.iter().any(|it| ["sleep infinity", "tail -f /dev/null"].contains(&it.as_str()));
        self.state == State::Running && self.ports().is_empty() && self.published.is_empty() && !is_idle
    }

    /// The ports that other containers can reach.
    pub fn ports(&self) -> BTreeSet<u16> {
        self.listening.iter().filter(|address| !address.ip().is_loopback()).map(SocketAddr::port).collect()
    }

    /// PostgreSQL has this process as long as it is in recovery.
    pub fn is_standby(&self) -> bool {
        self.commands.iter().any(|command| command.starts_with("postgres:") && command.contains(": startup"))
    }

    /// Its name and its state, in the current language.
    pub fn described(&self) -> Text {
        let (name, ports) = (&self.service, Vec::from_iter(self.ports().iter().map(u16::to_string)).join(", "));
        match self.state {
            State::Failed | State::Finished => text!("`{name}` не работает", "`{name}` is not running"),
            State::NotStarted | State::NoContainer => text!("`{name}` не был запущен", "`{name}` was not started"),
            State::Restarting => text!("`{name}` перезапускается", "`{name}` is restarting"),
            _ if ports.is_empty() => {
                text!("у `{name}` не найдено открытых портов", "no open port of `{name}` was found")
            }
            _ => text!("`{name}` слушает {ports}", "`{name}` listens on {ports}"),
        }
    }
}

/// The service of a container in the project's files.
pub fn declared<'p>(project: &'p Project, found: &Found) -> Option<&'p Service> {
    let name = found.replica_of.as_ref().unwrap_or(&found.service);
    project.services.iter().chain(&project.inactive).find(|service| service.name == *name)
}

/// The candidates in the order of the compose file.
pub async fn observe_all(
    engine: &Engine,
    containers: &Containers,
    project: &Project,
    lab: &Topology,
    wanted: &[Wanted],
) -> Vec<Candidate> {
    let has = |kind: &str| lab.nodes.values().any(|node| node.kind().name == kind);
    let is_of_cluster = |service: &Service| match service.kind {
        _ if wanted.iter().any(|node| node.name == service.name) || Labels::of(service).node.is_some() => false,
        Kind::Patroni => true,
        Kind::Etcd | Kind::Zookeeper => lab.dcs().is_some(),
        Kind::Haproxy => has("haproxy"),
        _ => false,
    };
    let all = containers.with_replicas().filter_map(|found| Some((found, declared(project, found)?)));
    let mut all = Vec::from_iter(all.filter(|(_, service)| !is_of_cluster(service)));
    all.sort_by_key(|(found, service)| (service.at.line, found.service.clone()));
    let looks = all.into_iter().map(|(found, service)| observe(engine, found, of_files(project, service), wanted));
    let mut candidates = join_all(Vec::from_iter(looks)).await;
    if containers.is_copy {
        for service in project.services.iter().filter(|service| service.replicas > 0 && !is_of_cluster(service)) {
            if candidates.iter().all(|it| it.service != service.name) {
                candidates.push(of_files(project, service));
            }
        }
    }
    candidates
}

/// What the files say about a service.
fn of_files(project: &Project, service: &Service) -> Candidate {
    let tcp = service.ports.iter().filter(|port| !port.is_udp);
    let entries: Vec<_> = tcp.filter(|port| port.directive == PortDirective::Ports).collect();
    let published: Vec<(u16, u16)> = entries
        .iter()
        .filter_map(|port| Some((port.host.as_ref()?.parse().ok()?, port.container.parse().ok()?)))
        .collect();
    Candidate {
        service: service.name.clone(),
        labels: Labels::of(service),
        state: State::NoContainer,
        commands: service.startup.commands.iter().map(|it| it.words.join(" ")).collect(),
        publishes_more: published.len() < entries.len(),
        published,
        dependencies: service.depends_on.iter().map(|need| need.service.clone()).collect(),
        is_awaited_job: project.awaits_end_of(&service.name),
        is_built: service.dockerfile.is_some(),
        ..Candidate::default()
    }
}

async fn observe(engine: &Engine, found: &Found, of_files: Candidate, wanted: &[Wanted]) -> Candidate {
    let mut candidate = Candidate { service: found.service.clone(), ..of_files };
    candidate.labels.node.take_if(|_| found.replica_of.is_some());
    let container = engine.container(&found.container);
    let state = container.state().await.map(|(state, _)| state).unwrap_or_default();
    candidate.state = match (state.restarting, state.running, state.exit_code) {
        (Some(true), ..) => State::Restarting,
        (_, Some(true), _) => State::Running,
        // Its exit code is 0, too.
        _ if state.status == Some(ContainerStateStatusEnum::CREATED) => State::NotStarted,
        (_, _, Some(0)) => State::Finished,
        _ => State::Failed,
    };
    let mut addresses = None;
    if candidate.state == State::Running {
        let tables = container.exec(&LISTENING_COMMAND.map(str::to_owned), &[], LIMIT).await;
        addresses = tables.ok().and_then(|ran| listening_in(&ran.stdout));
        // A container that keeps ending can do so during this look. That is no image without programs.
        let has_ended = |(now, _): (ContainerState, u32)| {
            now.running != Some(true) || now.restarting == Some(true) || now.started_at != state.started_at
        };
        if addresses.is_none() && container.state().await.is_ok_and(has_ended) {
            candidate.state = State::Restarting;
        }
    }
    if candidate.state != State::Running {
        // An entry point usually runs its arguments.
        let own = (0..found.command.len().min(2)).map(|first| found.command[first..].join(" "));
        candidate.commands = own.chain(candidate.commands).collect();
        return candidate;
    }
    match addresses {
        Some(addresses) => candidate.listening = addresses,
        None => {
            let mut ports = BTreeSet::from_iter(wanted.iter().flat_map(|node| &node.ports).flat_map(ports::numbers));
            ports.extend(candidate.labels.ports.values().filter_map(|label| label.value.parse::<u16>().ok()));
            ports.extend(candidate.published.iter().map(|(_, own)| own).chain(&found.exposed).take(MOST_TRIED));
            (candidate.listening, candidate.is_probed) = (answering(engine, found, ports).await, true);
        }
    }
    // After the ports: the process of a port is then certainly in the list.
    candidate.commands = container.commands().await.unwrap_or_default();
    candidate
}

async fn answering(engine: &Engine, found: &Found, ports: BTreeSet<u16>) -> Vec<SocketAddr> {
    let tried = ports.into_iter().map(|port| async move {
        accepts_connections(found.endpoint(engine, port)?).await.then(|| SocketAddr::from(([0; 4], port)))
    });
    join_all(tried).await.into_iter().flatten().collect()
}
