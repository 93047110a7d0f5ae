//! Reads the files of a compose project: from its folder, or from the containers if there is no folder or the files
//! were changed later.

use std::path::Path;
use std::sync::Arc;

use futures_util::future::join_all;
use serde_json::{Value, json};

use super::containers::{Containers, Found};
use super::processes::{self, Program};
use super::public_files::{self, Private};
use super::{AttachError, added_statistics, service_files};
use labrun_compose::{Kind, Submission, is_patroni, read_files};
use labrun_engine::Engine;
use labrun_lab::diagnostic::File;
use labrun_lab::model::{Text, Topology};
use labrun_topology::ConfigFile;

/// The path of the configuration in HAProxy's official image.
const HAPROXY: &str = "/usr/local/etc/haproxy/haproxy.cfg";
/// Its path in images with HAProxy from a distribution, such as Patroni's own.
const HAPROXY_IN_ETC: &str = "/etc/haproxy/haproxy.cfg";
/// Prefixes of the environment variables that configure a node.
const TELLING: [&str; 9] =
    ["PATRONI_", "ZOOKEEPER_", "ZOO_", "POSTGRES_", "ETCD", "SPILO_", "SCOPE", "PGUSER_", "PGPASSWORD_"];

/// The files of a project.
#[derive(Debug, Clone)]
pub struct Files {
    /// The active versions: files in the containers take precedence.
    pub submission: Submission,
    /// The author's versions of those that are in use, for the report and the control questions.
    pub project: Vec<ConfigFile>,
    /// What must not leave them.
    pub private: Private,
    /// Notes about them.
    pub notes: Vec<Text>,
    /// The services whose settings were read from their running servers.
    pub running: Vec<String>,
    /// Whether a container runs both Patroni and etcd.
    pub is_etcd_in_nodes: bool,
}

/// Reads the files. `folder` is the project's folder, if known.
pub async fn read(
    engine: &Engine,
    containers: &Containers,
    folder: Option<&Path>,
    lab: &Topology,
) -> Result<Files, AttachError> {
    let on_disk = folder.map(read_files).and_then(Result::ok).unwrap_or_default();
    let mut files = on_disk.files;
    let mut notes = Vec::new();
    if Submission::of(&files).project.compose.is_none() {
        files = vec![Arc::new(File::new("docker-compose.yml", as_compose(&containers.all)))];
        notes.push(Text::Each {
            ru: "файлы проекта не найдены: описание узлов взято из контейнеров".to_owned(),
            en: "the project's files were not found; the nodes were determined from the containers".to_owned(),
        });
    }
    let (mut in_force, in_folder) = (files.clone(), files.len());
    for found in &containers.all {
        for (path, text) in read_configurations(engine, found, &files[..in_folder]).await {
            // Without a cluster, the files do not have to show which of them a server reads.
            if lab.dcs().is_none() && files.iter().any(|file| file.text == text) {
                continue;
            }
            let original = text.strip_suffix(added_statistics::SECTIONS).map(str::to_owned);
            notes.extend(original.is_some().then(|| added_statistics::note(&found.service)));
            take(&mut files, &mut in_force, &found.service, &path, original.unwrap_or(text), &mut notes);
        }
    }
    let mut submission = Submission::of(&in_force);
    let running = containers.all.iter().filter(|found| found.running).map(|found| processes::read(engine, found));
    let mut running: Vec<_> = join_all(running).await.into_iter().flatten().collect();
    let is_etcd_in_nodes = running.iter().any(|server| server.program == Program::Patroni && server.has_etcd);
    // Such a node can have started only its etcd so far.
    running.retain(|server| !is_etcd_in_nodes || server.program != Program::Etcd);
    with_environment(&mut submission, containers);
    running.iter().for_each(|server| server.apply(&mut submission));
    let running: Vec<_> = running.into_iter().map(|server| server.service).collect();
    // A template does not have to be valid YAML.
    let mut nodes = submission.project.services.iter().filter(|service| service.kind == Kind::Patroni);
    let are_nodes_running = !submission.has_broken_compose_file()
        && running.iter().any(|service| submission.member_of(service).is_some())
        && nodes.all(|service| running.contains(&service.name));
    if let Some(finding) = submission.broken.first().filter(|_| !submission.is_whole() && !are_nodes_running) {
        return Err(Box::new(finding.clone()).into());
    }
    let of_containers = files.split_off(in_folder);
    files.retain(|file| public_files::is_used(&file.name, &submission, containers));
    files.extend(of_containers.into_iter().filter(|file| is_in_use(file, &submission)));
    let project = files.iter().map(|file| ConfigFile {
        path: file.name.clone(),
        content: file.text.clone(),
        secret: is_patroni(&file.text),
    });
    let mut project: Vec<_> = project.collect();
    notes.extend(folder.and_then(|root| service_files::add(&mut project, root, &on_disk.folder, lab)));
    let private = public_files::private(&project, &submission, containers, folder);
    Ok(Files { submission, project, private, notes, running, is_etcd_in_nodes })
}

