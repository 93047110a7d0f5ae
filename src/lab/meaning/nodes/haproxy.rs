//! Validates HAProxy nodes: their entry points, how they treat sessions, their health checks and servers.

use std::collections::HashSet;
use std::ops::Range;

use crate::clusters;
use crate::design::never_leads;
use crate::design::rules::proxy::{Passes, ProxyMistake, ServerPorts};
use crate::diagnostic::{Code, did_you_mean, nearest};
use crate::entry_points::{self, EntryPoint, takes_writes};
use crate::kinds::postgres::{REST_PORT, SQL_PORT};
use crate::meaning::Meaning;
use crate::model::{
    HaproxyCheck, HaproxyMode, HaproxyNode, HaproxyPort, HaproxyServer, HaproxySettings, Node, Topology,
};
use crate::patroni_keys::is_host;
use crate::settings;
use crate::{HealthPath, text};

/// Names in haproxy.cfg that an entry point cannot have.
const RESERVED: [&str; 2] = ["stats", "postgres"];
/// The maximum number of entry points. Their ports follow each other.
const MAX_PORTS: usize = 20;

/// Settings as written in the lab, with the keys that lead to them.
struct Written<'a> {
    own: (&'a HaproxySettings, Vec<&'a str>),
    /// Those that apply where `own` has none.
    below: (&'a HaproxySettings, Vec<&'a str>),
    /// Whether the health check should select the leader.
    is_for_writes: bool,
}

impl<'a> Written<'a> {
    /// A setting, and whether it is one of `own`.
    fn get<T>(&self, which: impl Fn(&'a HaproxySettings) -> Option<T>) -> Option<(T, bool)> {
        which(self.own.0).map(|value| (value, true)).or_else(|| Some((which(self.below.0)?, false)))
    }
}

impl Meaning<'_> {
    pub(crate) fn haproxy(&mut self, topology: &Topology, name: &str, node: &HaproxyNode) {
        self.entry_points(name, node);
        let points = entry_points::entry_points(topology, node);
        let main = points.first();
        let is_relay = main.is_some_and(|main| main.is_relay(topology));
        let node_settings = Written {
            own: (&node.settings, vec!["topology", "nodes", name, "settings"]),
            below: (&topology.defaults.haproxy.settings, vec!["topology", "defaults", "haproxy", "settings"]),
            is_for_writes: !is_relay
                && main.is_some_and(|main| !main.has_role || main.selects().is_some_and(takes_writes)),
        };
        self.haproxy_settings(topology, &node_settings, main.filter(|main| !main.has_role));
        let none = HaproxySettings::default();
        for point in &points {
            if let Some(HaproxyPort::Settings(own)) = node.ports.get(&point.name) {
                let written = Written {
                    own: (own, vec!["topology", "nodes", name, "ports", &point.name]),
                    below: (&none, Vec::new()),
                    is_for_writes: point.is_main() && !is_relay,
                };
                self.haproxy_settings(topology, &written, Some(point).filter(|point| point.is_main()));
            }
            self.route(name, node, point);
            self.relay(topology, name, point);
        }
    }

    /// Checks that `labrun-agent route` can inform HAProxy about an entry point, if it should.
    fn route(&mut self, name: &str, node: &HaproxyNode, point: &EntryPoint) {
        if !point.is_informed() || point.can_be_informed() {
            return;
        }
        let path = ["topology", "nodes", name, "ports", &point.name];
        let place = self.key(if node.ports.contains_key(&point.name) { &path } else { &path[..3] });
        self.error(
            Code::UnknownValue,
            text!(
                "с `route: store` точке входа `{}` нужны проверки через REST API узлов",
                "with `route: store`, the entry point `{}` needs health checks that use the REST API of the nodes",
                point.name
            ),
            place,
        )
        .with_help(text!(
            "уберите `check: tcp`, `check_expect` и `check: false` у серверов или напишите `route: checks`",
            "remove `check: tcp`, `check_expect`, and `check: false` of the servers, or write `route: checks`"
        ));
    }

    /// Checks the names of entry points, and that the published ones exist.
    fn entry_points(&mut self, name: &str, node: &HaproxyNode) {
        let path = ["topology", "nodes", name, "ports"];
        if node.ports.len() > MAX_PORTS {
            let place = self.key(&path);
            let message = text!(
                "у `{name}` {} точек входа, а предел — {MAX_PORTS}",
                "`{name}` has {} entry points, the maximum is {MAX_PORTS}",
                node.ports.len()
            );
            self.error(Code::TooLarge, message, place);
        }
        for port in node.ports.keys() {
            let place = self.key(&[&path[..], &[port]].concat());
            if RESERVED.contains(&port.as_str()) {
                self.error(
                    Code::BadName,
                    text!("точка входа не может называться `{port}`", "`{port}` cannot be the name of an entry point"),
                    place,
                )
                .with_help(text!(
                    "в haproxy.cfg уже есть раздел с таким именем; возьмите другое, например `read`",
                    "haproxy.cfg already has a section with this name; use another one, such as `read`"
                ));
            } else {
                self.id(port, place);
            }
        }
        for port in node.publish.others.keys().filter(|port| !node.ports.contains_key(*port)) {
            let place = self.key(&["topology", "nodes", name, "publish", port]);
            let known = || ["sql", "stats"].into_iter().chain(node.ports.keys().map(String::as_str));
            let help = match nearest(port, known()) {
                Some(near) => did_you_mean(near),
                None => text!(
                    "добавьте её в `ports`, например `ports: {{{port}: replica}}`",
                    "add it to `ports`, for example `ports: {{{port}: replica}}`"
                ),
            };
            self.error(
                Code::UnknownKey,
                text!("у `{name}` нет точки входа `{port}`", "`{name}` has no entry point `{port}`"),
                place,
            )
            .with_help(help);
        }
    }

