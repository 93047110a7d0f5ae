//! Nothing that goes wrong with a pooler or with `route` keeps the leader or the clients waiting for long.

use std::os::unix::fs::PermissionsExt;

use nix::sys::signal::Signal;
use serde_json::json;

use super::bouncer::{Bouncer, entry, reached, signal};
use super::switch_over;
use crate::harness::sql::{SUPERUSER, SUPERUSER_PASSWORD};
use crate::harness::wait::ensure;
use crate::harness::{Stage, until};

const GIVES_UP: &str = "does not hold all its clients";

/// A long transaction, and a PgBouncer that is frozen or restarted.
pub async fn pooler_limits(stage: &Stage) {
    let cluster = stage.cluster(2).dcs(json!({"pooler_pause_timeout": 60})).started().await;
    let mut bouncer = Bouncer::start(stage, "bouncer", &entry("app", &cluster[0]), "").await;
    let _route = bouncer.route(stage, &cluster[0], &["--max-hold", "100"]).await;
    assert_eq!(cluster[0].call("PATCH", "/config", &json!({"pooler_pause_timeout": 61})).await.status, 400);

    // The stop waits for a transaction, and the leader passes its health check meanwhile.
    let (idle, long) = (bouncer.connect("app").await.unwrap(), bouncer.in_transaction("app").await);
    let commit = async {
        bouncer.logs("holding the clients", 1).await;
        assert_eq!(cluster[0].code("/primary").await, Ok(200));
        let (waited, committed) = tokio::join!(reached(&idle), long.batch_execute("create table t (); commit"));
        committed.unwrap();
        assert_eq!(waited, Ok(cluster[1].address));
    };
    tokio::join!(switch_over(&cluster, 0), commit);

    // One that does not end in time is the only one that fails.
    cluster.patch_config(1, json!({"pooler_pause_timeout": 1})).await;
    cluster.ready().await;
    long.batch_execute("begin; select 1").await.unwrap();
    switch_over(&cluster, 1).await;
    cluster[1].logs(GIVES_UP, 1).await;
    assert!(long.batch_execute("commit").await.is_err());
    assert_eq!(reached(&idle).await, Ok(cluster[0].address));

    signal(&bouncer.process, Signal::SIGSTOP);
    switch_over(&cluster, 0).await;
    cluster[0].logs(GIVES_UP, 1).await;
    signal(&bouncer.process, Signal::SIGCONT);
    bouncer.leads_to("app", &cluster[1]).await;

    bouncer.restart().await;
    let client = bouncer.connect("app").await.unwrap();
    switch_over(&cluster, 1).await;
    assert_eq!(reached(&client).await, Ok(cluster[0].address));

    // A stop that the lease requires does not wait.
    cluster.patch_config(0, json!({"pooler_pause_timeout": 60})).await;
    cluster.ready().await;
    let (_long, holds) = (bouncer.in_transaction("app").await, bouncer.log().matches("holding").count());
    cluster.dcs.put("failover", &json!({"leader": "pg1"}).to_string()).await;
    bouncer.logs("holding", holds + 1).await;
    cluster.dcs.delete("leader").await;
    cluster[0].logs("the lease was lost", 1).await;
    let leader = cluster.ready().await;
    bouncer.leads_to("app", &cluster[leader]).await;
    assert_eq!(cluster[0].log().matches(GIVES_UP).count(), 1);
}