/// The paths and texts of a container's configuration files.
async fn read_configurations(engine: &Engine, found: &Found, of_folder: &[Arc<File>]) -> Vec<(String, String)> {
    let (paths, mut texts) = (configurations(found), Vec::new());
    for path in &paths {
        texts.extend(found.file(engine, path).await.map(|text| (path.clone(), text)));
    }
    // HAProxy reads only one of the usual paths. The other one can have the example of a package.
    if paths == [HAPROXY, HAPROXY_IN_ETC] {
        texts.sort_by_key(|(_, text)| {
            let original = text.strip_suffix(added_statistics::SECTIONS).unwrap_or(text);
            of_folder.iter().all(|file| file.text != original)
        });
        texts.truncate(1);
    }
    texts
}

/// An image can have an example at the usual path of HAProxy's configuration, while a script starts it with another file.
fn is_in_use(file: &File, submission: &Submission) -> bool {
    let mut running = submission.proxies.iter().filter(|(_, service)| service.is_some());
    !file.name.ends_with(".cfg") || running.any(|(haproxy, _)| haproxy.file.text.contains(file.text.trim()))
}

/// The paths of the configuration files in a container, depending on its service.
pub fn configurations(found: &Found) -> Vec<String> {
    let runs = |program: &str| {
        found.image.to_lowercase().contains(program) || found.command.iter().any(|word| word.ends_with(program))
    };
    let ends = |word: &&String, endings: &[&str]| endings.iter().any(|ending| word.ends_with(ending));
    if found.command.iter().any(|word| word.ends_with("patroni")) {
        return found.command.iter().filter(|word| ends(word, &[".yml", ".yaml"])).cloned().collect();
    }
    if runs("haproxy") {
        let named: Vec<String> = found.command.iter().filter(|word| ends(word, &[".cfg"])).cloned().collect();
        return if named.is_empty() { [HAPROXY, HAPROXY_IN_ETC].map(str::to_owned).to_vec() } else { named };
    }
    Vec::new()
}

/// Compares a file in a container with the folder: it can be equal, different or missing in the folder.
fn take(
    files: &mut Vec<Arc<File>>,
    in_force: &mut Vec<Arc<File>>,
    service: &str,
    path: &str,
    text: String,
    notes: &mut Vec<Text>,
) {
    let submission = Submission::of(files);
    let member = submission.member_of(service).filter(|member| member.has_file).map(|member| member.file.name.clone());
    let proxy = submission.proxies.iter().find(|(_, runs)| runs.as_ref().is_some_and(|runs| runs.name == service));
    let known = member.or_else(|| proxy.map(|(haproxy, _)| haproxy.file.name.clone()));
    match known.and_then(|name| in_force.iter_mut().find(|file| file.name == name)) {
        Some(file) if file.text == text => {}
        Some(file) => {
            notes.push(differs(&file.name, service));
            *file = Arc::new(File::new(file.name.clone(), text));
        }
        None => {
            let base = path.rsplit('/').next().unwrap_or(path);
            let taken = files.iter().any(|file| file.name == base);
            let name = if taken { format!("{service}-{base}") } else { base.to_owned() };
            let file = Arc::new(File::new(name, text));
            files.push(Arc::clone(&file));
            in_force.push(file);
        }
    }
}

fn differs(file: &str, service: &str) -> Text {
    Text::Each {
        ru: format!(
            "{file} в папке отличается от файла в контейнере {service}: его изменили после сборки образа; проверяется версия из \
             контейнера. Чтобы изменения вступили в силу: docker compose up -d --build"
        ),
        en: format!(
            "{file} in the folder differs from the file in the container of {service}: it was edited after the image was built; \
             what is in the container is verified. For the changes to apply: docker compose up -d --build"
        ),
    }
}

/// Values from the containers take precedence over the compose file, which can contain variables from elsewhere.
fn with_environment(submission: &mut Submission, containers: &Containers) {
    for member in submission.members.iter_mut().filter(|member| member.name().is_none()) {
        // Images that configure Patroni themselves use the host's name.
        let found =
            containers.all.iter().find(|found| member.service.as_ref().is_some_and(|own| own.name == found.service));
        if let (Some(found), Some(service)) = (found, &mut member.service) {
            service.environment.insert("PATRONI_NAME".to_owned(), found.hostname.clone());
        }
    }
    let of_members = submission.members.iter_mut().filter_map(|member| member.service.as_mut());
    let of_proxies = submission.proxies.iter_mut().filter_map(|(_, service)| service.as_mut());
    for service in of_members.chain(&mut submission.zookeepers).chain(&mut submission.etcds).chain(of_proxies) {
        if let Some(found) = containers.all.iter().find(|found| found.service == service.name) {
            service.environment.extend(found.environment.clone());
        }
    }
}

