//! The limits of PgBouncer's console, and what an administrator has set there.

use super::bouncer::{Bouncer, entry};
use super::switch_over;
use crate::harness::wait::ensure;
use crate::harness::{Stage, until};

/// The commands for all databases do not fit into PgBouncer's buffer.
pub async fn pooler_long_names(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let names: Vec<_> = (0..200).map(|number| format!("tenant_{number:054}")).collect();
    let entries = names.iter().map(|name| entry(name, &cluster[0])).collect::<String>() + &entry("other", &cluster[1]);
    let usual = Bouncer::start(stage, "usual", &entries, "").await;
    let small = Bouncer::start(stage, "small", &entries, "pkt_buf = 1024").await;
    let _routes = (usual.route(stage, &cluster[0], &[]).await, small.route(stage, &cluster[0], &[]).await);
    switch_over(&cluster, 0).await;
    for bouncer in [&usual, &small] {
        bouncer.logs("released the clients of", 1).await;
        bouncer.is_restored().await;
        for name in &names {
            assert_eq!(bouncer.shown("DATABASES", name, "paused").await, "0", "{name}");
        }
        bouncer.leads_to(&names[199], &cluster[1]).await;
        assert!(!bouncer.log().contains("admin console"), "{}", bouncer.log());
    }
}

/// Values from `SET` outlast changes of the leader, and an edit of the file is still applied.
pub async fn pooler_keeps_settings(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let file = "default_pool_size = 5\nmax_db_connections = 30";
    let bouncer = Bouncer::start(stage, "bouncer", &entry("app", &cluster[0]), file).await;
    bouncer.command("SET max_client_conn = 777").await;
    let _route = bouncer.route(stage, &cluster[0], &[]).await;
    let set = [
        ("server_login_retry", "3"),
        ("default_pool_size", "7"),
        ("server_check_query", "select 'a'"),
        ("server_reset_query", ""),
    ];
    for (name, value) in set {
        bouncer.command(&format!("SET {name} = '{}'", value.replace('\'', "''"))).await;
    }
    let path = bouncer.dir.join("pgbouncer.ini");
    std::fs::write(&path, std::fs::read_to_string(&path).unwrap().replace("= 30", "= 31")).unwrap();
    for leader in [0, 1] {
        switch_over(&cluster, leader).await;
        bouncer.logs("pointed app to", leader + 1).await;
        for (name, value) in set.into_iter().chain([("max_client_conn", "777"), ("max_db_connections", "31")]) {
            until(&format!("{name} is {value:?}"), async || {
                let found = bouncer.shown("CONFIG", name, "value").await;
                ensure(found == value, || found)
            })
            .await;
        }
    }
    assert_eq!(bouncer.log().matches("kept the running value").count(), 8, "{}", bouncer.log());
}
