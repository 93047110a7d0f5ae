//! The archive answers like one that works, but its WAL does not end where PostgreSQL thinks. And healthy archives that are empty.

use nix::sys::signal::Signal;
use serde_json::json;

use super::archive_errors::{
    NO_REPOSITORY, WAITS, archive_a_commit_without_the_standby, has_the_commit_after_a_repair,
    lose_leader_after_an_archived_commit, lose_leader_of_a_streaming_standby, waits_after_a_restore,
    waits_in_a_custom_bootstrap, with_a_lagging_standby,
};
use super::data_steps::{names, restore};
use super::lost_archive::breakable_archive;
use super::modes::Mode;
use super::procedures::{REPLAY_WAITS_FOR, both_have, remove_keys, with_a_backup};
use super::waits::{is_archived, started};
use crate::harness::archive::end_wal_file;
use crate::harness::wait::ensure;
use crate::harness::{Cluster, Node, Program, Stage, obstacles, until};

const LOST_MOUNT: &str = "mkdir -p ../mount_point; cp ../mount_point/$1 $2";

pub async fn lost_mount_after_a_restore(stage: &Stage) {
    waits_after_a_restore(stage, LOST_MOUNT).await;
}

pub async fn lost_mount_in_a_custom_bootstrap(stage: &Stage) {
    waits_in_a_custom_bootstrap(stage, LOST_MOUNT).await;
}

/// The archive works until the recovery needs the last file.
pub async fn archive_fails_late_in_a_custom_bootstrap(stage: &Stage) {
    let defect =
        format!("if test $1 = $(ls ../../archive | tail -n 1); then {NO_REPOSITORY}; fi; cp ../../archive/$1 $2");
    waits_in_a_custom_bootstrap(stage, &defect).await;
}

