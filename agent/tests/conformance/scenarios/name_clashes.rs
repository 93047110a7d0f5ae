//! PostgreSQL knows a synchronous standby only by its name, which others can use too, and which it may change.

use std::process::Command;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;

use crate::harness::process::{self, Running};
use crate::harness::settings::{REPLICATOR, REPLICATOR_PASSWORD};
use crate::harness::wait::{LIMIT, ensure, holds};
use crate::harness::{Cluster, Node, Stage, sql, until};

const CLASH: &str = "pg2 cannot be synchronous: somebody else may confirm commits in its name";
const SENDERS: &str = "select count(*) from pg_stat_replication where state = 'streaming'";

/// Ends the stream of a standby. It begins again when the returned process is continued.
async fn break_stream(node: &Node) -> Pid {
    let startup = node.value("select pid from pg_stat_activity where backend_type = 'startup'").await.unwrap();
    let startup = Pid::from_raw(startup.parse().unwrap());
    kill(startup, Signal::SIGSTOP).unwrap();
    kill(node.receiver().unwrap(), Signal::SIGTERM).unwrap();
    startup
}

async fn stays_without_standby(cluster: &Cluster) {
    cluster.synchronous(0, &[]).await;
    holds(Duration::from_secs(5), "no standby may take over", async || {
        let sync = cluster.dcs.json("sync").await?;
        ensure(sync["sync_standby"].is_null(), || sync.to_string())
    })
    .await;
}

/// A standby cluster has a node with the name of the synchronous standby, whose own stream then breaks.
pub async fn same_name_in_standby_site(stage: &Stage) {
    standby_site(stage, true).await;
}

/// The same if no slot tells the two apart.
pub async fn same_name_without_slots(stage: &Stage) {
    standby_site(stage, false).await;
}

async fn standby_site(stage: &Stage, use_slots: bool) {
    let settings = json!({"synchronous_mode": true, "postgresql": {"use_slots": use_slots}});
    let cluster = stage.cluster(2).dcs(settings).started().await;
    cluster.synchronous(0, &[1]).await;
    let source = json!({"standby_cluster": {"host": cluster[0].address.to_string(), "port": 5432}});
    let site = stage.cluster(2).named("site", "pg").dcs(source).prepared();
    site[1].start();
    cluster.synchronous(0, &[]).await;
    cluster[0].logs(CLASH, 1).await;
    let startup = break_stream(&cluster[1]).await;
    cluster.shows(0, SENDERS, "1").await;
    let writer = cluster.writer(0).await;
    stays_without_standby(&cluster).await;

    kill(startup, Signal::SIGCONT).unwrap();
    cluster.shows(0, SENDERS, "2").await;
    site[1].kill();
    cluster.synchronous(0, &[1]).await;
    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    cluster.nothing_lost(writer, 1).await;
}

/// Starts pg_receivewal, which confirms commits as `name`.
fn receive_wal(stage: &Stage, from: &Node, name: &str, options: &[&str]) -> Running {
    let (host, dir) = (from.address, stage.folder("received"));
    let source = format!("host={host} user={REPLICATOR} password={REPLICATOR_PASSWORD} application_name={name}");
    let mut command = from.postgres_program("pg_receivewal");
    command.args(["--synchronous", "-d", &source, "-D", "."]).args(options);
    Running::start(command, &dir, &stage.path().join("pg_receivewal.log"))
}

/// The other voter takes the place of one whose name is used in another case, or together with its slot.
pub async fn same_name_in_a_quorum(stage: &Stage) {
    let cluster = stage.cluster(3).dcs(json!({"synchronous_mode": "quorum"})).started().await;
    cluster.synchronous(0, &[1, 2]).await;
    let other = receive_wal(stage, &cluster[0], "PG2", &[]);
    cluster.synchronous(0, &[2]).await;
    cluster.shows(0, "show synchronous_standby_names", "ANY 1 (pg3)").await;
    cluster[0].logs(CLASH, 1).await;
    drop(other);
    cluster.synchronous(0, &[1, 2]).await;

    break_stream(&cluster[1]).await;
    cluster.shows(0, SENDERS, "1").await;
    let _other = receive_wal(stage, &cluster[0], "pg2", &["--slot=pg2"]);
    cluster.shows(0, SENDERS, "2").await;
    let writer = cluster.writer(0).await;
    cluster.synchronous(0, &[2]).await;
    cluster[0].logs("pg2 cannot be synchronous: it does not report that it streams", 1).await;
    cluster.synchronous(0, &[2]).await;
    cluster.lose_leader(0).await;
    cluster.leads(2).await;
    cluster.nothing_lost(writer, 2).await;
}

