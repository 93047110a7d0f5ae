//! PostgreSQL works, but makes life hard for the agent's own sessions.

use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;
use tokio_postgres::{Client, SimpleQueryMessage};

use crate::harness::wait::{LIMIT, ensure, holds};
use crate::harness::{Cluster, Node, Stage, sql, until};

async fn connect(node: &Node) -> Client {
    sql::connect(node.address, sql::PORT, LIMIT).await.unwrap()
}

/// Opens sessions until the server refuses.
async fn fill(node: &Node, sessions: &mut Vec<Client>) {
    loop {
        match sql::connect(node.address, sql::PORT, LIMIT).await {
            Ok(session) => sessions.push(session),
            Err(error) => return assert!(error.starts_with("53300"), "{error}"),
        }
    }
}

async fn shows(session: &Client, statement: &str, expected: &str) {
    until(&format!("{statement:?} returns {expected:?}"), async || {
        let messages = session.simple_query(statement).await.unwrap();
        let value = messages.iter().find_map(|message| match message {
            SimpleQueryMessage::Row(row) => row.get(0),
            _ => None,
        });
        ensure(value == Some(expected), || format!("it returns {value:?}"))
    })
    .await;
}

/// Superusers have taken all connections of both nodes. The leader still manages its synchronous standby, its slots and
/// its parameters, and the standby can be promoted.
pub async fn all_connections_are_taken(stage: &Stage) {
    let dcs = json!({"synchronous_mode": true, "postgresql": {"parameters": {"max_connections": 25}}});
    let cluster = stage.cluster(2).dcs(dcs).started().await;
    cluster.synchronous(0, &[1]).await;
    let (mut first, mut second) = (Vec::new(), Vec::new());
    fill(&cluster[0], &mut first).await;
    cluster[1].stop().await;
    fill(&cluster[0], &mut first).await;
    shows(&first[0], "show synchronous_standby_names", "").await;
    first[0].simple_query("create table ledger (n int)").await.unwrap();

    let parameters = json!({"parameters": {"shared_buffers": "17MB"}});
    cluster.edit_config(json!({"slots": {"backup": {"type": "physical"}}, "postgresql": parameters})).await;
    shows(&first[0], "select count(*) from pg_replication_slots where slot_name = 'backup'", "1").await;
    until("a restart is pending", async || {
        let member = cluster.member(0).await?;
        ensure(member["pending_restart"] == true, || member.to_string())
    })
    .await;

    cluster[1].start();
    cluster.streams(1).await;
    cluster.synchronous(0, &[1]).await;
    fill(&cluster[1], &mut second).await;
    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1", "candidate": "pg2"})).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    cluster[1].answers("/primary", 200).await;
    shows(&second[0], "select timeline_id from pg_control_checkpoint()", "2").await;
    cluster.synchronous(1, &[0]).await;
}

/// The winner's agent is restarted before the promotion, and readers take its connection in the meantime.
pub async fn full_standby_has_the_lease(stage: &Stage) {
    let hold = stage.path().join("hold");
    let script = format!("sh -c 'while test -e {}; do sleep 0.1; done'", hold.display());
    let dcs = json!({"postgresql": {"parameters": {"max_connections": 25}}});
    let cluster = stage.cluster(2).dcs(dcs).node(1, json!({"postgresql": {"pre_promote": script}})).started().await;
    let backend = agents_backend(&cluster[1]).await;

    std::fs::write(&hold, "").unwrap();
    cluster.lose_leader(0).await;
    cluster[1].logs("holding the lease: promoting PostgreSQL", 1).await;
    cluster[1].kill_agent();
    until("the agent's connection is free", async || ensure(kill(backend, None).is_err(), || "it is in use".into()))
        .await;
    let mut readers = Vec::new();
    fill(&cluster[1], &mut readers).await;

    std::fs::remove_file(hold).unwrap();
    cluster[1].start();
    cluster[1].answers("/primary", 200).await;
    assert!(cluster[1].log().contains("this standby refuses the agent's connection: restarting it"));
}

