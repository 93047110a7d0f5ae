//! The sync key while the mode, the number of synchronous standbys or the leader changes, and a standby lacks commits.

use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;

use super::quorum::quorum_is;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Node, Stage, until};

const ROWS: &str = "select count(*) from ledger";

/// The leader still sees the standby stream, but gets no confirmations from it.
fn freeze_receiver(node: &Node) -> Pid {
    let receiver = node.receiver().unwrap();
    kill(receiver, Signal::SIGSTOP).unwrap();
    receiver
}

async fn allow_to_be_synchronous(cluster: &Cluster, index: usize, is_allowed: bool) {
    cluster[index].reconfigure(&json!({"tags": {"nosync": !is_allowed}}));
    cluster[index].signal(Signal::SIGHUP);
    until("the member key has the tag", async || {
        let member = cluster.member(index).await?;
        let has_tag = member["tags"]["nosync"] == true;
        ensure(has_tag != is_allowed, || member.to_string())
    })
    .await;
}

/// A quorum of pg2 and pg3, with a commit that only pg2 has confirmed.
async fn commit_without_pg3(stage: &Stage) -> Cluster {
    let cluster = stage.cluster(3).dcs(json!({"synchronous_mode": "quorum"})).started().await;
    quorum_is(&cluster, 0, 1, "pg2,pg3", "ANY 1 (pg2,pg3)").await;
    freeze_receiver(&cluster[2]);
    cluster[0].execute("create table ledger as select 1 as n").await;
    cluster
}

/// Restarts pg3, so that the WAL in its socket is lost. It must not lead while the other nodes are down.
async fn pg3_does_not_lead_alone(cluster: &Cluster) {
    cluster[2].kill();
    cluster.dcs.delete("members/pg3").await;
    cluster[2].start();
    cluster[2].logs("no leader; not ", 1).await;
    holds(Duration::from_secs(6), "pg3 is not promoted without the commit", async || {
        ensure(cluster.dcs.get("leader").await.is_err(), || "there is a leader".to_owned())
    })
    .await;
}

/// The only standby with the last commit is lost. The key does not let the other one lead before it has caught up.
pub async fn quorum_shrinks_to_a_lagging_standby(stage: &Stage) {
    let cluster = commit_without_pg3(stage).await;
    cluster[1].kill();
    cluster.shows(0, "show synchronous_standby_names", "ANY 1 (pg3)").await;
    holds(Duration::from_secs(5), "the key does not rely on pg3 alone", async || {
        let sync = cluster.dcs.json("sync").await?;
        ensure(sync["sync_standby"] != "pg3" || sync["quorum"] != 0, || sync.to_string())
    })
    .await;

    cluster.lose_leader(0).await;
    pg3_does_not_lead_alone(&cluster).await;
    cluster[1].start();
    cluster.leads(1).await;
    assert_eq!(cluster[1].value(ROWS).await.unwrap(), "1");
}

/// The mode changes to `on` when no leader can rewrite the key. A standby in it still needs the votes of the quorum.
pub async fn quorum_outlasts_its_mode(stage: &Stage) {
    let cluster = commit_without_pg3(stage).await;
    cluster[0].signal(Signal::SIGSTOP);
    cluster.edit_config(json!({"synchronous_mode": true})).await;
    cluster[1].kill();
    cluster.lose_leader(0).await;

    pg3_does_not_lead_alone(&cluster).await;
    cluster[1].start();
    cluster.leads(1).await;
    assert_eq!(cluster[1].value(ROWS).await.unwrap(), "1");
}

/// The leader finds a way to the wanted quorum when `synchronous_node_count` and the standbys change at the same time.
pub async fn quorum_changes_count_and_members(stage: &Stage) {
    let nosync = json!({"tags": {"nosync": true}});
    let cluster = stage.cluster(4).dcs(json!({"synchronous_mode": "quorum"})).node(3, nosync).started().await;
    quorum_is(&cluster, 0, 1, "pg2,pg3", "ANY 1 (pg2,pg3)").await;
    let receiver = freeze_receiver(&cluster[3]);
    cluster[0].execute("create table ledger as select 1 as n").await;

    // The count grows by more than the one standby that is added.
    cluster[0].signal(Signal::SIGSTOP);
    allow_to_be_synchronous(&cluster, 3, true).await;
    cluster.edit_config(json!({"synchronous_node_count": 3})).await;
    cluster[0].signal(Signal::SIGCONT);
    cluster.shows(0, "show synchronous_standby_names", "ANY 3 (pg2,pg3,pg4)").await;

    // It shrinks by more than half while the new standby has not caught up.
    cluster.edit_config(json!({"synchronous_node_count": 1})).await;
    quorum_is(&cluster, 0, 2, "pg2,pg3,pg4", "ANY 1 (pg2,pg3,pg4)").await;
    cluster[0].execute("insert into ledger values (2)").await;
    kill(receiver, Signal::SIGCONT).unwrap();

    // The setting has a standby that the key lacks, as after a failed write, and one of the voters is lost.
    cluster.edit_config(json!({"synchronous_node_count": 3})).await;
    quorum_is(&cluster, 0, 0, "pg2,pg3,pg4", "ANY 3 (pg2,pg3,pg4)").await;
    cluster[0].signal(Signal::SIGSTOP);
    cluster.dcs.put("sync", r#"{"leader":"pg1","quorum":0,"sync_standby":"pg2,pg3"}"#).await;
    cluster[1].kill();
    cluster[0].signal(Signal::SIGCONT);
    quorum_is(&cluster, 0, 0, "pg3,pg4", "ANY 2 (pg3,pg4)").await;
    cluster[0].execute("insert into ledger values (3)").await;
}

/// A node leads again, with the same `synchronous_standby_names`. What its standby had in the first term proves nothing.
pub async fn second_term_of_a_leader(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    cluster.dcs.put("failover", r#"{"leader":"pg1","member":"pg2"}"#).await;
    cluster.synchronous(1, &[0]).await;
    allow_to_be_synchronous(&cluster, 1, false).await;
    cluster.dcs.put("failover", r#"{"leader":"pg2","member":"pg1"}"#).await;
    cluster.leads(0).await;
    cluster.streams(1).await;
    cluster.shows(0, "select state from pg_stat_replication", "streaming").await;

    let receiver = freeze_receiver(&cluster[1]);
    cluster[0].execute("create table ledger as select 1 as n").await;
    allow_to_be_synchronous(&cluster, 1, true).await;
    cluster.shows(0, "show synchronous_standby_names", "pg2").await;
    holds(Duration::from_secs(5), "pg2 is not in the key without the commit", async || {
        let sync = cluster.dcs.json("sync").await?;
        ensure(sync["sync_standby"].is_null(), || sync.to_string())
    })
    .await;
    kill(receiver, Signal::SIGCONT).unwrap();
    cluster.synchronous(0, &[1]).await;
}
