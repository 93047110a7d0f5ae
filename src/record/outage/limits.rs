//! The limits that the settings set for the phases of an outage.

use serde::Serialize;
use serde_json::Value;

use crate::run::Outage;
use labrun_topology::Timing;

/// A shorter time needs no explanation, and is not worth a change of settings.
pub const NOTICED_MS: u64 = 1_000;

/// The highest `takeover_after`, and the time that the standbys then need to get the key.
const LONGEST_TAKEOVER_MS: u64 = 12_000;

/// The limit that a setting sets for one kind of fault on one path.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Bound {
    /// `ttl` or `proxy`.
    pub name: &'static str,
    /// The limit, in ms.
    pub ms: u64,
    /// How it is calculated: `(rise, inter)` for the proxy, `(1, ttl)` for the lease.
    pub product: (u32, u64),
}

impl Bound {
    /// When the time starts: for the lease with the fault; for the proxy's checks when the new leader accepts writes,
    /// if that was observed.
    pub fn begins(&self, outage: &Outage) -> u64 {
        let start = outage.fault_at_ms.unwrap_or(outage.gap.0);
        match self.name {
            "proxy" => outage.mark("promoted").or_else(|| outage.mark("lock_taken")).unwrap_or(start),
            _ => start,
        }
    }
}

/// Whether the leader releases its key after this fault. Otherwise the key exists until its session expires, after
/// `ttl` at the latest.
pub fn releases_the_key(fault: &str) -> bool {
    // If the postmaster crashes, the agent still runs: it restarts PostgreSQL or releases the key.
    matches!(fault, "stop" | "restart" | "crash" | "switchover" | "")
}

/// Whether the old leader's key stayed after the fault for as long as its lease lasts.
pub fn has_lease_expired(outage: &Outage, timing: &Timing) -> bool {
    // Through the REST API, the short time without a leader key is easily missed.
    let changed = outage.mark("lock_free").or(outage.mark("lock_taken"));
    let Some(waited_ms) = changed.zip(outage.fault_at_ms).map(|(at, fault)| at.saturating_sub(fault)) else {
        return false;
    };
    // The lease was renewed at most one cycle before the fault; a session of ZooKeeper, at most a third of ttl before it.
    let earliest = timing.ttl_ms.saturating_sub(timing.loop_wait_ms.max(timing.ttl_ms / 3) + 2 * NOTICED_MS);
    // A store that elects its own leader starts all leases again, and a busy one deletes keys late. A key that was not seen
    // free may have been so for long, while no candidate took it.
    let delay_ms = if outage.mark("lock_free").is_some() { timing.ttl_ms / 2 } else { 0 };
    (earliest..=timing.ttl_ms + delay_ms + 3 * NOTICED_MS).contains(&waited_ms)
        && !releases_the_key(&outage.fault)
        && !can_be_early_takeover(waited_ms, timing)
        && knows_settings_of("lock_free", timing)
}

/// Whether an early takeover, instead of the end of the lease, can explain that the leader key changed `waited_ms` after a
/// fault.
pub fn can_be_early_takeover(waited_ms: u64, timing: &Timing) -> bool {
    let setting = timing.other.get("takeover_after").and_then(|text| serde_json::from_str(text).ok());
    setting.is_some_and(|value| is_takeover_on(&value)) && waited_ms <= LONGEST_TAKEOVER_MS
}

/// Whether this value of `takeover_after` turns early takeovers on. It can have a unit.
pub fn is_takeover_on(value: &Value) -> bool {
    let is_positive = |text: &str| text.contains(|digit| matches!(digit, '1'..='9'));
    value.as_f64().is_some_and(|seconds| seconds > 0.0) || value.as_str().is_some_and(is_positive)
}

/// Whether a path leads through an entry point of HAProxy. That of PgBouncer does, too.
fn is_through_proxy(path: &str) -> bool {
    ["proxy", "proxies", "pooler"].contains(&path) || path.starts_with("proxy:")
}

/// The limits from the settings, in the order in which they apply. Phases that no setting limits (shutdown, promotion)
/// are left out.
///
/// On SIGTERM the leader shuts PostgreSQL down and deletes its key, so no lease has to expire (Patroni, "Stopping and
/// restarting": a clean stop releases the leader key). After SIGKILL the key exists until its session expires, after
/// `ttl` at the latest. HAProxy sends sessions to a server after `rise` successful checks, `inter` apart (HAProxy's
/// manual, `rise`).
pub fn bounds(fault: &str, path: &str, timing: &Timing) -> Vec<Bound> {
    let ttl = Bound { name: "ttl", ms: timing.ttl_ms, product: (1, timing.ttl_ms) };
    let lease = (!releases_the_key(fault) && timing.knows(&["ttl"])).then_some(ttl);
    let rise = u64::from(timing.rise) * timing.inter_ms;
    let proxy = Bound { name: "proxy", ms: rise, product: (timing.rise, timing.inter_ms) };
    lease.into_iter().chain((is_through_proxy(path) && timing.knows(&["rise", "inter"])).then_some(proxy)).collect()
}

