//! Describes a lab's services and plain PostgreSQL nodes as they are in an attached cluster.

use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroU16;

use indexmap::IndexMap;

use super::cluster::{Cluster, Member};
use super::compose::NOWHERE;
use super::containers::{Containers, Found};
use super::{AttachError, Counterpart, find, plain};
use labrun_compose::kind::last_part;
use labrun_compose::project;
use labrun_engine::Engine;
use labrun_lab::Loaded;
use labrun_lab::kinds::postgres::{PostgresNode, PostgresUser};
use labrun_lab::kinds::service::{KIND, Scalar, ServiceNode};
use labrun_lab::kinds::{Probe, Site};
use labrun_lab::model::{AgentKind, Node, Topology};
use labrun_lab::text;
use labrun_topology::{ContainerPlan, Service};

/// A service with its ports: the number at the node, and the address as seen from this machine.
pub fn member(name: &str, program: String, ports: &IndexMap<String, (u16, SocketAddr)>) -> Member {
    let numbers = ports.iter().map(|(name, (number, _))| (name.clone(), *number)).collect();
    Member {
        name: name.to_owned(),
        service: Service::Generic { kind: KIND.name.to_owned(), program, ports: numbers },
        main: ports.first().map_or(NOWHERE, |(_, (_, address))| *address),
        side: None,
        other_ports: ports.iter().skip(1).map(|(name, (_, address))| (name.clone(), *address)).collect(),
        address: None,
        published: Vec::new(),
        container: None,
        settings: None,
    }
}

/// Adds the nodes that were found in a project, and the lab's clients, which have no containers yet.
pub async fn add_all(
    cluster: &mut Cluster,
    engine: &Engine,
    containers: &Containers,
    project: &project::Project,
    lab: &Topology,
) -> Result<(), AttachError> {
    let (all, mut servers) = (&cluster.counterparts.nodes, Vec::new());
    let of_cluster = Vec::from_iter(cluster.topology.nodes.keys().cloned());
    for wanted in all {
        let found = containers.with_replicas().find(|found| found.service == wanted.service);
        let Some((found, service)) = found.and_then(|it| Some((it, find::declared(project, it)?))) else { continue };
        let mut member = in_container(wanted, service, found, |port| found.endpoint(engine, port))?;
        let needs = service.depends_on.iter().filter_map(|need| {
            let found = all.iter().find(|other| other.service == need.service).map(|other| &other.node);
            found.or(of_cluster.iter().find(|name| **name == need.service)).cloned()
        });
        let described = match lab.nodes.get(&wanted.node) {
            Some(Node::Postgres(server)) => {
                member = plain::member(member);
                servers.push((member.clone(), found));
                let cluster = server.cluster.clone();
                Node::Postgres(PostgresNode { needs: needs.collect(), cluster, ..Default::default() })
            }
            _ => node(&member, needs.collect()),
        };
        cluster.topology.nodes.insert(wanted.node.clone(), described);
        cluster.nodes.push(member);
    }
    for (name, _) in lab.service_nodes().filter(|(_, node)| node.client) {
        let node = ServiceNode { client: true, ..ServiceNode::default() };
        cluster.topology.nodes.insert(name.to_owned(), Node::Service(Box::new(node)));
        cluster.nodes.push(member(name, name.to_owned(), &IndexMap::new()));
    }
    if let Some((_, first)) = lab.postgres_nodes().next().filter(|_| lab.is_plain()) {
        cluster.scope = first.plain_cluster().to_owned();
        cluster.credentials = plain::login(engine, &servers, cluster.credentials.clone()).await?;
        let defaults = &mut cluster.topology.defaults.postgres;
        defaults.agent = AgentKind::None;
        // The topology is stored with each run, so it does not get the password.
        let username = cluster.credentials.superuser.clone();
        defaults.superuser = Some(PostgresUser { username, password: String::new() });
    }
    Ok(())
}