/// Clients are released if `route` is killed, frozen or stopped, and if its releaser is killed too.
pub async fn pooler_without_route(stage: &Stage) {
    let cluster = stage.cluster(1).dcs(json!({"pooler_pause_timeout": 8})).started().await;
    let entries = [entry("app", &cluster[0]), entry("closed", &cluster[0]), "other = host=/nowhere\n".into()].concat();
    let bouncer = Bouncer::start(stage, "bouncer", &entries, "").await;
    bouncer.command("PAUSE closed").await;
    let is_paused = async |name| bouncer.shown("DATABASES", name, "paused").await == "1";
    let releaser = || {
        let mut all = labrun_agent::supervise::processes_in(&bouncer.dir).into_iter();
        all.find(|process| process.command.contains("--release")).map(|process| process.pid)
    };
    for (round, fault) in [Signal::SIGKILL, Signal::SIGSTOP, Signal::SIGTERM, Signal::SIGKILL].into_iter().enumerate() {
        let max_hold = if fault == Signal::SIGSTOP { "4" } else { "3600" };
        let mut route = bouncer.route(stage, &cluster[0], &["--max-hold", max_hold]).await;
        bouncer.leads_to("app", &cluster[0]).await;
        let long = bouncer.in_transaction("app").await;
        let interfere = async {
            bouncer.logs("the leader is about to stop", round + 1).await;
            assert!(is_paused("app").await);
            if round == 3 {
                nix::sys::signal::kill(nix::unistd::Pid::from_raw(releaser().unwrap()), Signal::SIGKILL).unwrap();
                signal(&route, fault);
                assert!(is_paused("app").await);
                route = bouncer.route(stage, &cluster[0], &[]).await;
                bouncer.logs("released the clients that were still held", 4).await;
            } else {
                signal(&route, fault);
            }
            until("the pool is resumed", async || ensure(!is_paused("app").await, || "it is paused".into())).await;
            bouncer.is_restored().await;
            until("the releaser has ended", async || ensure(releaser().is_none(), || "it runs".into())).await;
        };
        let request = json!({});
        assert_eq!(tokio::join!(cluster[0].call("POST", "/restart", &request), interfere).0.status, 200);
        assert!(is_paused("closed").await, "the administrator's pause has ended");
        drop((long, route));
    }
}

/// Files that are broken or unusable, a hashed password, a file that cannot be changed, and a cluster that stays without a leader.
pub async fn pooler_mistakes(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let bouncer = Bouncer::start(stage, "bouncer", &entry("app", &cluster[0]), "").await;
    let (pools, entries) = (bouncer.dir.join("pools.ini"), bouncer.entries());
    std::fs::write(&pools, format!("{entries}broken = password='secret\n")).unwrap();
    let mut route = bouncer.start_route(stage, &cluster[0], &[], &[]);
    let status = until("route ends", async || route.ended().ok_or("it runs".to_owned())).await;
    assert!(status.code() == Some(3) && bouncer.log().contains("KEY=VALUE"), "{}", bouncer.log());
    for (text, login, words) in [
        (format!("{entries}[pgbouncer]\nso_reuseport = 1\n"), "", "unix_socket_dir"),
        ("app = host=/nowhere\n".to_owned(), "", "route::pgbouncer_unusable"),
        (entries.clone(), "password='secret", "LABRUN_PGBOUNCER_TEST_LOGIN"),
    ] {
        std::fs::write(&pools, text).unwrap();
        let before = bouncer.log().len();
        let mut route = bouncer.start_route(stage, &cluster[0], &[], &[("LABRUN_PGBOUNCER_TEST_LOGIN", login)]);
        let status = until("route ends", async || route.ended().ok_or("it runs".to_owned())).await;
        assert!(status.code() == Some(3) && bouncer.log()[before..].contains(words), "{}", bouncer.log());
    }
    std::fs::set_permissions(&pools, std::fs::Permissions::from_mode(0o440)).unwrap();

    let users = bouncer.dir.join("users.txt");
    let hash = cluster[0].value(&format!("select 'md5' || md5('{SUPERUSER_PASSWORD}{SUPERUSER}')")).await.unwrap();
    std::fs::write(&users, format!("\"{SUPERUSER}\" \"{hash}\"\n")).unwrap();
    let route = bouncer.start_route(stage, &cluster[0], &[], &[]);
    bouncer.logs("LABRUN_PGBOUNCER_PASSWORD", 1).await;
    bouncer.logs("run this program as the owner of the file", 1).await;
    drop(route);
    std::fs::write(&users, format!("\"{SUPERUSER}\" \"{SUPERUSER_PASSWORD}\"\n")).unwrap();
    std::fs::set_permissions(&pools, std::fs::Permissions::from_mode(0o640)).unwrap();
    // The variable has priority over the file.
    let route = bouncer.start_route(stage, &cluster[0], &[], &[("LABRUN_PGBOUNCER_PASSWORD", "wrong")]);
    bouncer.logs("LABRUN_PGBOUNCER_PASSWORD", 2).await;
    drop(route);

    let _route = bouncer.route(stage, &cluster[0], &["--max-hold", "1"]).await;
    cluster[0].stop().await;
    bouncer.logs("the pools reach no leader", 1).await;
    bouncer.logs("released the clients that were still held", 1).await;
    cluster[0].start();
    bouncer.leads_to("app", &cluster[0]).await;
    bouncer.is_restored().await;
    assert!(!bouncer.log().contains("secret"), "{}", bouncer.log());
}
