//! The store loses keys: it is created again or restored from a backup, or single keys are deleted or overwritten.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use crate::harness::network::{self, Network};
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, until};

fn data(stage: &Stage) -> PathBuf {
    stage.path().join("store/data")
}

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
}

/// Starts the stopped store without data, or with that of a backup.
async fn replace_store(stage: &Stage, backup: Option<&Path>) {
    std::fs::remove_dir_all(data(stage)).unwrap();
    backup.into_iter().for_each(|backup| copy(backup, &data(stage)));
    stage.store.start().await;
}

/// Copies the files of the suspended store.
fn back_up(stage: &Stage) -> PathBuf {
    let backup = stage.path().join("backup");
    stage.store.freeze();
    copy(&data(stage), &backup);
    stage.store.thaw();
    backup
}

/// Changes settings whose loss does harm, and waits until they are in force. Returns the whole configuration.
async fn configure(cluster: &Cluster) -> Value {
    let parameters = json!({"parameters": {"work_mem": "7MB"}});
    let slots = json!({"keep": {"type": "physical"}});
    cluster.edit_config(json!({"synchronous_mode": true, "postgresql": parameters, "slots": slots})).await;
    let config = cluster.dcs.json("config").await.unwrap();
    is_whole(cluster, &config).await;
    config
}

/// Waits until the cluster of two nodes runs with this configuration. Returns its leader.
async fn is_whole(cluster: &Cluster, config: &Value) -> usize {
    until("the store has the configuration", async || {
        let stored = cluster.dcs.json("config").await?;
        ensure(stored == *config, || stored.to_string())
    })
    .await;
    let leader = until("the leader has a synchronous standby", async || {
        let (leader, sync) = (cluster.leader().await?, cluster.dcs.json("sync").await?);
        ensure(sync["leader"] == *cluster[leader].name && sync["sync_standby"].is_string(), || sync.to_string())?;
        cluster[leader].is_primary().await?;
        cluster.is_ready_without(&[]).await
    })
    .await;
    for node in [0, 1] {
        cluster.shows(node, "show work_mem", "7MB").await;
    }
    cluster.shows(leader, "select count(*) from pg_replication_slots where slot_name = 'keep'", "1").await;
    leader
}

/// Running agents fill a new store, whether the leader has been demoted in the meantime or not.
pub async fn store_created_again(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let config = configure(&cluster).await;
    let identifier = cluster.dcs.get("initialize").await.unwrap().data;
    let writer = cluster.writer(0).await;
    stage.store.stop();
    replace_store(stage, None).await;
    let leader = is_whole(&cluster, &config).await;
    stage.store.stop();
    cluster.shows(leader, "select pg_is_in_recovery()", "t").await;
    replace_store(stage, None).await;
    let leader = is_whole(&cluster, &config).await;
    assert_eq!(cluster.dcs.get("initialize").await.unwrap().data, identifier);
    writer.progresses().await;
    cluster.nothing_lost(writer, leader).await;
}

/// Agents that start with an empty store take the configuration from their data directories. The standby's PostgreSQL is
/// still running, and its agent comes first.
pub async fn agents_start_with_an_empty_store(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let config = configure(&cluster).await;
    cluster[0].execute("create table kept as select 7 as id").await;
    stage.store.stop();
    cluster[1].kill_agent();
    cluster[0].kill();
    replace_store(stage, None).await;
    cluster[1].start();
    cluster[1].logs("waiting until the former leader's lease has ended", 1).await;
    cluster[0].start();
    let leader = is_whole(&cluster, &config).await;
    assert_eq!(cluster[leader].value("select id from kept").await.unwrap(), "7");
}

/// A member key from before names an address at which something accepts connections, such as a container's port
/// forwarder, but no agent answers. That is not another node with the same name.
pub async fn stale_member_key_with_an_open_port(stage: &Stage) {
    let cluster = stage.cluster(2).prepared();
    cluster[0].start();
    cluster.leads(0).await;
    let forwarder = std::net::TcpListener::bind((stage.next_address(), 0)).unwrap();
    let member = json!({"api_url": format!("http://{}/patroni", forwarder.local_addr().unwrap())});
    cluster.dcs.put("members/pg2", &member.to_string()).await;
    cluster[1].start();
    cluster.ready().await;
}

