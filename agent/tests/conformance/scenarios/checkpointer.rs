//! Commits wait for standbys only after the checkpointer has reloaded the configuration, which a busy one does not.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::modes::Mode;
use super::waits::switch_over;
use crate::harness::disk::SlowDisk;
use crate::harness::wait::{LIMIT, ensure, holds};
use crate::harness::{Cluster, Node, Stage, sql, until};

const WAIT_EVENT: &str = "select wait_event from pg_stat_activity where backend_type = 'checkpointer'";
const HAS_NAMES: &str = "select current_setting('synchronous_standby_names') <> ''";

/// Two healthy nodes, of which `slow` has a disk that the scenario can hold up.
async fn with_a_slow_disk(stage: &Stage, mode: Mode, slow: usize) -> (Cluster, SlowDisk) {
    let flushes = json!({"postgresql": {"parameters": {"fsync": "on"}}});
    let mut cluster = stage.cluster(2).dcs(mode.settings(None)).node(slow, flushes).prepared();
    let disk = SlowDisk::of(&mut cluster.nodes[slow]);
    cluster.start().await;
    cluster.synchronous(0, &[1]).await;
    (cluster, disk)
}

async fn stop_the_standby(cluster: &Cluster) {
    cluster[1].stop().await;
    cluster.shows(0, HAS_NAMES, "f").await;
    // This ends only once commits wait for nobody.
    cluster[0].execute("create table filled as select generate_series(1, 200000) as id").await;
}

async fn run_in_the_background(node: &Node, statement: &'static str) {
    let client = sql::connect(node.address, sql::PORT, LIMIT).await.unwrap();
    tokio::spawn(async move { client.simple_query(statement).await });
}

/// The leader's commits do not wait while its flushes of tables are held up. Afterwards the standby can take over.
async fn enters_only_after_the_checkpoint(cluster: &Cluster, disk: &SlowDisk, leader: usize, standby: usize) {
    cluster.streams(standby).await;
    cluster.shows(leader, HAS_NAMES, "t").await;
    holds(Duration::from_secs(8), "the standby stays out of the sync key", async || {
        let sync = cluster.dcs.json("sync").await?;
        ensure(sync["sync_standby"].is_null(), || sync.to_string())
    })
    .await;

    disk.resume_tables();
    cluster.synchronous(leader, &[standby]).await;
    cluster.lose_leader(leader).await;
    cluster.leads(standby).await;
}

async fn standby_returns(stage: &Stage, mode: Mode) {
    let (cluster, disk) = with_a_slow_disk(stage, mode, 0).await;
    stop_the_standby(&cluster).await;
    let writer = cluster.writer(0).await;
    disk.stall_tables();
    run_in_the_background(&cluster[0], "checkpoint").await;
    cluster.shows(0, WAIT_EVENT, "DataFileSync").await;

    cluster[1].start();
    enters_only_after_the_checkpoint(&cluster, &disk, 0, 1).await;
    cluster.nothing_lost(writer, 1).await;
}

pub async fn standby_returns_in_a_checkpoint(stage: &Stage) {
    standby_returns(stage, Mode::Synchronous).await;
}

pub async fn voter_returns_in_a_checkpoint(stage: &Stage) {
    standby_returns(stage, Mode::Quorum).await;
}

/// The checkpoint after the promotion is slow.
pub async fn standby_returns_after_a_switchover(stage: &Stage) {
    let (cluster, disk) = with_a_slow_disk(stage, Mode::Synchronous, 1).await;
    let writer = cluster.writer(0).await;
    disk.stall_tables();
    switch_over(&cluster, 0, 1).await;
    cluster.shows(1, WAIT_EVENT, "DataFileSync").await;

    enters_only_after_the_checkpoint(&cluster, &disk, 1, 0).await;
    cluster.nothing_lost(writer, 0).await;
}

/// The checkpointer reloads in the pauses of an ordinary checkpoint, which here would take an hour.
pub async fn standby_returns_in_a_spread_checkpoint(stage: &Stage) {
    let parameters = json!({"postgresql": {"parameters": {"checkpoint_timeout": "1h", "shared_buffers": "64MB"}}});
    let cluster = stage.cluster(2).dcs(Mode::Synchronous.settings(None)).dcs(parameters).started().await;
    cluster.synchronous(0, &[1]).await;
    stop_the_standby(&cluster).await;
    let version: u32 = cluster[0].value("show server_version_num").await.unwrap().parse().unwrap();
    let backup =
        if version < 150_000 { "select pg_start_backup('b', false, false)" } else { "select pg_backup_start('b')" };
    run_in_the_background(&cluster[0], backup).await;
    let is_spread = "select count(*) from pg_stat_activity where wait_event = 'CheckpointDone'";
    cluster.shows(0, is_spread, "1").await;

    cluster[1].start();
    cluster.synchronous(0, &[1]).await;
    // PostgreSQL 13 does not show those pauses, so the agent hurries its checkpoint.
    if version >= 140_000 {
        assert_eq!(cluster[0].value(is_spread).await.unwrap(), "1", "the checkpoint was hurried");
    }
}

/// The candidate's checkpointer still has a standby's setting, with which commits wait for nobody.
pub async fn strict_promotion_in_a_restartpoint(stage: &Stage) {
    let strict = json!({"synchronous_mode": true, "synchronous_mode_strict": true});
    let cluster = stage.cluster(2).dcs(strict).started().await;
    cluster.synchronous(0, &[1]).await;
    cluster[1].signal_child("checkpointer", Signal::SIGSTOP);
    cluster.lose_leader(0).await;
    until("the standby has the lease", async || ensure(cluster.leader().await? == 1, || "not yet".into())).await;
    holds(Duration::from_secs(5), "no commit is acknowledged without a standby", async || {
        ensure(cluster[1].rows("create table alone ()").await.is_err(), || "one was".into())
    })
    .await;

    cluster[1].signal_child("checkpointer", Signal::SIGCONT);
    cluster[0].start();
    cluster.leads(1).await;
    cluster.synchronous(1, &[0]).await;
    cluster[1].execute("create table together ()").await;
}
