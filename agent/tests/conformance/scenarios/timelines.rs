//! Elections with `check_timeline`.

use nix::sys::signal::Signal;
use serde_json::json;

use crate::harness::Stage;

/// A standby with the most WAL, but on an abandoned timeline, neither leads nor keeps the others from leading.
pub async fn diverged_standby_is_ahead(stage: &Stage) {
    let dcs = json!({"check_timeline": true, "maximum_lag_on_failover": 1 << 30});
    let cluster = stage.cluster(3).dcs(dcs).started().await;
    cluster.caught_up(1, 0).await;
    cluster[1].stop().await;
    cluster[0].execute("create table lost as select generate_series(1, 50000) as n").await;
    cluster.caught_up(2, 0).await;
    cluster[2].stop().await;
    cluster.lose_leader(0).await;

    cluster[1].start();
    cluster.leads(1).await;
    cluster[1].execute("create table kept as select 1 as n").await;
    cluster[0].start();
    cluster.streams(0).await;
    cluster.caught_up(0, 1).await;

    // The election of pg1 waits until pg3 is back and reports its position.
    cluster[0].signal(Signal::SIGSTOP);
    cluster.lose_leader(1).await;
    cluster[2].start();
    cluster[2].logs("My timeline 1 is behind last known cluster timeline 2", 1).await;
    let position = cluster[0].value("select pg_last_wal_replay_lsn()").await.unwrap();
    cluster.shows(2, &format!("select pg_last_wal_replay_lsn() > '{position}'"), "t").await;

    cluster[0].signal(Signal::SIGCONT);
    cluster.leads(0).await;
    cluster.shows(2, "select count(*) from kept", "1").await;
}
