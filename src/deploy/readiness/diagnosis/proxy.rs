//! Reads the configuration of a deployment's HAProxy, so that the rules can say why sessions do not reach the leader.

use std::sync::Arc;

use labrun_compose::{Submission, routing};
use labrun_formats::haproxy::{Pool, Server};
use labrun_lab::design::Tags;
use labrun_lab::design::rules::Defect;
use labrun_lab::design::rules::proxy::{ProxyMistake, ServerPorts};
use labrun_lab::diagnostic::File;
use labrun_lab::text;
use labrun_topology::Service;

use super::watch::settings;
use crate::Deployment;
use crate::deployment::proxy::node_of_server;

/// The entry point for writes. The default stands for a configuration that labrun cannot read.
#[derive(Debug, Clone, Default)]
pub struct ProxyConfig {
    pub(super) pool: Option<Pool>,
    /// The student's own file. Without it, a mistake is one in the lab.
    pub(super) file: Option<Arc<File>>,
    /// Whether it need not choose the leader: it is for reading, or its servers are other entry points.
    pub(super) is_exempt: bool,
    /// The nodes to which sessions should go.
    pub(super) nodes: Vec<Destination>,
}

/// A PostgreSQL node behind HAProxy.
#[derive(Debug, Clone)]
pub(super) struct Destination {
    pub name: String,
    /// The hosts in `server` lines that mean it.
    pub hosts: Vec<String>,
    pub sql: u16,
    /// `None` if the files do not show it.
    pub rest: Option<u16>,
    pub may_lead: bool,
}

/// The mistake in a lab because of which some sessions do not reach the leader now or after a failover, if there is one.
/// HAProxy's health checks can pass nevertheless.
pub fn proxy_mistake(deployment: &Deployment) -> Option<Defect> {
    ProxyConfig::of(deployment)?.mistake()
}

impl ProxyConfig {
    /// The configuration that labrun wrote. `None` for a cluster that labrun did not create.
    pub fn of(deployment: &Deployment) -> Option<ProxyConfig> {
        let mut config = ProxyConfig::written(deployment)?;
        let is_entry_point = |server: &Server| {
            let node = deployment.node(&server.host);
            node.is_some_and(|node| node.console().is_some() || matches!(node.service, Service::Haproxy { .. }))
        };
        let is_relay = !config.servers().is_empty() && config.servers().iter().all(is_entry_point);
        config.is_exempt = is_relay || deployment.reads_only("proxy").is_some();

        let settings = settings(deployment);
        for node in &mut config.nodes {
            node.may_lead = settings.get(&node.name).is_none_or(|it| Tags::read(&it["tags"]).never_leads.is_none());
        }
        Some(config)
    }

    /// The same without the purpose of the entry point and the tags of the nodes.
    fn written(deployment: &Deployment) -> Option<ProxyConfig> {
        deployment.proxy_file()?;
        let pool = deployment.main_pool();

        let nodes = deployment.main_members().filter_map(|node| match node.service {
            Service::Postgres { sql_port, rest_port, .. } => Some(Destination {
                name: node.name.clone(),
                hosts: vec![node.name.clone()],
                sql: sql_port,
                rest: Some(rest_port),
                may_lead: true,
            }),
            _ => None,
        });
        Some(ProxyConfig { pool, file: None, is_exempt: false, nodes: nodes.collect() })
    }

    /// The configuration in the files of a compose project, if it has one HAProxy, and that gets its file as it is written.
    pub fn of_project(deployment: &Deployment) -> Option<ProxyConfig> {
        let files = deployment.plan.project.iter().map(|file| Arc::new(File::new(&file.path, &file.content)));
        let submission = Submission::of(&files.collect::<Vec<_>>());
        let [(haproxy, Some(service))] = &submission.proxies[..] else { return None };
        if service.startup.may_write_files() || deployment.plan.ignored_files.contains(&haproxy.file.name) {
            return None;
        }

        let mut nodes = Vec::new();
        for planned in &deployment.plan.nodes {
            let service = planned.compose_service.as_ref().unwrap_or(&planned.name);
            let Some(member) = submission.member_of(service) else { continue };
            nodes.push(Destination {
                name: planned.name.clone(),
                hosts: member.service.iter().flat_map(|own| own.names()).cloned().collect(),
                sql: member.sql_port(),
                rest: member.known_port("restapi"),
                may_lead: true,
            });
        }
        let pool = routing::entry(haproxy, &submission)?.clone();
        Some(ProxyConfig { pool: Some(pool), file: Some(Arc::clone(&haproxy.file)), is_exempt: false, nodes })
    }

