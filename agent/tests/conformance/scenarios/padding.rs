//! A WAL switch moves the leader's position by up to a whole file. That is no lag of a standby that misses it.

use nix::sys::signal::Signal;
use serde_json::json;

use super::modes::Mode;
use super::old_data::publishes_its_position;
use super::waits::started;
use crate::harness::archive::end_wal_file;
use crate::harness::{Cluster, Stage, process};

/// The standby cannot get the next file from an archive.
async fn archiving_without_restoring(stage: &Stage, mode: Mode) -> Cluster {
    let cluster = started(stage, 2, mode, json!({"postgresql": {"recovery_conf": null}})).await;
    cluster[0].execute("create table kept as select 7 as n").await;
    cluster.caught_up(1, 0).await;
    cluster
}

async fn takes_over(cluster: &Cluster) {
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select n from kept").await.unwrap(), "7");
}

/// Like a unit of systemd without `KillMode=process`. The WAL senders end at once.
async fn terminate_all_processes(stage: &Stage, mode: Mode) {
    let cluster = archiving_without_restoring(stage, mode).await;
    process::signal_all(&cluster[0].dir, Signal::SIGTERM);
    takes_over(&cluster).await;
}

pub async fn shutdown_without_senders_is_no_lag(stage: &Stage) {
    terminate_all_processes(stage, Mode::Asynchronous).await;
}

pub async fn shutdown_without_senders_is_no_lag_in_synchronous_mode(stage: &Stage) {
    terminate_all_processes(stage, Mode::Synchronous).await;
}

/// As with `archive_timeout`.
pub async fn switches_of_a_running_leader_are_no_lag(stage: &Stage) {
    let cluster = archiving_without_restoring(stage, Mode::Asynchronous).await;
    cluster[1].stop().await;
    end_wal_file(&cluster[0]).await;
    end_wal_file(&cluster[0]).await;
    cluster[0].execute("create table within_the_lag ()").await;
    publishes_its_position(&cluster).await;

    cluster.lose_leader(0).await;
    cluster[1].start();
    takes_over(&cluster).await;
}
