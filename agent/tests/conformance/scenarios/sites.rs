//! Sites: where synchronous standbys, new leaders and copies come from.

use std::time::Duration;

use serde_json::{Value, json};

use crate::harness::settings::own_log;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, until};

/// pg1 and pg2 are at the site east, pg3 at west. Without sites, its priority would make pg3 the next leader.
async fn two_sites(stage: &Stage, dynamic: Value) -> Cluster {
    let plan = stage.cluster(3).dcs(dynamic).with(json!({"site": "east"}));
    plan.node(2, json!({"site": "west", "tags": {"failover_priority": 2}})).started().await
}

async fn current_site_is(cluster: &Cluster, site: &str) {
    until("the status key has the leader's site", async || {
        let status = cluster.dcs.json("status").await?;
        ensure(status["current_site"] == site, || status.to_string())
    })
    .await;
}

/// Among equal standbys, one at the leader's site takes over. If that site has none, the leader moves.
pub async fn failover_stays_at_the_site(stage: &Stage) {
    let cluster = two_sites(stage, json!({})).await;
    assert_eq!(cluster[2].status().await.unwrap()["site"], "west");
    assert_eq!(cluster[0].get("/cluster").await.unwrap().json()["members"][2]["site"], "west");
    current_site_is(&cluster, "east").await;
    for index in [1, 2] {
        cluster.caught_up(index, 0).await;
    }

    cluster[0].stop().await;
    assert_eq!(cluster.new_leader(0).await, 1);
    cluster.caught_up(2, 1).await;
    cluster[1].stop().await;
    cluster.leads(2).await;
    current_site_is(&cluster, "west").await;
}

/// `--site` moves the leader to a site, although an election would keep it where it is.
pub async fn switchover_to_a_site(stage: &Stage) {
    let cluster = two_sites(stage, json!({})).await;
    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1", "site": "north"})).await;
    assert_eq!(answer.status, 412, "{}", answer.body);
    assert_eq!(cluster.ctl(&["list", "--site", "west", "-f", "json"]).await.json()[0]["Member"], "pg3");
    current_site_is(&cluster, "east").await;

    cluster.ctl(&["switchover", "--site", "west", "--force"]).await;
    assert_eq!(cluster.new_leader(0).await, 2);
}

/// Each value of `synchronous_cross_site` selects its standby while clients write.
pub async fn synchronous_cross_site(stage: &Stage) {
    let cluster = two_sites(stage, json!({"synchronous_mode": true, "synchronous_cross_site": "remote_only"})).await;
    cluster.synchronous(0, &[2]).await;
    let writer = cluster.writer(0).await;
    for (value, standby) in [("local_only", 1), ("balanced", 2), ("prefer_local", 1), ("prefer_remote", 2)] {
        cluster.edit_config(json!({"synchronous_cross_site": value})).await;
        cluster.synchronous(0, &[standby]).await;
    }

    cluster[2].stop().await;
    cluster.synchronous(0, &[1]).await;
    cluster.edit_config(json!({"synchronous_cross_site": "remote_only"})).await;
    cluster.synchronous(0, &[]).await;
    writer.progresses().await;
    cluster.nothing_lost(writer, 0).await;
}

/// With `remote_only` in strict mode, the loss of the leader's site loses no write. A local standby never steps in.
pub async fn remote_only_survives_the_loss_of_a_site(stage: &Stage) {
    let dynamic =
        json!({"synchronous_mode": true, "synchronous_mode_strict": true, "synchronous_cross_site": "remote_only"});
    let cluster = two_sites(stage, dynamic).await;
    cluster.synchronous(0, &[2]).await;
    let answer = cluster[0].call("PATCH", "/config", &json!({"synchronous_cross_site": "remote"})).await;
    assert_eq!(answer.status, 400, "{}", answer.body);

    cluster[2].stop().await;
    cluster[0].logs("no standby is synchronous at a site that remote_only allows", 1).await;
    holds(Duration::from_secs(3), "the local standby confirms nothing", async || {
        let names = cluster[0].value("show synchronous_standby_names").await?;
        ensure(!names.is_empty() && !names.contains("pg2"), || names)
    })
    .await;
    cluster[2].start();
    cluster.synchronous(0, &[2]).await;

    let writer = cluster.writer(0).await;
    cluster[1].kill();
    cluster.lose_leader(0).await;
    cluster.leads(2).await;
    cluster[1].start();
    cluster.synchronous(2, &[1]).await;
    writer.progresses().await;
    cluster.nothing_lost(writer, 2).await;
}

/// A new member copies the leader at its own site, and not a member with `clonefrom` at another one.
pub async fn copy_from_the_own_site(stage: &Stage) {
    let plan = stage.cluster(3).with(own_log()).with(json!({"site": "east"}));
    let cluster = plan.node(1, json!({"site": "west", "tags": {"clonefrom": true}})).prepared();
    cluster[0].start();
    cluster.leads(0).await;
    for index in [1, 2] {
        cluster[index].start();
        cluster.streams(index).await;
    }
    assert_eq!(cluster[0].postgres_log().matches("replication command: BASE_BACKUP").count(), 2);
}

/// A new cluster in strict mode lets commits wait from the start of the server that clients get.
pub async fn new_strict_cluster_commits_nothing_alone(stage: &Stage) {
    let dynamic = json!({"synchronous_mode": true, "synchronous_mode_strict": true});
    let cluster = stage.cluster(2).with(own_log()).dcs(dynamic).prepared();
    cluster[0].start();
    cluster.leads(0).await;

    // The server of the setup has ended, and the next one has not waited for a reload.
    let log = cluster[0].postgres_log();
    assert_eq!(log.matches("ready to accept connections").count(), 2, "{log}");
    assert_ne!(cluster[0].value("show synchronous_standby_names").await.unwrap(), "");

    cluster[1].start();
    cluster.synchronous(0, &[1]).await;
    cluster.writer(0).await.progresses().await;
}
