//! Shutdowns that do not end by themselves, and a crash recovery that takes too long.

use std::path::PathBuf;

use labrun_agent::postgres::postmaster::is_alive;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};
use tokio_postgres::Client;

use crate::harness::wait::{LIMIT, ensure};
use crate::harness::{Cluster, Node, Stage, sql, until, virtual_ip};

const ROWS: &str = "select count(*) from ledger";

/// `archive_command` hangs while the node's folder has the file `hang`.
fn archiving() -> Value {
    let command = "while test -e ../hang; do sleep 0.2; done; echo %f >> ../archived";
    json!({"postgresql": {"parameters": {"archive_mode": "on", "archive_command": command}}})
}

/// Commits a row, and lets the archiver hang. Returns the file that keeps it hanging, and the WAL file with the row.
async fn hang_archiver(node: &Node) -> (PathBuf, String) {
    let hang = node.dir.join("hang");
    std::fs::write(&hang, "").unwrap();
    node.execute("create table if not exists ledger (n int); insert into ledger values (1)").await;
    (hang, node.value("select pg_walfile_name(pg_switch_wal())").await.unwrap())
}

/// A session and its backend.
async fn session(node: &Node) -> (Client, Pid) {
    let client = sql::connect(node.address, sql::PORT, LIMIT).await.unwrap();
    let pid = client.query_one("select pg_backend_pid()", &[]).await.unwrap().get(0);
    (client, Pid::from_raw(pid))
}

/// A session whose backend reacts to no request to end.
pub async fn stuck_session(node: &Node) -> Client {
    let (client, backend) = session(node).await;
    kill(backend, Signal::SIGSTOP).unwrap();
    client
}

