//! The backup repository is away, slow or hanging. Writes go on unless there is a reason to expect a loss.

use std::time::Duration;

use serde_json::json;

use super::archive_end::{empty_the_archive, standby_has_seen_the_archive};
use super::archive_errors::{
    NO_REPOSITORY, WAITS, WITHOUT_THE_ARCHIVE, archive_a_commit_without_the_standby, has_the_commit_after_a_repair,
    lose_leader_of_a_streaming_standby, with_a_lagging_standby, with_pgbackrest,
};
use super::lost_archive::breakable_archive;
use super::modes::Mode;
use super::old_data::publishes_its_position;
use super::waits::started;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Node, Stage, until};

pub(super) const HANGS: &str = "sleep 3600";
/// ssh ends like this without its host.
pub(super) const FATAL: &str = "echo no route to host >&2; exit 255";

pub(super) fn set_defect(node: &Node, defect: &str) {
    std::fs::write(node.dir.join("defect"), defect).unwrap();
}

/// A healthy cluster with a row, whose repository of pgBackRest has just gone away.
async fn without_its_repository(stage: &Stage, nodes: usize, mode: Mode) -> Cluster {
    let (cluster, folder) = with_pgbackrest(stage, nodes, mode.settings(None)).await;
    add_row(&cluster, mode).await;
    std::fs::rename(folder.join("repository"), folder.join("away")).unwrap();
    cluster
}

async fn with_a_breakable_archive(stage: &Stage, nodes: usize) -> Cluster {
    let cluster = started(stage, nodes, Mode::Asynchronous, breakable_archive()).await;
    add_row(&cluster, Mode::Asynchronous).await;
    cluster
}

async fn add_row(cluster: &Cluster, mode: Mode) {
    until("the cluster is healthy", async || mode.is_healthy(cluster).await).await;
    cluster[0].execute("create table kept as select 7 as n").await;
    for standby in 1..cluster.nodes.len() {
        cluster.caught_up(standby, 0).await;
    }
    publishes_its_position(cluster).await;
}

async fn leads_without_a_wait(cluster: &Cluster, index: usize) {
    let node = &cluster[index];
    until("it leads, or waits", async || {
        ensure(node.is_primary().await.is_ok() || node.log().contains(WAITS), || "it does neither".into())
    })
    .await;
    assert!(!node.log().contains(WAITS), "it waits for the archive");
    cluster.leads(index).await;
    assert_eq!(node.value("select n from kept").await.unwrap(), "7");
}

pub async fn single_node_restarts_without_its_repository(stage: &Stage) {
    let cluster = without_its_repository(stage, 1, Mode::Asynchronous).await;
    cluster[0].stop().await;
    cluster[0].start();
    leads_without_a_wait(&cluster, 0).await;
}

pub async fn cluster_restarts_without_its_repository(stage: &Stage) {
    let cluster = without_its_repository(stage, 2, Mode::Synchronous).await;
    super::procedures::stop_agents(&cluster).await;
    cluster.nodes.iter().for_each(Node::start);
    leads_without_a_wait(&cluster, 0).await;
    cluster.streams(1).await;
}

/// Not even an exit code above 125 makes the last leader wait for its own WAL.
pub async fn power_cut_with_a_fatal_restore_command(stage: &Stage) {
    let cluster = with_a_breakable_archive(stage, 1).await;
    cluster.lose_leader(0).await;
    set_defect(&cluster[0], FATAL);
    cluster[0].start();
    leads_without_a_wait(&cluster, 0).await;
}

/// PostgreSQL asks the archive before it accepts connections.
pub async fn restart_with_a_hung_archive(stage: &Stage) {
    let cluster = with_a_breakable_archive(stage, 1).await;
    cluster[0].stop().await;
    set_defect(&cluster[0], HANGS);
    cluster[0].start();
    leads_without_a_wait(&cluster, 0).await;
}

pub async fn leader_is_lost_with_its_repository(stage: &Stage) {
    let cluster = without_its_repository(stage, 2, Mode::Asynchronous).await;
    cluster.lose_leader(0).await;
    leads_without_a_wait(&cluster, 1).await;
    cluster[1].logs(WITHOUT_THE_ARCHIVE, 1).await;
}

/// The standby has the shutdown checkpoint.
pub async fn leader_stops_with_a_fatal_restore_command(stage: &Stage) {
    let cluster = with_a_breakable_archive(stage, 2).await;
    set_defect(&cluster[1], FATAL);
    cluster[0].stop().await;
    leads_without_a_wait(&cluster, 1).await;
}

