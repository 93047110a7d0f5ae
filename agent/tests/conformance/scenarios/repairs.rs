//! Files around PostgreSQL are lost or changed, and the agent repairs what is safe to repair.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::Path;
use std::time::Duration;

use serde_json::json;

use super::data_steps::{diverge, names, rejoins};
use crate::harness::settings::REPLICATOR_PASSWORD;
use crate::harness::{Node, Stage, process};

fn chmod(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

/// Creates a file of PostgreSQL's user in the data directory.
fn create(node: &Node, name: &str, text: &str, mode: u32) {
    let path = node.data().join(name);
    fs::write(&path, text).unwrap();
    chown(&path, Some(node.data().metadata().unwrap().uid()), None).unwrap();
    chmod(&path, mode);
}

async fn repaired(node: &Node, path: &Path, times: usize) {
    node.logs(&format!("repaired {}:", path.display()), times).await;
}

pub async fn own_files_are_written_again(stage: &Stage) {
    let pgpass = stage.folder("run/private").join("pgpass");
    let plan = stage.cluster(2).dcs(json!({"synchronous_mode": true}));
    let cluster = plan.node(1, json!({"postgresql": {"pgpass": pgpass}})).started().await;
    let (leader, standby) = (&cluster[0], &cluster[1]);
    cluster.synchronous(0, &[1]).await;
    assert!(!leader.log().contains("repair") && !standby.log().contains("repair"));
    fs::remove_dir_all(pgpass.parent().unwrap()).unwrap();
    let sender = leader.value("select pid, pg_terminate_backend(pid) from pg_stat_replication").await.unwrap();
    cluster.shows(0, &format!("select state from pg_stat_replication where pid <> {sender}"), "streaming").await;
    repaired(standby, &pgpass, 1).await;

    // An agent that has taken PostgreSQL over knows the files too.
    standby.kill_agent();
    chmod(&pgpass, 0o644);
    standby.start();
    crate::harness::until("the file is private", async || {
        crate::harness::wait::ensure(pgpass.metadata().unwrap().mode() & 0o777 == 0o600, || "it is not".into())
    })
    .await;
    cluster.synchronous(0, &[1]).await;
    fs::write(&pgpass, "other").unwrap();
    repaired(standby, &pgpass, 2).await;
    let lost = ["postgresql.conf", "pg_hba.conf", "patroni.dynamic.json", "standby.signal"];
    let files = lost.map(|name| standby.data().join(name)).map(|path| (fs::read(&path).unwrap(), path));
    files.iter().for_each(|(_, path)| fs::remove_file(path).unwrap());
    for (text, path) in &files {
        repaired(standby, path, 1).await;
        assert_eq!(fs::read(path).unwrap(), *text);
    }

    // A change that comes before the next loop must not drop the synchronous standby.
    let changes = || leader.log().matches("parameter \"synchronous_standby_names\"").count();
    let before = changes();
    fs::write(leader.data().join("postgresql.conf"), "").unwrap();
    cluster.patch_config(0, json!({"postgresql": {"parameters": {"work_mem": "5MB"}}})).await;
    cluster.shows(0, "show work_mem", "5MB").await;
    assert_eq!(changes(), before);
    // Otherwise the standby could write the new setting into the directory that is emptied below.
    cluster.shows(1, "show work_mem", "5MB").await;

    // A slow `rm -r` does not return to the files that the agent has written again.
    let removed = stage.folder("removed");
    for name in names(&standby.data()).into_iter().filter(|name| name != "pg_hba.conf") {
        fs::rename(standby.data().join(&name), removed.join(&name)).unwrap();
    }
    standby.logs("bootstrapped from", 2).await;
}

pub async fn repairs_before_a_start(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let (node, data) = (&cluster[0], cluster[0].data());
    let lock = node.dir.join(".s.PGSQL.5432.lock");
    node.kill();
    fs::write(&lock, "").unwrap();
    fs::write(data.join("postmaster.pid"), "").unwrap();
    chmod(&data, 0o775);
    chmod(&data.join("postmaster.opts"), 0o400);
    for name in ["pg_notify", "pg_subtrans", "pg_logical/snapshots", "pg_dynshmem"] {
        fs::remove_dir_all(data.join(name)).unwrap();
    }
    // Only PostgreSQL knows these settings.
    let identity = rcgen::generate_simple_self_signed(["pg1".to_owned()]).unwrap();
    create(node, "server.crt", &identity.cert.pem(), 0o644);
    create(node, "server.key", &identity.signing_key.serialize_pem(), 0o644);
    create(
        node,
        "postgresql.auto.conf",
        &format!("ssl = on\nunix_socket_directories = '{}'\n", node.dir.display()),
        0o600,
    );
    node.reconfigure(&json!({"postgresql": {"parameters": {"unix_socket_directories": null}}}));
    node.start();
    cluster.leads(0).await;
    for path in [&lock, &data, &data.join("pg_notify"), &data.join("server.key")] {
        repaired(node, path, 1).await;
    }

    // This folder may have held prepared transactions.
    node.stop().await;
    fs::remove_dir(data.join("pg_twophase")).unwrap();
    node.start();
    node.logs("could not open directory \"pg_twophase\"", 2).await;
}

pub async fn repairs_before_a_rewind(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    diverge(&cluster, 0, 1).await;
    let (node, data) = (&cluster[0], cluster[0].data());
    cluster.nodes.iter().for_each(|node| create(node, "root.crt", "read-only", 0o400));
    // pg_rewind copies it.
    create(&cluster[1], "recovery.conf", "", 0o600);
    fs::create_dir(data.join("lost+found")).unwrap();
    chmod(&data.join("lost+found"), 0o000);
    chmod(&data, 0o755);
    fs::write(node.dir.join(".s.PGSQL.5432.lock"), "").unwrap();
    node.start();
    rejoins(&cluster, 0).await;
    assert!(node.log().contains("rewound to the timeline") && !node.log().contains("pg_rewind failed"));
    for name in ["root.crt", "lost+found", "recovery.conf"] {
        repaired(node, &data.join(name), 1).await;
    }
}

/// The validation fails and the agent warns, but it still starts, since the password may not be needed.
pub async fn misread_password(stage: &Stage) {
    let cluster = stage.cluster(1).prepared();
    let node = &cluster[0];
    let yaml = fs::read_to_string(node.yaml()).unwrap();
    for (password, is_valid) in [("'!qwe123'", true), ("*qwe123", false), ("[qwe123]", false), ("!qwe123", false)] {
        fs::write(node.yaml(), yaml.replace(REPLICATOR_PASSWORD, password)).unwrap();
        let mut command = std::process::Command::new(&stage.labrun);
        command.arg("--validate-config").arg(node.yaml());
        let output = process::run(command, Duration::from_secs(60)).await;
        assert_eq!(output.code == Some(0), is_valid, "{password}: {output:?}");
        assert!(!format!("{output:?}").contains("qwe"), "{output:?}");
    }
    node.start();
    node.logs("`postgresql.authentication.replication.password` begins with `!`", 1).await;
    cluster.leads(0).await;
    assert!(!node.log().contains("qwe"));
}

/// Neither cluster sets `pgpass`, so both have the same file.
pub async fn two_clusters_share_a_password_file(stage: &Stage) {
    let pgpass = stage.folder("home").join("pgpass");
    let shared = json!({"postgresql": {"pgpass": pgpass}});
    let first = stage.cluster(2).with(shared.clone()).started().await;
    let second = stage.cluster(2).named("second", "ot").with(shared).started().await;

    let has_both = async || {
        let text = fs::read_to_string(&pgpass).unwrap();
        let is_complete = [&first, &second].iter().all(|cluster| text.contains(&format!("{}:", cluster[0].address)));
        crate::harness::wait::ensure(is_complete, || "a leader is missing".into())
    };
    // Each agent checks the file every `loop_wait`.
    crate::harness::wait::holds(std::time::Duration::from_secs(5), "the file has both leaders", has_both).await;

    for cluster in [&first, &second] {
        let former = cluster[0].value("select pid from pg_stat_replication").await.unwrap();
        cluster[0].execute(&format!("select pg_terminate_backend({former})")).await;
        cluster.shows(0, &format!("select state from pg_stat_replication where pid <> {former}"), "streaming").await;
        assert!(!cluster[1].log().contains("no password supplied"));
    }
}
