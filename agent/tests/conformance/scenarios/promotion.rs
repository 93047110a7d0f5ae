//! How a promotion is requested, and what it does not wait for.

use labrun_agent::cluster::Failover;
use labrun_agent::config::{self, Settings};
use labrun_agent::decide::{ExpectedLoss, testing};
use labrun_agent::postgres::archive_plan::Archive;
use labrun_agent::postgres::operator::Operator;
use labrun_agent::postgres::promote;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;

use crate::harness::wait::{LIMIT, ensure};
use crate::harness::{Stage, sql, until};

/// A request in the `failover` key is carried out and cleared.
pub async fn switchover_by_the_failover_key(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    cluster.dcs.put("failover", r#"{"leader":"pg1"}"#).await;
    cluster.leads(1).await;
    cluster[1].execute("create table after (id int)").await;
    cluster.streams(0).await;
    cluster.synchronous(1, &[0]).await;
    let request = cluster.dcs.get("failover").await.unwrap().data;
    assert_eq!(Failover::parse(request.as_bytes()), Failover::default(), "the request was not cleared");
    cluster[0].answers("/sync", 200).await;
}

/// A promotion does not wait for `wal_retrieve_retry_interval`.
pub async fn promotion_without_retry_interval(stage: &Stage) {
    let interval = json!({"postgresql": {"parameters": {"wal_retrieve_retry_interval": "1h"}}});
    let cluster = stage.cluster(2).with(interval).started().await;
    let standby = &cluster[1];
    standby.kill_agent();
    // Its WAL receiver ends, and the postmaster starts no other one before the promotion is requested.
    let client = sql::connect(standby.address, sql::PORT, LIMIT).await.unwrap();
    let postmaster = standby.postmaster().unwrap();
    standby.signal_postmaster(Signal::SIGSTOP);
    if let Some(receiver) = standby.receiver() {
        kill(receiver, Signal::SIGTERM).unwrap();
    }
    let startup = "select pid, coalesce(wait_event, '') from pg_stat_activity where backend_type = 'startup'";
    until("it waits for a receiver", async || {
        let row = client.query_one(startup, &[]).await.unwrap();
        let wait: &str = row.get(1);
        // If it has lost a WAL receiver before, it is sleeping.
        if wait == "RecoveryRetrieveRetryInterval" {
            kill(Pid::from_raw(row.get(0)), Signal::SIGHUP).unwrap();
        }
        ensure(wait == "RecoveryWalStream" && standby.receiver().is_none(), || format!("it waits for {wait:?}"))
    })
    .await;
    let (config, _) = config::load(&standby.yaml(), []).unwrap();
    let settings = Settings::new(&config, &serde_json::Map::new());
    let (_publisher, views) = tokio::sync::watch::channel(testing::replica().into());
    let operator = Operator::new(views, |_| true);
    let archive = Archive::Needed(ExpectedLoss::UnknownLag);
    let promoted = tokio::time::timeout(LIMIT, promote::promote(&config, &settings, postmaster, archive, &operator));
    let goes_on = async {
        let file = standby.data().join("promote");
        until("the promotion is requested", async || ensure(file.exists(), || "there is no file".to_owned())).await;
        standby.signal_postmaster(Signal::SIGCONT);
    };
    let (promoted, ()) = tokio::join!(promoted, goes_on);
    promoted.expect("the startup process does not sleep").unwrap();
    standby.is_primary().await.unwrap();
}

/// No other node may lead in its place, but it does not keep the lease, says what it needs, and tries again later.
pub async fn promotion_keeps_failing(stage: &Stage) {
    let crash = json!({"postgresql": {"pre_promote": "cp broken crashes"}});
    let cluster = stage.cluster(2).node(1, crash).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let node = &cluster[1];
    // In the agent's configuration, this exit code would not be fatal.
    let command = "if test -s ../crashes; then rm ../crashes; exit 127; fi; false";
    node.execute(&format!("alter system set restore_command = '{command}'")).await;
    assert_eq!(node.call("POST", "/restart", &json!({})).await.status, 200);
    cluster.shows(0, "select sync_state from pg_stat_replication", "sync").await;
    cluster.synchronous(0, &[1]).await;
    std::fs::write(node.dir.join("broken"), "yes").unwrap();
    cluster.lose_leader(0).await;
    node.logs("its promotion keeps failing", 1).await;
    until("the lease is free", async || ensure(cluster.leader().await.is_err(), String::new)).await;
    assert!(node.log().contains("during the promotion: FATAL:  could not restore file"));
    std::fs::write(node.dir.join("broken"), "").unwrap();
    cluster.leads(1).await;
}

/// The holder of the lease is listed as `promoted` until its PostgreSQL is a primary. It then wakes the other members.
pub async fn role_during_a_promotion(stage: &Stage) {
    let folder = stage.folder("promotion");
    let (script, gate) = (folder.join("wait"), folder.join("go"));
    stage.script(&script, &format!("#!/bin/sh\nuntil [ -e {} ]; do sleep 0.1; done\n", gate.display()));
    let plan = stage.cluster(3).node(1, json!({"postgresql": {"pre_promote": script}}));
    let cluster = plan.node(2, json!({"tags": {"nofailover": true}, "log": {"level": "DEBUG"}})).started().await;
    let is_listed_as = async |expected: &str| {
        until(&format!("pg2 has the role {expected}"), async || {
            let listed = cluster[1].get("/cluster").await?.json();
            ensure(listed["members"][0]["role"] == expected, || listed.to_string())
        })
        .await;
    };

    cluster[0].stop().await;
    is_listed_as("promoted").await;
    std::fs::write(gate, "").unwrap();
    is_listed_as("leader").await;
    cluster[2].logs("POST /wakeup 200", 1).await;
}
