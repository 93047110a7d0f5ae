//! Outages of the store (ZooKeeper or etcd), with and without failsafe mode.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde_json::json;

use crate::harness::rest::Ask;
use crate::harness::store::{Kind, Server};
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cast, Node, Program, Stage, until};

/// Longer than the lease in all scenarios.
const BEYOND_LEASE: Duration = Duration::from_secs(26);

/// The store hangs for less than the lease. Patroni unnecessarily demotes the leader after retry_timeout; with
/// labrun-agent it accepts writes as long as its lease is certainly valid. In both cases no write is lost, and the
/// timeline does not change.
pub async fn short_outage(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    stage.store.freeze();
    let served = async || match stage.cast {
        Cast::Labrun | Cast::LabrunFirst => cluster[0].is_primary().await,
        Cast::Patroni | Cast::PatroniFirst => Ok(()),
    };
    holds(Duration::from_secs(9), "the leader accepts writes", served).await;
    stage.store.thaw();
    cluster.ready().await;
    writer.progresses().await;
    let leader = cluster.leader().await.unwrap();
    cluster.nothing_lost(writer, leader).await;
}

/// The store hangs for most of the lease, with the settings of the reference lab (ttl 30): no client is disconnected, and
/// the leader accepts writes. (Patroni demotes the leader after retry_timeout.)
pub async fn outage_within_lease(stage: &Stage) {
    let times = json!({"ttl": 30, "loop_wait": 10, "retry_timeout": 10, "synchronous_mode": true});
    let cluster = stage.cluster(2).dcs(times).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    let outage = match stage.store.kind() {
        Kind::ZooKeeper => Duration::from_secs(20),
        Kind::Etcd => Duration::from_secs(18),
    };
    stage.store.freeze();
    tokio::time::sleep(outage).await;
    stage.store.thaw();
    cluster.ready().await;
    writer.progresses().await;
    if stage.cast.program(0) == Program::Labrun {
        assert_eq!(writer.sessions_on(0), 1, "the leader disconnected its clients");
        cluster.leads(0).await;
        cluster.synchronous(0, &[1]).await;
    }
    let leader = cluster.leader().await.unwrap();
    cluster.nothing_lost(writer, leader).await;
}

/// In an ensemble of three servers, each one hangs for a while, and then two at a time, so that there is no
/// quorum. The agents connect to another server, and the leader accepts writes. If the ensemble's own leader hangs,
/// there is no quorum either. Therefore the PostgreSQL leader must renew its lease between the faults, or it would
/// rightly expire.
pub async fn ensemble(stage: &Stage) {
    let servers = stage.ensemble(3).await;
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).with_store(&servers).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    for server in &servers {
        server.freeze();
        tokio::time::sleep(Duration::from_secs(6)).await;
        server.thaw();
        server.served().await;
        hears_store(&cluster[0]).await;
    }
    servers[..2].iter().for_each(Server::freeze);
    tokio::time::sleep(Duration::from_secs(7)).await;
    servers[..2].iter().for_each(Server::thaw);
    cluster.ready().await;
    writer.progresses().await;
    if stage.cast.program(0) == Program::Labrun {
        assert_eq!(writer.sessions_on(0), 1, "the leader disconnected its clients");
    }
    let leader = cluster.leader().await.unwrap();
    cluster.nothing_lost(writer, leader).await;
}

/// Waits until the store has answered the agent of `node` after this call. (The reported time is in whole seconds.)
async fn hears_store(node: &Node) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    until(&format!("{} is connected to the store", node.name), async || {
        let status = node.status().await?;
        ensure(status["dcs_last_seen"].as_u64() > Some(now + 1), || status.to_string())
    })
    .await;
}

