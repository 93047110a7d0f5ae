//! On etcd, a long `loop_wait` makes the lease shorter than `ttl`. The other scenarios have too short a `loop_wait` for that.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, machine, until};

/// Patroni's defaults, for a lease of 24 s.
fn default_times() -> Value {
    json!({"ttl": 30, "loop_wait": 10, "retry_timeout": 10})
}

/// For a lease of 12 s.
fn short_times() -> Value {
    json!({"ttl": 20, "loop_wait": 10, "retry_timeout": 5})
}

async fn has_lease(cluster: &Cluster, key: &str, seconds: i64) {
    until(&format!("the key {key} has a lease of {seconds} s"), async || {
        let granted = cluster.dcs.lease_of(key).await?;
        ensure(granted == seconds, || format!("{granted} s"))
    })
    .await;
}

/// The keys move to a lease of the new length, and clients notice nothing.
pub async fn lease_follows_ttl_and_loop_wait(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(default_times()).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    has_lease(&cluster, "leader", 24).await;

    for (times, seconds) in [(json!({"loop_wait": 2}), 30), (short_times(), 12), (default_times(), 24)] {
        cluster.patch_config(0, times).await;
        for key in ["leader", "members/pg1", "members/pg2"] {
            has_lease(&cluster, key, seconds).await;
        }
        writer.progresses().await;
    }

    assert_eq!(writer.sessions_on(0), 1, "a client was disconnected");
    cluster.nothing_lost(writer, 0).await;
}

/// The watchdog must expire `safety_margin` before the lease. Here the standby's device appears while its agent runs.
pub async fn node_with_a_watchdog_keeps_the_whole_lease(stage: &Stage) {
    let device = stage.folder("devices").join("watchdog");
    let watchdog = json!({"watchdog": {"mode": "automatic", "driver": "testing", "device": device}});
    let cluster = stage.cluster(2).dcs(default_times()).node(1, watchdog).started().await;
    has_lease(&cluster, "members/pg2", 24).await;

    std::fs::write(&device, "").unwrap();
    if let Some(user) = machine::unprivileged_user() {
        nix::unistd::chown(&device, Some(user.uid), Some(user.gid)).unwrap();
    }
    has_lease(&cluster, "members/pg2", 30).await;
    assert_eq!(cluster.dcs.lease_of("leader").await, Ok(24));

    cluster[0].stop().await;
    cluster.leads(1).await;
    assert_eq!(cluster.dcs.lease_of("leader").await, Ok(30));
    let written = std::fs::read_to_string(&device).unwrap();
    assert!(written.starts_with("Ctimeout=25\n"), "{written:?}");
}

/// The guard follows the lease, and not `ttl`. The cluster is asynchronous, so that a second primary could acknowledge writes.
pub async fn frozen_agent_with_a_short_lease(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(short_times()).started().await;
    has_lease(&cluster, "leader", 12).await;
    let writer = cluster.writer(0).await;

    cluster[0].signal(Signal::SIGSTOP);
    cluster.leads(1).await;
    writer.progresses().await;
    cluster[0].signal(Signal::SIGCONT);
    cluster.streams(0).await;

    assert_eq!(writer.finish().overlaps(), [], "two nodes accepted writes at the same time");
}

/// A store that hangs is noticed later than one that is down. The members must still be asked in time.
pub async fn failsafe_mode_with_a_short_lease(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(short_times()).dcs(json!({"failsafe_mode": true})).started().await;
    until("the leader knows that the failsafe key has both members", async || {
        let answer = cluster[0].get("/failsafe").await?;
        // Patroni answers with an error page until it has the key.
        ensure(answer.status == 200, || answer.status.to_string())?;
        let key = answer.json();
        ensure(key.as_object().is_some_and(|names| names.len() == 2), || key.to_string())
    })
    .await;
    let writer = cluster.writer(0).await;

    stage.store.freeze();
    holds(Duration::from_secs(26), "the leader accepts writes beyond ttl", async || cluster[0].is_primary().await)
        .await;
    stage.store.thaw();

    assert_eq!(cluster.ready().await, 0);
    writer.progresses().await;
    assert_eq!(writer.sessions_on(0), 1, "a client was disconnected");
    cluster.nothing_lost(writer, 0).await;
}

/// The hang timeout is three quarters of `ttl` (15 s), and not of the lease (9 s).
pub async fn stalled_postgres_with_a_short_lease(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(short_times()).started().await;
    let postmaster = cluster[0].postmaster();

    cluster[0].signal_postgres(Signal::SIGSTOP);
    tokio::time::sleep(Duration::from_secs(12)).await;
    cluster[0].signal_postgres(Signal::SIGCONT);

    assert_eq!(cluster.ready().await, 0);
    assert_eq!(cluster[0].postmaster(), postmaster, "PostgreSQL was restarted");
}
