//! Validates HAProxy nodes: their entry points, how they treat sessions, their health checks and servers.

use std::collections::HashSet;
use std::ops::Range;

use crate::clusters;
use crate::design::never_leads;
use crate::diagnostic::{Code, did_you_mean, nearest};
use crate::entry_points::{self, EntryPoint, takes_writes};
use crate::kinds::postgres::REST_PORT;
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
        let is_usual = |main: &EntryPoint| {
            let expected = main.settings.check_expect.as_deref() == Some("status 200");
            main.settings.check == Some(HaproxyCheck::Http) && expected
        };
        let method = main.and_then(|main| main.settings.check_method.as_deref()).unwrap_or("OPTIONS");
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
        } else if main.is_some_and(is_usual) && HealthPath::of_request(method, path) == HealthPath::Unknown {
            let message = text!("на `{path}` ни один узел не возвращает код 200", "`{path}` returns 200 on no node");
            let help =
                text!("только на лидере код 200 возвращает `/primary`", "`/primary` returns 200 only on the leader");
            self.warning(Code::ProxyCheck, message, place).with_help(help);
        } else if main.is_some_and(is_usual) && !takes_writes(path) {
            let message = text!("на `{path}` код 200 возвращают и реплики", "`{path}` also returns 200 on replicas");
            self.warning(Code::ProxyCheck, message, place).with_help(text!(
                "HAProxy отправлял бы записи на реплику, доступную только для чтения; только на лидере код 200 возвращает \
                 `/primary`. Если точка входа предназначена только для чтения, напишите вместо этого `ports: {{sql: replica}}`",
                "HAProxy would send writes to a read-only replica; `/primary` returns 200 only on the leader. If the \
                 entry point is meant to be read-only, write `ports: {{sql: replica}}` instead"
            ));
        }
    }

    /// Checks how HAProxy treats sessions, and its health checks. They are written to its configuration, so only certain
    /// characters are allowed.
    fn health_check(&mut self, written: &Written<'_>) {
        if let Some((HaproxyMode::Http, own)) = written.get(|settings| settings.mode) {
            let place = self.setting(written, "mode", own);
            self.warning(
                Code::ProxyCheck,
                text!(
                    "HAProxy ожидает HTTP, поэтому клиенты PostgreSQL не смогут подключиться",
                    "HAProxy expects HTTP, so PostgreSQL's clients cannot connect"
                ),
                place,
            )
            .with_help(text!("напишите `mode: tcp` или уберите эту настройку", "write `mode: tcp`, or remove it"));
        }
        if let Some((HaproxyCheck::Tcp, own)) = written.get(|settings| settings.check)
            && written.is_for_writes
        {
            let place = self.setting(written, "check", own);
            self.warning(
                Code::ProxyCheck,
                text!("проверка подключения проходит и на репликах", "a connection check also passes on replicas"),
                place,
            )
            .with_help(text!("напишите `check: http` или уберите эту настройку", "write `check: http`, or remove it"));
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
            let problem = match server {
                _ if !is_node && !to.is_entry_point => {
                    text!("`{}` — не узел PostgreSQL", "`{}` is not a PostgreSQL node", server.node)
                }
                HaproxyServer { port: Some(port), .. } if !to.has_right_port(topology) => {
                    let program = match topology.nodes.get(to.pooler.unwrap_or(to.node)) {
                        Some(Node::Pgbouncer(_)) => "PgBouncer",
                        Some(Node::Haproxy(_)) => "HAProxy",
                        _ => "PostgreSQL",
                    };
                    text!(
                        "{program} на `{}` не слушает порт {port}",
                        "{program} on `{}` does not listen on port {port}",
                        server.node
                    )
                }
                HaproxyServer { check_port: Some(port), .. } if is_node && *port != REST_PORT => {
                    text!(
                        "REST API узла `{}` не слушает порт {port}",
                        "the REST API of `{}` does not listen on port {port}",
                        server.node
                    )
                }
                HaproxyServer { check: Some(false), .. } => {
                    text!("для `{}` нет проверки состояния", "`{}` has no health check", server.node)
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
            self.warning(
                Code::ProxyCheck,
                text!("у HAProxy нет сервера для `{missing}`", "HAProxy has no server for `{missing}`"),
                place,
            )
            .with_help(text!(
                "клиенты не смогут подключиться к этому узлу, когда он станет лидером",
                "clients cannot reach it when it becomes the leader"
            ));
        }
    }

    /// The location of a setting.
    fn setting(&self, written: &Written<'_>, key: &str, own: bool) -> Range<usize> {
        let path = if own { &written.own.1 } else { &written.below.1 };
        self.value(&[path, &[key][..]].concat())
    }
}
