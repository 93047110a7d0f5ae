//! A change that the REST API has confirmed is stored, and the next request sees it on any member. Nothing here waits
//! between a change and its check.

use serde_json::{Value, json};

use crate::harness::{Cluster, Node, Stage};

const LATER: &str = "2099-01-01T00:00:00+00:00";

/// Each member uses another server of the store.
async fn two_members(stage: &Stage) -> (Cluster, Vec<crate::harness::store::Server>) {
    let servers = stage.ensemble(3).await;
    let only = |index: usize| json!({stage.store.kind().section(): {"hosts": [servers[index].hosts()]}});
    (stage.cluster(2).with_store(&servers).node(0, only(0)).node(1, only(1)).started().await, servers)
}

async fn send(node: &Node, method: &str, path: &str, body: Value, status: u16) {
    let answer = node.call(method, path, &body).await;
    assert_eq!(answer.status, status, "{method} {path} {body}: {}", answer.body);
}

async fn read(node: &Node, path: &str) -> Value {
    node.get(path).await.unwrap().json()
}

/// As in Patroni, a change of the leader is confirmed once the candidate has the lease. Its promotion may not have ended.
async fn is_shown_with_the_lease(asked: &Node, member: usize) {
    let role = read(asked, "/cluster").await["members"][member]["role"].take();
    assert!(role == "leader" || role == "promoted", "{role}");
}

pub async fn changes_of_one_client(stage: &Stage) {
    let (cluster, _servers) = two_members(stage).await;
    for round in 0..20 {
        let index = round % 2;
        let (first, next) = (&cluster[index], &cluster[round / 2 % 2]);
        send(first, "PATCH", "/config", json!({"note": round}), 200).await;
        send(next, "PATCH", "/config", json!({"note": "as before"}), 200).await;
        let mut config = read(first, "/config").await;
        assert_eq!(config["note"], "as before");
        config["round"] = round.into();
        send(first, "PUT", "/config", config.clone(), 200).await;
        assert_eq!(read(next, "/config").await, config);

        send(first, "POST", "/switchover", json!({"leader": "pg1", "scheduled_at": LATER}), 202).await;
        send(next, "DELETE", "/switchover", json!({}), 200).await;
        assert_eq!(read(first, "/cluster").await["scheduled_switchover"], Value::Null);

        send(first, "POST", "/restart", json!({"schedule": LATER}), 202).await;
        assert_eq!(read(next, "/cluster").await["members"][index]["scheduled_restart"]["schedule"], LATER);
        send(first, "DELETE", "/restart", json!({}), 200).await;
        assert_eq!(read(next, "/cluster").await["members"][index]["scheduled_restart"], Value::Null);

        first.reconfigure(&json!({"tags": {"round": round + 1}, "restapi": {"http_extra_headers": {"Round": round}}}));
        send(first, "POST", "/reload", json!({}), 202).await;
        assert_eq!(first.get("/health").await.unwrap().header("Round"), round.to_string());
        assert_eq!(read(next, "/cluster").await["members"][index]["tags"]["round"], round + 1);
    }
    let (one, two) = (&cluster[0], &cluster[1]);
    send(one, "PATCH", "/config", json!({"pause": true}), 200).await;
    send(two, "POST", "/switchover", json!({"leader": "pg1", "scheduled_at": LATER}), 400).await;
    send(
        one,
        "PATCH",
        "/config",
        json!({"pause": null, "postgresql": {"parameters": {"shared_buffers": "17MB"}}}),
        200,
    )
    .await;
    send(two, "POST", "/restart", json!({}), 200).await;
    assert_eq!(two.code("/health").await, Ok(200));
    assert_eq!(read(one, "/cluster").await["members"][1]["pending_restart"], Value::Null);
    assert_eq!(two.value("show shared_buffers").await.unwrap(), "17MB");

    cluster.ready().await;
    send(two, "POST", "/switchover", json!({"leader": "pg1"}), 200).await;
    is_shown_with_the_lease(one, 1).await;
    cluster.ready().await;
    send(one, "POST", "/failover", json!({"candidate": "pg1"}), 200).await;
    is_shown_with_the_lease(two, 0).await;
    cluster.ready().await;
    send(two, "POST", "/reinitialize", json!({}), 200).await;
    assert_ne!(read(one, "/cluster").await["members"][1]["state"], "streaming");
}

pub async fn changes_of_several_clients(stage: &Stage) {
    let (cluster, servers) = two_members(stage).await;
    let client = async |number: usize| {
        let key = format!("client{number}");
        for value in 0..15 {
            send(&cluster[number % 2], "PATCH", "/config", json!({&key: value}), 200).await;
            assert_eq!(read(&cluster[value % 2], "/config").await[&key], value);
        }
    };
    tokio::join!(client(0), client(1), client(2), client(3));
    let config = read(&cluster[0], "/config").await;
    assert!((0..4).all(|number| config[format!("client{number}")] == 14), "{config}");

    let both = async |other: usize, method: &str, path: &str, body: Value| {
        let answers = tokio::join!(cluster[0].call(method, path, &body), cluster[other].call(method, path, &body));
        (answers.0.status.min(answers.1.status), answers.0.status.max(answers.1.status))
    };
    for _ in 0..5 {
        assert_eq!(both(1, "PUT", "/config", config.clone()).await, (200, 200));
        assert_eq!(both(1, "POST", "/switchover", json!({"leader": "pg1", "scheduled_at": LATER})).await, (202, 202));
        // On etcd, a write also succeeds if another one has just stored the same value.
        assert!(matches!(both(1, "DELETE", "/switchover", json!({})).await, (200, 200 | 404)));
        send(&cluster[1], "DELETE", "/switchover", json!({}), 404).await;
        assert_eq!(both(0, "POST", "/restart", json!({"schedule": LATER})).await, (202, 409));
        assert_eq!(both(0, "DELETE", "/restart", json!({})).await, (200, 404));
        assert_eq!(both(0, "POST", "/reload", json!({})).await, (202, 202));
    }

    // Without the store, the agent cannot know that a patch changes nothing.
    servers.iter().for_each(|server| server.freeze());
    assert_eq!(read(&cluster[1], "/config").await, config);
    send(&cluster[1], "PATCH", "/config", json!({"client0": 14}), 409).await;
    servers.iter().for_each(|server| server.thaw());
}
