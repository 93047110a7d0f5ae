//! A node that may lack commits is promoted, and has to tell an error of the archive from the end of the WAL.

use std::path::PathBuf;
use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use super::data_steps::{restore, script};
use super::lost_archive::{archive_on_each_node, breakable_archive};
use super::modes::Mode;
use super::procedures::{both_have, remove_keys, stop_agents, with_a_backup};
use super::waits::{is_archived, started};
use crate::harness::archive::end_wal_file;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Node, Stage, obstacles, until};

/// pgBackRest ends like this without its repository.
pub(super) const NO_REPOSITORY: &str = "echo unable to find a valid repository >&2; exit 103";
pub(super) const WAITS: &str = "the promotion waits for the archive";
pub(super) const WITHOUT_THE_ARCHIVE: &str = "without the WAL that only the archive may have";
const WARNING: &str = "a failover to this node";

/// The archive has the only copy of the rows, and fails for longer than `ttl`.
pub(super) async fn waits_after_a_restore(stage: &Stage, defect: &str) {
    let cluster = with_a_backup(stage, breakable_archive()).await;
    stop_agents(&cluster).await;
    remove_keys(&cluster).await;
    let node = &cluster[0];
    restore(node, &stage.path().join("backup"));
    std::fs::write(node.data().join("standby.signal"), "").unwrap();
    std::fs::write(node.dir.join("defect"), defect).unwrap();

    node.start();
    let is_no_primary = async || ensure(node.is_primary().await.is_err(), || "it was promoted".into());
    holds(Duration::from_secs(30), "the node waits for the archive", is_no_primary).await;
    std::fs::remove_file(node.dir.join("defect")).unwrap();
    both_have(&cluster, "2").await;
}

pub async fn archive_fails_after_a_restore(stage: &Stage) {
    waits_after_a_restore(stage, "echo the network is down >&2; exit 126").await;
}

pub async fn archive_fails_with_a_low_code_after_a_restore(stage: &Stage) {
    waits_after_a_restore(stage, NO_REPOSITORY).await;
}

pub async fn archive_fails_with_code_1_after_a_restore(stage: &Stage) {
    waits_after_a_restore(stage, "echo cp: cannot stat: Stale file handle >&2; exit 1").await;
}

/// A new cluster is made from the backup, and PostgreSQL would end that recovery by itself.
pub(super) async fn waits_in_a_custom_bootstrap(stage: &Stage, defect: &str) {
    let source = with_a_backup(stage, json!({})).await;
    stop_agents(&source).await;
    let copy = script(stage, "restore.sh", &format!("cp -a {} data", stage.path().join("backup").display()));
    let method = json!({"command": copy, "recovery_conf": breakable_archive()["postgresql"]["recovery_conf"]});
    let bootstrap = json!({"bootstrap": {"method": "restore", "restore": method}});
    let cluster = stage.cluster(1).named("restored", "new").with(bootstrap).prepared();
    let node = &cluster[0];
    std::os::unix::fs::symlink(obstacles::archive(&source), obstacles::archive(&cluster)).unwrap();
    std::fs::write(node.dir.join("defect"), defect).unwrap();

    node.start();
    until("the node waits, or leads", async || {
        let waits = node.log().contains("the recovery waits for the archive");
        ensure(waits || cluster.leader().await.is_ok(), || "it does neither".into())
    })
    .await;
    std::fs::remove_file(node.dir.join("defect")).unwrap();
    cluster.leads(0).await;
    assert_eq!(node.value("select count(*) from orders").await.unwrap(), "2");
}

pub async fn archive_fails_in_a_custom_bootstrap(stage: &Stage) {
    waits_in_a_custom_bootstrap(stage, NO_REPOSITORY).await;
}

/// A standby may lead however far it is behind, and gets WAL from the archive only in its promotion.
fn lagging_standby() -> Value {
    json!({"maximum_lag_on_failover": 1 << 30, "postgresql": {"parameters": {"wal_retrieve_retry_interval": "1h"}}})
}

