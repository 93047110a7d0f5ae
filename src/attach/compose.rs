//! Describes a compose project as a cluster. The files determine what each service runs, the containers determine its
//! addresses.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use super::cluster::{Cluster, Member, empty_topology};
use super::containers::{Containers, Found};
use super::files::Files;
use super::{AttachError, files, find, proxy, services, store};
use labrun_compose::Submission;
use labrun_compose::project::Service as Declared;
use labrun_compose::store::Store;
use labrun_deploy::{NodeControl, Reach};
use labrun_engine::Engine;
use labrun_import as import;
use labrun_lab::model::{AgentKind, Text, Topology};
use labrun_lab::text;
use labrun_observe::haproxy::Page;
use labrun_topology::{Credentials, Service};

/// An address at which every connection is refused.
pub const NOWHERE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);
/// The characters that a deployment's name can contain.
const LONGEST: usize = 40;

/// Describes a project whose containers exist. `lab` names the services that count besides those of a cluster.
pub async fn understand(
    engine: &Engine,
    containers: &Containers,
    folder: Option<&Path>,
    lab: &Topology,
) -> Result<Cluster, AttachError> {
    let Files { mut submission, project, private, mut notes, running, is_etcd_in_nodes } =
        files::read(engine, containers, folder, lab).await?;
    let lacks_container = |name: &&str| containers.all.iter().all(|found| found.service != *name);
    let mut named = lab.nodes_to_find().map(|(name, _)| name).filter(lacks_container);
    if let Some(service) =
        named.find(|name| submission.project.services.iter().any(|it| it.name == *name && it.replicas > 0))
        && !containers.is_copy
    {
        return Err(AttachError::NoContainer { service: service.to_owned() });
    }
    let counterparts = find::in_containers(engine, containers, &submission.project, lab).await.found?;
    if let Some(problem) = counterparts.shortage.clone().filter(|_| !containers.is_copy) {
        return Err(problem.into());
    }
    notes.extend(counterparts.absent.iter().map(|node| absent(node)));
    let is_counterpart = |name: &str| counterparts.nodes.iter().any(|node| node.service == name);
    let has_cluster = !lab.is_plain() && lab.service_nodes().count() < lab.nodes.len();
    // An HAProxy that is a service of the lab is not the cluster's.
    submission.proxies.retain(|(_, runs)| runs.as_ref().is_none_or(|runs| !is_counterpart(&runs.name)));
    proxy::select(&mut submission, lab);
    let containers =
        &containers.seen_from(submission.proxies.first().and_then(|(_, runs)| Some(&*runs.as_ref()?.name)));
    let container = |name: &str| containers.all.iter().find(|found| found.service == name);
    let is_created = |service: &&Declared| service.replicas > 0 || container(&service.name).is_some();
    let topology = if has_cluster { topology(&submission) } else { empty_topology() };
    let mut nodes = Vec::new();
    let mut page = None;
    let may_be_down = containers.is_copy && can_replicate(&submission, containers);
    let declared = submission.project.services.iter().filter(is_created);
    for service in declared.filter(|service| has_cluster && !is_counterpart(&service.name)) {
        let Some((meant, own_page)) = meant(&submission, &service.name) else { continue };
        let found =
            container(&service.name).ok_or_else(|| AttachError::NoContainer { service: service.name.clone() })?;
        nodes.push(node(engine, found, meant, may_be_down)?);
        page = page.or(own_page);
    }
    let is_node = |found: &&Found| is_counterpart(&found.service) || nodes.iter().any(|it| it.name == found.service);
    let is_job = |name: &str| counterparts.nodes.iter().any(|node| node.service == name && node.ports.is_empty());
    let ended = containers.with_replicas().filter(is_node).filter(|found| !found.running && !is_job(&found.service));
    notes.extend(ended.map(|found| stopped(&found.service, &found.container)));
    // A container with the image of a server can be one that the files do not reveal.
    let servers = nodes.iter().filter(|node| ["postgres", "haproxy"].contains(&node.service.kind()));
    let images: Vec<_> = servers.filter_map(|node| Some(&container(&node.name)?.image)).collect();
    let is_starting = containers
        .all
        .iter()
        .any(|found| found.running && images.contains(&&found.image) && !running.contains(&found.service));
    let uses_etcd_v2 = submission.store().is_some_and(|(_, store)| store == Store::EtcdV2);
    let mut cluster = Cluster {
        name: name(&containers.project),
        scope: text(&submission, &["scope"]).unwrap_or_else(|| "batman".to_owned()),
        namespace: namespace(&submission),
        credentials: credentials(&submission),
        nodes,
        topology,
        project,
        private,
        folder: folder.and_then(|folder| std::path::absolute(folder).ok()),
        control: NodeControl::Engine(engine.address().clone()),
        page: page.unwrap_or_default(),
        health_checks: proxy::health_checks(&submission),
        notes,
        reach: Reach { uses_etcd_v2, ..Reach::default() },
        is_starting,
        has_hidden_store: false,
        counterparts,
    };
    services::add_all(&mut cluster, engine, containers, &submission.project, lab).await?;
    store::hide_if_unreadable(&mut cluster, &submission, is_etcd_in_nodes && has_cluster).await;
    Ok(cluster)
}