async fn switch_over_to_pg2(cluster: &Cluster) {
    cluster.dcs.put("failover", r#"{"leader":"pg1","member":"pg2"}"#).await;
    cluster.leads(1).await;
}

/// A leader hands over while its archiver hangs, in a switchover and when its agent is stopped. The archiver may finish.
pub async fn archiver_hangs(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(archiving()).with(virtual_ip::settings(stage)).started().await;
    let (hang, file) = hang_archiver(&cluster[0]).await;
    let postmaster = cluster[0].postmaster().unwrap();
    switch_over_to_pg2(&cluster).await;
    assert_eq!(cluster[1].value(ROWS).await.unwrap(), "1");
    cluster[0].logs("has shut down, and waits for `archive_command`", 1).await;
    virtual_ip::moves_to(&cluster, 1).await;
    assert!(is_alive(postmaster) && cluster[0].log().contains("stopping PostgreSQL to hand over"));
    assert_eq!((cluster[0].code("/primary").await, cluster[0].code("/replica").await), (Ok(503), Ok(503)));
    std::fs::remove_file(hang).unwrap();
    cluster.streams(0).await;
    assert!(std::fs::read_to_string(cluster[0].dir.join("archived")).unwrap().contains(&file));
    assert!(!cluster[0].log().contains("diverged"), "the new leader lacked WAL");

    let (hang, _) = hang_archiver(&cluster[1]).await;
    cluster[1].signal(Signal::SIGTERM);
    cluster.leads(0).await;
    assert_eq!(cluster[0].value(ROWS).await.unwrap(), "2");
    std::fs::remove_file(hang).unwrap();
    assert!(cluster[1].ended().await.success());
}

/// A switchover does not wait for a standby that is not its candidate.
pub async fn shutdown_waits_for_a_frozen_standby(stage: &Stage) {
    let forever = json!({"postgresql": {"parameters": {"wal_sender_timeout": 0}}});
    let cluster = stage.cluster(3).dcs(forever).started().await;
    let receiver = cluster[2].receiver().unwrap();
    kill(receiver, Signal::SIGSTOP).unwrap();
    cluster[0].execute("create table ledger as select 1 as n").await;
    switch_over_to_pg2(&cluster).await;
    assert_eq!(cluster[1].value(ROWS).await.unwrap(), "1");
    assert!(cluster[0].log().contains("a candidate has all WAL"));
    kill(receiver, Signal::SIGCONT).unwrap();
    assert_eq!(cluster.ready().await, 1);
}

/// The leader returns or is replaced after a smart shutdown by hand, a restart with a hung archiver, and a switchover
/// with a session that does not end.
pub async fn shutdown_stalls(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(archiving()).started().await;
    let (node, old) = (&cluster[0], cluster[0].postmaster());
    let _idle = session(node).await;
    node.signal_postmaster(Signal::SIGTERM);
    until("PostgreSQL runs again", async || {
        ensure(node.postmaster() != old, || "the old postmaster still runs".to_owned())?;
        node.is_primary().await
    })
    .await;
    node.answers("/primary", 200).await;

    let (hang, _) = hang_archiver(node).await;
    let answer = node.call("POST", "/restart", &json!({})).await;
    assert_eq!((answer.status, &*answer.body), (200, "restarted successfully"));
    std::fs::remove_file(hang).unwrap();
    assert_eq!(cluster.ready().await, 0);
    cluster.caught_up(1, 0).await;

    let _stuck = stuck_session(node).await;
    switch_over_to_pg2(&cluster).await;
    assert_eq!(cluster[1].value(ROWS).await.unwrap(), "1");
    assert_eq!(node.log().matches("the shutdown makes no progress").count(), 2);
    cluster.streams(0).await;
}

/// `primary_stop_timeout` also covers a session that does not end. A `before_stop` that fails does not prevent the stop.
pub async fn stop_timeout(stage: &Stage) {
    let dcs = json!({"synchronous_mode": true, "primary_stop_timeout": 1});
    let cluster = stage.cluster(1).dcs(dcs).with(json!({"postgresql": {"before_stop": "/bin/false"}})).started().await;
    let _stuck = stuck_session(&cluster[0]).await;
    assert!(cluster[0].stop_with_status().await.success());
    let log = cluster[0].log();
    assert!(log.contains("before_stop script `/bin/false`: ") && log.contains("did not stop in time"), "{log}");
}

/// After the crash of a backend, PostgreSQL recovers by itself. If that exceeds `primary_start_timeout`, another node
/// takes over.
pub async fn recovery_of_a_backend_takes_too_long(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"primary_start_timeout": 1})).started().await;
    // The recovery begins only when this one has ended.
    let _stuck = stuck_session(&cluster[0]).await;
    let (_client, backend) = session(&cluster[0]).await;
    kill(backend, Signal::SIGKILL).unwrap();
    cluster.leads(1).await;
    assert!(cluster[0].log().contains("the recovery takes longer than 1 s"));
    cluster.streams(0).await;
}

/// `primary_start_timeout: 0` asks for a failover after a crash, and not after a restart.
pub async fn restart_with_a_start_timeout_of_zero(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"primary_start_timeout": 0})).started().await;
    let answer = cluster[0].call("POST", "/restart", &json!({})).await;
    assert_eq!((answer.status, &*answer.body), (200, "restarted successfully"));
    assert_eq!(cluster.ready().await, 0);
    cluster[0].signal_postgres(Signal::SIGKILL);
    cluster.leads(1).await;
}

/// A client that connects during a shutdown and sends nothing does not keep it from ending cleanly.
pub async fn silent_client_during_a_shutdown(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let node = &cluster[0];
    let version: u32 = node.value("show server_version_num").await.unwrap().parse().unwrap();
    let (_client, backend) = session(node).await;
    kill(backend, Signal::SIGSTOP).unwrap();
    node.signal(Signal::SIGTERM);
    let logs = |words| ensure(node.log().contains(words), || node.log());
    until("the shutdown begins", async || logs("received fast shutdown request")).await;
    let _silent = std::net::TcpStream::connect((node.address, sql::PORT)).unwrap();
    // The postmaster accepts connections in their order.
    assert!(node.value("select 1").await.is_err());
    kill(backend, Signal::SIGCONT).unwrap();
    assert!(node.ended().await.success());
    // Newer servers end that process themselves.
    assert!(version >= 180_000 || node.log().contains("its client sends nothing"), "{}", node.log());
    assert!(!node.log().contains("killing it"), "{}", node.log());
    logs("database system is shut down").unwrap();
}
