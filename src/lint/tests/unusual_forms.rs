//! Tests of unusual forms that resemble a mistake, each beside the mistake itself.

use super::cases::{COMPOSE, DOCKERFILE, Edit, HAPROXY, PATRONI, assert_cases, linted, written};

/// Whether the message or the advice of any finding contains a text.
fn says(edits: &[Edit], text: &str) -> bool {
    let found = linted(written("etcd", edits).path());
    found
        .findings
        .iter()
        .any(|one| one.message.en().contains(text) || one.help.as_ref().is_some_and(|help| help.en().contains(text)))
}

#[test]
fn a_volume_in_an_override_file_may_be_called_build() {
    let more = |text| [("compose.override.yaml", "", text)];
    assert_cases("etcd", &[(&more("volumes:\n  build: {}\n"), &[])]);
    assert!(says(&more("web:\n  build: .\n"), "not under `services`"));
}

#[test]
fn with_init_addr_a_url_does_not_stop_haproxy() {
    let url = |text| [(HAPROXY, "", text)];
    assert!(says(&url("backend web\n    server web http://first:80\n"), "HAProxy does not start:"));
    assert!(!says(&url("backend web\n    server web http://first:80 init-addr none\n"), "HAProxy does not start:"));
}

#[test]
fn servers_are_not_counted_if_their_list_is_unknown() {
    let list = (COMPOSE, "CLUSTER=store=http://store:2380", "CLUSTER=${MEMBERS}");
    let other = (COMPOSE, "  first:\n", "  other:\n    image: quay.io/coreos/etcd:v3.5.21\n  first:\n");
    assert!(says(&[], "a single etcd server"));
    assert!(!says(&[list], "a single etcd server"));
    assert!(!says(&[list, other], "2 etcd servers"));
}

#[test]
fn pg_rewind_9_copies_a_socket() {
    let socket = (PATRONI, "max_connections: 50", "unix_socket_directories: '.'");
    assert!(says(&[socket], "pg_rewind fails"));
    assert!(!says(&[socket, (DOCKERFILE, "postgres:15", "postgres:9.6")], "pg_rewind fails"));
}

#[test]
fn the_timeouts_of_an_unused_file_do_not_matter() {
    let file = "listen old\n    bind *:5001\n    timeout client 5s\n    server first first:5432\n";
    assert!(says(&[(HAPROXY, "client 30m", "client 5s")], "silent"));
    assert!(!says(&[("haproxy-old.cfg", "", file)], "silent"));
}

#[test]
fn a_shared_list_of_members_makes_no_server() {
    let web = (COMPOSE, "  first:\n", "  web:\n    image: nginx\n    env_file: .env\n  first:\n");
    let list = (".env", "", "ETCD_INITIAL_CLUSTER=store=http://store:2380\n");
    assert!(says(&[web, list], "a single etcd server"));
}
