//! Two nodes with one name, and nodes that come back under their own.

use std::process::Command;
use std::time::Duration;

use labrun_agent::exit;
use nix::sys::signal::Signal;
use serde_json::json;

use crate::harness::cast::released_agent;
use crate::harness::wait::{ensure, within};
use crate::harness::{Cluster, Node, Stage, until};

const WAITS: &str = "another node may be named 'pg1'";
const MAY_LACK_WAL: &str = "the node that had this name may have more WAL";
const RECORD: &str = ".data.labrun-sessions";

/// A twin leaves the keys to a leader whose agent is stalled, and exits when that answers: with a standby's data, with
/// none, and with a copy of the leader's files and its addresses.
pub async fn twin_of_a_stalled_leader(stage: &Stage) {
    let cluster = with_a_stopped_twin(stage).await;
    let (leader, twin) = (&cluster[0], &cluster[1]);
    let (postmaster, writer) = (leader.postmaster(), cluster.writer(0).await);
    twin_stands_back(&cluster).await;
    std::fs::remove_dir_all(twin.data()).unwrap();
    twin_stands_back(&cluster).await;

    leader.signal_postgres(Signal::SIGSTOP);
    let copied = Command::new("cp").arg("-a").args([leader.data(), leader.dir.join(RECORD)]).arg(&twin.dir).status();
    leader.signal_postgres(Signal::SIGCONT);
    assert!(copied.unwrap().success());
    // On one machine, it would name a running server.
    std::fs::remove_file(twin.data().join("postmaster.pid")).unwrap();
    twin.reconfigure(&json!({
        "restapi": {"connect_address": leader.rest_address().to_string()},
        "postgresql": {"connect_address": format!("{}:5432", leader.address)},
    }));
    twin_stands_back(&cluster).await;
    assert_eq!(leader.postmaster(), postmaster);
    cluster.nothing_lost(writer, 0).await;
}

async fn with_a_stopped_twin(stage: &Stage) -> Cluster {
    let cluster = stage.cluster(2).dcs(json!({"ttl": 40})).started().await;
    cluster[1].stop().await;
    cluster[1].reconfigure(&json!({"name": "pg1"}));
    cluster
}

pub async fn owner(cluster: &Cluster, key: &str) -> i64 {
    until(&format!("{key} exists"), async || cluster.dcs.get(key).await).await.session
}

async fn twin_stands_back(cluster: &Cluster) {
    let (twin, session) = (&cluster[1], owner(cluster, "leader").await);
    let before = twin.log().matches(WAITS).count();
    cluster[0].signal(Signal::SIGSTOP);
    twin.start();
    until("the twin waits", async || {
        assert_eq!(owner(cluster, "leader").await, session, "the twin has taken the leader key");
        ensure(twin.log().matches(WAITS).count() > before, || "its log does not say so".into())
    })
    .await;
    assert_eq!(owner(cluster, "members/pg1").await, session);
    cluster[0].signal(Signal::SIGCONT);
    assert_eq!(twin.ended().await.code(), Some(exit::ALREADY_RUNNING.into()));
    assert_eq!((owner(cluster, "leader").await, twin.postmaster()), (session, None));
}

/// A twin with false evidence takes the key, as other programs do without any. The leader does not take it back.
pub async fn leader_key_taken_by_a_twin(stage: &Stage) {
    let cluster = with_a_stopped_twin(stage).await;
    let (leader, twin, session) = (&cluster[0], &cluster[1], owner(&cluster, "leader").await);
    if let Some(program) = released_agent() {
        twin.use_labrun(&stage.install(&program, "released-agent"));
    }
    // Unlike a copy, the file itself counts. An agent that writes none needs none.
    let _ = std::fs::rename(leader.dir.join(RECORD), twin.dir.join(RECORD));
    leader.signal(Signal::SIGSTOP);
    twin.start();
    until("the twin is promoted", async || twin.is_primary().await).await;
    let theirs = owner(&cluster, "leader").await;
    assert_ne!(theirs, session);
    leader.signal(Signal::SIGCONT);
    until("the leader stops PostgreSQL", async || {
        assert_eq!(owner(&cluster, "leader").await, theirs, "the key has changed hands again");
        ensure(leader.value("select 1").await.is_err(), || "it runs".into())
    })
    .await;
    leader.logs("a session that this agent did not open has the leader key", 1).await;
    assert_eq!(leader.ended().await.code(), Some(exit::ALREADY_RUNNING.into()));
    assert_eq!(owner(&cluster, "leader").await, theirs);
}

