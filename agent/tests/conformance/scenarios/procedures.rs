//! What operators ordinarily do with backups and upgrades. Both agents must end with the same rows, without further help.

use std::io::Write;
use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::data_steps::{back_up, pg_ctl, restore, start_by_hand};
use super::modes::Mode;
use super::old_data::publishes_its_position;
use super::pause::pause;
use super::waits::started;
use crate::harness::{Cluster, Node, Stage, machine, process, sql};

const ROWS: &str = "select count(*) from orders";
pub(super) const REPLAY_WAITS_FOR: &str = "select wait_event from pg_stat_activity where backend_type = 'startup'";

/// Two synchronous nodes with an archive and a backup. After it come a row, a restore point, and a second row.
pub(super) async fn with_a_backup(stage: &Stage, dcs: serde_json::Value) -> Cluster {
    let cluster = started(stage, 2, Mode::Synchronous, dcs).await;
    cluster[0].execute("create table orders ()").await;
    back_up(&cluster[0], &stage.path().join("backup")).await;

    let insert = "insert into orders default values";
    for statement in [insert, "select pg_create_restore_point('between')", insert] {
        cluster[0].execute(statement).await;
    }
    publishes_its_position(&cluster).await;
    cluster
}

/// The standby stops first, and the leader's shutdown archives every commit.
pub(super) async fn stop_agents(cluster: &Cluster) {
    cluster[1].stop().await;
    cluster.synchronous(0, &[]).await;
    cluster[0].stop().await;
}

pub(super) async fn remove_keys(cluster: &Cluster) {
    for key in ["initialize", "config", "status", "sync", "history"] {
        if cluster.dcs.get(key).await.is_ok() {
            cluster.dcs.delete(key).await;
        }
    }
}

/// Like `pgbackrest restore`. `target` has further settings of the recovery.
fn restore_with(stage: &Stage, node: &Node, target: &str) {
    restore(node, &stage.path().join("backup"));
    std::fs::write(node.data().join("recovery.signal"), "").unwrap();
    let mut file = std::fs::File::options().append(true).open(node.data().join("postgresql.auto.conf")).unwrap();
    writeln!(file, "restore_command = 'cp ../../archive/%f %p'\n{target}").unwrap();
}

#[derive(Clone, Copy)]
enum Target {
    Point,
    LatestCommit,
}

impl Target {
    fn rows(self) -> &'static str {
        match self {
            Target::Point => "1",
            Target::LatestCommit => "2",
        }
    }
}

/// Restores the leader, and lets PostgreSQL recover without its agent.
async fn recover_by_hand(stage: &Stage, cluster: &Cluster, target: Target) {
    let settings = match target {
        Target::Point => "recovery_target_name = 'between'\nrecovery_target_action = promote",
        Target::LatestCommit => "",
    };
    restore_with(stage, &cluster[0], settings);
    start_by_hand(&cluster[0]).await;
    cluster.shows(0, "select pg_is_in_recovery()", "f").await;
    cluster[0].execute("alter system reset all").await;
}

/// The standby gets a new copy, as the manuals of backup tools advise.
pub(super) async fn both_have(cluster: &Cluster, rows: &str) {
    cluster.leads(0).await;
    assert_eq!(cluster[0].value(ROWS).await.unwrap(), rows);
    std::fs::remove_dir_all(cluster[1].data()).unwrap();
    cluster[1].start();
    cluster.shows(1, ROWS, rows).await;
}

#[derive(PartialEq)]
enum Keys {
    Kept,
    Removed,
}

async fn recover_without_agents(stage: &Stage, target: Target, keys: Keys) {
    let cluster = with_a_backup(stage, json!({})).await;
    stop_agents(&cluster).await;
    if keys == Keys::Removed {
        remove_keys(&cluster).await;
    }
    match target {
        Target::Point => recover_by_hand(stage, &cluster, target).await,
        Target::LatestCommit => restore_with(stage, &cluster[0], ""),
    }
    cluster[0].start();
    both_have(&cluster, target.rows()).await;
}

pub async fn recovery_to_a_point(stage: &Stage) {
    recover_without_agents(stage, Target::Point, Keys::Kept).await;
}

pub async fn recovery_to_a_point_without_keys(stage: &Stage) {
    recover_without_agents(stage, Target::Point, Keys::Removed).await;
}