/// The leader repairs each key without an interruption, and goes on managing its standbys.
pub async fn keys_overwritten_or_deleted(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"failsafe_mode": true})).started().await;
    let config = configure(&cluster).await;
    let postmaster = cluster[0].postmaster();
    for key in ["config", "sync", "status", "failsafe", "initialize", "members/pg2", "leader"] {
        let is_repaired = async || {
            let data = cluster.dcs.get(key).await?.data;
            ensure(data != "x", || "it has garbage".into())
        };
        cluster.dcs.put(key, "x").await;
        until(&format!("the garbage in {key} is replaced"), is_repaired).await;
        is_whole(&cluster, &config).await;
        cluster.dcs.delete(key).await;
        until(&format!("{key} is written again"), is_repaired).await;
        is_whole(&cluster, &config).await;
    }
    assert_eq!((cluster.leader().await, cluster[0].postmaster()), (Ok(0), postmaster));
    cluster.dcs.put("config", "{}").await;
    cluster[1].stop().await;
    cluster.shows(0, "show synchronous_standby_names", "").await;
    assert_eq!(cluster.dcs.json("config").await, Ok(config));
}

/// The sync key is lost together with the leader and its synchronous standby. The third node lacks a commit, and waits.
pub async fn sync_key_lost_with_the_leader(stage: &Stage) {
    let plan = stage.cluster(3).dcs(json!({"synchronous_mode": true}));
    let cluster = plan.node(2, json!({"tags": {"nosync": true}})).started().await;
    cluster.synchronous(0, &[1]).await;
    let receiver = cluster[2].receiver().unwrap();
    nix::sys::signal::kill(receiver, Signal::SIGSTOP).unwrap();
    cluster[0].execute("create table kept as select 7 as id").await;
    cluster[0].kill();
    cluster[1].kill();
    cluster.dcs.put("sync", "x").await;
    for key in ["members/pg1", "members/pg2", "leader"] {
        cluster.dcs.delete(key).await;
    }
    cluster[2].logs("no member is known to have all acknowledged commits", 1).await;
    cluster[1].start();
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select id from kept").await.unwrap(), "7");
}

/// The leader was bound to its successor by versions that the restored store has never had.
pub async fn store_restored_with_early_takeover(stage: &Stage) {
    let cluster =
        stage.cluster(2).dcs(json!({"ttl": 40, "synchronous_mode": true, "takeover_after": 3})).started().await;
    cluster.synchronous(0, &[1]).await;
    let backup = back_up(stage);
    let sync = cluster.dcs.get("sync").await.unwrap();
    for _ in 0..200 {
        cluster.dcs.put("sync", &sync.data).await;
    }
    let config = configure(&cluster).await;
    until("the leader has a successor", async || {
        let status = cluster[0].status().await?;
        ensure(status["successor"] == "pg2", || status.to_string())
    })
    .await;
    stage.store.stop();
    cluster[1].kill();
    cluster.shows(0, "select pg_is_in_recovery()", "t").await;
    replace_store(stage, Some(&backup)).await;
    cluster.leads(0).await;
    let writes = cluster.dcs.get("sync").await.unwrap().changes - sync.changes;
    assert!(writes < 20, "the sync key was written {writes} times");
    assert_eq!(cluster.dcs.json("config").await, Ok(config));
}

