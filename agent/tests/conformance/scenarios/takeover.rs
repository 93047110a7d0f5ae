//! Early takeover: a synchronous standby replaces a leader that no longer responds, before the leader's session expires.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, until};

const AFTER: Duration = Duration::from_millis(1500);
const READY: &str = "pg2 is ready to take over early";

/// A cluster whose standby is ready to take over.
async fn ready(stage: &Stage) -> Cluster {
    let dcs = json!({"synchronous_mode": true, "takeover_after": AFTER.as_secs_f64()});
    let cluster = stage.cluster(2).dcs(dcs).started().await;
    cluster[0].logs(READY, 1).await;
    cluster
}

/// A dead leader is replaced before its keys disappear.
pub async fn early_takeover(stage: &Stage) {
    let cluster = ready(stage).await;
    let writer = cluster.writer(0).await;
    cluster[0].kill();
    cluster.leads(1).await;
    assert!(cluster.member(0).await.is_ok(), "the session of the dead leader had expired already");
    writer.progresses().await;
    cluster[0].start();
    cluster.ready().await;
    let history = until("the history is written", async || cluster.dcs.json("history").await).await;
    assert_eq!(history.as_array().unwrap().last().unwrap()[2], "early takeover");
    cluster.nothing_lost(writer, 1).await;
}

/// Neither its standby nor the store alone interrupts the leader.
pub async fn no_takeover_from_a_live_leader(stage: &Stage) {
    let cluster = ready(stage).await;
    let postmaster = cluster[0].postmaster();
    let runs = async || ensure(cluster[0].postmaster() == postmaster, || "PostgreSQL was stopped".to_owned());
    let before = cluster.dcs.get("sync").await.unwrap().modified;
    cluster[1].signal(Signal::SIGSTOP);
    until("the leader writes the sync key", async || {
        ensure(cluster.dcs.get("sync").await?.modified > before, || "it has not changed".to_owned())
    })
    .await;
    holds(2 * AFTER, "the leader continues without the standby's agent", runs).await;
    cluster[1].signal(Signal::SIGCONT);
    cluster.ready().await;
    cluster[0].logs(READY, 2).await;
    stage.store.freeze();
    holds(2 * AFTER, "the leader continues without the store", runs).await;
    stage.store.thaw();
    assert_eq!((cluster.leader().await, cluster[0].postmaster()), (Ok(0), postmaster));
    cluster[0].execute("create table after (id int)").await;
}
