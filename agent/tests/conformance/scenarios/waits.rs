//! The waits of a change of the leader (docs/agent/guarantees.md). No obstacle here ends by itself.

use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use serde_json::{Value, json};

use super::modes::{AFTER, Mode, has_taken_over_early, successor};
use crate::harness::obstacles::{self, Obstacle, SLOT};
use crate::harness::rest::Ask;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, process, sql, until};

const FOREVER: Duration = Duration::from_secs(3600);

pub(super) async fn started(stage: &Stage, nodes: usize, mode: Mode, dcs: Value) -> Cluster {
    let cluster = stage.cluster(nodes).dcs(obstacles::settings()).dcs(mode.settings(None)).dcs(dcs).started().await;
    until("the cluster is healthy", async || mode.is_healthy(&cluster).await).await;
    cluster
}

pub(super) async fn request(cluster: &Cluster, from: usize, to: usize) {
    cluster.dcs.put("failover", &json!({"leader": cluster[from].name, "member": cluster[to].name}).to_string()).await;
}

pub(super) async fn switch_over(cluster: &Cluster, from: usize, to: usize) {
    request(cluster, from, to).await;
    cluster.leads(to).await;
}

async fn make_slot_permanent(cluster: &Cluster) {
    cluster.edit_config(obstacles::permanent_slot(true)).await;
    cluster.shows(1, "select slot_name from pg_replication_slots where slot_type = 'logical'", SLOT).await;
    until("the cluster is healthy", async || Mode::Asynchronous.is_healthy(cluster).await).await;
}

async fn allow_takeovers(cluster: &Cluster, leader: usize) {
    cluster.edit_config(json!({"takeover_after": 2.0 * AFTER})).await;
    until("an early takeover is possible", async || successor(cluster, leader).await).await;
}

pub(super) async fn is_archived(cluster: &Cluster, file: &str) {
    let path = obstacles::archive(cluster).join(file);
    until("the file is archived", async || ensure(path.exists(), || format!("{file} is missing"))).await;
}

/// A quorum switchover to a standby that was just lost is refused, and one to the other standby succeeds. The former
/// leader does not wait for the lost one either.
pub async fn quorum_switchover_with_a_lost_standby(stage: &Stage) {
    let dcs = json!({"ttl": 30, "postgresql": {"parameters": {"wal_sender_timeout": 0}}});
    let cluster = started(stage, 3, Mode::Quorum, dcs).await;
    let (writer, postmaster) = (cluster.writer(0).await, cluster[0].postmaster());
    process::signal_all(&cluster[2].dir, Signal::SIGSTOP);
    request(&cluster, 0, 2).await;
    cluster[0].logs("not handing over", 1).await;
    writer.progresses().await;
    assert_eq!(cluster[0].postmaster(), postmaster);
    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1", "candidate": "pg2"})).await;
    assert_eq!((answer.status, &*answer.body), (200, "Successfully switched over to \"pg2\""));
    assert!(cluster[0].log().contains("no vote from pg3") && !cluster[1].log().contains("0 of 1 quorum votes"));
    cluster.streams(0).await;
    assert!(cluster[0].log().contains("the shutdown waits for standbys") && !cluster[0].log().contains("diverged"));
    process::signal_all(&cluster[2].dir, Signal::SIGCONT);
    cluster.nothing_lost(writer, 1).await;
}

/// The leader returns with all commits if its candidate stops receiving WAL.
pub async fn switchover_is_called_off(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    kill(cluster[1].receiver().unwrap(), Signal::SIGSTOP).unwrap();
    let writer = cluster.writer(0).await;
    request(&cluster, 0, 1).await;
    cluster[0].logs("no candidate has received the last WAL", 1).await;
    writer.progresses().await;
    assert_eq!(cluster.leader().await, Ok(0));
    cluster.nothing_lost(writer, 0).await;
}

/// A restart and a switchover stay clean, and the new leader has the changes that the consumer has not confirmed.
pub async fn consumer_does_not_confirm(stage: &Stage) {
    let cluster = started(stage, 2, Mode::Asynchronous, json!({})).await;
    make_slot_permanent(&cluster).await;
    let writer = cluster.writer(0).await;
    let _consumer = Obstacle::consumer(&cluster, 0).await;
    cluster[0].execute("create table unconfirmed as select 1 as n").await;
    assert_eq!(cluster[0].call("POST", "/restart", &json!({})).await.status, 200);
    cluster.caught_up(1, 0).await;
    until("the cluster is healthy", async || Mode::Asynchronous.is_healthy(&cluster).await).await;
    let _consumer = Obstacle::consumer(&cluster, 0).await;
    switch_over(&cluster, 0, 1).await;
    writer.progresses().await;
    cluster.streams(0).await;
    let log = cluster[0].log();
    assert_eq!(log.matches("the consumer of slot feed is still connected").count(), 2);
    assert!(!log.contains("immediate shutdown") && !log.contains("diverged"));
    let changes = format!("pg_logical_slot_peek_changes('{SLOT}', null, null)");
    cluster.shows(1, &format!("select count(*) from {changes} where data ~ 'unconfirmed'"), "1").await;
    cluster.nothing_lost(writer, 1).await;
}

