//! Diverged data that is hard to recognise, or that pg_rewind does not repair.

use std::process::Command;

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use super::data_steps::{diverge, forced, names, pg_ctl, reinitialize, rejoins, script};
use crate::harness::settings::REPLICATOR;
use crate::harness::wait::ensure;
use crate::harness::{Cluster, Stage, until};

/// A failed pg_rewind costs no data unless the operator allows that. It is repeated if it has changed nothing. Otherwise
/// the data is not started, not even on request or by the next agent.
pub async fn failed_rewind_keeps_the_data(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let (node, saved) = (&cluster[0], stage.folder("saved"));
    diverge(&cluster, 0, 1).await;
    // The WAL disappears between crash recovery and pg_rewind.
    let hide = format!("case $1 in -D) mv $2/pg_wal/0* {} || true;; esac\nexec pg_rewind \"$@\"", saved.display());
    let wrapper = script(stage, "rewind.sh", &hide);
    node.reconfigure(&json!({"postgresql": {"bin_name": {"pg_rewind": wrapper}}}));
    node.start();
    node.logs("pg_rewind: error: could not read WAL record", 2).await;
    assert!(!node.log().contains("making a new copy"));
    let restore = format!("mv {}/* $2/pg_wal\nexec pg_rewind \"$@\"", saved.display());
    std::fs::rename(script(stage, "next.sh", &restore), &wrapper).unwrap();
    rejoins(&cluster, 0).await;
    assert!(node.log().contains("rewound to the timeline"));

    // pg_rewind cannot overwrite a file.
    let node = &cluster[1];
    std::fs::write(cluster[0].data().join("notes"), "theirs").unwrap();
    diverge(&cluster, 1, 0).await;
    let notes = node.data().join("notes");
    std::fs::write(&notes, "ours").unwrap();
    std::fs::set_permissions(&notes, std::os::unix::fs::PermissionsExt::from_mode(0o444)).unwrap();
    node.start();
    node.logs("the data is kept", 1).await;
    assert!(node.log().contains("could not open target file"));
    node.stop().await;
    let before = node.log().matches("the data is kept").count();
    node.start();
    node.logs("the data is kept", before + 1).await;
    assert_eq!(node.call("POST", "/restart", &json!({})).await.status, 503);
    assert_eq!((node.postmaster(), std::fs::read_to_string(&notes).unwrap()), (None, "ours".into()));
    std::fs::remove_file(cluster[0].data().join("notes")).unwrap();
    reinitialize(&cluster, 1, forced()).await;
}

/// If the operator forbids it, no copy takes the place of a pg_rewind that cannot work. A directory that the operator
/// has saved outlives the copy, whatever its name is.
pub async fn no_copy_against_the_setting(stage: &Stage) {
    let removes = |on: bool| json!({"postgresql": {"remove_data_directory_on_rewind_failure": on}});
    let yaml = json!({"postgresql": {"parameters": {"unix_socket_directories": "."}}});
    let cluster = stage.cluster(2).dcs(removes(false)).with(yaml).started().await;
    let node = &cluster[0];
    diverge(&cluster, 0, 1).await;
    node.start();
    node.logs("the data is kept", 1).await;
    let saved = stage.folder(&format!("{}/pg1/data.diverged", cluster.scope));
    std::fs::write(saved.join("rows"), "").unwrap();
    cluster.patch_config(1, removes(true)).await;
    rejoins(&cluster, 0).await;
    node.logs("removed the old data directory", 1).await;
    assert_eq!(names(&saved), ["rows"]);
    assert!(!node.dir.join("data.diverged.2").exists());
}

/// A new leader is still on the old timeline until it is promoted. That must not pass for the timeline to follow.
pub async fn leader_still_in_recovery(stage: &Stage) {
    let gate = stage.path().join("promote-now");
    let hook = script(stage, "hook.sh", &format!("until [ -e {} ]; do sleep 0.1; done", gate.display()));
    let cluster = stage.cluster(2).node(1, json!({"postgresql": {"pre_promote": hook}})).started().await;
    cluster.caught_up(1, 0).await;
    cluster[1].stop().await;
    cluster[0].execute("create table lost (id int)").await;
    cluster.lose_leader(0).await;
    cluster[1].start();
    until("pg2 holds the lease", async || ensure(cluster.leader().await? == 1, String::new)).await;
    cluster[0].start();
    cluster[0].logs("the leader is not a primary yet", 1).await;
    std::fs::write(gate, "").unwrap();
    rejoins(&cluster, 0).await;
    let log = cluster[0].log();
    let (before, _) = log.split_once("rewound to the timeline").unwrap();
    assert!(!before.contains("starting as a standby"));
}

