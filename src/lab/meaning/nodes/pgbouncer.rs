//! Validates PgBouncer nodes: where they connect, and settings that are written to their configuration file.

use crate::clusters;
use crate::diagnostic::{Code, did_you_mean, listed, nearest};
use crate::entry_points::{self, MAIN, takes_writes};
use crate::meaning::Meaning;
use crate::model::{Node, PgbouncerNode, PgbouncerSettings, Topology};
use crate::pooler;
use crate::text;

impl Meaning<'_> {
    pub(crate) fn pgbouncer(&mut self, topology: &Topology, name: &str, node: &PgbouncerNode) {
        self.pooled(topology, name, node);
        self.routed(topology, name, node);
        let levels = [
            (&node.settings, vec!["topology", "nodes", name, "settings"]),
            (&topology.defaults.pgbouncer.settings, vec!["topology", "defaults", "pgbouncer", "settings"]),
        ];
        for (settings, path) in levels {
            self.one_line(settings, &path);
        }
    }

    /// Checks that the node to which PgBouncer connects exists.
    fn pooled(&mut self, topology: &Topology, name: &str, node: &PgbouncerNode) {
        if pooler::target(topology, node).is_some() {
            return;
        }
        let targets = targets(topology);
        let known = || targets.iter().map(String::as_str);
        let Some(to) = &node.to else {
            let place = self.key(&["topology", "nodes", name]);
            let message = text!(
                "`{name}` подключается к HAProxy, а узла `kind: haproxy` нет",
                "`{name}` connects to HAProxy, but there is no node of kind `haproxy`"
            );
            self.error(Code::MissingKind, message, place).with_help(text!(
                "добавьте его или укажите узел PostgreSQL: `to: ИМЯ`",
                "add one, or name a PostgreSQL node: `to: NAME`"
            ));
            return;
        };
        let help = match nearest(to, known()) {
            Some(near) => did_you_mean(near),
            None => text!("можно указать: {}", "possible values: {}", listed(known())),
        };
        let place = self.value(&["topology", "nodes", name, "to"]);
        let message = text!("`{name}` не может подключиться к `{to}`", "`{name}` cannot connect to `{to}`");
        self.error(Code::UnknownTarget, message, place).with_help(help);
    }

    /// `labrun-agent route` follows the leader of the lab's first cluster.
    fn routed(&mut self, topology: &Topology, name: &str, node: &PgbouncerNode) {
        if !node.is_routed() {
            return;
        }
        let to = node.to.as_deref().unwrap_or("proxy");
        let is_elsewhere = match topology.nodes.get(to) {
            Some(Node::Postgres(own)) => {
                let first = topology.postgres_nodes().next().and_then(|(_, first)| clusters::of_node(topology, first));
                clusters::of_node(topology, own) != first
            }
            _ => entry_points::find(topology, to).is_some_and(|point| !point.selects().is_none_or(takes_writes)),
        };
        let message = if topology.is_plain() {
            text!(
                "для `route: store` нужны агенты и хранилище, а с `agent: none` их нет",
                "`route: store` needs agents and a store, and there are none with `agent: none`"
            )
        } else if is_elsewhere {
            text!(
                "`route: store` следит за лидером первого кластера, а `{to}` ведёт к другим узлам",
                "`route: store` follows the leader of the first cluster, but `{to}` leads to other nodes"
            )
        } else {
            return;
        };
        let place = self.value(&["topology", "nodes", name, "route"]);
        self.error(Code::UnknownValue, message, place).with_help(text!("уберите `route`", "remove `route`"));
    }

    /// A line break would end a setting and start another one.
    fn one_line(&mut self, settings: &PgbouncerSettings, path: &[&str]) {
        let texts = [
            ("server_reset_query", &settings.server_reset_query),
            ("ignore_startup_parameters", &settings.ignore_startup_parameters),
        ];
        for (key, _) in texts.into_iter().filter(|(_, text)| text.iter().any(|text| text.contains(char::is_control))) {
            let place = self.value(&[path, &[key]].concat());
            self.error(
                Code::UnknownValue,
                text!("`{key}` должен быть одной строкой", "`{key}` must be a single line"),
                place,
            );
        }
    }
}

/// Everything to which PgBouncer can connect.
fn targets(topology: &Topology) -> Vec<String> {
    let of_node = |(name, node): (&String, &Node)| match node {
        Node::Postgres(_) => vec![name.clone()],
        Node::Haproxy(node) => {
            let points = entry_points::entry_points(topology, node).into_iter();
            points
                .map(|point| if point.name == MAIN { name.clone() } else { format!("{name}:{}", point.name) })
                .collect()
        }
        _ => Vec::new(),
    };
    topology.nodes.iter().flat_map(of_node).collect()
}
