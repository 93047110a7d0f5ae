//! The default drill, from one REST address: a switchover under load, and back.

use std::time::{Duration, Instant};

use super::client::{Client, is_measuring, outage_ms};
use super::cluster::{Agent, Cluster, OWN_LOGINS, psql};

pub fn measured(mode: &str, agent: Agent) {
    let cluster = Cluster::start(mode, agent);
    let tables = cluster.tables("db1");
    let client = Client::start(&cluster);

    let started = Instant::now();
    let words =
        format!("https://{{db2}}:8008 --entry haproxy={{proxy}}:5000 {OWN_LOGINS} --junit junit.xml --json --yes");
    let result = cluster.drill(&words).ends(0).json();
    let took = started.elapsed();

    assert_eq!(result["verdict"], "pass", "{result:#}");
    client.assert_agrees_with(&["switchover", "switchback"].map(|fault| outage_ms(&result, fault, "entry:haproxy")));
    eprintln!("the drill took {took:?}");
    assert!(!is_measuring() || took <= Duration::from_secs(120), "{took:?}");
    assert!(cluster.read(result["report"].as_str().unwrap()).contains("haproxy"));
    assert!(cluster.read("junit.xml").contains("switchback"));
    cluster.assert_no_password_in(&cluster.path("junit.xml"));
    assert_eq!(cluster.leader_when_healthy(), "db1");
    assert_eq!(cluster.tables("db1"), tables);
}

pub fn client_that_stays() {
    let cluster = Cluster::quick("sync");
    // The health check has left an idle session of PgBouncer, which the drill would name as a second client.
    cluster.on("db1", "systemctl restart pgbouncer");
    cluster.until_sql("db1", "SELECT count(*) FROM pg_stat_activity WHERE usename = $$app$$", "0");

    // It always connects to the same node, like a pool behind a name that has not moved.
    let session = psql("postgres", "SET application_name = shop; SELECT pg_sleep(600)");
    cluster.on("db1", &format!("(while :; do {session}\nsleep 0.2; done) >/dev/null 2>&1 </dev/null &"));
    cluster.until_sql("db1", "SELECT count(*) FROM pg_stat_activity WHERE application_name = $$shop$$", "1");

    // The drill's user cannot see the statements of a superuser, so it is unknown whether this client writes.
    let result = cluster.drill(&format!("https://{{db2}}:8008 {OWN_LOGINS} --json --yes")).ends(3).json();
    let clients = result["clients"].as_array().unwrap();
    assert_eq!(clients.len(), 1, "{result:#}");
    assert_eq!(clients[0]["fault"], "switchover");
    assert!(clients[0]["finding"].as_str().unwrap().contains("connected to the standby db1"), "{clients:?}");

    let report = cluster.read(result["report"].as_str().unwrap());
    assert!(report.contains("the client shop") && !report.contains("pg_sleep"));
}