/// The backup names the former leader, which must not become a primary beside the current one.
pub async fn store_restored_after_a_switchover(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let backup = back_up(stage);
    let config = configure(&cluster).await;
    cluster.dcs.put("failover", r#"{"leader":"pg1"}"#).await;
    cluster.leads(1).await;
    is_whole(&cluster, &config).await;
    let writer = cluster.writer(1).await;
    stage.store.stop();
    replace_store(stage, Some(&backup)).await;
    cluster[0].logs("deleting a leader key that this node no longer holds", 1).await;
    let leader = is_whole(&cluster, &config).await;
    writer.progresses().await;
    cluster.nothing_lost(writer, leader).await;
}

/// The leader is alone in the failsafe key of the new store, and goes on without it. The standby was cut off meanwhile, and
/// takes the lower versions for a backup.
pub async fn store_created_again_unseen(stage: &Stage) {
    leader_goes_on_alone(stage, true).await;
}

/// The same if the leader had removed the standby before, and never sees the new store.
pub async fn store_created_again_unseen_by_both(stage: &Stage) {
    leader_goes_on_alone(stage, false).await;
}

async fn leader_goes_on_alone(stage: &Stage, fills_new_store: bool) {
    let network = Network::new().unwrap();
    let cluster = stage.cluster(2).dcs(json!({"failsafe_mode": true})).with_network(Some(&network)).started().await;
    let (leader, standby, store) = (cluster[0].party(), cluster[1].party(), stage.store.party());
    let names = async |count: usize| {
        let is_written = async || {
            let key = cluster.dcs.json("failsafe").await?;
            ensure(key.as_object().is_some_and(|members| members.len() == count), || key.to_string())
        };
        until("the leader has written the failsafe key", is_written).await;
    };
    names(2).await;
    // Versions that the new store does not reach.
    let config = cluster.dcs.get("config").await.unwrap().data;
    for _ in 0..200 {
        cluster.dcs.put("config", &config).await;
    }
    let writer = cluster.writer(0).await;
    cluster.edit_config(json!({"postgresql": {"parameters": {"work_mem": "7MB"}}})).await;
    cluster.shows(1, "show work_mem", "7MB").await;
    let mut cuts = network::between(&[standby], &[store]);
    network.cut(&cuts);
    if !fills_new_store {
        names(1).await;
        holds(Duration::from_secs(3), "the leader reads its key", async || cluster[0].is_primary().await).await;
        cuts.extend(network::between(&[leader], &[store]));
        network.cut(&cuts);
    }
    stage.store.stop();
    replace_store(stage, None).await;
    if fills_new_store {
        names(1).await;
        holds(Duration::from_secs(3), "the leader reads its key", async || cluster[0].is_primary().await).await;
    }
    network.cut(&network::between(&[leader], &[store, standby]));
    cluster[1].logs("waiting until the former leader's lease has ended", 1).await;
    let is_standby = async || ensure(cluster[1].is_primary().await.is_err(), || "pg2 is a primary".to_owned());
    holds(Duration::from_secs(30), "pg2 stays a standby", is_standby).await;
    let reasons = ["the failsafe key does not name this node", "pg1 does not answer, and may have led meanwhile"];
    assert!(reasons.iter().any(|reason| cluster[1].log().contains(reason)));
    writer.progresses().await;
    network.cut(&[]);
    assert_eq!(cluster.ready().await, 0);
    cluster.nothing_lost(writer, 0).await;
}

/// No agent sees the keys go back. They name a leader that has been a standby since, and lacks a commit.
pub async fn store_restored_while_the_agents_are_stopped(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let backup = back_up(stage);
    super::waits::switch_over(&cluster, 0, 1).await;
    cluster.synchronous(1, &[0]).await;
    cluster[0].stop().await;
    cluster[1].execute("create table later as select 1").await;
    cluster[1].stop().await;

    stage.store.stop();
    replace_store(stage, Some(&backup)).await;
    cluster.nodes.iter().for_each(|node| node.start());
    let leader = cluster.ready().await;
    assert_eq!(cluster[leader].value("select count(*) from later").await.as_deref(), Ok("1"));
}

/// The leader goes on in failsafe mode, and the restored store calls it a replica. Its standby keeps its promise all the same.
pub async fn store_restored_behind_a_failsafe_leader(stage: &Stage) {
    let network = Network::new().unwrap();
    let dcs = json!({"failsafe_mode": true, "ttl": 60});
    let cluster = stage.cluster(2).dcs(dcs).with_network(Some(&network)).started().await;
    let backup = back_up(stage);

    // With a shorter ttl, the member keys in the backup outlast the wait for the forgotten lease.
    let session = async |name: &str| Ok::<_, String>(cluster.dcs.get(&format!("members/{name}")).await?.session);
    let former_sessions = [session("pg1").await.unwrap(), session("pg2").await.unwrap()];
    cluster.edit_config(json!({"ttl": 20})).await;
    for (node, former) in cluster.nodes.iter().zip(former_sessions) {
        let has_new_session = async || ensure(session(&node.name).await? != former, || "it has the old one".into());
        until(&format!("{} has a session with the new ttl", node.name), has_new_session).await;
    }
    super::waits::switch_over(&cluster, 0, 1).await;
    cluster.ready().await;

    network.cut(&network::between(&[cluster[1].party()], &[stage.store.party()]));
    cluster[0].logs("following pg2 in failsafe mode", 1).await;
    stage.store.stop();
    replace_store(stage, Some(&backup)).await;
    cluster[0].logs("waiting until the former leader's lease has ended", 1).await;
    holds(Duration::from_secs(20), "pg2 leads in failsafe mode", async || cluster[1].is_primary().await).await;
    let restored_key = until("the restored store answers", async || cluster.member(1).await).await;
    assert_eq!(restored_key["role"], "replica");

    // Its guard stops PostgreSQL only just before the last promise ends.
    cluster[1].signal(Signal::SIGSTOP);
    until("pg1 takes over", async || cluster[0].is_primary().await).await;
    assert!(cluster[1].is_primary().await.is_err(), "both nodes are primaries");
}

/// The leader goes on without the store, which has lost the leader key and the sync key. pg2 asks pg3 for its position. Then
/// pg3 confirms another commit, and is alone in the new sync key. Its earlier answer must not count as a vote for pg2.
pub async fn vote_from_before_the_new_sync_key(stage: &Stage) {
    let network = Network::new().unwrap();
    let dcs = json!({"synchronous_mode": "quorum", "ttl": 60, "retry_timeout": 20});
    let cluster = stage.cluster(3).dcs(dcs).with_network(Some(&network)).started().await;
    cluster.synchronous(0, &[1, 2]).await;
    // The positions must not move by themselves.
    cluster[0].signal_child("background writer", Signal::SIGSTOP);
    cluster[0].execute("create table ledger (n int)").await;
    cluster.caught_up(1, 0).await;
    cluster.caught_up(2, 0).await;

    network.cut(&network::between(&[cluster[0].party()], &[stage.store.party()]));
    cluster[1].signal_child("walreceiver", Signal::SIGSTOP);
    cluster.dcs.delete("sync").await;
    cluster.dcs.delete("leader").await;
    cluster[1].logs("pg1 is still a primary", 1).await;

    cluster[2].signal(Signal::SIGSTOP);
    cluster[0].execute("insert into ledger values (1)").await;
    cluster[0].kill();
    cluster.dcs.put("sync", &json!({"leader": "pg3", "sync_standby": null, "quorum": 0}).to_string()).await;
    let has_no_leader = async || ensure(cluster.leader().await.is_err(), || "pg2 has won".into());
    holds(Duration::from_secs(4), "there is no leader", has_no_leader).await;

    cluster[2].signal(Signal::SIGCONT);
    cluster.leads(2).await;
    cluster.shows(2, "select count(*) from ledger", "1").await;
}

/// The leader is alone in the failsafe key, so it asks nobody when it is cut off. A member that has joined since must not
/// take over because that key is overwritten.
pub async fn failsafe_key_overwritten_behind_the_leader(stage: &Stage) {
    let network = Network::new().unwrap();
    let cluster = stage.cluster(2).dcs(json!({"failsafe_mode": true})).with_network(Some(&network)).prepared();
    cluster[0].start();
    cluster.leads(0).await;
    until("the failsafe key exists", async || cluster.dcs.get("failsafe").await).await;
    super::data_steps::back_up(&cluster[0], &cluster[1].data()).await;
    std::fs::write(cluster[1].data().join("standby.signal"), "").unwrap();

    network.cut(&network::between(&[cluster[0].party()], &[stage.store.party()]));
    cluster[1].start();
    cluster[1].logs("following a leader", 1).await;
    network.cut(&network::between(&[cluster[0].party()], &[stage.store.party(), cluster[1].party()]));
    cluster.dcs.put("failsafe", "garbage").await;
    cluster.dcs.vanishes("leader").await.unwrap();

    holds(Duration::from_secs(8), "only pg1 is a primary", async || {
        cluster[0].is_primary().await?;
        ensure(cluster[1].is_primary().await.is_err(), || "both nodes are primaries".into())
    })
    .await;
}
