//! An election in which the standby with the most WAL is still replaying it.

use nix::sys::signal::Signal;
use serde_json::json;

use super::procedures::REPLAY_WAITS_FOR;
use crate::harness::wait::ensure;
use crate::harness::{Stage, until};

/// After a restart, pg2 does not get to the end of its WAL, so it reports no position. pg3 lacks the commit, and is quicker.
pub async fn standby_that_is_ahead_is_still_replaying(stage: &Stage) {
    let delay = json!({"postgresql": {"recovery_conf": {"recovery_min_apply_delay": "1h"}}});
    let cluster = stage.cluster(3).node(1, delay).started().await;
    let ahead = &cluster[1];
    let behind = &cluster[2];
    behind.signal_child("walreceiver", Signal::SIGSTOP);
    cluster[0]
        .execute("select pg_terminate_backend(pid) from pg_stat_replication where application_name = 'pg3'")
        .await;
    cluster.shows(0, "select count(*) from pg_stat_replication", "1").await;

    cluster[0].execute("create table kept as select 1 as n").await;
    cluster.shows(1, REPLAY_WAITS_FOR, "RecoveryApplyDelay").await;
    assert_eq!(ahead.call("POST", "/restart", &json!({})).await.status, 200);
    cluster.shows(1, REPLAY_WAITS_FOR, "RecoveryApplyDelay").await;
    let replayed: u64 = ahead.value("select pg_last_wal_replay_lsn() - '0/0'").await.unwrap().parse().unwrap();
    until("pg2 has published how far it has come", async || {
        let member = cluster.member(1).await?;
        ensure(member["xlog_location"] == replayed, || member.to_string())
    })
    .await;

    ahead.signal(Signal::SIGSTOP);
    cluster.lose_leader(0).await;
    behind.signal_child("walreceiver", Signal::SIGCONT);
    behind.logs("querying the WAL positions", 1).await;
    ahead.signal(Signal::SIGCONT);

    let leader = cluster.new_leader(0).await;
    assert_eq!(cluster[leader].value("select n from kept").await.unwrap(), "1");
}