    fn servers(&self) -> &[Server] {
        self.pool.as_ref().map_or(&[], |pool| &pool.servers)
    }

    pub(super) fn node(&self, name: &str) -> Option<&Destination> {
        self.nodes.iter().find(|node| node.name == name)
    }

    /// The first server that leads to a node.
    pub(super) fn server_of(&self, node: &Destination) -> Option<&Server> {
        self.servers().iter().find(|server| node.hosts.contains(&server.host))
    }

    /// A mistake in a lab that health checks do not show.
    fn mistake(&self) -> Option<Defect> {
        if self.pool.as_ref()?.http.is_some() {
            return Some(in_lab(&ProxyMistake::ExpectsHttp));
        }
        for server in self.servers() {
            let Some(node) = self.node(&server.host) else { continue };
            if node_of_server(self.servers(), &server.name, |name| self.node(name).is_some()) != node.name {
                return Some(misnamed(&server.name, &node.name));
            }
            if let Some(mistake) = ServerPorts::from(server).mistake_in_port(node.sql) {
                return Some(in_lab(&mistake));
            }
        }

        if self.is_exempt {
            return None;
        }
        let missing = self.nodes.iter().find(|node| node.may_lead && self.server_of(node).is_none())?;
        Some(in_lab(&ProxyMistake::NoServer { node: missing.name.clone() }))
    }
}

fn in_lab(mistake: &ProxyMistake) -> Defect {
    Defect { reason: mistake.reason(), remedy: mistake.remedy_in_lab() }
}

fn misnamed(server: &str, node: &str) -> Defect {
    Defect {
        reason: text!(
            "сервер `{server}` в настройках HAProxy ведёт на {node}",
            "the server `{server}` in HAProxy's configuration leads to {node}"
        ),
        remedy: text!("укажите у него в `node` узел с этим именем", "set its `node` to the node with that name"),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use labrun_formats::haproxy;

    use super::*;

    pub const RIGHT: &str = "listen stats\n mode http\n bind *:7000\nlisten postgres\n option httpchk\n \
                             server a a:5432 maxconn 9 check port 8008\n server b b:5432 check port 8008\n";

    pub fn read(text: &str) -> ProxyConfig {
        let nodes = ["a", "b"].map(|name| Destination {
            name: name.to_owned(),
            hosts: vec![name.to_owned()],
            sql: 5432,
            rest: Some(8008),
            may_lead: true,
        });
        let pool = haproxy::read(text, &str::to_owned).pools.into_iter().find(|pool| pool.name == "postgres");
        ProxyConfig { pool, nodes: nodes.into(), ..ProxyConfig::default() }
    }

    #[test]
    fn mistakes_that_health_checks_do_not_show_are_found() {
        let found = |from: &str, to: &str| {
            assert!(RIGHT.contains(from), "{from}");
            read(&RIGHT.replace(from, to))
                .mistake()
                .map_or_default(|it| format!("{}; {}", it.reason.en(), it.remedy.en()))
        };
        assert_eq!(found("listen", "listen"), "");
        assert!(found("postgres\n", "postgres\n mode http\n").ends_with("write `mode: tcp`"));
        assert!(
            found("b:5432", "b:5433").starts_with("HAProxy connects to b on port 5433, but PostgreSQL listens on 5432")
        );
        assert!(found("b:5432", "a:5432").starts_with("the server `b` in HAProxy's configuration leads to a"));
        assert!(found(" server b b:5432 check port 8008\n", "").contains("no server for `b`"));
    }

    #[test]
    fn a_node_needs_no_server_if_it_never_gets_writes() {
        let mut only_b = read(&RIGHT.replace(" server a a:5432 maxconn 9 check port 8008\n", ""));
        assert!(only_b.mistake().is_some());
        assert_eq!(ProxyConfig { is_exempt: true, ..only_b.clone() }.mistake(), None);
        only_b.nodes[0].may_lead = false;
        assert_eq!(only_b.mistake(), None);
    }

    #[test]
    fn a_second_server_for_a_node_is_no_mistake() {
        let second = " server a-tls a:5432 check port 8008 check-ssl\n server b";
        assert_eq!(read(&RIGHT.replace(" server b", second)).mistake(), None);
    }
}