/// In strict mode, commits wait rather than rely on a logical consumer with the standby's name.
pub async fn same_name_in_strict_mode(stage: &Stage) {
    let plan = stage.cluster(2).dcs(json!({"synchronous_mode": true, "synchronous_mode_strict": true}));
    let logical = json!({"ignore_slots": [{"name": "feed"}], "postgresql": {"parameters": {"wal_level": "logical"}}});
    let cluster = plan.dcs(logical).started().await;
    cluster.synchronous(0, &[1]).await;
    cluster[0].execute("select pg_create_logical_replication_slot('feed', 'test_decoding')").await;
    let (host, user, password) = (cluster[0].address, sql::SUPERUSER, sql::SUPERUSER_PASSWORD);
    let source = format!("host={host} dbname=postgres user={user} password={password} application_name=pg2");
    let mut command = cluster[0].postgres_program("pg_recvlogical");
    command.args(["--start", "--slot=feed", "--file=changes", "-F1", "-s1", "-d", &source]);
    let other = Running::start(command, &stage.folder("feed"), &stage.path().join("feed.log"));
    cluster[0].execute("set synchronous_commit = local; create table first ()").await;
    cluster[0].logs("(slot: feed)", 1).await;
    cluster.shows(0, "select count(*) from pg_stat_replication where sync_state = 'async'", "2").await;
    let commit = tokio::time::timeout(Duration::from_secs(3), cluster[0].rows("create table second ()")).await;
    assert!(!matches!(commit, Ok(Ok(_))), "the commit did not wait");
    drop(other);
    cluster.synchronous(0, &[1]).await;
    cluster[0].execute("create table third ()").await;
}

/// Without slots, a member is synchronous again after its former sender has lingered, and after slots are turned on.
pub async fn own_sender_without_a_slot(stage: &Stage) {
    let plan = stage.cluster(2).dcs(json!({"synchronous_mode": true}));
    let cluster = plan.dcs(json!({"postgresql": {"use_slots": false}})).started().await;
    let is_synchronous = async || {
        cluster[0].rows("select pg_logical_emit_message(true, 'test', '')").await?;
        ensure(cluster.dcs.json("sync").await?["sync_standby"] == "pg2", String::new)
    };
    cluster.synchronous(0, &[1]).await;
    let former = Pid::from_raw(cluster[0].value("select pid from pg_stat_replication").await.unwrap().parse().unwrap());
    kill(former, Signal::SIGSTOP).unwrap();
    kill(cluster[1].receiver().unwrap(), Signal::SIGTERM).unwrap();
    cluster.shows(0, SENDERS, "2").await;
    cluster.synchronous(0, &[]).await;
    kill(former, Signal::SIGCONT).unwrap();
    until("pg2 is synchronous again", is_synchronous).await;
    cluster.patch_config(0, json!({"postgresql": {"use_slots": true}})).await;
    cluster.shows(0, "select active from pg_replication_slots", "t").await;
    cluster.synchronous(0, &[1]).await;
}

/// The node, the leader and `--validate-config` report a name that PostgreSQL changes. One with 63 bytes works.
pub async fn long_member_name(stage: &Stage) {
    let mut cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).prepared();
    cluster[0].start();
    cluster.leads(0).await;
    for (name, fault) in [("n".repeat(71), "has more than the 63 bytes"), ("узел".into(), "has other characters")] {
        cluster[1].reconfigure(&json!({"name": name}));
        let mut validate = Command::new(&stage.labrun);
        validate.arg("--validate-config").arg(cluster[1].yaml());
        let output = process::run(validate, LIMIT).await;
        assert!(output.code == Some(0) && output.stderr.contains(fault), "{output:?}");
        cluster[1].start();
        cluster[1].logs(fault, 1).await;
        cluster[0].logs(&format!("{name} cannot be synchronous: its name {fault}"), 1).await;
        cluster.shows(1, "select status from pg_stat_wal_receiver", "streaming").await;
        cluster[1].stop().await;
    }
    cluster.nodes[1].name = "n".repeat(63);
    cluster[1].reconfigure(&json!({"name": cluster[1].name}));
    cluster[1].start();
    cluster.synchronous(0, &[1]).await;
}
