//! `takeover_after`: after how many seconds a standby replaces a leader that no longer responds. In asynchronous mode
//! that loses writes, so it also needs `takeover_asynchronous`. Patroni ignores both settings.

use std::time::Duration;

use serde_json::{Map, Value};

use super::dynamic::{Mistake, must_be};
use super::units::milliseconds;
use super::{SyncMode, flag};

/// The key in the dynamic configuration.
const KEY: &str = "takeover_after";
/// The shortest time leaves the leader a moment to stop, even on a busy machine. With a longer one than the longest, the
/// lease would hardly take longer.
const LIMITS: (u64, u64) = (1000, 10_000);
/// In asynchronous mode a watchdog must be able to enforce the time, and its timeout is at least a second.
const SHORTEST_ASYNCHRONOUS: u64 = 1500;

/// The duration; `None` if early takeovers are off.
pub(super) fn of(dynamic: &Map<String, Value>, mode: SyncMode) -> Option<Duration> {
    let given = dynamic.get(KEY).and_then(milliseconds).filter(|given| *given > 0)?;
    let shortest = match mode {
        SyncMode::Off => flag(dynamic.get("takeover_asynchronous"))?.then_some(SHORTEST_ASYNCHRONOUS)?,
        SyncMode::On { .. } | SyncMode::Quorum { .. } => LIMITS.0,
    };
    Some(Duration::from_millis(given.clamp(shortest, LIMITS.1)))
}

pub(super) fn mistakes(value: &Value) -> Vec<Mistake> {
    match milliseconds(value) {
        Some(given) if given == 0 || (LIMITS.0..=LIMITS.1).contains(&given) => Vec::new(),
        _ => vec![Mistake::here(must_be("a number of seconds from 1 to 10, or 0", value))],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn seconds_may_have_a_fraction_or_a_unit() {
        for (value, expected) in [
            (json!(1.5), Some(1500)),
            (json!("1500ms"), Some(1500)),
            (json!(2), Some(2000)),
            (json!(0), None),
            (json!(0.1), Some(1000)),
            (json!("soon"), None),
        ] {
            let dynamic = json!({ KEY: value }).as_object().unwrap().clone();
            assert_eq!(
                of(&dynamic, SyncMode::On { strict: false }),
                expected.map(Duration::from_millis),
                "{dynamic:?}"
            );
        }
        let wrong = |value: Value| !mistakes(&value).is_empty();
        assert!(wrong(json!(0.1)) && wrong(json!(11)) && wrong(json!("soon")) && wrong(json!(true)));
        assert!(!wrong(json!(0)) && !wrong(json!(1.5)));
    }

    #[test]
    fn asynchronous_mode_needs_its_own_setting_and_time_for_a_watchdog() {
        let of = |dynamic: Value| of(dynamic.as_object().unwrap(), SyncMode::Off).map(|after| after.as_millis());
        assert_eq!(of(json!({KEY: 2})), None);
        assert_eq!(of(json!({KEY: 2, "takeover_asynchronous": false})), None);
        assert_eq!(of(json!({"takeover_asynchronous": true})), None);
        assert_eq!(of(json!({KEY: 2, "takeover_asynchronous": true})), Some(2000));
        assert_eq!(of(json!({KEY: 1, "takeover_asynchronous": true})), Some(1500));
    }
}
