//! Tests with working projects that have findings if their services are not read as Compose and Docker read them.

use std::collections::HashMap;

use super::cases::{COMPOSE, Edit, assert_cases, written};
use labrun_compose::files;

fn service(text: &str) -> Edit {
    (COMPOSE, "  proxy:\n", format!("  other: {text}\n  proxy:\n").leak())
}

fn over(services: &str) -> Edit {
    ("compose.override.yaml", "", format!("services:\n  {services}\n").leak())
}

#[test]
fn a_later_value_replaces_the_earlier_one() {
    let unchecked = (COMPOSE, "test: [CMD, etcdctl, endpoint, health]", "disable: true");
    let started = over("first: {depends_on: [store]}\n  second: {depends_on: {store: {condition: service_started}}}");
    let network = (COMPOSE, "", "networks: {n: {ipam: {config: [{subnet: 10.5.0.0/24}]}}}\n");
    let fixed = "{image: nginx, networks: {n: {ipv4_address: 10.5.0.5}}}\n  b: {extends: other";
    let own = service(&format!("{fixed}, networks: {{n: {{ipv4_address: 10.5.0.6}}}}}}"));
    let web = [("Dockerfile.web", "", "FROM nginx\n"), service("{build: {dockerfile: Dockerfile.web}}")];
    let many = service("{image: nginx, container_name: web, deploy: {replicas: 2}}");
    assert_cases(
        "etcd",
        &[
            (&[unchecked, started], &[]),
            (&[network, own], &[]),
            (&[network, service(&format!("{fixed}}}"))], &["error … also has the address"]),
            (&[web[0], web[1], over("other: {build: {context: ., args: {A: b}}}")], &[]),
            (&[many, over("other: {deploy: {replicas: 1}}")], &[]),
            (&[many, ("docker-compose.override.yml", "", "services: {other: {deploy: {replicas: 1}}}\n")], &[]),
            (&[many, over("other: {user: ann}")], &["error … the same name"]),
        ],
    );
}

#[test]
fn a_tag_discards_the_earlier_value() {
    let many = service("{image: nginx, container_name: web, deploy: {replicas: 2}}");
    let needy = service("{image: nginx, depends_on: {proxy: {condition: service_healthy}}}");
    let anchor = ("compose.override.yaml", "", "x-a: &a\n  depends_on: !reset []\nservices:\n  other:\n    <<: *a\n");
    assert_cases(
        "etcd",
        &[
            (&[many, over("other: {container_name: !reset null}")], &[]),
            (&[many, over("other: !override {image: nginx}")], &[]),
            (&[many, over("other: !reset null")], &[]),
            (&[many, over("other: {user: ann}\n  proxy: {container_name: !reset null}")], &["error … the same name"]),
            (&[needy, over("other: {depends_on: !override [first]}")], &[]),
            (&[needy, over("other: {depends_on: {proxy: !reset null}}")], &[]),
            (&[needy, anchor], &[]),
        ],
    );
}

#[test]
fn a_variable_without_a_value_comes_from_the_shell() {
    let (name, url) =
        ((COMPOSE, "ETCD_NAME=store", "ETCD_NAME"), (COMPOSE, "CLIENT_URLS=http://store:2379", "CLIENT_URLS"));
    let node = (COMPOSE, "PATRONI_NAME: first", "PATRONI_NAME:");
    let listed = [
        (COMPOSE, "      - ETCD_NAME=store\n", ""),
        (COMPOSE, "  store:\n    image", "  store:\n    env_file: a.env\n    image"),
        ("a.env", "", "ETCD_NAME\n"),
    ];
    assert_cases("etcd", &[(&[name, url], &[]), (&[node], &[]), (&listed, &[])]);
    let dir = written("etcd", &[name]);
    let (_, of_lab) = crate::lint_files(&files::read(dir.path()).unwrap(), dir.path(), &|_| HashMap::new()).unwrap();
    assert!(!of_lab.etcds[0].environment.contains_key("ETCD_NAME"));
}