/// Makes a commit that the standby does not receive, and returns its WAL file. The standby's receiver stays suspended.
async fn commit_without_the_standby(cluster: &Cluster) -> String {
    cluster[1].signal_child("walreceiver", Signal::SIGSTOP);
    cluster[0].execute("select pg_terminate_backend(pid) from pg_stat_replication").await;
    cluster.shows(0, "select count(*) from pg_stat_replication", "0").await;
    cluster[0].execute("create table only_archived as select 1 as n").await;
    end_wal_file(&cluster[0]).await
}

/// Two asynchronous nodes whose standby may lag, with further settings of the cluster and of that standby.
pub(super) async fn with_a_lagging_standby(stage: &Stage, dcs: Value, standby: Value) -> Cluster {
    stage.cluster(2).dcs(obstacles::settings()).dcs(dcs).dcs(lagging_standby()).node(1, standby).started().await
}

/// Makes a commit that only the leader and the archive have, and returns its WAL file.
pub(super) async fn archive_a_commit_without_the_standby(cluster: &Cluster) -> String {
    let file = commit_without_the_standby(cluster).await;
    is_archived(cluster, &file).await;
    file
}

/// The standby has streamed before, and is within `maximum_lag_on_failover`.
pub(super) async fn lose_leader_of_a_streaming_standby(cluster: &Cluster) {
    cluster.lose_leader(0).await;
    cluster[1].signal_child("walreceiver", Signal::SIGCONT);
}

/// The standby gets a new agent, and the store has no position. Nothing shows how much it lacks, so it needs the archive.
async fn lose_leader_and_its_position(cluster: &Cluster, before_the_loss: impl FnOnce()) {
    cluster[1].kill_agent();
    before_the_loss();
    lose_leader_of_a_streaming_standby(cluster).await;
    cluster.dcs.delete("status").await;
    cluster[1].start();
}

/// The leader is lost with a commit that only the archive has, and with its position. `before_the_loss` gets the name of that
/// file.
pub(super) async fn lose_leader_after_an_archived_commit(cluster: &Cluster, before_the_loss: impl FnOnce(&str)) {
    let file = archive_a_commit_without_the_standby(cluster).await;
    lose_leader_and_its_position(cluster, || before_the_loss(&file)).await;
}

pub(super) async fn fail_over_with_a_defect(stage: &Stage, defect: &str) -> Cluster {
    let cluster = with_a_lagging_standby(stage, breakable_archive(), json!({})).await;
    std::fs::write(cluster[1].dir.join("defect"), defect).unwrap();
    lose_leader_after_an_archived_commit(&cluster, |_| {}).await;
    cluster
}

pub(super) async fn has_the_commit_after_a_repair(cluster: &Cluster) {
    std::fs::remove_file(cluster[1].dir.join("defect")).unwrap();
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select n from only_archived").await.unwrap(), "1");
}

pub async fn asynchronous_failover_with_a_failing_archive(stage: &Stage) {
    let cluster = fail_over_with_a_defect(stage, NO_REPOSITORY).await;
    let postmaster = cluster[1].postmaster();
    cluster[1].logs(WAITS, 1).await;
    has_the_commit_after_a_repair(&cluster).await;
    assert_eq!(cluster[1].postmaster(), postmaster);
}

/// A cluster with the real pgBackRest. Returns it with the folder that has the `repository`.
pub(super) async fn with_pgbackrest(stage: &Stage, nodes: usize, dcs: Value) -> (Cluster, PathBuf) {
    let folder = stage.folder("pgbackrest");
    let options = "--stanza=test --repo1-path=$folder/repository --lock-path=$folder/locks --log-level-file=off";
    // On the command line, pgBackRest rejects an option that a command does not use.
    let variables = "PGBACKREST_PG1_PATH=$PWD PGBACKREST_PG1_SOCKET_PATH=${PWD%/*} PGBACKREST_PG1_USER=postgres";
    let text = format!("folder={}\n{variables} exec pgbackrest --no-config {options} \"$@\"", folder.display());
    let pgbackrest = script(stage, "pgbackrest.sh", &text).display().to_string();
    let archive = json!({"postgresql": {
        "parameters": {"archive_mode": "on", "archive_command": format!("{pgbackrest} archive-push %p")},
        "recovery_conf": {"restore_command": format!("{pgbackrest} archive-get %f %p")},
    }});
    let cluster = stage.cluster(nodes).dcs(archive).dcs(dcs).prepared();
    cluster[0].start();
    cluster.leads(0).await;
    cluster[0].execute(&format!("copy (select 1 where false) to program '{pgbackrest} stanza-create'")).await;
    cluster.nodes[1..].iter().for_each(Node::start);
    cluster.ready().await;
    (cluster, folder)
}