/// The kind of a service with its ports in the container, and for a proxy how to request its statistics page.
fn meant(submission: &Submission, service: &str) -> Option<(Service, Option<Page>)> {
    if let Some(member) = submission.member_of(service) {
        let name = member.name().unwrap_or_else(|| service.to_owned());
        let (sql_port, rest_port) = (member.sql_port(), member.rest_port());
        return Some((Service::Postgres { member: name, agent: AgentKind::Patroni, sql_port, rest_port }, None));
    }
    if let Some(server) = submission.dcs().iter().find(|server| server.name == service) {
        let client_port = import::dcs_port(server);
        let is_etcd = server.kind == labrun_compose::Kind::Etcd;
        return Some((if is_etcd { Service::Etcd { client_port } } else { Service::Zookeeper { client_port } }, None));
    }
    let runs = |of: &Option<Declared>| of.as_ref().is_some_and(|of| of.name == service);
    let (haproxy, _) = submission.proxies.iter().find(|(_, of)| runs(of))?;
    let ways = proxy::ways(haproxy, submission)?;
    // Port 0 means that there is no statistics page.
    Some((Service::Haproxy { sql_port: ways.entry, stats_port: ways.stats.unwrap_or(0) }, Some(ways.page)))
}

/// Whether two members run, and a server of the store if it has its own containers.
fn can_replicate(submission: &Submission, containers: &Containers) -> bool {
    let running = || containers.all.iter().filter(|found| found.address.is_some()).map(|found| &found.service);
    let has_store = running().any(|name| submission.dcs().iter().any(|server| server.name == *name));
    running().filter(|name| submission.member_of(name).is_some()).count() >= 2
        && (has_store || submission.dcs().is_empty())
}

fn node(engine: &Engine, found: &Found, service: Service, may_be_down: bool) -> Result<Member, AttachError> {
    let way = |port: u16, what: Text| {
        let node = found.service.clone();
        // A node that is not running has no address. The checks that do not need it can still run.
        let is_down = (may_be_down || matches!(service, Service::Haproxy { .. })) && found.address.is_none();
        found.endpoint(engine, port).or(is_down.then_some(NOWHERE)).ok_or(AttachError::NoWay { node, port, what })
    };
    let (main, side) = match &service {
        Service::Postgres { sql_port, rest_port, .. } => (
            way(*sql_port, "PostgreSQL".into())?,
            Some(way(*rest_port, text!("REST API Patroni", "Patroni's REST API"))?),
        ),
        Service::Haproxy { sql_port, stats_port: 0 } => {
            (way(*sql_port, text!("вход HAProxy", "HAProxy's entry point"))?, None)
        }
        Service::Haproxy { sql_port, stats_port } => (
            way(*sql_port, text!("вход HAProxy", "HAProxy's entry point"))?,
            Some(way(*stats_port, text!("статистика HAProxy", "HAProxy's statistics"))?),
        ),
        other => (way(other.ports().0, other.title().into())?, None),
    };
    Ok(Member {
        name: found.service.clone(),
        service,
        main,
        side,
        other_ports: Default::default(),
        address: found.address,
        published: found.published.iter().map(|(inner, host)| (*host, *inner)).collect(),
        container: Some(found.container.clone()),
        settings: None,
    })
}

fn absent(node: &str) -> Text {
    text!("в проекте не найден контейнер для `{node}`", "no container for `{node}` was found in the project")
}

fn stopped(service: &str, container: &str) -> Text {
    Text::Each {
        ru: format!("{service} не работает: контейнер {container} остановлен (см. docker logs {container})"),
        en: format!("{service} is not running: the container {container} is stopped (see docker logs {container})"),
    }
}

/// Converts a project's name to a deployment's name: compose allows more characters.
pub fn name(project: &str) -> String {
    let fits = |c: char| if c.is_ascii_lowercase() || c.is_ascii_digit() { c } else { '-' };
    let name: String = project.to_lowercase().chars().map(fits).take(LONGEST).collect();
    name.trim_start_matches('-').to_owned()
}

