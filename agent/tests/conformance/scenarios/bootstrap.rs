//! Creating a cluster: which node writes which key, in which order, with which contents.

use serde_json::json;

use super::shape::{golden_key, key_shape, shape};
use crate::harness::wait::ensure;
use crate::harness::{Program, Stage, settings, sql, until};

/// Two nodes in synchronous mode create the same keys as captured from Patroni, with the same names and types.
pub async fn bootstrap_layout(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;

    let expected = ["config", "initialize", "leader", "members/pg1", "members/pg2", "status", "sync"];
    until("the cluster has the captured keys", async || {
        let names: Vec<_> = cluster.dcs.tree().await?.into_keys().collect();
        // An empty failover key or history may exist, because Patroni leaves them behind.
        let names: Vec<_> = names.into_iter().filter(|name| !["failover", "history"].contains(&&**name)).collect();
        ensure(names == expected, || format!("{names:?}"))
    })
    .await;
    for name in ["members/pg1", "members/pg2", "status", "sync"] {
        until(&format!("{name} has the captured structure"), async || {
            let (found, golden) = (key_shape(&cluster, name).await?, shape(&golden_key(name)));
            ensure(found == golden, || format!("found    {found}\nexpected {golden}"))
        })
        .await;
    }

    let tree = cluster.dcs.tree().await.unwrap();
    for name in ["config", "members/pg1", "members/pg2", "status", "sync"] {
        let compact = serde_json::to_string(&tree[name].json()).unwrap();
        assert_eq!(tree[name].data, compact, "{name} is compact JSON");
    }
    let lasting: Vec<_> = tree.iter().filter(|(_, key)| key.session == 0).map(|(name, _)| name).collect();
    assert_eq!(lasting, ["config", "initialize", "status", "sync"], "these keys are persistent");
    let owner = |name: &str| tree[name].session;
    assert_eq!(owner("leader"), owner("members/pg1"), "one session holds the lease and the member key");
    assert_eq!(tree["leader"].data, "pg1");
    assert_eq!(tree["sync"].data, r#"{"leader":"pg1","quorum":0,"sync_standby":"pg2"}"#);

    let system = cluster[0].value("select system_identifier from pg_control_system()").await.unwrap();
    assert_eq!(tree["initialize"].data, system);
    assert_eq!(cluster[1].value("select system_identifier from pg_control_system()").await.unwrap(), system);
    assert_eq!(tree["config"].json()["synchronous_mode"], true);
    assert_eq!(tree["config"].json()["postgresql"]["parameters"]["wal_log_hints"], "on");
    let member = tree["members/pg1"].json();
    assert_eq!(member["conn_url"], format!("postgres://{}:5432/postgres", cluster[0].address));
    assert_eq!(member["api_url"], format!("http://{}:8008/patroni", cluster[0].address));
    let version: Vec<u32> =
        member["version"].as_str().unwrap().split('.').map(|part| part.parse().expect("a dotted number")).collect();
    assert!(version >= vec![4, 1, 0], "peers treat {version:?} as one of before 4.1");

    assert_eq!(tree["config"].json()["ttl"], 20);
    let status = tree["status"].json();
    assert!(status["optime"].as_u64() > Some(0) && status["slots"]["pg2"].is_u64(), "{status}");
    cluster.shows(0, "select application_name || ' ' || sync_state from pg_stat_replication", "pg2 sync").await;
    for log in [cluster[0].log(), cluster[1].log()] {
        let has_password = log.contains(sql::SUPERUSER_PASSWORD) || log.contains(settings::REPLICATOR_PASSWORD);
        assert!(!has_password, "a password is in the log");
    }
}

/// The keys are created in the order that other nodes rely on during a bootstrap.
pub async fn bootstrap_order(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let tree = cluster.dcs.tree().await.unwrap();
    let made = |name: &str| tree[name].created;
    assert!(
        made("members/pg1") < made("initialize"),
        "a node writes its member key before it competes for the initialize key"
    );
    assert!(made("initialize") < tree["initialize"].modified, "the race is won before initdb, its result comes after");
    assert!(tree["initialize"].modified < made("config"));
    assert!(made("config") < made("leader"));
    assert!(made("leader") < made("status"));
    match cluster[0].program() {
        // This comes before any node can copy the cluster and accept writes that the leader does not have.
        Program::Labrun => assert!(made("sync") < tree["initialize"].modified),
        Program::Patroni => assert!(made("leader") < made("sync")),
    }
    assert_eq!(tree["initialize"].changes, 1);
    assert_eq!(tree["config"].changes, 0);
}

/// Two nodes that start at the same time agree on one that bootstraps the cluster; the other one is cloned from it.
pub async fn bootstrap_race(stage: &Stage) {
    let cluster = stage.cluster(3).prepared();
    for node in &cluster.nodes {
        node.start();
    }
    let leader = cluster.ready().await;
    let mut systems = Vec::new();
    for node in &cluster.nodes {
        systems.push(node.value("select system_identifier from pg_control_system()").await.unwrap());
    }
    assert!(systems.iter().all(|system| *system == systems[0]), "one cluster was made: {systems:?}");
    let slots = "select string_agg(slot_name, ',' order by slot_name) from pg_replication_slots where active";
    let others: Vec<_> = (0..3).filter(|index| *index != leader).map(|index| cluster[index].name.clone()).collect();
    cluster.shows(leader, slots, &others.join(",")).await;
    assert_eq!(cluster[leader].value("select timeline_id from pg_control_checkpoint()").await.unwrap(), "1");
}
