//! `kind: haproxy`: the entry point for clients of PostgreSQL.

pub mod entry_points;
mod route;
mod servers;
mod settings;

use serde_json::{Value, json};

pub use servers::Destination;
pub use settings::{
    HaproxyCheck, HaproxyDefaults, HaproxyMode, HaproxyNode, HaproxyPort, HaproxyPublish, HaproxyRoute, HaproxyServer,
    HaproxySettings, HaproxyTarget,
};

use super::launch::{without_nulls, words};
use super::postgres::{REST_PORT, SQL_PORT};
use super::{
    Argument, ConfigFile, Container, Kind, Layer, LocalFolders, LocalNode, NodeKind, Port, Probe, Process, Program,
    Purpose, Service, Site, TemplateError, router,
};
use crate::expr::types::{Type, field, optional};
use crate::topology::Topology;
use entry_points::entry_points;

/// What all HAProxy nodes have in common. HAProxy ends immediately on SIGTERM; on SIGUSR1, which its image uses, it would
/// wait for open sessions.
pub const KIND: Kind = Kind {
    name: "haproxy",
    title: "HAProxy",
    layer: Layer::Proxy,
    ready: || Probe::http("stats", "/;csv"),
    templates: &[(CONFIG, template_values)],
    ..Kind::SMALL
};

const IMAGE: &str = "haproxy:2.4";
const CONFIG: &str = "haproxy.cfg";
const STATS_PORT: u16 = 7000;
/// HAProxy's runtime socket, in the node's folder. The path is relative, because the address of a socket can only have 107
/// bytes.
const SOCKET: &str = "unix@haproxy.sock";

/// The option with which HAProxy can reload its file and keep the open sessions. Its official image sets it, too.
pub const MASTER_MODE: &str = "-W";

/// HAProxy on the local backend.
pub fn program() -> Program {
    Program::packaged("haproxy", KIND.title, "haproxy", "-v")
}

impl NodeKind for HaproxyNode {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn needs(&self) -> &[String] {
        &self.needs
    }

    fn images<'a>(&'a self, topology: &'a Topology) -> [Option<&'a str>; 2] {
        [self.image.as_deref(), topology.defaults.haproxy.image.as_deref()]
    }

    fn ports(&self, topology: &Topology) -> Vec<Port> {
        let usual = [Port::new("sql", SQL_PORT, self.publish.sql), Port::new("stats", STATS_PORT, self.publish.stats)];
        let published = |name: &str| self.publish.others.get(name).map(|port| port.get());
        let others = entry_points(topology, self).into_iter().skip(1);
        let mut others: Vec<_> = others.map(|it| Port::new(&it.name, it.port, published(&it.name))).collect();
        others.sort_by_key(|port| self.publish.others.get_index_of(&port.name).unwrap_or(usize::MAX));
        usual.into_iter().chain(others).collect()
    }

    fn service(&self, _: &Topology, _: &str) -> Service {
        Service::Haproxy { sql_port: SQL_PORT, stats_port: STATS_PORT }
    }

    fn local(&self, site: &Site<'_>, name: &str, _: LocalFolders<'_>) -> Result<LocalNode, TemplateError> {
        let mut context = context(site, self, &site.address(name), |host| site.host(host));
        let (mut process, mut files) = (Process::of(program(), ["-db", "-f", CONFIG]), Vec::new());
        if route::is_used(site, self) {
            context["socket"] = json!(SOCKET);
            files.push(router::config(site, |server| site.address(server))?);
            // HAProxy takes the place of labrun-agent, so it remains the service's main process.
            let agent = route::arguments(site, self, Some(router::CONFIG), CONFIG).into_iter().map(Argument::Text);
            process.command = [Argument::Agent].into_iter().chain(agent).chain(process.command).collect();
        } else {
            process.command.insert(1, MASTER_MODE.into());
        }
        files.insert(0, ConfigFile::plain(CONFIG, site.render(CONFIG, &context)?));
        Ok((process, files))
    }

    fn container(&self, site: &Site<'_>, name: &str, purpose: Purpose) -> Result<Container, TemplateError> {
        let mut context = context(site, self, "*", str::to_owned);
        let image = super::image(self, site.topology(), IMAGE).to_owned();
        let mut container = Container { image, ..Container::default() };
        if purpose != Purpose::Report && route::is_used(site, self) {
            context["socket"] = json!(route::SOCKET);
            container.agent = Some(router::AGENT_PATH.to_owned());
            container.command = words(&route::command(site, self));
            container.environment = router::environment(site);
        }
        let config = ConfigFile::plain(super::project_file(site, &KIND, name, CONFIG), site.render(CONFIG, &context)?);
        container.mounts.push((config, route::HAPROXY_PATH.to_owned()));
        Ok(container)
    }

    fn project_files(&self, site: &Site<'_>, name: &str) -> Vec<String> {
        vec![super::project_file(site, &KIND, name, CONFIG)]
    }
}

