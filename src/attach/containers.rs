//! Finds the containers of a compose project by their labels (docker-compose 1.25 or later, docker compose).

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::path::Path;

use bollard::models::{ContainerInspectResponse, PortMap};
use bollard::query_parameters::ListContainersOptionsBuilder;
use indexmap::IndexMap;

use super::AttachError;
use labrun_engine::project::{PROJECT, REPLICA_OF, SERVICE};
use labrun_engine::{Engine, EngineError};
use labrun_lab::{Text, text};

const FOLDER: &str = "com.docker.compose.project.working_dir";
const ONE_OFF: &str = "com.docker.compose.oneoff";
const NUMBER: &str = "com.docker.compose.container-number";

/// A container.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Found {
    /// The service that it runs.
    pub service: String,
    /// The service in the files, if this is not its first container. `service` then ends with a number.
    pub replica_of: Option<String>,
    /// Its labels.
    pub labels: HashMap<String, String>,
    /// The TCP ports that its image or its service declares.
    pub exposed: Vec<u16>,
    /// Its name.
    pub container: String,
    /// Its host name.
    pub hostname: String,
    /// Its image's name.
    pub image: String,
    /// Whether it is running.
    pub running: bool,
    /// Its command and arguments.
    pub command: Vec<String>,
    /// Its working directory; empty for the root folder.
    pub working_dir: String,
    /// Its environment.
    pub environment: IndexMap<String, String>,
    /// Its published ports: (container's, host's).
    pub published: Vec<(u16, u16)>,
    /// Whether it shares the host's network.
    pub on_host: bool,
    /// Its address in the project's network.
    pub address: Option<Ipv4Addr>,
    /// Its addresses by network.
    pub addresses: BTreeMap<String, Ipv4Addr>,
    /// Its bind mounts: (path on the host, path in the container).
    pub mounts: Vec<(String, String)>,
}

/// The containers of a project, and the folder it was started from.
#[derive(Debug, Clone, Default)]
pub struct Containers {
    /// The project's name.
    pub project: String,
    /// The folder.
    pub folder: Option<String>,
    /// The containers, sorted by service name.
    pub all: Vec<Found>,
    /// The further containers of services that have several.
    pub replicas: Vec<Found>,
    /// Which of the [orders](crate::Counterparts::orders) of equal containers to take.
    pub order: usize,
    /// Whether labrun has started them for grading. A service without a container has then failed, and was not forgotten.
    pub is_copy: bool,
}

impl Containers {
    /// Each container.
    pub fn with_replicas(&self) -> impl Iterator<Item = &Found> {
        self.all.iter().chain(&self.replicas)
    }

    /// With the addresses at which a service reaches the others. A check recognises a server by the address of a session,
    /// which must then be the same with and without the proxy.
    pub fn seen_from(&self, service: Option<&str>) -> Containers {
        let mut seen = self.clone();
        let Some(viewer) = self.all.iter().find(|found| Some(&*found.service) == service) else { return seen };
        for found in &mut seen.all {
            let shared = viewer.addresses.keys().find_map(|network| found.addresses.get(network));
            found.address = shared.copied().or(found.address);
        }
        seen
    }
}

/// Lists the names and folders of all projects that have containers.
pub async fn projects(engine: &Engine) -> Result<BTreeMap<String, BTreeSet<String>>, EngineError> {
    let mut projects: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for labels in labels_of(engine, PROJECT).await? {
        let Some(project) = labels.get(PROJECT) else { continue };
        let folders = projects.entry(project.clone()).or_default();
        folders.extend(labels.get(FOLDER).cloned());
    }
    Ok(projects)
}

/// Finds the project that was started from a folder.
pub async fn project_in(engine: &Engine, dir: &Path) -> Result<String, AttachError> {
    let real = std::fs::canonicalize(dir).unwrap_or_else(|_| dir.to_owned());
    let all = projects(engine).await?;
    let here = |folder: &String| std::fs::canonicalize(folder).is_ok_and(|folder| folder == real);
    let mut found: Vec<&String> =
        all.iter().filter(|(_, folders)| folders.iter().any(here)).map(|(name, _)| name).collect();
    match found.len() {
        0 => Err(not_there(&text!("проекта compose в папке {}", "the compose project in {}", dir.display()), &all)),
        1 => Ok(found.remove(0).clone()),
        _ => {
            let projects = found.iter().map(|name| name.as_str()).collect::<Vec<_>>().join(", ");
            Err(AttachError::Several { dir: dir.to_owned(), projects })
        }
    }
}

