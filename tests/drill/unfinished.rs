//! Switchovers that do not simply succeed.

use super::cluster::{Cluster, assert_says, eventually, signal};

const DRILL: &str = "patroni.yml --yes";

pub fn switchovers() {
    let cluster = Cluster::quick("async");
    let set_hook = "sed -i 's/^postgresql:/&\\n  before_stop: sh \\/tmp\\/hook/' /etc/patroni.yml";
    cluster
        .on("db1", &format!("echo 'touch /tmp/stopping; sleep 23' >/tmp/hook; {set_hook}; systemctl reload patroni"));

    // Only the leader finds out that it cannot reach the candidate.
    let rule = "oif != lo tcp dport 8008 reject with tcp reset";
    cluster
        .on("db1", &format!("nft 'table ip test {{ chain out {{ type filter hook output priority 0; {rule}; }}; }}'"));
    let out = cluster.drill(DRILL).ends(1).out;
    assert_says(&out, &["status 412", "no good candidates"]);
    assert!(!out.contains("unavailable"));
    cluster.on("db1", "nft delete table ip test");

    let said = cluster.drill(DRILL).ends(0).all();
    let run = cluster.read("output/drill-staging/runs/latest/run.json");
    assert!(run.contains("Switchover status unknown") && !said.contains("no election"));
    let run: serde_json::Value = serde_json::from_str(&run).unwrap();
    let outage = run["outages"].as_array().unwrap().iter().find(|it| it["workload"] == "switchover").unwrap();
    assert!(outage["gap"][1].as_u64().unwrap() > outage["fault_at_ms"].as_u64().unwrap() + 23_000, "{outage:#}");
    assert_eq!(cluster.last_result().1, ["timeline"]);

    cluster.on("db1", "rm /tmp/stopping");
    let labrun = cluster.spawn_drill(DRILL);
    eventually("the leader is stopping", || cluster.on("db1", "ls /tmp").contains("stopping"));
    // It acts like Ctrl-C, which a test that runs in the background would ignore.
    signal(&labrun, "TERM");
    let said = cluster.wait(labrun).ends(130).all();
    assert!(said.contains("switching over to db1") && !said.contains("could not start"));
    assert_eq!(cluster.leader_when_healthy(), "db1");

    // Somebody pauses the cluster while another member leads.
    cluster.on("db1", ": >/tmp/hook");
    let labrun = cluster.spawn_drill(DRILL);
    cluster.until_sql("db2", "SELECT pg_is_in_recovery()", "f");
    signal(&labrun, "STOP");
    cluster.leader_when_healthy();
    cluster.patronictl("pause --wait");
    signal(&labrun, "TERM");
    signal(&labrun, "CONT");
    let said = cluster.wait(labrun).ends(130).all();
    let (page, differences) = cluster.last_result();
    for text in [said, page] {
        assert_says(&text, &["cluster was not restored", "The leader is now db2; it was db1.", "paused"]);
    }
    assert_eq!(differences[..2], ["leader!", "cluster!"]);
}
