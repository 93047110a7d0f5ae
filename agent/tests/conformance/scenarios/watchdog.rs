//! The Linux watchdog, with the testing driver, which writes to a file instead of the device.

use std::path::PathBuf;

use labrun_agent::supervise::processes_in;
use nix::sys::signal::Signal;
use serde_json::{Value, json};

use super::modes::{AFTER, Mode, has_taken_over_early, successor};
use crate::harness::wait::ensure;
use crate::harness::watchdog::Watchdog;
use crate::harness::{Stage, process, until};

/// The file that a node uses as its watchdog.
pub fn device(stage: &Stage, name: &str) -> PathBuf {
    stage.folder("devices").join(name)
}

/// Creates that file, and returns the node's settings.
pub fn watched(stage: &Stage, name: &str) -> Value {
    let device = device(stage, name);
    std::fs::write(&device, "").unwrap();
    if let Some(user) = crate::harness::machine::unprivileged_user() {
        nix::unistd::chown(&device, Some(user.uid), Some(user.gid)).unwrap();
    }
    json!({"watchdog": {"mode": "required", "driver": "testing", "device": device}})
}

/// A leader sets the timeout to ttl - safety_margin, sends keepalives, and disarms the device when it stops. A replica
/// does not use it.
pub async fn watchdog(stage: &Stage) {
    let cluster = stage.cluster(2).node(0, watched(stage, "pg1")).node(1, watched(stage, "pg2")).started().await;
    let written = |name: &str| std::fs::read_to_string(device(stage, name)).unwrap();
    let keeps_alive = async |index: usize| {
        let name = cluster[index].name.as_str();
        until(&format!("{name} sets the timeout of its watchdog and sends keepalives"), async || {
            let text = written(name);
            let beats = text.strip_prefix("Ctimeout=15\n").ok_or_else(|| text.clone())?.trim_end_matches('V');
            ensure(beats.len() >= 3 && beats.chars().all(|c| c == '1'), || text.clone())
        })
        .await;
    };
    keeps_alive(0).await;
    assert_eq!(written("pg2"), "", "a replica used its watchdog");
    cluster[0].stop().await;
    assert!(written("pg1").ends_with('V'), "it was not disarmed: {:?}", written("pg1"));
    cluster.leads(1).await;
    keeps_alive(1).await;
}

/// If a watchdog is required but not available, the node does not become the leader.
pub async fn watchdog_required(stage: &Stage) {
    let missing = json!({"watchdog": {"mode": "required", "driver": "testing", "device": "/nowhere/watchdog"}});
    let cluster = stage.cluster(2).node(1, missing).started().await;
    cluster[0].stop().await;
    crate::harness::wait::holds(std::time::Duration::from_secs(10), "pg2 is not promoted", async || {
        ensure(cluster[1].value("select pg_is_in_recovery()").await? == "t", || "it is a primary".to_owned())
    })
    .await;
    cluster[0].start();
    cluster.leads(0).await;
    cluster.streams(1).await;
}

/// While a standby may take over early in asynchronous mode, the timeout is short enough to reset the leader before that.
pub async fn watchdog_before_an_early_takeover(stage: &Stage) {
    let dcs = Mode::Asynchronous.settings(Some(AFTER));
    let cluster = stage.cluster(2).dcs(dcs).node(0, watched(stage, "pg1")).started().await;
    let keeps_alive_with = async |seconds: u32| {
        until(&format!("the watchdog gets keepalives with a timeout of {seconds} s"), async || {
            let text = std::fs::read_to_string(device(stage, "pg1")).unwrap();
            let last = text.rsplit("Ctimeout=").next().unwrap_or_default();
            ensure(last.starts_with(&format!("{seconds}\n111")), || text.clone())
        })
        .await;
    };
    until("an early takeover is possible", async || successor(&cluster, 0).await).await;
    keeps_alive_with(1).await;
    cluster[1].stop().await;
    keeps_alive_with(15).await;
}

/// In asynchronous mode, a paused machine could acknowledge writes when it resumes. Its watchdog resets it before a
/// standby takes over.
pub async fn watchdog_resets_a_paused_leader(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(Mode::Asynchronous.settings(Some(3.0))).prepared();
    let watchdog = Watchdog::attach(&cluster[0]);
    cluster.start().await;
    until("an early takeover is possible", async || successor(&cluster, 0).await).await;
    let writer = cluster.writer(0).await;
    assert!(!watchdog.take_reset(), "a healthy leader was reset");

    process::signal_all(&cluster[0].dir, Signal::SIGSTOP);
    assert_eq!(cluster.new_leader(0).await, 1);
    let left = processes_in(&cluster[0].dir);
    assert!(left.is_empty() && watchdog.take_reset(), "the standby has taken over before the reset of {left:?}");
    assert!(has_taken_over_early(&cluster, 1).await);
    Mode::Asynchronous.check(&cluster, writer, 1).await;
}
