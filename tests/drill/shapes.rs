//! Healthy clusters that differ from the usual one. What the plan accepts passes.

use super::cluster::{Cluster, assert_says, eventually};

const STREAMING: &str = "SELECT string_agg(application_name, ' ' ORDER BY application_name) \
                         FROM pg_stat_replication WHERE state = 'streaming'";

pub fn delayed_and_synchronous() {
    let cluster = Cluster::quick("async");
    let set_names = |names: &str| {
        cluster.patronictl(&format!("edit-config --force -p 'synchronous_standby_names=\"{names}\"'"));
        for host in ["db1", "db2", "db3"] {
            cluster.until_sql(host, "SHOW synchronous_standby_names", names);
        }
    };
    set_names("db2");
    assert_says(&cluster.drill("patroni.yml --yes").ends(4).err, &["LR0890", "commits would hang on db2"]);
    set_names("*");
    let out = cluster.drill("patroni.yml --yes").ends(0).out;
    let (page, differences) = cluster.last_result();
    assert_says(&out, &["synchronous replication without synchronous_mode"]);
    assert!(!(out + &page).to_lowercase().contains("asynchronous"));
    assert_eq!(differences, ["timeline"]);
    set_names("");

    cluster.reconfigure("db2", r"s/^postgresql:/&\n  recovery_conf: {recovery_min_apply_delay: 1h}/");
    cluster.leader_when_healthy();
    assert_says(&cluster.drill("patroni.yml --yes").ends(4).err, &["LR0890", "delay of 3600 s", "nofailover"]);
    cluster.on("db2", "sed -i 's/nofailover: false/nofailover: true/' /etc/patroni.yml && systemctl reload patroni");
    eventually("the tag is known", || cluster.drill("patroni.yml").code == 0);
    assert_says(&cluster.drill("patroni.yml --yes").ends(0).out, &["does not wait for them: db2 (3600 s)"]);
    let (page, differences) = cluster.last_result();
    assert_says(&page, &["The delayed standby db2 is not streaming"]);
    assert_eq!(differences, ["timeline", "delayed"]);
    assert_eq!(cluster.sql("db1", "postgres", STREAMING), "db3");
}

pub fn old_cascade() {
    let cluster = Cluster::quick("async");
    // In a paused cluster, PostgreSQL keeps running while its agent is replaced.
    cluster.patronictl("pause --wait");
    for (host, script) in [("db1", ""), ("db2", ""), ("db3", r"s/^tags:/&\n  replicatefrom: db2/")] {
        cluster.on(host, "ln -sf /opt/patroni-3.0/bin/patroni /usr/local/bin/patroni");
        cluster.reconfigure(host, script);
    }
    eventually("db1 leads again", || {
        let ask = ". /etc/cluster/env; curl -s --cacert /etc/cluster/tls/ca.crt https://$db1:8008/cluster || true";
        cluster.on("db1", ask).contains("leader")
    });
    cluster.patronictl("resume --wait");
    cluster.until_sql("db2", STREAMING, "db3");
    let result = cluster.drill("patroni.yml --json --yes").ends(0).json();
    assert!(result["cluster"]["members"].as_array().unwrap().iter().all(|member| member["version"] == "3.0.2"));
    assert_eq!(cluster.sql("db1", "postgres", STREAMING), "db2");

    // This version calls a standby `running` whether it streams or not.
    cluster.on(
        "db3",
        "nft 'table ip test { chain out { type filter hook output priority 0; oif != lo tcp dport 5432 reject; }; }'",
    );
    cluster.sql("db2", "postgres", "SELECT pg_terminate_backend(pid) FROM pg_stat_replication");
    assert_says(&cluster.drill("patroni.yml --yes").ends(4).err, &["LR0890", "is streaming", "db3 running"]);
}
