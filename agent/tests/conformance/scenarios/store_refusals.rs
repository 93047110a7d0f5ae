//! The store answers, but rejects writes: etcd is full, or ZooKeeper denies access.

use std::time::Duration;

use serde_json::json;
use zookeeper_client::{Acl, AuthId, Permission};

use crate::harness::rest::Ask;
use crate::harness::store::Kind;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage};

/// In etcd, this raises or ends the alarm of an exceeded quota. In ZooKeeper, it changes who may write the keys.
pub(super) async fn reject_writes(stage: &Stage, cluster: &Cluster, rejects: bool) {
    let hosts = stage.store.hosts();
    match stage.store.kind() {
        Kind::Etcd => {
            let alarm = json!({"action": if rejects { "ACTIVATE" } else { "DEACTIVATE" }, "alarm": "NOSPACE"});
            let answer =
                Ask::new("POST", "/v3/maintenance/alarm").body(&alarm.to_string()).send(hosts.parse().unwrap()).await;
            assert_eq!(answer.unwrap().status, 200);
        }
        Kind::ZooKeeper => {
            let client = zookeeper_client::Client::connect(&hosts).await.unwrap();
            let permission = if rejects { Permission::READ | Permission::ADMIN } else { Permission::ALL };
            let acl = [Acl::new(permission, AuthId::anyone())];
            let keys = cluster.dcs.tree().await.unwrap().into_keys().map(|key| format!("/{key}"));
            for key in keys.chain([String::new()]) {
                client.set_acl(&format!("/service/{}{key}", cluster.scope), &acl, None).await.unwrap();
            }
        }
    }
}

/// The leader warns once, tries less and less often, manages its slots, and can still be stopped.
pub async fn store_rejects_writes(stage: &Stage) {
    let cluster = stage.cluster(2).node(0, json!({"log": {"level": "DEBUG"}})).started().await;
    let (leader, writer) = (&cluster[0], cluster.writer(0).await);
    let warnings = || leader.log().matches("with a growing pause").count();
    reject_writes(stage, &cluster, true).await;
    leader.logs("with a growing pause", 1).await;
    leader.execute("select pg_create_physical_replication_slot('unknown')").await;
    cluster.shows(0, "select count(*) from pg_replication_slots where slot_name = 'unknown'", "0").await;
    let attempts = || leader.log().matches("could not write the").count();
    let before = attempts();
    // Two keys, each with pauses of 0.5, 1 and then 2 s.
    holds(Duration::from_secs(5), "there are few attempts", async || {
        ensure(attempts() - before <= 16, || format!("{} attempts", attempts() - before))
    })
    .await;
    assert_eq!(warnings(), 1);
    reject_writes(stage, &cluster, false).await;
    leader.logs("accepts writes again", 1).await;
    writer.progresses().await;
    writer.finish();
    reject_writes(stage, &cluster, true).await;
    assert!(leader.stop_with_status().await.success());
    reject_writes(stage, &cluster, false).await;
    cluster.leads(1).await;
}

/// The store works again, but the leader is stopped before it would repeat its status. The standby lacks too much WAL to lead.
pub async fn leader_stops_after_rejected_writes(stage: &Stage) {
    let plan = stage.cluster(2).dcs(json!({"ttl": 30, "loop_wait": 10}));
    let cluster = plan.node(0, json!({"log": {"level": "DEBUG"}})).started().await;
    let (leader, standby) = (&cluster[0], &cluster[1]);
    standby.stop().await;

    reject_writes(stage, &cluster, true).await;
    leader.execute("create table large as select generate_series(1, 100000)").await;
    // The pause has then grown to 8 s or more.
    leader.logs("write the status key", 7).await;
    reject_writes(stage, &cluster, false).await;
    leader.stop().await;

    standby.start();
    standby.logs("My wal position exceeds maximum replication lag", 1).await;
    leader.start();
    cluster.leads(0).await;
    cluster.shows(1, "select count(*) from large", "100000").await;
}
