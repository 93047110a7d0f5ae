//! `isolate` costs clients what a broken link would.

use super::client::outage_ms;
use super::cluster::{Agent, Cluster, OWN_LOGINS, assert_says, eventually};

pub fn complete() {
    let cluster = Cluster::start("async", Agent::Patroni);
    let drill = format!("https://{{db2}}:8008 {OWN_LOGINS} --ssh admin --ssh-config jump_config");
    let [address, ..] = ["db3", "db2", "db1"].map(|host| cluster.on(host, "sh /etc/cluster/virtual-ip.sh"));
    let has_address = |host: &str| cluster.on(host, "ip address").contains(&address);
    eventually("only db3 has the virtual IP", || has_address("db3") && !has_address("db2") && !has_address("db1"));
    super::logins::ssl_modes(&cluster, &format!("{address}:5000"));

    let jump = cluster.on("proxy", r#". /etc/cluster/env; echo "Host $db1 $db2 $db3"; echo "ProxyJump admin@$proxy""#);
    std::fs::write(cluster.path("jump_config"), format!("{}{jump}\n", cluster.read("ssh_config"))).unwrap();
    let virtual_ip = format!("vip=postgresql://{address}:5000?sslmode=verify-ca&sslrootcert=tls/ca.crt");
    let entries = format!("--entry {virtual_ip} --entry jump={{proxy}}:5000");
    let plan = cluster.drill(&format!("{drill} {entries} --entry list={{db1}},{{db2}} --faults isolate")).ends(0).out;
    let is_named = |name: &str| plan.contains(&format!("does not cut off the entry point {name}"));
    assert_eq!(["vip", "jump", "list"].map(is_named), [false, false, true]);

    let mut labrun = cluster.spawn_drill(&format!("{drill} {entries} --faults isolate --max-lost 100000 --yes"));
    eventually("keepalived on db1 takes the address, too", || {
        assert!(labrun.try_wait().unwrap().is_none(), "{}{}", cluster.read("stdout"), cluster.read("stderr"));
        has_address("db1")
    });
    let out = cluster.wait(labrun).ends(0).out;

    let run = serde_json::from_str(&cluster.read("output/drill-staging/runs/latest/run.json")).unwrap();
    for path in ["entry:vip", "entry:jump"] {
        // These clients lose the leader at once, and so wait for most of its lease.
        assert!(outage_ms(&run, "isolate", path) > 15_000, "{path}");
    }
    let lost = |path: &str| {
        run["outages"].as_array().unwrap().iter().find(|it| it["path"] == path).unwrap()["lost"].as_u64().unwrap_or(0)
    };
    assert!(lost("entry:jump") * 4 < lost("direct"), "{out}");
    let (page, _) = cluster.last_result();
    let total = page.split("Acknowledged writes lost: ").nth(1).unwrap().split(" of").next().unwrap();
    assert_says(&out, &[&format!("single nodes: {} of", total.replace(|c: char| !c.is_ascii_digit(), ""))]);
    assert_eq!(cluster.leader_when_healthy(), "db1");

    // iptables cannot stop keepalived's announcements, but it is enough without them.
    cluster.on("db1", "mv /usr/sbin/nft /usr/sbin/nft.hidden");
    let words = format!("{drill} --entry jump={{proxy}}:5000 --faults isolate --max-lost 100000 --json --yes");
    assert_says(&cluster.drill(&words).ends(4).err, &["LR0887", "db1 runs keepalived"]);
    assert_says(&cluster.drill(&format!("{drill} --faults all")).ends(0).out, &["not possible: isolate: db1 runs"]);
    for host in ["db1", "db2", "db3"] {
        cluster.on(host, "systemctl stop virtual-ip haproxy");
    }
    assert!(outage_ms(&cluster.drill(&words).ends(0).json(), "isolate", "entry:jump") > 15_000);
    assert!(!cluster.on("db1", "iptables -S").contains("labrun"));
}
