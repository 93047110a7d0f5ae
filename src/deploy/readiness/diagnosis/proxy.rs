//! Mistakes in HAProxy's configuration, to explain why sessions do not reach the leader.

use crate::{BackendKind, Deployment};
use labrun_formats::haproxy::{self, Check};
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_observe::ProxyView;
use labrun_observe::haproxy::idle_backups;
use labrun_topology::Service;

/// The parts of HAProxy's configuration that determine where sessions go.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProxyConfig {
    /// The path of the health check; `None` if it only opens a connection.
    check_path: Option<String>,
    /// Whether it expects HTTP instead of PostgreSQL's protocol.
    expects_http: bool,
    /// Whether the lab uses it for reading, so that it need not lead to the leader.
    is_for_readers: bool,
    /// Whether its servers are other entry points, which choose the node.
    is_relay: bool,
    servers: Vec<Server>,
    /// The nodes to which sessions should go.
    nodes: Vec<Ports>,
}

/// A `server` line.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Server {
    name: String,
    node: String,
    port: Option<u16>,
    /// The port for health checks; `None` without a check.
    check_port: Option<u16>,
}

/// The ports of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Ports {
    node: String,
    sql: u16,
    rest: u16,
}

/// The mistake because of which some sessions do not reach the leader now or after a failover, if there is one. HAProxy's
/// health checks can pass nevertheless.
pub fn proxy_mistake(deployment: &Deployment) -> Option<Text> {
    ProxyConfig::of(deployment)?.mistake()
}

impl ProxyConfig {
    /// The configuration that labrun wrote. `None` for a cluster that labrun did not create.
    pub fn of(deployment: &Deployment) -> Option<ProxyConfig> {
        let is_for_readers = deployment.reads_only("proxy").is_some();
        let written = ProxyConfig::written(deployment)?;
        let is_entry_point = |server: &Server| {
            let node = deployment.node(&server.node);
            node.is_some_and(|node| node.console().is_some() || matches!(node.service, Service::Haproxy { .. }))
        };
        let is_relay = !written.servers.is_empty() && written.servers.iter().all(is_entry_point);
        Some(ProxyConfig { is_for_readers, is_relay, ..written })
    }

    /// The same without the purpose of the entry point, which the file does not contain.
    pub fn written(deployment: &Deployment) -> Option<ProxyConfig> {
        let is_own = deployment.kind() != BackendKind::Attached;
        let file = deployment.plan.project.iter().find(|file| is_own && file.path.ends_with(".cfg"))?;
        let nodes = deployment.main_members().filter_map(|node| match node.service {
            Service::Postgres { sql_port: sql, rest_port: rest, .. } => {
                Some(Ports { node: node.name.clone(), sql, rest })
            }
            _ => None,
        });
        let others = || deployment.plan.nodes.iter().flat_map(|node| node.entry_points.iter().skip(1));
        let mut read = ProxyConfig::read(&file.content, |section| others().any(|point| point.name == section));
        // A server that is a PgBouncer has the name of the node behind it.
        for server in
            read.servers.iter_mut().filter(|it| deployment.node(&it.node).is_some_and(|it| it.console().is_some()))
        {
            (server.node, server.port) = (server.name.clone(), None);
        }
        Some(ProxyConfig { nodes: nodes.collect(), ..read })
    }

    /// Reads the main entry point. `is_other` says whether a section belongs to another one.
    fn read(text: &str, is_other: impl Fn(&str) -> bool) -> ProxyConfig {
        let mut read = ProxyConfig::default();
        for pool in haproxy::read(text, &str::to_owned).pools.into_iter().filter(|pool| !is_other(&pool.name)) {
            if let Check::Http { path, .. } = pool.check {
                read.check_path = Some(path);
            }
            read.expects_http |= pool.http.is_some();
            read.servers.extend(pool.servers.into_iter().map(|server| {
                let check_port = server.check_port.or(server.port).filter(|_| server.checked);
                Server { name: server.name, node: server.host, port: server.port, check_port }
            }));
        }
        read
    }

    /// The names of the additional servers, each with its node.
    pub fn second_servers(&self) -> Vec<(String, String)> {
        let second = self.servers.iter().filter(|server| self.node_of(&server.name) != server.name);
        second.map(|server| (server.name.clone(), server.node.clone())).collect()
    }

    /// The node that a server's name means. A node's second server, such as one with another health check, has its own name.
    fn node_of<'a>(&'a self, name: &'a str) -> &'a str {
        let named = |name: &str| self.servers.iter().find(|server| server.name == name);
        let is_node = self.nodes.iter().any(|ports| ports.node == name);
        named(name).filter(|server| !is_node && named(&server.node).is_some()).map_or(name, |server| &server.node)
    }

