//! The WAL archive: files of a former primary before pg_rewind, restore during pg_rewind, and replication between two
//! clusters.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::harness::wait::ensure;
use crate::harness::{Cluster, Stage, until};

/// The settings of a cluster that archives to `folder` as soon as the file `open` exists there.
fn archiving(folder: &Path) -> Value {
    let folder = folder.display();
    json!({"postgresql": {"parameters": {
        "archive_mode": "on",
        "archive_command": format!("test -f {folder}/open && test ! -f {folder}/%f && cp %p {folder}/%f"),
    }}})
}

fn restoring(folder: &Path) -> String {
    format!("cp {}/%f %p", folder.display())
}

fn archive(stage: &Stage) -> PathBuf {
    stage.folder("archive")
}

fn open(folder: &Path) {
    std::fs::write(folder.join("open"), "").unwrap();
}

fn names(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).unwrap().flatten();
    let mut names: Vec<_> = entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

/// The leader is killed before any of its WAL has been archived; afterwards archiving works again. The completed WAL
/// files of the old data directory are archived before pg_rewind runs.
pub async fn rewind_archives_first(stage: &Stage) {
    let folder = archive(stage);
    let cluster = stage.cluster(2).dcs(archiving(&folder)).started().await;
    cluster[0].execute("create table kept as select 1 as id").await;
    let segment = cluster[0].value("select pg_walfile_name(pg_switch_wal())").await.unwrap();
    cluster[0].execute("insert into kept values (2)").await;
    cluster.caught_up(1, 0).await;
    cluster[0].kill();
    cluster.leads(1).await;
    assert!(names(&folder).is_empty(), "{:?}", names(&folder));
    open(&folder);
    cluster[0].start();
    cluster.streams(0).await;
    assert!(names(&folder).contains(&segment), "{segment} is not in {:?}", names(&folder));
}

/// The WAL since the timelines diverged no longer exists in the old data directory, but in the archive. pg_rewind
/// fetches it from there, and no new copy is made. (After the crash recovery of a former primary, Patroni 4.1.5 does
/// not pass a restore_command: pg_rewind fails, and the node that it then starts never follows the leader.)
pub async fn rewind_restores_from_the_archive(stage: &Stage) {
    rewind_restores(stage, "parameters").await;
}

/// A `restore_command` in `recovery_conf` is not in the files of a primary, but pg_rewind has to find it there.
pub async fn rewind_restores_with_recovery_conf(stage: &Stage) {
    rewind_restores(stage, "recovery_conf").await;
}

/// `section` is the one below `postgresql` that has the `restore_command`.
async fn rewind_restores(stage: &Stage, section: &str) {
    let folder = archive(stage);
    open(&folder);
    let dcs = json!({"member_slots_ttl": 0});
    // Otherwise the other node would restore WAL from the archive that only the leader has.
    let restore = json!({"postgresql": {section: {"restore_command": restoring(&folder)}}});
    let cluster = stage.cluster(2).dcs(archiving(&folder)).dcs(dcs).node(0, restore).started().await;
    cluster[0].execute("create table kept as select 1 as id").await;
    cluster[0].execute("checkpoint").await;
    cluster.caught_up(1, 0).await;
    cluster[1].stop().await;
    let parting = cluster[0].value("select pg_walfile_name(pg_current_wal_lsn())").await.unwrap();
    cluster.shows(0, "select count(*) from pg_replication_slots", "0").await;
    until("the leader has removed its WAL of that time", async || {
        cluster[0].execute("insert into kept values (0)").await;
        cluster[0].execute("select pg_switch_wal()").await;
        cluster[0].execute("checkpoint").await;
        let wal = "select count(*) from pg_ls_waldir() where name = ";
        let found = cluster[0].value(&format!("{wal}'{parting}'")).await?;
        ensure(found == "0", || format!("{parting} still exists"))
    })
    .await;
    assert!(names(&folder).contains(&parting), "{parting} is not in {:?}", names(&folder));
    cluster[0].kill();
    // pg2 takes over although it lacks WAL.
    cluster.dcs.put("status", "{\"optime\":0}").await;
    cluster[1].start();
    cluster.leads(1).await;
    cluster[1].execute("insert into kept values (7)").await;
    cluster[0].start();
    cluster.streams(0).await;
    cluster.caught_up(0, 1).await;
    assert_eq!(cluster[0].value("select string_agg(id::text, ',') from kept").await.unwrap(), "1,7");
    assert!(!cluster[0].log().contains("making a new copy"), "a new copy was made");
}

/// Two clusters that are connected only by an archive swap roles: the main cluster is demoted, and the standby cluster
/// is promoted. The former main cluster follows without pg_rewind, because the end of its WAL was archived too.
pub async fn clusters_change_roles_by_an_archive(stage: &Stage) {
    let folder = archive(stage);
    open(&folder);
    let restore = json!({"restore_command": restoring(&folder)});
    let main = stage.cluster(1).dcs(archiving(&folder)).started().await;
    let source = json!({"host": main[0].address.to_string(), "port": 5432, "create_replica_methods": ["basebackup"]});
    let other = stage.cluster(1).named("other", "ot").dcs(archiving(&folder)).dcs(json!({"standby_cluster": source}));
    let other = other.prepared();
    other[0].start();
    leads_a_standby_cluster(&other).await;
    main[0].execute("create table first as select 1 as id").await;
    main[0].execute("select pg_switch_wal()").await;
    other.shows(0, "select count(*) from first", "1").await;

    let by_archive = json!({"host": null, "port": null, "restore_command": restore["restore_command"]});
    other.patch_config(0, json!({"standby_cluster": by_archive})).await;
    until("it restores from the archive", async || {
        let state = other[0].status().await?["replication_state"].clone();
        ensure(state == "in archive recovery", || state.to_string())
    })
    .await;
    // This is not archived until PostgreSQL in the main cluster has stopped.
    main[0].execute("insert into first values (2)").await;
    main.patch_config(0, json!({"standby_cluster": restore})).await;
    leads_a_standby_cluster(&main).await;
    other.shows(0, "select count(*) from first", "2").await;

    other.patch_config(0, json!({"standby_cluster": null})).await;
    other.leads(0).await;
    other[0].execute("create table second as select 1 as id").await;
    other[0].execute("select pg_switch_wal()").await;
    main.shows(0, "select count(*) from second", "1").await;
    assert!(!main[0].log().contains("running pg_rewind"), "the former main cluster was rewound");
}

async fn leads_a_standby_cluster(cluster: &Cluster) {
    until(&format!("{} is a standby cluster", cluster.scope), async || {
        let member = cluster.member(0).await?;
        let leads = cluster.leader().await? == 0 && member["role"] == "standby_leader" && member["state"] == "running";
        ensure(leads, || member.to_string())
    })
    .await;
}
