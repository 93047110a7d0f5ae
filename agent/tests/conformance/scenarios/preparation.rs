//! What a leader settles before it stops, and what it checks afterwards (docs/agent/guarantees.md).

use std::process::Command;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

use super::modes::Mode;
use super::waits::{is_archived, request, started, switch_over};
use crate::harness::archive::end_wal_file;
use crate::harness::consumer::{Confirms, Consumer};
use crate::harness::obstacles::{self, Obstacle, SLOT};
use crate::harness::subscriber::{self, FEED, Subscriber};
use crate::harness::wait::{LIMIT, ensure};
use crate::harness::{Cluster, Stage, machine, process, sql, until};

/// Only the leader has the subscriber's slot.
pub(super) async fn with_a_slot_at_risk(stage: &Stage, parameters: Value, yaml: Value) -> Cluster {
    let dcs = json!({
        "ignore_slots": [{"name": FEED}],
        "maximum_lag_on_failover": 1 << 30,
        "postgresql": {"parameters": {"wal_level": "logical"}},
    });
    stage.cluster(2).dcs(dcs).dcs(json!({"postgresql": {"parameters": parameters}})).with(yaml).started().await
}

/// Returns the reason.
pub(super) async fn is_refused(cluster: &Cluster) -> String {
    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1", "candidate": "pg2"})).await;
    assert!(answer.status == 503 && answer.body.starts_with("Switchover failed: "), "{}", answer.body);
    answer.body
}

/// PostgreSQL has ended the sender of a blocked subscriber. When it has caught up, the same request succeeds.
pub async fn sender_of_a_subscriber_times_out(stage: &Stage) {
    let cluster = with_a_slot_at_risk(stage, json!({"wal_sender_timeout": "15s"}), json!({})).await;
    let subscriber = Subscriber::start(stage, &cluster, 0).await;
    let (lock, postmaster) = (subscriber.block().await, cluster[0].postmaster());
    subscriber::publish(&cluster[0], 1, 100).await;
    assert!(is_refused(&cluster).await.contains("slot feed, whose consumer has not confirmed"));
    cluster[0].logs("due to replication timeout", 1).await;
    assert!(is_refused(&cluster).await.contains("slot feed, from which no consumer streams"));
    assert_eq!(cluster[0].postmaster(), postmaster);
    drop(lock);
    switch_over(&cluster, 0, 1).await;
    subscriber.catches_up(&cluster[1]).await;
}

/// The subscriber is blocked only after the checks, so the leader returns. That also works in a pause.
pub async fn subscriber_stalls_after_the_checks(stage: &Stage) {
    let hook = json!({"postgresql": {"before_stop": "sh -c 'while test -e hold; do sleep 0.1; done'"}});
    let cluster = with_a_slot_at_risk(stage, json!({"wal_sender_timeout": "6s"}), hook).await;
    let subscriber = Subscriber::start(stage, &cluster, 0).await;
    for round in [1, 2] {
        cluster.edit_config(json!({"pause": round == 2})).await;
        std::fs::write(cluster[0].dir.join("hold"), "").unwrap();
        let stall = async {
            cluster[0].logs("the stop waits for the script before_stop", round).await;
            let lock = subscriber.block().await;
            subscriber::publish(&cluster[0], round as u64, 100).await;
            std::fs::remove_file(cluster[0].dir.join("hold")).unwrap();
            lock
        };
        drop(tokio::join!(is_refused(&cluster), stall));
        cluster.leads(0).await;
        subscriber.catches_up(&cluster[0]).await;
        cluster.caught_up(1, 0).await;
    }
}