    /// Why HAProxy does not send all sessions to `leader`, according to its statistics.
    pub fn misrouted(&self, leader: &str, view: &ProxyView) -> Option<Text> {
        if self.is_for_readers || self.is_relay {
            return None;
        }
        let others: Vec<&str> = view.up.iter().map(String::as_str).filter(|node| *node != leader).collect();
        if !others.is_empty() {
            let is_unchecked =
                |node: &&str| self.servers.iter().any(|server| server.name == **node && server.check_port.is_none());
            let (why_ru, why_en) = match &self.check_path {
                // labrun has not written the configuration.
                _ if self.servers.is_empty() => (
                    "его проверка не отличает реплику от лидера; это делает `option httpchk` с путём `/primary`"
                        .to_owned(),
                    "its check does not tell a replica from the leader; `option httpchk` with the path `/primary` does"
                        .to_owned(),
                ),
                _ if others.iter().any(is_unchecked) => (
                    "у этого сервера нет проверки (`check`), и HAProxy всегда считает его живым".to_owned(),
                    "this server has no health check (`check`), so HAProxy always treats it as up".to_owned(),
                ),
                Some(path) => (
                    format!(
                        "проверка `{path}` проходит и там. Проверяйте `/` или `/primary`: на них 200 отвечает только лидер"
                    ),
                    format!(
                        "its check of `{path}` passes there, too. Let it check `/` or `/primary`, where only the leader answers 200"
                    ),
                ),
                None => (
                    "HAProxy проверяет только соединение, а его принимает и реплика. Нужен `check: http` (в haproxy.cfg — `option httpchk`)".to_owned(),
                    "HAProxy only checks the connection, and a replica accepts it, too. Use `check: http` (`option httpchk` in haproxy.cfg)"
                        .to_owned(),
                ),
            };
            let list = others.join(", ");
            if others.iter().all(|node| idle_backups(&view.servers).any(|server| server.name == *node)) {
                return Some(text!(
                    "после смены лидера HAProxy отправлял бы записи на {leader}, как только тот вернётся репликой: {why_ru}",
                    "after a failover, HAProxy would send writes to {leader} as soon as that is back as a standby: {why_en}"
                ));
            }
            return Some(text!(
                "HAProxy отправляет часть записей на {list}, где данные доступны только для чтения: {why_ru}",
                "HAProxy sends some writes to {list}, which is read-only: {why_en}"
            ));
        }
        if view.up.iter().any(|node| node == leader) {
            return None;
        }
        let Some(server) = view.servers.iter().find(|server| server.name == leader) else {
            return Some(text!(
                "в настройках HAProxy нет сервера для {leader}, а это лидер",
                "HAProxy's configuration has no server for {leader}, which is the leader"
            ));
        };
        let rest = self.nodes.iter().find(|ports| ports.node == leader).map(|ports| ports.rest);
        let asked = self.servers.iter().find(|server| server.name == leader).and_then(|server| server.check_port);
        let (ru, en) = match (asked, rest, &self.check_path) {
            (Some(asked), Some(rest), Some(_)) if asked != rest => (
                format!("проверка подключается к порту {asked}, а REST API слушает на {rest}"),
                format!("its health check connects to port {asked}, but the REST API listens on {rest}"),
            ),
            _ if self.servers.is_empty() => (
                format!("его проверка (`httpchk`, `check port`) даёт {}", server.check()),
                format!("its health check (`httpchk`, `check port`) gives {}", server.check()),
            ),
            (_, _, path) => {
                let (path, check) = (path.as_deref().unwrap_or("TCP"), server.check());
                (format!("проверка `{path}` вернула {check}"), format!("its check of `{path}` returned {check}"))
            }
        };
        Some(text!(
            "HAProxy считает лидера {leader} недоступным: {ru}",
            "HAProxy reports the leader {leader} as down: {en}"
        ))
    }

