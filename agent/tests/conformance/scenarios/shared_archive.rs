//! An archive that accepts no file twice, and that can have half of one.

use serde_json::json;

use crate::harness::archive::{Archive, State, end_wal_file};
use crate::harness::wait::ensure;
use crate::harness::{Stage, until};

/// pg_rewind copies the leader's marks for files that wait for the archive. The standby leaves these to the leader.
pub async fn rewound_standby_archives_nothing_of_the_leader(stage: &Stage) {
    let archive = Archive::new(stage);
    let cluster = stage.cluster(2).with(archive.settings()).started().await;
    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    archive.catches_up(&cluster[1]).await;
    archive.set(State::Away);
    let files = [end_wal_file(&cluster[1]).await, end_wal_file(&cluster[1]).await];
    cluster[1].execute("create table ledger ()").await;
    let incomplete = cluster[1].value("select pg_walfile_name(pg_current_wal_insert_lsn())").await.unwrap();
    cluster[0].start();
    cluster.streams(0).await;
    assert!(cluster[0].log().contains("running pg_rewind"));
    for file in &files {
        assert!(!cluster[0].data().join(format!("pg_wal/archive_status/{file}.ready")).exists(), "{file}");
    }
    assert!(cluster[0].data().join(format!("pg_wal/archive_status/{incomplete}.done")).exists());
    archive.set(State::Works);
    assert_eq!(archive.catches_up(&cluster[1]).await, 0);
    // Its own archiver does not take them up either.
    cluster.dcs.put("failover", r#"{"leader":"pg2"}"#).await;
    cluster.leads(0).await;
    assert_eq!(archive.catches_up(&cluster[0]).await, 0);
}

/// A standby misses a failover, and leaves the old timeline in the middle of a file. Later it leads, and removes that file.
pub async fn promoted_standby_archives_no_former_timeline(stage: &Stage) {
    let archive = Archive::new(stage);
    let keep_little = json!({"postgresql": {"parameters": {"wal_keep_size": "16MB"}}});
    let cluster = stage.cluster(3).with(archive.settings()).dcs(keep_little).started().await;
    archive.catches_up(&cluster[0]).await;
    cluster[0].execute("create table ledger as select 1 as n").await;
    cluster.caught_up(1, 0).await;
    cluster.caught_up(2, 0).await;
    let file = cluster[0].value("select pg_walfile_name(pg_current_wal_insert_lsn())").await.unwrap();
    cluster[2].kill();
    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    archive.catches_up(&cluster[1]).await;
    cluster[2].start();
    cluster.streams(2).await;
    cluster.dcs.put("failover", r#"{"leader":"pg2"}"#).await;
    cluster.leads(2).await;
    cluster[0].start();
    until("the file is removed", async || {
        end_wal_file(&cluster[2]).await;
        cluster[2].execute("checkpoint").await;
        ensure(!cluster[2].data().join("pg_wal").join(&file).exists(), String::new)
    })
    .await;
    assert!(!archive.senders().contains(&(file, "pg3".into())));
}

/// The standby has streamed the whole file, and is promoted with its own copy.
pub async fn half_a_file_in_the_archive(stage: &Stage) {
    let archive = Archive::new(stage);
    let cluster = stage.cluster(2).with(archive.settings()).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    archive.catches_up(&cluster[0]).await;
    cluster[0].execute("create table kept as select 7 as n").await;
    archive.set(State::Away);
    let file = end_wal_file(&cluster[0]).await;
    cluster.caught_up(1, 0).await;
    let wal = std::fs::read(cluster[0].data().join("pg_wal").join(&file)).unwrap();
    cluster[0].kill();
    std::fs::write(archive.path(&file), &wal[..wal.len() / 2]).unwrap();
    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select n from kept").await.unwrap(), "7");
    let quoted = format!("PostgreSQL stopped during the promotion: FATAL:  archive file \"{file}\" has wrong size");
    assert!(cluster[1].log().contains(&quoted));
}
