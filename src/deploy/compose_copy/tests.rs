use std::fs;
use std::path::Path;
use std::time::Duration;

use bollard::models::ImageConfig;
use labrun_diagnosis::Process;
use labrun_topology::{Plan, PlanPlace};
use serde_json::{Value, json};

use super::file::{CopyFile, Sources};
use super::members::{self, Member, Role};
use super::mounts::Copied;
use super::new_lab::for_project;
use super::resolved::Project;
use super::services::{State, state};
use super::{ProjectError, database, upload};
use crate::DockerPlacement;

/// A project with these services, and with `db`.
fn project(services: &str) -> Project {
    let text = format!("services:\n  db: {{image: 'postgres:18', environment: {{POSTGRES_USER: shop}}}}\n{services}");
    serde_saphyr::from_str(&text).unwrap()
}

fn lab_text(project: &Project) -> String {
    for_project("failover", &["../compose.yaml".to_owned()], project).unwrap().text
}

fn plan_of(text: &str) -> Plan {
    let loaded = labrun_lab::load_text("failover", &text.replace("# ", "")).unwrap();
    labrun_topology::sketch(&loaded, 0, PlanPlace::Docker).unwrap()
}

fn assigned(project: &Project, plan: &Plan) -> Result<Vec<Member>, ProjectError> {
    members::assign(project, plan.compose.as_ref().unwrap(), plan, [127, 0, 0])
}

/// The copy of a project in the folder `root`, with the lab that `labrun init` writes for it.
fn copy(project: &Project, root: &Path) -> (CopyFile, Plan) {
    let mut plan = plan_of(&lab_text(project));
    let members = assigned(project, &plan).unwrap();
    members::add_to_plan(&members, project, &plan.compose.clone().unwrap(), &mut plan);
    let placement = DockerPlacement {
        engine: labrun_engine::Address::Unix("/x".into()),
        project: "own".into(),
        owner: "me".into(),
        block: [127, 0, 0],
        publish_on: None,
    };
    let resolver_file = Path::new("/output/resolv.conf");
    let sources = Sources { project, members: &members, plan: &plan, placement: &placement, root, resolver_file };
    (CopyFile::new(&sources), plan)
}

#[test]
fn the_new_lab_names_the_server_and_the_service_that_takes_requests() {
    let project = project(
        "  adminer: {image: adminer, depends_on: {db: {}}, ports: ['8080:8080']}
  backup: {image: 'postgres:18', command: [sh, -c, 'pg_dump shop'], depends_on: {db: {}}}
  unused: {image: 'postgres:18'}
  etcd: {image: etcd, ports: ['2379']}
  proxy: {image: traefik, ports: ['80:80'], volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  worker: {image: app, depends_on: {db: {}}}
  My_Api: {image: app, environment: {URL: 'postgres://db/shop'}, ports: [{target: 9229}, '80:3000/tcp']}",
    );
    let text = lab_text(&project);
    for line in [
        "compose: {files: [../compose.yaml], replace: db, without: [proxy]}",
        "etcd-2: {kind: etcd}",
        "my-api: {kind: service, ports: {http: 3000}}",
        "database: shop",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }
    assert!(assigned(&project, &plan_of(&text)).is_ok());
}

#[test]
fn a_project_without_postgres_and_a_lab_for_another_project_are_refused() {
    let other: Project = serde_saphyr::from_str("services: {web: {image: postgrest/postgrest}}").unwrap();
    assert!(for_project("a", &[], &other).is_err());

    let plan = plan_of(&lab_text(&project("  web: {image: app}")));
    let error = |services: &str| assigned(&project(services), &plan).unwrap_err().to_string();
    assert_eq!(error("  api: {image: app}"), "the copy of the project has no service `web`");
    assert!(error("  web: {image: app, hostname: etcd}").starts_with("`etcd` names both"));
    assert!(error("  web: {image: app, network_mode: 'service:db'}").contains("shares the network"));
}

#[test]
fn a_service_keeps_how_it_runs_but_nothing_of_the_users() {
    let project = project(
        "  web:
    build: {context: /p, target: server, tags: [mine]}
    image: mine
    container_name: web1
    links: ['db:postgres']
    environment: {SECRET_KEY: s3cr$$t-of-mine}
    depends_on: {db: {condition: service_healthy}, migrate: {condition: service_completed_successfully}}
    ports: ['80:80']
    volumes: ['uploads:/uploads:rw']
    labels: {traefik.enable: 'true'}
    privileged: true
    pid: host
    restart: on-failure
  migrate: {image: mine, command: migrate}
  worker: {image: other, deploy: {replicas: 2}}",
    );
    let (CopyFile { document, notes, .. }, plan) = copy(&project, Path::new("/p"));
    let owner = json!({"org.labrun.deployment": "me"});
    let web = &document["services"]["web"];

    assert_eq!(web["build"], json!({"context": "/p", "target": "server", "labels": owner}));
    assert_eq!([&web["image"], &document["services"]["migrate"]["image"]], ["own/web:latest"; 2]);
    assert_eq!([&web["container_name"], &web["restart"]], ["own-web", "on-failure"]);
    assert_eq!(web["depends_on"], json!({"migrate": {"condition": "service_completed_successfully"}}));
    assert_eq!(web["networks"]["default"]["aliases"], json!(["web", "web1"]));
    assert_eq!([&web["labels"], &document["volumes"]["uploads"]["labels"]], [&owner; 2]);
    assert!(["ports", "privileged", "pid"].iter().all(|key| web.get(key).is_none()), "{web}");
    assert_eq!(notes[0].en(), "in the copy, web runs without `privileged`");

    assert_eq!(document["services"]["worker-2"]["networks"]["default"]["aliases"], json!(["worker", "worker-2"]));
    let entry = plan.moving_name().unwrap();
    assert_eq!(web["dns"], json!([entry.address]));
    assert!(entry.container.as_ref().unwrap().command.contains(&"--name=postgres".to_owned()));
    assert!(!plan.masked("key s3cr$t-of-mine").contains("mine"));
}

#[test]
fn only_the_projects_files_are_copied_and_never_the_users_database() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    for path in ["data/PG_VERSION", "init/a.sql", "output/state", ".env"] {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), "x").unwrap();
    }
    let text = "services:
  db: {image: postgres, volumes: ['ROOT/data:/var/lib/postgresql/data', 'ROOT/init:/docker-entrypoint-initdb.d:ro']}
  web: {image: app, volumes: ['ROOT:/app', '/app/node_modules', '/etc:/host', '/etc/passwd:/passwd']}";
    let project: Project = serde_saphyr::from_str(&text.replace("ROOT", root.to_str().unwrap())).unwrap();
    let (CopyFile { document, copied, notes }, _) = copy(&project, &root);

    let sources: Vec<_> = copied.iter().map(|it| (it.node.as_str(), it.source.clone())).collect();
    assert_eq!(sources, [("pg-1", root.join("init")), ("pg-2", root.join("init")), ("web", root.clone())]);
    assert!(!document.to_string().contains(root.to_str().unwrap()) && notes.len() == 2, "{document} {notes:?}");

    let whole = Copied { target: "/app".into(), ..copied[2].clone() };
    let archive = upload::Portions::new(&whole, &root.join("output")).unwrap().next_archive().unwrap().unwrap();
    let mut archive = tar::Archive::new(archive.as_slice());
    let entries = archive.entries().unwrap().flatten().filter(|entry| entry.header().entry_type().is_file());
    let mut files: Vec<_> = entries.map(|entry| entry.path().unwrap().display().to_string()).collect();
    files.sort();
    assert_eq!(files, ["app/.env", "app/init/a.sql"]);
}

