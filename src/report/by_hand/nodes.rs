//! The nodes of a run as containers of the compose project: their names, addresses and files.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::script::{placeholder, word};
use crate::project_commands::OwnProject;
use labrun_compose::project::{Project, Service as ComposeService};
use labrun_lab::entry_points::{self, split};
use labrun_lab::kinds::{Layer, service};
use labrun_lab::model::AgentKind;
use labrun_lab::pooler;
use labrun_record::{NodeFacts, Run};
use labrun_topology::Service;

/// The port that clients of PostgreSQL use by default.
const SQL_PORT: u16 = 5432;

/// The nodes of a run.
pub struct Nodes<'r> {
    run: &'r Run,
    project: &'r Project,
    /// Patroni's configuration files, by node: the path in the container, and the settings.
    configs: BTreeMap<&'r str, (&'r str, Value)>,
    /// The nodes whose REST API uses TLS by now.
    pub encrypted: BTreeSet<String>,
    /// The variables that replace nodes whose role another node can have when the lab is repeated.
    pub variables: BTreeMap<String, String>,
}

impl<'r> Nodes<'r> {
    /// None if a node is not a service of the project.
    pub fn of(run: &'r Run, project: &'r Project) -> Option<Self> {
        let mut configs = BTreeMap::new();
        for node in &run.nodes {
            // The steps have the lab's names.
            if node.compose_service.as_ref().is_some_and(|service| *service != node.name) {
                return None;
            }
            configs.extend(config(run, project, project.service(&node.name)?).map(|found| (node.name.as_str(), found)));
        }
        let encrypted = configs.iter().filter(|(_, (_, settings))| settings["restapi"]["certfile"].is_string());
        let encrypted = encrypted.map(|(node, _)| (*node).to_owned()).collect();
        Some(Nodes { run, project, configs, encrypted, variables: BTreeMap::new() })
    }