/// The agent finds a running standby of the leader that refuses connections and has diverged.
pub async fn adopted_standby_has_diverged(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let node = &cluster[0];
    diverge(&cluster, 0, 1).await;
    let source = format!("host={} port=5432 user={REPLICATOR} application_name=pg1", cluster[1].address);
    let settings = format!("recovery_target_timeline = 'latest'\nprimary_conninfo = '{source}'\n");
    let file = node.data().join("postgresql.conf");
    std::fs::write(&file, std::fs::read_to_string(&file).unwrap() + &settings).unwrap();
    std::fs::write(node.data().join("standby.signal"), "").unwrap();
    pg_ctl(node, &["start", "--log=by-hand.log", "--options=-c hot_standby=off"]).await;
    node.start();
    rejoins(&cluster, 0).await;
    assert!(node.log().contains("does not answer and has diverged"));
}

/// A standby starts with the new timeline's history file, as from an archive, and with WAL beyond the switch that it has
/// not replayed yet. Its WAL receiver then reports the new timeline, although it can never replay that.
pub async fn standby_receives_a_timeline_that_it_cannot_replay(stage: &Stage) {
    let cluster = with_a_missed_switch(stage).await;
    cluster[2].start();
    cluster[2].logs("rewound to the timeline", 1).await;
    rejoins(&cluster, 2).await;
}

/// The agent asks its own server by a replication connection, which is refused at first.
pub async fn missed_switch_is_found_after_a_refused_login(stage: &Stage) {
    let cluster = with_a_missed_switch(stage).await;
    let node = &cluster[2];
    let clients = "host all all 127.0.0.0/8 md5";
    node.reconfigure(&json!({"postgresql": {"pg_hba": [clients]}}));
    node.start();
    node.logs("no pg_hba.conf entry for replication", 1).await;

    node.reconfigure(&json!({"postgresql": {"pg_hba": [clients, "host replication all 127.0.0.0/8 md5"]}}));
    node.signal(Signal::SIGHUP);
    node.logs("rewound to the timeline", 1).await;
    rejoins(&cluster, 2).await;
}

/// pg3 is down. It has the history file of the new timeline, and WAL of the old one beyond the switch.
async fn with_a_missed_switch(stage: &Stage) -> Cluster {
    let cluster = stage.cluster(3).started().await;
    let node = &cluster[2];
    cluster.caught_up(2, 0).await;
    cluster.caught_up(1, 0).await;
    cluster[1].stop().await;
    // Its control file does not show the WAL that it receives now.
    node.signal(Signal::SIGSTOP);
    node.execute("select pg_wal_replay_pause()").await;
    cluster[0].execute("create table lost as select generate_series(1, 5000) as id").await;
    let end = cluster[0].value("select pg_current_wal_flush_lsn()").await.unwrap();
    cluster.shows(2, &format!("select pg_last_wal_receive_lsn() >= '{end}'"), "t").await;
    node.kill();
    cluster.dcs.delete("members/pg3").await;
    cluster.lose_leader(0).await;
    cluster[1].start();
    cluster.leads(1).await;
    let history = "pg_wal/00000002.history";
    let (from, to) = (cluster[1].data().join(history), node.data().join(history));
    assert!(Command::new("cp").arg("--preserve").args([from, to]).status().unwrap().success());
    cluster
}

/// Three nodes. pg3 may not lead, and keeps running with a commit that pg2 lacks. The leader is lost, and pg2 is stopped.
async fn with_a_standby_that_will_diverge(stage: &Stage, settings: Value) -> Cluster {
    let tags = json!({"tags": {"nofailover": true}});
    let cluster = stage.cluster(3).node(2, tags).node(2, settings).started().await;
    cluster.caught_up(1, 0).await;
    cluster[1].stop().await;
    cluster[0].execute("create table lost (id int)").await;
    cluster.caught_up(2, 0).await;
    cluster.lose_leader(0).await;
    cluster
}

