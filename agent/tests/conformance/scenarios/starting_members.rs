//! After a restart of all nodes in asynchronous mode, the node with the last commits is not always the first one up.

use std::time::Duration;

use serde_json::json;

use super::data_steps::script;
use super::old_data::publishes_its_position;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Node, Stage, until};

/// From the node's next start on, its PostgreSQL starts only without the file `held`, and fails with the file `broken`.
pub(super) fn control_starts(stage: &Stage, node: &Node) {
    let dir = node.dir.display();
    let wrapper = format!(
        "case \" $* \" in *' -C '*|*--single*|*--version*|*--describe-config*) exec postgres \"$@\";; esac\n\
         while test -e {dir}/held; do sleep 0.1; done\n\
         test ! -e {dir}/broken && exec postgres \"$@\""
    );
    let program = script(stage, &format!("postgres-{}.sh", node.name), &wrapper);
    node.reconfigure(&json!({"postgresql": {"bin_name": {"postgres": program}}}));
}

/// The node `first` lacks the table `kept`, and is up while the PostgreSQL of the node `late` is starting.
async fn waits_for_the_late_node(stage: &Stage, cluster: &Cluster, first: usize, late: usize) {
    let held = cluster[late].dir.join("held");
    control_starts(stage, &cluster[late]);
    std::fs::write(&held, "").unwrap();
    cluster[late].start();
    until("the late node is starting", async || {
        let status = cluster[late].status().await?;
        ensure(status["state"] == "starting" && cluster.member(late).await.is_ok(), || status.to_string())
    })
    .await;

    cluster[first].start();
    cluster.shows(first, "select 1", "1").await;
    let has_no_leader = async || ensure(cluster.leader().await.is_err(), || "it leads".into());
    holds(Duration::from_secs(6), "the first node waits", has_no_leader).await;

    std::fs::remove_file(held).unwrap();
    let leader = cluster.ready().await;
    assert_eq!(cluster[leader].value("select n from kept").await.unwrap(), "7");
}

/// The standby was made by pg_basebackup on the current timeline, and there is no archive.
pub async fn standby_is_up_first(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    cluster[1].stop().await;
    cluster[0].execute("create table kept as select 7 as n").await;
    cluster[0].stop().await;
    waits_for_the_late_node(stage, &cluster, 1, 0).await;
}

/// The standby has the position that the leader has published, but not its last commit.
pub async fn standby_is_up_first_after_a_power_cut(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    publishes_its_position(&cluster).await;
    cluster.caught_up(1, 0).await;
    cluster[0].kill_agent();
    cluster[1].kill();
    cluster.dcs.delete("members/pg2").await;
    cluster[0].execute("create table kept as select 7 as n").await;
    cluster.lose_leader(0).await;
    waits_for_the_late_node(stage, &cluster, 1, 0).await;
}

/// The nodes were stopped one after the other, so that the standby has led in between.
pub async fn earlier_leader_is_up_first(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    cluster[0].stop().await;
    cluster.leads(1).await;
    cluster[1].execute("create table kept as select 7 as n").await;
    cluster[1].stop().await;
    waits_for_the_late_node(stage, &cluster, 0, 1).await;
}

/// With this `ttl`, a wait for the former leader would outlast the scenario.
pub async fn former_leader_cannot_start(stage: &Stage) {
    let archives = json!({"archive_mode": "on", "archive_command": "true"});
    let dcs =
        json!({"ttl": 150, "postgresql": {"parameters": archives, "recovery_conf": {"restore_command": "false"}}});
    let cluster = stage.cluster(2).dcs(dcs).started().await;
    cluster[0].execute("create table kept as select 7 as n").await;
    cluster.caught_up(1, 0).await;
    cluster[1].stop().await;
    cluster[0].stop().await;

    control_starts(stage, &cluster[0]);
    std::fs::write(cluster[0].dir.join("broken"), "").unwrap();
    cluster[0].start();
    until("the former leader is a member", async || cluster.member(0).await).await;
    cluster[1].start();
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select n from kept").await.unwrap(), "7");
}

/// The power cut has destroyed the former leader's WAL, so it does not even get to a start.
pub async fn former_leader_cannot_recover(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"ttl": 150})).started().await;
    cluster[1].stop().await;
    cluster.lose_leader(0).await;
    for entry in std::fs::read_dir(cluster[0].data().join("pg_wal")).unwrap().flatten() {
        if entry.file_type().unwrap().is_file() {
            std::fs::write(entry.path(), vec![0; entry.metadata().unwrap().len() as usize]).unwrap();
        }
    }

    cluster[0].start();
    until("the former leader is a member", async || cluster.member(0).await).await;
    cluster[1].start();
    cluster.leads(1).await;
}