    pub fn get(&self, node: &str) -> Option<&'r NodeFacts> {
        self.run.nodes.iter().find(|known| known.name == node)
    }

    /// Whether the project itself lacks the statistics page that the run has read.
    pub fn has_added_statistics(&self, proxy: &str) -> bool {
        OwnProject::of(self.run, self.project).is_some_and(|own| own.has_added_statistics(proxy))
    }

    pub fn service(&self, node: &str) -> Option<&'r ComposeService> {
        self.project.service(node)
    }

    pub fn postgres(&self) -> impl Iterator<Item = &'r str> + use<'r> {
        let all = self.run.nodes.iter().filter(|node| matches!(node.service, Service::Postgres { .. }));
        all.map(|node| node.name.as_str())
    }

    pub fn first_postgres(&self) -> Option<&'r str> {
        self.postgres().next()
    }

    /// Whether a node of the run had labrun-agent, which Patroni replaces in the project.
    pub fn had_labrun_agent(&self) -> bool {
        self.run.nodes.iter().any(|node| matches!(node.service, Service::Postgres { agent: AgentKind::Labrun, .. }))
    }

    /// Whether the node is outside of the database cluster.
    pub fn is_service(&self, node: &str) -> bool {
        self.get(node).is_some_and(|node| node.service.layer() == Layer::Service)
    }

    pub fn dcs(&self, of_node: Option<&str>) -> impl Iterator<Item = &'r NodeFacts> + use<'r> {
        self.run.store_of(of_node).into_iter()
    }

    pub fn proxy(&self) -> Option<&'r str> {
        let found = self.run.nodes.iter().find(|node| matches!(node.service, Service::Haproxy { .. }));
        found.map(|node| node.name.as_str())
    }

    /// The name of the node's cluster.
    pub fn scope(&self, node: &str) -> &str {
        let own = self.run.lab.topology.postgres_nodes().find(|(name, _)| *name == node);
        let plain = || self.run.is_plain().then_some(own?.1.plain_cluster());
        self.settings(node)["scope"].as_str().or_else(plain).unwrap_or_default()
    }

    /// The node's data directory in its container.
    pub fn data_dir(&self, node: &str) -> Option<&str> {
        let plain = || self.service(node)?.environment.get("PGDATA").map(String::as_str);
        self.settings(node)["postgresql"]["data_dir"].as_str().or_else(plain)
    }

    /// The nodes of a cluster.
    pub fn members(&self, scope: &str) -> Vec<&'r str> {
        self.postgres().filter(|node| self.scope(node) == scope).collect()
    }

    /// The settings in the node's configuration file for Patroni.
    pub fn settings(&self, node: &str) -> &Value {
        self.configs.get(node).map_or(&Value::Null, |(_, settings)| settings)
    }

    /// The path of that file in the container.
    pub fn config_path(&self, node: &str) -> Option<&'r str> {
        self.configs.get(node).map(|(path, _)| *path)
    }

    /// The node's name in the network of the project.
    pub fn host(&self, node: &str) -> String {
        self.variables.get(node).map_or_else(|| node.to_owned(), |variable| placeholder(variable))
    }

    /// The word for the node's container.
    pub fn container(&self, node: &str) -> String {
        let name = |node: &str| self.service(node).and_then(|service| service.container_name.as_deref());
        let is_named_alike = || self.run.nodes.iter().all(|node| name(&node.name) == Some(node.name.as_str()));
        match (name(node), self.variables.contains_key(node)) {
            (Some(name), false) => word(name),
            (_, true) if is_named_alike() => word(&self.host(node)),
            _ => format!("\"$(docker compose ps -aq {})\"", word(&self.host(node))),
        }
    }

    /// The word for a page of the node's REST API, or of HAProxy's statistics.
    pub fn url(&self, node: &str, path: &str) -> Option<String> {
        let (Service::Postgres { rest_port: port, .. } | Service::Haproxy { stats_port: port, .. }) =
            self.get(node)?.service
        else {
            return None;
        };
        let scheme = if self.encrypted.contains(node) { "https://" } else { "" };
        Some(word(&format!("{scheme}{}:{port}{path}", self.host(node))))
    }

    /// The number of a named port, or of the default one of an `http` step.
    pub fn http_port(&self, node: &str, name: Option<&str>) -> Option<u16> {
        let service = &self.get(node)?.service;
        let (first, second) = service.ports();
        name.map_or(Some(second.unwrap_or(first)), |name| service.port(name))
    }

    /// The word for a page on such a port.
    pub fn url_at(&self, node: &str, (name, is_encrypted): (Option<&str>, bool), path: &str) -> Option<String> {
        let (port, (_, second)) = (self.http_port(node, name)?, self.get(node)?.service.ports());
        let is_encrypted = is_encrypted || Some(port) == second && self.encrypted.contains(node);
        Some(word(&format!("{}{}:{port}{path}", if is_encrypted { "https://" } else { "" }, self.host(node))))
    }

    /// The part after `postgresql://` for a node, `proxy`, `pooler` or one of their entry points.
    pub fn sql_address(&self, via: &str) -> Option<String> {
        let topology = &self.run.lab.topology;
        let is_pooler = |node: &&NodeFacts| matches!(node.service, Service::Pgbouncer { .. });
        let node = match split(via).map_or(via, |(node, _)| node) {
            "proxy" => self.get(self.proxy().unwrap_or("proxy"))?,
            pooler::ROLE => {
                let mut poolers = self.run.nodes.iter().filter(is_pooler);
                let name = pooler::named_in(via).filter(|name| *name != pooler::CONSOLE);
                poolers.find(|node| name.is_none_or(|name| node.name == name))?
            }
            node => self.get(node)?,
        };
        let port = match node.service {
            Service::Haproxy { .. } if split(via).is_some() => entry_points::find(topology, via)?.port,
            _ => node.service.port("sql")?,
        };
        let port = if port == SQL_PORT { String::new() } else { format!(":{port}") };
        let database = if pooler::is_console(topology, via) { "/pgbouncer" } else { "" };
        Some(format!("{}{port}{database}", self.host(&node.name)))
    }

    /// The folder in which a node gets its folder `certificates`. That of etcd is a volume, because its container is
    /// created again when its settings change.
    pub fn certificates_parent(&self, node: &str) -> Option<&'r str> {
        match self.get(node)?.service {
            Service::Postgres { .. } => Some("/tmp"),
            Service::Etcd { .. } => self.service(node)?.environment.get("ETCD_DATA_DIR").map(String::as_str),
            _ => self.is_service(node).then_some(service::FOLDER),
        }
    }

    /// The value of `nodes` in a check, for the containers.
    pub fn layout(&self) -> Value {
        let upgrade = self.run.lab.topology.upgrade;
        let nodes = self.run.nodes.iter().map(|node| {
            let settings = &self.settings(&node.name)["postgresql"];
            let ports = self.run.lab.topology.ports_of(&node.name).into_iter();
            let layout = json!({
                "ports": ports.map(|port| (port.name, port.number)).collect::<BTreeMap<_, _>>(),
                "dir": self.is_service(&node.name).then_some(service::FOLDER),
                "address": placeholder(&address_variable(&node.name)),
                "data_dir": self.data_dir(&node.name),
                "bin_dir": settings["bin_dir"],
                "new_bin_dir": upgrade.map(|upgrade| format!("/usr/lib/postgresql/{}/bin", upgrade.to)),
                "certificates": self.certificates_parent(&node.name).map(|parent| format!("{parent}/certificates")),
                "can_recreate": true,
            });
            (node.name.clone(), layout)
        });
        nodes.collect()
    }
}

/// The variable with the address of a node's container.
pub fn address_variable(node: &str) -> String {
    format!("address_{}", crate::markdown::slug(node).replace('-', "_"))
}

/// The file that a service's command gives to Patroni.
fn config<'r>(run: &Run, project: &Project, service: &'r ComposeService) -> Option<(&'r str, Value)> {
    let [program, path] = service.command.as_slice() else { return None };
    let in_container = project.files.iter().filter(|file| file.services.contains(&service.name));
    let name = in_container.filter(|_| program == "patroni").find(|file| file.target.as_ref() == Some(path))?;
    let file = run.project.iter().find(|file| file.path == name.path)?;
    Some((path, labrun_lab::yaml::of_patroni(&file.content).ok()?))
}
