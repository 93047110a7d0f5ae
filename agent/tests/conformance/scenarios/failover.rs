//! Failover after the leader was stopped, crashed or killed, and how it rejoins.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

use crate::harness::wait::ensure;
use crate::harness::{Cluster, Program, Stage, process, until};

/// SIGTERM to the leader's agent: the standby takes over immediately with all acknowledged writes, and the old leader
/// rejoins as the synchronous standby. This is done in both directions, so that each agent has each role.
pub async fn stop_leader(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    for (old, new, timeline) in [(0, 1, 2), (1, 0, 3)] {
        let status = cluster[old].stop_with_status().await;
        // Patroni's key stays until its session expires.
        if cluster[old].program() == Program::Labrun {
            assert!(cluster.member(old).await.is_err(), "its member key is deleted");
            assert_eq!((status.code(), cluster[old].postmaster()), (Some(0), None));
        }
        cluster.leads(new).await;
        writer.progresses().await;
        assert_eq!(cluster.member(new).await.unwrap()["timeline"], timeline);
        let file = cluster[new].value("select pg_walfile_name(pg_current_wal_lsn())").await.unwrap();
        assert!(file.starts_with(&format!("{timeline:08}")), "{file}");
        cluster.synchronous(new, &[]).await;
        cluster[old].start();
        cluster.streams(old).await;
        cluster.synchronous(new, &[old]).await;
        cluster[old].answers("/sync", 200).await;
    }
    history_contains(&cluster, &[(1, "pg2"), (2, "pg1")]).await;
    cluster.nothing_lost(writer, 0).await;
}

/// A clean stop loses nothing in asynchronous mode either, because the standby has received the shutdown checkpoint.
pub async fn stop_leader_asynchronous(stage: &Stage) {
    let cluster = stage.cluster(3).started().await;
    let writer = cluster.writer(0).await;
    cluster[0].stop().await;
    let new = cluster.new_leader(0).await;
    writer.progresses().await;
    cluster[0].start();
    assert_eq!(cluster.ready().await, new);
    cluster.caught_up(0, new).await;
    cluster.nothing_lost(writer, new).await;
}

/// SIGKILL to the leader's postmaster: its agent restarts it as the leader, on the same timeline.
pub async fn crash_postmaster(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    let (old, key) = (cluster[0].postmaster(), cluster.dcs.get("leader").await.unwrap());
    cluster[0].signal_postmaster(Signal::SIGKILL);
    until("a new postmaster accepts writes", async || {
        ensure(cluster[0].postmaster() != old, || "there is no new postmaster".to_owned())?;
        cluster[0].is_primary().await
    })
    .await;
    cluster.leads(0).await;
    writer.progresses().await;
    cluster.streams(1).await;
    assert_eq!(cluster.member(0).await.unwrap()["timeline"], 1);
    cluster.synchronous(0, &[1]).await;
    cluster.nothing_lost(writer, 0).await;
    if cluster[0].program() == Program::Labrun {
        let now = cluster.dcs.get("leader").await.unwrap();
        assert_eq!((now.session, now.created), (key.session, key.created), "the lease was released");
        cluster.caught_up(1, 0).await;
        cluster[0].stop().await;
    }
}

/// SIGKILL to a replica's postmaster: it is restarted and streams again.
pub async fn crash_replica(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let old = cluster[1].postmaster();
    cluster[1].signal_postmaster(Signal::SIGKILL);
    until("a new postmaster is running", async || {
        let new = cluster[1].postmaster();
        ensure(new.is_some() && new != old, || format!("{new:?} instead of {old:?}"))
    })
    .await;
    cluster.streams(1).await;
    cluster[0].execute("create table after as select 1 as id").await;
    cluster.caught_up(1, 0).await;
    assert_eq!(cluster.leader().await, Ok(0));
}

/// SIGKILL to all processes on the leader's node: when its lease has expired, the standby takes over with all
/// acknowledged writes, and the old leader rejoins as a standby.
pub async fn kill_node(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let writer = cluster.writer(0).await;
    cluster[0].kill();
    cluster.leads(1).await;
    writer.progresses().await;
    cluster[0].start();
    cluster.streams(0).await;
    cluster.synchronous(1, &[0]).await;
    history_contains(&cluster, &[(1, "pg2")]).await;
    cluster.nothing_lost(writer, 1).await;
}

/// An agent that is killed and restarted within its lease takes over the running PostgreSQL and remains the leader.
/// The agent of a replica takes over its PostgreSQL too.
pub async fn restart_killed_agent(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let postmaster = cluster[0].postmaster();
    let session = cluster.dcs.get("leader").await.unwrap().session;
    cluster[0].kill_agent();
    cluster[0].start();
    until("the new agent holds the lease", async || {
        let owner = cluster.dcs.get("leader").await?.session;
        ensure(owner != session, || "the old session holds it".to_owned())
    })
    .await;
    assert_eq!(cluster.ready().await, 0);
    assert_eq!(cluster[0].postmaster(), postmaster, "PostgreSQL was restarted");
    assert_eq!(cluster.member(0).await.unwrap()["timeline"], 1);
    cluster[0].answers("/health", 200).await;

    let postmaster = cluster[1].postmaster();
    cluster[1].kill_agent();
    cluster[1].start();
    cluster[1].answers("/health", 200).await;
    assert_eq!(cluster.ready().await, 0);
    assert_eq!(cluster[1].postmaster(), postmaster, "the replica was restarted");
    assert_eq!(cluster[0].code("/primary").await, Ok(200));
    cluster[0].stop().await;
    cluster.leads(1).await;
}

