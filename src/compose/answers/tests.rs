//! The shapes that the generated projects in `tests/answers/` do not have.

use super::*;

const PATRONI: &str = "scope: c\nname: a\nrestapi: {listen: '0.0.0.0:8008'}\npostgresql: {listen: '0.0.0.0:5432'}\n";

fn facts(compose: &str, others: &[(&str, &str)]) -> Option<ProjectFacts> {
    let mut files = vec![ConfigFile::plain("compose.yaml", compose.to_owned())];
    files.extend(others.iter().map(|(path, text)| ConfigFile::plain(*path, (*text).to_owned())));
    ProjectFacts::of(&files, &[NodePort { service: "a".to_owned(), number: 8008, purpose: Purpose::Rest }])
}

#[test]
fn nothing_is_known_without_the_text_of_a_compose_file() {
    let compose = "services:\n  a: {image: x}\n";
    assert!(facts(compose, &[]).is_some());
    assert!(facts(compose, &[("compose.override.yaml", "# hidden-by-labrun: Git ignores this file\n")]).is_none());
    assert!(facts(r#"{"services": {"a": {"image": "x"}}}"#, &[]).is_none());
}

#[test]
fn a_port_that_the_files_do_not_decide_is_left_out() {
    let published = |services: &str| {
        let port = facts(&format!("services:\n{services}"), &[]).unwrap().ports.pop()?;
        Some(port.published.into_iter().filter_map(|entry| entry.host).collect::<Vec<_>>().join(" "))
    };
    assert_eq!(published("  a: {image: x, network_mode: host}\n"), None);
    assert_eq!(published("  a: {image: x, ports: ['1:${REST}']}\n"), None);
    assert_eq!(published("  a: {image: x, ports: ['1:8008/udp']}\n").as_deref(), Some(""));
    assert_eq!(published("  a: {image: x, ports: ['[::1]:11-13:8007-8009']}\n").as_deref(), Some("[::1]:12"));
    let shared = "  a: {image: x, network_mode: 'service:b'}\n  b: {image: x, ports: ['7:8008']}\n";
    assert_eq!(published(shared).as_deref(), Some("7"));
}

#[test]
fn different_builds_of_one_name_say_nothing_about_its_files() {
    let compose = "services:
  a: {build: ., image: 'x:latest', command: patroni /a.yml}
  b: {build: {context: ., dockerfile: Other}, image: x}
";
    let others = [("Dockerfile", "FROM postgres:15\nCOPY a.yml /\n"), ("Other", "FROM debian\n"), ("a.yml", PATRONI)];
    let found = facts(compose, &others).unwrap();
    assert_eq!(found.images.len(), 1);
    assert!(found.images[0].dockerfile.is_none() && found.settings.is_empty(), "{found:?}");
}

#[test]
fn a_variable_of_the_image_is_not_one_of_the_container() {
    let dockerfile = [("Dockerfile", "FROM postgres:15\nENV PATRONI_SCOPE=c\nCMD [\"patroni\"]\n")];
    assert!(facts("services:\n  a: {build: .}\n", &dockerfile).unwrap().settings.is_empty());

    let found = facts("services:\n  a:\n    build: .\n    environment: [PATRONI_NAME=a]\n", &dockerfile).unwrap();
    assert_eq!((found.settings[0].kind, found.settings[0].at.line), (SourceKind::Variables, 4));
}

#[test]
fn a_node_without_an_argument_does_not_read_the_file_in_its_image() {
    let compose = "services:
  a: {build: ., command: patroni /etc/a.yml}
  b: {build: ., command: patroni, environment: {PATRONI_NAME: b}}
";
    let files = [("Dockerfile", "FROM postgres:15\nCOPY a.yml /etc/\n"), ("a.yml", PATRONI)];
    let sources = facts(compose, &files).unwrap().settings;
    let readers: Vec<_> = sources.iter().map(|source| (source.path.as_deref(), source.services.join(" "))).collect();
    assert_eq!(readers, [(Some("a.yml"), "a".to_owned()), (None, "b".to_owned())]);
}
