//! How long HAProxy takes to notice a change. Each entry point can have its own times.

use std::time::Duration;

use super::routes::{Route, Routes};
use crate::settings::haproxy_ms;

/// The times of the slowest health checks on some routes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CheckTimes {
    /// After this time, each server has been checked once.
    pub interval: Duration,
    /// After this time, HAProxy has decided about each server, even if no check is answered, and a DNS name has moved.
    pub decision: Duration,
}

impl Routes {
    /// For these entry points and all routes behind them.
    pub fn check_times(&self, entries: &[&Route]) -> CheckTimes {
        let mut slowest = CheckTimes::default();
        for route in self.reached_from(entries, &[]) {
            slowest.decision = slowest.decision.max(route.name_delay.unwrap_or_default());
            let Some(point) = &route.balancer else { continue };
            let settings = &point.settings;
            let interval = duration(settings.inter.as_deref());
            let checks = settings.fall.max(settings.rise).unwrap_or(1);
            let decision = (interval + duration(settings.timeout_check.as_deref())) * checks;

            slowest.interval = slowest.interval.max(interval);
            slowest.decision = slowest.decision.max(decision);
        }
        slowest
    }
}

fn duration(written: Option<&str>) -> Duration {
    Duration::from_millis(written.and_then(haproxy_ms).unwrap_or(0))
}