/// A leader with writes that were not replicated has to run pg_rewind before it can follow: its rows on the old
/// timeline are replaced by those of the new leader, and no new copy is made. The user of pg_rewind has only the
/// privileges that it needs.
pub async fn rejoin_with_rewind(stage: &Stage) {
    let cluster = stage.cluster(2).with(rewinder()).started().await;
    cluster[0].execute("create table side (name text)").await;
    cluster.caught_up(1, 0).await;
    cluster[0].kill();
    cluster.leads(1).await;
    cluster[1].execute("insert into side values ('new timeline')").await;
    write_alone(&cluster, 0, "insert into side values ('old timeline')").await;
    let directory = std::os::unix::fs::MetadataExt::ino(&std::fs::metadata(cluster[0].data()).unwrap());

    cluster[0].start();
    cluster.streams(0).await;
    cluster.caught_up(0, 1).await;
    assert_eq!(cluster[0].value("select string_agg(name, ',') from side").await.unwrap(), "new timeline");
    assert_eq!(cluster.member(0).await.unwrap()["timeline"], 2);
    assert!(cluster[0].log().contains("running pg_rewind from"), "the log reports the rewind");
    assert_eq!(std::os::unix::fs::MetadataExt::ino(&std::fs::metadata(cluster[0].data()).unwrap()), directory);
}

/// The leader's keys disappear while it is running, as when its agent opens a new session: no other node takes over.
pub async fn leader_without_keys(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let postmaster = cluster[0].postmaster();
    for key in ["members/pg1", "leader"] {
        cluster.dcs.delete(key).await;
    }
    assert_eq!(cluster.ready().await, 0);
    assert_eq!(cluster.member(0).await.unwrap()["timeline"], 1);
    assert_eq!(cluster[0].postmaster(), postmaster, "PostgreSQL was restarted");
}

/// A separate user for pg_rewind, with only the privileges that it needs.
fn rewinder() -> Value {
    let rewinder = json!({"username": "rewinder", "password": "secret-of-the-rewinder"});
    json!({"postgresql": {"authentication": {"rewind": rewinder}}})
}

/// Like [`rejoin_with_rewind`], but no client writes, and the leader's WAL position is at the beginning of a segment.
/// The node rejoins without waiting for the WAL record that the background writer may write every 15 s. (Patroni waits
/// for it.)
pub async fn rejoin_while_nobody_writes(stage: &Stage) {
    let cluster = stage.cluster(2).with(rewinder()).started().await;
    cluster[0].kill();
    cluster.leads(1).await;
    write_alone(&cluster, 0, "create table side (name text)").await;
    let writer = "select pid from pg_stat_activity where backend_type = 'background writer'";
    let writer = Pid::from_raw(cluster[1].value(writer).await.unwrap().parse().unwrap());
    if cluster[0].program() == Program::Labrun {
        kill(writer, Signal::SIGSTOP).unwrap();
    }
    cluster[1].execute("checkpoint").await;
    cluster[1].execute("select pg_switch_wal()").await;
    cluster[0].start();
    cluster.streams(0).await;
    kill(writer, Signal::SIGCONT).unwrap();
    assert!(cluster[0].log().contains("running pg_rewind from"), "the log reports the rewind");
}

/// Runs `sql` on the data directory of a stopped node, so that no other node receives it: crash recovery, then a
/// transaction on the old timeline.
async fn write_alone(cluster: &Cluster, index: usize, sql: &str) {
    let single = cluster[index].postgres_program("postgres");
    let mut command = std::process::Command::new("sh");
    command.current_dir(&cluster[index].dir);
    command.args(["-c", r#"sql=$1; shift; printf '%s\n' "$sql" | "$@""#, "sh", sql]).arg(single.get_program());
    command.args(["--single", "-D"]).arg(cluster[index].data()).arg("postgres");
    let output = process::run(command, std::time::Duration::from_secs(60)).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    assert!(!output.stderr.contains("ERROR"), "{output:?}");
}

/// Waits until the history contains one entry for each failover: the timeline that ended, and the new leader.
pub async fn history_contains(cluster: &Cluster, expected: &[(u64, &str)]) {
    until("the history contains each failover", async || {
        let history = cluster.dcs.json("history").await?;
        let entries = history.as_array().ok_or("not a list")?;
        let found: Vec<_> = entries.iter().map(|e| (e[0].as_u64(), e[4].as_str())).collect();
        let expected: Vec<_> = expected.iter().map(|(timeline, name)| (Some(*timeline), Some(*name))).collect();
        ensure(found == expected, || history.to_string())
    })
    .await;
}
