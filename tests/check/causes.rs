//! `check` names the cause of a failure in a cluster with the real Patroni.

use std::fs;

use super::image::Desktop;

const COMPOSE: &str = "docker-compose.yml";
const SETTINGS: [&str; 2] = ["postgres0.yml", "postgres1.yml"];

pub fn killed_stop_and_failed_rewind() {
    let desktop = Desktop::exported();
    for file in SETTINGS {
        desktop.edit(COMPOSE, &format!("patroni /{file}"), &format!("sh -c 'patroni /{file}; true'"));
        desktop.edit(file, "wal_level: replica", "unix_socket_directories: '.'");
    }
    let result = desktop.labrun(&["check"]).ends(1);
    for words in
        ["did not end on the stop signal", "sh -c \"patroni /postgres0.yml; true\"", "pg_rewind: error", "LR0706"]
    {
        assert!(result.out.contains(words), "{words}: {}", result.all());
    }
    let report = fs::read_to_string(desktop.folder().join("report/README.md")).unwrap();
    assert!(report.contains("was killed after") && !report.contains("On a clean stop"), "{report}");
}

pub fn missing_mode() {
    let desktop = Desktop::exported();
    for file in SETTINGS {
        desktop.edit(file, "synchronous_mode: true", "");
    }
    let result = desktop.labrun(&["check"]).ends(1);
    assert!(result.err.split_once("building an image").unwrap().0.contains("LR0733"), "{}", result.err);
    assert_eq!(result.err.matches("starting the containers").count(), 1, "{}", result.err);
    assert!(result.out.contains("would give 2 of 5 points"), "{}", result.out);
}

pub fn shared_network() {
    let desktop = Desktop::exported();
    let compose = "services:
  zoo: {image: 'confluentinc/cp-zookeeper:7.7.1', environment: {ZOOKEEPER_CLIENT_PORT: 2181}}
  pg-master: {image: 'debian:12-slim', command: sleep infinity}
  pg-slave: {image: 'debian:12-slim', command: sleep infinity}
  first: {build: ., network_mode: 'service:pg-master', command: patroni /postgres0.yml}
  second: {build: ., network_mode: 'service:pg-slave', command: patroni /postgres1.yml}
  haproxy:
    image: haproxy:2.4
    depends_on: [pg-master, pg-slave]
    volumes: ['./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro']
";
    fs::write(desktop.folder().join(COMPOSE), compose).unwrap();
    let result = desktop.labrun(&["check"]).ends(0);
    assert!(result.out.contains("would give 5 of 5 points"), "{}", result.all());
}
