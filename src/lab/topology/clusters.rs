//! The clusters of a lab, and how steps and commands select a role in one of them: `leader@SCOPE`.
//!
//! The first cluster is that of the lab's first PostgreSQL node. Roles without `@` belong to it.

use serde_json::Value;

use crate::settings;
use crate::topology::{Node, PostgresNode, Topology};

/// The role of the leader of a standby cluster. It accepts no writes.
pub const STANDBY_LEADER: &str = "standby_leader";
/// The roles that every cluster has.
pub const ROLES: [&str; 4] = ["leader", STANDBY_LEADER, "sync_standby", "replica"];
/// All PostgreSQL nodes of a cluster, for faults: `all@SCOPE`.
pub const ALL: &str = "all";

/// Splits `ROLE@CLUSTER`. Without `@`, there is no cluster.
pub fn split(on: &str) -> (&str, Option<&str>) {
    match on.split_once('@') {
        Some((role, cluster)) => (role, Some(cluster)),
        None => (on, None),
    }
}

/// Patroni's `scope` of each cluster, in the order of the nodes.
pub fn clusters(topology: &Topology) -> Vec<String> {
    let mut clusters: Vec<String> = Vec::new();
    for node in topology.nodes.values() {
        if let Node::Postgres(node) = node
            && let Some(scope) = of_node(topology, node)
            && !clusters.contains(&scope)
        {
            clusters.push(scope);
        }
    }
    clusters
}

/// The PostgreSQL nodes of the first cluster.
pub fn first_members(topology: &Topology) -> impl Iterator<Item = (&str, &PostgresNode)> {
    let first = clusters(topology).into_iter().next();
    topology.postgres_nodes().filter(move |(_, node)| of_node(topology, node) == first)
}

/// The cluster of a node, unless its Patroni settings lack the `scope`.
pub fn of_node(topology: &Topology, node: &PostgresNode) -> Option<String> {
    if node.is_plain(topology) {
        return Some(node.plain_cluster().to_owned());
    }
    settings::patroni(&topology.defaults, node).get("scope").and_then(Value::as_str).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_cluster_of_the_first_node_is_the_first_one() {
        let topology = json!({
            "defaults": {"postgres": {"patroni": {"scope": "main"}}},
            "nodes": {
                "zoo": {"kind": "zookeeper"}, "a": {"kind": "postgres"}, "b": {"kind": "postgres", "patroni": {"scope": "second"}},
                "c": {"kind": "postgres"},
            },
        });
        assert_eq!(clusters(&serde_json::from_value(topology).unwrap()), ["main", "second"]);
    }

    #[test]
    fn a_role_can_name_its_cluster() {
        assert_eq!(split("leader@second"), ("leader", Some("second")));
        assert_eq!(split("leader"), ("leader", None));
    }
}
