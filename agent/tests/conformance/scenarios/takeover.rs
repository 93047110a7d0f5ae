//! Early takeover: a standby replaces a leader that no longer responds, before the leader's session expires.

use std::path::PathBuf;
use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::modes::{Mode, has_taken_over_early, successor};
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, process, until};

const AFTER: Duration = Duration::from_millis(1500);
const READY: &str = "pg2 is ready to take over early";

/// A cluster whose standby is ready to take over.
async fn ready(stage: &Stage) -> Cluster {
    let dcs = json!({"synchronous_mode": true, "takeover_after": AFTER.as_secs_f64()});
    let cluster = stage.cluster(2).dcs(dcs).started().await;
    cluster[0].logs(READY, 1).await;
    cluster
}

/// A dead leader is replaced before its keys disappear.
pub async fn early_takeover(stage: &Stage) {
    let cluster = ready(stage).await;
    let writer = cluster.writer(0).await;
    cluster[0].kill();
    cluster.leads(1).await;
    assert!(cluster.member(0).await.is_ok(), "the session of the dead leader had expired already");
    writer.progresses().await;
    cluster[0].start();
    cluster.ready().await;
    let history = until("the history is written", async || cluster.dcs.json("history").await).await;
    assert_eq!(history.as_array().unwrap().last().unwrap()[2], "early takeover");
    cluster.nothing_lost(writer, 1).await;
}

/// Neither its standby nor the store alone interrupts the leader.
pub async fn no_takeover_from_a_live_leader(stage: &Stage) {
    let cluster = ready(stage).await;
    let postmaster = cluster[0].postmaster();
    let runs = async || ensure(cluster[0].postmaster() == postmaster, || "PostgreSQL was stopped".to_owned());
    let before = cluster.dcs.get("sync").await.unwrap().modified;
    cluster[1].signal(Signal::SIGSTOP);
    until("the leader writes the sync key", async || {
        ensure(cluster.dcs.get("sync").await?.modified > before, || "it has not changed".to_owned())
    })
    .await;
    holds(2 * AFTER, "the leader continues without the standby's agent", runs).await;
    cluster[1].signal(Signal::SIGCONT);
    cluster.ready().await;
    cluster[0].logs(READY, 2).await;
    stage.store.freeze();
    holds(2 * AFTER, "the leader continues without the store", runs).await;
    stage.store.thaw();
    assert_eq!((cluster.leader().await, cluster[0].postmaster()), (Ok(0), postmaster));
    cluster[0].execute("create table after (id int)").await;
}

/// Asynchronous mode needs its own setting. The most advanced standby takes over, whatever its priority.
pub async fn asynchronous_takeover(stage: &Stage) {
    let dcs = json!({"synchronous_mode": false, "takeover_after": AFTER.as_secs_f64()});
    let cluster = stage.cluster(3).dcs(dcs).node(2, json!({"tags": {"failover_priority": 5}})).started().await;
    holds(2 * AFTER, "only the lease counts", async || {
        let (status, sync) = (cluster[0].status().await?, cluster.dcs.get("sync").await);
        ensure(status["successor"].is_null() && sync.is_err(), || format!("{status}, {sync:?}"))
    })
    .await;
    cluster.patch_config(0, json!({"takeover_asynchronous": true})).await;
    until("an early takeover is possible", async || successor(&cluster, 0).await).await;
    let receiver = cluster[2].receiver().unwrap();
    nix::sys::signal::kill(receiver, Signal::SIGSTOP).unwrap();
    cluster[0].execute("create table only_on_pg2 as select generate_series(1, 1000)").await;
    cluster.caught_up(1, 0).await;
    cluster[0].kill();
    let leader = cluster.new_leader(0).await;
    nix::sys::signal::kill(receiver, Signal::SIGCONT).unwrap();
    assert_eq!((leader, has_taken_over_early(&cluster, leader).await), (1, true));
    assert_eq!(cluster.dcs.json("sync").await, Ok(json!({})));
    cluster[0].start();
    cluster.ready().await;
    until("an early takeover is possible again", async || successor(&cluster, 1).await).await;
}

/// In quorum mode, no acknowledged commit is lost even if nothing stops the former leader's PostgreSQL.
pub async fn quorum_takeover_without_fencing(stage: &Stage) {
    let cluster = stage.cluster(3).dcs(Mode::Quorum.settings(Some(AFTER.as_secs_f64()))).started().await;
    until("the cluster is healthy", async || Mode::Quorum.is_healthy(&cluster).await).await;
    until("an early takeover is possible", async || successor(&cluster, 0).await).await;
    let writer = cluster.writer(0).await;
    writer.progresses().await;
    // Only the agent and its guard remain stopped.
    process::signal_all(&cluster[0].dir, Signal::SIGSTOP);
    cluster[0].signal_postgres(Signal::SIGCONT);
    let leader = until("a standby takes over", async || {
        let leader = cluster.leader().await?;
        ensure(leader != 0, || "pg1 still leads".to_owned())?;
        cluster[leader].is_primary().await.map(|()| leader)
    })
    .await;
    cluster[0].is_primary().await.expect("the former leader still runs");
    cluster[3 - leader].logs("receiving no WAL, in order to vote", 1).await;
    cluster[0].kill();
    cluster.ready_without(&[0]).await;
    writer.progresses().await;
    assert!(has_taken_over_early(&cluster, leader).await);
    cluster.nothing_lost(writer, leader).await;
}

/// A cluster whose store was away until pg2 had given a promise in failsafe mode, and the file with that promise.
async fn after_failsafe_mode(stage: &Stage, ttl: u64) -> (Cluster, PathBuf) {
    let dcs = json!({"ttl": ttl, "synchronous_mode": true, "failsafe_mode": true, "takeover_after": 2.0 * AFTER.as_secs_f64()});
    let cluster = stage.cluster(2).dcs(dcs).started().await;
    cluster[0].logs(READY, 1).await;
    let promise = cluster[1].dir.join(".data.labrun-failsafe");
    stage.store.freeze();
    until("the promise is stored", async || ensure(promise.exists(), String::new)).await;
    stage.store.thaw();
    until("the leader is back in the store", async || {
        let status = cluster[0].status().await?;
        let log = cluster[0].log();
        let is_back = log.rfind("the leader with the lock") > log.rfind("failsafe mode");
        ensure(is_back && status["successor"] == "pg2", || status.to_string())
    })
    .await;
    (cluster, promise)
}

/// The leader has its key again, so the promise does not hold up an early takeover.
pub async fn takeover_right_after_failsafe_mode(stage: &Stage) {
    let (cluster, promise) = after_failsafe_mode(stage, 40).await;
    let given = promise.metadata().unwrap().modified().unwrap();
    process::signal_all(&cluster[0].dir, Signal::SIGSTOP);
    cluster.leads(1).await;
    assert!(given.elapsed().unwrap() < Duration::from_secs(40), "pg2 has waited for the end of its promise");
    assert!(has_taken_over_early(&cluster, 1).await);
}

/// After a reboot, the promise would apply again.
pub async fn expired_promise_is_removed(stage: &Stage) {
    let (_cluster, promise) = after_failsafe_mode(stage, 20).await;
    let mut given = promise.metadata().unwrap().modified().unwrap();
    until("the promise is removed", async || {
        let Ok(file) = promise.metadata() else { return Ok(()) };
        given = file.modified().unwrap();
        Err("it is still there".to_owned())
    })
    .await;
    assert!(given.elapsed().unwrap() > Duration::from_secs(19), "it was removed before it had expired");
}