/// The repository is away for a while.
pub async fn failover_without_the_repository_of_pgbackrest(stage: &Stage) {
    let (cluster, folder) = with_pgbackrest(stage, 2, lagging_standby()).await;
    let file = commit_without_the_standby(&cluster).await;
    cluster.shows(0, &format!("select last_archived_wal >= '{file}' from pg_stat_archiver"), "t").await;
    let take_away = || std::fs::rename(folder.join("repository"), folder.join("away")).unwrap();
    lose_leader_and_its_position(&cluster, take_away).await;
    cluster[1].logs(WAITS, 1).await;

    std::fs::rename(folder.join("away"), folder.join("repository")).unwrap();
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select n from only_archived").await.unwrap(), "1");
}

/// The archive lacks the last file when the agent asks, and fails when it has that file and PostgreSQL asks.
pub async fn archive_fails_during_a_promotion(stage: &Stage) {
    let without_last_file = "test $1 != $(ls ../../archive | tail -n 1) && cp ../../archive/$1 $2 2>/dev/null";
    let defect = format!("if test -e pg_stat_tmp/archive_needed; then {NO_REPOSITORY}; fi; {without_last_file}");
    let cluster = fail_over_with_a_defect(stage, &defect).await;
    cluster[1].logs("during the promotion: FATAL:  could not restore file", 1).await;
    has_the_commit_after_a_repair(&cluster).await;
}

/// An operator follows the advice in the log after the node has released the lease.
pub async fn manual_failover_with_a_failing_archive(stage: &Stage) {
    let cluster = fail_over_with_a_defect(stage, NO_REPOSITORY).await;
    cluster[1].logs("or choose a node with `labrun-agent ctl failover`", 1).await;
    cluster.dcs.vanishes("leader").await.unwrap();

    let answer = cluster[1].call("POST", "/failover", &json!({"candidate": "pg2"})).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    cluster.leads(1).await;
    cluster[1].logs(WITHOUT_THE_ARCHIVE, 1).await;
}

pub async fn standby_warns_of_a_failing_archive(stage: &Stage) {
    let command = json!({"postgresql": {"recovery_conf": {"restore_command": NO_REPOSITORY}}});
    let cluster = stage.cluster(2).dcs(command).started().await;
    cluster[1].logs(WARNING, 1).await;
}

async fn fails_over_without_a_wait(stage: &Stage, archive: Value) -> Cluster {
    let cluster = started(stage, 2, Mode::Asynchronous, archive).await;
    cluster.shows(0, "select archived_count >= 2 from pg_stat_archiver", "t").await;
    let postmaster = cluster[1].postmaster();
    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    assert!(!cluster[1].log().contains(WAITS));
    assert_eq!(cluster[1].postmaster(), postmaster);
    cluster
}

/// The command prints nothing, so only a file that it delivers shows that the archive works.
pub async fn failover_with_an_unusual_code_for_missing_files(stage: &Stage) {
    fails_over_without_a_wait(stage, breakable_archive()).await;
}

/// The standby's archive is empty, so only the command's output shows what its code means.
pub async fn failover_with_an_archive_on_each_node(stage: &Stage) {
    let cluster = fails_over_without_a_wait(stage, archive_on_each_node()).await;
    assert!(!cluster[1].log().contains(WARNING));
}

pub async fn failover_with_another_code_for_missing_wal_files(stage: &Stage) {
    let command = "cp ../../archive/%f %p 2>/dev/null || case %f in *.history) exit 1;; *) exit 2;; esac";
    fails_over_without_a_wait(stage, json!({"postgresql": {"recovery_conf": {"restore_command": command}}})).await;
}

pub async fn failover_with_a_command_that_ignores_errors(stage: &Stage) {
    let command = "(echo Connection refused >&2; exit 103) || exit 1";
    fails_over_without_a_wait(stage, json!({"postgresql": {"recovery_conf": {"restore_command": command}}})).await;
}
