//! Tests with projects in the style of public ones, in `tests/projects/styles`: a correct project has no errors, and a
//! mistake in one is found.

use std::path::Path;
use std::sync::Arc;

use super::cases::linted;
use crate::*;
use labrun_yaml::diagnostic::File;

fn folder(name: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/projects/styles").join(name)
}

/// The files of a project, after replacing texts. The first file that contains a text is changed.
fn changed(name: &str, changes: &[(&str, &str)]) -> Read {
    let mut read = labrun_compose::read_files(&folder(name)).unwrap();
    for (from, to) in changes {
        let file = read
            .files
            .iter_mut()
            .find(|file| file.text.contains(from))
            .unwrap_or_else(|| panic!("{name} has no `{from}`"));
        *file = Arc::new(File::new(file.name.clone(), file.text.replace(from, to)));
    }
    read
}

fn found(read: &Read) -> Vec<Diagnostic> {
    diagnostics(&Submission::read(read))
}

fn lines(read: &Read) -> Vec<String> {
    found(read).iter().map(|one| format!("{} {}", one.code, one.message)).collect()
}

/// The findings that are expected in a project: codes, and texts that the messages contain.
const EXPECTED: [(&str, &[(&str, &str)]); 9] = [
    ("consul", &[]),
    ("dotenv", &[("LR0719", "a single etcd server")]),
    ("extends", &[("LR0730", "can start before"), ("LR0719", "a single etcd server")]),
    ("one-image", &[]),
    ("raft", &[("LR0730", "can start before")]),
    ("repmgr", &[("LR0721", "repmgr manages this PostgreSQL cluster, not Patroni")]),
    ("spilo", &[("LR0730", "can start before"), ("LR0719", "a single etcd server")]),
    ("template", &[("LR0730", "can start before")]),
    ("variables", &[]),
];

