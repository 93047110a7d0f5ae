//! Grading in containers of projects that differ from the reference project.

use std::path::Path;

use crate::attached::project::{Project, docker, with_base_images};

/// Grades a copy of a folder in `tests/projects`, and returns its row of marks.csv, followed by its result.json.
fn graded(student: &str, source: &str, edit: impl Fn(String) -> String) -> String {
    graded_with(student, source, &[], edit)
}

/// The same with further files.
fn graded_with(student: &str, source: &str, more: &[(&str, &str)], edit: impl Fn(String) -> String) -> String {
    graded_by("ha-postgres", student, source, more, edit)
}

/// The same with the reference lab, and with a copy in which the lab and its checks have other names.
fn graded_by_original_and_copy(student: &str, source: &str, edit: impl Fn(String) -> String) -> [String; 2] {
    let dir = tempfile::tempdir().unwrap();
    let copy = dir.path().join("my-course");
    assert_eq!(Project::new(None).labrun(&["init", copy.to_str().unwrap()]).code, 0);
    let read = |path: &Path| std::fs::read_to_string(path).unwrap();
    let mut lab = read(&copy.join("lab.yaml")).replace("PostgreSQL cluster", "database");
    for name in ["cluster-ready", "replication", "routing", "failover", "rejoin"] {
        let file = |name: &str| copy.join(format!("checks/{name}.yaml"));
        let check = read(&file(name)).replace(&format!("\nname: {name}\n"), &format!("\nname: my-{name}\n"));
        std::fs::write(file(&format!("my-{name}")), check).unwrap();
        std::fs::remove_file(file(name)).unwrap();
        lab = lab.replace(&format!("use: {name}"), &format!("use: my-{name}"));
    }
    std::fs::write(copy.join("lab.yaml"), lab.replace("checks.failover", "checks['my-failover']")).unwrap();
    ["ha-postgres", copy.to_str().unwrap()].map(|lab| graded_by(lab, student, source, &[], &edit))
}

fn graded_by(lab: &str, student: &str, source: &str, more: &[(&str, &str)], edit: impl Fn(String) -> String) -> String {
    with_base_images();
    let project = Project::new(None);
    let (submissions, marks) = (project.output().join("submissions"), project.output().join("marks"));
    std::fs::create_dir_all(submissions.join(student)).unwrap();
    for file in Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/projects").join(source).read_dir().unwrap().flatten()
    {
        let text = edit(std::fs::read_to_string(file.path()).unwrap());
        std::fs::write(submissions.join(student).join(file.file_name()), text).unwrap();
    }
    more.iter().for_each(|(name, text)| std::fs::write(submissions.join(student).join(name), text).unwrap());
    let [from, to] = [&submissions, &marks].map(|path| path.to_str().unwrap());
    let grade = ["grade", from, "--lab", lab, "--to", to, "--backend", "docker", "--lang", "en"];
    println!("{}", project.labrun(&grade).all());
    let result = std::fs::read_to_string(marks.join(student).join("result.json")).unwrap();
    let run = marks.join(student).join("run");
    for lang in ["en", "ru"].into_iter().filter(|_| run.exists()) {
        let report = project.labrun(&["report", run.to_str().unwrap(), "--lang", lang]);
        assert_eq!(report.code, 0, "{}", report.all());
    }
    assert_eq!(docker(&["network", "ls", "--quiet", "--filter", &format!("name=-{student}_")]), Vec::<String>::new());
    std::fs::read_to_string(marks.join("marks.csv")).unwrap().split_once('\n').unwrap().1.to_owned() + &result
}

pub fn a_project_that_scripts_put_together_gets_all_points() {
    let row = graded("scripted", "scripted", |text| text);
    assert!(row.starts_with("scripted,5,5,graded"), "{row}");
}

pub fn a_cluster_whose_etcd_needs_a_password_gets_all_points() {
    let check = "etcdctl user add root:word; etcdctl user grant-role root root; etcdctl --user root:word auth enable";
    // etcd's own image has no shell for that.
    let image =
        "FROM debian:12-slim\nRUN apt-get update && apt-get install -y etcd-server etcd-client\nCMD [\"etcd\"]\n";
    let row = graded_with("login", "working/etcd", &[("Dockerfile.etcd", image)], |text| {
        text.replace("ttl: 20", "ttl: 20\n    synchronous_mode: true")
            .replace("etcd3:\n", "etcd3:\n  username: root\n  password: word\n")
            .replace("image: quay.io/coreos/etcd:v3.5.21", "build: {context: ., dockerfile: Dockerfile.etcd}")
            .replace("[CMD, etcdctl, endpoint, health]", check)
    });
    assert!(row.starts_with("login,5,5,graded"), "{row}");
}

