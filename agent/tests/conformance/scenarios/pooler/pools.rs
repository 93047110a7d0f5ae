//! Which pools are moved, and what happens to them in a failover.

use std::os::unix::fs::MetadataExt;

use nix::sys::signal::Signal;
use serde_json::json;

use super::bouncer::{Bouncer, entry, reached, signal};
use crate::harness::rest::Ask;
use crate::harness::{Stage, process};

/// Connections that hang on a dead leader fill the pool. Later, `route` starts after a failover.
pub async fn pooler_failover(stage: &Stage) {
    let cluster = stage.cluster(3).started().await;
    let entries = [entry("full", &cluster[0]), entry("app", &cluster[0])].concat();
    let bouncer = Bouncer::start(stage, "bouncer", &entries, "default_pool_size = 1").await;
    let route = bouncer.route(stage, &cluster[0], &[]).await;
    let (hanging, idle) = (bouncer.in_transaction("full").await, bouncer.connect("app").await.unwrap());
    process::signal_all(&cluster[0].dir, Signal::SIGSTOP);
    cluster.dcs.delete("members/pg1").await;
    cluster.dcs.delete("leader").await;
    bouncer.logs("holding the clients", 1).await;
    let waited = reached(&idle).await;
    let second = cluster.new_leader(0).await;
    assert_eq!(waited, Ok(cluster[second].address));
    assert!(hanging.batch_execute("commit").await.is_err());
    bouncer.leads_to("full", &cluster[second]).await;
    cluster[0].kill();

    // The file names a node that is no member any more, and PgBouncer waits for `server_login_retry`.
    cluster.ready_without(&[0]).await;
    bouncer.is_restored().await;
    signal(&route, Signal::SIGKILL);
    cluster.lose_leader(second).await;
    let third = cluster.new_leader(second).await;
    let _route = bouncer.route(stage, &cluster[0], &[]).await;
    bouncer.leads_to("app", &cluster[third]).await;
}

/// Pools for a standby, for another cluster, in session mode, and paused by an administrator.
pub async fn pooler_other_pools(stage: &Stage) {
    let login = json!({"restapi": {"authentication": {"username": "admin", "password": "secret"}}});
    let cluster = stage.cluster(2).with(login).dcs(json!({"pooler_pause_timeout": 60})).started().await;
    let other = stage.cluster(1).named("other", "pg").started().await;
    let sessions = entry("sessions", &cluster[0]).replace('\n', " pool_mode=session\n");
    let untouched = format!("; the other cluster\n{}", entry("other", &other[0]));
    let own = [entry("app", &cluster[0]), entry("reads", &cluster[1]), entry("closed", &cluster[0]), sessions];
    let bouncer = Bouncer::start(stage, "bouncer", &(untouched.clone() + &own.concat()), "").await;
    let before = bouncer.dir.join("pools.ini").metadata().unwrap();
    let route = bouncer.route(stage, &cluster[0], &[]).await;
    let subscribe = json!({"name": "a", "action": "subscribe"}).to_string();
    let unauthorized = Ask::new("POST", "/pooler").body(&subscribe).send(cluster[0].rest_address()).await;
    assert_eq!(unauthorized.unwrap().status, 401);

    bouncer.command("PAUSE closed").await;
    let (foreign, session) = (bouncer.in_transaction("other").await, bouncer.in_transaction("sessions").await);
    let long = bouncer.in_transaction("app").await;
    cluster.dcs.put("failover", &json!({"leader": "pg1"}).to_string()).await;
    bouncer.logs("holding the clients of app, closed, sessions", 1).await;
    for (name, paused) in [("app", "1"), ("sessions", "1"), ("reads", "0"), ("other", "0")] {
        assert_eq!(bouncer.shown("DATABASES", name, "paused").await, paused, "{name}");
    }
    long.batch_execute("commit").await.unwrap();
    cluster[0].logs("holds its clients", 1).await;
    assert_eq!(reached(&long).await, Ok(cluster[1].address));
    assert!(session.batch_execute("commit").await.is_err());
    bouncer.leads_to("sessions", &cluster[1]).await;
    assert_eq!(bouncer.shown("DATABASES", "closed", "paused").await, "1");

    // Now `reads` names the leader too. A new process still knows the difference, also in a folder like Debian's.
    bouncer.is_restored().await;
    drop(route);
    let _route = bouncer.route(stage, &cluster[0], &[]).await;
    let _second = bouncer.route(stage, &other[0], &[]).await;
    cluster.ready().await;
    let mode = |mode| std::os::unix::fs::PermissionsExt::from_mode(mode);
    std::fs::set_permissions(&bouncer.dir, mode(0o550)).unwrap();
    cluster.dcs.put("failover", &json!({"leader": "pg2"}).to_string()).await;
    bouncer.leads_to("app", &cluster[0]).await;
    std::fs::set_permissions(&bouncer.dir, mode(0o750)).unwrap();
    bouncer.leads_to("reads", &cluster[1]).await;
    foreign.batch_execute("commit").await.unwrap();
    let after = bouncer.dir.join("pools.ini").metadata().unwrap();
    assert_eq!((after.uid(), after.gid(), after.mode()), (before.uid(), before.gid(), before.mode()));
    let text = bouncer.entries();
    let unmarked: String = text.split_inclusive('\n').filter(|line| !line.starts_with("; labrun-agent")).collect();
    assert_eq!(unmarked, untouched + &own.concat());
}