/// By default, PostgreSQL pauses at the target. The agent's promotion must not go on to the second row in the archive.
async fn recover_until_the_pause(stage: &Stage, keys: Keys) -> Cluster {
    let cluster = with_a_backup(stage, json!({})).await;
    stop_agents(&cluster).await;
    if keys == Keys::Removed {
        remove_keys(&cluster).await;
    }
    restore_with(stage, &cluster[0], "recovery_target_name = 'between'");
    start_by_hand(&cluster[0]).await;
    cluster.shows(0, REPLAY_WAITS_FOR, "RecoveryPause").await;
    cluster[0].start();
    cluster
}

pub async fn recovery_paused_at_a_point_without_keys(stage: &Stage) {
    both_have(&recover_until_the_pause(stage, Keys::Removed).await, "1").await;
}

/// Nobody has promoted this data, and the keys show that it lacks a commit. So the operator has to choose it.
pub async fn recovery_paused_at_a_point(stage: &Stage) {
    let cluster = recover_until_the_pause(stage, Keys::Kept).await;
    cluster[0].logs("the data is old", 1).await;
    cluster[0].answers("/liveness", 200).await;
    cluster.dcs.put("failover", &json!({"member": cluster[0].name}).to_string()).await;
    both_have(&cluster, "1").await;
}

/// The status key has the shutdown checkpoint, which PostgreSQL does not archive.
pub async fn recovery_to_the_latest_commit(stage: &Stage) {
    recover_without_agents(stage, Target::LatestCommit, Keys::Kept).await;
}

pub async fn recovery_to_the_latest_commit_without_keys(stage: &Stage) {
    recover_without_agents(stage, Target::LatestCommit, Keys::Removed).await;
}

/// The agent leaves its keys behind in the pause, which ends as soon as it is back.
async fn recover_in_a_pause(stage: &Stage, target: Target) {
    let cluster = with_a_backup(stage, json!({})).await;
    pause(&cluster, true).await;
    for node in [&cluster[1], &cluster[0]] {
        node.signal(Signal::SIGTERM);
        node.ended().await;
        pg_ctl(node, &["stop"]).await;
    }

    recover_by_hand(stage, &cluster, target).await;
    let postmaster = cluster[0].postmaster();
    cluster[0].start();
    cluster[0].answers("/liveness", 200).await;
    cluster.edit_config(json!({"pause": null})).await;
    both_have(&cluster, target.rows()).await;
    assert_eq!(cluster[0].postmaster(), postmaster, "the recovered primary was restarted");
}

pub async fn recovery_to_a_point_in_a_pause(stage: &Stage) {
    recover_in_a_pause(stage, Target::Point).await;
}

pub async fn recovery_to_the_latest_commit_in_a_pause(stage: &Stage) {
    recover_in_a_pause(stage, Target::LatestCommit).await;
}

pub(super) async fn run_program(node: &Node, name: &str, arguments: &[&str]) {
    let mut command = node.postgres_program(name);
    command.args(arguments).env("PGPASSWORD", sql::SUPERUSER_PASSWORD);
    let output = process::run(command, Duration::from_secs(120)).await;
    assert_eq!(output.code, Some(0), "{output:?}");
}

/// Even to the same version, pg_upgrade makes a new system identifier and new WAL. Only the initialize key is removed.
pub async fn upgrade_with_pg_upgrade(stage: &Stage) {
    let cluster = with_a_backup(stage, json!({})).await;
    stop_agents(&cluster).await;

    let node = &cluster[0];
    let bin = machine::postgres_bin().display().to_string();
    run_program(node, "initdb", &["-D", "upgraded", "-U", sql::SUPERUSER, "-E", "UTF8", "--locale=C", "--no-sync"])
        .await;
    run_program(node, "pg_upgrade", &["-b", &bin, "-B", &bin, "-d", "data", "-D", "upgraded", "-U", sql::SUPERUSER])
        .await;
    restore(node, &node.dir.join("upgraded"));
    std::fs::remove_dir_all(crate::harness::obstacles::archive(&cluster)).unwrap();

    cluster.dcs.delete("initialize").await;
    node.start();
    both_have(&cluster, "2").await;
}

pub async fn recovery_from_a_power_cut(stage: &Stage) {
    let cluster = started(stage, 3, Mode::Synchronous, json!({})).await;
    let writer = cluster.writer(0).await;
    writer.progresses().await;
    cluster.nodes.iter().for_each(|node| node.signal(Signal::SIGSTOP));
    cluster.nodes.iter().for_each(|node| node.kill());
    cluster.dcs.vanishes("leader").await.unwrap();

    cluster.nodes.iter().for_each(|node| node.start());
    let leader = cluster.ready().await;
    cluster.nothing_lost(writer, leader).await;
    assert!(cluster.nodes.iter().all(|node| !node.log().contains("the data is old")));
}
