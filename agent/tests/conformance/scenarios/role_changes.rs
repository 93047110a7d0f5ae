//! A change of the role has its callback, also if PostgreSQL neither stops nor starts for it.

use nix::sys::signal::Signal;
use serde_json::json;

use crate::harness::wait::ensure;
use crate::harness::{Stage, until, virtual_ip};

/// A crashed primary cannot be started. First its agent sees that, and then it happens while no agent runs.
pub async fn primary_with_damaged_data(stage: &Stage) {
    let cluster = stage.cluster(2).with(virtual_ip::settings(stage)).started().await;
    for (old, new) in [(0, 1), (1, 0)] {
        let node = &cluster[old];
        virtual_ip::moves_to(&cluster, old).await;
        if old == 1 {
            node.kill_agent();
        }
        let (control, aside) = (node.data().join("global/pg_control"), node.dir.join("pg_control"));
        std::fs::rename(&control, &aside).unwrap();
        node.signal_postmaster(Signal::SIGKILL);
        if old == 1 {
            node.start();
        }
        cluster.leads(new).await;
        virtual_ip::moves_to(&cluster, new).await;
        std::fs::rename(&aside, &control).unwrap();
        cluster.ready().await;
    }
}

/// In a pause, an operator stops the primary and promotes the standby.
pub async fn roles_changed_by_hand(stage: &Stage) {
    let cluster = stage.cluster(2).with(virtual_ip::settings(stage)).started().await;
    virtual_ip::moves_to(&cluster, 0).await;
    cluster.edit_config(json!({"pause": true})).await;
    for index in 0..2 {
        until("the agent is paused", async || ensure(cluster.member(index).await?["pause"] == true, String::new)).await;
    }
    cluster[0].signal_postmaster(Signal::SIGINT);
    until("the lease is free", async || ensure(cluster.leader().await.is_err(), String::new)).await;
    cluster[1].execute("select pg_promote()").await;
    cluster.leads(1).await;
    virtual_ip::moves_to(&cluster, 1).await;
}