/// A session that outlives the clients, as a restarted background worker does, commits while the leader waits for the
/// consumer. The consumer then confirms everything but that commit.
pub async fn commit_during_the_last_wait(stage: &Stage) {
    let hook = json!({"postgresql": {"before_stop": "sh -c 'while test -e hold; do sleep 0.1; done'"}});
    let cluster = with_a_slot_at_risk(stage, json!({}), hook).await;
    let leader = &cluster[0];
    let consumer = Consumer::start(leader, Confirms::Every(Duration::from_millis(200))).await;
    std::fs::write(leader.dir.join("hold"), "").unwrap();
    let confirm = |position: &str| format!("select pg_replication_slot_advance('{FEED}', {position})");
    let await_the_wait = "do $$ declare begun timestamptz := clock_timestamp(); begin \
        while not exists (select from pg_stat_activity where query like '%confirmed_flush_lsn <%' \
            and query_start > begun and pid <> pg_backend_pid()) loop \
        perform pg_sleep(0.01), pg_stat_clear_snapshot(); end loop; end $$";
    let late_commit = async {
        leader.logs("the stop waits for the script before_stop", 1).await;
        drop(consumer);
        cluster.shows(0, "select active from pg_replication_slots where slot_type = 'logical'", "f").await;
        leader.execute("create table early ()").await;
        let mut psql = Command::new(machine::postgres_bin().join("psql"));
        psql.arg(format!("host={} user={} dbname=postgres replication=database", leader.address, sql::SUPERUSER));
        psql.current_dir(&leader.dir).env("PGPASSWORD", sql::SUPERUSER_PASSWORD);
        psql.args(["-X", "-c", await_the_wait, "-c", "checkpoint"]);
        psql.args(["-c", "create table late as select pg_current_wal_flush_lsn()", "-c", &confirm("(table late)")]);
        let let_go = async {
            cluster.shows(0, "select count(*) from pg_stat_activity where query like 'do %'", "1").await;
            std::fs::remove_file(leader.dir.join("hold")).unwrap();
        };
        let (session, ()) = tokio::join!(process::run(psql, LIMIT), let_go);
        assert!(session.stdout.contains("SELECT 1"), "{session:?}");
    };
    assert!(tokio::join!(is_refused(&cluster), late_commit).0.contains("whose consumer has not confirmed"));
    cluster.leads(0).await;
}

/// The next agent finds a clean shutdown and a candidate with all WAL, but not what the subscriber has confirmed.
pub async fn agent_is_killed_during_the_stop(stage: &Stage) {
    let hook = json!({"postgresql": {"before_stop": "sh -c 'while test -e hold; do sleep 0.1; done'"}});
    let cluster = with_a_slot_at_risk(stage, json!({"wal_sender_timeout": "4s"}), hook).await;
    let (leader, subscriber) = (&cluster[0], Subscriber::start(stage, &cluster, 0).await);
    std::fs::write(leader.dir.join("hold"), "").unwrap();
    request(&cluster, 0, 1).await;
    leader.logs("the stop waits for the script before_stop", 1).await;
    let lock = subscriber.block().await;
    subscriber::publish(leader, 1, 100).await;
    std::fs::remove_file(leader.dir.join("hold")).unwrap();
    until("the shutdown begins", async || ensure(leader.value("select 1").await.is_err(), String::new)).await;
    leader.kill_agent();
    until("PostgreSQL has ended", async || ensure(leader.postmaster().is_none(), String::new)).await;
    leader.start();
    cluster.leads(0).await;
    drop(lock);
    subscriber.catches_up(leader).await;
    until("the cluster is healthy", async || Mode::Asynchronous.is_healthy(&cluster).await).await;
    switch_over(&cluster, 0, 1).await;
}

/// It needs longer for one transaction than a shutdown may stall, and clients write meanwhile.
pub async fn slow_subscriber_on_a_socket(stage: &Stage) {
    let cluster = with_a_slot_at_risk(stage, json!({}), json!({})).await;
    let subscriber = Subscriber::through(&cluster[0].dir.display().to_string(), stage, &cluster, 0).await;
    subscriber::publish(&cluster[0], 1, 25_000).await;
    let client = sql::connect(cluster[0].address, sql::PORT, LIMIT).await.unwrap();
    tokio::spawn(async move {
        while client.batch_execute("insert into feed values (2, ''); select pg_sleep(0.05)").await.is_ok() {}
    });
    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1"})).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    cluster.leads(1).await;
    subscriber.catches_up(&cluster[1]).await;
}

