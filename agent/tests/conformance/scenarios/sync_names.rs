//! Who confirms commits if `synchronous_standby_names` does not name a selected standby.

use std::time::Duration;

use serde_json::json;

use crate::harness::wait::{LIMIT, ensure, until};
use crate::harness::{Node, Stage};

async fn alter_system(node: &Node, change: &str) {
    node.execute(&format!("alter system {change}")).await;
    node.execute("select pg_reload_conf()").await;
}

/// ALTER SYSTEM overrides the agent's value. A standby that commits no longer wait for may not take over, and a standby
/// with such a value can still be promoted.
pub async fn synchronous_names_by_alter_system(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    alter_system(&cluster[0], "set synchronous_standby_names = ''").await;
    cluster.synchronous(0, &[]).await;
    cluster[0].logs("synchronous_standby_names stays '' instead of 'pg2'", 1).await;
    alter_system(&cluster[0], "reset synchronous_standby_names").await;
    cluster.synchronous(0, &[1]).await;

    alter_system(&cluster[1], "set synchronous_standby_names = 'somebody'").await;
    cluster[0].stop().await;
    cluster.leads(1).await;
    assert_eq!(cluster[1].log().matches("stays 'somebody'").count(), 1, "it is not written again and again");
}

/// In strict mode, a standby that may not be synchronous does not confirm commits, even if there is no other one.
pub async fn strict_mode_does_not_count_on_nosync(stage: &Stage) {
    let plan = stage.cluster(2).dcs(json!({"synchronous_mode": true, "synchronous_mode_strict": true}));
    let cluster = plan.node(1, json!({"tags": {"nosync": true}})).started().await;
    cluster.shows(0, "select sync_state from pg_stat_replication", "async").await;
    let commit = tokio::time::timeout(Duration::from_secs(2), cluster[0].rows("create table first ()")).await;
    assert!(commit.is_err(), "the commit did not wait: {commit:?}");
    cluster[0].logs("commits wait for one", 1).await;
    cluster[1].reconfigure(&json!({"tags": {"nosync": false}}));
    assert_eq!(cluster[1].call("POST", "/reload", &json!({})).await.status, 202);
    cluster.synchronous(0, &[1]).await;
    cluster[0].execute("create table second ()").await;
}

/// The agent cannot query a server that works, and the synchronous standby is lost.
pub async fn standby_lost_while_the_agent_gets_no_answers(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let leader = &cluster[0];
    let client = crate::harness::sql::connect(leader.address, crate::harness::sql::PORT, LIMIT).await.unwrap();

    // No new session can log in, and the agent loses its own.
    std::fs::write(leader.data().join("pg_hba.conf"), "host all all all reject\n").unwrap();
    client.batch_execute("select pg_reload_conf()").await.unwrap();
    until("logins are rejected", async || ensure(leader.value("select 1").await.is_err(), || "one succeeds".into()))
        .await;
    let others = "from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()";
    client.batch_execute(&format!("select pg_terminate_backend(pid) {others}")).await.unwrap();

    cluster[1].kill();
    let commit = tokio::time::timeout(LIMIT, client.batch_execute("create table later ()")).await;
    commit.expect("the commit ends").unwrap();
}