/// Describes the containers as a compose file in JSON.
fn as_compose(all: &[Found]) -> String {
    let service = |found: &Found| {
        let variables =
            found.environment.iter().filter(|(name, _)| TELLING.iter().any(|start| name.starts_with(start)));
        let environment: serde_json::Map<String, Value> = variables.map(|(k, v)| (k.clone(), json!(v))).collect();
        let ports: Vec<String> = found.published.iter().map(|(inner, host)| format!("{host}:{inner}")).collect();
        let labels = found.labels.iter().filter(|(name, _)| name.starts_with(super::find::LABEL_PREFIX));
        json!({
            "labels": std::collections::BTreeMap::from_iter(labels),
            "image": found.image, "container_name": found.container, "hostname": found.hostname,
            "command": found.command, "environment": environment, "ports": ports,
        })
    };
    let services: serde_json::Map<String, Value> = all.iter().map(|one| (one.service.clone(), service(one))).collect();
    serde_json::to_string_pretty(&json!({ "services": services })).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(service: &str, image: &str, command: &[&str]) -> Found {
        Found {
            service: service.to_owned(),
            container: format!("c-{service}"),
            image: image.to_owned(),
            command: command.iter().map(|word| (*word).to_owned()).collect(),
            ..Found::default()
        }
    }

    const YAML: &str = "scope: c\nname: a\nrestapi:\n  listen: 0.0.0.0:8008\npostgresql:\n  listen: 0.0.0.0:5432\n";

    #[test]
    fn configuration_paths_are_taken_from_the_commands() {
        assert_eq!(configurations(&found("a", "mine", &["docker-entrypoint.sh", "patroni", "/p.yml"])), ["/p.yml"]);
        assert_eq!(configurations(&found("b", "haproxy:2.4", &["haproxy", "-f", "/x/h.cfg"])), ["/x/h.cfg"]);
        assert_eq!(configurations(&found("b", "haproxy:2.4", &["haproxy"])), [HAPROXY, HAPROXY_IN_ETC]);
        assert_eq!(configurations(&found("z", "zookeeper", &["/etc/confluent/docker/run"])), Vec::<String>::new());
    }

    #[test]
    fn containers_without_files_can_be_described() {
        let mut zoo = found("keeper", "confluentinc/cp-zookeeper:7.7.1", &["run"]);
        zoo.environment.insert("ZOOKEEPER_CLIENT_PORT".to_owned(), "2181".to_owned());
        let all =
            [zoo, found("one", "mine", &["entry", "patroni", "/p0.yml"]), found("lb", "haproxy:2.4", &["haproxy"])];
        let mut files = vec![Arc::new(File::new("docker-compose.yml", as_compose(&all)))];
        let mut in_force = files.clone();
        let mut notes = Vec::new();
        let cfg = "listen pg\n  bind *:5000\n  server one one:5432 check port 8008\n";
        take(&mut files, &mut in_force, "one", "/p0.yml", YAML.to_owned(), &mut notes);
        take(&mut files, &mut in_force, "lb", HAPROXY, cfg.to_owned(), &mut notes);
        let submission = Submission::of(&in_force);
        assert_eq!(submission.members[0].service.as_ref().unwrap().name, "one");
        assert_eq!(submission.zookeepers[0].name, "keeper");
        assert_eq!(submission.proxies[0].1.as_ref().unwrap().name, "lb");
        let used = [cfg, "global\n  daemon\n"].map(|text| is_in_use(&File::new("haproxy.cfg", text), &submission));
        assert_eq!(used, [true, false]);
        assert!(notes.is_empty());
    }

    #[test]
    fn a_file_edited_after_the_build_is_reported_and_the_containers_version_is_used() {
        let compose = "services:\n  one:\n    build: .\n    command: patroni /p0.yml\n";
        let file = |name: &str, text: &str| Arc::new(File::new(name, text));
        let docker = file("Dockerfile", "FROM postgres:15\nCOPY p0.yml /p0.yml\n");
        let mut files = vec![docker, file("docker-compose.yml", compose), file("p0.yml", YAML)];
        let mut in_force = files.clone();
        let mut notes = Vec::new();
        take(&mut files, &mut in_force, "one", "/p0.yml", YAML.to_owned(), &mut notes);
        assert!(notes.is_empty());
        take(&mut files, &mut in_force, "one", "/p0.yml", YAML.replace("name: a", "name: b"), &mut notes);
        assert!(
            notes[0]
                .get(labrun_lab::model::Lang::En)
                .starts_with("p0.yml in the folder differs from the file in the container of one")
        );
        assert_eq!(Submission::of(&in_force).members[0].name().as_deref(), Some("b"));
        assert_eq!(Submission::of(&files).members[0].name().as_deref(), Some("a"));
    }
}
