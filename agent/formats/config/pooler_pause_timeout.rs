//! `pooler_pause_timeout`: how long a planned stop of the leader waits until the poolers hold their clients. Patroni
//! ignores this setting.

use std::time::Duration;

use serde_json::{Map, Value};

use super::dynamic::{Mistake, must_be};
use super::units::milliseconds;

/// The key in the dynamic configuration.
const KEY: &str = "pooler_pause_timeout";
/// All other clients wait for the longest transaction, so it is short.
const DEFAULT: u64 = 5000;
const LONGEST: u64 = 60_000;

/// The duration; zero if the leader does not wait.
pub(super) fn of(dynamic: &Map<String, Value>) -> Duration {
    Duration::from_millis(dynamic.get(KEY).and_then(milliseconds).unwrap_or(DEFAULT).min(LONGEST))
}

pub(super) fn mistakes(value: &Value) -> Vec<Mistake> {
    match milliseconds(value) {
        Some(..=LONGEST) => Vec::new(),
        _ => vec![Mistake::here(must_be("a number of seconds from 0 to 60", value))],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn invalid_values_are_reported_and_replaced() {
        for (value, expected, is_valid) in [
            (json!(0), 0, true),
            (json!("500ms"), 500, true),
            (json!(61), LONGEST, false),
            (json!(-1), DEFAULT, false),
            (json!("soon"), DEFAULT, false),
        ] {
            assert_eq!(of(json!({ KEY: value }).as_object().unwrap()), Duration::from_millis(expected), "{value}");
            assert_eq!(mistakes(&value).is_empty(), is_valid, "{value}");
        }
    }
}
