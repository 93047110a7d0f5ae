//! The effective settings of a node: its own settings override the lab's defaults, which override labrun's defaults.

pub use labrun_formats::cluster::json::merge;
use serde_json::{Map, Value};

use crate::topology::{AgentKind, DiskSize, Node, NodeDefaults, PostgresNode, Topology};

/// A PostgreSQL node's fragment of Patroni's YAML, merged over the defaults. Mappings are merged key by key, other
/// values are replaced, and `null` removes a key, as in Patroni's own configuration patches.
pub fn patroni(defaults: &NodeDefaults, node: &PostgresNode) -> Map<String, Value> {
    let mut merged = defaults.postgres.patroni.clone();
    merge(&mut merged, &node.patroni);
    merged
}

/// The first PostgreSQL node's fragment. Settings of the whole cluster are read from it.
pub fn of_cluster(topology: &Topology) -> Map<String, Value> {
    topology.postgres_nodes().next().map(|(_, node)| patroni(&topology.defaults, node)).unwrap_or_default()
}

/// PostgreSQL's major version from the tag of an official image (`postgres:15`, `postgres:16.4-bookworm`). Without one,
/// the image must have the programs in its PATH.
pub fn major_version(image: &str) -> Option<u32> {
    let name = image.split_once('@').map_or(image, |(name, _digest)| name);
    let tag = name.rsplit_once(':').map(|(_, tag)| tag).filter(|tag| !tag.contains('/'))?;
    tag[..tag.find(|c: char| !c.is_ascii_digit()).unwrap_or(tag.len())].parse().ok()
}

/// Whether every PostgreSQL node has rules for connections from other machines. Those that initdb writes only accept
/// connections from the same machine.
pub fn has_access_rules(topology: &Topology) -> bool {
    const RULES: [&[&str]; 4] = [
        &["bootstrap", "pg_hba"],
        &["bootstrap", "dcs", "postgresql", "pg_hba"],
        &["postgresql", "pg_hba"],
        &["postgresql", "parameters", "hba_file"],
    ];
    topology.nodes.values().all(|node| match node {
        Node::Postgres(node) if !node.is_plain(topology) => {
            let patroni = patroni(&topology.defaults, node);
            RULES.iter().any(|path| at(&patroni, path).is_some())
        }
        _ => true,
    })
}

/// The HA agent of a PostgreSQL node.
pub fn agent(defaults: &NodeDefaults, node: &PostgresNode) -> AgentKind {
    node.agent.unwrap_or(defaults.postgres.agent)
}

/// The size of a PostgreSQL node's disk, if it is limited.
pub fn disk(defaults: &NodeDefaults, node: &PostgresNode) -> Option<DiskSize> {
    node.disk.or(defaults.postgres.disk)
}

/// Whether a PostgreSQL node has a disk with a limited size.
pub fn has_limited_disks(topology: &Topology) -> bool {
    let is_limited = |node: &Node| matches!(node, Node::Postgres(node) if disk(&topology.defaults, node).is_some());
    topology.nodes.values().any(is_limited)
}

/// A value in a Patroni fragment, by its path.
pub fn at<'a>(patroni: &'a Map<String, Value>, path: &[&str]) -> Option<&'a Value> {
    let (first, rest) = path.split_first()?;
    rest.iter().try_fold(patroni.get(*first)?, |value, key| value.get(key))
}

/// Converts a time in HAProxy's format to ms: a number and `us`, `ms` (default), `s`, `m`, `h` or `d` (HAProxy's
/// Configuration Manual, section 2.5, "Time format").
pub fn haproxy_ms(text: &str) -> Option<u64> {
    let digits = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let number: u64 = text[..digits].parse().ok()?;
    match &text[digits..] {
        "us" => Some(number / 1_000),
        "" | "ms" => Some(number),
        "s" => number.checked_mul(1_000),
        "m" => number.checked_mul(60_000),
        "h" => number.checked_mul(3_600_000),
        "d" => number.checked_mul(86_400_000),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_fragment_is_merged_key_by_key() {
        let Value::Object(mut below) = json!({"a": {"x": 1, "y": 2}, "b": [1], "c": 3}) else { unreachable!() };
        let Value::Object(above) = json!({"a": {"y": 9, "z": 4}, "b": [2, 3], "c": null, "d": {}}) else {
            unreachable!()
        };
        merge(&mut below, &above);
        assert_eq!(Value::Object(below), json!({"a": {"x": 1, "y": 9, "z": 4}, "b": [2, 3], "d": {}}));
    }

    #[test]
    fn haproxy_times_are_read() {
        let times = ["30m", "4s", "500", "250ms", "1500us", "1h", "1d", "", "3 s", "s", "1w", "99999999999999999999s"];
        let ms = [
            Some(1_800_000),
            Some(4_000),
            Some(500),
            Some(250),
            Some(1),
            Some(3_600_000),
            Some(86_400_000),
            None,
            None,
            None,
            None,
            None,
        ];
        assert_eq!(times.map(haproxy_ms), ms);
    }
}
