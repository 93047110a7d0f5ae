//! The entry points of an HAProxy node with their settings: those in `ports` override the node's, which override the lab's
//! defaults, which override labrun's defaults.

use serde_json::Value;

use labrun_formats::haproxy::Check;

use crate::topology::{
    HaproxyCheck, HaproxyMode, HaproxyNode, HaproxyPort, HaproxyRoute, HaproxyServer, HaproxySettings, HaproxyTarget,
    Node, NodeDefaults, Topology,
};
use crate::{HealthPath, settings};
use labrun_formats::config::SyncMode;

/// The name of the main entry point, which every HAProxy node has.
pub const MAIN: &str = "sql";
/// Its port. The other entry points have the ports after it.
const MAIN_PORT: u16 = 5432;

/// An entry point of an HAProxy node.
#[derive(Debug, Clone)]
pub struct EntryPoint {
    /// Its name.
    pub name: String,
    /// Its port.
    pub port: u16,
    /// Its settings, with defaults.
    pub settings: HaproxySettings,
    /// Whether the lab names the role of the nodes that get its sessions.
    pub has_role: bool,
}

impl EntryPoint {
    /// Whether it is the main one.
    pub fn is_main(&self) -> bool {
        self.name == MAIN
    }

    /// How steps select it on this node: `NODE` for the main one, otherwise `NODE:NAME`.
    pub fn address(&self, node: &str) -> String {
        if self.is_main() { node.to_owned() } else { format!("{node}:{}", self.name) }
    }

    /// Whether all its servers are other entry points, so that it does not look at the roles of the nodes.
    pub fn is_relay(&self, topology: &Topology) -> bool {
        let servers = self.settings.servers.as_deref().unwrap_or_default();
        !servers.is_empty() && servers.iter().all(|server| server.destination(topology).is_entry_point)
    }

    /// Its health check, as HAProxy's configuration has it.
    pub fn health_check(&self) -> Check {
        let settings = &self.settings;
        if settings.check == Some(HaproxyCheck::Tcp) {
            return Check::Connect { span: None };
        }
        Check::Http {
            method: settings.check_method.as_deref().unwrap_or("OPTIONS").to_owned(),
            path: settings.check_path.as_deref().unwrap_or("/").to_owned(),
            expect: settings.check_expect.clone(),
            span: 0..0,
        }
    }

    /// Whether `labrun-agent route` informs HAProxy about its servers.
    pub fn is_informed(&self) -> bool {
        self.settings.route == Some(HaproxyRoute::Store)
    }

    /// Whether it could do so: it sends the requests of the health checks itself.
    pub fn can_be_informed(&self) -> bool {
        let is_checked = |servers: &Vec<HaproxyServer>| servers.iter().any(|server| server.check != Some(false));
        self.settings.check == Some(HaproxyCheck::Http)
            && self.settings.check_expect.as_deref() == Some("status 200")
            && self.settings.servers.as_ref().is_none_or(is_checked)
    }

    /// The path of the agents' REST API that returns 200 on the nodes that get its sessions; `None` if this cannot be
    /// predicted.
    pub fn selects(&self) -> Option<&str> {
        match self.settings.check {
            Some(HaproxyCheck::Tcp) => Some(path(HaproxyTarget::Any, false)),
            _ if self.settings.check_expect.as_deref() == Some("status 200") => self.settings.check_path.as_deref(),
            _ => None,
        }
    }
}

/// The entry points of a node; the main one is the first.
pub fn entry_points(topology: &Topology, node: &HaproxyNode) -> Vec<EntryPoint> {
    let base = node_settings(&topology.defaults, node);
    let others = node.ports.keys().map(String::as_str).filter(|name| *name != MAIN);
    let all = std::iter::once(MAIN).chain(others).zip(MAIN_PORT..);
    let entry_point = |(name, port): (&str, u16)| {
        let own = node.ports.get(name);
        let settings = match own {
            Some(HaproxyPort::Settings(own)) => over((**own).clone(), base.clone()),
            Some(HaproxyPort::Role(role)) => HaproxySettings {
                check: Some(HaproxyCheck::Http),
                check_path: Some(path(*role, has_quorum(topology)).to_owned()),
                check_expect: Some("status 200".to_owned()),
                ..base.clone()
            },
            None => base.clone(),
        };
        let has_role = matches!(own, Some(HaproxyPort::Role(_)));
        EntryPoint { name: name.to_owned(), port, settings, has_role }
    };
    all.map(entry_point).collect()
}