/// A setting of the whole cluster, read from the first member that has it.
fn text(submission: &Submission, path: &[&str]) -> Option<String> {
    submission.members.iter().find_map(|member| member.text(path))
}

fn namespace(submission: &Submission) -> String {
    let set = text(submission, &["namespace"]).map(|text| text.trim_matches('/').to_owned());
    set.filter(|text| !text.is_empty()).unwrap_or_else(|| "service".to_owned())
}

fn credentials(submission: &Submission) -> Credentials {
    let read = |user: &str, key: &str| text(submission, &["postgresql", "authentication", user, key]);
    // If Patroni's configuration has no password, initdb may have used the one from the image's environment.
    let of_image = submission.members.iter().find_map(|member| {
        member.service.as_ref().and_then(|service| service.environment.get("POSTGRES_PASSWORD").cloned())
    });
    let rest = |key: &str| text(submission, &["restapi", "authentication", key]);
    Credentials {
        superuser: read("superuser", "username").unwrap_or_else(|| "postgres".to_owned()),
        superuser_password: read("superuser", "password").or(of_image).unwrap_or_default(),
        replication: read("replication", "username").unwrap_or_else(|| "replicator".to_owned()),
        replication_password: read("replication", "password").unwrap_or_default(),
        rest: rest("username").zip(rest("password")),
        database: None,
    }
}

/// The project's nodes and settings as the topology of a lab. Settings that a lab cannot express are left out, because
/// the active values are read from the cluster.
fn topology(submission: &Submission) -> Topology {
    let described = import::topology(submission).0;
    let bare = |mut described: serde_json::Value| {
        described["defaults"] = serde_json::json!({});
        serde_json::from_value(described)
    };
    serde_json::from_value(described.clone()).or_else(|_| bare(described)).unwrap_or_else(|_| empty_topology())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn reference() -> Submission {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/projects/reference");
        labrun_compose::read(&dir).unwrap()
    }

    #[test]
    fn the_kind_of_each_service_is_recognized() {
        let submission = reference();
        let kind = |name: &str| meant(&submission, name).map(|(service, _)| service);
        assert_eq!(kind("zoo"), Some(Service::Zookeeper { client_port: 2181 }));
        let member = "postgresql1".to_owned();
        let agent = AgentKind::Patroni;
        assert_eq!(kind("pg-slave"), Some(Service::Postgres { member, agent, sql_port: 5432, rest_port: 8008 }));
        assert_eq!(kind("haproxy"), Some(Service::Haproxy { sql_port: 5432, stats_port: 7000 }));
        assert_eq!(kind("other"), None);
    }

    #[test]
    fn a_project_on_etcd_is_recognized() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/projects/styles/spilo");
        let submission = labrun_compose::read(&dir).unwrap();
        let kind = |name: &str| meant(&submission, name).map(|(service, _)| service);
        assert_eq!(kind("etcd"), Some(Service::Etcd { client_port: 2379 }));
        assert!(matches!(kind("node2"), Some(Service::Postgres { sql_port: 5432, rest_port: 8008, .. })));
        assert_eq!(
            (credentials(&submission).superuser_password.as_str(), topology(&submission).nodes.len()),
            ("secret", 5)
        );
    }

    #[test]
    fn names_users_and_settings_are_read_from_the_files() {
        let submission = reference();
        assert_eq!(
            (text(&submission, &["scope"]).as_deref(), namespace(&submission).as_str()),
            (Some("my_cluster"), "service")
        );
        let credentials = credentials(&submission);
        assert_eq!((credentials.superuser.as_str(), credentials.superuser_password.as_str()), ("postgres", "postgres"));
        assert_eq!(credentials.replication_password, "rep-pass");
        assert_eq!(topology(&submission).nodes.keys().collect::<Vec<_>>(), ["zoo", "pg-master", "pg-slave", "haproxy"]);
        assert_eq!(name("My_Lab.1"), "my-lab-1");
    }

    #[test]
    fn settings_that_a_lab_cannot_express_do_not_prevent_attaching() {
        let mut submission = reference();
        submission.zookeepers[0].environment.insert("ZOOKEEPER_TICK_TIME".to_owned(), "a lot".to_owned());
        let text = "scope: c\nname: [1]\nrestapi: 7\npostgresql: x\n";
        let file = Arc::new(labrun_lab::diagnostic::File::new("p.yml", text));
        submission.members[0].tree = Arc::new(labrun_lab::yaml::parse(&file).unwrap());
        assert_eq!(topology(&submission).nodes.len(), 4);
    }
}
