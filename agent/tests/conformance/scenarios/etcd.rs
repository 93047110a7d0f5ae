//! Clusters on etcd: the loss of one of its servers, and Patroni beside labrun-agent.

use std::net::SocketAddr;

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use crate::harness::rest::Ask;
use crate::harness::store::Server;
use crate::harness::wait::ensure;
use crate::harness::{Program, Stage, until};

/// Sends a request to etcd's JSON gateway. On a busy machine an answer can come too late. The request is then repeated,
/// and may be rejected because it has already been executed.
pub async fn call(server: &Server, method: &str, body: Value) -> Value {
    let (path, body) = (format!("/v3/{method}"), body.to_string());
    let address: SocketAddr = server.hosts().parse().unwrap();
    until(method, async || {
        let answer = Ask::new("POST", &path).body(&body).send(address).await?;
        ensure(answer.status < 500, || answer.body.clone())?;
        Ok(answer.json())
    })
    .await
}

/// The leader among the servers of an etcd cluster.
pub async fn leading_server(servers: &[Server]) -> &Server {
    until("etcd has a leader", async || {
        for server in servers {
            let status = call(server, "maintenance/status", json!({})).await;
            if status["leader"] == status["header"]["member_id"] {
                return Ok(server);
            }
        }
        Err("no server says that it is the leader".to_owned())
    })
    .await
}

/// The lease survives the end of etcd's leader. After that, it still expires: for a dead node, and for a suspended agent.
pub async fn etcd_server_lost(stage: &Stage) {
    let servers = stage.ensemble(3).await;
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).with_store(&servers).started().await;
    cluster.synchronous(0, &[1]).await;
    let start = cluster[0].started_at().await.unwrap();
    let key = cluster.dcs.get("leader").await.unwrap();

    // etcd elects another leader, which takes the leases over.
    let server = leading_server(&servers).await;
    server.stop();
    let written = until("etcd answers again", async || cluster.dcs.get("status").await).await.modified;
    cluster[0].execute("create table ledger as select generate_series(1, 50) as n").await;
    until("the leader writes to etcd", async || {
        ensure(cluster.dcs.get("status").await?.modified != written, || "/status has not changed".to_owned())
    })
    .await;
    let now = cluster.dcs.get("leader").await.unwrap();
    assert_eq!((now.data, now.session, now.created), (key.data, key.session, key.created), "the lease was lost");
    assert_eq!(cluster[0].started_at().await, Ok(start), "it was demoted");
    server.launch();

    cluster[0].kill();
    cluster.leads(1).await;
    assert_eq!(cluster[1].value("select count(*) from ledger").await.unwrap(), "50");
    cluster[0].start();
    cluster.streams(0).await;
    cluster.synchronous(1, &[0]).await;

    // The agent is suspended, so the guard has to stop PostgreSQL before the lease expires.
    cluster[1].signal(Signal::SIGSTOP);
    cluster.leads(0).await;
    cluster[0].execute("insert into ledger values (0)").await;
    assert!(cluster[1].rows("insert into ledger values (0)").await.is_err(), "two nodes accept writes");
    cluster[1].signal(Signal::SIGCONT);
    cluster.ready().await;
    assert!(cluster.nodes.iter().all(|node| !node.log().contains("ZooKeeper")), "the log names another store");
}

/// Patroni and labrun-agent form one cluster, and patronictl switches over in both directions.
pub async fn etcd_with_patroni(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).prepared();
    cluster[0].start();
    cluster.leads(0).await;
    cluster[1].use_program(Program::Patroni);
    cluster[1].start();
    cluster.streams(1).await;
    cluster.synchronous(0, &[1]).await;
    let list = cluster.ctl(&["list", "-f", "json"]).await.json();
    let roles: Vec<_> = list.as_array().unwrap().iter().map(|row| [&row["Member"], &row["Role"]]).collect();
    assert_eq!(roles, [["pg1", "Leader"], ["pg2", "Sync Standby"]]);

    for (old, new) in [(0, 1), (1, 0)] {
        let (from, to) = (&cluster[old].name, &cluster[new].name);
        cluster.ctl(&["switchover", &cluster.scope, "--leader", from, "--candidate", to, "--force"]).await;
        cluster.leads(new).await;
        cluster.streams(old).await;
        cluster.synchronous(new, &[old]).await;
    }
    cluster[1].stop().await;
}
