//! What a drill can change outside its table is avoided, refused or named in the plan, and compared afterwards.

use super::cluster::{Cluster, OWN_LOGINS, assert_says};

const PROGRAMS: &str = "/usr/lib/postgresql/15/bin";

pub fn announced() {
    let cluster = Cluster::quick("async");
    // Without a superuser, who would see more.
    let drill = format!("https://{{db1}}:8008 {OWN_LOGINS}");
    subscribe(&cluster);
    refusals(&cluster, &drill);

    cluster.sql(
        "db1",
        "postgres",
        "CREATE UNLOGGED TABLE cache AS SELECT 1; ALTER SYSTEM SET shared_buffers = '40MB'; SELECT pg_reload_conf()",
    );
    cluster.sql(
        "db1",
        "shop",
        "CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'; \
         CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION audit(); \
         SET ROLE app; CREATE TABLE labrun_drill_results ()",
    );
    let tables = cluster.tables("db1");
    assert_says(&cluster.drill(&format!("{drill} --yes")).ends(4).err, &["LR0890", "--allow-row-loss"]);
    let out = cluster.drill(&format!("{drill} --yes --allow-row-loss")).ends(0).out;
    assert_says(&out, &["themselves: feed.", "tables: cache (postgres).", "take effect on db1", "triggers: audit."]);
    assert_says(&cluster.last_result().0, &["cache (postgres) is now empty", "shared_buffers (32MB → 40MB)"]);
    assert_eq!(cluster.tables("db1"), tables);
    cluster.sql("db1", "postgres", "INSERT INTO orders VALUES (1)");
    cluster.until_sql("proxy", "SELECT count(*) FROM orders", "1");

    // This consumer does not reconnect.
    cluster.sql("db1", "shop", "SELECT pg_create_logical_replication_slot('changes', 'test_decoding')");
    client(&cluster, "pg_recvlogical", "-d shop --slot changes --start --no-loop -f /tmp/changes");
    cluster.until_sql(
        "db1",
        "SELECT state FROM pg_stat_replication WHERE application_name = 'pg_recvlogical'",
        "streaming",
    );
    let refusal = cluster.drill(&format!("{drill} --yes")).ends(4).err;
    assert_says(&refusal, &["LR0890", "the slot changes is in use"]);
    let plan = cluster.drill(&format!("{drill} --allow-slot-loss")).ends(0).out;
    assert_says(&plan, &["avoids that): changes.", "positions: changes."]);
    let result = cluster.drill(&format!("{drill} --faults restart --json --yes")).ends(4).json();
    assert!(result["verdict"] == "fail" && result["not_restored"].is_string(), "{result:#}");
    let (page, differences) = cluster.last_result();
    assert_says(
        &page,
        &["The cluster was not restored", "The slot changes on db1 is no longer read", "pg_recvlogical"],
    );
    assert_eq!(differences, ["slot!", "consumer!"]);
}

