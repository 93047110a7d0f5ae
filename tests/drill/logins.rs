//! Sources and logins that Patroni and libpq accept. These need only plans, so they use the clusters of other tests.

use super::cluster::{Cluster, assert_says};

pub fn folder_and_service(cluster: &Cluster) {
    let write = |name: &str, text: &str| std::fs::write(cluster.path(name), text).unwrap();
    let password = |login: &str| cluster.read(&format!("passwords/{login}")).trim().to_owned();
    std::fs::create_dir(cluster.path("conf.d")).unwrap();
    write("conf.d/10-base.yml", &cluster.read("patroni.yml").replace(&password("rest"), "outdated"));
    write("conf.d/20-login.yaml", &format!("restapi: {{authentication: {{password: '{}'}}}}", password("rest")));
    write("conf.d/30-old.yml.bak", "scope: other");
    assert_says(&cluster.drill("conf.d").ends(0).out, &["Cluster staging", "database postgres as postgres"]);

    write(".pg_service.conf", &format!("[shop]\nuser=app\ndbname=shop\npassword={}\n", password("app")));
    let with = |service: &str| cluster.wait(cluster.command("", "conf.d").env("PGSERVICE", service).spawn().unwrap());
    assert_says(&with("shop").ends(0).out, &["database shop as app"]);
    assert_says(&with("shpo").err, &["no service `shpo`"]);
}

/// labrun accepts the strings that psql accepts. `address` leads to the leader, and is in no certificate.
pub fn ssl_modes(cluster: &Cluster, address: &str) {
    let mut accepted = Vec::new();
    for options in [
        "require",
        "require&sslrootcert=tls/ca.crt",
        "verify-ca&sslrootcert=tls/ca.crt",
        "require&sslrootcert=tls/other-ca.crt",
        "verify-ca&sslrootcert=tls/other-ca.crt",
        "verify-full&sslrootcert=tls/ca.crt",
    ] {
        let uri = format!("postgresql://postgres@{address}/postgres?sslmode={options}");
        let psql =
            format!("cd /etc/cluster; PGPASSWORD=$(cat passwords/superuser) psql -XAtc 'SELECT 1' '{uri}' || true");
        let is_accepted = cluster.on("proxy", &psql) == "1";
        let result = cluster.drill(&format!("patroni.yml --entry {uri}"));
        assert_eq!((result.code == 0, result.err.contains("LR0873")), (is_accepted, !is_accepted), "{options}");
        accepted.push(is_accepted);
    }
    assert_eq!(accepted, [true, true, true, false, false, false]);
}
