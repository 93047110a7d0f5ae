//! The compose project: the same topology in containers, with the lab's names and ports and with Patroni.
//!
//! It contains no paths or addresses of this machine, so `docker compose up` starts it anywhere.

use serde_json::{Map, Value, json};

use super::local::{haproxy_context, without_nulls};
use super::patroni::{self, NodePaths};
use super::render::Renderer;
use super::route;
use super::site::{ELECTION_PORT, ETCD_PEER_PORT, PEER_PORT, REST_PORT, SQL_PORT, Site};
use super::{AGENT_FILE, ConfigFile, PlanError, Publish, backups, pgbouncer};
use crate::lab::entry_points::entry_points;
use crate::lab::model::{DcsKind, EtcdNode, HaproxyNode, Node, PostgresNode, PostgresVersion, ZookeeperNode};
use crate::lab::settings::major_version;
use crate::lab::{pooler, settings};

/// The image built from the first Dockerfile.
const BUILT_IMAGE: &str = "my-postgres-patroni";
/// PostgreSQL's home in its official images, owned by its user.
const POSTGRES_HOME: &str = "/var/lib/postgresql";
const ZOOKEEPER_PORT: u16 = DcsKind::Zookeeper.client_port();
/// The folder that etcd's official images create for data.
pub const ETCD_DATA: &str = "/var/lib/etcd";

/// What runs beside HAProxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proxies {
    /// Nothing. The project then needs no program of labrun.
    Alone,
    /// labrun-agent, if the lab has `route: store`.
    AsInLab,
}

/// Renders all files of the project.
pub fn files(site: &Site<'_>, proxies: Proxies, renderer: &Renderer<'_>) -> Result<Vec<ConfigFile>, PlanError> {
    let images = base_images(site);
    let mut files = Vec::new();
    for (index, image) in images.iter().enumerate() {
        let configs: Vec<_> = built_from(site, image).map(|name| site.postgres_file(name)).collect();
        let context = dockerfile_context(site, image, &configs);
        let content = renderer.file("Dockerfile", &context)?;
        files.push(plain(dockerfile(index), content));
    }
    for (name, node) in site.nodes() {
        match node {
            Node::Postgres(node) => {
                files.push(postgres(site, name, node, renderer)?);
                files.extend(backups(site, name, node, renderer)?);
            }
            Node::Haproxy(node) => files.push(haproxy(site, (name, node), proxies, renderer)?),
            Node::Pgbouncer(node) => files.push(pgbouncer::in_container(site, (name, node), renderer)?),
            Node::Zookeeper(_) | Node::Etcd(_) => {}
        }
    }
    let services: Vec<Value> = site.nodes().map(|node| service(site, &images, node, proxies)).collect();
    let mut volumes: Vec<&str> = Vec::new();
    let mounted = services.iter().flat_map(|service| service["volumes"].as_array().into_iter().flatten());
    for volume in mounted.filter_map(|volume| volume.as_str()?.split(':').next()) {
        // Several services can use the same volume.
        if !volume.starts_with('.') && !volumes.contains(&volume) {
            volumes.push(volume);
        }
    }
    let context = json!({"services": services, "volumes": volumes, "disks": disks(site)});
    let compose = renderer.file("docker-compose.yml", &context)?;
    let is_last = |file: &ConfigFile| file.path.ends_with(".cfg") || file.path.ends_with(".ini");
    let at = files.iter().position(is_last).unwrap_or(files.len());
    files.insert(at, plain("docker-compose.yml".to_owned(), compose));
    Ok(files)
}

/// The variables of the templates for Dockerfiles.
pub fn dockerfile_context(site: &Site<'_>, image: &str, files: &[String]) -> Value {
    without_nulls(json!({
        "image": image,
        "files": files,
        "dcs": site.dcs_hosts(str::to_owned).0,
        "backups": site.topology().backups.is_some(),
        "upgrade": site.topology().upgrade.map(|upgrade| upgrade.to),
    }))
}

/// The folder of PostgreSQL's programs in its official images.
pub fn bin_dir(major: u32) -> String {
    format!("/usr/lib/postgresql/{major}/bin")
}

/// The distinct base images of the PostgreSQL nodes. Each needs a Dockerfile.
pub fn base_images<'a>(site: &Site<'a>) -> Vec<&'a str> {
    let mut images = Vec::new();
    for (_, node) in site.nodes() {
        if let Node::Postgres(node) = node {
            let image = settings::postgres_image(site.defaults(), node);
            if !images.contains(&image) {
                images.push(image);
            }
        }
    }
    images
}