/// The same when the leader's agent ends.
pub async fn leader_ends_after_its_subscriber(stage: &Stage) {
    let cluster = with_a_slot_at_risk(stage, json!({}), json!({})).await;
    let subscriber = Subscriber::start(stage, &cluster, 0).await;
    let lock = subscriber.block().await;
    subscriber::publish(&cluster[0], 1, 100).await;
    cluster[0].signal(Signal::SIGTERM);
    cluster[0].logs("the stop waits for logical consumers", 1).await;
    subscriber::publish(&cluster[0], 2, 100).await;
    assert_eq!(cluster[0].code("/primary").await, Ok(200));
    drop(lock);
    cluster.leads(1).await;
    subscriber.catches_up(&cluster[1]).await;
}

/// The standby with the higher priority cannot be asked for its slot.
pub async fn only_one_candidate_shows_its_slot(stage: &Stage) {
    let rewind = json!({"postgresql": {"authentication": {"rewind": {"username": "rewinder", "password": "secret"}}}});
    let plan = stage.cluster(3).dcs(obstacles::settings()).with(rewind);
    let cluster = plan.node(2, json!({"tags": {"failover_priority": 5}})).started().await;
    cluster.edit_config(obstacles::permanent_slot(true)).await;
    for standby in [1, 2] {
        cluster.shows(standby, "select slot_name from pg_replication_slots where slot_type = 'logical'", SLOT).await;
    }
    until("the cluster is healthy", async || Mode::Asynchronous.is_healthy(&cluster).await).await;
    let _consumer = Obstacle::consumer(&cluster, 0).await;
    let mut clients = Vec::new();
    while let Ok(client) = sql::connect(cluster[2].address, sql::PORT, LIMIT).await {
        clients.push(client);
    }
    let answer = cluster[0].call("POST", "/switchover", &json!({"leader": "pg1"})).await;
    assert_eq!(answer.body, "Successfully switched over to \"pg2\"");
}

/// The shutdown is clean although the candidate lacks commits. The leader returns even with `primary_start_timeout: 0`.
pub async fn sender_of_the_candidate_times_out(stage: &Stage) {
    let dcs = json!({"primary_start_timeout": 0, "postgresql": {"parameters": {"wal_sender_timeout": "4s"}}});
    let hook = json!({"postgresql": {"before_stop": "sh -c 'while test -e hold; do sleep 0.1; done'"}});
    let cluster = stage.cluster(2).dcs(dcs).with(hook).started().await;
    std::fs::write(cluster[0].dir.join("hold"), "").unwrap();
    let stall = async {
        cluster[0].logs("the stop waits for the script before_stop", 1).await;
        kill(cluster[1].receiver().unwrap(), Signal::SIGSTOP).unwrap();
        cluster[0].execute("create table last as select 1 as n").await;
        std::fs::remove_file(cluster[0].dir.join("hold")).unwrap();
    };
    assert!(tokio::join!(is_refused(&cluster), stall).0.contains("no candidate has received the last WAL"));
    cluster.leads(0).await;
    assert_eq!(cluster[0].value("select n from last").await.unwrap(), "1");
}

