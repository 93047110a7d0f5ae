//! What scripts that were written for patronictl rely on.

use serde_json::json;

use crate::harness::ctl::{self, Ctl};
use crate::harness::process::{self, Output};
use crate::harness::{Authority, Cluster, Stage};

/// A shell in the first node's folder. It has the command `patronictl`, and the cluster's name in `$SCOPE`.
pub struct Shell<'a> {
    program: std::path::PathBuf,
    cluster: &'a Cluster,
}

impl<'a> Shell<'a> {
    pub fn new(stage: &Stage, cluster: &'a Cluster, program: Ctl) -> Shell<'a> {
        Shell { program: program.program(&stage.labrun).unwrap(), cluster }
    }

    pub async fn run(&self, script: &str) -> Output {
        let (node, mut command) = (&self.cluster[0], std::process::Command::new("sh"));
        let path = format!("{}:{}", self.program.parent().unwrap().display(), std::env::var("PATH").unwrap());
        command.args(["-c", script]).current_dir(&node.dir).env_clear().env("PATH", path).env("HOME", &node.dir);
        command.env("PATRONICTL_CONFIG_FILE", node.yaml()).env("SCOPE", &self.cluster.scope).env("LC_ALL", "C.UTF-8");
        command.env("PGUSER", "postgres").env("PGPASSWORD", crate::harness::sql::SUPERUSER_PASSWORD);
        process::run(command, 2 * ctl::LIMIT).await
    }

    /// The script must end with `code`, and print `words`.
    pub async fn expect(&self, script: &str, code: i32, words: &str) {
        let output = self.run(script).await;
        assert!(output.code == Some(code) && output.text().contains(words), "{script}: {output:?}");
    }
}

/// Repeated options, empty variables, and patches on standard input.
pub async fn ctl_script_habits(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let shell = Shell::new(stage, &cluster, stage.ctl);
    let store = format!("{}://{}", stage.store.kind().section(), stage.store.hosts());
    for (script, words) in [
        ("patronictl -c missing -c postgres.yml list -f tsv -f json", r#""Member": "pg1""#),
        (&format!("{} ctl -k -k list -f tsv -f json", stage.labrun.display()), r#""Member": "pg1""#),
        ("patronictl edit-config --force --force -s ttl=40 -s retry_timeout=4", "Configuration changed"),
        ("DCS_URL= patronictl list", "pg1"),
        (&format!("PATRONICTL_CONFIG_FILE= patronictl -d {store} list $SCOPE"), "pg1"),
        (&format!("PATRONICTL_CONFIG_FILE= DCS_URL={store} patronictl list $SCOPE"), "pg1"),
        ("echo {} | patronictl edit-config --force --apply -", "Not changed"),
        ("echo 'ttl: 50' | patronictl edit-config --apply -", "Use --force"),
        ("echo 'ttl: 50' | patronictl edit-config --replace -", "Use --force"),
        ("(patronictl show-config; echo 'pause: null') | patronictl edit-config --force --replace -", "Not changed"),
        ("patronictl query -c '-- a comment\nselect 6 * 7'", "42"),
    ] {
        shell.expect(script, 0, words).await;
    }
    let own = Shell::new(stage, &cluster, Ctl::Own);
    own.expect("echo {} | patronictl edit-config --force --replace -", 1, "no settings").await;
    own.expect("true | patronictl edit-config --force --replace - -s ttl=50", 1, "must be a mapping").await;
    let stored = cluster.dcs.json("config").await.unwrap();
    assert!(stored["ttl"] == 40 && stored["retry_timeout"] == 4, "{stored}");
}

/// Only requests to the REST API need its files.
pub async fn ctl_without_the_key(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    Authority::all_in_one(&cluster[0].dir, &[cluster[0].address.to_string()]).await;
    let shell = Shell::new(stage, &cluster, stage.ctl);
    cluster[0].reconfigure(&json!({"ctl": {"certfile": "all.crt", "keyfile": "all.key"}}));
    shell.expect("chmod 0 all.key && patronictl list", 0, "pg1").await;
    Shell::new(stage, &cluster, Ctl::Own).expect("patronictl pause", 1, "cannot read").await;
    cluster[0].reconfigure(&json!({"ctl": {"cacert": "missing.crt"}}));
    for line in ["show-config", "topology", "history", "dsn", "query -c 'select 1'", "edit-config --force -s ttl=40"] {
        shell.expect(&format!("patronictl {line}"), 0, "").await;
    }
}

/// A self-signed certificate is trusted if the system has it, but not if it has another one with the same names.
pub async fn ctl_trusts_the_system(stage: &Stage) {
    let (own, other) = (stage.folder("own"), stage.folder("other"));
    let tls = json!({"restapi": {"certfile": own.join("all.crt"), "keyfile": own.join("all.key")}});
    let cluster = stage.cluster(1).with(tls).prepared();
    for dir in [&own, &other] {
        Authority::all_in_one(dir, &[cluster[0].address.to_string()]).await;
    }
    cluster.start().await;
    for (dir, code, words) in [(own, 0, "Reload request received"), (other, 1, "certificate")] {
        let script = format!("SSL_CERT_FILE={}/all.crt patronictl reload $SCOPE --force", dir.display());
        Shell::new(stage, &cluster, stage.ctl).expect(&script, code, words).await;
    }
}

/// A restart that its condition excludes has not failed.
pub async fn ctl_unmet_condition(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let (shell, postmaster) = (Shell::new(stage, &cluster, stage.ctl), cluster[0].postmaster());
    shell.expect("patronictl restart $SCOPE --force --pg-version 12.0", 0, "conditions are not satisfied").await;
    assert_eq!(cluster[0].postmaster(), postmaster);
}

/// The zone in a time counts, not that of the machine.
pub async fn ctl_named_zone(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let shell = Shell::new(stage, &cluster, Ctl::Own);
    let script = |zone| format!("TZ=Europe/Berlin patronictl switchover --force --scheduled '2199-01-31T03:00{zone}'");
    shell.expect(&script("[Asia/Tokyo]"), 0, "").await;
    assert_eq!(cluster.dcs.json("failover").await.unwrap()["scheduled_at"], "2199-01-31T03:00:00+09:00");
    shell.expect(&script("[Asia/Nowhere]"), 1, "Unable to parse").await;
}

/// Settings with which patronictl would read other keys.
pub async fn ctl_foreign_sections(stage: &Stage) {
    let cluster = stage.cluster(1).prepared();
    let shell = Shell::new(stage, &cluster, Ctl::Own);
    cluster[0].reconfigure(&json!({"etcd": {"host": stage.store.hosts()}}));
    shell.expect("patronictl list", 0, "Patroni would use `etcd`").await;
    shell.expect(&format!("patronictl -d etcd://{} list", stage.store.hosts()), 1, "etcd-v2.md").await;
    shell.expect("PATRONI_CITUS_GROUP=1 patronictl list", 1, "Citus").await;
    cluster[0].reconfigure(&json!({"citus": {"group": 1, "database": "citus"}}));
    shell.expect("patronictl list", 1, "Citus").await;
}
