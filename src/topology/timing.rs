//! The timing settings of a lab.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::Timing;
use crate::lab::model::{HaproxyRoute, LabFile, Node};
use crate::lab::settings::at;
use crate::lab::{self, settings};

/// The timing settings that deadlines are derived from.
pub fn timing(lab: &LabFile) -> Timing {
    let topology = &lab.topology;
    let mut timing = Timing {
        ttl_ms: 0,
        loop_wait_ms: 0,
        retry_timeout_ms: 0,
        inter_ms: 0,
        fall: 0,
        rise: 0,
        assumed: Vec::new(),
        other: BTreeMap::new(),
    };
    if topology.postgres_nodes().next().is_some() && !topology.is_plain() {
        of_patroni(&settings::of_cluster(topology), &mut timing);
    }
    for node in lab.topology.nodes.values() {
        match node {
            Node::Haproxy(node) => {
                let Some(main) = lab::entry_points::entry_points(topology, node).into_iter().next() else { continue };
                let settings = main.settings;
                let ms = |text: &Option<String>| text.as_deref().and_then(settings::haproxy_ms).unwrap_or(0);
                timing.inter_ms = ms(&settings.inter);
                timing.fall = settings.fall.unwrap_or(0);
                timing.rise = settings.rise.unwrap_or(0);
                timing.other.insert("timeout_check_ms".to_owned(), ms(&settings.timeout_check).to_string());
                timing.other.insert("check_path".to_owned(), settings.check_path.unwrap_or_default());
                if settings.route == Some(HaproxyRoute::Store) {
                    timing.other.insert("route".to_owned(), "store".to_owned());
                }
            }
            Node::Zookeeper(node) => {
                let tick = node.effective(&topology.defaults).tick_time.unwrap_or_default();
                timing.other.insert("tick_time_ms".to_owned(), tick.to_string());
            }
            Node::Etcd(node) => {
                let settings = node.effective(&topology.defaults);
                for (name, ms) in [
                    ("heartbeat_interval_ms", settings.heartbeat_interval),
                    ("election_timeout_ms", settings.election_timeout),
                ] {
                    timing.other.insert(name.to_owned(), ms.unwrap_or_default().to_string());
                }
            }
            _ => {}
        }
    }
    timing
}

/// The other keys of the dynamic configuration that a report lists.
pub const REPORTED_SETTINGS: [&str; 8] = [
    "maximum_lag_on_failover",
    "primary_start_timeout",
    "master_start_timeout",
    "synchronous_mode",
    "synchronous_mode_strict",
    "failsafe_mode",
    "takeover_after",
    "takeover_asynchronous",
];

/// Patroni's timing settings, with the defaults from "Dynamic Configuration Settings" in its documentation.
fn of_patroni(fragment: &Map<String, Value>, timing: &mut Timing) {
    let seconds = |key: &str, default: u64| {
        at(fragment, &["bootstrap", "dcs", key]).and_then(Value::as_u64).unwrap_or(default).saturating_mul(1_000)
    };
    timing.ttl_ms = seconds("ttl", 30);
    timing.loop_wait_ms = seconds("loop_wait", 10);
    timing.retry_timeout_ms = seconds("retry_timeout", 10);
    for key in REPORTED_SETTINGS {
        if let Some(value) = at(fragment, &["bootstrap", "dcs", key]) {
            timing.other.insert(key.to_owned(), value.to_string());
        }
    }
}