/// The servers of an HAProxy node that are entry points themselves.
pub fn relayed_nodes(topology: &Topology, node: &HaproxyNode) -> Vec<String> {
    let servers = entry_points(topology, node).into_iter().flat_map(|point| point.settings.servers.unwrap_or_default());
    let relayed = servers.filter(|server| server.destination(topology).is_entry_point).map(|server| server.node);
    indexmap::IndexSet::<String>::from_iter(relayed).into_iter().collect()
}

/// Splits `NODE:NAME`, which selects an entry point, into the node or `proxy` and the entry point's name.
pub fn split(on: &str) -> Option<(&str, &str)> {
    on.split_once(':')
}

/// Finds the entry point that `on` selects in a lab: `proxy`, an HAProxy node, or one of its entry points. `proxy` is the
/// first HAProxy node.
pub fn find(topology: &Topology, on: &str) -> Option<EntryPoint> {
    find_with_node(topology, on).map(|(_, point)| point)
}

/// The same, with the name of its node.
pub fn find_with_node<'t>(topology: &'t Topology, on: &str) -> Option<(&'t str, EntryPoint)> {
    let (node, name) = split(on).unwrap_or((on, MAIN));
    let mut proxies = topology.nodes.iter().filter_map(|(name, node)| match node {
        Node::Haproxy(node) => Some((name, node)),
        _ => None,
    });
    let (found, node) = proxies.find(|(name, _)| node == "proxy" || *name == node)?;
    let point = entry_points(topology, node).into_iter().find(|point| point.name == name)?;
    Some((found, point))
}

/// The entry point of an HAProxy node that listens on this port.
pub fn with_port(topology: &Topology, node: &str, port: u16) -> Option<EntryPoint> {
    let Node::Haproxy(node) = topology.nodes.get(node)? else { return None };
    entry_points(topology, node).into_iter().find(|point| point.port == port)
}

/// The HAProxy node in the path `proxy:NODE` of a workload. An entry point with the same name has priority.
pub fn node_in_path<'p>(topology: &Topology, path: &'p str) -> Option<&'p str> {
    let node = path.strip_prefix("proxy:").filter(|_| find(topology, path).is_none())?;
    matches!(topology.nodes.get(node), Some(Node::Haproxy(_))).then_some(node)
}

/// Whether only the leader passes the health check with this path, so that all sessions can write.
pub fn takes_writes(path: &str) -> bool {
    !HealthPath::of_get(path).passes_on_replicas()
}

/// The health check that nodes with the role pass (see "REST API", health checks, in Patroni's documentation).
fn path(role: HaproxyTarget, has_quorum: bool) -> &'static str {
    match role {
        HaproxyTarget::Leader => "/",
        HaproxyTarget::Replica => "/replica",
        HaproxyTarget::SyncStandby if has_quorum => "/quorum",
        HaproxyTarget::SyncStandby => "/sync",
        HaproxyTarget::Any => "/read-only",
    }
}

/// Whether the lab starts its cluster with quorum commit.
fn has_quorum(topology: &Topology) -> bool {
    topology.nodes.values().any(|node| match node {
        Node::Postgres(node) => {
            let patroni = settings::patroni(&topology.defaults, node);
            let dynamic = settings::at(&patroni, &["bootstrap", "dcs"]).and_then(Value::as_object);
            dynamic.is_some_and(|dynamic| SyncMode::written_in(dynamic).is_quorum())
        }
        _ => false,
    })
}

/// The settings of a node, which apply to all of its entry points.
pub fn node_settings(defaults: &NodeDefaults, node: &HaproxyNode) -> HaproxySettings {
    let text = |value: &str| Some(value.to_owned());
    let usual = HaproxySettings {
        maxconn: Some(100),
        server_maxconn: Some(100),
        retries: None,
        timeout_client: text("30m"),
        timeout_connect: text("4s"),
        timeout_server: text("30m"),
        timeout_check: text("5s"),
        mode: Some(HaproxyMode::Tcp),
        check: Some(HaproxyCheck::Http),
        check_method: text("OPTIONS"),
        check_path: text("/"),
        check_expect: text("status 200"),
        inter: text("3s"),
        fall: Some(3),
        rise: Some(2),
        shutdown_sessions: Some(true),
        route: Some(HaproxyRoute::Checks),
        servers: None,
    };
    let chosen = over(node.settings.clone(), defaults.haproxy.settings.clone());
    // HAProxy waits a second before it repeats a refused connection, and uses the same server again. With `store`, the
    // next connection already reaches the new leader, so the client should get the error at once.
    let retries = if chosen.route == Some(HaproxyRoute::Store) { 0 } else { 2 };
    over(chosen, HaproxySettings { retries: Some(retries), ..usual })
}

