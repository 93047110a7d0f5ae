//! Sessions whose server of etcd falls silent.

use std::time::Instant;

use labrun_agent::cluster::Sync;
use labrun_agent::config::{Dcs, Endpoint, Etcd as Settings};
use labrun_agent::decide::Write;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::etcd::leading_server;
use super::session::Session;
use crate::harness::{Stage, until};

async fn open(hosts: &[String], name: &str) -> Session {
    let endpoints = hosts.iter().map(|host| Endpoint::of_url(&format!("http://{host}")).unwrap()).collect();
    Session::open(Dcs::Etcd(Settings { endpoints, are_proxies: true, ..Settings::default() }), name).await
}

/// A session that only watches, like that of `labrun-agent route`, notices changes although its server hangs.
pub async fn etcd_leader_hangs(stage: &Stage) {
    let servers = stage.ensemble(3).await;
    let leader = leading_server(&servers).await;
    let mut hosts: Vec<_> = servers.iter().map(|server| server.hosts()).collect();
    hosts.sort_by_key(|host| *host != leader.hosts());
    let (mut watching, writing) = (open(&hosts, "route").await, open(&hosts, "pg1").await);
    let write = || Write::Member(Box::default());
    watching.notices(&writing, write()).await;
    watching.events.fall_silent().await;
    leader.freeze();
    let frozen = Instant::now();
    until("a write succeeds", async || {
        let written = writing.store.write(&write()).await.map_err(|error| error.to_string());
        // As in the agent, the keys are read after each write. One that has failed may have been executed.
        writing.store.snapshot(Vec::new(), false).await.map_err(|error| error.to_string())?;
        written
    })
    .await;
    let written = frozen.elapsed();
    watching.events.next().await;
    assert!(watching.store.snapshot(Vec::new(), false).await.unwrap().cluster.members.contains_key("pg1"));
    eprintln!("written after {written:.2?}, read by the other session after {:.2?}", frozen.elapsed());
}

/// A write that a server has executed without answering is a success, although its copy for another server fails.
pub async fn etcd_answer_is_lost(stage: &Stage) {
    let hosts = [swallow_answers_to_writes(stage).await, stage.store.hosts()];
    let keys = stage.store.keys("/service/test");
    let version = async |key| keys.get(key).await.unwrap().modified;
    keys.put("config", "{}").await;
    keys.put("sync", "{}").await;

    // Each session uses the silent server only until the other one has answered.
    let first = open(&hosts, "pg1").await;
    first.store.write(&Write::Member(Box::default())).await.unwrap();
    assert_eq!(keys.get("members/pg1").await.unwrap().changes, 0, "it was written twice");
    let (sync, second) = (Sync::new("pg1", ["pg2".to_owned()]), open(&hosts, "pg1").await);
    let write = Write::Sync { sync: sync.clone(), version: Some(version("sync").await) };
    second.store.write(&write).await.unwrap();
    assert!(second.is_refused(write).await, "an earlier write is taken for this one");

    // The next leader gives the sync key a new version with the same value.
    first
        .store
        .write(&Write::AcquireLeader { sync: Some(version("sync").await), status: None, config: None })
        .await
        .unwrap();
    let former = version("sync").await;
    second
        .store
        .write(&Write::ReclaimLeader { owner: first.store.session(), sync: Some(former), status: None })
        .await
        .unwrap();
    assert!(first.is_refused(Write::Sync { sync, version: Some(former) }).await);

    let (successor, rival) = (open(&hosts, "pg2").await, open(&hosts, "pg3").await);
    let (leader, sync, config) = (version("leader").await, version("sync").await, version("config").await);
    let takeover = Write::TakeOver { leader, sync, config, is_synchronous: true };
    successor.store.write(&takeover).await.unwrap();
    assert!(rival.is_refused(takeover).await);
    assert_eq!(keys.get("leader").await.unwrap().session, successor.store.session());
}

/// Starts a proxy for the scenario's etcd that passes transactions on, but not their answers. Returns its address.
async fn swallow_answers_to_writes(stage: &Stage) -> String {
    let (address, server) = (format!("{}:2379", stage.next_address()), stage.store.hosts());
    let listener = TcpListener::bind(&address).await.unwrap();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(forward(client, server.clone()));
        }
    });
    address
}

async fn forward(mut client: TcpStream, server: String) -> std::io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    let (mut request, mut answer, mut is_silent) = ([0; 4096], [0; 4096], false);
    loop {
        tokio::select! {
            read = client.read(&mut request) => {
                let read @ 1.. = read? else { return Ok(()) };
                is_silent |= request[..read].starts_with(b"POST /v3/kv/txn");
                server.write_all(&request[..read]).await?;
            }
            read = server.read(&mut answer), if !is_silent => {
                let read @ 1.. = read? else { return Ok(()) };
                client.write_all(&answer[..read]).await?;
            }
        }
    }
}