/// Before the leader's first checkpoint, pg_rewind succeeds without a change.
pub async fn rewind_without_an_effect(stage: &Stage) {
    let first_call = "case $1 in -D) test -e called || { touch called; exit 0; };; esac";
    let wrapper = script(stage, "rewind.sh", &format!("{first_call}\nexec pg_rewind \"$@\""));
    let settings = json!({"postgresql": {"bin_name": {"pg_rewind": wrapper}}});
    let cluster = with_a_standby_that_will_diverge(stage, settings).await;

    cluster[1].start();
    cluster.leads(1).await;
    rejoins(&cluster, 2).await;
    assert!(cluster[2].dir.join("called").exists());
}

/// The stop before pg_rewind becomes an immediate one, so the control file does not show the replayed commit.
pub async fn diverged_standby_stops_uncleanly(stage: &Stage) {
    let settings = json!({"postgresql": {"parameters": {"bgwriter_lru_maxpages": 0}}});
    let cluster = with_a_standby_that_will_diverge(stage, settings).await;
    cluster[2].signal_child("checkpointer", Signal::SIGSTOP);

    cluster[1].start();
    cluster.leads(1).await;
    cluster[2].logs("requesting an immediate one", 1).await;
    rejoins(&cluster, 2).await;
}

/// The standby has compared its data with the leader's first timeline, and then followed it to a second one under the same lease.
pub async fn standby_crashes_while_its_leader_stops(stage: &Stage) {
    let gate = stage.folder("gate").join("closed");
    let before_stop = script(stage, "before_stop.sh", &format!("while test -e {}; do sleep 0.1; done", gate.display()));
    let settings = json!({"postgresql": {"use_pg_rewind": false, "remove_data_directory_on_diverged_timelines": true}});
    let plan = stage.cluster(2).dcs(settings).node(0, json!({"postgresql": {"before_stop": before_stop}}));
    let cluster = plan.started().await;
    let (leader, standby) = (&cluster[0], &cluster[1]);

    // Its agent would ask again if it saw the standby between the timelines.
    standby.signal(Signal::SIGSTOP);
    std::fs::write(leader.data().join("standby.signal"), "").unwrap();
    pg_ctl(leader, &["stop"]).await;
    cluster.shows(0, "select substr(pg_walfile_name(pg_current_wal_lsn()), 8, 1)", "2").await;
    leader.execute("create table later (); checkpoint").await;
    cluster.shows(1, "select count(*) from later", "0").await;
    standby.execute("checkpoint").await;
    standby.signal(Signal::SIGCONT);
    let publishes = async |index: usize, timeline: Value| {
        until("the member key has the timeline", async || {
            let member = cluster.member(index).await?;
            ensure(member["timeline"] == timeline, || member.to_string())
        })
        .await
    };
    publishes(1, json!(2)).await;

    std::fs::write(&gate, "").unwrap();
    leader.signal(Signal::SIGTERM);
    publishes(0, Value::Null).await;
    let postmaster = standby.postmaster();
    standby.signal_postgres(Signal::SIGKILL);
    until("the standby starts again", async || {
        assert!(!standby.log().contains("making a new copy"), "the standby gives up its data");
        ensure(standby.postmaster().is_some_and(|pid| Some(pid) != postmaster), || "it is down".into())
    })
    .await;

    std::fs::remove_file(&gate).unwrap();
    cluster.leads(1).await;
}

/// The log tells why a crash recovery has failed.
pub async fn output_of_a_failed_crash_recovery(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let (node, wal) = (&cluster[0], cluster[0].data().join("pg_wal"));
    cluster.lose_leader(0).await;
    for name in names(&wal).iter().filter(|name| name.len() == 24) {
        std::fs::remove_file(wal.join(name)).unwrap();
    }
    node.start();
    node.logs("crash recovery: postgres failed", 1).await;
    let log = node.log();
    let line = log.lines().find(|line| line.contains("crash recovery: postgres failed")).unwrap();
    assert!(line.contains("could not locate a valid checkpoint record"), "{line}");
}