/// The leader and its synchronous standby are lost, and a node that lacks their commits starts under the standby's name.
pub async fn renamed_node_after_a_double_failure(stage: &Stage) {
    let cluster = with_a_renamed_node(stage).await;
    let (twin, writer) = (&cluster[2], cluster.writer(0).await);
    // The leader must not remove its standby from the sync key between the two kills.
    cluster[0].signal(Signal::SIGSTOP);
    cluster[1].kill();
    cluster.lose_leader(0).await;
    cluster.dcs.delete("members/pg2").await;
    // The second reason comes first if the leader has had the time to publish its standby's position.
    let refusals = || twin.log().matches(MAY_LACK_WAL).count() + twin.log().matches("the data is old").count();
    // The second agent must know it too.
    for _ in 0..2 {
        let before = refusals();
        twin.start();
        until("the twin does not compete", async || {
            assert!(cluster.dcs.get("leader").await.is_err(), "the twin leads");
            ensure(refusals() > before, || "its log does not say so".into())
        })
        .await;
        twin.stop().await;
    }
    cluster[1].start();
    cluster.leads(1).await;
    cluster.nothing_lost(writer, 1).await;
}

/// While a leader runs, a node can be given the name of a retired one, and later takes over.
pub async fn renamed_node_replaces_a_standby(stage: &Stage) {
    let cluster = with_a_renamed_node(stage).await;
    cluster[1].stop().await;
    cluster.synchronous(0, &[]).await;
    cluster[2].start();
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    cluster[2].kill_agent();
    cluster.lose_leader(0).await;
    cluster[2].start();
    until("the renamed node leads", async || cluster[2].is_primary().await).await;
    cluster.nothing_lost(writer, 2).await;
}

/// The third node is stopped, and has the name of the synchronous standby.
async fn with_a_renamed_node(stage: &Stage) -> Cluster {
    let cluster = stage.cluster(3).dcs(json!({"synchronous_mode": true})).started().await;
    cluster[2].stop().await;
    cluster[2].reconfigure(&json!({"name": "pg2"}));
    cluster.synchronous(0, &[1]).await;
    cluster
}

/// Each kind of evidence is enough alone: the running primary, the record of the sessions, and the address.
pub async fn leader_returns_with_evidence(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"ttl": 40})).started().await;
    let node = &cluster[0];
    let returns = async || {
        let former = owner(&cluster, "leader").await;
        node.start();
        until("it has taken its keys over", async || {
            let (leader, member) = (owner(&cluster, "leader").await, owner(&cluster, "members/pg1").await);
            ensure(leader != former && leader == member, || "the former session has one".into())?;
            node.is_primary().await
        })
        .await;
        let timeline = node.value("select left(pg_walfile_name(pg_current_wal_lsn()), 8)").await;
        assert_eq!(timeline.unwrap(), "00000001", "there was a leader race");
    };
    let postmaster = node.postmaster();
    node.kill_agent();
    forget_sessions(node);
    move_rest_api(node, 8009);
    returns().await;
    assert_eq!(node.postmaster(), postmaster);

    node.kill();
    move_rest_api(node, 8010);
    returns().await;

    node.kill();
    forget_sessions(node);
    returns().await;
}

/// A node that cannot show who it is leads again after its lease. In failsafe mode, a lone one needs a manual failover.
pub async fn leader_returns_without_evidence(stage: &Stage) {
    let cluster = stage.cluster(1).dcs(json!({"synchronous_mode": true})).started().await;
    let (node, writer) = (&cluster[0], cluster.writer(0).await);
    let returns = |port| {
        node.kill();
        forget_sessions(node);
        move_rest_api(node, port);
        node.start();
    };
    returns(8009);
    node.logs(WAITS, 1).await;
    node.logs("its volume is the parent of the data directory", 1).await;
    within(Duration::from_secs(120), "it leads again", async || node.is_primary().await).await;
    cluster.edit_config(json!({"failsafe_mode": true})).await;
    until("the failsafe key exists", async || cluster.dcs.json("failsafe").await).await;
    returns(8008);
    node.logs("may lead in failsafe mode", 1).await;
    cluster.dcs.put("failover", r#"{"member":"pg1"}"#).await;
    cluster.leads(0).await;
    cluster.nothing_lost(writer, 0).await;
}

/// As after a reboot.
pub fn forget_sessions(node: &Node) {
    std::fs::remove_file(node.dir.join(RECORD)).unwrap();
}

fn move_rest_api(node: &Node, port: u16) {
    let address = format!("{}:{port}", node.address);
    node.reconfigure(&json!({"restapi": {"listen": address, "connect_address": address}}));
}
