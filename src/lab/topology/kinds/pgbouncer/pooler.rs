//! PgBouncer nodes: where they connect, and how steps select them.

use crate::entry_points;
use crate::topology::{Node, PgbouncerNode, Topology};

/// The role of the first PgBouncer node in steps. Unlike other roles, it can also be the name of a node.
pub const ROLE: &str = "pooler";
/// The name that selects PgBouncer's own console: `pooler:admin`.
pub const CONSOLE: &str = "admin";
/// The port of PgBouncer.
pub const PORT: u16 = 6432;
/// The port of PostgreSQL.
const POSTGRES_PORT: u16 = 5432;

/// The node and the port to which a PgBouncer node connects; `None` if the lab has no such node.
pub fn target(topology: &Topology, node: &PgbouncerNode) -> Option<(String, u16)> {
    let to = node.to.as_deref().unwrap_or("proxy");
    if let Some(Node::Postgres(_)) = topology.nodes.get(to) {
        return Some((to.to_owned(), POSTGRES_PORT));
    }
    let (proxy, point) = entry_points::find_with_node(topology, to)?;
    Some((proxy.to_owned(), point.port))
}

/// The PgBouncer nodes that always connect to the same PostgreSQL node, each with that node.
pub fn beside_nodes(topology: &Topology) -> impl Iterator<Item = (&str, &str)> {
    topology.nodes.iter().filter_map(|(name, node)| {
        let Node::Pgbouncer(node) = node else { return None };
        let to = node.to.as_deref().filter(|_| !node.is_routed())?;
        matches!(topology.nodes.get(to), Some(Node::Postgres(_))).then_some((name.as_str(), to))
    })
}

/// The PgBouncer nodes through which HAProxy reaches PostgreSQL.
pub fn behind_haproxy(topology: &Topology) -> Vec<String> {
    let points = topology.nodes.values().flat_map(|node| match node {
        Node::Haproxy(node) => entry_points::entry_points(topology, node),
        _ => Vec::new(),
    });
    let servers = Vec::from_iter(points.flat_map(|point| point.settings.servers.unwrap_or_default()));
    let is_used = |name: &&str| servers.iter().any(|server| server.destination(topology).pooler == Some(*name));
    beside_nodes(topology).map(|(name, _)| name).filter(is_used).map(str::to_owned).collect()
}

/// The node in the path `pooler:NODE` of a workload.
pub fn named_in(path: &str) -> Option<&str> {
    path.strip_prefix(ROLE)?.strip_prefix(':').filter(|node| !node.is_empty())
}

/// Whether the path of a workload leads through PgBouncer.
pub fn is_path(path: &str) -> bool {
    path == ROLE || named_in(path).is_some()
}

/// The PgBouncer node of the path `pooler` or `pooler:NODE`.
pub fn of_path<'t>(topology: &'t Topology, path: &str) -> Option<&'t PgbouncerNode> {
    topology.nodes.iter().find_map(|(name, node)| match node {
        Node::Pgbouncer(node) if path == ROLE || named_in(path) == Some(name) => Some(&**node),
        _ => None,
    })
}

/// Whether `on` selects the console of a PgBouncer node.
pub fn is_console(topology: &Topology, on: &str) -> bool {
    let is_pooler = |name: &str| match topology.nodes.get(name) {
        Some(node) => matches!(node, Node::Pgbouncer(_)),
        None => name == ROLE && topology.nodes.values().any(|node| matches!(node, Node::Pgbouncer(_))),
    };
    entry_points::split(on).is_some_and(|(node, name)| name == CONSOLE && is_pooler(node))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn topology() -> Topology {
        let nodes = json!({
            "pg": {"kind": "postgres"},
            "lb": {"kind": "haproxy", "ports": {"read": "replica"}},
            "pool": {"kind": "pgbouncer"},
        });
        serde_json::from_value(json!({ "nodes": nodes })).unwrap()
    }

    #[test]
    fn a_pooler_connects_to_haproxy_by_default() {
        let target = |node: serde_json::Value| target(&topology(), &serde_json::from_value(node).unwrap());
        assert_eq!(target(json!({})), Some(("lb".to_owned(), 5432)));
        assert_eq!(target(json!({"to": "lb:read"})), Some(("lb".to_owned(), 5433)));
        assert_eq!(target(json!({"to": "pg"})), Some(("pg".to_owned(), 5432)));
        assert_eq!(target(json!({"to": "lb:reed"})), None);
    }

    #[test]
    fn a_path_can_name_its_pooler() {
        let paths = ["pooler", "pooler:pool", "pooler:lb", "pooler:", "pool", "proxy:pool"];
        assert_eq!(paths.map(is_path), [true, true, true, false, false, false]);
        assert_eq!(paths.map(|path| of_path(&topology(), path).is_some()), [true, true, false, false, false, false]);
    }

    #[test]
    fn only_poolers_have_a_console() {
        let consoles = ["pooler:admin", "pool:admin", "lb:admin", "proxy:admin", "pooler:sql", "pooler"];
        assert_eq!(consoles.map(|on| is_console(&topology(), on)), [true, true, false, false, false, false]);
    }
}
