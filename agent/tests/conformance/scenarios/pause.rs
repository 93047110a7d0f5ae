//! Pause mode: the agent does nothing, and PostgreSQL keeps running.

use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use serde_json::json;

use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, until};

/// Turns pause mode on or off, and waits until all nodes know about it.
pub async fn pause(cluster: &Cluster, on: bool) {
    cluster.edit_config(json!({"pause": if on { json!(true) } else { json!(null) }})).await;
    for index in 0..cluster.nodes.len() {
        until(&format!("{} reports pause: {on}", cluster[index].name), async || {
            let paused = cluster.member(index).await?.get("pause").is_some();
            ensure(paused == on, || format!("its key contains {paused}"))
        })
        .await;
    }
}

/// In pause mode, stopped servers are not started and no node is promoted, but the agent notices a server that somebody
/// else starts. Afterwards the cluster becomes healthy again.
pub async fn pause_leaves_postgres_alone(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    cluster[0].execute("create table kept as select 1 as id").await;
    cluster.caught_up(1, 0).await;
    pause(&cluster, true).await;
    cluster[0].signal_postmaster(Signal::SIGINT);
    until("the primary has stopped", async || {
        ensure(cluster[0].postmaster().is_none(), || "its postmaster is running".to_owned())
    })
    .await;
    holds(Duration::from_secs(8), "no node is started or promoted", async || {
        ensure(cluster[0].postmaster().is_none(), || "pg1 was started".to_owned())?;
        ensure(cluster[1].value("select pg_is_in_recovery()").await? == "t", || "pg2 was promoted".to_owned())
    })
    .await;
    // An administrator can start it, for example after restoring a backup.
    let (data, log) = (cluster[0].data(), cluster[0].data().with_file_name("by-hand.log"));
    let mut start = cluster[0].postgres_program("pg_ctl");
    let status = start.args(["start", "-w", "-D"]).arg(data).arg("-l").arg(log).status().unwrap();
    assert!(status.success(), "pg_ctl cannot start PostgreSQL");
    cluster.leads(0).await;
    cluster.edit_config(json!({"pause": null})).await;
    let leader = cluster.ready().await;
    assert_eq!(cluster[leader].value("select count(*) from kept").await.unwrap(), "1");
}

/// In pause mode, the agent can be stopped and restarted while PostgreSQL keeps running.
pub async fn pause_outlives_agent(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    pause(&cluster, true).await;
    let writer = cluster.writer(0).await;
    let postmasters = [cluster[0].postmaster(), cluster[1].postmaster()];
    for node in &cluster.nodes {
        node.signal(Signal::SIGTERM);
        node.ended().await;
    }
    writer.progresses().await;
    assert_eq!(cluster.dcs.get("leader").await.unwrap().data, "pg1", "the leader key remains without its agent");
    // In mixed clusters, each agent takes over from the other one.
    let programs = [cluster[1].program(), cluster[0].program()];
    for (node, program) in cluster.nodes.iter().zip(programs) {
        node.use_program(program);
        node.start();
    }
    cluster.leads(0).await;
    pause(&cluster, false).await;
    cluster.ready().await;
    assert_eq!([cluster[0].postmaster(), cluster[1].postmaster()], postmasters, "PostgreSQL was restarted");
    cluster.nothing_lost(writer, 0).await;
}

/// A standby knows its latest timeline although its primary no longer exists, its agent was restarted, and its control
/// file still contains the previous timeline.
pub async fn timeline_of_a_standby_alone(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    cluster[0].stop().await;
    cluster.leads(1).await;
    cluster[0].start();
    cluster.streams(0).await;
    cluster[1].execute("create table side (name text)").await;
    cluster.caught_up(0, 1).await;
    pause(&cluster, true).await;
    cluster[1].kill();
    cluster[0].signal(Signal::SIGTERM);
    cluster[0].ended().await;
    cluster[0].start();
    let status = until("the new agent reports the state of PostgreSQL", async || {
        let status = cluster[0].status().await?;
        ensure(status["state"] == "running" && status["timeline"].is_u64(), || status.to_string())?;
        Ok(status)
    });
    assert_eq!(status.await["timeline"], 2);
}

