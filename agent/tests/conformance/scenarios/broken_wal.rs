//! WAL that ends inside a record, or that was reset.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::procedures::run_program;
use crate::harness::Stage;
use crate::harness::wait::{ensure, holds};

/// The leader is lost when it has flushed and sent a WAL file that ends inside a record.
pub async fn failover_after_an_incomplete_record(stage: &Stage) {
    let never_leads = json!({"tags": {"nofailover": true}});
    let cluster = stage.cluster(3).node(2, never_leads).started().await;
    let leader = &cluster[0];

    // Without these two, only a full file is flushed.
    let writers = "select pid from pg_stat_activity where backend_type in ('walwriter', 'background writer')";
    let writers = leader.rows(writers).await.unwrap();
    leader.signal(Signal::SIGSTOP);
    for row in writers {
        nix::sys::signal::kill(nix::unistd::Pid::from_raw(row[0].parse().unwrap()), Signal::SIGSTOP).unwrap();
    }
    leader
        .execute("select pg_switch_wal(); select pg_logical_emit_message(false, 'test', repeat('x', 20 << 20))")
        .await;
    for standby in [1, 2] {
        cluster.shows(standby, "select pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() > 15 << 20", "t").await;
    }

    let postmaster = cluster[2].postmaster();
    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    let keeps_running = async || ensure(cluster[2].postmaster() == postmaster, || "it was stopped".into());
    holds(Duration::from_secs(8), "the other standby keeps running", keeps_running).await;

    // PostgreSQL waits for the rest of the record until the leader has reached that file.
    cluster[1].execute("select pg_switch_wal()").await;
    cluster[1].execute("create table later as select generate_series(1, 1000)").await;
    cluster.shows(2, "select count(*) from later", "1000").await;
}

/// The test follows the remedy in the log.
pub async fn start_after_pg_resetwal(stage: &Stage) {
    let cluster = stage.cluster(1).dcs(json!({"synchronous_mode": true})).started().await;
    let node = &cluster[0];
    node.execute("create table kept as select 1").await;
    node.stop().await;
    run_program(node, "pg_resetwal", &["-f", "data"]).await;

    node.start();
    node.logs("delete standby.signal, run `postgres --single", 1).await;
    node.stop().await;
    std::fs::remove_file(node.data().join("standby.signal")).unwrap();
    run_program(node, "postgres", &["--single", "-D", "data", "template1"]).await;

    node.start();
    cluster.leads(0).await;
    cluster.shows(0, "select count(*) from kept", "1").await;
}