/// Patroni and older agents never look at the archive of a standby that streams, and are not waited for.
pub(super) async fn standby_has_seen_the_archive(cluster: &Cluster) {
    is_archived(cluster, &end_wal_file(&cluster[0]).await).await;
    // Patroni's standby only has a copy of its leader's record.
    if cluster[1].program() == Program::Patroni {
        return;
    }
    let record = cluster[1].data().join("labrun.archive.json");
    until("the standby has found a file of its leader", async || {
        let has_none = std::fs::read_to_string(&record).is_ok_and(|text| text.contains(r#""delivered":null"#));
        ensure(!has_none, || "its record has none".into())
    })
    .await;
}

/// Does not fail if the node leads too early, so that the test shows what that has lost.
async fn waits_or_leads(standby: &Node) {
    until("the standby waits, or leads", async || {
        let waits = [WAITS, "promote: `restore_command`"].iter().any(|text| standby.log().contains(text));
        ensure(waits || standby.is_primary().await.is_ok(), || "it does neither".into())
    })
    .await;
}

pub async fn lost_mount_in_a_failover(stage: &Stage) {
    let cluster = with_a_lagging_standby(stage, breakable_archive(), json!({})).await;
    standby_has_seen_the_archive(&cluster).await;
    let lose_mount = |_: &str| std::fs::write(cluster[1].dir.join("defect"), LOST_MOUNT).unwrap();
    lose_leader_after_an_archived_commit(&cluster, lose_mount).await;

    waits_or_leads(&cluster[1]).await;
    has_the_commit_after_a_repair(&cluster).await;
    assert!(cluster[1].log().contains("as after a lost mount, although it has delivered"));
}

/// gunzip ends with 1 both for a missing and for a damaged file.
fn damaged(file: &str) -> String {
    format!("if test $1 = {file}; then gunzip < ../../archive/$1 > $2; else cp ../../archive/$1 $2; fi")
}

pub async fn damaged_file_in_a_failover(stage: &Stage) {
    let cluster = with_a_lagging_standby(stage, breakable_archive(), json!({})).await;
    let damage = |file: &str| std::fs::write(cluster[1].dir.join("defect"), damaged(file)).unwrap();
    lose_leader_after_an_archived_commit(&cluster, damage).await;

    waits_or_leads(&cluster[1]).await;
    has_the_commit_after_a_repair(&cluster).await;
    assert!(cluster[1].log().contains("not in gzip format"));
}

/// As when PostgreSQL was started without the credentials that the agent has.
pub async fn archive_fails_only_for_postgresql(stage: &Stage) {
    let cluster = with_a_lagging_standby(stage, breakable_archive(), json!({})).await;
    let defect = "case $2 in pg_wal/*) exit 1;; esac; cp ../../archive/$1 $2";
    std::fs::write(cluster[1].dir.join("defect"), defect).unwrap();
    lose_leader_after_an_archived_commit(&cluster, |_| {}).await;

    waits_or_leads(&cluster[1]).await;
    has_the_commit_after_a_repair(&cluster).await;
    assert!(cluster[1].log().contains("to the agent, but PostgreSQL does not replay it"));
}

/// With `recovery_min_apply_delay`, the standby then restores nothing by itself.
async fn delay_replay(cluster: &Cluster) {
    cluster[0].execute("create table delayed ()").await;
    cluster.shows(1, REPLAY_WAITS_FOR, "RecoveryApplyDelay").await;
}

/// Because of `exec`, the agent cannot make an error fatal. The archive fails from `pre_promote` on.
pub async fn archive_without_traps_fails_during_a_promotion(stage: &Stage) {
    let command = "exec sh -c 'if test -e ../defect; then exit 103; fi; cp ../../archive/%f %p'";
    let recovery = json!({"restore_command": command, "recovery_min_apply_delay": "1h"});
    let archive = json!({"postgresql": {"recovery_conf": recovery}});
    let hook = json!({"postgresql": {"pre_promote": "touch defect"}});
    let cluster = with_a_lagging_standby(stage, archive, hook).await;
    delay_replay(&cluster).await;
    lose_leader_after_an_archived_commit(&cluster, |_| {}).await;

    waits_or_leads(&cluster[1]).await;
    has_the_commit_after_a_repair(&cluster).await;
}

pub(super) fn empty_the_archive(cluster: &Cluster) {
    let archive = obstacles::archive(cluster);
    for name in names(&archive) {
        std::fs::remove_file(archive.join(name)).unwrap();
    }
}

pub async fn failover_with_an_archive_that_a_cleanup_has_emptied(stage: &Stage) {
    let cleanup = json!({"postgresql": {"recovery_conf": {"archive_cleanup_command": "true %r"}}});
    let cluster = started(stage, 2, Mode::Asynchronous, cleanup).await;
    standby_has_seen_the_archive(&cluster).await;
    cluster.caught_up(1, 0).await;
    empty_the_archive(&cluster);

    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    assert!(!cluster[1].log().contains(WAITS));
}

async fn leads_with_the_archived_commit(cluster: &Cluster) {
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select n from only_archived").await.unwrap(), "1");
    assert!(!cluster[1].log().contains(WAITS));
}

/// It restores the file with the commit only in its promotion.
pub async fn failover_to_a_delayed_standby_with_an_archive(stage: &Stage) {
    let delay = json!({"postgresql": {"recovery_conf": {"recovery_min_apply_delay": "1h"}}});
    let cluster = with_a_lagging_standby(stage, delay, json!({})).await;
    delay_replay(&cluster).await;
    archive_a_commit_without_the_standby(&cluster).await;
    lose_leader_of_a_streaming_standby(&cluster).await;

    leads_with_the_archived_commit(&cluster).await;
    let overrides = std::fs::read_to_string(cluster[1].data().join("postgresql.auto.conf")).unwrap();
    assert!(!overrides.contains("recovery_min_apply_delay"));
}

pub async fn failover_to_a_paused_standby_with_an_archive(stage: &Stage) {
    let cluster = with_a_lagging_standby(stage, json!({}), json!({})).await;
    // While it has a leader, the agent would end the pause itself.
    cluster[1].signal(Signal::SIGSTOP);
    cluster[1].execute("select pg_wal_replay_pause()").await;
    cluster[0].execute("create table not_replayed ()").await;
    cluster.shows(1, REPLAY_WAITS_FOR, "RecoveryPause").await;
    lose_leader_after_an_archived_commit(&cluster, |_| {}).await;

    leads_with_the_archived_commit(&cluster).await;
}

/// The backup is from timeline 1. The last commit is on timeline 2, and that file is damaged at first.
pub async fn damaged_file_of_a_newer_timeline(stage: &Stage) {
    let cluster = with_a_backup(stage, breakable_archive()).await;
    cluster[0].stop().await;
    cluster.leads(1).await;
    cluster[1].execute("insert into orders default values").await;
    let file = end_wal_file(&cluster[1]).await;
    is_archived(&cluster, &file).await;
    cluster[1].stop().await;
    remove_keys(&cluster).await;

    let node = &cluster[0];
    restore(node, &stage.path().join("backup"));
    std::fs::write(node.data().join("standby.signal"), "").unwrap();
    std::fs::write(node.dir.join("defect"), damaged(&file)).unwrap();
    node.start();
    waits_or_leads(node).await;
    std::fs::remove_file(node.dir.join("defect")).unwrap();
    both_have(&cluster, "3").await;
}

/// As with containers whose data is in volumes, but whose archive is not. The leader has been a standby before.
pub async fn cold_start_with_a_new_archive(stage: &Stage) {
    let cluster = started(stage, 2, Mode::Asynchronous, json!({})).await;
    standby_has_seen_the_archive(&cluster).await;
    cluster[0].stop().await;
    cluster.leads(1).await;
    cluster[1].execute("create table kept as select 1 as n").await;
    cluster[1].stop().await;
    empty_the_archive(&cluster);

    cluster[1].start();
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select n from kept").await.unwrap(), "1");
    assert!(!cluster[1].log().contains(WAITS));
}
