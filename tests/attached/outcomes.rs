//! A failure costs only the checks that have seen it, and a doubt withholds only what it can explain.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use crate::attached::project::{Project, with_base_images};
use crate::attached::services::write;

const LAB: &str = "
lab: labrun/v1
name: site
title: A site and its job
topology:
  nodes:
    web: {kind: service, ports: {http: 8080}}
    job: {kind: service}
parts:
  - {id: page, title: The page, steps: [{http: {on: web, path: /}, expect: [status == 200]}]}
  - {id: job, title: The job, steps: [{container: {on: job}, expect: [state == 'exited', exit_code == 0]}]}
  - {id: closed, title: No ports, steps: [{container: {on: web}, expect: ['ports == []']}]}
";
const SITE: &str = "listen a\n  mode http\n  bind *:8080\n  http-request return status 200\n";
const WEB: &str = "image: 'haproxy:2.4', volumes: ['./site.cfg:/usr/local/etc/haproxy/haproxy.cfg']";

pub const TESTS: [super::Test; 8] = [
    (
        "outcomes::a_missing_server_costs_only_the_checks_that_need_it",
        a_missing_server_costs_only_the_checks_that_need_it,
    ),
    ("outcomes::a_job_that_loads_data_is_waited_for", a_job_that_loads_data_is_waited_for),
    (
        "outcomes::a_server_that_crashes_until_a_job_ends_gets_another_start",
        a_server_that_crashes_until_a_job_ends_gets_another_start,
    ),
    (
        "outcomes::a_failed_service_costs_only_the_checks_that_need_it",
        a_failed_service_costs_only_the_checks_that_need_it,
    ),
    (
        "outcomes::a_server_that_writes_to_its_mount_gets_a_second_run",
        a_server_that_writes_to_its_mount_gets_a_second_run,
    ),
    ("outcomes::a_database_that_loads_its_data_is_waited_for", a_database_that_loads_its_data_is_waited_for),
    ("outcomes::regrading_runs_a_zero_again_that_had_no_run", regrading_runs_a_zero_again_that_had_no_run),
    (
        "outcomes::regrading_keeps_a_mark_if_an_included_lab_asks_for_more",
        regrading_keeps_a_mark_if_an_included_lab_asks_for_more,
    ),
];

fn with_lab() -> (Project, PathBuf) {
    with_base_images();
    let project = Project::new(None);
    let root = project.output().with_file_name("");
    write(&root, &[("lab/lab.yaml", LAB)]);
    (project, root)
}

fn hand_in(root: &Path, name: &str, web: &str, job: &str) {
    let compose = format!("services:\n  web: {{{web}}}\n  job: {{{job}}}\n");
    write(&root.join("all").join(name), &[("compose.yaml", &compose), ("site.cfg", SITE)]);
}

fn grade(project: &Project, lab: &str, more: &[&str]) -> String {
    project.labrun(&[&["grade", "all", "--lab", lab, "--to", "marks", "--lang", "en"], more].concat()).all()
}

