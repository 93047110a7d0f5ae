//! The limits of each container. A lower limit of the project stays, because it can be why the project does not work.

use labrun_deploy::client::{self, LOG_SIZE};
use serde_json::{Map, Value, json};

const MEMORY: f64 = client::MEMORY as f64;
const PROCESSORS: f64 = client::PROCESSORS as f64;
const PROCESSES: f64 = client::PROCESSES as f64;

/// The settings for the copy of a service.
pub fn of(service: &Value) -> Map<String, Value> {
    let memory = lowest(service, ["mem_limit", "memory"], MEMORY);
    // By default, a container may swap as much as its limit.
    let with_swap = amount(&service["memswap_limit"]).unwrap_or(2.0 * memory).min(MEMORY);
    let limits = json!({
        "mem_limit": memory as u64,
        "memswap_limit": with_swap as u64,
        "cpus": lowest(service, ["cpus", "cpus"], PROCESSORS),
        "pids_limit": lowest(service, ["pids_limit", "pids"], PROCESSES) as u64,
        "logging": {"driver": "json-file", "options": {"max-size": LOG_SIZE, "max-file": "1"}},
    });
    limits.as_object().cloned().unwrap_or_default()
}

/// Whether the limit of the memory is labrun's, not the project's.
pub fn lowers_memory(service: &Value) -> bool {
    lowest(service, ["mem_limit", "memory"], f64::MAX) > MEMORY
}

/// A limit has a key in the service, and another one under `deploy`.
fn lowest(service: &Value, [own, of_deploy]: [&str; 2], most: f64) -> f64 {
    [&service[own], &service["deploy"]["resources"]["limits"][of_deploy]]
        .into_iter()
        .filter_map(amount)
        .fold(most, f64::min)
}

/// A positive number, which can be a text with a unit of bytes.
fn amount(value: &Value) -> Option<f64> {
    let of_text = || {
        let text = value.as_str()?.to_lowercase();
        let power =
            ['k', 'm', 'g', 't'].into_iter().zip(1..).find(|(unit, _)| text.contains(*unit)).map_or(0, |it| it.1);
        Some(text.trim_end_matches(char::is_alphabetic).trim().parse::<f64>().ok()? * 1024_f64.powi(power))
    };
    value.as_f64().or_else(of_text).filter(|amount| *amount > 0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lower_limit_counts_in_each_way_to_write_it() {
        for (service, mib) in [
            (json!({}), 1024),
            (json!({"mem_limit": "24m"}), 24),
            (json!({"mem_limit": "25165824"}), 24),
            (json!({"mem_limit": -1}), 1024),
            (json!({"mem_limit": "8gb"}), 1024),
            (json!({"deploy": {"resources": {"limits": {"memory": "0.5G"}}}}), 512),
        ] {
            assert_eq!((&of(&service)["mem_limit"], lowers_memory(&service)), (&json!(mib << 20), mib == 1024));
        }
        assert_eq!(of(&json!({"cpus": "0.25"}))["cpus"], 0.25);
    }
}