/// The candidate lacks the slot, so the leader does not stop. The way that the refusal names works.
pub async fn consumer_would_lose_its_slot(stage: &Stage) {
    let cluster = started(stage, 2, Mode::Asynchronous, json!({})).await;
    let _consumer = Obstacle::consumer(&cluster, 0).await;
    cluster[0].execute("create table unconfirmed as select 1 as n").await;
    let postmaster = cluster[0].postmaster();
    let refused = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1"})).await;
    assert!(
        refused.status == 503 && refused.body.contains("pg2 has no readable copy of slot feed"),
        "{}",
        refused.body
    );
    assert!(refused.body.contains("ctl failover") && cluster[0].postmaster() == postmaster);
    cluster.dcs.put("failover", r#"{"member":"pg2"}"#).await;
    cluster.leads(1).await;
    cluster.streams(0).await;
    assert!(!cluster[0].log().contains("immediate shutdown"));
}

/// The agent does not know the consumers of a shutdown that it has not begun, but sees that they make no progress.
pub async fn consumer_stalls_a_shutdown(stage: &Stage) {
    let cluster = started(stage, 1, Mode::Asynchronous, json!({})).await;
    let _consumer = Obstacle::consumer(&cluster, 0).await;
    cluster[0].signal_postmaster(Signal::SIGINT);
    cluster[0].logs("the shutdown makes no progress", 1).await;
    assert!(cluster[0].log().contains("the shutdown waits for consumers of logical slots"));
    cluster.leads(0).await;
}

/// Only the session that blocks the candidate's replay is ended.
pub async fn switchover_with_blocked_replay(stage: &Stage) {
    let cluster = started(stage, 2, Mode::Synchronous, json!({})).await;
    let writer = cluster.writer(0).await;
    for (from, to) in [(0, 1), (1, 0)] {
        let bystander = sql::connect(cluster[to].address, sql::PORT, FOREVER).await.unwrap();
        bystander.batch_execute("begin; select 1").await.unwrap();
        let _report = match from {
            0 => Obstacle::snapshot(&cluster, from, to).await,
            _ => Obstacle::lock(&cluster, from, to).await,
        };
        switch_over(&cluster, from, to).await;
        assert!(cluster[to].log().contains("which is blocked: ending session"));
        bystander.batch_execute("commit").await.unwrap();
        until("the cluster is healthy", async || Mode::Synchronous.is_healthy(&cluster).await).await;
    }
    writer.progresses().await;
    cluster.nothing_lost(writer, 0).await;
}

/// The replay of both standbys is blocked. One must be promoted; the other must vote, and then confirm commits.
pub async fn takeover_with_blocked_replay(stage: &Stage) {
    let cluster = started(stage, 3, Mode::Quorum, json!({"synchronous_mode_strict": true})).await;
    let writer = cluster.writer(0).await;
    let _first = Obstacle::lock(&cluster, 0, 1).await;
    let _second = Obstacle::lock(&cluster, 0, 2).await;
    allow_takeovers(&cluster, 0).await;
    process::signal_all(&cluster[0].dir, Signal::SIGSTOP);
    let leader = cluster.new_leader(0).await;
    writer.progresses().await;
    assert!(has_taken_over_early(&cluster, leader).await);
    cluster[0].kill();
    cluster.nothing_lost(writer, leader).await;
}

/// The promotion gives the archive some time to say whether the timeline is free. Neither it nor the standby that has to confirm
/// commits waits for WAL from there.
pub async fn takeover_with_a_hung_archive(stage: &Stage) {
    let cluster = started(stage, 3, Mode::Synchronous, json!({"synchronous_mode_strict": true})).await;
    let writer = cluster.writer(0).await;
    allow_takeovers(&cluster, 0).await;
    let postmasters = || [1, 2].map(|index| cluster[index].postmaster());
    let (_hung, before) = (Obstacle::slow(&cluster, &["restore_command"], FOREVER), postmasters());
    cluster[0].kill();
    let asks = |index: &usize| cluster[*index].log().contains("whether the archive already has the next timeline");
    let leader = until("the promotion asks", async || [1, 2].into_iter().find(asks).ok_or_else(String::new)).await;
    let waits = async || ensure(cluster[leader].is_primary().await.is_err(), || "it is a primary".to_owned());
    holds(Duration::from_secs(5), "the promotion waits", waits).await;
    writer.progresses().await;
    assert_eq!(postmasters(), before);
    cluster.nothing_lost(writer, leader).await;
}

/// In asynchronous mode, a switchover needs no WAL from the archive. A standby of unknown lag waits for it, and gets a
/// commit from there, although the promotion stalls and is begun again.
pub async fn hung_archive_in_asynchronous_mode(stage: &Stage) {
    let dcs = json!({"maximum_lag_on_failover": 1 << 30, "primary_start_timeout": 20});
    let cluster = started(stage, 2, Mode::Asynchronous, dcs).await;
    make_slot_permanent(&cluster).await;
    let writer = cluster.writer(0).await;
    let hung = Obstacle::slow(&cluster, &["restore_command", "archive_command"], FOREVER);
    let _histories = Obstacle::spare_histories(&cluster);
    let last = cluster[0].value("select pg_walfile_name(pg_current_wal_lsn())").await.unwrap();
    // It delays the checkpoint until the health checks find no recent answer of PostgreSQL any more.
    let _consumer = Obstacle::consumer(&cluster, 0).await;
    let health_checks = async {
        cluster[0].logs("received fast shutdown request", 1).await;
        loop {
            tokio::spawn(Ask::new("GET", "/").send(cluster[0].rest_address()));
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::select! {
        () = switch_over(&cluster, 0, 1) => {}
        () = health_checks => {}
    }
    writer.progresses().await;
    cluster.nothing_lost(writer, 1).await;
    drop(hung);
    is_archived(&cluster, &last).await;
    cluster.streams(0).await;

    let hung = Obstacle::slow(&cluster, &["restore_command"], FOREVER);
    kill(cluster[0].receiver().unwrap(), Signal::SIGTERM).unwrap();
    cluster.shows(1, "select count(*) from pg_stat_replication", "0").await;
    cluster[1].execute("create table only_archived as select 1 as n").await;
    is_archived(&cluster, &cluster[1].value("select pg_walfile_name(pg_switch_wal())").await.unwrap()).await;
    cluster[0].kill_agent();
    cluster.lose_leader(1).await;
    cluster.dcs.delete("status").await;
    cluster[0].start();
    cluster[0].logs("the archive may have WAL", 1).await;
    cluster[0].logs("promote: no progress for 20 s", 1).await;
    drop(hung);
    cluster.leads(0).await;
    assert_eq!(cluster[0].value("select n from only_archived").await.unwrap(), "1");
}

/// A promotion waits for a slow archive that has the next timeline already, and takes another number.
pub async fn slow_archive_has_the_next_timeline(stage: &Stage) {
    let command = "case %f in *.history) test ! -e ../restore_command || sleep 2;; *) while test -e ../restore_command; do sleep 1; done;; esac; cp ../%f %p";
    let dcs = json!({"retry_timeout": 9, "postgresql": {"recovery_conf": {"restore_command": command}}});
    let cluster = started(stage, 2, Mode::Synchronous, dcs).await;
    std::fs::write(cluster[1].dir.join("00000002.history"), "1\t0/1000000\ta restored copy\n").unwrap();
    let _hung = Obstacle::slow(&cluster, &["restore_command"], FOREVER);
    cluster.lose_leader(0).await;
    cluster.shows(1, "select left(pg_walfile_name(pg_current_wal_lsn()), 8)", "00000003").await;
}

/// A former leader returns although its archive fails, and keeps the WAL: after a switchover, and before pg_rewind.
pub async fn failing_archive_loses_no_wal(stage: &Stage) {
    let command = "test ! -e ../fails && mkdir -p ../../archive && cp %p ../../archive/%f";
    let dcs = json!({"postgresql": {"parameters": {"archive_command": command}, "recovery_conf": null}});
    let cluster = started(stage, 2, Mode::Synchronous, dcs).await;
    let kept = |index: usize| cluster[index].dir.join(".data.unarchived");
    let fail = async |index: usize| {
        std::fs::write(cluster[index].dir.join("fails"), "").unwrap();
        cluster[index].execute(&format!("create table on_{index} ()")).await;
        let file = cluster[index].value("select pg_walfile_name(pg_switch_wal())").await.unwrap();
        cluster.caught_up(1 - index, index).await;
        (std::fs::read(cluster[index].data().join("pg_wal").join(&file)).unwrap(), file)
    };
    let (wal, file) = fail(0).await;
    switch_over(&cluster, 0, 1).await;
    cluster.synchronous(1, &[0]).await;
    cluster[0].logs("is not archived: it is kept in", 1).await;
    assert!(std::fs::read(kept(0).join(&file)).unwrap() == wal);
    std::fs::remove_file(cluster[0].dir.join("fails")).unwrap();
    is_archived(&cluster, &file).await;
    until("the copies are removed", async || ensure(!kept(0).exists(), || "they exist".to_owned())).await;

    let (wal, file) = fail(1).await;
    cluster.lose_leader(1).await;
    cluster.leads(0).await;
    cluster[1].start();
    cluster.streams(1).await;
    assert!(cluster[1].log().contains("running pg_rewind") && std::fs::read(kept(1).join(&file)).unwrap() == wal);
}