fn read(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

fn assert_final(root: &Path, name: &str, points: u32, sentence: &str) {
    let result = read(&root.join("marks").join(name).join("result.json"));
    assert_eq!((&result["points"]["reached"], &result["attention"]), (&json!(points), &json!([])), "{result:#}");
    let feedback = fs::read_to_string(root.join("marks").join(name).join("feedback.html")).unwrap();
    assert!(feedback.contains(sentence), "{name}: {feedback}");
}

pub fn a_failed_service_costs_only_the_checks_that_need_it() {
    let (project, root) = with_lab();
    let waiting = format!("{WEB}, depends_on: {{job: {{condition: service_completed_successfully}}}}");
    hand_in(&root, "job", &waiting, "image: 'debian:12-slim', command: cat /no-schema");
    hand_in(&root, "build", WEB, "build: .");
    hand_in(&root, "profile", WEB, "image: 'debian:12-slim', command: 'true', profiles: [setup]");
    hand_in(&root, "refused", WEB, "image: 'postgres:15', command: psql -h web, depends_on: [web]");
    hand_in(&root, "server", &format!("{WEB}, command: cat /no-server"), "image: 'debian:12-slim', command: 'true'");
    grade(&project, "lab", &[]);
    assert_final(&root, "job", 1, "no-schema");
    assert_final(&root, "job", 1, "never started: web");
    assert_final(&root, "build", 2, "cannot be built");
    assert_final(&root, "profile", 2, "compose.yaml:3");
    assert_final(&root, "refused", 2, "service_healthy");
    assert_final(&root, "refused", 2, "exit code 2:");
    assert_final(&root, "server", 2, "no-server");
}

pub fn a_missing_server_costs_only_the_checks_that_need_it() {
    let (project, root) = with_lab();
    let lab = "{lab: labrun/v1, name: pair, title: A pair, topology: {defaults: {postgres: {agent: none}}, \
        nodes: {a: {kind: postgres}, b: {kind: postgres, standby_of: a, needs: [a]}}}, parts: [\
        {id: a, title: The primary, steps: [{sql: {on: a, run: SELECT 1}, expect: [first == 1]}]}, \
        {id: b, title: The standby, steps: [{sql: {on: b, run: SELECT 1}, expect: [first == 1]}]}]}";
    let compose = "services: {db: {image: 'postgres:15', environment: {POSTGRES_HOST_AUTH_METHOD: trust}}}";
    let with_role = lab.replace("on: a", "on: leader");
    write(&root, &[("lab/lab.yaml", lab), ("roles/lab.yaml", &with_role), ("all/anna/compose.yaml", compose)]);
    grade(&project, "lab", &["--checks", "lab"]);
    assert_final(&root, "anna", 1, "LR0864");
    fs::remove_dir_all(root.join("marks")).unwrap();
    let output = grade(&project, "roles", &[]);
    assert!(output.contains("only because the project lacks these nodes: b"), "{output}");
    fs::remove_dir_all(root.join("marks")).unwrap();
    grade(&project, "streaming-replication", &[]);
    assert_final(&root, "anna", 0, "LR0864");
}

pub fn a_server_that_writes_to_its_mount_gets_a_second_run() {
    let (project, root) = with_lab();
    let web = "image: 'haproxy:2.4', user: '4711', volumes: ['./conf:/conf'], \
               command: sh -c 'touch /conf/started && exec haproxy -f /conf/site.cfg'";
    hand_in(&root, "anna", web, "image: 'debian:12-slim', command: 'true'");
    write(&root, &[("all/anna/conf/site.cfg", SITE)]);
    grade(&project, "lab", &[]);
    assert_final(&root, "anna", 3, "made writable");
}

/// By then, the engine waits more than ten seconds before each restart.
pub fn a_server_that_crashes_until_a_job_ends_gets_another_start() {
    let (project, root) = with_lab();
    let web =
        "image: 'haproxy:2.4', restart: always, volumes: ['shared:/shared'], command: haproxy -f /shared/site.cfg";
    let job = "image: 'debian:12-slim', volumes: ['shared:/shared', './site.cfg:/site.cfg'], \
               command: sh -c 'sleep 18; cp /site.cfg /shared/'";
    let compose = format!("services:\n  web: {{{web}}}\n  job: {{{job}}}\nvolumes: {{shared: {{}}}}\n");
    write(&root.join("all/anna"), &[("compose.yaml", &compose), ("site.cfg", SITE)]);
    grade(&project, "lab", &[]);
    assert_final(&root, "anna", 3, "The page");
}

pub fn a_job_that_loads_data_is_waited_for() {
    let (project, root) = with_lab();
    let lab = "{lab: labrun/v1, name: data, title: Data, topology: {nodes: {db: {kind: postgres, agent: none}}}, \
        parts: [{id: a, title: One, steps: [{sql: {on: db, run: TABLE t}, expect: [first == 1]}]}]}";
    let compose = "services:\n  db: {image: 'postgres:15', environment: {POSTGRES_HOST_AUTH_METHOD: trust}}\n  \
        loader: {image: 'postgres:15', command: sh /load.sh, volumes: ['./load.sh:/load.sh']}\n";
    let script = "until psql -h db -U postgres -c 'SELECT pg_sleep(12); CREATE TABLE t AS SELECT 1'; do sleep 1; done";
    write(&root, &[("lab/lab.yaml", lab), ("all/anna/compose.yaml", compose), ("all/anna/load.sh", script)]);
    write(&root.join("all/slow"), &[("compose.yaml", compose), ("load.sh", &script.replace("12", "900"))]);
    let output = grade(&project, "lab", &[]);
    assert!(output.contains("`loader` was still running") && output.contains("1 with a mark"), "{output}");
    assert_final(&root, "anna", 1, "One");
}

/// The data takes longer than a server may otherwise need for its port.
pub fn a_database_that_loads_its_data_is_waited_for() {
    let (project, root) = with_lab();
    let lab = "{lab: labrun/v1, name: slow, title: Slow, submission: {files: [a.sql], project: project}, \
        topology: {nodes: {db: {kind: postgres, agent: none}}}, \
        parts: [{id: a, title: One, steps: [{sql: {on: db, file: a.sql, user: postgres}, expect: [first == 1]}]}]}";
    let compose = "services: {db: {image: 'postgres:15', environment: {POSTGRES_HOST_AUTH_METHOD: trust}, \
        volumes: ['./data.sql:/docker-entrypoint-initdb.d/data.sql']}}";
    write(&root, &[("lab/lab.yaml", lab), ("lab/project/compose.yaml", compose), ("all/anna/a.sql", "SELECT 1")]);
    write(&root, &[("lab/project/data.sql", "SELECT mistake;")]);
    let output = grade(&project, "lab", &[]);
    let table = fs::read_to_string(root.join("marks/marks.csv")).expect(&output);
    assert!(table.contains("anna,,") && table.contains("the lab's own part"), "{table}");
    write(&root, &[("lab/project/data.sql", "SELECT pg_sleep(50);")]);
    grade(&project, "lab", &[]);
    assert_final(&root, "anna", 1, "One");
}

pub fn regrading_runs_a_zero_again_that_had_no_run() {
    let (project, root) = with_lab();
    hand_in(&root, "anna", WEB, "image: 'debian:12-slim', command: 'true'");
    grade(&project, "lab", &[]);
    let path = root.join("marks/anna/result.json");
    let mut stored = read(&path);
    (stored["points"]["reached"], stored["run"], stored["attempts"]) = (json!(0), Value::Null, json!([]));
    fs::write(&path, stored.to_string()).unwrap();
    grade(&project, "lab", &["--replace"]);
    assert_final(&root, "anna", 3, "The page");
}

/// This project has no volume. Its stored result is turned into one of a lab that did not ask for it.
pub fn regrading_keeps_a_mark_if_an_included_lab_asks_for_more() {
    let (project, root) = with_lab();
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/projects/assignments/streaming-replication/parent-folder");
    fs::create_dir(root.join("all")).unwrap();
    assert!(Command::new("cp").args(["-r", source]).arg(root.join("all/anna")).status().unwrap().success());
    grade(&project, "streaming-replication", &[]);
    let (path, run_path) = (root.join("marks/anna/result.json"), root.join("marks/anna/run/run.json"));
    let (mut stored, mut run) = (read(&path), read(&run_path));
    assert!(stored["points"]["reached"].as_u64().unwrap() < 10, "{stored:#}");
    (stored["points"]["reached"], stored["basis"]["checks"]) = (json!(10), json!("earlier"));
    fs::write(&path, stored.to_string()).unwrap();
    grade(&project, "streaming-replication", &["--replace"]);
    assert_eq!(read(&path)["points"]["reached"], 10);
    assert!(fs::read_to_string(root.join("marks/anna/teacher.html")).unwrap().contains("asks for more"));
    // If the same step has passed before, the stored mark was wrong.
    let checks =
        run["parts"].as_array_mut().unwrap().iter_mut().flat_map(|part| part["checks"].as_array_mut().unwrap());
    checks.flat_map(|check| check["steps"].as_array_mut().unwrap()).for_each(|step| step["verdict"] = json!("pass"));
    fs::write(&run_path, run.to_string()).unwrap();
    grade(&project, "streaming-replication", &["--replace"]);
    assert_ne!(read(&path)["points"]["reached"], 10);
}