/// The leader refuses its agent, and then hangs. The standby loses its stream, but must stay in the sync key to take over.
pub async fn full_primary_hangs(stage: &Stage) {
    let parameters = json!({"max_connections": 25, "wal_receiver_timeout": "2s"});
    let dcs = json!({"synchronous_mode": true, "primary_start_timeout": 0, "postgresql": {"parameters": parameters}});
    let cluster = stage.cluster(2).dcs(dcs).started().await;
    cluster.synchronous(0, &[1]).await;
    let leader = &cluster[0];
    let backend = agents_backend(leader).await;

    leader.signal(Signal::SIGSTOP);
    kill(backend, Signal::SIGTERM).unwrap();
    until("the agent's connection is free", async || ensure(kill(backend, None).is_err(), || "it is in use".into()))
        .await;
    let mut sessions = Vec::new();
    fill(leader, &mut sessions).await;
    leader.signal(Signal::SIGCONT);
    leader.logs("too many clients", 3).await;

    leader.signal_postgres(Signal::SIGSTOP);
    cluster.leads(1).await;
}

/// The backend of the agent's connection.
async fn agents_backend(node: &Node) -> Pid {
    let statement = "select pid from pg_stat_activity where application_name = 'labrun-agent'";
    until("the agent has one session", async || match &node.rows(statement).await?[..] {
        [row] => Ok(Pid::from_raw(row[0].parse().unwrap())),
        rows => Err(format!("{rows:?}")),
    })
    .await
}

async fn lock(node: &Node, catalog: &str) -> Client {
    let session = connect(node).await;
    session.simple_query(&format!("begin; lock table pg_catalog.{catalog}")).await.unwrap();
    session
}

/// Without its background writer, an idle server writes no WAL at all.
fn silence(node: &Node) {
    node.signal_child("background writer", Signal::SIGSTOP);
}

/// A primary that works is not killed, whatever delays the agent. Each of the four clusters has another reason.
pub async fn only_the_agent_is_delayed(stage: &Stage) {
    let cluster = async |name: &str| stage.cluster(1).named(name, name).started().await;
    let (roles, query, login, backend) =
        tokio::join!(cluster("roles"), cluster("query"), cluster("login"), cluster("backend"));
    let all: [&Cluster; 4] = [&roles, &query, &login, &backend];
    let postmasters = || all.map(|cluster| cluster[0].postmaster());
    let before = postmasters();

    let writers = [roles.writer(0).await, backend.writer(0).await];
    let lost = agents_backend(&login[0]).await;
    let stopped = agents_backend(&backend[0]).await;
    silence(&query[0]);
    silence(&login[0]);
    let locks =
        [lock(&roles[0], "pg_authid").await, lock(&query[0], "pg_database").await, lock(&login[0], "pg_authid").await];
    kill(lost, Signal::SIGTERM).unwrap();
    kill(stopped, Signal::SIGSTOP).unwrap();

    holds(Duration::from_secs(19), "PostgreSQL keeps running", async || {
        let killed = all.iter().find(|cluster| cluster[0].log().contains("PostgreSQL hangs"));
        ensure(killed.is_none(), || format!("{:?} was killed", killed.map(|cluster| &cluster.scope)))
    })
    .await;
    let position = async || Ok::<_, String>(roles[0].status().await?["xlog"]["location"].as_u64());
    let during = position().await.unwrap();
    until("a lock on the roles does not stop the observations", async || {
        ensure(position().await? > during, || format!("the position is still {during:?}"))
    })
    .await;
    for writer in &writers {
        writer.progresses().await;
    }
    drop(locks);
    for cluster in all {
        cluster.leads(0).await;
    }
    assert_eq!(postmasters(), before);
}

/// Defaults that are meant for applications do not apply to the agent's sessions.
pub async fn defaults_of_sessions(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    cluster[0]
        .execute(
            "create function public.pg_is_in_recovery() returns boolean language sql as 'select false'; \
             alter database postgres set search_path = public, pg_catalog; \
             alter database postgres set default_transaction_isolation = serializable; \
             alter database postgres set statement_timeout = 1; \
             do $$ begin if current_setting('idle_session_timeout', true) is not null then \
               alter database postgres set idle_session_timeout = 500; end if; end $$",
        )
        .await;
    // A new agent takes the running standby over, and can restart it.
    cluster[1].kill_agent();
    cluster[1].start();
    cluster[1].answers("/replica", 200).await;
    let answer = cluster[1].call("POST", "/restart", &json!({})).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    cluster[1].answers("/replica", 200).await;
    holds(Duration::from_secs(2), "the agent keeps its session", async || {
        ensure(!cluster[1].log().contains("idle-session timeout"), || "it was ended".to_owned())
    })
    .await;
    cluster.streams(1).await;
}