/// The variables of `haproxy.cfg.j2`. `host` returns the address of a host in the lab.
fn context(site: &Site<'_>, node: &HaproxyNode, bind: &str, host: impl Fn(&str) -> String) -> Value {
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
        backup: None,
    };
    let servers = written.unwrap_or_else(|| site.main_names().map(of_node).collect());
    let servers = servers.into_iter().map(|server| {
        let to = server.destination(site.topology());
        json!({
            "name": to.name,
            "address": host(to.pooler.unwrap_or(to.node)),
            "check_address": host(to.node),
            "is_backup": server.backup.unwrap_or(false),
            "sql_port": to.port,
            "rest_port": server.check_port.unwrap_or(if to.is_entry_point { to.port } else { REST_PORT }),
            "is_checked": server.check.unwrap_or(true),
            "check_tls": server.check_tls.unwrap_or(false),
        })
    });
    servers.collect()
}

fn template_values() -> Type {
    let settings = Type::record([
        field("maxconn", Type::Number, "`maxconn`"),
        field("server_maxconn", Type::Number, "`maxconn` of a server"),
        field("retries", Type::Number, "`retries`"),
        field("timeout_client", Type::Text, "`timeout client`"),
        field("timeout_connect", Type::Text, "`timeout connect`"),
        field("timeout_server", Type::Text, "`timeout server`"),
        field("timeout_check", Type::Text, "`timeout check`"),
        field("mode", Type::Text, "`mode` of the entry point: `tcp` or `http`"),
        field("check", Type::Text, "the kind of the health check: `http` or `tcp`"),
        field("check_method", Type::Text, "the method of the health check"),
        field("check_path", Type::Text, "the path of the health check"),
        field("check_expect", Type::Text, "the expected response of the health check"),
        field("inter", Type::Text, "`inter`"),
        field("fall", Type::Number, "`fall`"),
        field("rise", Type::Number, "`rise`"),
        field("shutdown_sessions", Type::Bool, "whether to close the sessions of a server that is down"),
        field("route", Type::Word(&["checks", "store"]), "how HAProxy learns that another node is the leader"),
    ]);
    let server = Type::record([
        field("name", Type::Text, "its name"),
        field("address", Type::Text, "its address"),
        field("sql_port", Type::Number, "the port for sessions"),
        field("rest_port", Type::Number, "the port for health checks, by default that of its REST API"),
        field("check_address", Type::Text, "the address for health checks, which differs if the server is a PgBouncer"),
        field("is_backup", Type::Bool, "whether it is a `backup`"),
        field("is_checked", Type::Bool, "whether HAProxy checks it"),
        field("check_tls", Type::Bool, "whether the check uses TLS"),
    ]);
    let port = Type::record([
        field("name", Type::Text, "its name"),
        field("port", Type::Number, "its port"),
        field("settings", settings.clone(), "its settings"),
        field("servers", Type::list(server.clone()), "its servers"),
    ]);
    Type::record([
        field("settings", settings, "the node's settings"),
        optional("socket", Type::Text, "the runtime socket, if `labrun-agent route` informs HAProxy"),
        field("bind", Type::Text, "the address to listen on"),
        field("sql_port", Type::Number, "the port for SQL"),
        field("stats_port", Type::Number, "the port of the statistics page"),
        field("servers", Type::list(server), "the servers, by default all PostgreSQL nodes"),
        field("ports", Type::list(port), "the other entry points"),
    ])
}
