//! Projects that are checked for a lab.

use std::fs;

use crate::Component::{Cluster, Other, Proxy};
use crate::*;

/// The components of the errors in a working project after these replacements.
fn of_errors(edits: &[(&str, &str)]) -> Vec<Component> {
    let dir = tempfile::tempdir().unwrap();
    for file in
        fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/projects/working/etcd")).unwrap().flatten()
    {
        let text =
            edits.iter().fold(fs::read_to_string(file.path()).unwrap(), |text, (old, new)| text.replace(old, new));
        fs::write(dir.path().join(file.file_name()), text).unwrap();
    }
    fs::create_dir(dir.path().join("web")).unwrap();
    fs::write(dir.path().join("web/Dockerfile"), "FROM debian:12\nRUNN make\n").unwrap();
    let (Lint { mut findings, .. }, submission) = lint_for_lab(dir.path(), &Expected::default()).unwrap();
    findings.retain(Finding::is_error);
    let mut found = components(&findings, &submission, &Expected::default());
    found.dedup();
    found
}

#[test]
fn an_application_belongs_to_the_cluster_only_if_a_node_waits_for_it() {
    let web = ("  proxy:\n", "  web:\n    build: web\n  proxy:\n");
    assert_eq!(of_errors(&[web]), [Other]);
    assert_eq!(
        of_errors(&[web, ("      store:\n", "      web: {condition: service_started}\n      store:\n")]),
        [Cluster]
    );
}

#[test]
fn a_mistake_of_the_proxy_can_be_in_either_file_unless_compose_rejects_it() {
    assert_eq!(of_errors(&[("GET /primary", "GET /health")]), [Proxy]);
    assert_eq!(of_errors(&[("./haproxy.cfg:", "./absent.cfg:")]), [Proxy]);
    assert_eq!(of_errors(&[("    ports:", "    port:")]), [Cluster]);
    assert_eq!(of_errors(&[("hosts: store:", "hosts: absent:")]), [Cluster]);
}

fn messages(expected: &Expected, files: &[(&str, &str)]) -> Vec<String> {
    let dir = tempfile::tempdir().unwrap();
    files.iter().for_each(|(name, text)| std::fs::write(dir.path().join(name), text).unwrap());
    match lint_for_lab(dir.path(), expected) {
        Ok((found, _)) => found.findings.iter().map(|one| one.message(Lang::En).to_owned()).collect(),
        Err(error) => vec![error.message.to_string()],
    }
}

#[test]
fn a_lab_of_services_needs_its_services_and_no_cluster() {
    let expected =
        Expected { has_patroni: false, services: vec!["web".to_owned(), "lb".to_owned()], ..Expected::default() };
    let compose = "services:\n  web: {image: 'caddy:2'}\n  lb:\n    image: haproxy:2.4\n    depends_on: [web]\n    \
                       volumes: ['./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg']\n";
    let config = "defaults\n  mode http\nlisten site\n  bind *:8080\n  server web web:80 check\n";
    let with = |compose: &str| messages(&expected, &[("compose.yaml", compose), ("haproxy.cfg", config)]);
    assert_eq!(with(compose), Vec::<String>::new());
    assert_eq!(with(&compose.replace("  lb:", "  balancer:")), [""; 0]);
    assert_eq!(with("services: {web: {image: x}}"), ["compose.yaml starts fewer containers than the lab has nodes"]);
    assert_eq!(with(&compose.replace("services", "srvices")).len(), 1);
    assert!(with(&compose.replace("[web]", "[wep]"))[0].contains("wep"));
    let same_port = compose.replace("2'}", "2', ports: ['80:80']}") + "    ports: ['80:8080']\n";
    assert_eq!(with(&same_port), ["port 80 of the host is published by both `web` and `lb`"]);
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("compose.yaml"), same_port + "    unknown: key\n").unwrap();
    assert_eq!(
        super::cases::warnings(&dir, "published by both"),
        [false],
        "also without a lab, and in an invalid file"
    );
    assert!(messages(&expected, &[])[0].ends_with("contains no compose file"));
}