/// Reads the containers of a project. A project without containers is an error.
pub async fn of_project(engine: &Engine, project: &str) -> Result<Containers, AttachError> {
    let mut found = Containers { project: project.to_owned(), ..Containers::default() };
    let mut listed = labels_of(engine, &format!("{PROJECT}={project}")).await?;
    listed.sort_by_key(|labels| labels.get(NUMBER).and_then(|number| number.parse::<u32>().ok()));
    for labels in listed {
        let (Some(service), Some(id)) = (labels.get(SERVICE), labels.get("")) else { continue };
        if labels.get(ONE_OFF).is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            continue;
        }
        found.folder = labels.get(FOLDER).cloned().or(found.folder);
        let inspected = engine.container(id).inspect().await?;
        let mut one = meant(service, &inspected);
        if one.running
            && let Some(owner) = network_owner(&inspected)
            && let Ok(owner) = engine.container(owner).inspect().await
        {
            let Found { published, on_host, address, addresses, .. } = meant(service, &owner);
            one = Found { published, on_host, address, addresses, ..one };
        }
        if found.all.iter().any(|other| other.service == *service) {
            one.service = format!("{service}-{}", labels.get(NUMBER).unwrap_or(id));
            one.replica_of = Some(service.clone());
        }
        if one.replica_of.is_some() { &mut found.replicas } else { &mut found.all }.push(one);
    }
    if found.all.is_empty() {
        return Err(not_there(
            &text!("проекта compose с именем {project}", "a compose project named {project}"),
            &projects(engine).await?,
        ));
    }
    found.all.sort_by(|a, b| a.service.cmp(&b.service));
    Ok(found)
}

/// The container whose network this one shares, as with `network_mode: service:NAME`.
fn network_owner(found: &ContainerInspectResponse) -> Option<&str> {
    found.host_config.as_ref()?.network_mode.as_deref()?.strip_prefix("container:")
}

fn not_there(project: &Text, known: &BTreeMap<String, BTreeSet<String>>) -> AttachError {
    let names = known.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
    let known = if names.is_empty() {
        Text::default()
    } else {
        text!("; есть контейнеры таких проектов: {names}", "; projects with containers: {names}")
    };
    AttachError::NotThere { project: project.to_owned(), known }
}

/// Returns the labels of all containers that have the given label. The empty key holds the container's id.
async fn labels_of(engine: &Engine, label: &str) -> Result<Vec<HashMap<String, String>>, EngineError> {
    let filters = HashMap::from([("label", vec![label])]);
    let options = ListContainersOptionsBuilder::new().all(true).filters(&filters).build();
    let listed = engine
        .docker()
        .list_containers(Some(options))
        .await
        .map_err(engine.failed(text!("получить список контейнеров", "list containers")))?;
    let with_id = |mut labels: HashMap<String, String>, id: String| {
        labels.insert(String::new(), id);
        labels
    };
    Ok(listed.into_iter().filter_map(|one| Some(with_id(one.labels?, one.id?))).collect())
}

fn meant(service: &str, found: &ContainerInspectResponse) -> Found {
    let config = found.config.clone().unwrap_or_default();
    let host = found.host_config.clone().unwrap_or_default();
    let network = found.network_settings.clone().unwrap_or_default();
    let networks = network.networks.into_iter().flatten();
    let addresses: BTreeMap<_, _> =
        networks.filter_map(|(name, one)| Some((name, one.ip_address?.parse().ok()?))).collect();
    let mounts =
        found.mounts.iter().flatten().filter_map(|mount| Some((mount.source.clone()?, mount.destination.clone()?)));
    let variables = config.env.iter().flatten().filter_map(|pair| pair.split_once('='));
    let labels = config.labels.unwrap_or_default();
    let exposed = config.exposed_ports.iter().flatten().filter_map(|port| port.strip_suffix("/tcp")?.parse().ok());
    Found {
        service: service.to_owned(),
        replica_of: labels.get(REPLICA_OF).cloned(),
        labels,
        exposed: exposed.collect(),
        container: found.name.clone().unwrap_or_default().trim_start_matches('/').to_owned(),
        hostname: config.hostname.unwrap_or_default(),
        image: config.image.unwrap_or_default(),
        working_dir: config.working_dir.unwrap_or_default(),
        running: found.state.as_ref().and_then(|state| state.running) == Some(true),
        command: found.path.iter().chain(found.args.iter().flatten()).cloned().collect(),
        environment: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        published: ports(network.ports.as_ref(), host.port_bindings.as_ref()),
        on_host: host.network_mode.as_deref() == Some("host"),
        address: addresses.values().next().copied(),
        addresses,
        mounts: mounts.collect(),
    }
}

