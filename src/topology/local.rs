//! Configuration files for the local backend: every node has its own loopback address and the standard ports.
//!
//! A node's folder contains `zoo.cfg`, `data/myid`, `logback.xml` and `log4j.properties`, or `etcd.yml`, or
//! `postgresN.yml` and, with `backups`, `pgbackrest.conf`, or `haproxy.cfg` and, with `route: store`, `route.yml`, or
//! `pgbouncer.ini` and `userlist.txt`.

use std::path::Path;

use serde_json::{Value, json};

use super::patroni::{self, NodePaths};
use super::render::Renderer;
use super::route;
use super::site::{ELECTION_PORT, ETCD_PEER_PORT, PEER_PORT, REST_PORT, SQL_PORT, STATS_PORT, Site};
use super::{ConfigFile, PlanError, backups, pgbouncer};
use crate::lab::entry_points::entry_points;
use crate::lab::model::{DcsKind, EtcdNode, HaproxyNode, HaproxyServer, Node, PostgresNode, ZookeeperNode};
use crate::lab::settings;

const HAPROXY_CONFIG: &str = "haproxy.cfg";
/// HAProxy's runtime socket, in the node's folder. The path is relative, because the address of a socket can only have 107
/// bytes.
const SOCKET: &str = "unix@haproxy.sock";

/// Renders a node's files. The parameters are the folder of all nodes and the folder of PostgreSQL's programs.
pub fn files(
    site: &Site<'_>,
    name: &str,
    node: &Node,
    (nodes_dir, postgres_bin): (&Path, &Path),
    renderer: &Renderer<'_>,
) -> Result<Vec<ConfigFile>, PlanError> {
    let dir = nodes_dir.join(name);
    match node {
        Node::Zookeeper(node) => zookeeper(site, name, node, renderer),
        Node::Etcd(node) => Ok(vec![etcd(site, name, node, "./data", renderer)?]),
        Node::Postgres(node) => {
            let folders = backups::Folders {
                repository: nodes_dir.join(backups::FOLDER).display().to_string(),
                data: data_dir(&dir),
                locks: dir.join("locks").display().to_string(),
            };
            let backups = backups::config(site, backups::CONFIG.to_owned(), &folders, renderer)?;
            let own = postgres(site, name, node, (&dir, postgres_bin), renderer)?;
            Ok(std::iter::once(own).chain(backups).collect())
        }
        Node::Haproxy(node) => haproxy(site, name, node, renderer),
        Node::Pgbouncer(node) => pgbouncer::files(site, name, node, renderer),
    }
}

fn zookeeper(
    site: &Site<'_>,
    name: &str,
    node: &ZookeeperNode,
    renderer: &Renderer<'_>,
) -> Result<Vec<ConfigFile>, PlanError> {
    let servers: Vec<_> = site.dcs_names().collect();
    let ensemble: Vec<Value> = servers
        .iter()
        .enumerate()
        .filter(|_| servers.len() > 1)
        .map(|(index, server)| {
            json!({
                "id": index + 1,
                "address": site.address(server),
                "peer_port": PEER_PORT,
                "election_port": ELECTION_PORT,
            })
        })
        .collect();
    let context = json!({
        "settings": without_nulls(json!(settings::zookeeper(site.defaults(), node))),
        // Relative to ZooKeeper's working folder: ZooKeeper reads this file as ISO 8859-1, which cannot represent every
        // path.
        "data_dir": "./data",
        "client_port": DcsKind::Zookeeper.client_port(),
        "address": site.address(name),
        "ensemble": ensemble,
    });
    let id = servers.iter().position(|server| *server == name).map_or(1, |index| index + 1);
    Ok(vec![
        plain("zoo.cfg", renderer.file("zoo.cfg", &context)?),
        plain("data/myid", format!("{id}\n")),
        plain("logback.xml", renderer.file("logback.xml", &context)?),
        plain("log4j.properties", renderer.file("log4j.properties", &context)?),
    ])
}

/// The configuration file of an etcd server.
pub fn etcd(
    site: &Site<'_>,
    name: &str,
    node: &EtcdNode,
    data_dir: &str,
    renderer: &Renderer<'_>,
) -> Result<ConfigFile, PlanError> {
    let members = site.dcs_names().map(|server| json!({"name": server, "address": site.address(server)}));
    let context = json!({
        "settings": without_nulls(json!(settings::etcd(site.defaults(), node))),
        "name": name,
    "data_dir": data_dir,
        "client_port": DcsKind::Etcd.client_port(),
        "peer_port": ETCD_PEER_PORT,
        "address": site.address(name),
        "members": members.collect::<Vec<_>>(),
    });
    Ok(plain("etcd.yml", renderer.file("etcd.yml", &context)?))
}