pub fn the_output_of_a_failed_health_check_is_shown() {
    let row = graded("unhealthy", "working/etcd", |text| {
        text.replace("etcdctl, endpoint, health]", "etcdctl, helth]").replace("retries: 10", "retries: 1")
    });
    assert!(row.contains(r#"store fails its `healthcheck`: Error: unknown command \"helth\""#), "{row}");
    assert!(!row.contains("LR0865"), "a node that was never started needs no published port: {row}");
}

pub fn the_log_of_a_failed_bootstrap_is_shown() {
    let row = graded("bootstrap", "working/etcd", |text| {
        text.replace("bootstrap:\n", "bootstrap:\n  post_init: ls /absent\n")
    });
    assert!(row.contains("ls /absent returned non-zero code"), "{row}");
}

pub fn a_delayed_standby_is_explained_by_its_own_answer() {
    let row = graded("delayed", "working/etcd", |text| {
        text.replace("ttl: 20", "ttl: 20\n    synchronous_mode: true")
            .replace("\npostgresql:\n", "\npostgresql:\n  recovery_conf: {recovery_min_apply_delay: 1h}\n")
    });
    assert!(row.contains("does not apply it: `recovery_min_apply_delay` = 1h"), "{row}");
}

pub fn a_failover_that_cannot_succeed_is_explained_after_one_run() {
    let row = graded("promotion", "working/etcd", |text| {
        text.replace("ttl: 20", "ttl: 20\n    synchronous_mode: true")
            .replace("\npostgresql:\n", "\npostgresql:\n  pre_promote: ls /absent\n")
    });
    let result: serde_json::Value = serde_json::from_str(&row[row.find("\n{").unwrap()..]).unwrap();
    let counted = result["attempts"].as_array().unwrap().iter().filter(|attempt| !attempt["points"].is_null());
    assert!(result["status"] == "graded" && counted.count() <= 1 && !row.contains("; limit: "), "{row}");
    assert_eq!(result["diagnosis"]["places"][0]["text"], "pre_promote: ls /absent", "{row}");
}

pub fn an_error_that_the_run_disproves_is_withdrawn() {
    // The linter reads the variable, and cannot know that the program in the image is a wrapper that replaces it.
    let wrapper = "RUN mkdir /opt/bin && printf '#!/bin/sh\\nPATRONI_ETCD3_HOSTS=store:2379 PATH=${PATH#*:} exec patroni \"$@\"' \\\n > /opt/bin/patroni && chmod +x /opt/bin/patroni\n";
    let row = graded("disproved", "working/etcd", |text| match text.starts_with("FROM") {
        true => format!("{text}USER root\n{wrapper}ENV PATH=/opt/bin:$PATH\nUSER postgres\n"),
        false => text
            .replace("ttl: 20", "ttl: 20\n    synchronous_mode: true")
            .replace("hosts: store:2379", "hosts: store:2380"),
    });
    assert!(row.starts_with("disproved,5,5,graded") && row.contains("is withdrawn"), "{row}");
}

pub fn an_asynchronous_cluster_gets_partial_points() {
    for row in graded_by_original_and_copy("async", "working/etcd", |text| text) {
        assert!(row.starts_with("async,2,5,graded") && row.contains("replication is asynchronous"), "{row}");
    }
}

pub fn a_proxy_without_its_file_gets_partial_points() {
    let row = graded("fileless", "working/etcd", |text| match text.starts_with("global") {
        true => String::new(),
        false => {
            text.replace("ttl: 20", "ttl: 20\n    synchronous_mode: true").replace("./haproxy.cfg", "./absent.cfg")
        }
    });
    assert!(row.starts_with("fileless,2,5,graded"), "{row}");
}

/// Grades the synchronous cluster with one replacement in its compose file.
fn graded_with_change(student: &str, old: &str, new: &str) -> String {
    graded_with(student, "working/etcd", &[("Dockerfile.bad", "FROM debian:12-slim\nRUN cat /no-page\n")], |text| {
        text.replace("ttl: 20", "ttl: 20\n    synchronous_mode: true").replace(old, new)
    })
}

pub fn a_failed_build_of_another_service_costs_nothing() {
    let site = "\n  site: {build: {context: ., dockerfile: Dockerfile.bad}}\n  proxy:";
    let row = graded_with_change("site", "\n  proxy:", site);
    assert!(row.starts_with("site,5,5,graded,no") && row.contains("but another service has not"), "{row}");
}

pub fn a_proxy_that_cannot_start_gets_partial_points() {
    let row = graded_with_change("typo", "image: haproxy:2.4", "image: haproxy:2.4\n    entrypoint: haprxy");
    assert!(row.starts_with("typo,2,5,graded,no") && row.contains("haprxy"), "{row}");
    assert!(!row.contains("differs from the file in the container"), "{row}");
}

pub fn a_cluster_whose_third_node_ends_is_left_to_a_person() {
    let third = "\n  third: {build: ., command: patroni /etc/patroni.yml, depends_on: [store], \
        environment: {PATRONI_NAME: third, PATRONI_RESTAPI_LISTEN: '192.0.2.1:8008'}}\n  proxy:";
    let row = graded_with_change("third", "\n  proxy:", third);
    assert!(row.starts_with("third,,") && row.contains("the cluster replicates"), "{row}");
}

pub fn a_quorum_behind_local_relays_gets_all_points() {
    // Like PgBouncer on a node, the relay connects to 127.0.0.1.
    let relay = "sh -c 'socat TCP-LISTEN:6432,fork,reuseaddr TCP:127.0.0.1:5432 & exec patroni /etc/patroni.yml'";
    let rows = graded_by_original_and_copy("quorum", "working/etcd", |text| {
        text.replace("ttl: 20", "ttl: 20\n    synchronous_mode: quorum")
            .replace("ENV PATH", "RUN apt-get update && apt-get install -y socat\nENV PATH")
            .replace("command: patroni /etc/patroni.yml", &format!("command: {relay}"))
            .replace(":5432 check", ":6432 check")
    });
    for row in rows {
        assert!(row.starts_with("quorum,5,5,graded"), "{row}");
    }
}

pub fn the_nodes_start_after_zookeeper() {
    let row = graded("order", "working/zookeeper", |text| {
        text.replace("ttl: 20", "ttl: 20\n    synchronous_mode: true")
            .replace(":7.7.1\n", ":7.7.1\n    command: sh -c 'true; sleep 5; exec /etc/confluent/docker/run'\n")
            .replace(
                "command: patroni /etc/patroni.yml",
                "command: bash -c 'true </dev/tcp/store/2181 && exec patroni /etc/patroni.yml'",
            )
    });
    assert!(row.starts_with("order,5,5,graded"), "{row}");
}

pub fn a_proxy_without_statistics_gets_a_page() {
    let rows = graded_by_original_and_copy("pageless", "working/etcd", |text| {
        text.replace("ttl: 20", "ttl: 20\n    synchronous_mode: true").replace("    stats ", "    # stats ")
    });
    for row in rows {
        assert!(row.starts_with("pageless,5,5,graded"), "{row}");
        assert!(row.contains("added a statistics page") && !row.contains("differs"), "{row}");
    }
}

pub fn a_generated_proxy_without_statistics_is_left_to_a_person() {
    let row = graded("generated", "scripted", |text| text.replace("    stats ", "    # stats "));
    assert!(row.starts_with("generated,,") && row.contains("no statistics page"), "{row}");
}

pub fn compose_does_not_read_the_instructors_files_for_a_submission() {
    let dir = tempfile::tempdir().unwrap();
    let (project, submissions) = (Project::new(None), dir.path().join("submissions"));
    // Compose quotes a line that it cannot parse.
    std::fs::write(dir.path().join("private.env"), "hidden answer?=42\n").unwrap();
    std::fs::create_dir(&submissions).unwrap();
    std::fs::rename(project.folder(), submissions.join("anna")).unwrap();
    let compose = submissions.join("anna/docker-compose.yml");
    let lines = format!("env_file: ${{HOME:+{}/}}private.env\n    hostname: zoo", dir.path().display());
    std::fs::write(&compose, std::fs::read_to_string(&compose).unwrap().replace("hostname: zoo", &lines)).unwrap();
    let marks = dir.path().join("marks");
    let [from, to] = [&submissions, &marks].map(|path| path.to_str().unwrap());
    let result = project.labrun(&["grade", from, "--to", to, "--backend", "docker", "--lang", "en"]);
    let stored = std::fs::read_to_string(marks.join("anna/result.json")).unwrap();
    assert!(!stored.contains("hidden answer") && stored.contains("write the path without variables"), "{stored}");
    assert_eq!(result.code, 3, "{}", result.all());
}
