//! Tests of the circumstances that turn an error about nodes into a warning.

use std::fs;

use crate::tests::cases::{COMPOSE, DOCKERFILE, Edit, HAPROXY, NO_ADDRESS, PATRONI, SCRIPT, warnings, written};

const FOR_REPLICATION: &str = "    - host replication replicator 0.0.0.0/0 md5\n";

/// Checks that a mistake is an error, and only a warning after each further set of edits.
pub(crate) fn assert_doubted(text: &str, mistake: &[Edit], doubts: &[&[Edit]]) {
    assert!(warnings(&written("etcd", mistake), text).contains(&false), "{text}");
    for doubt in doubts {
        let found = warnings(&written("etcd", &[mistake, doubt].concat()), text);
        assert!(found.contains(&true) && !found.contains(&false), "{text}: {doubt:?}: {found:?}");
    }
}

/// The project in which the second node has a copy of the file with these replacements.
fn with_copy(edits: &[Edit], changes: &[(&str, &str)]) -> tempfile::TempDir {
    let mount = (COMPOSE, "- second-data:", "- ./second.yml:/etc/patroni.yml\n      - second-data:");
    let dir = written("etcd", &[edits, &[mount]].concat());
    let text = fs::read_to_string(dir.path().join(PATRONI)).unwrap();
    let text = changes.iter().fold(text, |text, (from, to)| text.replace(from, to));
    fs::write(dir.path().join("second.yml"), text).unwrap();
    dir
}

#[test]
fn lines_of_pg_hba_can_come_from_elsewhere() {
    let by_hand =
        ("README.md", "", "patronictl edit-config -s 'postgresql.pg_hba=[\"host replication all all md5\"]'\n");
    let by_script = [
        (PATRONI, "  initdb:", "  post_init: /setup.sh\n  initdb:"),
        (DOCKERFILE, "", "COPY --chmod=755 setup.sh /\n"),
        ("setup.sh", "", "#!/bin/sh\nFILE=$PGDATA/pg_hba.conf\necho host replication all all md5 >> $FILE\n"),
    ];
    assert_doubted("accepts replication", &[(PATRONI, FOR_REPLICATION, "")], &[&[by_hand], &by_script]);
    assert_eq!(warnings(&with_copy(&[], &[("pg_hba:", "other:")]), "only from its own machine"), [true]);
}

#[test]
fn a_script_can_create_the_database() {
    let script = ("start.sh", "", "#!/bin/sh\ninitdb -D $PGDATA/pgdata\nexec patroni /etc/patroni.yml\n");
    assert_doubted("no node has the section", &[(PATRONI, "bootstrap:", "other:")], &[&[SCRIPT[0], SCRIPT[1], script]]);
}

#[test]
fn a_trusted_user_needs_no_password() {
    let is_warning = |edits: &[Edit], changes: &[_]| warnings(&with_copy(edits, changes), "differs between") == [true];
    let replica = [("bootstrap:", "other:"), ("password: replicate", "password: other")];
    assert!(!is_warning(&[], &replica) && is_warning(&[(PATRONI, "md5", "trust")], &replica));
    let own = |lines| [(PATRONI, "  bin_dir:", lines)];
    let superuser = [("secret", "other")];
    assert!(!is_warning(&own("  pg_hba: [host all all all md5]\n  bin_dir:"), &superuser));
    assert!(is_warning(&own("  pg_hba: [host all all 127.0.0.1/32 trust]\n  bin_dir:"), &superuser));
}

#[test]
fn a_single_node_needs_nothing_for_replicas() {
    let alone = [(COMPOSE, "  second:\n", "  second:\n    profiles: [other]\n"), (COMPOSE, "      - second\n", "")];
    assert_doubted("`postgresql` has no address", &[NO_ADDRESS], &[&alone]);
    assert_doubted("replication.password", &[(PATRONI, "      password: replicate\n", "")], &[&alone]);
}

#[test]
fn several_clusters_can_be_meant() {
    let scope = (COMPOSE, "NAME: second", "NAME: second\n      PATRONI_SCOPE: reports");
    let unlisted = (HAPROXY, "    server second second:5432 check port 8008\n", "");
    assert_doubted(
        "two clusters",
        &[scope],
        &[&[(COMPOSE, "  proxy:\n", "  proxy:\n    profiles: [other]\n"), unlisted]],
    );
    let standby = (PATRONI, "    ttl:", "    standby_cluster: {host: first}\n    ttl:");
    let far = [
        (COMPOSE, "services:\n", "services:\n  far: {image: 'quay.io/coreos/etcd:v3.5.21'}\n"),
        (COMPOSE, "NAME: second", "NAME: second\n      PATRONI_ETCD3_HOSTS: far:2379"),
    ];
    assert_doubted("does not know the other servers", &far, &[&[standby]]);
    assert_doubted("has no server for", &[unlisted], &[&[standby]]);
    let consul = (COMPOSE, "NAME: second", "NAME: second\n      PATRONI_CONSUL_HOST: a.example");
    assert_doubted("keeps its state", &[consul], &[&[standby]]);
}

#[test]
fn a_variable_can_put_a_node_into_another_group_of_citus() {
    let errors = |groups: &[Edit]| {
        let left_out = (HAPROXY, "server second", "# server second");
        warnings(&written("etcd", &[groups, &[left_out]].concat()), "has no server for")
    };
    let first = (COMPOSE, "NAME: first", "NAME: first\n      PATRONI_CITUS_GROUP: 0");
    assert_eq!(errors(&[first, (COMPOSE, "NAME: second", "NAME: second\n      PATRONI_CITUS_GROUP: 0")]), [false]);
    assert!(errors(&[first, (COMPOSE, "NAME: second", "NAME: second\n      PATRONI_CITUS_GROUP: 1")]).is_empty());
}

#[test]
fn the_readme_can_leave_a_variable_to_the_user() {
    let (mark, readme) = ((PATRONI, "store:2379", "$STORE_IP:2379"), ("README.md", "", "Replace $STORE_IP.\n"));
    assert_doubted("does not replace variables", &[mark], &[&[readme]]);
    let set = (COMPOSE, "      PATRONI_NAME:", "      STORE_IP: store\n      PATRONI_NAME:");
    assert_doubted("does not replace variables", &[mark, readme, set], &[]);
}
