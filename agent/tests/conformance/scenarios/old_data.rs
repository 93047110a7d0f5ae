//! A node starts under its own name, but with data from a backup or a snapshot.

use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::data_steps::restore;
use super::identity::owner;
use super::pause::pause;
use super::store_refusals::reject_writes;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Node, Stage, process, until};

const OLD: &str = "the data is old";
const ROWS: &str = "select count(*) from later";

/// Two nodes in synchronous mode, and a snapshot of the leader that lacks one small commit.
async fn with_a_snapshot(stage: &Stage) -> (Cluster, PathBuf) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let snapshot = take_snapshot(&cluster[0]).await;
    publishes_its_position(&cluster).await;
    (cluster, snapshot)
}

pub(super) async fn take_snapshot(node: &Node) -> PathBuf {
    commit_after_copy(node, copy_data).await
}

async fn commit_after_copy(node: &Node, copy: fn(&Node) -> PathBuf) -> PathBuf {
    node.execute("create table later ()").await;
    let snapshot = copy(node);
    node.execute("insert into later default values").await;
    snapshot
}

/// It freezes the agent too, which creates and removes files in the data directory.
fn copy_data(node: &Node) -> PathBuf {
    node.signal(Signal::SIGSTOP);
    let snapshot = copy_data_beside_frozen_agent(node);
    node.signal(Signal::SIGCONT);
    snapshot
}

fn copy_data_beside_frozen_agent(node: &Node) -> PathBuf {
    let (snapshot, mut copy) = (node.dir.join("snapshot"), Command::new("cp"));
    copy.arg("-a").arg(node.data()).arg(&snapshot);
    node.signal_postgres(Signal::SIGSTOP);
    let copied = process::run_as_self(copy, "");
    node.signal_postgres(Signal::SIGCONT);
    assert_eq!(copied.code, Some(0), "{copied:?}");
    std::fs::remove_file(snapshot.join("postmaster.pid")).unwrap();
    snapshot
}

async fn position(node: &Node) -> u64 {
    node.value("select pg_current_wal_flush_lsn() - '0/0'").await.unwrap().parse().unwrap()
}

pub(super) async fn publishes_its_position(cluster: &Cluster) {
    let position = position(&cluster[0]).await;
    until("the status key has the position", async || {
        let status = cluster.dcs.json("status").await?;
        ensure(status["optime"].as_u64() >= Some(position), || status.to_string())
    })
    .await;
}

async fn starts_and_finds_its_data_old(node: &Node) {
    let before = node.log().matches(OLD).count();
    node.start();
    reports_old_data(node, before).await;
}

async fn reports_old_data(node: &Node, before: usize) {
    until("the agent reports old data", async || {
        assert!(node.is_primary().await.is_err(), "old data leads");
        ensure(node.log().matches(OLD).count() > before, || "its log does not say so".into())
    })
    .await;
}

pub(super) async fn standby_leads_and_both_have_the_commit(cluster: &Cluster) {
    cluster.leads(1).await;
    cluster.shows(1, ROWS, "1").await;
    cluster.shows(0, ROWS, "1").await;
}

/// Both nodes lose their power, and the leader comes back first, several WAL files behind.
pub async fn leader_restored_after_power_cut(stage: &Stage) {
    let (cluster, snapshot) = with_a_snapshot(stage).await;
    for _ in 0..3 {
        cluster[0].execute("select pg_switch_wal(); select pg_logical_emit_message(true, 'test', '')").await;
    }
    publishes_its_position(&cluster).await;
    cluster[0].signal(Signal::SIGSTOP);
    cluster[1].kill();
    cluster.lose_leader(0).await;
    restore(&cluster[0], &snapshot);
    cluster[0].start();
    cluster.shows(0, ROWS, "0").await;
    let has_no_leader = async || ensure(cluster.leader().await.is_err(), || "old data leads".into());
    holds(Duration::from_secs(5), "there is no leader", has_no_leader).await;
    cluster[1].start();
    cluster.leads(1).await;
    cluster.shows(1, ROWS, "1").await;
}