/// PostgreSQL's data directory in the node's folder.
fn data_dir(dir: &Path) -> String {
    dir.join("data").display().to_string()
}

fn postgres(
    site: &Site<'_>,
    name: &str,
    node: &PostgresNode,
    (dir, postgres_bin): (&Path, &Path),
    renderer: &Renderer<'_>,
) -> Result<ConfigFile, PlanError> {
    let address = site.address(name);
    let place = NodePaths {
        listen: address.clone(),
        connect: address,
        sql_port: SQL_PORT,
        rest_port: REST_PORT,
        dcs: site.dcs_hosts(|server| site.address(server)),
        data_dir: data_dir(dir),
        bin_dir: Some(postgres_bin.display().to_string()),
        pgpass: dir.join("pgpass").display().to_string(),
    };
    let fragment = patroni::with_addresses(settings::patroni(site.defaults(), node), |node| site.host(node));
    let fragment = patroni::private_tmp(&fragment);
    let fragment = patroni::passwords_on_loopback(fragment);
    let fragment = match site.topology().upgrade {
        Some(_) => patroni::absolute_sockets(fragment, dir),
        None => patroni::own_sockets(fragment, settings::agent(site.defaults(), node)),
    };
    let document = patroni::document(&fragment, site.member(name), &place);
    let content = renderer.file("patroni.yml", &json!({"patroni": document}))?;
    Ok(ConfigFile { path: site.postgres_file(name), content, secret: true })
}

fn haproxy(
    site: &Site<'_>,
    name: &str,
    node: &HaproxyNode,
    renderer: &Renderer<'_>,
) -> Result<Vec<ConfigFile>, PlanError> {
    let mut context = haproxy_context(site, node, &site.address(name), |host| site.host(host));
    if !route::is_used(site, node) {
        return Ok(vec![plain(HAPROXY_CONFIG, renderer.file("haproxy.cfg", &context)?)]);
    }
    context["socket"] = json!(SOCKET);
    Ok(vec![
        plain(HAPROXY_CONFIG, renderer.file("haproxy.cfg", &context)?),
        route::config(site, |server| site.address(server), renderer)?,
    ])
}

/// The arguments of the labrun-agent that runs beside HAProxy, if there is one.
pub fn route(site: &Site<'_>, node: &Node) -> Vec<String> {
    match node {
        Node::Haproxy(node) if route::is_used(site, node) => {
            route::arguments(site, node, Some(route::CONFIG), HAPROXY_CONFIG)
        }
        _ => Vec::new(),
    }
}

/// The variables of `haproxy.cfg.j2`. `host` returns the address of a host in the lab.
pub fn haproxy_context(site: &Site<'_>, node: &HaproxyNode, bind: &str, host: impl Fn(&str) -> String) -> Value {
    let pools = entry_points(site.topology(), node).into_iter().map(|mut point| {
        let servers = servers(site, point.settings.servers.take(), &host);
        json!({
            "name": point.name,
            "port": point.port,
            "servers": servers,
            "settings": without_nulls(json!(point.settings)),
        })
    });
    let mut pools: Vec<Value> = pools.collect();
    let main = pools.remove(0);
    json!({
        "servers": main["servers"],
        "settings": main["settings"],
        "bind": bind,
        "sql_port": SQL_PORT,
        "stats_port": STATS_PORT,
        "ports": pools,
    })
}

/// The servers of an entry point, by default all PostgreSQL nodes of the first cluster.
fn servers(site: &Site<'_>, written: Option<Vec<HaproxyServer>>, host: impl Fn(&str) -> String) -> Vec<Value> {
    let of_node = |node: &str| HaproxyServer {
        node: node.to_owned(),
        name: None,
        port: None,
        check_port: None,
        check: None,
        check_tls: None,
    };
    let servers = written.unwrap_or_else(|| site.main_names().map(of_node).collect());
    let servers = servers.into_iter().map(|server| {
        json!({
            "name": server.name.as_ref().unwrap_or(&server.node),
            "address": host(&server.node),
            "sql_port": server.port.unwrap_or(SQL_PORT),
            "rest_port": server.check_port.unwrap_or(REST_PORT),
            "is_checked": server.check.unwrap_or(true),
            "check_tls": server.check_tls.unwrap_or(false),
        })
    });
    servers.collect()
}

fn plain(path: &str, content: String) -> ConfigFile {
    ConfigFile { path: path.to_owned(), content, secret: false }
}

/// Removes keys whose value is null.
pub fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(map) => map.into_iter().filter(|(_, value)| !value.is_null()).collect(),
        other => other,
    }
}
