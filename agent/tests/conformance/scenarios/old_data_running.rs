//! Old data whose PostgreSQL was started before the agent.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::data_steps::{pg_ctl, restore, start_by_hand};
use super::modes::Mode;
use super::old_data::{publishes_its_position, standby_leads_and_both_have_the_commit, take_snapshot};
use super::pause::pause;
use super::waits::started;
use crate::harness::ctl::{self, Ctl};
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, process};

/// What is lost before the leader gets its snapshot.
#[derive(PartialEq)]
enum Loss {
    /// Its keys stay, and the standby keeps running.
    OnlyTheLeader,
    BothNodesAndTheLease,
}

/// Two nodes with an archive. The leader is stopped, and lacks one small commit.
async fn with_a_restored_leader(stage: &Stage, mode: Mode, loss: Loss) -> Cluster {
    let cluster = started(stage, 2, mode, json!({})).await;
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

    let answer = cluster[0].call("POST", "/failover", &json!({"candidate": "pg1"})).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    cluster.leads(0).await;
    cluster[0].stop().await;
    cluster[0].start();
    cluster.leads(0).await;
}

/// It has written less than it lacks, so only its records show that it cannot catch up.
async fn with_a_killed_old_primary(stage: &Stage) -> Cluster {
    let cluster = with_a_restored_leader(stage, Mode::Synchronous, Loss::BothNodesAndTheLease).await;
    start_by_hand(&cluster[0]).await;
    cluster[0].execute("set synchronous_commit = local; insert into later select from generate_series(1, 5)").await;
    pg_ctl(&cluster[0], &["stop", "--mode=immediate"]).await;
    cluster
}

pub async fn restored_leader_was_started_and_killed(stage: &Stage) {
    let cluster = with_a_killed_old_primary(stage).await;
    cluster[1].start();
    cluster.leads(1).await;
    cluster[0].start();
    standby_leads_and_both_have_the_commit(&cluster).await;
}

pub async fn killed_old_primary_starts_before_the_election(stage: &Stage) {
    let cluster = with_a_killed_old_primary(stage).await;
    starts_and_does_not_lead(&cluster).await;
    cluster[1].start();
    standby_leads_and_both_have_the_commit(&cluster).await;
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

/// The standby reconnects before the leader's agent can stop the old data, and overwrites the WAL of a commit that it shows.
pub async fn standby_streams_from_a_reverted_leader(stage: &Stage) {
    let cluster = with_a_restored_leader(stage, Mode::Synchronous, Loss::OnlyTheLeader).await;
    let standby = &cluster[1];
    start_by_hand(&cluster[0]).await;
    let large_record = "select pg_logical_emit_message(true, 'test', repeat('x', 1 << 20))";
    cluster[0].execute(&format!("set synchronous_commit = local; {large_record}")).await;
    standby.logs("terminating walreceiver process", 1).await;

    cluster[0].start();
    standby.logs("its file now has other records", 1).await;
    cluster.dcs.vanishes("leader").await.unwrap();
    assert_eq!(standby.value("select count(*) from more").await.unwrap(), "1");

    cluster.dcs.put("failover", r#"{"member":"pg2"}"#).await;
    cluster.leads(1).await;
}

/// The cluster is paused, and an operator stops both servers. Then the leader's snapshot is started beside its running agent.
async fn with_an_old_primary_in_a_pause(stage: &Stage) -> Cluster {
    let cluster = started(stage, 2, Mode::Synchronous, json!({})).await;
    let snapshot = take_snapshot(&cluster[0]).await;
    publishes_its_position(&cluster).await;
    pause(&cluster, true).await;
    pg_ctl(&cluster[0], &["stop", "--mode=immediate"]).await;
    cluster.dcs.vanishes("leader").await.unwrap();
    pg_ctl(&cluster[1], &["stop"]).await;

    restore(&cluster[0], &snapshot);
    start_by_hand(&cluster[0]).await;
    let has_no_leader = async || ensure(cluster.leader().await.is_err(), || "old data leads".into());
    holds(Duration::from_secs(6), "there is no leader", has_no_leader).await;
    cluster[0].logs("continue to run as primary without lock: the data is old", 1).await;
    cluster
}

pub async fn restored_leader_runs_in_a_pause(stage: &Stage) {
    let cluster = with_an_old_primary_in_a_pause(stage).await;
    cluster.edit_config(json!({"pause": null})).await;
    standby_leads_and_both_have_the_commit(&cluster).await;
}

/// The operator means to go back in time.
pub async fn restored_leader_is_chosen_in_a_pause(stage: &Stage) {
    let cluster = with_an_old_primary_in_a_pause(stage).await;
    let postmaster = cluster[0].postmaster();
    let program = Ctl::Own.program(&stage.labrun).unwrap();
    let failover = ctl::command(&program, &cluster[0].yaml(), &["failover", "--candidate", "pg1", "--force"]);
    let output = process::run(failover, ctl::LIMIT).await;
    assert_eq!(output.code, Some(0), "{output:?}");

    pause(&cluster, false).await;
    cluster.leads(0).await;
    assert_eq!(cluster[0].postmaster(), postmaster);
}

/// The standby has more commits, but may not lead in failsafe mode. The cluster is asynchronous, so the old data may.
pub async fn forked_leader_with_an_excluded_standby(stage: &Stage) {
    let cluster = with_a_restored_leader(stage, Mode::Asynchronous, Loss::BothNodesAndTheLease).await;
    cluster.edit_config(json!({"failsafe_mode": true})).await;
    let members = json!({"pg1": format!("http://{}/patroni", cluster[0].rest_address())});
    cluster.dcs.put("failsafe", &members.to_string()).await;

    cluster[1].start();
    cluster.shows(1, "select count(*) from more", "1").await;
    start_by_hand(&cluster[0]).await;
    cluster[0].start();
    cluster[0].logs("the data is old", 1).await;
    cluster.leads(0).await;
}