/// The slot that `CREATE SUBSCRIPTION` makes is refused, also in another database, and the advice in the message works.
pub fn plain_slot() {
    let cluster = Cluster::quick("async");
    subscribe(&cluster);
    cluster.patronictl("edit-config --force -s slots=null");
    for host in ["db2", "db3"] {
        cluster.until_sql(host, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'feed'", "0");
    }
    let drill = format!("https://{{db1}}:8008 {OWN_LOGINS} --yes");
    let refusal = cluster.drill(&drill).ends(4).err;
    let advice = r#"edit-config -s 'slots.feed={"type":"logical","database":"postgres","plugin":"pgoutput"}'"#;
    assert_says(&refusal, &["LR0890", "the slot feed is in use", advice]);
    cluster.patronictl(&format!("{advice} --force"));
    for host in ["db2", "db3"] {
        cluster.until_sql(host, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'feed'", "1");
    }
    cluster.leader_when_healthy();
    assert_says(&cluster.drill(&drill).ends(0).out, &["verdict: pass"]);
    cluster.sql("db1", "postgres", "INSERT INTO orders VALUES (1)");
    cluster.until_sql("proxy", "SELECT count(*) FROM orders", "1");
}

/// Starts a program on `proxy` that connects to `db1`, as a unit with its name.
fn client(cluster: &Cluster, program: &str, words: &str) {
    let run = format!("systemd-run --unit {program} --uid postgres {PROGRAMS}/{program} -h $db1 {words}");
    cluster.on("proxy", &format!(". /etc/cluster/env; {run}"));
}

/// Lets a server on `proxy` subscribe to all tables of the database `postgres`.
fn subscribe(cluster: &Cluster) {
    cluster.patronictl("edit-config --force -p wal_level=logical -s 'ignore_slots=[{name: changes}]'");
    for host in ["db1", "db2", "db3"] {
        cluster.until_sql(host, "SELECT setting FROM pg_file_settings WHERE name = 'wal_level'", "logical");
    }
    cluster.patronictl("restart --force staging");
    cluster.sql("db1", "postgres", "CREATE TABLE orders (id int PRIMARY KEY); CREATE PUBLICATION feed FOR ALL TABLES");
    cluster.patronictl("edit-config --force -s 'slots={feed: {type: logical, database: postgres, plugin: pgoutput}}'");
    let start = format!(
        "cd /etc/cluster; umask 077; echo \"*:*:*:postgres:$(cat passwords/superuser)\" >~/.pgpass; \
         echo \"*:*:*:replicator:$(cat passwords/replication)\" >>~/.pgpass; \
         {PROGRAMS}/initdb -N /tmp/data && {PROGRAMS}/pg_ctl -D /tmp/data -l /tmp/log start"
    );
    cluster.on("proxy", &format!("install -d -o postgres /var/run/postgresql; runuser -u postgres -- sh -c '{start}'"));
    for host in ["db1", "db2", "db3"] {
        cluster.until_sql(host, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'feed'", "1");
    }
    let hosts = cluster.on("proxy", ". /etc/cluster/env; echo $db1,$db2,$db3");
    let subscription = format!(
        "CREATE TABLE orders (id int PRIMARY KEY); CREATE SUBSCRIPTION feed \
         CONNECTION 'host={hosts} target_session_attrs=read-write user=postgres dbname=postgres' \
         PUBLICATION feed WITH (create_slot = false, copy_data = false)"
    );
    cluster.sql("proxy", "postgres", &subscription);
    cluster.until_sql("db1", "SELECT state FROM pg_stat_replication WHERE application_name = 'feed'", "streaming");
    assert_eq!(cluster.leader_when_healthy(), "db1");
}

fn refusals(cluster: &Cluster, drill: &str) {
    let refused =
        |words: &str, why: &str| assert_says(&cluster.drill(&format!("{words} --yes")).ends(4).err, &["LR0890", why]);
    refused("patroni.yml", "the publication feed would include");
    for (change, undo, why) in [
        ("CREATE PUBLICATION own FOR TABLES IN SCHEMA public", "DROP PUBLICATION own", "the publication own"),
        (
            "CREATE SCHEMA app; GRANT ALL ON SCHEMA app TO app; CREATE TABLE app.labrun_drill (id int, path text, at date)",
            "DROP SCHEMA app CASCADE",
            "belongs to postgres",
        ),
    ] {
        cluster.sql("db1", "shop", change);
        refused(drill, why);
        cluster.sql("db1", "shop", undo);
    }
    client(cluster, "pg_basebackup", "-U replicator -D /tmp/backup -X none --checkpoint fast --max-rate 32k");
    let backups = "FROM pg_stat_replication WHERE state = 'backup'";
    cluster.until_sql("db1", &format!("SELECT count(*) {backups}"), "1");
    refused(drill, "a base backup of db1 is running");
    cluster.sql("db1", "postgres", &format!("SELECT pg_terminate_backend(pid, 30000) {backups}"));

    cluster.patronictl("restart --force --scheduled 2099-01-01T00:00+00:00 staging db1");
    refused(drill, "db1 has a scheduled restart");
    let login = "echo \"user = patroni:$(cat passwords/rest)\"";
    cluster.on(
        "db1",
        &format!(
            "cd /etc/cluster; . ./env; {login} | curl -fsK - --cacert tls/ca.crt -X DELETE https://$db1:8008/restart"
        ),
    );
}
