//! A lab of services and a student's project without Patroni: attached, graded and imported.

use std::fs;
use std::path::Path;

use crate::attached::project::{Project, docker};

const LAB: &str = "\
lab: labrun/v1
name: site
title: A site behind a proxy
topology:
  nodes:
    web: {kind: service, program: {command: [caddy, run], package: caddy}, ports: {http: 8080}}
    lb: {kind: service, needs: [web], image: haproxy:2.4, ports: {http: 8000, health: 8001}}
parts:
  - {id: site, title: The site, checks: [{use: served}]}
";
const CHECK: &str = "\
check: labrun/v1
name: served
title: The proxy serves the site
proves: The page comes from the web server.
steps:
  - {http: {on: lb, path: /}, within: 10s, expect: [\"body == 'page'\"]}
  - {http: {on: lb, port: health, path: /}, expect: [status == 204]}
  - {exec: {on: web, argv: [printenv, SITE]}, expect: [\"'mine' in stdout\"]}
  - logs: {on: web, matches: 'GET /', from_start: true}
  - fault: {do: stop, on: web}
  - {http: {on: lb, path: /}, within: 20s, expect: [status == 503]}
  - fault: {do: start, on: web}
  - {http: {on: lb, path: /}, within: 20s, expect: [status == 200]}
";
const COMPOSE: &str = "\
services:
  web:
    image: haproxy:2.4
    init: true
    stop_signal: SIGTERM
    environment: {SITE: mine}
    volumes: ['./web.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro']
  lb:
    image: haproxy:2.4
    depends_on: [web]
    expose: [8000]
    volumes: ['./lb.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro']
";
const DEFAULTS: &str = "defaults\n  mode http\n  timeout connect 300ms\n  timeout client 5s\n  timeout server 5s\n";
const WEB: &str = "frontend site\n  bind *:8080\n  log stdout format raw local0\n  option httplog\n  \
                   http-request return content-type text/plain string page\n";
const PROXY: &str = "listen site\n  bind *:8000\n  server web web:8080\nfrontend health\n  bind *:8001\n  \
                     http-request return status 204\n";

pub fn write(dir: &Path, files: &[(&str, &str)]) {
    for (path, text) in files {
        fs::create_dir_all(dir.join(path).parent().unwrap()).unwrap();
        fs::write(dir.join(path), text).unwrap();
    }
}

fn write_project(dir: &Path, compose: &str, web: &str) {
    let [web, proxy] = [web, PROXY].map(|text| format!("{DEFAULTS}{text}"));
    write(dir, &[("docker-compose.yml", compose), ("web.cfg", &web), ("lb.cfg", &proxy)]);
}

pub fn a_project_without_patroni_is_attached_graded_and_imported() {
    let mut project = Project::new(None);
    let root = project.output().with_file_name("");
    fs::remove_dir_all(project.folder()).unwrap();
    write_project(&project.folder(), COMPOSE, WEB);
    write(&root.join("site"), &[("lab.yaml", LAB), ("checks/served.yaml", CHECK)]);
    project.up().ends(0);
    let verified = project.labrun(&["verify", "site", "--yes", "--attach", &project.source(), "--lang", "en"]).ends(0);
    assert!(!verified.all().contains("note:"), "{}", verified.all());
    project.labrun(&["report"]).ends(0);
    assert_eq!(project.states(), ["lb running", "web running"]);
    write(
        &root.join("other"),
        &[("lab.yaml", &LAB.replace("  nodes:\n", "  nodes:\n    app: {kind: service, image: a}\n"))],
    );
    write(&root.join("other"), &[("checks/served.yaml", CHECK)]);
    let refused = project.labrun(&["verify", "other", "--attach", &project.source(), "--lang", "en"]);
    assert!(refused.err.contains("LR0864") && refused.err.contains("node `app`"), "{}", refused.all());

    write_project(&root.join("submissions/site-a"), COMPOSE, WEB);
    write_project(&root.join("submissions/site-b"), COMPOSE, &WEB.replace("string page", "string other"));
    write_project(&root.join("submissions/site-c"), &COMPOSE.replace("  lb:", "  balancer:"), WEB);
    let options = ["--lab", "site", "--checks", "site", "--to", "marks", "--backend", "docker", "--lang", "en"];
    let graded = project.labrun(&[&["grade", "submissions"], &options[..]].concat());
    let table = fs::read_to_string(root.join("marks/marks.csv")).unwrap();
    assert!(
        table.contains("site-a,1,1,graded,no") && table.contains("site-c,1,1,graded,no"),
        "{table}{}",
        graded.all()
    );
    // On an overloaded machine, a failure gives no mark instead of 0.
    assert!(!table.contains("site-b,1"), "{table}");
    let feedback = fs::read_to_string(root.join("marks/site-c/feedback.html")).unwrap();
    assert!(feedback.contains("lb = balancer (http 8000, health 8001)") && !feedback.contains("Patroni"), "{feedback}");
    assert_eq!(docker(&["ps", "--all", "--quiet", "--filter", "name=-site-[abc]"]), Vec::<String>::new());

    project.labrun(&["import", "project", "--to", "imported"]).ends(0);
    project
        .labrun(&["run", "imported", "--backend", "docker", "--name", &format!("{}-lab", project.name), "--clean"])
        .ends(0);
}

/// The site's lab and project, with this text replaced in the project's files. Returns the arguments that check it.
fn site(project: &Project, from: &str, to: &str) -> [String; 4] {
    crate::attached::project::with_base_images();
    let (lab, site) = (project.folder().join("lab"), project.folder().join("site"));
    write(&lab, &[("lab.yaml", LAB), ("checks/served.yaml", CHECK)]);
    let files = [COMPOSE.to_owned(), format!("{DEFAULTS}{WEB}"), format!("{DEFAULTS}{PROXY}")];
    let [compose, web, lb] = files.map(|text| text.replace(from, to));
    write(&site, &[("docker-compose.yml", &compose), ("web.cfg", &web), ("lb.cfg", &lb)]);
    ["check".to_owned(), site.display().to_string(), "--lab".to_owned(), lab.display().to_string()]
}

pub fn a_typo_is_the_projects_mistake_and_its_copy_can_be_kept() {
    let project = Project::new(None);
    let check = site(&project, "content-type", "content-typ");
    let with = |option| project.labrun(&[&check[0], &check[1], &check[2], &check[3], option]);
    let result = with("--keep");
    let name = result.out.split("docker logs ").nth(1).and_then(|rest| rest.lines().next()).unwrap_or("none");
    let containers = || docker(&["ps", "--all", "--quiet", "--filter", &format!("name={name}")]).len();
    assert_eq!((containers(), with("--remove").code, containers()), (1, 0, 0), "{}", result.all());
    for text in ["web has ended with exit code 1", "web.cfg:10  http-request", "would give 0 of", "logs/web.log"] {
        assert!(result.code == 1 && result.out.contains(text), "{text}: {}", result.all());
    }
    assert!(fs::read_to_string(project.folder().join("site/report/logs/web.log")).unwrap().contains("content-typ"));
}

pub fn what_works_only_in_the_copy_is_left_to_a_person() {
    let project = Project::new(None);
    let only_in_the_copy = "image: haproxy:2.4\n    ports: ['18080:8080']\n    read_only: true\n    \
                            command: sh -c 'touch /tmp/started && exec haproxy -f /usr/local/etc/haproxy/haproxy.cfg'";
    let check = site(&project, "image: haproxy:2.4", only_in_the_copy);
    let result = project.labrun(&check.each_ref().map(String::as_str)).ends(1);
    for text in ["LR0718 stops `docker compose up`", "web has changed /tmp/started", "would propose 1 of 1"] {
        assert!(result.out.contains(text), "{text}: {}", result.all());
    }
}

pub fn a_service_that_does_not_answer_is_shown_with_its_addresses() {
    let project = Project::new(None);
    let check = site(&project, "bind *:8080", "bind 127.0.0.1:8080");
    // The addresses matter most when the checks reach no result.
    write(
        Path::new(&check[3]),
        &[("checks/served.yaml", &CHECK.replace("within: 10s, expect", "within: 2s, require"))],
    );
    let result = project.labrun(&check.each_ref().map(String::as_str)).ends(3);
    for text in ["web listens on `127.0.0.1:8080`\n", "(http 8000, health 8001)\nthe points are unknown"] {
        assert!(result.out.contains(text), "{text}: {}", result.all());
    }
}