/// The lab's node `wanted` in a container. `endpoint` returns the address of a port of the container.
fn in_container(
    wanted: &Counterpart,
    service: &project::Service,
    found: &Found,
    endpoint: impl Fn(u16) -> Option<SocketAddr>,
) -> Result<Member, AttachError> {
    let mut ports = IndexMap::new();
    for (name, &port) in &wanted.ports {
        // The checks that do not need a stopped service can still run.
        let address = endpoint(port).or((found.address.is_none() && !found.on_host).then_some(NOWHERE));
        let unreachable = || AttachError::NoWay { node: service.name.clone(), port, what: text!("`{name}`") };
        ports.insert(name.clone(), (port, address.ok_or_else(unreachable)?));
    }
    // The name of an image that the project builds says nothing about its program.
    let image = service.image.as_deref().filter(|_| service.build.is_none());
    let mut member = member(&wanted.node, image.map_or_else(|| service.name.clone(), last_part), &ports);
    if let Some(address) = found.address.filter(|_| ports.is_empty()) {
        member.main = (address, 0).into();
    }
    let published = found.published.iter().map(|(inner, host)| (*host, *inner)).collect();
    let (volumes, files, agent, command, health, entrypoint, init) = Default::default();
    member.settings = Some(ContainerPlan {
        aliases: Vec::new(),
        image: found.image.clone(),
        environment: found.environment.iter().map(|(name, value)| format!("{name}={value}")).collect(),
        working_dir: Some(if found.working_dir.is_empty() { "/".to_owned() } else { found.working_dir.clone() }),
        volumes,
        files,
        agent,
        command,
        health,
        entrypoint,
        init,
        user: None,
    });
    Ok(Member { address: found.address, published, container: Some(found.container.clone()), ..member })
}

/// A service as a node of a lab. It has only what is known about the cluster, and not the lab's program and files.
pub fn node(member: &Member, needs: Vec<String>) -> Node {
    let ports = member.service.named_ports().into_iter();
    let ports = ports.filter_map(|(name, number)| Some((name.to_owned(), NonZeroU16::new(number)?))).collect();
    Node::Service(Box::new(ServiceNode { needs, ports, ..ServiceNode::default() }))
}

/// The secrets to hide: those of the lab and the project, and those in the variables that its services have in the cluster.
pub fn secrets(loaded: &Loaded, members: &[Member], of_project: &[String]) -> Vec<String> {
    let mut both = loaded.clone();
    for member in members {
        let Some(Node::Service(node)) = both.lab.file.topology.nodes.get_mut(&member.name) else { continue };
        let variables = member.settings.iter().flat_map(|it| &it.environment).filter_map(|pair| pair.split_once('='));
        let variables = variables.filter(|(_, value)| !labrun_lab::expr::is_template(value));
        node.environment.extend(variables.map(|(name, value)| (name.to_owned(), Scalar::Text(value.to_owned()))));
    }
    labrun_topology::secrets::of_lab(&both, of_project)
}

/// How the lab sees that a service has started, unless that depends on the lab's own program or files.
pub fn probe(loaded: &Loaded, name: &str) -> Option<Probe> {
    let (_, node) = loaded.lab.file.topology.service_nodes().find(|(node, _)| *node == name)?;
    let site = Site::new(&loaded.lab.file, &loaded.library, Ipv4Addr::LOCALHOST);
    let probe = labrun_lab::kinds::NodeKind::ready(node, &site, name, None).ok()?;
    probe.filter(|probe| matches!(probe, Probe::Http { .. } | Probe::Tcp(_)))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labrun_compose::Submission;
    use labrun_lab::diagnostic::File;

    use super::*;

    fn web(address: Option<Ipv4Addr>, is_reachable: bool) -> Result<Member, AttachError> {
        let compose = "services:\n  web: {image: 'library/caddy:2', ports: ['18080:80']}\n";
        let project = Submission::of(&[Arc::new(File::new("compose.yaml", compose))]).project;
        let ports = [("http".to_owned(), 80), ("admin".to_owned(), 2019)].into();
        let wanted = Counterpart { node: "web".into(), service: "web".into(), ports, is_listening: true };
        let environment = [("ADMIN_PASSWORD".to_owned(), "the-students-own".to_owned())].into();
        let found = Found { address, environment, ..Found::default() };
        let endpoint = |port| address.filter(|_| is_reachable).map(|address| (address, port).into());
        in_container(&wanted, &project.services[0], &found, endpoint)
    }

    #[test]
    fn a_node_has_the_ports_and_the_program_of_its_container() {
        let node = web(Some(Ipv4Addr::new(172, 18, 0, 2)), true).unwrap().deployed();
        assert_eq!(["http", "admin"].map(|port| node.port(port).unwrap().port()), [80, 2019]);
        assert_eq!(node.service.title(), "caddy");
    }

    #[test]
    fn the_folder_and_the_secrets_are_those_of_the_container() {
        let lab = labrun_lab::load(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/deploy/labs/services")).unwrap();
        let member = web(None, false).unwrap();
        assert_eq!(member.planned().container.unwrap().working_dir.as_deref(), Some("/"));
        assert_eq!(secrets(&lab, &[member], &[]), ["the-students-own"]);
    }

    #[test]
    fn a_running_service_must_be_reachable_and_a_stopped_one_is_left_to_the_checks() {
        let error = web(Some(Ipv4Addr::new(172, 18, 0, 2)), false).unwrap_err();
        assert_eq!(error.to_string(), "web: its port 80 (`http`) cannot be reached from this machine");
        assert_eq!(web(None, false).unwrap().main, NOWHERE);
    }
}