/// There is no shutdown checkpoint. The leader returns if the candidate lacks a commit, and otherwise hands over.
pub async fn crash_during_the_shutdown(stage: &Stage) {
    let hook = json!({"postgresql": {"before_stop": "sh -c 'while test -e hold; do sleep 0.1; done'"}});
    let cluster = stage.cluster(2).dcs(json!({"primary_start_timeout": 0})).with(hook).started().await;
    let leader = &cluster[0];
    for (round, is_sent) in [(1, false), (2, true)] {
        until("the cluster is healthy", async || Mode::Asynchronous.is_healthy(&cluster).await).await;
        std::fs::write(leader.dir.join("hold"), "").unwrap();
        let crash = async {
            leader.logs("the stop waits for the script before_stop", round).await;
            // The last commit is in another file than the last checkpoint, after records that span pages.
            leader.execute("select pg_logical_emit_message(true, '', repeat('x', 100000)), pg_switch_wal()").await;
            leader.execute(&format!("create table last_{round} as select generate_series(1, 1000)")).await;
            cluster.caught_up(1, 0).await;
            // A sender that does not react also keeps the shutdown from writing its checkpoint.
            let sender = leader.value("select pid from pg_stat_replication").await.unwrap();
            kill(Pid::from_raw(sender.parse().unwrap()), Signal::SIGSTOP).unwrap();
            if !is_sent {
                leader.execute(&format!("insert into last_{round} values (0)")).await;
            }
            std::fs::remove_file(leader.dir.join("hold")).unwrap();
            leader.logs("received fast shutdown request", round).await;
            leader.signal_postgres(Signal::SIGKILL);
        };
        let request = json!({"leader": "pg1", "candidate": "pg2"});
        let answer = tokio::join!(leader.call("POST", "/switchover", &request), crash).0;
        let (next, rows) = if is_sent { (1, "1000") } else { (0, "1001") };
        let now_leading = until("a node leads", async || cluster.leader().await).await;
        cluster.leads(now_leading).await;
        let found = cluster[now_leading].value(&format!("select count(*) from last_{round}")).await.unwrap();
        assert_eq!((now_leading, &*found), (next, rows), "{}", answer.body);
        let expected = if is_sent { "Successfully switched over" } else { "no candidate has received the last WAL" };
        assert!(answer.body.contains(expected), "{}", answer.body);
    }
    cluster.streams(0).await;
}

/// Each call takes longer than `retry_timeout`, and another server has archived timeline 2.
pub async fn switchover_skips_a_used_timeline(stage: &Stage) {
    let cluster = started(stage, 2, Mode::Synchronous, json!({})).await;
    is_archived(&cluster, &end_wal_file(&cluster[0]).await).await;
    std::fs::write(obstacles::archive(&cluster).join("00000002.history"), "1\t0/1000000\ta restored copy\n").unwrap();
    let slow = Obstacle::slow(&cluster, &["restore_command"], Duration::from_secs(6));
    switch_over(&cluster, 0, 1).await;
    let file = end_wal_file(&cluster[1]).await;
    assert_eq!(&file[..8], "00000003");
    assert!(cluster[1].log().contains("interrupting it"));
    drop(slow);
    is_archived(&cluster, &file).await;
    cluster.streams(0).await;
}

/// The way that the refusal names works.
pub async fn switchover_with_a_silent_archive(stage: &Stage) {
    let cluster = started(stage, 2, Mode::Synchronous, json!({})).await;
    let _hung = Obstacle::slow(&cluster, &["restore_command"], Duration::from_secs(3600));
    let postmaster = cluster[0].postmaster();
    assert!(is_refused(&cluster).await.contains("`restore_command` of pg2 has not answered within 60 s"));
    assert_eq!(cluster[0].postmaster(), postmaster);
    cluster.edit_config(json!({"postgresql": {"recovery_conf": null}})).await;
    cluster.shows(1, "show restore_command", "").await;
    request(&cluster, 0, 1).await;
    cluster.leads(1).await;
}

/// Neither a restart nor a rejoin waits for a command that reads its file and logs a failure again and again.
pub async fn archiver_only_logs_its_attempts(stage: &Stage) {
    let command =
        "while test -e ../away; do { head -c 99 >/dev/null; sleep 1; } <%p; echo retrying >&2; echo >>../tries; done";
    let dcs = json!({"postgresql": {"parameters": {"archive_mode": "on", "archive_command": command}}});
    let cluster = stage.cluster(2).dcs(dcs).started().await;
    let node = &cluster[0];
    std::fs::write(node.dir.join("away"), "").unwrap();
    let file = end_wal_file(node).await;
    until("the archiver tries", async || ensure(node.dir.join("tries").exists(), String::new)).await;
    assert_eq!(node.call("POST", "/restart", &json!({})).await.status, 200);
    cluster.caught_up(1, 0).await;
    cluster.lose_leader(0).await;
    cluster.leads(1).await;
    node.start();
    cluster.streams(0).await;
    assert!(node.dir.join(".data.unarchived").join(file).exists());
}
