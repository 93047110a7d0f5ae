//! The other side of a wait (docs/agent/guarantees.md) is slow but works, and its progress is as hard to see as it can be. Each
//! takes longer than the agent waits for one that hangs.

use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use serde_json::{Value, json};

use super::waits::{is_archived, switch_over};
use crate::harness::disk::SlowDisk;
use crate::harness::obstacles;
use crate::harness::subscriber::{self, FEED, Subscriber};
use crate::harness::wait::{LIMIT, ensure, within};
use crate::harness::{Cluster, Node, Stage, sql, until};

/// While the node has the file `slow`, this copies a WAL file straight to its final name, in 24 s.
fn slow_copy(from: &str, to: &str) -> String {
    let pieces = format!("for i in $(seq 16); do head -c 1048576; sleep 1.5; done <{from} >{to}");
    format!(
        "test -f {from} && if test -e ../slow && test $(wc -c <{from}) -gt 999; then rm ../slow; {pieces}; else cp {from} {to}; fi"
    )
}

fn slow_down(node: &Node) {
    std::fs::write(node.dir.join("slow"), "").unwrap();
}

fn assert_waited(node: &Node) {
    let log = node.log();
    let ended = ["immediate shutdown", "no progress", "not handing over", "disconnecting it", "sends no WAL"];
    assert_eq!(ended.into_iter().find(|words| log.contains(words)), None);
}

async fn restart(node: &Node) {
    assert_eq!(node.call("POST", "/restart", &json!({})).await.status, 200);
}

/// A cluster in which the last node has this disk. Only the agent limits the wait for a standby.
async fn with_slow_disk(stage: &Stage, nodes: usize, dcs: Value) -> (Cluster, SlowDisk) {
    let patient = json!({"maximum_lag_on_failover": 1 << 30, "postgresql": {"parameters": {"wal_sender_timeout": 0}}});
    let mut cluster = stage.cluster(nodes).dcs(patient).dcs(dcs).prepared();
    let disk = SlowDisk::of(&mut cluster.nodes[nodes - 1]);
    cluster.start().await;
    (cluster, disk)
}

/// WAL that changes no pages. A standby writes it in pieces of 128 kB.
async fn write_wal(node: &Node, megabytes: u32) {
    node.execute(&format!("select pg_logical_emit_message(true, 'test', repeat('x', {megabytes} << 20))")).await;
}

/// Its WAL sender stays at the same position for the whole transaction. The candidate lacks the slot.
pub async fn subscriber_inside_a_large_transaction(stage: &Stage) {
    let dcs = json!({"ignore_slots": [{"name": FEED}], "postgresql": {"parameters": {"wal_level": "logical"}}});
    let cluster = stage.cluster(2).dcs(dcs).dcs(json!({"maximum_lag_on_failover": 1 << 30})).started().await;
    let subscriber = Subscriber::start(stage, &cluster, 0).await;
    subscriber::publish(&cluster[0], 1, 20_000).await;
    let is_sending = format!(
        "select pg_current_wal_lsn() - sent_lsn < 100000 from pg_stat_replication where application_name = '{FEED}'"
    );
    cluster.shows(0, &is_sending, "t").await;
    switch_over(&cluster, 0, 1).await;
    assert_waited(&cluster[0]);
    subscriber.catches_up(&cluster[1]).await;
}

/// The session cannot end before its program has.
pub async fn slow_session(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let (node, output) = (&cluster[0], cluster[0].dir.join("exported"));
    let session = sql::connect(node.address, sql::PORT, LIMIT).await.unwrap();
    let export =
        "copy (select 1) to program 'trap \"\" TERM; for i in $(seq 22); do echo $i >>../exported; sleep 1; done'";
    tokio::spawn(async move { session.batch_execute(export).await });
    until("the program runs", async || ensure(output.exists(), String::new)).await;
    restart(node).await;
    assert_waited(node);
    assert_eq!(std::fs::read_to_string(output).unwrap().lines().count(), 22);
}

/// No checkpoint has prepared this shutdown.
pub async fn slow_checkpoint(stage: &Stage) {
    let (cluster, disk) =
        with_slow_disk(stage, 1, json!({"postgresql": {"parameters": {"bgwriter_lru_maxpages": 0}}})).await;
    let node = &cluster[0];
    node.execute("checkpoint; create table pages as select repeat('x', 1000) from generate_series(1, 1600)").await;
    disk.delay_writes(100);
    node.signal_postmaster(Signal::SIGINT);
    node.logs("the shutdown waits for its checkpoint", 1).await;
    node.logs("database system is shut down", 1).await;
    disk.delay_writes(0);
    assert_waited(node);
    cluster.leads(0).await;
}

