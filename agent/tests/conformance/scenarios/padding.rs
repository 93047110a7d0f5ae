//! A WAL switch moves the leader's position by up to a whole file. That is no lag of a standby that lacks no commit
//! before it.

use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use serde_json::json;

use super::modes::Mode;
use super::old_data::publishes_its_position;
use super::waits::started;
use crate::harness::archive::end_wal_file;
use crate::harness::wait::{LIMIT, ensure, holds};
use crate::harness::{Cluster, Stage, process, sql};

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

/// Each file has a single page, so there can be many of them.
pub async fn many_switches_and_a_shutdown_are_no_lag(stage: &Stage) {
    let cluster = archiving_without_restoring(stage, Mode::Asynchronous).await;
    cluster[1].stop().await;
    for _ in 0..18 {
        end_wal_file(&cluster[0]).await;
    }
    cluster[0].stop().await;
    cluster[1].start();
    takes_over(&cluster).await;
}

/// A mistake in pg_hba.conf keeps the standby from streaming, while a quiet application commits a few bytes.
pub async fn stale_standby_does_not_replace_a_restarted_leader(stage: &Stage) {
    let cluster = archiving_without_restoring(stage, Mode::Asynchronous).await;
    cluster[0].reconfigure(&json!({"postgresql": {"pg_hba": ["local all all trust", "host all all 127.0.0.0/8 md5"]}}));
    cluster[0].signal(Signal::SIGHUP);
    let senders = "select count(pg_terminate_backend(pid)) from pg_stat_replication";
    cluster.shows(0, "select count(*) from pg_hba_file_rules where database = '{replication}'", "0").await;
    cluster[0].execute("select pg_reload_conf()").await;
    cluster.shows(0, senders, "0").await;
    for _ in 0..3 {
        cluster[0].execute("insert into kept values (8)").await;
        end_wal_file(&cluster[0]).await;
    }

    cluster[0].stop().await;
    let has_no_leader = async || ensure(cluster.leader().await.is_err(), || "the standby leads".into());
    holds(Duration::from_secs(5), "the standby lags too far behind", has_no_leader).await;
    cluster[0].start();
    cluster.leads(0).await;
    assert_eq!(cluster[0].value("select count(*) from kept").await.unwrap(), "4");
}

/// The commit before the padding is still waiting for the standby, so no client relies on it.
pub async fn waiting_commit_before_a_switch_is_no_lag(stage: &Stage) {
    let cluster = archiving_without_restoring(stage, Mode::Synchronous).await;
    let sender = cluster[0].value("select pid from pg_stat_replication").await.unwrap();
    kill(nix::unistd::Pid::from_raw(sender.parse().unwrap()), Signal::SIGSTOP).unwrap();
    let client = sql::connect(cluster[0].address, sql::PORT, LIMIT).await.unwrap();
    tokio::spawn(async move { client.simple_query("insert into kept values (8)").await });
    cluster.shows(0, "select count(*) from pg_stat_activity where wait_event = 'SyncRep'", "1").await;
    end_wal_file(&cluster[0]).await;
    publishes_its_position(&cluster).await;

    cluster.lose_leader(0).await;
    takes_over(&cluster).await;
}