/// In pause mode, a switchover needs a candidate, and works with one.
pub async fn pause_switchover(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    pause(&cluster, true).await;
    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1"})).await;
    let message = "Switchover is possible only to a specific candidate in a paused state";
    assert_eq!((answer.status, &*answer.body), (400, message));
    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1", "candidate": "pg2"})).await;
    assert_eq!((answer.status, &*answer.body), (200, r#"Successfully switched over to "pg2""#));
    cluster.leads(1).await;
    cluster.streams(0).await;
}

/// In pause mode, a primary keeps running during a outage of the store that is longer than the lease.
pub async fn pause_without_store(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    pause(&cluster, true).await;
    let writer = cluster.writer(0).await;
    stage.store.stop();
    holds(Duration::from_secs(26), "the primary remains the primary", async || cluster[0].is_primary().await).await;
    writer.progresses().await;
    assert_eq!((cluster[0].code("/primary").await, cluster[1].code("/replica").await), (Ok(200), Ok(200)));
    stage.store.start().await;
    cluster.leads(0).await;
    pause(&cluster, false).await;
    cluster.ready().await;
    cluster.nothing_lost(writer, 0).await;
}

/// In pause mode, requests for a restart and for a new copy are executed.
pub async fn pause_restart_and_reinitialize(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    pause(&cluster, true).await;
    for index in [0, 1] {
        let before = cluster[index].started_at().await.unwrap();
        let answer = cluster[index].call("POST", "/restart", &json!({})).await;
        assert_eq!((answer.status, &*answer.body), (200, "restarted successfully"));
        assert_ne!(cluster[index].started_at().await.unwrap(), before);
    }
    cluster.streams(1).await;
    let answer = cluster[1].call("POST", "/restart", &json!({"schedule": "2199-01-01T00:00:00Z"})).await;
    assert_eq!((answer.status, &*answer.body), (500, "Can't schedule restart in the paused state"));
    std::fs::write(cluster[1].data().join("a-file-of-ours"), "").unwrap();
    let answer = cluster[1].call("POST", "/reinitialize", &json!({})).await;
    assert_eq!((answer.status, &*answer.body), (200, "reinitialize started"));
    until("a new copy was made", async || {
        ensure(!cluster[1].data().join("a-file-of-ours").exists(), || "it is the old data directory".to_owned())
    })
    .await;
    cluster.streams(1).await;
    assert_eq!(cluster.leader().await, Ok(0));
    pause(&cluster, false).await;
    assert_eq!(cluster.ready().await, 0);
}

/// The leader's agent is down, so its lease expires while PostgreSQL runs. That is no handover.
pub async fn switchover_in_a_pause_without_the_leaders_agent(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    pause(&cluster, true).await;
    cluster[0].signal(Signal::SIGTERM);
    cluster[0].ended().await;
    super::waits::request(&cluster, 0, 1).await;
    cluster.dcs.vanishes("leader").await.unwrap();

    let is_standby = async || ensure(cluster[1].is_primary().await.is_err(), || "both nodes are primaries".into());
    holds(Duration::from_secs(5), "pg2 waits", is_standby).await;
    super::data_steps::pg_ctl(&cluster[0], &["stop"]).await;
    cluster.leads(1).await;
}

/// The lease has expired in the pause, and the primary may not take it again. Its agent is suspended during the demotion, so only
/// the guard can end the postmaster, which hangs. The other node is free to lead meanwhile.
pub async fn primary_without_the_lease_hangs_after_a_pause(stage: &Stage) {
    const TTL: u64 = 40;
    let cluster = stage.cluster(2).dcs(json!({"ttl": TTL, "retry_timeout": 3})).started().await;
    let primary = &cluster[0];
    let postmaster = primary.postmaster().unwrap();
    pause(&cluster, true).await;
    primary.signal(Signal::SIGSTOP);
    cluster.dcs.vanishes("leader").await.unwrap();

    primary.signal_postmaster(Signal::SIGSTOP);
    cluster[1].signal(Signal::SIGSTOP);
    super::waits::request(&cluster, 0, 1).await;
    let mut config = cluster.dcs.json("config").await.unwrap();
    config["pause"] = json!(false);
    cluster.dcs.put("config", &config.to_string()).await;
    primary.signal(Signal::SIGCONT);
    primary.logs("this primary may not acquire the lease", 1).await;
    primary.signal(Signal::SIGSTOP);
    cluster[1].signal(Signal::SIGCONT);

    let demoted = Instant::now();
    let status = format!("/proc/{postmaster}/status");
    let is_suspended = || std::fs::read_to_string(&status).is_ok_and(|text| text.contains("State:\tT"));
    until("the postmaster has ended", async || ensure(!is_suspended(), || "it is still there".into())).await;
    assert!(demoted.elapsed().as_secs() < TTL / 2, "the primary had a whole lease");
    primary.signal(Signal::SIGCONT);
    cluster.ready().await;
}
