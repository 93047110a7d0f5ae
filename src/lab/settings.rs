//! The effective settings of a node: its own settings override the lab's defaults, which override labrun's defaults.

use serde_json::{Map, Value};

use super::model::{
    AgentKind, DiskSize, EtcdNode, EtcdSettings, HaproxyNode, Node, NodeDefaults, PgbouncerNode, PgbouncerSettings,
    PostgresNode, Topology, ZookeeperNode, ZookeeperSettings,
};

/// The default image of ZooKeeper containers.
const ZOOKEEPER_IMAGE: &str = "confluentinc/cp-zookeeper:7.7.1";
/// The default image of etcd containers.
const ETCD_IMAGE: &str = "quay.io/coreos/etcd:v3.5.21";
/// The default base image of PostgreSQL containers.
const POSTGRES_IMAGE: &str = "postgres:15";
/// The default image of HAProxy containers.
const HAPROXY_IMAGE: &str = "haproxy:2.4";
/// The default image of PgBouncer containers.
const PGBOUNCER_IMAGE: &str = "edoburu/pgbouncer:v1.23.1-p3";

/// ZooKeeper's settings. The default limits are those of `zoo_sample.cfg`.
pub fn zookeeper(defaults: &NodeDefaults, node: &ZookeeperNode) -> ZookeeperSettings {
    let (own, kind) = (&node.settings, &defaults.zookeeper.settings);
    ZookeeperSettings {
        tick_time: own.tick_time.or(kind.tick_time).or(Some(2000)),
        min_session_timeout: own.min_session_timeout.or(kind.min_session_timeout),
        max_session_timeout: own.max_session_timeout.or(kind.max_session_timeout),
        init_limit: own.init_limit.or(kind.init_limit).or(Some(10)),
        sync_limit: own.sync_limit.or(kind.sync_limit).or(Some(5)),
    }
}

/// etcd's settings, with its own defaults for the times.
pub fn etcd(defaults: &NodeDefaults, node: &EtcdNode) -> EtcdSettings {
    let (own, kind) = (&node.settings, &defaults.etcd.settings);
    EtcdSettings {
        heartbeat_interval: own.heartbeat_interval.or(kind.heartbeat_interval).or(Some(100)),
        election_timeout: own.election_timeout.or(kind.election_timeout).or(Some(1000)),
        snapshot_count: own.snapshot_count.or(kind.snapshot_count),
        quota_backend_bytes: own.quota_backend_bytes.or(kind.quota_backend_bytes),
    }
}

/// PgBouncer's settings, with their names in its configuration file. Its own defaults apply to the others.
pub fn pgbouncer(defaults: &NodeDefaults, node: &PgbouncerNode) -> Map<String, Value> {
    let written = |settings: &PgbouncerSettings| match serde_json::to_value(settings) {
        Ok(Value::Object(settings)) => settings,
        _ => Map::new(),
    };
    // Drivers set this parameter, and PgBouncer would reject them.
    let usual = PgbouncerSettings {
        ignore_startup_parameters: Some("extra_float_digits".to_owned()),
        ..PgbouncerSettings::default()
    };
    let mut settings = written(&usual);
    settings.extend(written(&defaults.pgbouncer.settings));
    settings.extend(written(&node.settings));
    settings
}

/// A PostgreSQL node's fragment of Patroni's YAML, merged over the defaults. Mappings are merged key by key, other
/// values are replaced, and `null` removes a key, as in Patroni's own configuration patches.
pub fn patroni(defaults: &NodeDefaults, node: &PostgresNode) -> Map<String, Value> {
    let mut merged = defaults.postgres.patroni.clone();
    merge(&mut merged, &node.patroni);
    merged
}

/// Merges mappings key by key. `null` removes a key.
pub fn merge(into: &mut Map<String, Value>, over: &Map<String, Value>) {
    for (key, value) in over {
        match (into.get_mut(key), value) {
            (_, Value::Null) => {
                into.shift_remove(key);
            }
            (Some(Value::Object(below)), Value::Object(above)) => merge(below, above),
            _ => {
                into.insert(key.clone(), value.clone());
            }
        }
    }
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
        Node::Postgres(node) => {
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

/// The image of a ZooKeeper node.
pub fn zookeeper_image<'a>(defaults: &'a NodeDefaults, node: &'a ZookeeperNode) -> &'a str {
    node.image.as_deref().or(defaults.zookeeper.image.as_deref()).unwrap_or(ZOOKEEPER_IMAGE)
}

/// The image of an etcd node.
pub fn etcd_image<'a>(defaults: &'a NodeDefaults, node: &'a EtcdNode) -> &'a str {
    node.image.as_deref().or(defaults.etcd.image.as_deref()).unwrap_or(ETCD_IMAGE)
}

/// The base image of a PostgreSQL node.
pub fn postgres_image<'a>(defaults: &'a NodeDefaults, node: &'a PostgresNode) -> &'a str {
    node.image.as_deref().or(defaults.postgres.image.as_deref()).unwrap_or(POSTGRES_IMAGE)
}

/// The image of an HAProxy node.
pub fn haproxy_image<'a>(defaults: &'a NodeDefaults, node: &'a HaproxyNode) -> &'a str {
    node.image.as_deref().or(defaults.haproxy.image.as_deref()).unwrap_or(HAPROXY_IMAGE)
}

/// The image of a PgBouncer node.
pub fn pgbouncer_image<'a>(defaults: &'a NodeDefaults, node: &'a PgbouncerNode) -> &'a str {
    node.image.as_deref().or(defaults.pgbouncer.image.as_deref()).unwrap_or(PGBOUNCER_IMAGE)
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
    fn the_settings_of_a_pooler_override_the_defaults_of_the_lab() {
        let defaults = json!({"pgbouncer": {"settings": {"pool_mode": "transaction", "server_login_retry": 1}}});
        let node = json!({"settings": {"server_login_retry": 2, "default_pool_size": 5}});
        let (defaults, node) = (serde_json::from_value(defaults).unwrap(), serde_json::from_value(node).unwrap());
        let expected = json!({
            "ignore_startup_parameters": "extra_float_digits", "pool_mode": "transaction", "server_login_retry": 2,
            "default_pool_size": 5,
        });
        assert_eq!(Value::Object(pgbouncer(&defaults, &node)), expected);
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
