//! Imports the services of a project besides its cluster, or a project that has no cluster.
//!
//! They keep their images, so their lab runs only in containers. A cluster also runs on the local backend, and therefore
//! gets them only on request.

use std::collections::HashSet;
use std::path::Path;

use serde_json::{Map, Value, json};

use super::private::{self, Private};
use super::service::{Converter, plain_name};
use super::{Differences, Imported, Linter, broken, names, text, to_lab, topology, unread, within_limit, yaml};
use crate::lab::NewFile;
use crate::lab::diagnostic::{Code, Diagnostic};
use labrun_compose::kind::Kind;
use labrun_compose::submission::Submission;
use labrun_lab::Text;

/// The check of a lab without a cluster.
const CHECK: &str = "running";

/// Converts the project in `dir` to a lab with this name, and returns the other files that the lab needs.
pub fn import(
    dir: &Path,
    name: &str,
    with_services: bool,
    linter: Linter,
) -> Result<(Imported, Vec<NewFile>), Diagnostic> {
    let (submission, mut private) = private::read(dir)?;
    let submission = &submission;
    let services = &submission.project.services;
    let has_cluster = !submission.members.is_empty() || services.iter().any(|service| service.kind == Kind::Patroni);
    let mut files = Vec::new();
    let mut imported = match has_cluster || services.is_empty() {
        true if with_services => beside_cluster(submission, dir, name, linter, &mut files, &mut private)?,
        true => to_lab(submission, name, linter)?,
        false => alone(submission, dir, name, &mut files, &mut private)?,
    };
    // Several services can mount the same file.
    let mut paths = HashSet::new();
    files.retain(|file| paths.insert(file.path.clone()));

    let texts: Vec<&str> = files.iter().map(|file| file.text.as_str()).chain([imported.text.as_str()]).collect();
    let notes = private.notes(&texts);
    imported.changed.extend(notes);
    Ok((imported, files))
}

fn beside_cluster(
    submission: &Submission,
    dir: &Path,
    name: &str,
    linter: Linter,
    files: &mut Vec<NewFile>,
    private: &mut Private,
) -> Result<Imported, Diagnostic> {
    let cluster = to_lab(submission, name, linter)?;
    let (mut topology, mut differences) = topology(submission);
    if add(&mut topology, submission, dir, files, &mut differences, private) > 0 {
        differences.changed.push(text!(
            "у узлов кластера стандартные порты, а адреса в настройках остальных сервисов не изменены",
            "the cluster's nodes have the standard ports, but the addresses in the settings of other services were not changed"
        ));
    }
    topology::complete(&mut topology, submission, name, &mut differences);
    names::without_roles(&mut topology, &mut differences);
    within_limit(&topology)?;
    // The Dockerfiles of these services keep their mistakes.
    let others = submission.project.services.iter().filter(|service| !submission.runs_node(&service.name));
    let places: Vec<_> = others.filter_map(|service| Some(format!("({}:", service.dockerfile.as_ref()?))).collect();
    let is_new =
        |text: &Text| !differences.changed.contains(text) && !places.iter().any(|place| text.en().contains(place));
    let corrected: Vec<_> = cluster.changed.into_iter().filter(is_new).collect();
    let (left_out, changed) =
        ([differences.left_out, unread(submission)].concat(), [differences.changed, corrected].concat());
    Ok(Imported { text: text(&topology, name)?, left_out, changed, lost_services: differences.lost_services })
}

fn alone(
    submission: &Submission,
    dir: &Path,
    name: &str,
    files: &mut Vec<NewFile>,
    private: &mut Private,
) -> Result<Imported, Diagnostic> {
    if let Some(finding) = broken(submission) {
        return Err(finding);
    }
    let (mut topology, mut differences) = (json!({"nodes": {}}), Differences::default());
    if add(&mut topology, submission, dir, files, &mut differences, private) == 0 {
        let message = text!("ни один сервис нельзя перенести", "none of the services can be imported");
        return Err(Diagnostic::error(Code::PartMissing, message).advice(Text::join(&differences.left_out, "\n")));
    }
    topology::tidy(&mut topology);
    names::without_roles(&mut topology, &mut differences);
    within_limit(&topology)?;
    files.push(NewFile { path: format!("checks/{CHECK}.yaml"), text: yaml(&check(&topology))?, secret: false });
    let part = json!({"id": "start", "title": {"ru": "Запуск", "en": "Start"}, "checks": [{"use": CHECK}]});
    let lab = json!({"lab": "labrun/v1", "name": name, "title": name, "topology": topology, "parts": [part]});
    Ok(Imported {
        text: yaml(&lab)?,
        left_out: differences.left_out,
        changed: differences.changed,
        lost_services: differences.lost_services,
    })
}

