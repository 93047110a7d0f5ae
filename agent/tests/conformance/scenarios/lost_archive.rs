//! The candidate cannot reach the archive, or has another one than the leader.

use nix::sys::signal::{Signal, kill};
use serde_json::json;

use super::modes::Mode;
use super::preparation::is_refused;
use super::waits::{is_archived, started, switch_over};
use crate::harness::archive::end_wal_file;
use crate::harness::wait::ensure;
use crate::harness::{Cluster, Stage, obstacles, until};

/// Like rsync, the command has its own exit code for a missing file. A node's script `defect` replaces it.
pub(super) fn breakable_archive() -> serde_json::Value {
    let command =
        "if test -e ../defect; then sh ../defect %f %p; else cp ../../archive/%f %p 2>/dev/null || exit 23; fi";
    json!({"postgresql": {"recovery_conf": {"restore_command": command}}})
}

async fn with_an_archive(stage: &Stage) -> Cluster {
    started(stage, 2, Mode::Synchronous, breakable_archive()).await
}

/// The archive has timeline 2 already, which the candidate learns only after the repair.
pub async fn switchover_with_a_failing_archive(stage: &Stage) {
    let cluster = with_an_archive(stage).await;
    is_archived(&cluster, &end_wal_file(&cluster[0]).await).await;
    std::fs::write(obstacles::archive(&cluster).join("00000002.history"), "1\t0/1000000\ta restored copy\n").unwrap();
    let (defect, postmaster) = (cluster[1].dir.join("defect"), cluster[0].postmaster());
    for code in [103, 255] {
        std::fs::write(&defect, format!("echo no repository >&2; exit {code}")).unwrap();
        let why = is_refused(&cluster).await;
        assert!(
            why.contains("`restore_command` of pg2 fails") && why.contains(&format!("{code} / no repository")),
            "{why}"
        );
    }
    assert_eq!(cluster[0].postmaster(), postmaster);
    std::fs::remove_file(defect).unwrap();
    switch_over(&cluster, 0, 1).await;
    assert_eq!(&end_wal_file(&cluster[1]).await[..8], "00000003");
}

async fn fails_over(stage: &Stage, defect: &str, logged: &str) {
    let cluster = with_an_archive(stage).await;
    let (writer, postmaster) = (cluster.writer(0).await, cluster[1].postmaster());
    std::fs::write(cluster[1].dir.join("defect"), defect).unwrap();
    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    writer.progresses().await;
    cluster.nothing_lost(writer, 1).await;
    cluster[1].logs(&format!("{logged}. Check in pg_stat_archiver"), 1).await;
    assert_eq!(cluster[1].postmaster(), postmaster);
}

pub async fn failover_with_a_hung_archive(stage: &Stage) {
    fails_over(stage, "sleep 3600", "has not answered within 10 s").await;
}

/// ssh ends like this without its host.
pub async fn failover_with_a_fatal_restore_command(stage: &Stage) {
    fails_over(stage, "echo no route to host >&2; exit 255", "255 / no route to host)").await;
}

/// A new agent sees its standby stream only while that is behind. It has all commits when the leader and the archive are lost.
pub async fn standby_catches_up_unobserved(stage: &Stage) {
    let cluster = with_an_archive(stage).await;
    let (leader, standby) = (&cluster[0], &cluster[1]);
    let receiver = standby.receiver().unwrap();
    standby.kill_agent();
    kill(receiver, Signal::SIGSTOP).unwrap();

    leader.execute("set synchronous_commit = local; create table kept as select 7 as id").await;
    let position: u64 = leader.value("select pg_current_wal_lsn() - '0/0'").await.unwrap().parse().unwrap();
    until("the leader has published its position", async || {
        let status = cluster.dcs.json("status").await?;
        ensure(status["optime"].as_u64() >= Some(position), || status.to_string())
    })
    .await;

    let following = "a secondary, and following a leader";
    let earlier_lines = standby.log().matches(following).count();
    standby.start();
    standby.logs(following, earlier_lines + 1).await;
    standby.signal(Signal::SIGSTOP);
    kill(receiver, Signal::SIGCONT).unwrap();
    cluster.caught_up(1, 0).await;

    std::fs::write(standby.dir.join("defect"), "sleep 3600").unwrap();
    cluster.lose_leader(0).await;
    standby.signal(Signal::SIGCONT);
    cluster.leads(1).await;
    assert_eq!(standby.value("select id from kept").await.unwrap(), "7");
}

/// A standby lacks what the leader has archived, and its command has an unusual code for a missing file.
pub(super) fn archive_on_each_node() -> serde_json::Value {
    json!({"postgresql": {
        "parameters": {"archive_command": "mkdir -p ../own && gzip < %p > ../own/%f.gz"},
        "recovery_conf": {"restore_command": "gunzip < ../own/%f.gz > %p || exit 2"},
    }})
}

pub async fn switchover_with_an_archive_on_each_node(stage: &Stage) {
    let cluster = started(stage, 2, Mode::Synchronous, archive_on_each_node()).await;
    let file = end_wal_file(&cluster[0]).await;
    cluster.shows(0, &format!("select last_archived_wal >= '{file}' from pg_stat_archiver"), "t").await;

    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1", "candidate": "pg2"})).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
}

pub async fn stop_with_a_hung_archive_of_the_standby(stage: &Stage) {
    let cluster = with_an_archive(stage).await;
    std::fs::write(cluster[1].dir.join("defect"), "sleep 3600").unwrap();
    cluster[0].stop().await;
    assert!(cluster[0].log().contains("`restore_command` of pg2 has not answered within 10 s"));
    cluster.leads(1).await;
}
