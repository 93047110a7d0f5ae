//! The replication modes, for scenarios that repeat their faults in each of them with early takeovers.

use serde_json::{Value, json};

use crate::harness::wait::ensure;
use crate::harness::writer::{self, Record, Writer};
use crate::harness::{Cluster, until};

/// `takeover_after` in seconds, unless a scenario lets the user choose it.
pub const AFTER: f64 = 1.5;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Synchronous,
    Quorum,
    Asynchronous,
}

impl Mode {
    /// The mode in `LABRUN_FAULTS_MODE`.
    ///
    /// # Panics
    /// If the variable has another value.
    pub fn chosen() -> Option<Mode> {
        match std::env::var("LABRUN_FAULTS_MODE").as_deref() {
            Err(_) | Ok("") => None,
            Ok("synchronous") => Some(Mode::Synchronous),
            Ok("quorum") => Some(Mode::Quorum),
            Ok("asynchronous") => Some(Mode::Asynchronous),
            Ok(other) => panic!("LABRUN_FAULTS_MODE must be synchronous, quorum or asynchronous, not {other:?}"),
        }
    }

    /// All modes, or only the chosen one.
    pub fn selected() -> Vec<Mode> {
        Mode::chosen().map_or_else(|| vec![Mode::Synchronous, Mode::Quorum, Mode::Asynchronous], |mode| vec![mode])
    }

    /// The dynamic configuration, with early takeovers if there is a time.
    pub fn settings(self, takeover_after: Option<f64>) -> Value {
        let mode = match self {
            Mode::Synchronous => json!(true),
            Mode::Quorum => json!("quorum"),
            Mode::Asynchronous => json!(false),
        };
        let asynchronous = (self == Mode::Asynchronous && takeover_after.is_some()).then_some(true);
        json!({"synchronous_mode": mode, "takeover_after": takeover_after, "takeover_asynchronous": asynchronous})
    }

    /// The leader, if all other nodes stream from it and the sync key names the standbys that this mode needs.
    pub async fn is_healthy(self, cluster: &Cluster) -> Result<usize, String> {
        let leader = cluster.is_ready_without(&[]).await?;
        let standbys = cluster.nodes.len() - 1;
        if self != Mode::Asynchronous {
            let sync = cluster.dcs.json("sync").await?;
            let named = sync["sync_standby"].as_str().map_or(0, |names| names.split(',').count());
            let needed = if self == Mode::Quorum { standbys } else { 1 };
            ensure(sync["leader"] == *cluster[leader].name && named == needed, || format!("/sync contains {sync}"))?;
        }
        // After a short fault, the member keys and the leader's WAL senders can still show the state before it.
        for node in cluster.nodes.iter().filter(|node| node.name != cluster[leader].name) {
            let status = node.value("select status from pg_stat_wal_receiver").await?;
            ensure(status == "streaming", || format!("the WAL receiver of {} is {status}", node.name))?;
            node.status().await?;
        }
        Ok(leader)
    }

    /// Stops the clients and checks their record against node `leader`. Only in asynchronous mode may writes be lost.
    pub async fn check(self, cluster: &Cluster, writer: Writer, leader: usize) -> Record {
        let record = writer.finish();
        let lost = record.lost(&writer::present(cluster[leader].address).await.unwrap()).len();
        assert!(lost == 0 || self == Mode::Asynchronous, "{lost} acknowledged writes are lost");
        assert_eq!(record.overlaps(), [], "two nodes accepted writes at the same time");
        assert_eq!(record.superseded().len(), 0, "a node acknowledged writes after it was replaced");
        record
    }
}

/// The leader's successor, if all standbys are in its takeover group. Older versions report only a successor.
pub async fn successor(cluster: &Cluster, leader: usize) -> Result<usize, String> {
    let status = cluster[leader].status().await?;
    let group = status["takeover_group"].as_array();
    let is_complete = group.is_none_or(|names| names.len() == cluster.nodes.len() - 1);
    let name = status["successor"].as_str().filter(|_| is_complete);
    name.map(|name| cluster.index_of(name)).ok_or_else(|| format!("the takeover group is not complete: {status}"))
}

/// Whether the history says that the current leader has taken over early.
pub async fn has_taken_over_early(cluster: &Cluster, leader: usize) -> bool {
    until("the history has the new timeline", async || {
        let timeline = cluster.member(leader).await?["timeline"].as_u64();
        let history = cluster.dcs.json("history").await?;
        let last = history.as_array().and_then(|lines| lines.last());
        let last = last.filter(|line| line[0].as_u64().map(|ended| ended + 1) == timeline);
        last.map(|line| line[2] == "early takeover").ok_or_else(|| history.to_string())
    })
    .await
}

/// Stops a healthy cluster and starts it in this mode, after `change` has changed its nodes. The nodes start in this
/// order, so the leader must be the first, and the second becomes the synchronous standby.
pub async fn start_again(cluster: &Cluster, mode: Mode, order: [usize; 3], change: impl FnOnce()) {
    let [leader, first, second] = order;
    // Each new writer begins with the same ids.
    cluster[leader].execute("drop table if exists written").await;
    tokio::join!(cluster[first].stop(), cluster[second].stop());
    cluster[leader].stop().await;
    cluster.edit_config(mode.settings(Some(AFTER))).await;
    change();
    cluster[leader].start();
    cluster.leads(leader).await;
    cluster[first].start();
    if mode == Mode::Synchronous {
        cluster.streams(first).await;
        cluster.synchronous(leader, &[first]).await;
    }
    cluster[second].start();
    assert_eq!(until("the cluster is healthy", async || mode.is_healthy(cluster).await).await, leader);
}