    /// Checks settings. `main` is the main entry point, if they determine which nodes it leads to.
    fn haproxy_settings(&mut self, topology: &Topology, written: &Written<'_>, main: Option<&EntryPoint>) {
        type Which = fn(&HaproxySettings) -> Option<&String>;
        let times: [(&str, Which); 5] = [
            ("timeout_client", |settings| settings.timeout_client.as_ref()),
            ("timeout_connect", |settings| settings.timeout_connect.as_ref()),
            ("timeout_server", |settings| settings.timeout_server.as_ref()),
            ("timeout_check", |settings| settings.timeout_check.as_ref()),
            ("inter", |settings| settings.inter.as_ref()),
        ];
        for (key, which) in times {
            let text = written.get(which).filter(|(text, _)| settings::haproxy_ms(text).unwrap_or(0) == 0);
            if let Some((text, own)) = text {
                let place = self.setting(written, key, own);
                self.error(
                    Code::UnknownValue,
                    text!(
                        "`{text}` — недопустимая длительность для HAProxy",
                        "`{text}` is not a valid time for HAProxy"
                    ),
                    place,
                )
                .with_help(text!(
                    "напишите целое число и `ms`, `s`, `m`, `h` или `d`: `500ms`, `3s`, `30m`",
                    "write an integer and `ms`, `s`, `m`, `h` or `d`: `500ms`, `3s`, `30m`"
                ));
            }
        }
        self.health_check(written);
        self.servers(topology, written);
        let Some((path, own)) = written.get(|settings| settings.check_path.as_ref()) else { return };
        let place = self.setting(written, "check_path", own);
        let sound = path.starts_with('/') && path.chars().all(|c| c.is_ascii_graphic() && !"#\"'\\".contains(c));
        if !sound {
            self.error(
                Code::UnknownValue,
                text!("`{path}` — недопустимый путь", "`{path}` is not a valid path"),
                place,
            )
            .with_help(text!(
                "путь начинается с `/` и не содержит пробелов и кавычек",
                "a path starts with `/` and contains no spaces or quotes"
            ));
        } else if let Some(mistake) = main.and_then(mistake_in_request) {
            let mut help = mistake.remedy_in_lab();
            if matches!(mistake, ProxyMistake::Request { passes: Passes::Replicas, .. }) {
                help = text!(
                    "{help}; точка входа только для чтения задаётся как `ports: {{sql: replica}}`",
                    "{help}; an entry point that is meant to be read-only is written as `ports: {{sql: replica}}`"
                );
            }
            self.warning(Code::ProxyCheck, mistake.reason(), place).with_help(help);
        }
    }

    /// Only a warning, because a lab can show a mistake.
    fn proxy_mistake(&mut self, mistake: &ProxyMistake, place: Range<usize>) {
        self.warning(Code::ProxyCheck, mistake.reason(), place).with_help(mistake.remedy_in_lab());
    }

    /// Checks how HAProxy treats sessions, and its health checks. They are written to its configuration, so only certain
    /// characters are allowed.
    fn health_check(&mut self, written: &Written<'_>) {
        if let Some((HaproxyMode::Http, own)) = written.get(|settings| settings.mode) {
            let place = self.setting(written, "mode", own);
            self.proxy_mistake(&ProxyMistake::ExpectsHttp, place);
        }
        if let Some((HaproxyCheck::Tcp, own)) = written.get(|settings| settings.check)
            && written.is_for_writes
        {
            let place = self.setting(written, "check", own);
            self.proxy_mistake(&ProxyMistake::OnlyConnects, place);
        }
        if let Some((method, own)) = written.get(|settings| settings.check_method.as_ref())
            && (method.is_empty() || !method.chars().all(|c| c.is_ascii_uppercase()))
        {
            let place = self.setting(written, "check_method", own);
            self.error(
                Code::UnknownValue,
                text!("`{method}` — не метод HTTP", "`{method}` is not an HTTP method"),
                place,
            )
            .with_help(text!("напишите `OPTIONS`, `GET` или `HEAD`", "write `OPTIONS`, `GET` or `HEAD`"));
        }
        if let Some((expect, own)) = written.get(|settings| settings.check_expect.as_ref())
            && (expect.trim().is_empty()
                || !expect.chars().all(|c| (c.is_ascii_graphic() || c == ' ') && !"#$`".contains(c)))
        {
            let place = self.setting(written, "check_expect", own);
            self.error(
                Code::UnknownValue,
                text!("`{expect}` — недопустимый ожидаемый ответ", "`{expect}` is not a valid response"),
                place,
            )
            .with_help(text!(
                "напишите то, что следует за `http-check expect`, например `status 200`",
                "write what follows `http-check expect`, for example `status 200`"
            ));
        }
    }