/// The store is unavailable for longer than the lease: no node accepts writes during that time, and one does
/// afterwards.
pub async fn long_outage(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    stage.store.stop();
    until("the leader is demoted", async || {
        ensure(cluster[0].value("select pg_is_in_recovery()").await? == "t", || "it is a primary".to_owned())
    })
    .await;
    for node in &cluster.nodes {
        assert_eq!(node.code("/primary").await.unwrap(), 503, "{} is not the primary", node.name);
    }
    stage.store.start().await;
    let leader = cluster.ready().await;
    writer.progresses().await;
    cluster.nothing_lost(writer, leader).await;
}

/// A short outage has no effect. In a long one, the primary uses most of its lease, and stops before it expires.
pub async fn primary_stops_within_its_lease(stage: &Stage) {
    let lease = Duration::from_secs(20);
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    cluster[0].execute("create table ledger (n bigserial)").await;
    let write = async || cluster[0].rows("insert into ledger values (default)").await;
    let start = cluster[0].started_at().await.unwrap();
    stage.store.freeze();
    holds(Duration::from_secs(3), "the leader accepts writes", async || {
        write().await?;
        ensure(cluster[0].code("/primary").await? == 200, || "it does not answer as the primary".to_owned())
    })
    .await;
    stage.store.thaw();
    assert_eq!(cluster.ready().await, 0, "the lease was lost");
    assert_eq!(cluster[0].started_at().await, Ok(start));
    hears_store(&cluster[0]).await;

    stage.store.freeze();
    let begun = Instant::now();
    until("the primary stops", async || ensure(write().await.is_err(), || "it accepts writes".to_owned())).await;
    let stopped = begun.elapsed();
    assert!(stopped > lease / 2, "stopped after {stopped:?}, long before the lease of {lease:?} could end");
    assert!(stopped < lease, "writable for {stopped:?} without a lease of more than {lease:?}");
    stage.store.thaw();
    cluster.ready().await;
}

/// A restart of the store has no effect.
pub async fn store_restarts(stage: &Stage) {
    // On a busy machine, ZooKeeper needs a long time to start. It grants at most 40 s.
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true, "ttl": 40})).started().await;
    cluster.synchronous(0, &[1]).await;
    let start = cluster[0].started_at().await.unwrap();
    stage.store.stop();
    cluster[0].execute("create table during (id int)").await;
    stage.store.start().await;
    hears_store(&cluster[0]).await;
    assert_eq!(cluster.ready().await, 0);
    assert_eq!(cluster[0].started_at().await, Ok(start), "it was demoted");
}

/// In failsafe mode the leader continues as long as all members accept it, and the REST API reports this.
pub async fn failsafe_mode(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"failsafe_mode": true})).started().await;
    until("the failsafe key contains all members", async || {
        let key = cluster.dcs.json("failsafe").await?;
        let names: std::collections::BTreeMap<_, _> = [0, 1]
            .map(|index| (cluster[index].name.clone(), format!("http://{}:8008/patroni", cluster[index].address)))
            .into();
        ensure(key == json!(names), || key.to_string())
    })
    .await;
    let writer = cluster.writer(0).await;
    stage.store.stop();
    holds(BEYOND_LEASE, "the leader accepts writes and the replica follows", async || {
        cluster[0].is_primary().await?;
        ensure(cluster[1].value("select pg_is_in_recovery()").await? == "t", || "pg2 was promoted".to_owned())
    })
    .await;
    writer.progresses().await;
    assert_eq!(cluster[0].status().await.unwrap()["failsafe_mode_is_active"], true);
    assert_eq!(cluster[0].code("/primary").await.unwrap(), 200);
    assert_eq!(cluster[1].code("/replica").await.unwrap(), 200);
    let answer = cluster[0].get("/failsafe").await.unwrap();
    assert_eq!((answer.status, answer.json().as_object().unwrap().len()), (200, 2));
    stage.store.start().await;
    cluster.leads(0).await;
    cluster.ready().await;
    assert_eq!(cluster.member(0).await.unwrap()["timeline"], 1);
    cluster.nothing_lost(writer, 0).await;
}

