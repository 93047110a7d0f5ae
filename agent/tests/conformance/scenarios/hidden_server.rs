//! A PostgreSQL with another group than its agent. Linux then does not show the agent where its processes work.

use std::time::Duration;

use labrun_agent::supervise::processes_in;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;

use crate::harness::wait::{LIMIT, ensure, holds};
use crate::harness::{Cluster, Stage, network, sql, until};

/// The leader's agent has ended in a pause, and its next one gets the user's own group.
async fn without_agent(stage: &Stage) -> Cluster {
    let mut cluster = stage.cluster(2).dcs(json!({"synchronous_mode": false})).prepared();
    cluster.nodes[0].group = Some(network::group(0));
    cluster.start().await;
    cluster.edit_config(json!({"pause": true})).await;
    for index in 0..2 {
        until("the agent is paused", async || ensure(cluster.member(index).await?["pause"] == true, String::new)).await;
    }
    cluster[0].signal(Signal::SIGTERM);
    cluster[0].ended().await;
    cluster.nodes[0].group = None;
    cluster
}

/// It is adopted, and the guard ends all of its processes even if they hang.
pub async fn server_of_another_group(stage: &Stage) {
    let cluster = without_agent(stage).await;
    let (node, postmaster, writer) = (&cluster[0], cluster[0].postmaster(), cluster.writer(0).await);
    let before = node.log().matches("the leader with the lock").count();
    node.start();
    node.answers("/primary", 200).await;
    cluster.edit_config(json!({"pause": false})).await;
    node.logs("the leader with the lock", before + 1).await;
    assert_eq!((cluster.ready().await, node.postmaster()), (0, postmaster));
    node.signal(Signal::SIGSTOP);
    node.signal_postgres(Signal::SIGSTOP);
    cluster.leads(1).await;
    assert_eq!(processes_in(&node.data()), []);
    node.signal(Signal::SIGCONT);
    assert_eq!(cluster.ready().await, 1);
    assert_eq!(writer.finish().overlaps(), []);
}

/// Without its shared memory, nothing shows whether it is the server of this directory.
pub async fn server_that_cannot_be_identified(stage: &Stage) {
    let cluster = without_agent(stage).await;
    let (node, file) = (&cluster[0], cluster[0].data().join("postmaster.pid"));
    let original = std::fs::read_to_string(&file).unwrap();
    let changed = original.replace(original.lines().nth(6).unwrap(), "");
    std::fs::write(&file, &changed).unwrap();
    node.start();
    assert_eq!(node.ended().await.code(), Some(1));
    assert!(node.log().contains("agent::unknown_server"));
    assert_eq!(std::fs::read_to_string(&file).unwrap(), changed);
    node.is_primary().await.unwrap();
}

/// Its postmaster crashes and leaves a session behind, which could still commit.
pub async fn hidden_session_outlives_its_postmaster(stage: &Stage) {
    let cluster = without_agent(stage).await;
    let node = &cluster[0];
    node.start();
    node.answers("/primary", 200).await;
    cluster.edit_config(json!({"pause": false, "primary_start_timeout": 0})).await;
    until("the pause has ended", async || ensure(cluster.member(0).await?["pause"].is_null(), String::new)).await;
    let session = sql::connect(node.address, sql::PORT, LIMIT).await.unwrap();
    let backend = Pid::from_raw(session.query_one("select pg_backend_pid()", &[]).await.unwrap().get(0));
    kill(backend, Signal::SIGSTOP).unwrap();
    node.signal_postmaster(Signal::SIGKILL);
    node.logs("still uses its shared memory", 1).await;
    let keeps_lease = async || ensure(cluster.leader().await == Ok(0), || "the lease was released".to_owned());
    holds(Duration::from_secs(3), "pg1 keeps the lease", keeps_lease).await;
    kill(backend, Signal::SIGKILL).unwrap();
    cluster.leads(1).await;
    cluster.ready().await;
}