    /// Checks the servers of HAProxy. A wrong one is only a warning, because a lab can show a mistake.
    fn servers(&mut self, topology: &Topology, written: &Written<'_>) {
        let Some((servers, own)) = written.get(|settings| settings.servers.as_ref()) else { return };
        let place = self.setting(written, "servers", own);
        let mut names = HashSet::new();
        for server in servers {
            let to = server.destination(topology);
            let shown = to.name;
            if let Some(wrong) = [shown, to.node].into_iter().find(|name| !is_host(name)) {
                self.error(
                    Code::BadName,
                    text!("`{wrong}` — недопустимое имя сервера", "`{wrong}` is not a valid name of a server"),
                    place.clone(),
                )
                .with_help(text!("напишите имя узла", "write the name of a node"));
            } else if !names.insert(shown) {
                self.error(
                    Code::Twice,
                    text!("два сервера называются `{shown}`", "two servers have the name `{shown}`"),
                    place.clone(),
                )
                .with_help(text!("задайте другое имя в `name`", "set a different `name`"));
            }
            let is_node = matches!(topology.nodes.get(to.node), Some(Node::Postgres(_)));
            if let Some(mistake) = mistake_in_server(topology, server) {
                self.proxy_mistake(&mistake, place.clone());
                continue;
            }
            let problem = match server {
                _ if !is_node && !to.is_entry_point => {
                    text!("`{}` — не узел PostgreSQL", "`{}` is not a PostgreSQL node", server.node)
                }
                HaproxyServer { port: Some(port), .. } if !to.has_right_port(topology) => {
                    let is_proxy = matches!(topology.nodes.get(to.pooler.unwrap_or(to.node)), Some(Node::Haproxy(_)));
                    let program = if is_proxy { "HAProxy" } else { "PgBouncer" };
                    text!(
                        "{program} на `{}` не слушает порт {port}",
                        "{program} on `{}` does not listen on port {port}",
                        server.node
                    )
                }
                _ => continue,
            };
            self.warning(Code::ProxyCheck, problem, place.clone()).with_help(text!(
                "без `servers` у HAProxy есть верный сервер для каждого узла PostgreSQL",
                "without `servers`, HAProxy has the right server for every PostgreSQL node"
            ));
        }
        // A server with an unknown node may be the missing one. This was already reported.
        if !written.is_for_writes || servers.iter().any(|server| !topology.nodes.contains_key(&server.node)) {
            return;
        }
        let reached: HashSet<&str> = servers.iter().map(|server| server.destination(topology).node).collect();
        // HAProxy can belong to another cluster than the first one, or to several.
        let served = topology.postgres_nodes().filter(|(name, _)| reached.contains(name));
        let own = Vec::from_iter(served.map(|(_, node)| clusters::of_node(topology, node)));
        let missing = topology.postgres_nodes().find(|(name, node)| {
            !reached.contains(name)
                && (own.is_empty() || own.contains(&clusters::of_node(topology, node)))
                && never_leads(&settings::patroni(&topology.defaults, node)).is_none()
        });
        if let Some((missing, _)) = missing {
            self.proxy_mistake(&ProxyMistake::NoServer { node: missing.to_owned() }, place);
        }
    }

    /// The location of a setting.
    fn setting(&self, written: &Written<'_>, key: &str, own: bool) -> Range<usize> {
        let path = if own { &written.own.1 } else { &written.below.1 };
        self.value(&[path, &[key][..]].concat())
    }
}

/// Why the request of a usual HTTP check does not single out the leader.
fn mistake_in_request(point: &EntryPoint) -> Option<ProxyMistake> {
    let settings = &point.settings;
    let is_usual = settings.check == Some(HaproxyCheck::Http) && settings.check_expect.as_deref() == Some("status 200");
    // The leader of a standby cluster is one, too.
    if !is_usual || HealthPath::of_get(settings.check_path.as_deref()?) == HealthPath::StandbyLeader {
        return None;
    }
    ProxyMistake::of_check(&point.health_check())
}

/// The ports of a server that is a PgBouncer or another HAProxy are not judged here.
fn mistake_in_server(topology: &Topology, server: &HaproxyServer) -> Option<ProxyMistake> {
    let to = server.destination(topology);
    let is_node = matches!(topology.nodes.get(to.node), Some(Node::Postgres(_)));
    if !is_node && !to.is_entry_point {
        return None;
    }

    let ports = ServerPorts {
        name: to.name,
        port: server.port,
        is_checked: server.check != Some(false),
        check_port: server.check_port.or(Some(REST_PORT)),
    };
    if is_node
        && to.pooler.is_none()
        && let Some(mistake) = ports.mistake_in_port(SQL_PORT)
    {
        return Some(mistake);
    }
    ports.mistake_in_check(is_node.then_some(REST_PORT))
}