fn built_from<'a>(site: &Site<'a>, image: &str) -> impl Iterator<Item = &'a str> {
    let defaults = site.defaults();
    site.nodes().filter_map(move |(name, node)| match node {
        Node::Postgres(node) if settings::postgres_image(defaults, node) == image => Some(name),
        _ => None,
    })
}

fn dockerfile(index: usize) -> String {
    if index == 0 { "Dockerfile".to_owned() } else { format!("Dockerfile.{}", index + 1) }
}

pub fn built_image(index: usize) -> String {
    if index == 0 { BUILT_IMAGE.to_owned() } else { format!("{BUILT_IMAGE}-{}", index + 1) }
}

pub fn postgres(
    site: &Site<'_>,
    name: &str,
    node: &PostgresNode,
    renderer: &Renderer<'_>,
) -> Result<ConfigFile, PlanError> {
    let image = settings::postgres_image(site.defaults(), node);
    let (path, index) = (site.postgres_file(name), site.postgres_index(name));
    let upgrade = site.topology().upgrade.filter(|_| node.version == Some(PostgresVersion::New));
    let place = NodePaths {
        listen: "0.0.0.0".to_owned(),
        connect: name.to_owned(),
        sql_port: SQL_PORT,
        rest_port: REST_PORT,
        dcs: site.dcs_hosts(str::to_owned),
        data_dir: data_dir(site, name, node),
        bin_dir: upgrade.map(|upgrade| upgrade.to).or(major_version(image)).map(bin_dir),
        pgpass: format!("/tmp/pgpass{index}"),
    };
    let fragment = patroni::with_addresses(settings::patroni(site.defaults(), node), str::to_owned);
    let document = patroni::document(&fragment, site.member(name), &place);
    let content = renderer.file("patroni.yml", &json!({"patroni": document}))?;
    Ok(ConfigFile { path, content, secret: true })
}

/// The node's data directory, inside its volume.
fn data_dir(site: &Site<'_>, name: &str, node: &PostgresNode) -> String {
    let image = settings::postgres_image(site.defaults(), node);
    format!("{}/postgresql{}", data_volume(image), site.postgres_index(name))
}

/// The configuration of pgBackRest, if the lab has a repository.
pub fn backups(
    site: &Site<'_>,
    name: &str,
    node: &PostgresNode,
    renderer: &Renderer<'_>,
) -> Result<Option<ConfigFile>, PlanError> {
    let folders = backups::Folders::in_container(data_dir(site, name, node));
    backups::config(site, backups::file_in_project(site, name), &folders, renderer)
}

/// The name of the volume with a node's data.
pub fn volume_of(name: &str) -> String {
    format!("{name}-data")
}

/// The size in MiB of each volume that is limited.
fn disks(site: &Site<'_>) -> Map<String, Value> {
    let limited = site.nodes().filter_map(|(name, node)| match node {
        Node::Postgres(node) => Some((volume_of(name), json!(settings::disk(site.defaults(), node)?.0))),
        _ => None,
    });
    limited.collect()
}

/// Where the data volume is mounted; the data directory is inside it. It must be a folder that exists in the image and
/// belongs to PostgreSQL's user, because a new volume gets its owner. The official images before PostgreSQL 18 have their
/// volume at `data` in PostgreSQL's home. Later ones have it at the home itself, and no folder `data`. The home exists in
/// all of them, so it is also right for images of an unknown version, such as `postgres:latest`.
fn data_volume(image: &str) -> String {
    match major_version(image) {
        Some(..18) => format!("{POSTGRES_HOME}/data"),
        _ => POSTGRES_HOME.to_owned(),
    }
}

pub fn haproxy(
    site: &Site<'_>,
    (name, node): (&str, &HaproxyNode),
    proxies: Proxies,
    renderer: &Renderer<'_>,
) -> Result<ConfigFile, PlanError> {
    let mut context = haproxy_context(site, node, "*", str::to_owned);
    if proxies == Proxies::AsInLab && route::is_used(site, node) {
        context["socket"] = json!(route::SOCKET);
    }
    Ok(plain(haproxy_file(site, name), renderer.file("haproxy.cfg", &context)?))
}

/// `haproxy.cfg`, or `NAME.cfg` if there are several proxies.
pub fn haproxy_file(site: &Site<'_>, name: &str) -> String {
    match site.nodes().filter(|(_, node)| matches!(node, Node::Haproxy(_))).count() {
        1 => "haproxy.cfg".to_owned(),
        _ => format!("{name}.cfg"),
    }
}