/// The currently published ports. For a stopped container, the ports from its configuration.
fn ports(bound: Option<&PortMap>, asked: Option<&PortMap>) -> Vec<(u16, u16)> {
    let mut ports = BTreeMap::new();
    for map in [asked, bound].into_iter().flatten() {
        for (port, bindings) in map {
            let Some(inner) = port.strip_suffix("/tcp").and_then(|port| port.parse().ok()) else { continue };
            let hosts = bindings.iter().flatten().filter_map(|binding| binding.host_port.as_ref()?.parse().ok());
            for host in hosts.filter(|host| *host != 0) {
                ports.insert(inner, host);
            }
        }
    }
    ports.into_iter().collect()
}

impl Found {
    /// The address of a port as seen from this machine: the published port, or the container's own address if the
    /// engine is local.
    pub fn endpoint(&self, engine: &Engine, port: u16) -> Option<SocketAddr> {
        let here = IpAddr::from(Ipv4Addr::LOCALHOST);
        let machine = match engine.address().is_here() {
            true => here,
            false => (engine.address().machine(), 0).to_socket_addrs().ok()?.next()?.ip(),
        };
        if self.on_host {
            return Some((machine, port).into());
        }
        let published =
            self.published.iter().find(|(inner, _)| *inner == port).map(|(_, host)| (machine, *host).into());
        published.or_else(|| self.address.filter(|_| machine == here).map(|address| (address, port).into()))
    }

    /// Reads a file in it, even if it is not running.
    pub async fn file(&self, engine: &Engine, path: &str) -> Option<String> {
        engine.container(&self.container).file(path).await
    }
}

#[cfg(test)]
mod tests {
    use bollard::models::PortBinding;

    use super::*;

    fn map(port: &str, host: &str) -> PortMap {
        let binding = PortBinding { host_ip: Some("0.0.0.0".into()), host_port: Some(host.into()) };
        HashMap::from([(port.to_owned(), Some(vec![binding]))])
    }

    #[test]
    fn bound_ports_take_precedence_over_configured_ones() {
        assert_eq!(ports(Some(&map("5432/tcp", "49153")), Some(&map("5432/tcp", "0"))), [(5432, 49153)]);
        assert_eq!(ports(None, Some(&map("5432/tcp", "5433"))), [(5432, 5433)]);
        assert_eq!(ports(Some(&map("53/udp", "53")), None), []);
    }

    #[test]
    fn a_container_is_read_from_the_engines_data() {
        let described = serde_json::json!({
            "Name": "/pg-master", "Path": "docker-entrypoint.sh", "Args": ["patroni", "/postgres0.yml"],
            "State": {"Running": true}, "Image": "sha256:1",
            "Config": {"Hostname": "pg-master", "Image": "mine", "Env": ["PATRONI_NAME=postgresql0", "EMPTY="]},
            "HostConfig": {"NetworkMode": "lab_default", "PortBindings": {"5432/tcp": [{"HostIp": "", "HostPort": "5433"}]}},
            "NetworkSettings": {"Ports": {}, "Networks": {"lab_default": {"IPAddress": "172.18.0.3"}}},
            "Mounts": [{"Type": "bind", "Source": "/w/x.yml", "Destination": "/x.yml"}],
        });
        let found = meant("pg0", &serde_json::from_value(described).unwrap());
        assert_eq!((found.container.as_str(), found.running, found.on_host), ("pg-master", true, false));
        assert_eq!(found.command.join(" "), "docker-entrypoint.sh patroni /postgres0.yml");
        assert_eq!(found.environment["PATRONI_NAME"], "postgresql0");
        assert_eq!((found.published, found.address), (vec![(5432, 5433)], Some(Ipv4Addr::new(172, 18, 0, 3))));
        assert_eq!(found.mounts, [("/w/x.yml".to_owned(), "/x.yml".to_owned())]);
    }
}
