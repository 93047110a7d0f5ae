//! A node has a reason to wait for its archive. The operator sees that, and can end the wait at any moment.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::archive_away::{FATAL, HANGS, set_defect};
use super::archive_errors::{NO_REPOSITORY, WAITS, fail_over_with_a_defect};
use super::data_steps::{back_up, restore};
use super::lost_archive::breakable_archive;
use super::modes::Mode;
use super::old_data::publishes_its_position;
use super::waits::{is_archived, started};
use crate::harness::archive::end_wal_file;
use crate::harness::process::{self, Output};
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, ctl, until};

async fn own_ctl(stage: &Stage, cluster: &Cluster, arguments: &[&str]) -> Output {
    let program = ctl::Ctl::Own.program(&stage.labrun).unwrap();
    let output = process::run(ctl::command(&program, &cluster[0].yaml(), arguments), ctl::LIMIT).await;
    assert_eq!(output.code, Some(0), "{}", output.text());
    output
}

async fn is_listed_as_waiting(stage: &Stage, cluster: &Cluster, index: usize, role: &str) {
    until("`ctl list` shows the wait", async || {
        let rows = own_ctl(stage, cluster, &["list", "-f", "json"]).await.json();
        let row = rows.as_array().unwrap().iter().find(|row| row["Member"] == *cluster[index].name);
        ensure(row.is_some_and(|row| row["State"] == "waiting for archive" && row["Role"] == role), || rows.to_string())
    })
    .await;
}

async fn choose(stage: &Stage, cluster: &Cluster, index: usize) {
    let name = &cluster[index].name;
    let output = own_ctl(stage, cluster, &["failover", "--candidate", name, "--force"]).await;
    assert!(output.stdout.contains(&format!("Successfully failed over to \"{name}\"")), "{}", output.stdout);
    cluster.leads(index).await;
    assert!(cluster.member(index).await.unwrap().get("waits_for_archive").is_none());
}

/// The node holds the lease, and is the only member.
async fn operator_ends_the_wait(stage: &Stage, defect: &str) {
    let cluster = fail_over_with_a_defect(stage, defect).await;
    cluster[1].logs("the promotion waits for", 1).await;
    is_listed_as_waiting(stage, &cluster, 1, "Promoted").await;
    choose(stage, &cluster, 1).await;
}

pub async fn operator_ends_the_wait_for_a_failing_archive(stage: &Stage) {
    operator_ends_the_wait(stage, NO_REPOSITORY).await;
}

pub async fn operator_ends_the_wait_for_a_fatal_error(stage: &Stage) {
    operator_ends_the_wait(stage, FATAL).await;
}

pub async fn operator_ends_the_wait_for_a_hung_archive(stage: &Stage) {
    operator_ends_the_wait(stage, HANGS).await;
}

/// Both nodes are restored from backups, and the keys stay. Only the archive has the row, and it fails on both.
async fn restored_without_the_archive(stage: &Stage) -> Cluster {
    let mut dcs = breakable_archive();
    // The padding after the row counts as lag, which alone would keep the backups from competing.
    dcs["maximum_lag_on_failover"] = json!(1 << 30);
    let cluster = started(stage, 2, Mode::Asynchronous, dcs).await;
    for node in &cluster.nodes {
        back_up(&cluster[0], &node.dir.join("backup")).await;
    }
    cluster[0].execute("create table only_archived as select 1 as n").await;
    is_archived(&cluster, &end_wal_file(&cluster[0]).await).await;
    publishes_its_position(&cluster).await;
    cluster[1].stop().await;
    cluster[0].stop().await;

    for node in &cluster.nodes {
        restore(node, &node.dir.join("backup"));
        std::fs::write(node.data().join("standby.signal"), "").unwrap();
        set_defect(node, NO_REPOSITORY);
    }

    // The second node would not start under a leader that is not promoted, and must not be the first to wait.
    let allow_failover = |is_allowed: bool| cluster[1].reconfigure(&json!({"tags": {"nofailover": !is_allowed}}));
    allow_failover(false);
    cluster[1].start();
    cluster.shows(1, "select pg_is_in_recovery()", "t").await;
    cluster[0].start();
    cluster[0].logs(WAITS, 1).await;

    allow_failover(true);
    cluster[1].signal(Signal::SIGHUP);
    until("the second node may lead", async || {
        let member = cluster.member(1).await?;
        ensure(member["tags"]["nofailover"] != true, || member.to_string())
    })
    .await;
    cluster
}

/// The backups are within `maximum_lag_on_failover`. One streams from the other while that waits, the first has replaced the
/// published position by its own, and its agent is restarted. None of that makes a backup complete.
pub async fn restored_backups_wait_in_turn(stage: &Stage) {
    let cluster = restored_without_the_archive(stage).await;
    let has_no_primary = async || {
        let has_primary = cluster[0].is_primary().await.is_ok() || cluster[1].is_primary().await.is_ok();
        ensure(!has_primary, || "a node was promoted".into())
    };
    cluster.shows(1, "select status from pg_stat_wal_receiver", "streaming").await;
    cluster[1].logs(WAITS, 1).await;
    is_listed_as_waiting(stage, &cluster, 0, "Replica").await;
    cluster[0].stop().await;
    cluster[0].start();
    holds(Duration::from_secs(30), "both wait", has_no_primary).await;

    for node in &cluster.nodes {
        std::fs::remove_file(node.dir.join("defect")).unwrap();
    }
    let leader = cluster.ready().await;
    assert_eq!(cluster[leader].value("select n from only_archived").await.unwrap(), "1");
}

/// The second node reaches the archive.
pub async fn operator_chooses_another_node_during_the_wait(stage: &Stage) {
    let cluster = restored_without_the_archive(stage).await;
    std::fs::remove_file(cluster[1].dir.join("defect")).unwrap();

    choose(stage, &cluster, 1).await;
    assert!(cluster[0].log().contains("an operator has chosen pg2"));
    assert_eq!(cluster[1].value("select n from only_archived").await.unwrap(), "1");
}

/// It does not compete before it has restored enough.
pub async fn standby_beyond_the_lag_waits_for_the_archive(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(crate::harness::obstacles::settings()).dcs(breakable_archive());
    let cluster = cluster.dcs(json!({"maximum_lag_on_failover": 100_000})).started().await;
    cluster[1].stop().await;
    cluster[0].execute("create table only_archived as select generate_series(1, 10000) as n").await;
    cluster[0].stop().await;
    set_defect(&cluster[1], NO_REPOSITORY);
    cluster[1].start();
    is_listed_as_waiting(stage, &cluster, 1, "Replica").await;

    std::fs::remove_file(cluster[1].dir.join("defect")).unwrap();
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select count(*) from only_archived").await.unwrap(), "10000");
}