pub fn service(site: &Site<'_>, images: &[&str], (name, node): (&str, &Node), proxies: Proxies) -> Value {
    let own = match node {
        Node::Zookeeper(node) => zookeeper_service(site, name, node),
        Node::Etcd(node) => etcd_service(site, name, node),
        Node::Postgres(node) => {
            let base = settings::postgres_image(site.defaults(), node);
            let index = images.iter().position(|image| *image == base).unwrap_or(0);
            postgres_service(site, name, node, base, index)
        }
        Node::Haproxy(node) => haproxy_service(site, name, node, proxies),
        Node::Pgbouncer(node) => pgbouncer::service(site, name, node),
    };
    let health = |need: &str| match site.nodes().find(|(other, _)| *other == need) {
        Some((_, Node::Haproxy(_) | Node::Pgbouncer(_))) => "service_started",
        _ => "service_healthy",
    };
    let needs: Map<_, _> = node.needs().iter().map(|need| (need.clone(), json!(health(need)))).collect();
    let publish: Vec<_> = publish(site, node).into_iter().map(|port| json!(port)).collect();
    let mut service = json!({"name": name, "environment": {}, "volumes": [], "publish": publish, "needs": needs});
    if let (Value::Object(service), Value::Object(own)) = (&mut service, own) {
        service.extend(own);
    }
    service
}

fn haproxy_service(site: &Site<'_>, name: &str, node: &HaproxyNode, proxies: Proxies) -> Value {
    let mounted = |file: &str, path: &str| format!("./{file}:{path}:ro");
    let mut volumes = vec![mounted(&haproxy_file(site, name), route::HAPROXY_PATH)];
    let mut service = json!({"image": settings::haproxy_image(site.defaults(), node)});
    if proxies == Proxies::AsInLab && route::is_used(site, node) {
        volumes.push(mounted(AGENT_FILE, route::AGENT_PATH));
        service["command"] = json!(route::command(site, node));
        service["environment"] = json!(route::environment(site));
    }
    service["volumes"] = json!(volumes);
    service
}

/// The published ports from the lab.
pub fn publish(site: &Site<'_>, node: &Node) -> Vec<Publish> {
    let pairs = match node {
        Node::Zookeeper(node) => vec![(node.publish.client, ZOOKEEPER_PORT)],
        Node::Etcd(node) => vec![(node.publish.client, DcsKind::Etcd.client_port())],
        Node::Postgres(node) => vec![(node.publish.sql, SQL_PORT), (node.publish.rest, REST_PORT)],
        Node::Haproxy(node) => {
            let points = entry_points(site.topology(), node);
            let others = node.publish.others.iter().filter_map(|(name, host)| {
                let point = points.iter().find(|point| point.name == *name)?;
                Some((Some(host.get()), point.port))
            });
            let usual = [(node.publish.sql, SQL_PORT), (node.publish.stats, super::site::STATS_PORT)];
            usual.into_iter().chain(others).collect()
        }
        Node::Pgbouncer(node) => vec![(node.publish.sql, pooler::PORT)],
    };
    pairs.into_iter().filter_map(|(host, node)| host.map(|host_port| Publish { host_port, node_port: node })).collect()
}

/// Confluent's image and the official one use different names for the same settings.
fn zookeeper_service(site: &Site<'_>, name: &str, node: &ZookeeperNode) -> Value {
    let image = settings::zookeeper_image(site.defaults(), node);
    let confluent = image.contains("cp-zookeeper");
    let prefix = if confluent { "ZOOKEEPER_" } else { "ZOO_" };
    let mut environment = Map::new();
    if confluent {
        environment.insert("ZOOKEEPER_CLIENT_PORT".to_owned(), json!(ZOOKEEPER_PORT));
    }
    // The limits apply to ensembles. For a single server, write only the settings from the lab.
    let servers: Vec<_> = site.dcs_names().collect();
    let mut shown = settings::zookeeper(site.defaults(), node);
    if servers.len() == 1 {
        let kind = &site.defaults().zookeeper.settings;
        shown.init_limit = node.settings.init_limit.or(kind.init_limit);
        shown.sync_limit = node.settings.sync_limit.or(kind.sync_limit);
    }
    if let Value::Object(shown) = without_nulls(json!(shown)) {
        environment.extend(shown.into_iter().map(|(key, value)| (format!("{prefix}{}", screaming(&key)), value)));
    }
    if servers.len() > 1 {
        environment.extend(ensemble(&servers, name, confluent));
    }
    let folders: &[&str] =
        if confluent { &["/var/lib/zookeeper/data", "/var/lib/zookeeper/log"] } else { &["/data", "/datalog"] };
    let volumes: Vec<_> =
        folders.iter().zip(["data", "log"]).map(|(folder, what)| format!("{name}-{what}:{folder}")).collect();
    let probe = format!("exec 3<>/dev/tcp/127.0.0.1/{ZOOKEEPER_PORT} && echo srvr >&3 && grep -q Mode <&3");
    json!({
        "image": image,
        "environment": environment,
        "volumes": volumes,
        "health": ["CMD", "bash", "-c", probe],
    })
}