/// The settings of `own`, and those of `below` where it has none.
fn over(own: HaproxySettings, below: HaproxySettings) -> HaproxySettings {
    HaproxySettings {
        maxconn: own.maxconn.or(below.maxconn),
        server_maxconn: own.server_maxconn.or(below.server_maxconn),
        retries: own.retries.or(below.retries),
        timeout_client: own.timeout_client.or(below.timeout_client),
        timeout_connect: own.timeout_connect.or(below.timeout_connect),
        timeout_server: own.timeout_server.or(below.timeout_server),
        timeout_check: own.timeout_check.or(below.timeout_check),
        mode: own.mode.or(below.mode),
        check: own.check.or(below.check),
        check_method: own.check_method.or(below.check_method),
        check_path: own.check_path.or(below.check_path),
        check_expect: own.check_expect.or(below.check_expect),
        inter: own.inter.or(below.inter),
        fall: own.fall.or(below.fall),
        rise: own.rise.or(below.rise),
        shutdown_sessions: own.shutdown_sessions.or(below.shutdown_sessions),
        route: own.route.or(below.route),
        servers: own.servers.or(below.servers),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn shown(ports: Value, dcs: Value) -> Vec<String> {
        let topology = json!({
            "defaults": {"postgres": {"patroni": {"bootstrap": {"dcs": dcs}}}, "haproxy": {"settings": {"inter": "1s"}}},
            "nodes": {"pg": {"kind": "postgres"}},
        });
        let node = json!({"ports": ports, "settings": {"fall": 9}});
        let (topology, node) = (serde_json::from_value(topology).unwrap(), serde_json::from_value(node).unwrap());
        let shown = |point: &EntryPoint| {
            let HaproxySettings { inter, fall, .. } = &point.settings;
            let (inter, fall) = (inter.as_deref().unwrap(), fall.unwrap());
            format!("{} {} {} {inter} {fall}", point.name, point.port, point.selects().unwrap_or("?"))
        };
        entry_points(&topology, &node).iter().map(shown).collect()
    }

    #[test]
    fn refused_connections_are_repeated_only_if_health_checks_find_the_leader() {
        let retries = |settings: Value| {
            let node = serde_json::from_value(json!({"settings": settings})).unwrap();
            node_settings(&NodeDefaults::default(), &node).retries
        };
        assert_eq!(retries(json!({})), Some(2));
        assert_eq!(retries(json!({"route": "store"})), Some(0));
        assert_eq!(retries(json!({"route": "store", "retries": 1})), Some(1));
    }

    #[test]
    fn the_main_entry_point_always_exists_and_leads_to_the_leader_by_default() {
        assert_eq!(shown(json!({}), json!({})), ["sql 5432 / 1s 9"]);
        assert_eq!(shown(json!({"sql": "replica"}), json!({})), ["sql 5432 /replica 1s 9"]);
    }

    #[test]
    fn an_entry_point_has_a_role_or_settings_that_override_those_of_the_node() {
        let ports = json!({
            "read": "replica", "sql": "leader", "sync": "sync_standby", "all": "any",
            "near": {"check_path": "/replica?lag=1MB", "fall": 1}, "odd": {"check_expect": "rstatus 2.."},
        });
        let mut expected = [
            "sql 5432 / 1s 9",
            "read 5433 /replica 1s 9",
            "sync 5434 /sync 1s 9",
            "all 5435 /read-only 1s 9",
            "near 5436 /replica?lag=1MB 1s 1",
            "odd 5437 ? 1s 9",
        ];
        assert_eq!(shown(ports.clone(), json!({"synchronous_mode": true})), expected);
        expected[2] = "sync 5434 /quorum 1s 9";
        assert_eq!(shown(ports, json!({"synchronous_mode": "quorum"})), expected);
    }

    #[test]
    fn each_entry_point_can_have_its_own_route() {
        let informed = |settings: Value| {
            let node = json!({"settings": settings, "ports": {"read": "replica", "slow": {"route": "checks"}}});
            let topology = serde_json::from_value(json!({"nodes": {}})).unwrap();
            let points = entry_points(&topology, &serde_json::from_value(node).unwrap());
            points.iter().filter(|point| point.is_informed()).map(|point| point.name.clone()).collect::<Vec<_>>()
        };
        assert_eq!(informed(json!({})), [""; 0]);
        assert_eq!(informed(json!({"route": "store"})), ["sql", "read"]);
    }

    #[test]
    fn only_entry_points_that_lead_to_the_leader_alone_take_writes() {
        let takes = |path: &&str| takes_writes(path);
        let paths = ["/", "/primary", "/replica", "/sync", "/quorum", "/read-only", "/read-only-sync", "/health"];
        assert_eq!(paths.iter().copied().filter(takes).collect::<Vec<_>>(), ["/", "/primary"]);
    }
}
