//! Steps that the scenarios about the data directory share.

use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use crate::harness::settings::{REPLICATOR, REPLICATOR_PASSWORD};
use crate::harness::wait::ensure;
use crate::harness::{Cluster, Node, Stage, machine, process, until};

/// The leader `old` is lost with a commit that `new` does not have, and `new` takes over.
pub async fn diverge(cluster: &Cluster, old: usize, new: usize) {
    cluster.caught_up(new, old).await;
    cluster[new].stop().await;
    cluster[old].execute("create table lost (id int)").await;
    cluster.lose_leader(old).await;
    cluster[new].start();
    cluster.leads(new).await;
}

/// Waits until the node streams and no longer has the commit that [`diverge`] has lost.
pub async fn rejoins(cluster: &Cluster, index: usize) {
    cluster.shows(index, "select count(*) from pg_class where relname = 'lost'", "0").await;
    cluster.streams(index).await;
}

/// Requests a new copy, and waits until it streams.
pub async fn reinitialize(cluster: &Cluster, index: usize, request: Value) {
    let old = cluster[index].data().join("of-the-old-data");
    std::fs::write(&old, "").unwrap();
    let answer = cluster[index].call("POST", "/reinitialize", &request).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    until("the old data is removed", async || ensure(!old.exists(), || "it exists".to_owned())).await;
    cluster.shows(index, "select status from pg_stat_wal_receiver", "streaming").await;
    cluster.streams(index).await;
}

pub fn forced() -> Value {
    json!({"force": true})
}

/// Makes a base backup of the node.
pub async fn back_up(node: &Node, to: &Path) {
    let source = format!("host={} user={REPLICATOR} password={REPLICATOR_PASSWORD}", node.address);
    let mut command = node.postgres_program("pg_basebackup");
    command.args(["--no-sync", "--checkpoint=fast", "-d", &source, "-D"]).arg(to);
    let output = process::run(command, Duration::from_secs(120)).await;
    assert_eq!(output.code, Some(0), "{output:?}");
}

/// Creates a shell script that finds PostgreSQL's programs.
pub fn script(stage: &Stage, name: &str, text: &str) -> std::path::PathBuf {
    let path = stage.path().join(name);
    stage.script(&path, &format!("#!/bin/sh\nset -eu\nPATH={}:$PATH\n{text}\n", machine::postgres_bin().display()));
    path
}

/// The sorted names in a folder; none if it does not exist.
pub fn names(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut names: Vec<_> = entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

pub async fn has_files(folder: &Path) {
    let what = format!("{} has files", folder.display());
    until(&what, async || ensure(!names(folder).is_empty(), || "it has none".to_owned())).await;
}

pub async fn pg_ctl(node: &Node, arguments: &[&str]) {
    let mut command = node.postgres_program("pg_ctl");
    command.args(arguments).arg("-D").arg(node.data());
    let output = process::run(command, Duration::from_secs(120)).await;
    assert_eq!(output.code, Some(0), "{output:?}");
}

/// Starts PostgreSQL without its agent, like a unit of systemd or an operator.
pub async fn start_by_hand(node: &Node) {
    pg_ctl(node, &["start", "--log=by-hand.log"]).await;
}

/// Replaces the data directory with this copy.
pub fn restore(node: &Node, copy: &Path) {
    std::fs::remove_dir_all(node.data()).unwrap();
    std::fs::rename(copy, node.data()).unwrap();
}