/// The limit of the phase that ends with `mark`, in ms, and the settings that set it; none if there is no limit.
pub fn of_phase(mark: &str, fault: &str, path: &str, timing: &Timing) -> Option<(u64, &'static str)> {
    match mark {
        _ if !knows_settings_of(mark, timing) => None,
        // Counted from the fault: the time until its detection is part of the same wait.
        "lock_free" if !releases_the_key(fault) => Some((timing.ttl_ms, "ttl")),
        // In an early takeover, the key need not be seen free. This phase then includes the wait for `takeover_after`.
        "lock_taken" if !releases_the_key(fault) && can_be_early_takeover(0, timing) => None,
        // A candidate that missed the event checks the key in its next cycle.
        "lock_taken" => Some((timing.loop_wait_ms, "loop_wait")),
        "proxy_up" if is_through_proxy(path) => Some((u64::from(timing.rise) * timing.inter_ms, "rise × inter")),
        _ => None,
    }
}

/// Whether the settings that determine the phase that ends with `mark` are known.
pub fn knows_settings_of(mark: &str, timing: &Timing) -> bool {
    timing.knows(match mark {
        "detected" | "lock_free" => &["ttl", "loop_wait", "retry_timeout"],
        "lock_taken" => &["loop_wait"],
        "proxy_up" => &["rise", "inter"],
        _ => &[],
    })
}

#[cfg(test)]
mod tests {
    use super::super::testing::{outage, timing};
    use super::*;

    #[test]
    fn a_clean_stop_does_not_wait_for_the_lease() {
        let names =
            |fault, path| bounds(fault, path, &timing()).iter().map(|bound| (bound.name, bound.ms)).collect::<Vec<_>>();
        assert_eq!(names("stop", "proxy"), [("proxy", 6_000)]);
        assert_eq!(names("stop", "proxy:other"), [("proxy", 6_000)]);
        assert_eq!(names("stop", "pooler"), [("proxy", 6_000)]);
        assert_eq!(names("stop", "direct"), []);
        for expiring in ["kill", "pause", "freeze", "isolate"] {
            assert_eq!(names(expiring, "proxy"), [("ttl", 30_000), ("proxy", 6_000)], "{expiring}");
        }
        let seen = outage((100, 900), Some(120), &[("promoted", 400)]);
        let begins = bounds("kill", "proxy", &timing()).iter().map(|bound| bound.begins(&seen)).collect::<Vec<_>>();
        assert_eq!(begins, [120, 400]);
    }

    #[test]
    fn each_phase_has_the_limit_of_its_settings() {
        let of = |mark, fault, path| of_phase(mark, fault, path, &timing());
        assert_eq!(of("lock_free", "kill", "direct"), Some((30_000, "ttl")));
        assert_eq!(of("lock_free", "stop", "direct"), None);
        assert_eq!(of("proxy_up", "stop", "proxy"), Some((6_000, "rise × inter")));
        assert_eq!(of("proxy_up", "stop", "direct"), None);
        assert_eq!(of("first_ack", "kill", "proxy"), None);
    }

    #[test]
    fn a_lease_that_was_seen_to_end_can_be_late() {
        let expired = |mark, at_ms| {
            let seen = Outage { fault: "kill".to_owned(), ..outage((0, 90_000), Some(0), &[(mark, at_ms)]) };
            has_lease_expired(&seen, &timing())
        };
        assert!(expired("lock_free", 38_000));
        assert!(!expired("lock_taken", 38_000) && !expired("lock_free", 60_000));
    }

    #[test]
    fn an_early_takeover_needs_its_setting() {
        let with = |value: &str| Timing { other: [("takeover_after".to_owned(), value.to_owned())].into(), ..timing() };
        let values = ["1.5", "\"1500ms\"", "0", "\"0s\"", "null"];
        assert_eq!(values.map(|value| can_be_early_takeover(1_600, &with(value))), [true, true, false, false, false]);
        assert!(!can_be_early_takeover(1_600, &timing()) && !can_be_early_takeover(27_000, &with("1.5")));
        let limit = |fault| of_phase("lock_taken", fault, "direct", &with("10"));
        assert_eq!(["kill", "stop"].map(limit), [None, Some((10_000, "loop_wait"))]);
    }
}
