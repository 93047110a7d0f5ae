//! Nodes that start again after a crash, with the data that it has left.

use nix::sys::signal::{Signal, kill};
use serde_json::json;

use crate::harness::wait::ensure;
use crate::harness::{Node, Stage, until};

const TABLE: &str = "create table ledger as select generate_series(1, 50) as n";

/// A leader that was killed with WAL that was not replicated is rewound when it returns.
pub async fn rewind_after_a_crash(stage: &Stage) {
    crash_with_unreplicated_wal(stage, "..", "rewound to the timeline of").await;
}

/// A new copy is made if a socket in the data directory prevents pg_rewind.
pub async fn new_copy_if_rewind_fails(stage: &Stage) {
    crash_with_unreplicated_wal(stage, ".", "making a new copy").await;
}

async fn crash_with_unreplicated_wal(stage: &Stage, socket_directory: &str, sign: &str) {
    let parameters = json!({"unix_socket_directories": socket_directory});
    let yaml = json!({"postgresql": {"parameters": parameters, "basebackup": ["no-sync"]}});
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).with(yaml).started().await;
    cluster.synchronous(0, &[1]).await;
    cluster[0].execute(TABLE).await;
    // The standby's WAL receiver is stopped, and the commit does not wait for it.
    let receiver = cluster[1].receiver().unwrap();
    kill(receiver, Signal::SIGSTOP).unwrap();
    cluster[0].execute("set synchronous_commit = local; insert into ledger select generate_series(51, 1050)").await;
    cluster.lose_leader(0).await;
    // Otherwise it would still read the WAL that waits in its socket.
    kill(receiver, Signal::SIGTERM).unwrap();
    kill(receiver, Signal::SIGCONT).unwrap();
    cluster.leads(1).await;
    cluster[1].execute("insert into ledger values (5000)").await;
    assert_eq!(cluster[1].value("select count(*) from ledger where n <= 50").await.unwrap(), "50");

    cluster[0].start();
    cluster.streams(0).await;
    cluster.synchronous(1, &[0]).await;
    assert!(cluster[0].log().contains(sign), "`{sign}` is not in the log");
    let rows = "select count(*) || ' ' || sum(n) from ledger";
    cluster.shows(0, rows, &cluster[1].value(rows).await.unwrap()).await;
    // No setting allows the removal of data that pg_rewind has not repaired.
    assert_eq!(
        cluster[0].dir.join("data.diverged/PG_VERSION").exists(),
        cluster[0].log().contains("making a new copy")
    );
}

/// A node that is killed during its bootstrap, after it, or while it copies the data starts again.
pub async fn killed_during_bootstrap_and_copy(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).prepared();
    let restart = |node: &Node| {
        node.kill();
        node.start();
    };
    cluster[0].start();
    gets_data(&cluster[0]).await;
    restart(&cluster[0]);
    until("it runs", async || {
        let member = cluster.member(0).await?;
        ensure(member["state"] == "running", || member.to_string())
    })
    .await;
    restart(&cluster[0]);
    cluster.leads(0).await;
    cluster[1].start();
    gets_data(&cluster[1]).await;
    restart(&cluster[1]);
    cluster.ready().await;
    cluster.synchronous(0, &[1]).await;
}

/// Waits for the first files of a data directory. (The member key also reports what is being created, but too late on a
/// fast machine.)
async fn gets_data(node: &Node) {
    until("its data directory is being created", async || {
        let files = std::fs::read_dir(node.data()).map_err(|error| error.to_string())?;
        ensure(files.count() > 0, || "it is empty".to_owned())
    })
    .await;
}

/// A restarted standby has WAL on disk that it has not replayed yet. If it reported its position at that time, other
/// members could count it as a vote for a node that has less WAL.
pub async fn no_position_before_own_wal_is_read(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let (primary, standby) = (&cluster[0], &cluster[1]);
    let reports = async |node: &Node, has_position: bool| {
        let status = node.status().await?;
        ensure(status["state"] == "running" && status.get("xlog").is_some() == has_position, || status.to_string())
    };
    assert_eq!((reports(primary, true).await, reports(standby, true).await), (Ok(()), Ok(())));

    standby.execute("alter system set recovery_min_apply_delay = '1h'").await;
    standby.execute("select pg_reload_conf()").await;
    primary.execute(TABLE).await;
    standby.signal_postmaster(Signal::SIGKILL);
    until("a standby that has not read all its WAL reports no position", async || reports(standby, false).await).await;
    assert_eq!(standby.value("select pg_last_wal_receive_lsn() is null").await.unwrap(), "t");

    standby.execute("alter system reset recovery_min_apply_delay").await;
    standby.execute("select pg_reload_conf()").await;
    until("it has read everything", async || reports(standby, true).await).await;
    assert_eq!(standby.value("select count(*) from ledger").await.unwrap(), "50");
    primary.stop().await;
}