/// Adds the services that are no nodes yet, and returns their number.
fn add(
    topology: &mut Value,
    submission: &Submission,
    dir: &Path,
    files: &mut Vec<NewFile>,
    differences: &mut Differences,
    private: &mut Private,
) -> usize {
    let Some(nodes) = topology["nodes"].as_object_mut() else { return 0 };
    let before = nodes.len();
    let others = submission.project.services.iter().filter(|service| service.kind != Kind::Patroni);
    for service in others.filter(|service| !nodes.contains_key(&service.name)).collect::<Vec<_>>() {
        let (old, name) = (&service.name, plain_name(&service.name));
        differences.left_out.retain(|what| Some(what) != differences.other_services.get(old));
        let node = match nodes.contains_key(&name) {
            true => Err(text!("имя `{name}` занято", "the name `{name}` is taken")),
            false => Converter { submission, dir, service, files, differences, private }.node(),
        };
        match node {
            Ok(node) => {
                if name != *old {
                    differences.changed.push(text!(
                        "сервис `{old}` стал узлом `{name}`; исправьте его имя в настройках остальных",
                        "the service `{old}` is the node `{name}`; correct its name in the settings of the others"
                    ));
                }
                nodes.insert(name, node);
            }
            Err(why) => {
                differences.left_out.push(text!("сервис `{old}`: {why}", "the service `{old}`: {why}"));
                differences.lost_services.push(old.clone());
            }
        }
    }
    nodes.len() - before
}

