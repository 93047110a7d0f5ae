//! Two drills on one cluster. They share no files, as if they ran on two machines.

use super::cluster::{Cluster, OWN_LOGINS, assert_says, eventually, signal};

const LOCKS: &str = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'";

pub fn one_at_a_time() {
    let cluster = Cluster::quick("async");
    let spawn = |prefix: &str, words: &str| cluster.command(prefix, &format!("{words} --yes")).spawn().unwrap();
    let as_other_user = format!("https://{{db3}}:8008 {OWN_LOGINS}");

    let together = ["one-", "two-"].map(|prefix| spawn(prefix, "patroni.yml"));
    // The lock outlives the first leader, and counts in another database.
    cluster.until_sql("db2", "SELECT pg_is_in_recovery()", "f");
    assert_says(&cluster.drill(&format!("{as_other_user} --yes")).ends(5).err, &["LR0894", "(postgres)"]);
    let mut codes = together.map(|mut labrun| labrun.wait().unwrap().code());
    codes.sort();
    assert_eq!(codes, [Some(0), Some(5)], "{}{}", cluster.read("one-stderr"), cluster.read("two-stderr"));

    // Like a machine that has vanished, a suspended drill does not close its connections.
    let mut first = spawn("one-", "patroni.yml");
    cluster.until_sql("db2", "SELECT pg_is_in_recovery()", "f");
    signal(&first, "STOP");
    for host in ["db1", "db2", "db3"] {
        cluster.until_sql(host, LOCKS, "0");
    }
    let mut second = spawn("later-", &as_other_user);
    crate::support::until("the second drill has begun", || {
        assert!(second.try_wait().unwrap().is_none(), "{}", cluster.read("later-stderr"));
        cluster.path("later-output/drill-staging/runs").exists()
    });
    signal(&second, "STOP");
    signal(&first, "CONT");
    let ended = first.wait().unwrap();
    second.kill().unwrap();
    second.wait().unwrap();
    assert_eq!(ended.code(), Some(5), "{}", cluster.read("one-stderr"));
    assert_eq!(cluster.leader_when_healthy(), "db2");

    eventually("a killed drill frees the cluster", || cluster.drill("patroni.yml").code == 0);
}