/// In failsafe mode the leader is demoted if one member does not answer, because that member could have taken over.
pub async fn failsafe_needs_everyone(stage: &Stage) {
    let cluster = stage.cluster(3).dcs(json!({"failsafe_mode": true})).started().await;
    until("the failsafe key contains all members", async || {
        let key = cluster.dcs.json("failsafe").await?;
        ensure(key.as_object().is_some_and(|names| names.len() == 3), || key.to_string())
    })
    .await;
    let writer = cluster.writer(0).await;
    stage.store.stop();
    cluster[2].kill();
    until("the leader is demoted", async || {
        ensure(cluster[0].value("select pg_is_in_recovery()").await? == "t", || "it is a primary".to_owned())
    })
    .await;
    stage.store.start().await;
    cluster[2].start();
    let leader = cluster.ready().await;
    writer.progresses().await;
    cluster.nothing_lost(writer, leader).await;
}

/// In failsafe mode no slot holds back WAL while the store is unavailable: the members send their WAL positions to the
/// leader, and the leader sends them the positions of its slots. Here the third node replicates from the second.
pub async fn failsafe_moves_slots_on(stage: &Stage) {
    let dcs = json!({"failsafe_mode": true, "slots": {"keeper": {"type": "physical"}}});
    let cascade = json!({"tags": {"replicatefrom": "pg2"}});
    let cluster = stage.cluster(3).dcs(dcs).node(2, cascade).started().await;
    until("the failsafe key contains all members", async || {
        let key = cluster.dcs.json("failsafe").await?;
        ensure(key.as_object().is_some_and(|names| names.len() == 3), || key.to_string())
    })
    .await;
    // A replica copies the slot when it finds it in the status key, so this has to happen before the outage.
    for node in 0..3 {
        let kept = "select count(*) from pg_replication_slots where slot_name = 'keeper'";
        cluster.shows(node, kept, "1").await;
    }
    stage.store.stop();
    until("the leader continues in failsafe mode", async || {
        let status = cluster[0].status().await?;
        ensure(status["failsafe_mode_is_active"] == true, || status.to_string())
    })
    .await;
    cluster[0].execute("create table during as select generate_series(1, 1000) as id").await;
    let written = cluster[0].value("select pg_current_wal_lsn()").await.unwrap();
    cluster[0].execute(&format!("select pg_replication_slot_advance('keeper', '{written}')")).await;
    let moved =
        |slot: &str| format!("select restart_lsn >= '{written}' from pg_replication_slots where slot_name = '{slot}'");
    // First the slots of nodes that stream from there, then those that only the agents can advance.
    for (node, slot) in [(0, "pg2"), (1, "pg3"), (0, "pg3"), (1, "keeper"), (2, "keeper"), (2, "pg2"), (1, "pg1")] {
        cluster.shows(node, &moved(slot), "t").await;
    }
    cluster[0].is_primary().await.unwrap();
    stage.store.start().await;
    assert_eq!(cluster.ready().await, 0);
}

/// The answers of a member to a leader that asks whether it may continue.
pub async fn failsafe_requests(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let call = json!({"name": "pg1", "conn_url": "postgres://x", "api_url": "http://x", "slots": {}});
    assert_eq!(cluster[1].call("POST", "/failsafe", &call).await.status, 502, "failsafe mode is off");
    cluster.edit_config(json!({"failsafe_mode": true})).await;
    until("failsafe mode is enabled", async || {
        let code = cluster[1].code("/failsafe").await?;
        ensure(code == 200, || code.to_string())
    })
    .await;
    let answer = cluster[1].call("POST", "/failsafe", &call).await;
    assert_eq!((answer.status, &*answer.body), (200, "Accepted"));
    assert!(answer.header("lsn").parse::<u64>().is_ok(), "{:?}", answer.headers);
    let answer = cluster[0].call("POST", "/failsafe", &call).await;
    assert_eq!((answer.status, &*answer.body), (500, "Running as a leader"));
    let empty = Ask::new("POST", "/failsafe").body("garbage").send(cluster[1].rest_address()).await.unwrap();
    assert_eq!(empty.status, 400);
}
