//! A watchdog whose settings change while it is armed, and one that cannot be used.

use std::path::Path;

use nix::sys::signal::Signal;
use serde_json::json;

use super::watchdog::{device, watched};
use crate::harness::wait::ensure;
use crate::harness::{Stage, until};

/// Waits until the device gets keepalives with this timeout.
async fn is_kept_alive(device: &Path, seconds: u32) {
    until(&format!("the watchdog gets keepalives with a timeout of {seconds} s"), async || {
        let written = std::fs::read_to_string(device).unwrap();
        let last = written.rsplit("Ctimeout=").next().unwrap_or_default();
        ensure(last.starts_with(&format!("{seconds}\n1")) && !last.contains('V'), || written.clone())
    })
    .await;
}

/// Waits until the device is disarmed, and empties its file, because the agent writes from the start after opening it.
async fn is_disarmed(device: &Path) {
    until("the watchdog is disarmed", async || {
        let written = std::fs::read_to_string(device).unwrap();
        ensure(written.ends_with('V'), || written)
    })
    .await;
    std::fs::write(device, "").unwrap();
}

/// With `mode: automatic`, the watchdog is used whenever `ttl` leaves room for it, and the leader keeps running.
pub async fn watchdog_follows_the_times(stage: &Stage) {
    let settings = json!({"watchdog": {"mode": "automatic", "safety_margin": 19}});
    let cluster = stage.cluster(1).with(watched(stage, "pg1")).with(settings).started().await;
    let device = device(stage, "pg1");
    let postmaster = cluster[0].postmaster();
    assert_eq!(std::fs::read_to_string(&device).unwrap(), "", "a timeout of 1 s was used");

    cluster.edit_config(json!({"ttl": 30})).await;
    is_kept_alive(&device, 11).await;
    cluster.edit_config(json!({"ttl": 20})).await;
    is_disarmed(&device).await;

    cluster[0].reconfigure(&json!({"watchdog": {"safety_margin": 5}}));
    cluster[0].signal(Signal::SIGHUP);
    is_kept_alive(&device, 15).await;
    cluster.leads(0).await;
    assert_eq!(cluster[0].postmaster(), postmaster);
}

/// With `mode: required`, longer times do not disturb the leader. Times that leave no room for the watchdog demote it until
/// they are corrected.
pub async fn required_watchdog_follows_the_times(stage: &Stage) {
    let margin = json!({"watchdog": {"safety_margin": 10}});
    let cluster = stage.cluster(1).with(watched(stage, "pg1")).with(margin).started().await;
    let device = device(stage, "pg1");
    let postmaster = cluster[0].postmaster();

    // The new `loop_wait` is longer than the lease that is still in force.
    cluster.edit_config(json!({"ttl": 36, "loop_wait": 22})).await;
    is_kept_alive(&device, 26).await;
    cluster.leads(0).await;
    assert_eq!(cluster[0].postmaster(), postmaster);

    cluster.edit_config(json!({"ttl": 20, "loop_wait": 12})).await;
    is_disarmed(&device).await;
    cluster.shows(0, "select pg_is_in_recovery()", "t").await;

    cluster.edit_config(json!({"loop_wait": 2})).await;
    cluster.leads(0).await;
    is_kept_alive(&device, 10).await;
}

/// A leader that can no longer arm its required watchdog stops, and leaves the lease to a standby.
pub async fn leader_loses_its_required_watchdog(stage: &Stage) {
    let cluster = stage.cluster(2).node(0, watched(stage, "pg1")).started().await;
    cluster[0].reconfigure(&json!({"watchdog": {"device": "/nowhere/watchdog"}}));
    cluster[0].signal(Signal::SIGHUP);
    cluster.leads(1).await;
    cluster.streams(0).await;
}

/// Opening a device arms it. So the agent disarms one that it cannot use, here a file that rejects Linux's requests.
pub async fn watchdog_that_does_not_identify_itself(stage: &Stage) {
    let settings = json!({"watchdog": {"mode": "automatic", "driver": null}});
    let _cluster = stage.cluster(1).with(watched(stage, "pg1")).with(settings).started().await;
    is_disarmed(&device(stage, "pg1")).await;
}