/// A first check, to which the author adds what the services are for.
fn check(topology: &Value) -> Value {
    let step = |(name, node): (&String, &Value)| {
        let argv = Some(node["ready"]["exec"].clone()).filter(Value::is_array).unwrap_or_else(|| json!(["true"]));
        json!({"exec": {"on": name, "argv": argv}, "within": "30s", "expect": ["code == 0"]})
    };
    json!({
        "check": "labrun/v1",
        "name": CHECK,
        "title": {"ru": "Сервисы запущены", "en": "The services are running"},
        "proves": {
            "ru": "Контейнер каждого сервиса работает и проходит свою проверку состояния, если она есть.",
            "en": "The container of each service runs, and passes its health check if it has one.",
        },
        "steps": topology["nodes"].as_object().into_iter().flat_map(Map::iter).map(step).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::lab::{self, Loaded};

    /// Imports a project and loads its lab.
    fn imported(files: &[(&str, &str)], with_services: bool) -> (Imported, Loaded, Value) {
        let dir = tempfile::tempdir().unwrap();
        let (project, to) = (dir.path().join("project"), dir.path().join("lab"));
        for (path, text) in files {
            fs::create_dir_all(project.join(path).parent().unwrap()).unwrap();
            fs::write(project.join(path), text).unwrap();
        }
        let (imported, files) = import(&project, "mine", with_services, labrun_lint::diagnostics).unwrap();
        lab::write_lab(&to, &imported.text).unwrap();
        files.iter().for_each(|file| drop(lab::add_to_folder(&to, file).unwrap()));
        let loaded = lab::load(to.to_str().unwrap()).unwrap_or_else(|error| panic!("{:?}", error.diagnostics));
        let exported = crate::topology::whole_project(&loaded).unwrap();
        let exported = exported.into_iter().map(|file| (file.path, json!(file.content))).collect();
        (imported, loaded, exported)
    }

    const COMPOSE: &str = "\
services:
  web:
    image: caddy:2
    command: caddy run
    environment: {TITLE: '{{ title }}', bad-name: x}
    ports: ['18080:80', '53:53/udp']
    volumes: ['./Caddyfile:/etc/caddy/Caddyfile', './site:/srv:ro', 'data:/data', '/etc/hosts:/hosts']
    cap_add: [NET_ADMIN]
    depends_on: {my_app: {condition: service_healthy}, setup: {condition: service_completed_successfully}}
  my_app:
    build: app
    entrypoint: [sh, -c]
    command: [sleep infinity]
    volumes: ['data:/shared']
    healthcheck: {test: test -d /shared}
  setup: {image: alpine}
volumes: {data: {}}
";

    #[test]
    fn a_project_without_patroni_becomes_a_lab_of_services() {
        let files = [
            ("compose.yaml", COMPOSE),
            ("Caddyfile", "{{ not a template }}"),
            ("site/a/index.html", "page"),
            ("app/Dockerfile", "FROM debian\nCMD [\"other\"]\n"),
        ];
        let (imported, loaded, exported) = imported(&files, false);
        let nodes = json!(loaded.lab.file.topology.nodes);
        assert_eq!((&nodes["web"]["needs"], &nodes["web"]["publish"]), (&json!(["my-app"]), &json!({"tcp-80": 18080})));
        assert_eq!(nodes["web"]["command"], json!(["caddy", "run"]));
        assert_eq!(nodes["my-app"]["command"], json!(["sleep infinity"]));
        assert_eq!(nodes["my-app"]["ready"], json!({"exec": ["sh", "-c", "test -d /shared"]}));
        assert_eq!([&nodes["web"]["volumes"]["data"], &nodes["my-app"]["volumes"]["data"]], ["/data", "/shared"]);
        assert_eq!([&exported["web/etc/caddy/Caddyfile"], &exported["web/srv/a/index.html"]], [files[1].1, "page"]);
        assert!(
            exported["my-app.image/Dockerfile"].as_str().unwrap().ends_with("ENTRYPOINT [\"sh\",\"-c\"]\nCMD []\n")
        );
        assert!(exported["docker-compose.yml"].as_str().unwrap().contains("{{ title }}"));
        let left_out = Text::join(&imported.left_out, "\n");
        for what in ["`bad-name`", "53/udp", "/hosts: ", "`cap_add`", "the service `setup`: it runs only once"] {
            assert!(left_out.en().contains(what), "{what}: {left_out}");
        }
        assert_eq!((imported.left_out.len(), imported.changed.len()), (5, 1), "{imported:?}");
    }

    #[test]
    fn secrets_become_examples_and_private_files_stay_behind() {
        let compose = "services:\n  app:\n    build: app\n    env_file: .env\n    command: [run, '${WORD}']\n    \
                       environment: {DB_PASSWORD: '${WORD}', OTHER_PASSWORD: q1x}\n    ports: ['${PORT}:80']\n    \
                       volumes: ['./conf:/conf:ro']\n    secrets: [login]\nsecrets: {login: {file: login.txt}}\n";
        let files = [
            ("compose.yaml", compose),
            (".gitignore", ".env\nlocal.*\nlogin.txt\n"),
            (".env", "WORD=q2x\nPORT=8081\nLICENCE=q3x\nURL=run://app:q2x@app/conf\n"),
            ("login.txt", "q4x\n"),
            ("conf/app.conf", "requirepass q2x\n"),
            ("conf/local.conf", "q5x"),
            ("app/Dockerfile", "FROM debian\nCOPY start.sh local.txt /\n"),
            ("app/start.sh", "API_TOKEN=q6x run"),
            ("app/local.txt", "q7x"),
            ("app/notes.txt", "q8x"),
        ];
        let (imported, loaded, exported) = imported(&files, false);
        let all = format!("{imported:?} {exported}");
        for number in 1..=8 {
            assert!(!all.contains(&format!("q{number}x")), "{number}: {all}");
        }
        let app = &json!(loaded.lab.file.topology.nodes)["app"];
        let word = app["environment"]["DB_PASSWORD"].as_str().unwrap();
        assert_ne!(app["environment"]["OTHER_PASSWORD"], word);
        assert_eq!(app["environment"]["URL"], format!("run://app:{word}@app/conf"));
        assert_eq!(exported["app/conf/app.conf"], format!("requirepass {word}\n"));
        assert_eq!(app["publish"]["tcp-80"], 8081);
        assert!(
            Text::join(&imported.changed, "\n")
                .en()
                .contains(&format!("`{word}` instead of the private value in .env"))
        );
        assert!(Text::join(&imported.left_out, "\n").en().contains("conf/local.conf was left out: Git ignores it"));
    }

    #[test]
    fn a_cluster_gets_its_other_services_only_on_request() {
        let reference = crate::topology::whole_project(&lab::load("builtin:ha-postgres").unwrap()).unwrap();
        let app = "services:\n  app: {image: adminer, depends_on: [haproxy]}\n";
        let texts: Vec<_> = reference.iter().map(|file| file.content.replacen("services:\n", app, 1)).collect();
        let files: Vec<_> =
            reference.iter().zip(&texts).map(|(file, text)| (file.path.as_str(), text.as_str())).collect();
        let (without, loaded, _) = imported(&files, false);
        assert_eq!((without.left_out.len(), loaded.lab.file.topology.service_nodes().count()), (1, 0));
        let (with, loaded, _) = imported(&files, true);
        assert_eq!(with.left_out, [""; 0]);
        assert_eq!(loaded.lab.file.topology.nodes["app"].needs(), ["haproxy"]);
    }
}
