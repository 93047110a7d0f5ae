//! What a drill finds before it changes anything.

use std::time::{Duration, Instant};

use super::cluster::{Agent, Cluster, OWN_LOGINS};

pub fn each_mistake() {
    let cluster = Cluster::start("async", Agent::Patroni);
    let before = state(&cluster);
    let rest = format!("https://{{db1}}:8008 --entry {{proxy}}:5000 {OWN_LOGINS}");
    let refused = |words: &str, code: &str| {
        let started = Instant::now();
        let result = cluster.drill(&format!("{words} --yes"));
        assert!(
            !super::client::is_measuring() || started.elapsed() < Duration::from_secs(10),
            "{words}: {:?}",
            started.elapsed()
        );
        assert!(result.code > 1 && result.err.contains(code), "{words}: no {code} in {result:#?}");
        result.err
    };

    // Without `--yes` there is only the plan, from each kind of source.
    for words in ["patroni.yml --entry {proxy}:5000 --save endpoints.yaml", &rest] {
        let plan = cluster.drill(words).ends(0).all();
        assert!(["staging", "db1", "db2", "db3", "--yes"].iter().all(|word| plan.contains(word)), "{plan}");
    }
    cluster.assert_no_password_in(&cluster.path("endpoints.yaml"));
    assert!(cluster.drill("endpoints.yaml").ends(0).all().contains("staging"));

    super::logins::folder_and_service(&cluster);

    std::fs::copy(cluster.path("passwords/stats"), cluster.path("passwords/wrong")).unwrap();
    refused(&rest.replace("passwords/app", "passwords/wrong"), "LR0875");
    refused(&rest.replace("passwords/rest", "passwords/wrong"), "LR0874");
    let wrong_ca = rest.replace("tls/ca.crt", "tls/other-ca.crt");
    refused(&wrong_ca, "LR0873");
    cluster.drill(&format!("{} --insecure", rest.replace("--ca tls/ca.crt", ""))).ends(0);
    assert!(refused(&format!("{rest} --scope stagin"), "LR0877").contains("staging"));
    // etcd, with the certificate that it asks for.
    refused(&format!("{} --cert tls/client.crt --key tls/client.key", rest.replace(":8008", ":2379")), "LR0872");
    // This port of HAProxy leads to the replicas.
    refused(&rest.replace(":5000", ":5001"), "LR0878");
    refused(&rest.replace("--database shop", "--database postgres"), "LR0879");
    assert!(!refused(&format!("{rest} --faults kill"), "LR0891").contains("has no command"));
    let sudo = refused(&format!("{rest} --faults kill --ssh careful --ssh-config ssh_config"), "LR0884");
    assert!(sudo.contains("sudo") && sudo.contains("password"), "{sudo}");

    // A node that drops packets, unlike a closed port, gives no answer at all.
    let silence = |port: u16| {
        let chain = "chain input { type filter hook input priority 0;";
        let rule = format!("ip saddr != {{ $db1, $db2, $db3, $proxy }} tcp dport {port} drop");
        cluster.on("db3", &format!(". /etc/cluster/env; nft \"table ip test {{ {chain} {rule}; }}; }}\""));
    };
    for (port, words, code) in [(8008, rest.replace("{db1}", "{db3}"), "LR0871"), (5432, rest.clone(), "LR0876")] {
        silence(port);
        refused(&words, code);
        cluster.on("db3", "nft delete table ip test");
    }

    cluster.on("db1", "patronictl -c /etc/patroni.yml pause");
    assert!(refused(&rest, "LR0890").contains("pause"));

    assert_eq!(state(&cluster), before);
}

/// What any fault or workload would change.
fn state(cluster: &Cluster) -> [String; 3] {
    let started = "runuser -u postgres -- psql -XAtc 'SELECT pg_postmaster_start_time()'";
    [cluster.leader_when_healthy(), cluster.on("db1", started), cluster.tables("db1")]
}
