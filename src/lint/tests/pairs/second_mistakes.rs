//! Mistakes beside another one in the same service, file or script. The edits without `§` are the first mistake.

use super::*;

#[test]
fn etcd_can_have_several_mistakes() {
    let edits = [
        (COMPOSE, "    healthcheck:", "    command: etcd --name store\n    healthcheck:"),
        (COMPOSE, "- ETCD_NAME=store", "- ETCD_NAME=store\n      - ETCD_§"),
    ];
    assert_pairs(
        &edits,
        &[
            (
                "INITIAL_CLUSTER_STATE=fresh",
                "INITIAL_CLUSTER_STATE=new",
                "`initial-cluster-state` has an invalid value",
            ),
            ("AUTO_COMPACTION_RETENTION=1d", "AUTO_COMPACTION_RETENTION=1h", "probably cannot work"),
        ],
    );
    let edits = [
        (
            COMPOSE,
            ETCD,
            "image: quay.io/coreos/etcd:v3.4.30\n    command: etcd --config-file /e.yml\n    volumes: [./e.yml:/e.yml]",
        ),
        ("e.yml", "", "name: [store]\nenable-grpc-gateway: §\n"),
    ];
    assert_pairs(&edits, &[("false", "true", "the API that Patroni needs")]);
}

#[test]
fn a_build_can_have_several_mistakes() {
    let edits = [(DOCKERFILE, "USER postgres\n", "RUN useradd postgres\nUSER §\nRUN apt-get update\nUSER postgres\n")];
    assert_pairs(&edits, &[("postgres", "root", "may not run `apt-get`")]);
}

#[test]
fn the_settings_for_cloning_can_have_several_mistakes() {
    let edits = [
        (PATRONI, "  bin_dir", "  create_replica_methods: [copy]\n  bin_dir"),
        (PATRONI, "password: replicate", "password: replicate\n      sslmode: §"),
    ];
    assert_pairs(&edits, &[("require", "prefer", "needs TLS")]);
}

#[test]
fn haproxy_can_lack_several_rights() {
    let edits = [(HAPROXY, "maxconn 100", "chroot /var/empty\n    user §")];
    assert_pairs(&edits, &[("nobody", "haproxy", "cannot become")]);
}

#[test]
fn a_pooler_can_have_several_mistakes() {
    let edits = [(COMPOSE, "  proxy:\n", "  pool: {image: edoburu/pgbouncer, ports: ['6432:§']}\n  proxy:\n")];
    assert_pairs(&edits, &[("6432", "5432", "listens on port 5432")]);
}

#[test]
fn a_script_can_have_several_mistakes() {
    let edits =
        [SCRIPT[0], SCRIPT[1], ("start.sh", "", "#!/bin/sh\nset -e\nsource /etc/profile\npatroni /etc/patroni.yml§\n")];
    assert_pairs(&edits, &[(" &", "", "background")]);
}

#[test]
fn a_file_is_checked_without_patroni_and_with_a_wrong_address() {
    let edits = [
        (COMPOSE, "build: .\n    command: patroni /etc/patroni.yml", "image: postgres:15"),
        (COMPOSE, "PATRONI_", "OWN_"),
        (COMPOSE, "postgresql/data\n", "postgresql/data\n      - ./patroni.yml:/etc/node.yml\n"),
        (PATRONI, "/data/pgdata", "/data"),
        (PATRONI, "  bin_dir", "  connect_address: gone:5432\n  create_replica_methods: [§]\n  bin_dir"),
    ];
    assert_pairs(&edits, &[("copy", "basebackup", "has no `command`")]);
    assert!(!reports(&edits, "same data directory"));
}

#[test]
fn a_misspelled_scope_does_not_hide_another_password() {
    let edits =
        [(COMPOSE, "NAME: first", "NAME: first\n      PATRONI_SCOPE: §\n      PATRONI_REPLICATION_PASSWORD: a")];
    assert_pairs(&edits, &[("Shop", "bank", "differs between")]);
}
