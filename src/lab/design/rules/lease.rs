//! Whether the agents use `ttl`, `loop_wait` and `retry_timeout` as they are written. The values that they use instead come
//! from the agent's own code.

use labrun_formats::config::ClusterSettings;
use serde_json::json;

use super::Defect;
use crate::text;

/// The settings of the leader's lease, in seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lease {
    pub ttl: u64,
    pub loop_wait: u64,
    pub retry_timeout: u64,
}

impl Default for Lease {
    fn default() -> Lease {
        Lease::of(&ClusterSettings::from_document(&json!({})))
    }
}

impl Lease {
    /// The keys of the settings under `bootstrap.dcs`.
    pub const KEYS: [&str; 3] = ["ttl", "loop_wait", "retry_timeout"];

    /// The values for [`Lease::KEYS`]. A missing one has its default.
    pub fn written([ttl, loop_wait, retry_timeout]: [Option<u64>; 3]) -> Lease {
        let default = Lease::default();
        Lease {
            ttl: ttl.unwrap_or(default.ttl),
            loop_wait: loop_wait.unwrap_or(default.loop_wait),
            retry_timeout: retry_timeout.unwrap_or(default.retry_timeout),
        }
    }

    fn of(settings: &ClusterSettings) -> Lease {
        Lease {
            ttl: settings.ttl.as_secs(),
            loop_wait: settings.loop_wait.as_secs(),
            retry_timeout: settings.retry_timeout.as_secs(),
        }
    }

    /// The values that the agents use.
    pub fn effective(self) -> Lease {
        let dynamic = json!({"ttl": self.ttl, "loop_wait": self.loop_wait, "retry_timeout": self.retry_timeout});
        Lease::of(&ClusterSettings::from_document(&dynamic))
    }

    /// Each key that has to change, with the reason. After all remedies, the agents use the values as they are.
    pub fn defects(self) -> Vec<(&'static str, Defect)> {
        let least = Lease { ttl: 0, loop_wait: 0, retry_timeout: 0 }.effective();
        let loop_wait = self.loop_wait.max(least.loop_wait);
        let retry_timeout = self.retry_timeout.max(least.retry_timeout);
        let cycle = loop_wait.saturating_add(retry_timeout.saturating_mul(2));

        let mut defects = Vec::new();
        if self.ttl < least.ttl {
            defects.push(too_small("ttl", self.ttl, least.ttl, cycle.max(least.ttl)));
        } else if self.ttl < cycle {
            let reason = text!(
                "ttl {} меньше, чем loop_wait {loop_wait} + 2 x retry_timeout {retry_timeout} = {cycle}, поэтому Patroni \
                 уменьшает эту сумму",
                "ttl {} is less than loop_wait {loop_wait} + 2 x retry_timeout {retry_timeout} = {cycle}, so Patroni \
                 reduces that sum",
                self.ttl
            );
            let remedy = text!("напишите `ttl: {cycle}`", "write `ttl: {cycle}`");
            defects.push(("ttl", Defect { reason, remedy }));
        }
        if self.retry_timeout < retry_timeout {
            defects.push(too_small("retry_timeout", self.retry_timeout, retry_timeout, retry_timeout));
        }
        if self.loop_wait < loop_wait {
            defects.push(too_small("loop_wait", self.loop_wait, loop_wait, loop_wait));
        }
        defects
    }
}

fn too_small(key: &'static str, written: u64, least: u64, right: u64) -> (&'static str, Defect) {
    let reason =
        text!("Patroni увеличит {key} с {written} до {least}", "Patroni raises {key} from {written} to {least}");
    let mut remedy = text!("напишите `{key}: {right}`", "write `{key}: {right}`");
    if right > least {
        remedy = text!(
            "{remedy}, то есть loop_wait + 2 x retry_timeout",
            "{remedy}, which is loop_wait + 2 x retry_timeout"
        );
    }
    (key, Defect { reason, remedy })
}
