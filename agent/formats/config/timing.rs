//! Rules for ttl, loop_wait and retry_timeout (Patroni's documentation, "Dynamic Configuration Settings": `loop_wait +
//! 2 * retry_timeout <= ttl`). Values that break the rule are reduced, not rejected.

use serde_json::{Map, Value};

use super::seconds;

const SMALLEST_TTL: u64 = 20;
/// In ZooKeeper, a session timeout is a 32-bit number of milliseconds.
const LARGEST_TTL: u64 = i32::MAX as u64 / 1000;
const SMALLEST_LOOP_WAIT: u64 = 1;
const SMALLEST_RETRY_TIMEOUT: u64 = 3;

/// Values in seconds that depend on each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Timing {
    pub(super) ttl: u64,
    pub(super) loop_wait: u64,
    pub(super) retry_timeout: u64,
}

impl Default for Timing {
    fn default() -> Timing {
        Timing { ttl: 30, loop_wait: 10, retry_timeout: 10 }
    }
}

impl Timing {
    /// The values in a dynamic configuration.
    pub(super) fn of(dynamic: &Map<String, Value>) -> Timing {
        let number = |key: &str| dynamic.get(key).and_then(seconds);
        let default = Timing::default();
        Timing {
            ttl: number("ttl").unwrap_or(default.ttl),
            loop_wait: number("loop_wait").unwrap_or(default.loop_wait),
            retry_timeout: number("retry_timeout").unwrap_or(default.retry_timeout),
        }
    }

    /// Reports values that do not fit together, and those that are used instead.
    pub(super) fn conflict(dynamic: &Map<String, Value>) -> Option<String> {
        let asked = Timing::of(dynamic);
        let Timing { ttl, loop_wait, retry_timeout } = asked.adjusted();
        (asked.loop_wait + 2 * asked.retry_timeout > ttl).then(|| {
            format!(
                "`loop_wait` + 2 * `retry_timeout` must not exceed `ttl`: the agent uses loop_wait {loop_wait}, \
                 retry_timeout {retry_timeout} and ttl {ttl}"
            )
        })
    }

    /// The effective values.
    pub(super) fn adjusted(self) -> Timing {
        let ttl = self.ttl.clamp(SMALLEST_TTL, LARGEST_TTL);
        let loop_wait = self.loop_wait.max(SMALLEST_LOOP_WAIT);
        let retry_timeout = self.retry_timeout.max(SMALLEST_RETRY_TIMEOUT);
        if SMALLEST_LOOP_WAIT + 2 * retry_timeout > ttl {
            return Timing { ttl, loop_wait: SMALLEST_LOOP_WAIT, retry_timeout: (ttl - SMALLEST_LOOP_WAIT) / 2 };
        }
        Timing { ttl, loop_wait: loop_wait.min(ttl - 2 * retry_timeout), retry_timeout }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conflicting_values_are_reported() {
        let of = |dynamic: Value| Timing::conflict(dynamic.as_object().unwrap());
        assert_eq!(of(serde_json::json!({"ttl": 30, "loop_wait": 10, "retry_timeout": 10})), None);
        let conflict = of(serde_json::json!({"loop_wait": "1min"})).unwrap();
        assert!(conflict.ends_with("uses loop_wait 10, retry_timeout 10 and ttl 30"), "{conflict}");
    }

    #[test]
    fn conflicting_values_are_reduced() {
        let rule = |ttl, loop_wait, retry_timeout| {
            let t = Timing { ttl, loop_wait, retry_timeout }.adjusted();
            (t.ttl, t.loop_wait, t.retry_timeout)
        };
        assert_eq!(rule(30, 10, 10), (30, 10, 10));
        assert_eq!(rule(5, 0, 1), (20, 1, 3));
        assert_eq!(rule(30, 20, 10), (30, 10, 10));
        assert_eq!(rule(20, 10, 20), (20, 1, 9));
        assert_eq!(rule(u64::from(u32::MAX), 10, 10), (2_147_483, 10, 10));
    }
}