/// The standby has left the sync key, so only the operator can choose it.
pub async fn leader_restored_after_stop(stage: &Stage) {
    let (cluster, snapshot) = with_a_snapshot(stage).await;
    cluster[1].stop().await;
    cluster[0].stop().await;
    cluster[1].start();
    restore(&cluster[0], &snapshot);
    starts_and_finds_its_data_old(&cluster[0]).await;
    // The next agent finds a standby.
    cluster[0].stop().await;
    starts_and_finds_its_data_old(&cluster[0]).await;
    cluster.dcs.put("failover", r#"{"member":"pg2"}"#).await;
    standby_leads_and_both_have_the_commit(&cluster).await;
}

/// The agent starts before the disk with the WAL is mounted.
pub async fn leader_restored_without_its_wal_disk(stage: &Stage) {
    let (cluster, snapshot) = with_a_snapshot(stage).await;
    cluster[1].stop().await;
    cluster[0].stop().await;
    restore(&cluster[0], &snapshot);
    let node = &cluster[0];
    let wal = node.data().join("pg_wal");
    std::fs::rename(&wal, node.dir.join("unmounted")).unwrap();
    std::os::unix::fs::symlink(node.dir.join("mounted"), &wal).unwrap();
    let lines = node.log().matches("pg_wal").count();
    node.start();
    node.logs("pg_wal", lines + 1).await;

    std::fs::rename(node.dir.join("unmounted"), node.dir.join("mounted")).unwrap();
    reports_old_data(node, 0).await;
}

/// pgBackRest restores the control file last.
pub async fn leader_restored_while_its_agent_runs(stage: &Stage) {
    let (cluster, snapshot) = with_a_snapshot(stage).await;
    cluster[0].signal(Signal::SIGSTOP);
    cluster[1].kill();
    cluster.lose_leader(0).await;
    let control = cluster[0].dir.join("pg_control");
    std::fs::rename(snapshot.join("global/pg_control"), &control).unwrap();
    restore(&cluster[0], &snapshot);
    cluster[0].start();
    until("the agent waits for a repair", async || {
        ensure(cluster[0].log().contains("repair it"), || "its log does not say so".into())
    })
    .await;
    std::fs::rename(control, cluster[0].data().join("global/pg_control")).unwrap();
    reports_old_data(&cluster[0], 0).await;
    cluster[1].start();
    standby_leads_and_both_have_the_commit(&cluster).await;
}

/// The agent means to take its leader key over and release it. ZooKeeper delays that until the restore has ended.
pub async fn restore_ends_before_the_lease_is_released(stage: &Stage) {
    let (cluster, snapshot) = with_a_snapshot(stage).await;
    let node = &cluster[0];
    node.kill();
    let control = node.dir.join("pg_control");
    std::fs::rename(snapshot.join("global/pg_control"), &control).unwrap();
    restore(node, &snapshot);
    reject_writes(stage, &cluster, true).await;
    node.start();
    node.logs("with a growing pause", 1).await;

    std::fs::rename(control, node.data().join("global/pg_control")).unwrap();
    let is_down = async || ensure(node.postmaster().is_none(), || "it was started".into());
    holds(Duration::from_secs(3), "PostgreSQL stays down while the agent looks at the data", is_down).await;
    reject_writes(stage, &cluster, false).await;
    standby_leads_and_both_have_the_commit(&cluster).await;
}

pub async fn leader_restored_in_a_pause(stage: &Stage) {
    let (cluster, snapshot) = with_a_snapshot(stage).await;
    pause(&cluster, true).await;
    cluster[0].signal_postmaster(Signal::SIGQUIT);
    until("the lease is free", async || ensure(cluster.leader().await.is_err(), || "there is a leader".into())).await;
    cluster[1].kill();
    restore(&cluster[0], &snapshot);
    cluster.edit_config(json!({"pause": null})).await;
    reports_old_data(&cluster[0], 0).await;
    cluster[1].start();
    standby_leads_and_both_have_the_commit(&cluster).await;
}

/// Its keys are still there, and it has both its address and its record.
pub async fn leader_reverted_within_ttl(stage: &Stage) {
    let (cluster, snapshot) = with_a_snapshot(stage).await;
    cluster[0].kill();
    restore(&cluster[0], &snapshot);
    starts_and_finds_its_data_old(&cluster[0]).await;
    standby_leads_and_both_have_the_commit(&cluster).await;
}

/// The leader has not published the commit, so only the standby can show it.
pub async fn leader_reverted_behind_its_standby(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    cluster[0].signal(Signal::SIGSTOP);
    let snapshot = commit_after_copy(&cluster[0], copy_data_beside_frozen_agent).await;
    cluster[0].kill();
    restore(&cluster[0], &snapshot);
    starts_and_finds_its_data_old(&cluster[0]).await;
    standby_leads_and_both_have_the_commit(&cluster).await;
}

/// Both nodes lose their power, and the standby comes back first, without a commit that it has confirmed.
pub async fn standby_restored_after_power_cut(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let snapshot = copy_data(&cluster[1]);
    cluster[0].execute("create table later as select 1").await;
    let confirmed = position(&cluster[0]).await;
    until("the status key has the standby's position", async || {
        let status = cluster.dcs.json("status").await?;
        ensure(status["slots"]["pg2"].as_u64() >= Some(confirmed), || status.to_string())
    })
    .await;
    cluster[0].signal(Signal::SIGSTOP);
    cluster[1].kill();
    cluster.lose_leader(0).await;
    restore(&cluster[1], &snapshot);
    starts_and_finds_its_data_old(&cluster[1]).await;
    cluster[0].start();
    cluster.leads(0).await;
    cluster.shows(1, ROWS, "1").await;
}

/// The leader's published address leads the clone to itself, like a host name that each machine resolves to itself.
pub async fn clone_that_reaches_itself(stage: &Stage) {
    let cluster = stage.cluster(2).node(1, json!({"name": "pg1"})).prepared();
    let (leader, clone) = (&cluster[0], &cluster[1]);
    leader.reconfigure(&json!({"restapi": {"connect_address": clone.rest_address().to_string()}}));
    leader.start();
    cluster.leads(0).await;
    std::fs::rename(take_snapshot(leader).await, clone.data()).unwrap();
    publishes_its_position(&cluster).await;
    let session = owner(&cluster, "leader").await;
    starts_and_finds_its_data_old(clone).await;
    holds(Duration::from_secs(3), "the leader keeps its keys", async || {
        let owners = [owner(&cluster, "leader").await, owner(&cluster, "members/pg1").await];
        ensure(owners == [session; 2] && clone.postmaster().is_none(), || format!("{owners:?}"))
    })
    .await;
}

/// The published position is inside a record whose rest was not flushed, megabytes after the last complete one.
pub async fn leader_returns_after_a_torn_record(stage: &Stage) {
    const FILE: u64 = 16 << 20;
    let cluster = stage.cluster(1).dcs(json!({"synchronous_mode": true})).started().await;
    let node = &cluster[0];
    cluster.synchronous(0, &[]).await;
    node.signal(Signal::SIGSTOP);
    node.execute("select pg_switch_wal(); select pg_logical_emit_message(true, 'test', repeat('x', 20 << 20))").await;
    let name = node.value("select pg_walfile_name(pg_current_wal_lsn())").await.unwrap();
    let flushed = position(node).await / FILE * FILE + (2 << 20);
    cluster.lose_leader(0).await;
    let file = std::fs::File::options().write(true).open(node.data().join("pg_wal").join(name)).unwrap();
    file.write_all_at(&vec![0; 4 << 20], flushed % FILE).unwrap();
    let status = json!({"optime": flushed});
    cluster.dcs.put("status", &status.to_string()).await;
    node.start();
    cluster.leads(0).await;
    assert!(!node.log().contains(OLD));
}

/// The former leader lacks only WAL that no standby has got. It is outside the sync key, and the node in it may only vote.
pub async fn old_data_wins_by_votes(stage: &Stage) {
    let voter = json!({"tags": {"nofailover": true}});
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": "quorum"})).node(1, voter).started().await;
    cluster.synchronous(0, &[1]).await;
    cluster[0].execute("create table later as select 1").await;
    let published = position(&cluster[0]).await + 100_008;
    cluster.lose_leader(0).await;
    cluster.dcs.put("status", &json!({"optime": published}).to_string()).await;
    cluster.dcs.put("sync", &json!({"leader": "pg2", "sync_standby": null, "quorum": 0}).to_string()).await;

    cluster[0].start();
    cluster.leads(0).await;
    cluster.shows(0, ROWS, "1").await;
}
