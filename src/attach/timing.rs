//! The timing settings of an attached cluster. Deadlines need a value for each of them, but a report may state only those
//! that were read.

use std::collections::BTreeMap;

use serde_json::Value;

use super::cluster::Cluster;
use labrun_lab::Loaded;
use labrun_lab::settings::haproxy_ms;
use labrun_observe::http;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_topology::{self as topology, REPORTED_SETTINGS, Timing};

/// The settings of an entry point's health checks that its configuration states, by name: `inter`, `fall`, `rise` and
/// `timeout check`.
pub type HealthChecks = BTreeMap<&'static str, String>;

/// Reads the settings in effect.
pub async fn read(loaded: &Loaded, cluster: &Cluster) -> Timing {
    if cluster.nodes.iter().all(|node| node.service.kind() != "postgres" || node.service.is_plain()) {
        // There is no agent and no entry point whose settings could be unknown.
        return topology::timing(&loaded.lab.file);
    }
    let mut config = None;
    for rest in cluster.nodes.iter().filter(|node| node.service.kind() == "postgres").filter_map(|node| node.side) {
        config = http::get(rest, "/config", QUESTION_LIMIT).await.ok().and_then(|answer| answer.json());
        if config.is_some() {
            break;
        }
    }
    merge(topology::timing(&loaded.lab.file), &config.unwrap_or_default(), &cluster.health_checks)
}

/// `expected` comes from the cluster's description as a lab, in which labrun's defaults replace what is missing. `config` is
/// the dynamic configuration.
fn merge(expected: Timing, config: &Value, checks: &HealthChecks) -> Timing {
    let mut assumed = Vec::new();
    let mut value = |name: &str, read: Option<u64>, expected: u64, usual: u64| {
        read.filter(|read| *read > 0).unwrap_or_else(|| {
            assumed.push(name.to_owned());
            if expected == 0 { usual } else { expected }
        })
    };
    let seconds = |key: &str| config.get(key)?.as_u64()?.checked_mul(1_000);
    let duration = |name: &str| haproxy_ms(checks.get(name)?);
    let count = |name: &str| checks.get(name)?.parse::<u32>().ok().map(u64::from);
    let small = |count: u64| u32::try_from(count).unwrap_or(u32::MAX);
    let mut timing = Timing {
        ttl_ms: value("ttl", seconds("ttl"), expected.ttl_ms, 30_000),
        loop_wait_ms: value("loop_wait", seconds("loop_wait"), expected.loop_wait_ms, 10_000),
        retry_timeout_ms: value("retry_timeout", seconds("retry_timeout"), expected.retry_timeout_ms, 10_000),
        inter_ms: value("inter", duration("inter"), expected.inter_ms, 2_000),
        fall: small(value("fall", count("fall"), expected.fall.into(), 1)),
        rise: small(value("rise", count("rise"), expected.rise.into(), 1)),
        // `route` has no default: it is read from the command of HAProxy's service.
        other: expected.other.into_iter().filter(|(name, _)| name == "route").collect(),
        assumed,
    };
    let reported = REPORTED_SETTINGS.iter().filter_map(|key| Some(((*key).to_owned(), config.get(key)?.to_string())));
    timing.other.extend(reported);
    match duration("timeout check") {
        Some(ms) => timing.other.extend([("timeout_check_ms".to_owned(), ms.to_string())]),
        None => timing.assumed.push("timeout check".to_owned()),
    }
    timing
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn expected() -> Timing {
        topology::timing(&labrun_lab::load("builtin:ha-postgres").unwrap().lab.file)
    }

    #[test]
    fn settings_that_were_not_read_are_only_assumed() {
        let timing = merge(expected(), &json!({"ttl": 20, "synchronous_mode": false}), &HealthChecks::new());
        assert_eq!((timing.ttl_ms, timing.inter_ms), (20_000, 3_000));
        assert_eq!(timing.assumed, ["loop_wait", "retry_timeout", "inter", "fall", "rise", "timeout check"]);
        assert_eq!(json!(timing.other), json!({"synchronous_mode": "false"}));
    }

    #[test]
    fn the_settings_that_were_read_replace_the_expected_ones() {
        let checks = [("inter", "500"), ("fall", "4"), ("rise", "1"), ("timeout check", "2s")];
        let checks = checks.map(|(name, value)| (name, value.to_owned())).into();
        let timing = merge(expected(), &json!({"ttl": 20, "loop_wait": 5, "retry_timeout": 4}), &checks);
        assert_eq!((timing.inter_ms, timing.fall, timing.rise, timing.assumed.len()), (500, 4, 1, 0));
        assert_eq!(json!(timing.other), json!({"timeout_check_ms": "2000"}));
    }
}
