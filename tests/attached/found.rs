//! Projects with their own names and ports, and the lab's client in them.

use std::fs;
use std::path::PathBuf;

use crate::attached::project::{Project, docker, with_base_images};
use crate::attached::services::write;

const LAB: &str = r#"
lab: labrun/v1
name: pair
title: A proxy and a site
lang: en
topology:
  nodes:
    web: {kind: service, image: "haproxy:2.4", ports: {http: 8080}}
    lb: {kind: service, image: "haproxy:2.4", ports: {front: 8000}}
    visitor:
      kind: service
      client: true
      program: {}
      files:
        get:
          text: |
            #!/bin/bash
            exec 3<>/dev/tcp/{{ nodes.lb.address }}/{{ nodes.lb.ports.front }}
            printf 'GET / HTTP/1.0\r\n\r\n' >&3 && cat <&3
parts:
  - id: site
    title: The site
    steps:
      - &works {exec: {on: visitor, argv: [./get]}, within: 20s, expect: ["'the-page' in stdout"]}
      - fault: {do: kill, on: web}
      - &fails {exec: {on: visitor, argv: [./get]}, within: 20s, expect: ["' 503 ' in stdout"]}
      - fault: {do: start, on: web}
      - *works
      - fault: {do: isolate, on: web}
      - *fails
"#;
/// Of its programs, only the server remains.
const DOCKERFILE: &str = r#"FROM haproxy:2.4
USER root
COPY *.cfg /
RUN cp -L "$(command -v haproxy)" /haproxy && rm -rf /usr/bin /usr/sbin
ENTRYPOINT ["/haproxy", "-db", "-f"]
"#;
const COMPOSE: &str = "\
services:
  site: {build: ., command: /site.cfg, stop_signal: SIGKILL}
  entry: {build: ., command: /entry.cfg, stop_signal: SIGKILL, depends_on: [site], expose: [8123]}
";
const DEFAULTS: &str = "defaults\n  mode http\n  timeout connect 300ms\n  timeout client 5s\n  timeout server 5s\n";

/// Writes the lab and the project, and returns the folder with both.
fn written(project: &Project, lab: &str, compose: &str) -> PathBuf {
    with_base_images();
    let site =
        format!("{DEFAULTS}listen a\n  bind *:80\n  http-request return content-type text/plain string the-page\n");
    let entry = format!("{DEFAULTS}listen a\n  bind *:8123\n  http-reuse never\n  server site site:80\n");
    fs::remove_dir_all(project.folder()).unwrap();
    let files =
        [("docker-compose.yml", compose), ("Dockerfile", DOCKERFILE), ("site.cfg", &site), ("entry.cfg", &entry)];
    write(&project.folder(), &files);
    let root = project.output().with_file_name("");
    write(&root, &[("pair/lab.yaml", lab)]);
    root
}

/// The row of marks.csv, and the student's feedback.
fn graded(lab: &str, compose: &str) -> (String, String) {
    let project = Project::new(None);
    let root = written(&project, lab, compose);
    fs::create_dir(root.join("all")).unwrap();
    fs::rename(project.folder(), root.join("all/anna")).unwrap();
    let output = project.labrun(&["grade", "all", "--lab", "pair", "--to", "marks", "--lang", "en"]).all();
    let read = |file: &str| fs::read_to_string(root.join("marks").join(file)).expect(&output);
    (read("marks.csv").split_once('\n').unwrap().1.to_owned(), read("anna/feedback.html"))
}

pub fn checks_and_faults_need_no_programs_in_the_images() {
    let (row, feedback) = graded(LAB, COMPOSE);
    assert!(row.starts_with("anna,1,1,graded,no"), "{row}");
    assert!(feedback.contains("web = site (http 80); lb = entry (front 8123)"), "{feedback}");
}

pub fn a_published_port_that_leads_nowhere_gets_no_points() {
    let (row, feedback) = graded(LAB, &COMPOSE.replace("[8123]", "[8123], ports: ['8123:8124']"));
    assert!(row.starts_with("anna,,") && feedback.contains("leads to its port 8124"), "{row}{feedback}");
}

pub fn an_ambiguous_node_gives_no_mark_until_a_label_decides() {
    let twins = format!("{COMPOSE}  twin: {{build: ., command: /site.cfg}}\n");
    let (row, feedback) = graded(LAB, &twins);
    assert!(row.starts_with("anna,,") && feedback.contains("labrun.node: web"), "{row}{feedback}");
    let with = |node: &str| {
        let site = format!("site: {{labels: [labrun.node={node}], ");
        graded(LAB, &twins.replace("site: {", &site).replace("entry: {", "entry: {labels: {labrun.node: lb}, ")).0
    };
    let (wrong, right) = (with("wep"), with("web"));
    assert!(wrong.starts_with("anna,,") && wrong.contains("docker-compose.yml:2: the label"), "{wrong}");
    assert!(right.starts_with("anna,1,1,graded,no"), "{right}");
}

pub fn what_labrun_cannot_start_gives_no_mark() {
    let (row, feedback) =
        graded(&LAB.replace("on: visitor, argv: [./get]}, within: 20s", "on: lb, argv: [./get]}"), COMPOSE);
    assert!(row.starts_with("anna,,") && row.contains("`./get` could not be run on lb"), "{row}");
    assert!(feedback.contains("the points so far are 0 of 1") && feedback.contains("<h2>Checks</h2>"), "{feedback}");
    let (row, _) = graded(&LAB.replace("program: {}", "program: {package: not-a-package}"), COMPOSE);
    assert!(row.starts_with("anna,,") && row.contains("client could not be started"), "{row}");
}

pub fn the_client_is_limited_closed_to_the_project_and_removed() {
    let mut project = Project::new(None);
    written(&project, LAB, &COMPOSE.replace("build: .", &format!("build: ., image: {}-patroni", project.name)));
    project.up().ends(0);
    let verified = project.labrun(&["verify", "pair", "--yes", "--attach", &project.source()]).ends(0).all();
    assert!(verified.contains("entry (front 8123)") && !verified.contains("note:"), "{verified}");
    let label = format!("label=com.docker.compose.project={}", project.name);
    let clients = || docker(&["ps", "--all", "--quiet", "--filter", &label, "--filter", "name=labrun-visitor"]);
    let inspect = |format: &str| docker(&["inspect", "--format", format, &clients()[0]]).concat();
    assert_eq!(
        inspect("{{with .HostConfig}}{{.Memory}} {{.NanoCpus}} {{.PidsLimit}}{{end}}"),
        "1073741824 1000000000 512"
    );
    assert_eq!(inspect("{{.State.Running}} {{.Mounts}} {{.Config.User}}{{.HostConfig.PidMode}}"), "false [] lab");
    assert_eq!(docker(&["run", "--rm", &inspect("{{.Image}}"), "find", "/lab"]), ["/lab"]);
    project.labrun(&["destroy"]).ends(0);
    assert_eq!(project.states(), ["entry running", "site running"]);
}

pub fn a_server_that_rejects_labrun_gives_no_mark() {
    let lab = "{lab: labrun/v1, name: db, title: A server, topology: {nodes: {db: {kind: postgres, agent: none}}}, \
               parts: [{id: a, title: It answers, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 1]}]}]}";
    let compose =
        "services: {pg: {image: 'postgres:15', command: env POSTGRES_PASSWORD=x docker-entrypoint.sh postgres}}";
    let (row, _) = graded(lab, compose);
    assert!(row.starts_with("anna,,") && row.contains("LR0897"), "{row}");
}
