//! Situations in which the watchdog must not reset a machine, and one in which it must stay armed.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::data_steps::script;
use super::shutdown::stuck_session;
use super::watchdog::{device, watched};
use crate::harness::wait::{ensure, holds};
use crate::harness::watchdog::Watchdog;
use crate::harness::{Node, Stage, until};

/// Longer than the watchdog's timeout, which is `ttl` minus 5 s.
const BEYOND_THE_TIMEOUT: Duration = Duration::from_secs(17);

async fn is_not_reset(watchdog: &Watchdog, span: Duration) {
    holds(span, "the machine keeps running", async || ensure(!watchdog.take_reset(), || "it was reset".to_owned()))
        .await;
}

async fn becomes_a_standby_without_a_reset(node: &Node, watchdog: &Watchdog) {
    until("the leader is demoted", async || {
        assert!(!watchdog.take_reset(), "the machine was reset");
        ensure(node.value("select pg_is_in_recovery()").await? == "t", || "it is a primary".to_owned())
    })
    .await;
}

/// The watchdog expires before the lease. A leader that loses the store stops PostgreSQL before that, and disarms it.
pub async fn watchdog_in_an_outage_of_the_store(stage: &Stage) {
    let cluster = stage.cluster(1).prepared();
    let node = &cluster[0];
    let watchdog = Watchdog::attach(node);
    cluster.start().await;
    let writer = cluster.writer(0).await;
    let postmaster = node.postmaster();

    stage.store.freeze();
    is_not_reset(&watchdog, Duration::from_secs(7)).await;
    stage.store.thaw();
    cluster.dcs.delete("leader").await;
    cluster.leads(0).await;
    assert_eq!(node.postmaster(), postmaster, "a short outage or a deleted key has stopped PostgreSQL");

    stage.store.freeze();
    becomes_a_standby_without_a_reset(node, &watchdog).await;
    is_not_reset(&watchdog, Duration::from_secs(7)).await;
    stage.store.thaw();
    cluster.leads(0).await;
    writer.progresses().await;
    cluster.nothing_lost(writer, 0).await;
}

/// In failsafe mode, the members' promises keep the leader running and its watchdog alive, even with half of `ttl` as the
/// timeout. When a member is lost, too, the leader stops in time.
pub async fn watchdog_in_failsafe_mode(stage: &Stage) {
    let half = json!({"watchdog": {"safety_margin": -1}});
    let cluster = stage.cluster(2).dcs(json!({"failsafe_mode": true})).with(half).prepared();
    let watchdog = Watchdog::attach(&cluster[0]);
    cluster.start().await;
    until("the failsafe key names both nodes", async || {
        let members = cluster.dcs.json("failsafe").await?;
        ensure(members.get("pg2").is_some(), || members.to_string())
    })
    .await;
    let postmaster = cluster[0].postmaster();

    stage.store.freeze();
    is_not_reset(&watchdog, Duration::from_secs(22)).await;
    cluster[0].is_primary().await.unwrap();
    assert_eq!(cluster[0].postmaster(), postmaster);

    cluster[1].signal(Signal::SIGSTOP);
    becomes_a_standby_without_a_reset(&cluster[0], &watchdog).await;
    is_not_reset(&watchdog, Duration::from_secs(4)).await;
}

/// The watchdog is armed before `pre_promote` runs. It is disarmed if the script fails, and if the store is lost while the
/// script hangs.
pub async fn watchdog_after_failed_promotions(stage: &Stage) {
    let hook = script(stage, "hook.sh", "test -e hang || exit 1\ntouch hangs\nwhile test -e hang; do sleep 0.1; done");
    let cluster = stage.cluster(2).node(1, json!({"postgresql": {"pre_promote": hook}})).prepared();
    let node = &cluster[1];
    let watchdog = Watchdog::attach(node);
    cluster.start().await;

    cluster[0].stop().await;
    node.logs("backoff: skip leader race", 1).await;
    std::fs::write(node.dir.join("hang"), "").unwrap();
    until("the next attempt hangs", async || {
        assert!(!watchdog.take_reset(), "the machine was reset after the script had failed");
        ensure(node.dir.join("hangs").exists(), || "it has not begun".to_owned())
    })
    .await;

    stage.store.freeze();
    is_not_reset(&watchdog, BEYOND_THE_TIMEOUT).await;
    node.logs("cancelling: promote", 1).await;
    assert!(node.is_primary().await.is_err(), "it was promoted without the store");

    node.reconfigure(&json!({"postgresql": {"pre_promote": null}}));
    node.signal(Signal::SIGHUP);
    stage.store.thaw();
    cluster.leads(1).await;
}

/// A session that outlasts `primary_stop_timeout` could still commit, so the watchdog stays armed until it has ended.
pub async fn watchdog_during_a_slow_stop(stage: &Stage) {
    let dcs = json!({"synchronous_mode": true, "primary_stop_timeout": 1});
    let cluster = stage.cluster(1).dcs(dcs).with(watched(stage, "pg1")).started().await;
    let node = &cluster[0];
    let _stuck = stuck_session(node).await;

    node.signal(Signal::SIGTERM);
    until("the watchdog is disarmed", async || {
        let written = std::fs::read_to_string(device(stage, "pg1")).unwrap();
        ensure(written.contains('V'), || written)
    })
    .await;
    let left = labrun_agent::supervise::processes_in(&node.data());
    assert!(left.is_empty(), "the watchdog was disarmed before the end of {left:?}");
    assert!(node.log().contains("did not stop in time"), "{}", node.log());
}

/// The leader of a standby cluster accepts no writes, so it does not arm its watchdog, not even in the bootstrap.
pub async fn watchdog_of_a_standby_leader(stage: &Stage) {
    let main = stage.cluster(1).started().await;
    let source = json!({"standby_cluster": {"host": main[0].address.to_string(), "port": 5432}});
    let standby = stage.cluster(1).named("standby", "sb").dcs(source).with(watched(stage, "sb1")).prepared();
    standby[0].start();
    standby[0].answers("/standby-leader", 200).await;
    standby.shows(0, "select status from pg_stat_wal_receiver", "streaming").await;
    assert_eq!(std::fs::read_to_string(device(stage, "sb1")).unwrap(), "");
}