#[test]
fn projects_in_the_style_of_public_ones_are_understood() {
    let mut wrong = Vec::new();
    for (name, expected) in EXPECTED {
        let lint = linted(&folder(name));
        let messages: Vec<_> = lint.findings.iter().map(|one| (one.code.to_string(), one.message.clone())).collect();
        let fits = messages.len() == expected.len()
            && messages.iter().zip(expected).all(|((code, text), (own, part))| code == own && text.en().contains(part));
        if !fits {
            wrong.push((name, lines(&changed(name, &[])), lint.skipped));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn servers_that_dns_names_are_not_missing() {
    let hosts = "hosts: 172.28.0.11:2379,172.28.0.12:2379,172.28.0.13:2379";
    for srv in ["srv: example.org", "srv: example.org\n  srv_suffix: demo\n  hosts: etdc:2379"] {
        assert_eq!(lines(&changed("variables", &[(hosts, srv)])), lines(&changed("variables", &[])), "{srv}");
    }
    let by_variable = changed("dotenv", &[("ETCD3_HOSTS=${ETCD_HOST}", "ETCD3_SRV=example.org")]);
    assert_eq!(lines(&by_variable), lines(&changed("dotenv", &[])));
}

#[test]
fn files_and_services_that_are_not_in_use_are_noted() {
    let notes = |name: &str| linted(&folder(name)).skipped;
    assert!(notes("one-image").contains(&"postgres0.yml was not checked, because no service uses it".to_owned()));
    assert_eq!(notes("consul"), ["the cluster keeps its state in Consul, whose settings were not fully checked"]);
    assert_eq!(notes("extends"), ["the service `pgadmin` was not checked: it only starts with the profile tools"]);
}

#[test]
fn a_compose_file_in_a_subfolder_is_named() {
    let found = linted(&folder("subfolder")).findings;
    let finding = found.first().unwrap();
    assert_eq!((found.len(), finding.message.en()), (1, "there is no compose file here, but one in lab1"));
    assert!(finding.help.as_ref().unwrap().en().contains("labrun lint lab1"));
}

/// A mistake: the project, what is replaced, the expected code, file and text.
type Mistake<'a> = (&'a str, &'a [(&'a str, &'a str)], Code, &'a str, &'a str);

const MISTAKES: &[Mistake<'_>] = &[
    // Addresses in the settings of the nodes.
    (
        "dotenv",
        &[("ETCD3_HOSTS=${ETCD_HOST}", "ETCD3_HOSTS=etdc")],
        Code::WrongDcs,
        "docker-compose.yml:",
        "did you mean `etcd`?",
    ),
    (
        "dotenv",
        &[("ETCD3_HOSTS=${ETCD_HOST}:${ETCD_PORT}", "ETCD3_HOSTS=etcd:2380")],
        Code::WrongDcs,
        "docker-compose.yml:",
        "write `etcd:2379`",
    ),
    (
        "dotenv",
        &[("ETCD3_HOSTS=", "ETCD3_HOSTS=http://")],
        Code::WrongDcs,
        "docker-compose.yml:",
        "without the protocol",
    ),
    (
        "variables",
        &[("172.28.0.13:2379\n", "172.28.0.21:2379\n")],
        Code::WrongDcs,
        "patroni/patroni.yml:",
        "is not etcd",
    ),
    ("spilo", &[("'etcd:2379'", "'etcd:4001'")], Code::WrongDcs, "docker-compose.yml:", "write `etcd:2379`"),
    (
        "extends",
        &[("PATRONI_ETCD3_HOST=etcd", "PATRONI_ETCD3_HOST=store")],
        Code::WrongDcs,
        "common/node.env:",
        "not a service",
    ),
    // etcd's own addresses.
    (
        "dotenv",
        &[("CLIENT_URLS=http://0.0.0.0", "CLIENT_URLS=http://127.0.0.1")],
        Code::WrongAddress,
        "docker-compose.yml:",
        "loopback",
    ),
    (
        "dotenv",
        &[("URLS=http://${ETCD_HOST}", "URLS=http://127.0.0.1")],
        Code::WrongAddress,
        "docker-compose.yml:",
        "gives its clients the address `127.0.0.1:",
    ),
    (
        "spilo",
        &[(" --advertise-client-urls http://etcd", " --advertise-client-urls http://0.0.0.0")],
        Code::WrongAddress,
        "docker-compose.yml:",
        "address `0.0.0.0:",
    ),
    (
        "spilo",
        &[(" --advertise-client-urls http://etcd:2379", "")],
        Code::CannotStart,
        "docker-compose.yml:",
        "advertise-client-urls is missing",
    ),
    // etcd's API v2.
    ("dotenv", &[("PATRONI_ETCD3_", "PATRONI_ETCD_")], Code::OldEtcdApi, "docker-compose.yml:", "disabled in etcd 3.5"),
    (
        "dotenv",
        &[("PATRONI_ETCD3_", "PATRONI_ETCD_"), ("v3.5.9", "v3.6.0")],
        Code::OldEtcdApi,
        "docker-compose.yml:",
        "etcd 3.6 has no API v2",
    ),
    (
        "dotenv",
        &[("PATRONI_ETCD3_", "PATRONI_ETCD_"), ("v3.5.9", "latest")],
        Code::OldEtcdApi,
        "docker-compose.yml:",
        "API v2 is obsolete",
    ),
    (
        "spilo",
        &[("ETCD3_HOSTS", "ETCD_HOSTS"), ("v3.5.16", "v3.3.27")],
        Code::OldEtcdApi,
        "docker-compose.yml:",
        "is obsolete",
    ),
    // Other mistakes, in the forms of these projects.
    (
        "dotenv",
        &[("listen: 0.0.0.0:8008", "listen:\u{a0}0.0.0.0:8008")],
        Code::NotYaml,
        "postgres0.yml:",
        "a no-break space",
    ),
    (
        "spilo",
        &[("httpchk OPTIONS /primary", "httpchk GET /health"), ("OPTIONS /replica", "OPTIONS /health")],
        Code::HealthCheckPassesOnReplicas,
        "haproxy.cfg:",
        "passes on replicas",
    ),
    (
        "variables",
        &[("NODE3: 172.28.0.23", "NODE3: 172.28.0.22")],
        Code::WrongServer,
        "proxy/haproxy.cfg:",
        "no server for `node3`",
    ),
    (
        "consul",
        &[("GET /primary", "GET /patroni")],
        Code::HealthCheckPassesOnReplicas,
        "haproxy.cfg:",
        "passes on replicas",
    ),
    (
        "consul",
        &[("networks: [data, front]", "networks: [front]")],
        Code::WrongAddress,
        "compose.yml:",
        "common network",
    ),
];

#[test]
fn mistakes_are_found_in_the_forms_of_public_projects() {
    let mut wrong = Vec::new();
    for (name, changes, code, place, text) in MISTAKES {
        let findings = found(&changed(name, changes));
        let is_it = |one: &&Diagnostic| {
            let all = format!("{} {}", one.message, one.help.as_ref().map(labrun_locale::Text::en).unwrap_or_default());
            one.code == *code && one.place().is_some_and(|at| at.starts_with(place)) && all.contains(text)
        };
        // Warnings of the unchanged project remain.
        let errors = findings.iter().filter(|one| !one.warning && one.code != *code).count();
        if findings.iter().find(is_it).is_none() || errors > 0 {
            wrong.push((name, text, lines(&changed(name, changes))));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn users_that_only_older_versions_create_are_a_warning() {
    let users = [("  initdb:\n", "  users:\n    admin: {password: x}\n  initdb:\n")];
    let codes = |changes: &[(&str, &str)]| {
        found(&changed("dotenv", changes)).iter().map(|one| (one.code, one.warning)).collect::<Vec<_>>()
    };
    assert_eq!(codes(&users), [(Code::OneZookeeper, true), (Code::UnreadKey, true)]);
    let pinned = [users[0], ("patroni[etcd3]", "patroni[etcd3]==3.3.2")];
    assert_eq!(codes(&pinned), [(Code::OneZookeeper, true)]);
}