pub async fn asynchronous_failover_with_a_hung_archive(stage: &Stage) {
    let cluster = with_a_breakable_archive(stage, 2).await;
    set_defect(&cluster[1], HANGS);
    cluster.lose_leader(0).await;
    leads_without_a_wait(&cluster, 1).await;
    assert!(cluster[1].log().contains(WITHOUT_THE_ARCHIVE));
}

/// The error at the standby's start has long passed when the archive hangs.
pub async fn old_fatal_error_and_then_a_hung_archive(stage: &Stage) {
    let cluster = with_a_breakable_archive(stage, 2).await;
    cluster[1].stop().await;
    set_defect(&cluster[1], FATAL);
    cluster[1].start();
    cluster.streams(1).await;

    set_defect(&cluster[1], HANGS);
    cluster.lose_leader(0).await;
    leads_without_a_wait(&cluster, 1).await;
    assert!(cluster[1].log().contains(WITHOUT_THE_ARCHIVE));
}

/// The standby's agent is new, and has not seen it stream. The status key shows that it is within the allowed lag.
pub async fn standby_starts_alone_without_its_repository(stage: &Stage) {
    let cluster = with_a_breakable_archive(stage, 2).await;
    cluster[1].stop().await;
    cluster[0].stop().await;
    set_defect(&cluster[1], NO_REPOSITORY);
    cluster[1].start();
    leads_without_a_wait(&cluster, 1).await;
}

/// The standby has stopped before the last commit, and is up again before the former leader, whose archive is slow.
pub async fn restarted_standby_lets_the_former_leader_start(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(breakable_archive()).started().await;
    cluster[1].stop().await;
    cluster[0].execute("create table kept as select 7 as n").await;
    cluster[0].stop().await;

    set_defect(&cluster[0], "sleep 2; exit 1");
    set_defect(&cluster[1], "exit 1");
    cluster[0].start();
    until("the former leader is a member", async || cluster.member(0).await).await;
    cluster[1].start();
    let leader = cluster.ready().await;
    assert_eq!(cluster[leader].value("select n from kept").await.unwrap(), "7");
}

/// The standby takes what a slow archive has, and the agent adds no calls of its own to PostgreSQL's.
pub async fn slow_archive_is_asked_only_by_postgresql(stage: &Stage) {
    let cluster = with_a_lagging_standby(stage, breakable_archive(), json!({})).await;
    archive_a_commit_without_the_standby(&cluster).await;
    let note_call = "if test -e standby.signal; then echo $1 $2 >>../calls; fi";
    set_defect(&cluster[1], &format!("{note_call}; sleep 2; cp ../../archive/$1 $2"));
    lose_leader_of_a_streaming_standby(&cluster).await;

    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select n from only_archived").await.unwrap(), "1");
    // While it streams, the agent looks for earlier WAL files. Only before a promotion would it ask for a history.
    let calls = std::fs::read_to_string(cluster[1].dir.join("calls")).unwrap();
    assert!(calls.contains(".history pg_wal/") && !calls.contains(".history base/"), "{calls}");
}

/// That is how an operator asks for the wait.
pub async fn fatal_restore_command_holds_up_an_asynchronous_failover(stage: &Stage) {
    let cluster = with_a_lagging_standby(stage, breakable_archive(), json!({})).await;
    archive_a_commit_without_the_standby(&cluster).await;
    set_defect(&cluster[1], FATAL);
    lose_leader_of_a_streaming_standby(&cluster).await;

    let is_no_primary = async || ensure(cluster[1].is_primary().await.is_err(), || "it was promoted".into());
    holds(Duration::from_secs(10), "the standby waits", is_no_primary).await;
    has_the_commit_after_a_repair(&cluster).await;
}

/// The archive is replaced by a new one, or archiving is given up and its files are deleted.
pub async fn failover_after_the_archive_was_emptied(stage: &Stage) {
    let cluster = started(stage, 2, Mode::Asynchronous, json!({})).await;
    standby_has_seen_the_archive(&cluster).await;
    add_row(&cluster, Mode::Asynchronous).await;
    empty_the_archive(&cluster);
    cluster[1].logs("`restore_command` no longer finds", 1).await;

    cluster.lose_leader(0).await;
    leads_without_a_wait(&cluster, 1).await;
}
