//! Projects with one mistake get a final mark, and their line.

use std::fs;

use serde_json::Value;

use crate::attached::project::{Project, with_base_images};
use crate::attached::services::write;

const PAIR: &str = "\
services:
  main:
    image: postgres:15
    environment: {POSTGRES_PASSWORD: a-word, POSTGRES_HOST_AUTH_METHOD: trust}
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, retries: 120}
  copy:
    image: postgres:15
    entrypoint: [bash, /copy.sh]
    volumes: ['./copy.sh:/copy.sh']
    depends_on: {main: {condition: service_healthy}}
";

const SITE_LAB: &str = "{lab: labrun/v1, name: site, title: A site, lang: en, \
    topology: {nodes: {web: {kind: service, image: 'haproxy:2.4', ports: {http: 8080}}}}, \
    parts: [{id: page, title: The page, steps: [{http: {on: web, path: /}, expect: [\"'right' in body\"], hint: The page is wrong.}]}]}";

/// Grades these files with a built-in lab, or with the text of one. Returns the result and the feedback.
fn graded(lab: &str, files: &[(&str, &str)]) -> (Value, String) {
    with_base_images();
    let project = Project::new(None);
    let root = project.output().with_file_name("");
    write(&root.join("all/anna"), files);
    write(&root, &[("own/lab.yaml", lab)]);
    let lab = if lab.starts_with('{') { "own" } else { lab };
    let output = project.labrun(&["grade", "all", "--lab", lab, "--to", "marks", "--lang", "en"]).all();
    let read = |file: &str| fs::read_to_string(root.join("marks/anna").join(file)).expect(&output);
    let result: Value = serde_json::from_str(&read("result.json")).unwrap();
    assert_eq!(result["status"], "graded", "{result:#}");
    (result, read("feedback.html"))
}

pub fn a_standby_that_ends_is_the_labs_node() {
    let script = "set -e\npg_basebackup --host main --frmat plain\n";
    let (result, page) = graded("streaming-replication", &[("compose.yaml", PAIR), ("copy.sh", script)]);
    assert_eq!(result["points"]["reached"], 0);
    assert!(page.contains("copy (pg-b) has ended") && page.contains("copy.sh:2") && !page.contains("label"), "{page}");
}

pub fn a_key_that_compose_rejects_gets_zero_without_a_start() {
    let (result, page) = graded("streaming-replication", &[("compose.yaml", &PAIR.replace("depends_on", "depends_n"))]);
    assert!(result["points"]["reached"] == 0 && result["attempts"] == serde_json::json!([]), "{result:#}");
    assert!(page.contains("depends_on") && !page.contains("access to the computer"), "{page}");
}

pub fn a_wrong_answer_is_shown_although_the_project_reaches_outside_its_folder() {
    let compose =
        "services:\n  a: {build: .., stop_signal: SIGKILL}\nnetworks:\n  default: {name: by-hand, external: true}\n";
    let site =
        "listen a\n  mode http\n  bind *:80\n  http-request return content-type text/plain string another-page\n";
    let dockerfile = "FROM haproxy:2.4\nCOPY site.cfg /usr/local/etc/haproxy/haproxy.cfg\n";
    let (result, page) =
        graded(SITE_LAB, &[("deploy/compose.yaml", compose), ("Dockerfile", dockerfile), ("site.cfg", site)]);
    assert_eq!(result["diagnosis"]["output"][1], "another-page", "{result:#}");
    assert!(page.contains("listens on `0.0.0.0:80`") && page.contains("The page is wrong; expected"), "{page}");
}

pub fn a_misspelled_file_is_mounted_as_a_folder() {
    let compose = "services:\n  web:\n    image: haproxy:2.4\n    volumes: ['./ste.cfg:/etc/debian_version']\n";
    let (result, page) = graded(SITE_LAB, &[("compose.yaml", compose), ("site.cfg", "")]);
    assert!(result["points"]["reached"] == 0 && page.contains("compose.yaml:4"), "{page}");
}

pub fn equal_servers_are_tried_in_each_order() {
    let lab = "{lab: labrun/v1, name: two, title: Two servers, lang: en, \
        topology: {defaults: {postgres: {agent: none}}, nodes: {a: {kind: postgres}, b: {kind: postgres, cluster: other}}}, \
        parts: [{id: a, title: The first, steps: [{sql: {on: a, run: SHOW work_mem}, expect: [\"first == '9MB'\"]}]}, \
                {id: b, title: The second, steps: [{sql: {on: b, run: SHOW work_mem}, expect: [\"first == '7MB'\"]}]}]}";
    let compose = "services:\n  x: &server {image: 'postgres:15', environment: {POSTGRES_PASSWORD: a-word}}\n  \
        y: {<<: *server, command: postgres -c work_mem=9MB}\n";
    let (result, page) = graded(lab, &[("compose.yaml", compose)]);
    assert!(result["points"]["reached"] == 1 && page.contains("a = y") && !page.contains("label"), "{page}");
}