#[test]
fn the_first_start_of_a_server_is_that_of_its_service() {
    let image =
        ImageConfig { entrypoint: Some(vec!["entry".into()]), cmd: Some(vec!["$x".into()]), ..Default::default() };
    for (settings, expected) in [
        (json!({}), json!(["entry", "$$x"])),
        (json!({"command": "postgres -c 'a=b c'"}), json!(["entry", "postgres", "-c", "a=b c"])),
        (json!({"entrypoint": ["own"], "command": null}), json!(["own"])),
    ] {
        let (mut file, _) = copy(&project("  web: {image: app}"), Path::new("/p"));
        file.wrap_entry_point("pg-1", &serde_json::from_value(settings).unwrap(), &image);
        assert_eq!(file.document["services"]["pg-1"]["command"], expected);
    }
}

#[test]
fn the_agents_get_the_servers_settings_unless_the_cluster_needs_others() {
    let plan = plan_of(&lab_text(&project("  web: {image: app}")));
    let server = json!({
        "data_dir": "/d",
        "bin_dir": "/b",
        "rules": "# comment\n\nhost all all all md5\n",
        "settings": {"max_connections": "77", "wal_level": "minimal", "port": "5433", "logging_collector": "on"},
    });
    let planned = &plan.node("pg-1").unwrap().config().unwrap().content;
    let config = database::configuration(planned, &serde_json::from_value(server).unwrap(), &plan.credentials).unwrap();
    let config: Value = serde_saphyr::from_str(&config).unwrap();

    let expected = json!({"wal_log_hints": "on", "logging_collector": "off", "log_destination": "stderr", "max_connections": "77"});
    assert_eq!(config["bootstrap"]["dcs"]["postgresql"]["parameters"], expected);
    assert_eq!([&config["postgresql"]["data_dir"], &config["postgresql"]["pg_hba"][2]], ["/d", "host all all all md5"]);
}

#[test]
fn a_job_must_end_and_a_named_service_must_not() {
    let letter = |service: &str, role, process: Process, seconds| {
        let member =
            Member { service: service.into(), name: String::new(), node: String::new(), address: [0; 4].into(), role };
        match state(&member, &process, Duration::from_secs(seconds)) {
            State::Running => 'R',
            State::Finished => 'F',
            State::Pending(_) => 'P',
            State::Failed(_) => 'X',
        }
    };
    for (service, role, expected) in [
        ("a", Role::Job, "PPFXX"),
        ("a", Role::Named, "RRXXX"),
        ("a", Role::Other, "RRFXX"),
        ("migrations", Role::Other, "PRFXX"),
    ] {
        let cases = [
            (Process::Running, 1),
            (Process::Running, 61),
            (Process::Exited(0), 1),
            (Process::Exited(1), 1),
            (Process::Restarted(8), 1),
        ];
        let letters: String =
            cases.into_iter().map(|(process, seconds)| letter(service, role, process, seconds)).collect();
        assert_eq!(letters, expected, "{service} {role:?}");
    }
}