    /// A mistake that health checks do not show.
    pub fn mistake(&self) -> Option<Text> {
        if self.expects_http {
            return Some(text!(
                "HAProxy ждёт HTTP (`mode http`), поэтому клиенты PostgreSQL не могут подключиться; нужен `mode tcp`",
                "HAProxy expects HTTP (`mode http`), so PostgreSQL's clients cannot connect; use `mode tcp`"
            ));
        }
        for server in &self.servers {
            let Some(Ports { node, sql, .. }) = self.nodes.iter().find(|ports| ports.node == server.node) else {
                continue;
            };
            if self.node_of(&server.name) != node {
                let name = &server.name;
                return Some(text!(
                    "сервер `{name}` в настройках HAProxy ведёт на {node}",
                    "the server `{name}` in HAProxy's configuration leads to {node}"
                ));
            }
            if let Some(port) = server.port.filter(|port| port != sql) {
                return Some(text!(
                    "HAProxy подключается к {node} на порту {port}, а PostgreSQL там слушает на {sql}",
                    "HAProxy connects to {node} on port {port}, but PostgreSQL listens on {sql} there"
                ));
            }
        }
        if self.is_for_readers || self.is_relay {
            return None;
        }
        let missing = self.nodes.iter().find(|ports| !self.servers.iter().any(|server| server.node == ports.node))?;
        let node = &missing.node;
        (!self.servers.is_empty()).then(|| {
            text!("в настройках HAProxy нет сервера для {node}, и клиенты не попадут на него, когда он станет лидером", "HAProxy's configuration has no server for {node}, so clients cannot reach it when it becomes the leader")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_lab::model::Lang;
    use labrun_observe::ServerView;

    const RIGHT: &str = "listen stats\n mode http\n bind *:7000\nlisten postgres\n option httpchk\n \
                         server a a:5432 maxconn 9 check port 8008\n server b b:5432 check port 8008\n";

    fn read(text: &str) -> ProxyConfig {
        let nodes = ["a", "b"].map(|node| Ports { node: node.to_owned(), sql: 5432, rest: 8008 });
        ProxyConfig { nodes: nodes.into(), ..ProxyConfig::read(text, |section| section == "read") }
    }

    #[test]
    fn mistakes_that_health_checks_do_not_show_are_found() {
        let found = |from: &str, to: &str| {
            assert!(RIGHT.contains(from), "{from}");
            read(&RIGHT.replace(from, to)).mistake().map(|text| text.get(Lang::En).to_owned()).unwrap_or_default()
        };
        assert_eq!(found("listen", "listen"), "");
        assert!(found("postgres\n", "postgres\n mode http\n").contains("use `mode tcp`"));
        assert_eq!(
            found("b:5432", "b:5433"),
            "HAProxy connects to b on port 5433, but PostgreSQL listens on 5432 there"
        );
        assert_eq!(found("b:5432", "a:5432"), "the server `b` in HAProxy's configuration leads to a");
        assert!(found(" server b b:5432 check port 8008\n", "").contains("no server for b"));
    }

    /// Why not all sessions reach `a`, if these servers are up.
    fn why(up: &[&str], from: &str, to: &str) -> String {
        let server = |name: &str| ServerView {
            name: name.to_owned(),
            section: "postgres".to_owned(),
            status: if up.contains(&name) { "UP" } else { "DOWN" }.to_owned(),
            check_status: "L7STS".to_owned(),
            check_code: Some(503),
            sessions: 0,
            is_backup: false,
        };
        let up = up.iter().map(|name| (*name).to_owned()).collect();
        let view = ProxyView { servers: vec![server("a"), server("b")], up, ..ProxyView::default() };
        let text = read(&RIGHT.replace(from, to)).misrouted("a", &view);
        text.map(|text| text.get(Lang::En).to_owned()).unwrap_or_default()
    }

    #[test]
    fn an_entry_point_for_readers_is_no_mistake() {
        let with_second =
            format!("{RIGHT}listen read\n option httpchk OPTIONS /replica\n server b b:5432 check port 8008\n");
        assert_eq!(read(&with_second), read(RIGHT), "only the main entry point is read");
        let only_b = RIGHT.replace(" server a a:5432 maxconn 9 check port 8008\n", "");
        assert!(read(&only_b).mistake().is_some());
        assert_eq!(ProxyConfig { is_for_readers: true, ..read(&only_b) }.mistake(), None);
    }

    #[test]
    fn a_second_server_for_a_node_is_no_mistake() {
        let second = " server a-tls a:5432 check port 8008 check-ssl\n server b";
        assert_eq!(read(&RIGHT.replace(" server b", second)).mistake(), None);
        assert_eq!(read(&RIGHT.replace(" server b", second)).second_servers(), [("a-tls".into(), "a".into())]);
    }

    #[test]
    fn wrong_health_checks_are_explained() {
        assert_eq!(why(&["a"], "", ""), "");
        assert!(
            why(&["a", "b"], "httpchk", "httpchk GET /health").contains("its check of `/health` passes there, too")
        );
        assert!(why(&["a", "b"], "b:5432 check port 8008", "b:5432").contains("has no health check"));
        assert!(why(&["a", "b"], " option httpchk\n", "").contains("only checks the connection"));
        assert!(why(&[], "8008", "8009").ends_with("connects to port 8009, but the REST API listens on 8008"));
        assert!(why(&[], "", "").ends_with("its check of `/` returned L7STS 503"));
    }
}
