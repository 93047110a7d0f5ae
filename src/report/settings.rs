//! The settings that a report may state: those that labrun has written itself, or has read from the cluster.

use serde_json::{Value, json};

use labrun_topology::Timing;

/// The values for templates. Settings that are not known are `none`.
pub fn values(timing: &Timing) -> Value {
    let known = |names: &[&str], value: u64| timing.knows(names).then_some(value);
    let (fall, rise) = (u64::from(timing.fall), u64::from(timing.rise));
    json!({
        "ttl_ms": known(&["ttl"], timing.ttl_ms),
        "loop_wait_ms": known(&["loop_wait"], timing.loop_wait_ms),
        "retry_timeout_ms": known(&["retry_timeout"], timing.retry_timeout_ms),
        "inter_ms": known(&["inter"], timing.inter_ms),
        "fall": known(&["fall"], fall),
        "rise": known(&["rise"], rise),
        "rise_ms": known(&["rise", "inter"], rise.saturating_mul(timing.inter_ms)),
        "rise_least_ms": known(&["rise", "inter"], rise.saturating_sub(1).saturating_mul(timing.inter_ms)),
        "fall_ms": known(&["fall", "inter"], fall.saturating_mul(timing.inter_ms)),
        "other": timing.other,
        "assumed": timing.assumed,
    })
}
