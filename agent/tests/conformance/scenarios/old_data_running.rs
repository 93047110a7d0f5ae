//! Old data whose PostgreSQL was started before the agent.

use std::time::Duration;

use nix::sys::signal::Signal;

use super::data_steps::{pg_ctl, restore, start_by_hand};
use super::modes::Mode;
use super::old_data::{publishes_its_position, standby_leads_and_both_have_the_commit, take_snapshot};
use super::waits::started;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage};

/// What is lost before the leader gets its snapshot.
#[derive(PartialEq)]
enum Loss {
    /// Its keys stay, and the standby keeps running.
    OnlyTheLeader,
    BothNodesAndTheLease,
}

/// Two nodes with an archive. The leader is stopped, and lacks one small commit.
async fn with_a_restored_leader(stage: &Stage, mode: Mode, loss: Loss) -> Cluster {
    let cluster = started(stage, 2, mode, serde_json::json!({})).await;
    let snapshot = take_snapshot(&cluster[0]).await;
    cluster[0].execute("create table more as select 1").await;
    cluster.caught_up(1, 0).await;
    publishes_its_position(&cluster).await;

    cluster[0].signal(Signal::SIGSTOP);
    if loss == Loss::OnlyTheLeader {
        cluster[0].kill();
    } else {
        cluster[1].kill();
        cluster.lose_leader(0).await;
    }
    restore(&cluster[0], &snapshot);
    cluster
}

async fn starts_and_does_not_lead(cluster: &Cluster) {
    cluster[0].start();
    cluster.shows(0, "select pg_is_in_recovery()", "t").await;
    let has_no_leader = async || ensure(cluster.leader().await.is_err(), || "old data leads".into());
    holds(Duration::from_secs(6), "there is no leader", has_no_leader).await;
}

/// The verdict outlasts the stop of PostgreSQL, the agent, and the position that has shown it.
pub async fn restored_leader_already_runs(stage: &Stage) {
    let cluster = with_a_restored_leader(stage, Mode::Synchronous, Loss::BothNodesAndTheLease).await;
    start_by_hand(&cluster[0]).await;
    starts_and_does_not_lead(&cluster).await;

    cluster[0].stop().await;
    cluster.dcs.put("status", r#"{"optime":8}"#).await;
    starts_and_does_not_lead(&cluster).await;

    cluster[1].start();
    standby_leads_and_both_have_the_commit(&cluster).await;
}

/// Its shutdown has begun a new WAL file, so its WAL ends after the published position. An operator accepts the loss.
pub async fn restored_leader_was_started_and_stopped(stage: &Stage) {
    let cluster = with_a_restored_leader(stage, Mode::Synchronous, Loss::BothNodesAndTheLease).await;
    start_by_hand(&cluster[0]).await;
    pg_ctl(&cluster[0], &["stop"]).await;
    starts_and_does_not_lead(&cluster).await;

    let answer = cluster[0].call("POST", "/failover", &serde_json::json!({"candidate": "pg1"})).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    cluster.leads(0).await;
    cluster[0].stop().await;
    cluster[0].start();
    cluster.leads(0).await;
}

async fn is_replaced_although_it_runs(cluster: &Cluster) {
    start_by_hand(&cluster[0]).await;
    cluster[0].start();
    standby_leads_and_both_have_the_commit(cluster).await;
}

pub async fn reverted_leader_already_runs(stage: &Stage) {
    is_replaced_although_it_runs(&with_a_restored_leader(stage, Mode::Synchronous, Loss::OnlyTheLeader).await).await;
}

pub async fn reverted_asynchronous_leader_already_runs(stage: &Stage) {
    is_replaced_although_it_runs(&with_a_restored_leader(stage, Mode::Asynchronous, Loss::OnlyTheLeader).await).await;
}

pub async fn reverted_leader_runs_as_a_standby(stage: &Stage) {
    let cluster = with_a_restored_leader(stage, Mode::Synchronous, Loss::OnlyTheLeader).await;
    std::fs::write(cluster[0].data().join("standby.signal"), "").unwrap();
    is_replaced_although_it_runs(&cluster).await;
}
