//! A drill names the causes that it has observed, and the remedies that apply.

use super::cluster::{Agent, Cluster, OWN_LOGINS};

pub fn only_what_was_observed() {
    let cluster = Cluster::start("async", Agent::Patroni);
    let words = format!("https://{{db1}}:8008 --entry pooled={{proxy}}:6432 {OWN_LOGINS}");

    let plan = cluster.drill(&format!("{words} --faults all")).ends(0).all();
    let impossible: Vec<&str> = plan.lines().filter(|line| line.contains("not possible")).collect();
    assert!(matches!(impossible[..], [line] if line.contains("kill") && line.contains("--ssh USER")), "{plan}");

    // Twice PgBouncer's default, so that this wait is most of the outage on a slow machine, too.
    let slow_retry = "sed -i 's/^server_login_retry.*/server_login_retry = 30/' /etc/cluster/pgbouncer.ini";
    cluster.on("db1", &format!("{slow_retry} && systemctl kill --signal HUP pgbouncer"));
    let result = cluster.drill(&format!("{words} --faults restart --json --yes")).ends(0).json();
    let report = cluster.read(result["report"].as_str().unwrap());
    let page = report.split("Evidence").next().unwrap();
    assert!(report.contains("PgBouncer rejected clients") && !report.contains("fastinter"), "{page}");
}
