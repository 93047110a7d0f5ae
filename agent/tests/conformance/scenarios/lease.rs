//! The guarantees of the lease, with killed and hung agents, paused nodes and a hung PostgreSQL. Here labrun-agent
//! intentionally differs from Patroni. What Patroni cannot guarantee without a watchdog is only tested with
//! labrun-agent.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Program, Stage, process, until, writer};

/// SIGSTOP only to the leader's agent, in asynchronous mode: another node takes over, and the old leader no longer
/// acknowledges writes by then. (With Patroni, PostgreSQL keeps acknowledging writes that are then lost.)
pub async fn frozen_agent(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let writer = cluster.writer(0).await;
    cluster[0].signal(Signal::SIGSTOP);
    cluster.leads(1).await;
    writer.progresses().await;
    cluster[0].signal(Signal::SIGCONT);
    cluster.streams(0).await;
    one_writer_at_a_time(&cluster, writer);
}

/// SIGKILL only to the leader's agent, with the same result. (With Patroni there are two primaries until the agent is
/// restarted.)
pub async fn killed_agent(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let writer = cluster.writer(0).await;
    cluster[0].kill_agent();
    cluster.leads(1).await;
    writer.progresses().await;
    cluster[0].start();
    cluster.streams(0).await;
    one_writer_at_a_time(&cluster, writer);
}

/// SIGKILL to the leader's agent, which is restarted immediately: the new agent takes over the running PostgreSQL and
/// keeps it running after the previous agent's lease would have expired.
pub async fn agent_replaced_within_lease(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    let postmaster = cluster[0].postmaster();
    let sync_key = cluster.dcs.get("sync").await.expect("synchronous mode is on").changes;
    cluster[0].kill_agent();
    cluster[0].start();
    holds(Duration::from_secs(24), "PostgreSQL accepts writes", async || cluster[0].is_primary().await).await;
    if cluster[0].program() == Program::Labrun {
        let now = cluster.dcs.get("sync").await.expect("synchronous mode is on").changes;
        assert_eq!(now, sync_key + 1, "a pending change by the previous agent is rejected");
    }
    cluster.leads(0).await;
    assert_eq!(cluster[0].postmaster(), postmaster, "PostgreSQL was restarted");
    assert_eq!(writer.sessions_on(0), 1, "a client was disconnected");
    cluster[0].stop().await;
    cluster.leads(1).await;
    cluster.nothing_lost(writer, 1).await;
}

/// SIGKILL to the leader's agent while the store is unavailable, without a restart: PostgreSQL accepts writes while the
/// lease may be valid, and stops before it expires. (With Patroni it accepts writes forever.)
pub async fn killed_agent_without_store(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let writer = cluster.writer(0).await;
    stage.store.stop();
    cluster[0].kill_agent();
    holds(Duration::from_secs(9), "PostgreSQL accepts writes", async || cluster[0].is_primary().await).await;
    if cluster[0].program() == Program::Labrun {
        until("all processes of the node have ended", async || {
            let left = labrun_agent::supervise::processes_in(&cluster[0].dir);
            ensure(left.is_empty(), || format!("{left:?}"))
        })
        .await;
    }
    stage.store.start().await;
    cluster[0].start();
    let leader = cluster.ready().await;
    writer.progresses().await;
    cluster.nothing_lost(writer, leader).await;
}

/// These clusters are asynchronous, so that a second primary could acknowledge writes. The guard's immediate shutdown can
/// therefore lose the last commits, as a crash would.
fn one_writer_at_a_time(cluster: &Cluster, writer: writer::Writer) {
    if cluster[0].program() == Program::Labrun {
        assert_eq!(writer.finish().overlaps(), [], "two nodes accepted writes at the same time");
    }
}

/// All processes on the leader's node are suspended and later resumed, in synchronous mode. The resumed leader
/// acknowledges no writes that the new leader lacks, and then follows it.
pub async fn paused_node(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    process::signal_all(&cluster[0].dir, Signal::SIGSTOP);
    cluster.leads(1).await;
    writer.progresses().await;
    process::signal_all(&cluster[0].dir, Signal::SIGCONT);
    cluster.streams(0).await;
    cluster.synchronous(1, &[0]).await;
    cluster.nothing_lost(writer, 1).await;
}

/// SIGSTOP to all PostgreSQL processes of the leader: its agent notices that PostgreSQL does not answer and releases
/// the lease. Meanwhile the REST API answers. (With Patroni there is no failover, however long PostgreSQL hangs.)
pub async fn hung_postgres(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    cluster[0].signal_postgres(Signal::SIGSTOP);
    if cluster[0].program() == Program::Labrun {
        assert_eq!(
            cluster[0].code("/health").await.map(|_| ()),
            Ok(()),
            "the REST API answers from the last known state"
        );
        cluster.leads(1).await;
        writer.progresses().await;
    } else {
        until("the agent reports that PostgreSQL hangs", async || {
            let code = cluster[0].code("/liveness").await?;
            ensure(code == 503, || code.to_string())
        })
        .await;
    }
    cluster[0].signal_postgres(Signal::SIGCONT);
    let leader = cluster.ready().await;
    cluster.nothing_lost(writer, leader).await;
}