/// The leader has sent everything, but it waits in the buffers of the network.
pub async fn slow_candidate_of_a_switchover(stage: &Stage) {
    let (cluster, disk) = with_slow_disk(stage, 2, json!({})).await;
    disk.delay_writes(1500);
    write_wal(&cluster[0], 2).await;
    cluster.dcs.put("failover", r#"{"leader":"pg1"}"#).await;
    until("pg2 has the lease", async || ensure(cluster.leader().await? == 1, String::new)).await;
    disk.delay_writes(0);
    assert_eq!(cluster.ready().await, 1);
    assert_waited(&cluster[0]);
}

/// The same when the leader's agent ends, where giving up would lose commits.
pub async fn slow_candidate_of_a_leader_that_ends(stage: &Stage) {
    let (cluster, disk) = with_slow_disk(stage, 2, json!({})).await;
    disk.delay_writes(4500);
    write_wal(&cluster[0], 2).await;
    cluster[0].execute("create table last as select 1 as n").await;
    cluster[0].signal(Signal::SIGTERM);
    let has_lease = async || ensure(cluster.leader().await? == 1, String::new);
    within(LIMIT + Duration::from_secs(60), "pg2 has the lease", has_lease).await;
    disk.delay_writes(0);
    cluster.leads(1).await;
    assert_waited(&cluster[0]);
    assert_eq!(cluster[1].value("select n from last").await.unwrap(), "1");
}

/// In a restart there is no candidate, and the leader sees only what it sends.
pub async fn slow_standby_in_a_restart(stage: &Stage) {
    let (cluster, disk) = with_slow_disk(stage, 2, json!({})).await;
    disk.delay_writes(50);
    write_wal(&cluster[0], 60).await;
    restart(&cluster[0]).await;
    assert!(cluster[0].log().contains("the shutdown waits for standbys"));
    assert_waited(&cluster[0]);
}

/// Ending the command would leave half a file, and the archive accepts none twice. This applies to a restart, and to the
/// files that the agent archives before pg_rewind.
pub async fn slow_archive_command(stage: &Stage) {
    let command = format!(
        "mkdir -p ../../archive && test ! -e ../../archive/%f && test ! -e ../away && {}",
        slow_copy("%p", "../../archive/%f")
    );
    let dcs = json!({"postgresql": {"parameters": {"archive_mode": "on", "archive_command": command}}});
    let cluster = stage.cluster(2).dcs(dcs).started().await;
    let node = &cluster[0];
    let end_file = async || crate::harness::archive::end_wal_file(node).await;
    let is_whole = |file: &str| obstacles::archive(&cluster).join(file).metadata().unwrap().len() == 16 << 20;
    is_archived(&cluster, &end_file().await).await;
    slow_down(node);
    let file = end_file().await;
    restart(node).await;
    assert_waited(node);
    assert!(is_whole(&file));

    cluster.ready().await;
    is_archived(&cluster, &end_file().await).await;
    std::fs::write(node.dir.join("away"), "").unwrap();
    let file = end_file().await;
    cluster.caught_up(1, 0).await;
    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    std::fs::remove_file(node.dir.join("away")).unwrap();
    slow_down(node);
    node.start();
    cluster.streams(0).await;
    assert_waited(node);
    assert!(is_whole(&file) && !node.dir.join("slow").exists());
}

/// Only the archive has the last commit, and one file takes longer than `primary_start_timeout`, for the agent and
/// again for PostgreSQL.
pub async fn slow_restore_command(stage: &Stage) {
    let slow_again = "if test -e ../again && test ! -e ../slow; then mv ../again ../slow; fi";
    let restore = format!("{} && {slow_again}", slow_copy("../../archive/%f", "%p"));
    let dcs = json!({
        "maximum_lag_on_failover": 1 << 30,
        "primary_start_timeout": 20,
        "postgresql": {"recovery_conf": {"restore_command": restore}, "parameters": {"wal_retrieve_retry_interval": "1h"}},
    });
    let cluster = stage.cluster(2).dcs(obstacles::settings()).dcs(dcs).started().await;
    let receiver = cluster[1].receiver().unwrap();
    kill(receiver, Signal::SIGSTOP).unwrap();
    cluster[0].execute("select pg_terminate_backend(pid) from pg_stat_replication").await;
    cluster.shows(0, "select count(*) from pg_stat_replication", "0").await;
    cluster[0].execute("create table only_archived as select 1 as n").await;
    is_archived(&cluster, &crate::harness::archive::end_wal_file(&cluster[0]).await).await;
    slow_down(&cluster[1]);
    std::fs::write(cluster[1].dir.join("again"), "").unwrap();
    cluster.lose_leader(0).await;
    kill(receiver, Signal::SIGCONT).unwrap();
    cluster.leads(1).await;
    assert_waited(&cluster[1]);
    assert!(["slow", "again"].iter().all(|name| !cluster[1].dir.join(name).exists()));
    assert_eq!(cluster[1].value("select n from only_archived").await.unwrap(), "1");
}

/// The standby has received a transaction whose replay takes longer than `primary_start_timeout`.
pub async fn slow_replay(stage: &Stage) {
    let (cluster, disk) =
        with_slow_disk(stage, 2, json!({"synchronous_mode": true, "primary_start_timeout": 20})).await;
    cluster.synchronous(0, &[1]).await;
    disk.delay_writes(100);
    cluster[0].execute("create table pages as select repeat('x', 1000) from generate_series(1, 2400)").await;
    cluster.lose_leader(0).await;
    cluster[1].logs("the promotion waits for the replay of WAL", 1).await;
    cluster.shows(1, "select count(*) from pages", "2400").await;
    disk.delay_writes(0);
    cluster.leads(1).await;
    assert_waited(&cluster[1]);
}
