//! What can hold up a change of the leader. Each lasts until it is dropped.

use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::task::JoinHandle;

use super::wait::LIMIT;
use super::{Cluster, sql};

/// The slot of the consumer.
pub const SLOT: &str = "feed";

/// The dynamic configuration that the obstacles need. All nodes share the folder [`archive`].
pub fn settings() -> Value {
    // It writes nothing while it waits, not even to a pipe.
    let delay = |file| {
        let spared = "case %f in *.history) test ! -e ../histories;; esac";
        format!(
            "i=0; while {spared} && test -e ../{file} && read n <../{file} && test $i -lt $n; do sleep 1; i=$((i+1)); done"
        )
    };
    let store = "mkdir -p ../../archive && cp %p ../new && mv ../new ../../archive/%f";
    json!({
        "ignore_slots": [{"name": SLOT}],
        "postgresql": {
            "parameters": {
                "wal_level": "logical",
                "max_standby_streaming_delay": -1,
                "max_standby_archive_delay": -1,
                "archive_mode": "on",
                "archive_command": format!("{}; {store}", delay("archive_command")),
            },
            "recovery_conf": {"restore_command": format!("{}; cp ../../archive/%f %p 2>/dev/null", delay("restore_command"))},
        },
    })
}

/// The change of [`settings`] with which all nodes have the consumer's slot, or none has.
pub fn permanent_slot(is_wanted: bool) -> Value {
    let slots = json!({SLOT: {"type": "logical", "database": "postgres", "plugin": "test_decoding"}});
    json!({"ignore_slots": null, "slots": is_wanted.then_some(slots)})
}

pub fn archive(cluster: &Cluster) -> PathBuf {
    cluster[0].dir.with_file_name("archive")
}

pub enum Obstacle {
    Client(JoinHandle<()>),
    Files(Vec<PathBuf>),
}

impl Obstacle {
    /// A client that streams from [`SLOT`] and reports regularly, but confirms nothing. PostgreSQL's own programs always do.
    pub async fn consumer(cluster: &Cluster, leader: usize) -> Obstacle {
        let (node, slot) = (&cluster[leader], format!("from pg_replication_slots where slot_name = '{SLOT}'"));
        let create = format!("pg_create_logical_replication_slot('{SLOT}', 'test_decoding')");
        node.execute(&format!("select {create} where not exists (select {slot})")).await;
        let message = |kind: &[u8], body: &[u8]| [kind, &(body.len() as u32 + 4).to_be_bytes(), body].concat();
        let mut stream = UnixStream::connect(node.dir.join(format!(".s.PGSQL.{}", sql::PORT))).await.unwrap();
        stream.write_all(&message(b"", b"\0\x03\0\0user\0postgres\0replication\0database\0\0")).await.unwrap();
        let start = format!("START_REPLICATION SLOT {SLOT} LOGICAL 0/0\0");
        stream.write_all(&message(b"Q", start.as_bytes())).await.unwrap();
        let status = message(b"d", &[b"r", &[0; 33][..]].concat());
        let client = tokio::spawn(async move {
            let (mut buffer, mut due) = (vec![0; 1 << 16], tokio::time::interval(Duration::from_secs(1)));
            loop {
                tokio::select! {
                    read = stream.read(&mut buffer) => if !matches!(read, Ok(1..)) { return },
                    _ = due.tick() => drop(stream.write_all(&status).await),
                }
            }
        });
        let state = format!("select state from pg_stat_replication where pid = (select active_pid {slot})");
        cluster.shows(leader, &state, "streaming").await;
        Obstacle::Client(client)
    }

    /// An open transaction on `standby` that has read a table which the leader then truncates.
    pub async fn lock(cluster: &Cluster, leader: usize, standby: usize) -> Obstacle {
        Obstacle::report(cluster, (leader, standby), &["truncate report"], "relation").await
    }

    /// The same with rows that the leader removes.
    pub async fn snapshot(cluster: &Cluster, leader: usize, standby: usize) -> Obstacle {
        let changes = ["delete from report", "vacuum (truncate off) report"];
        Obstacle::report(cluster, (leader, standby), &changes, "RecoveryConflictSnapshot").await
    }

    async fn report(cluster: &Cluster, (leader, standby): (usize, usize), changes: &[&str], event: &str) -> Obstacle {
        cluster[leader].execute("drop table if exists report; create table report as select 1 as n").await;
        cluster.caught_up(standby, leader).await;
        let session = sql::connect(cluster[standby].address, sql::PORT, LIMIT).await.unwrap();
        session.batch_execute("begin isolation level repeatable read; select * from report").await.unwrap();
        for change in changes {
            cluster[leader].execute(change).await;
        }
        cluster.shows(standby, "select wait_event from pg_stat_activity where backend_type = 'startup'", event).await;
        Obstacle::Client(tokio::spawn(async move {
            let _session = session;
            std::future::pending().await
        }))
    }

    /// The archive is not [slow](Self::slow) for the histories of timelines.
    pub fn spare_histories(cluster: &Cluster) -> Obstacle {
        Obstacle::slow(cluster, &["histories"], Duration::ZERO)
    }

    /// Each call of these commands takes `delay`, on all nodes.
    pub fn slow(cluster: &Cluster, commands: &[&str], delay: Duration) -> Obstacle {
        let files = cluster.nodes.iter().flat_map(|node| commands.iter().map(|command| node.dir.join(command)));
        Obstacle::Files(files.inspect(|file| std::fs::write(file, format!("{}\n", delay.as_secs())).unwrap()).collect())
    }
}

impl Drop for Obstacle {
    fn drop(&mut self) {
        match self {
            Obstacle::Client(client) => client.abort(),
            Obstacle::Files(files) => files.iter().for_each(|file| drop(std::fs::remove_file(file))),
        }
    }
}
