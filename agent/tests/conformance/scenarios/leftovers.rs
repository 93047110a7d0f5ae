//! What the agent remembers from earlier, or does not find, is no fact about the present.

use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::data_steps::{script, start_by_hand};
use super::pause::pause;
use super::starting_members::control_starts;
use crate::harness::sql::SUPERUSER_PASSWORD;
use crate::harness::wait::ensure;
use crate::harness::{Stage, until};

/// The operator has repaired the failed restart by hand. A later crash is then an ordinary one.
pub async fn crash_long_after_a_failed_restart(stage: &Stage) {
    let cluster = stage.cluster(2).prepared();
    control_starts(stage, &cluster[0]);
    cluster.start().await;
    pause(&cluster, true).await;
    let broken = cluster[0].dir.join("broken");
    std::fs::write(&broken, "").unwrap();
    assert_ne!(cluster[0].call("POST", "/restart", &json!({})).await.status, 200);
    std::fs::remove_file(broken).unwrap();
    start_by_hand(&cluster[0]).await;
    cluster.leads(0).await;
    pause(&cluster, false).await;
    assert_eq!(cluster.ready().await, 0);

    let started = cluster[0].started_at().await.unwrap();
    cluster[0].signal_postmaster(Signal::SIGKILL);
    until("it runs again", async || ensure(cluster[0].started_at().await? != started, || "not yet".into())).await;
    assert_eq!(cluster.ready().await, 0);
}

/// In a pause, only the request makes the agent copy the leader.
pub async fn reinit_of_an_empty_directory(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    pause(&cluster, true).await;
    cluster[1].kill();
    std::fs::remove_dir_all(cluster[1].data()).unwrap();
    let copies = || cluster[1].log().matches("bootstrapped from").count();
    let before = copies();
    cluster[1].start();
    until("it is back without data", async || {
        let member = cluster.member(1).await?;
        ensure(member["role"] == "uninitialized", || member.to_string())
    })
    .await;

    assert_eq!(cluster[1].call("POST", "/reinitialize", &json!({})).await.status, 200);
    cluster.streams(1).await;
    assert_eq!(copies(), before + 1);
}

/// A new container brings its own postgresql.conf. The agent cannot log in, so it cannot correct the sync key either.
pub async fn leader_starts_with_a_replaced_configuration(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).started().await;
    cluster.synchronous(0, &[1]).await;
    let set_password = |password| {
        cluster[0].reconfigure(&json!({"postgresql": {"authentication": {"superuser": {"password": password}}}}));
    };
    cluster[1].signal(Signal::SIGSTOP);
    cluster[1].signal_postgres(Signal::SIGSTOP);
    cluster[0].kill();
    std::fs::write(cluster[0].data().join("postgresql.conf"), "").unwrap();
    set_password("wrong");
    cluster[0].start();
    until("it is a primary again", async || cluster[0].is_primary().await).await;
    assert!(cluster[0].rows("create table alone ()").await.is_err(), "a commit has not waited for the standby");

    set_password(SUPERUSER_PASSWORD);
    cluster[0].signal(Signal::SIGHUP);
    cluster[1].signal_postgres(Signal::SIGCONT);
    cluster[1].signal(Signal::SIGCONT);
    let leader = cluster.ready().await;
    cluster[leader].execute("create table together ()").await;
}

/// initdb's postgresql.conf is not the agent's either. The script's client ignores `PGOPTIONS`, like JDBC.
pub async fn commits_of_a_bootstrap_wait_for_nobody(stage: &Stage) {
    let program = script(stage, "fill.sh", "psql \"$1\" -c 'set synchronous_commit = on' -c 'create table filled ()'");
    let plan = stage.cluster(1).dcs(json!({"synchronous_mode": true}));
    let cluster = plan.with(json!({"bootstrap": {"post_bootstrap": program}})).started().await;
    assert_eq!(cluster[0].value("select count(*) from filled").await.unwrap(), "0");
}

/// Without a position, the other members would pass this standby over.
pub async fn slow_standby_reports_its_position_in_a_race(stage: &Stage) {
    let cluster = stage.cluster(2).node(1, json!({"tags": {"nofailover": true}})).started().await;
    cluster.lose_leader(0).await;
    cluster[1].logs("not allowed to promote", 1).await;

    cluster[1].signal_postgres(Signal::SIGSTOP);
    let resume = async {
        tokio::time::sleep(Duration::from_millis(800)).await;
        cluster[1].signal_postgres(Signal::SIGCONT);
    };
    let (status, ()) = tokio::join!(cluster[1].status(), resume);
    let status = status.unwrap();
    assert!(status["xlog"]["replayed_location"].is_u64(), "{status}");
}

/// The leader's keys are gone, but its primary runs. Only its late answer shows that.
pub async fn leader_without_keys_answers_slowly(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    cluster[0].signal(Signal::SIGSTOP);
    cluster.dcs.delete("members/pg1").await;
    cluster.dcs.delete("leader").await;
    tokio::time::sleep(Duration::from_millis(900)).await;
    cluster[0].signal(Signal::SIGCONT);

    assert_eq!(cluster.ready().await, 0);
    assert_eq!(cluster.member(0).await.unwrap()["timeline"], 1);
}
