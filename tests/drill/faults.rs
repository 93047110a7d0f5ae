//! The faults that need ssh, and what is left of them if labrun dies.

use std::hash::{BuildHasher, RandomState};
use std::process::Child;
use std::time::Duration;

use super::client::outage_ms;
use super::cluster::Cluster;
use crate::support::until;

const DRILL: &str = "patroni.yml --entry haproxy={proxy}:5000 --ssh admin --ssh-config ssh_config --yes";
const OVER_SSH: [&str; 5] = ["stop", "kill", "crash", "hang", "isolate"];

pub fn all() {
    let cluster = Cluster::quick("sync");
    let tables = cluster.tables("db1");
    let words = format!("{DRILL} --entry pooled={{proxy}}:6432 --faults all --tolerate hang --json");
    let result = cluster.drill(&words).ends(0).json();
    for fault in ["switchover", "switchback", "restart"].into_iter().chain(OVER_SSH) {
        for path in ["entry:haproxy", "entry:pooled", "direct"] {
            assert!(outage_ms(&result, fault, path) > 0, "{fault} on {path}");
        }
    }
    // Nobody releases the key of a killed leader, so clients wait for most of the lease.
    assert!(outage_ms(&result, "kill", "entry:haproxy") > 15_000, "{result:#}");
    for host in ["db1", "db2", "db3"] {
        cluster.on(host, "sh /etc/cluster/unharmed.sh");
    }
    assert_eq!(cluster.leader_when_healthy(), "db1");
    assert_eq!(cluster.tables("db1"), tables);

    // An exceeded limit decides the exit code, and the leader is restored all the same.
    cluster.drill(&format!("{DRILL} --max-outage 100ms")).ends(1);
    assert_eq!(cluster.leader_when_healthy(), "db1");
}

pub fn killed_at_any_moment() {
    let cluster = Cluster::quick("async");
    // One moment in each of five spans, so that they do not all fall into the first fault.
    for span in 0..5 {
        let labrun = cluster.spawn_drill(&format!("{DRILL} --faults all --tolerate hang --max-lost 100000"));
        kill_after(&cluster, labrun, Duration::from_secs(span * 30) + random_below(Duration::from_secs(30)));
    }
}

/// Most moments of a drill have no fault, and its last faults come late. Here each is active when labrun dies.
pub fn killed_during_each() {
    let cluster = Cluster::quick("async");
    for fault in OVER_SSH {
        let leader = cluster.leader_when_healthy();
        let mut labrun = cluster.spawn_drill(&format!("{DRILL} --faults {fault}"));
        until(&format!("the timer of `{fault}` is armed"), || {
            assert!(labrun.try_wait().unwrap().is_none(), "{}", cluster.read("stderr"));
            cluster.on(&leader, "systemctl list-units --type timer --state active").contains("labrun")
        });
        kill_after(&cluster, labrun, random_below(Duration::from_secs(3)));
    }
}

fn kill_after(cluster: &Cluster, mut labrun: Child, wait: Duration) {
    eprintln!("labrun is killed after {wait:?}");
    std::thread::sleep(wait);
    let ended = labrun.try_wait().unwrap();
    eprintln!("{}{}", cluster.read("stdout"), cluster.read("stderr"));
    assert!(ended.is_none_or(|status| status.success()), "the drill ended by itself: {ended:?}");
    labrun.kill().unwrap();
    labrun.wait().unwrap();
    // A request that was already sent, such as for a switchover, takes effect in the agent's next cycle.
    std::thread::sleep(Duration::from_secs(5));
    cluster.leader_when_healthy();
    cluster.assert_no_password_in(&cluster.path("output"));
}

fn random_below(limit: Duration) -> Duration {
    Duration::from_millis(RandomState::new().hash_one(0) % limit.as_millis() as u64)
}