fn ensemble(servers: &[&str], name: &str, confluent: bool) -> Vec<(String, Value)> {
    let id = servers.iter().position(|server| *server == name).map_or(1, |index| index + 1);
    if confluent {
        let list: Vec<_> = servers.iter().map(|server| format!("{server}:{PEER_PORT}:{ELECTION_PORT}")).collect();
        return vec![
            ("ZOOKEEPER_SERVER_ID".to_owned(), json!(id)),
            ("ZOOKEEPER_SERVERS".to_owned(), json!(list.join(";"))),
        ];
    }
    let server = |(index, server): (usize, &&str)| {
        format!("server.{}={server}:{PEER_PORT}:{ELECTION_PORT};{ZOOKEEPER_PORT}", index + 1)
    };
    let list: Vec<_> = servers.iter().enumerate().map(server).collect();
    vec![("ZOO_MY_ID".to_owned(), json!(id)), ("ZOO_SERVERS".to_owned(), json!(list.join(" ")))]
}

/// etcd reads each setting `some-name` from the variable `ETCD_SOME_NAME`.
fn etcd_service(site: &Site<'_>, name: &str, node: &EtcdNode) -> Value {
    let url = |host: &str, port: u16| format!("http://{host}:{port}");
    let client = DcsKind::Etcd.client_port();
    let members: Vec<_> = site.dcs_names().map(|server| format!("{server}={}", url(server, ETCD_PEER_PORT))).collect();
    let mut environment = Map::new();
    let mut set = |name: &str, value: Value| {
        environment.insert(format!("ETCD_{}", name.replace('-', "_").to_uppercase()), value);
    };
    set("name", json!(name));
    set("data-dir", json!(ETCD_DATA));
    set("listen-client-urls", json!(url("0.0.0.0", client)));
    set("advertise-client-urls", json!(url(name, client)));
    set("listen-peer-urls", json!(url("0.0.0.0", ETCD_PEER_PORT)));
    set("initial-advertise-peer-urls", json!(url(name, ETCD_PEER_PORT)));
    set("initial-cluster", json!(members.join(",")));
    let settings = without_nulls(json!(settings::etcd(site.defaults(), node)));
    for (name, value) in settings.as_object().into_iter().flatten() {
        set(name, value.clone());
    }
    json!({
        "image": settings::etcd_image(site.defaults(), node),
        "environment": environment,
        "volumes": [format!("{name}-data:{ETCD_DATA}")],
        "health": ["CMD", "etcdctl", "endpoint", "health"],
    })
}

/// Converts `tickTime` to `TICK_TIME`.
fn screaming(name: &str) -> String {
    let mut out = String::new();
    for c in name.chars() {
        if c.is_ascii_uppercase() {
            out.push('_');
        }
        out.push(c.to_ascii_uppercase());
    }
    out
}

fn postgres_service(site: &Site<'_>, name: &str, node: &PostgresNode, base: &str, image: usize) -> Value {
    let users = patroni::credentials(&settings::patroni(site.defaults(), node));
    let data = format!("{}:{}", volume_of(name), data_volume(base));
    let volumes: Vec<String> = std::iter::once(data).chain(backups::volumes(site, name)).collect();
    json!({
        "image": built_image(image),
        "dockerfile": dockerfile(image),
        "environment": {
            "POSTGRES_USER": users.superuser,
            "POSTGRES_PASSWORD": users.superuser_password,
            "PATRONI_NAME": site.member(name),
        },
        "volumes": volumes,
        "command": format!("patroni /{}", site.postgres_file(name)),
        "health": ["CMD", "curl", "-fsS", "-o", "/dev/null", format!("http://localhost:{REST_PORT}/health")],
    })
}

fn plain(path: String, content: String) -> ConfigFile {
    ConfigFile { path, content, secret: false }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_data_volume_belongs_to_postgres_in_images_of_every_version() {
        for image in ["postgres:15", "postgres:17.6-trixie", "registry:5000/postgres:13@sha256:18ab"] {
            assert_eq!(data_volume(image), "/var/lib/postgresql/data", "{image}");
        }
        for image in [
            "postgres:18",
            "postgres:18.1-bookworm",
            "postgres:latest",
            "registry:5000/postgres",
            "postgres@sha256:15ab",
        ] {
            assert_eq!(data_volume(image), "/var/lib/postgresql", "{image}");
        }
        assert_eq!(
            (major_version("postgres@sha256:15ab"), major_version("postgres:16.4@sha256:15ab")),
            (None, Some(16))
        );
    }
}
