//! Finds everything in a project that gives its containers access to the computer that runs them. A project of somebody else
//! must not have any of it.
//!
//! The rules list what is allowed. A key that they do not know is a finding, too, because new versions of Compose can add
//! further ways.

mod paths;
mod service;

use std::path::Path;
use std::sync::Arc;

use paths::Paths;

use labrun_compose::project::{environment, expand};
use labrun_compose::submission::Submission;
use labrun_lab::diagnostic::{Code, Diagnostic, File};
use labrun_lab::yaml::{self, Entry, Node};
use labrun_lab::{Text, text};

/// The keys at the top level of a compose file.
const TOP: [&str; 8] = ["version", "name", "services", "networks", "volumes", "configs", "secrets", "include"];

/// Checks the compose files of a project. `above` is the number of folders above it that belong to the submission.
pub fn judge(submission: &Submission, above: usize) -> Vec<Diagnostic> {
    // Each line is read alone, so that a quote in one cannot hide the variable in another.
    let lines = submission.source(".env").into_iter().flat_map(|file| file.text.lines());
    let variables: std::collections::HashMap<_, _> = lines.flat_map(environment).collect();
    let known = |name: &str| match name {
        // The folder that the project is started from.
        "PWD" => Some(".".to_owned()),
        name => variables.get(name).cloned(),
    };
    let mut findings = Vec::new();
    let separator = variables.get("COMPOSE_PATH_SEPARATOR").map_or(":", String::as_str);
    let named = variables.get("COMPOSE_FILE").into_iter().flat_map(|list| list.split(separator));
    if let Some(outside) = named.into_iter().find(|path| !Paths::of_file("", 0).contains(path)) {
        let message = text!(
            "`COMPOSE_FILE` в .env указывает на `{outside}`, вне папки проекта",
            "`COMPOSE_FILE` in .env names `{outside}`, outside the project's folder"
        );
        let advice = text!("положите файл в папку проекта", "put the file into the project's folder");
        findings.push(Diagnostic::error(Code::HostAccess, message).advice(advice));
    }
    let files = submission.project.parts.iter().filter_map(|path| submission.source(path));
    for file in files.filter(|file| file.name.ends_with(".yml") || file.name.ends_with(".yaml")) {
        let Ok(mut tree) = yaml::parse(file) else { continue };
        tree.change_texts(&|text| expand(text, &known));
        findings.extend(Rules::new(file, Paths::of_file(&file.name, above)).judge(&tree));
    }
    findings
}

/// Checks a compose file that Compose itself has completed: with all variables and with absolute paths, which must be below
/// `folder`.
pub fn judge_resolved(text: &str, folder: &Path) -> Result<Vec<Diagnostic>, Diagnostic> {
    let file = Arc::new(File::new("docker-compose.yml", text));
    let tree = yaml::parse(&file)?;
    Ok(Rules::new(&file, Paths::below(folder)).judge(&tree))
}

/// The rules for one file.
struct Rules<'a> {
    file: &'a Arc<File>,
    paths: Paths<'a>,
    findings: Vec<Diagnostic>,
}

impl<'a> Rules<'a> {
    fn new(file: &'a Arc<File>, paths: Paths<'a>) -> Self {
        Self { file, paths, findings: Vec::new() }
    }

    fn judge(mut self, tree: &Node) -> Vec<Diagnostic> {
        for entry in tree.entries().iter().filter(|entry| !entry.key.starts_with("x-")) {
            if !TOP.contains(&entry.key.as_str()) {
                self.unknown(entry);
            }
        }
        for service in tree.get("services").map(Node::entries).unwrap_or_default() {
            self.service(&service.value);
        }
        for kind in ["configs", "secrets"] {
            for given in tree.get(kind).map(Node::entries).unwrap_or_default() {
                self.path(given.value.get("file"));
            }
        }
        for included in tree.get("include").into_iter().flat_map(listed) {
            let path = included.get("path").unwrap_or(included);
            listed(path).for_each(|path| self.path(Some(path)));
            self.path(included.get("project_directory"));
            included.get("env_file").into_iter().flat_map(listed).for_each(|path| self.path(Some(path)));
        }
        for kind in ["volumes", "networks"] {
            for entry in tree.get(kind).map(Node::entries).unwrap_or_default() {
                self.shared(kind, entry);
            }
        }
        self.findings
    }

    /// A volume or network of the whole project.
    fn shared(&mut self, kind: &str, entry: &Entry) {
        let is_external = entry.value.get("external").is_some_and(|value| value.scalar().as_deref() != Some("false"));
        // The copy gets a network of its own instead. A volume would lack the data that the project expects in it.
        if is_external && kind == "volumes" {
            let what = text!(
                "`{}` создан вне проекта, и им могут пользоваться другие",
                "`{}` is not part of the project, and others can use it",
                entry.key
            );
            self.add(&entry.value, what, text!("уберите `external`", "remove `external`"));
        }
        let options = entry.value.get("driver_opts").filter(|options| !options.entries().is_empty());
        if let Some(options) = options.filter(|_| kind == "volumes") {
            let what = text!(
                "`driver_opts` может сделать томом папку компьютера",
                "`driver_opts` can turn a folder of the computer into a volume"
            );
            self.add(options, what, text!("уберите `driver_opts`", "remove `driver_opts`"));
        }
        let driver =
            entry.value.get("driver").filter(|driver| !matches!(driver.text(), Some("local" | "bridge" | "default")));
        if let Some(driver) = driver {
            let what = text!(
                "драйвер `{}` не поддерживается",
                "the driver `{}` is not supported",
                driver.text().unwrap_or("")
            );
            self.add(driver, what, text!("уберите `driver`", "remove `driver`"));
        }
    }

    /// A path, which must be in the project.
    fn path(&mut self, node: Option<&Node>) {
        let Some((node, path)) = node.and_then(|node| Some((node, node.text()?))) else { return };
        if !self.paths.contains(path) {
            self.outside(node, path);
        }
    }

    fn outside(&mut self, node: &Node, path: &str) {
        let what = text!("`{path}` находится вне папки проекта", "`{path}` is outside the project's folder");
        let advice = text!(
            "положите нужные файлы в папку проекта и укажите путь от неё: `./…`",
            "put the files into the project's folder, and use a path relative to it: `./…`"
        );
        self.add(node, what, advice);
    }

    fn unknown(&mut self, entry: &Entry) {
        let key = &entry.key;
        let message = text!(
            "`{key}` не разрешён: с ним контейнер может получить доступ к компьютеру",
            "`{key}` is not allowed: a container may get access to the computer with it"
        );
        let finding = Diagnostic::error(Code::HostAccess, message).at(self.file, entry.key_span.clone(), "");
        self.findings.push(finding.advice(text!("уберите `{key}`", "remove `{key}`")));
    }

    fn add(&mut self, node: &Node, message: Text, advice: Text) {
        let finding = Diagnostic::error(Code::HostAccess, message).at(self.file, node.span.clone(), "");
        self.findings.push(finding.advice(advice));
    }
}

/// The items of a list, or a single value.
fn listed(node: &Node) -> impl Iterator<Item = &Node> {
    let single = node.items().is_empty().then_some(node);
    node.items().iter().chain(single)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn findings(text: &str) -> Vec<(usize, String)> {
        let files = [Arc::new(File::new("docker-compose.yml", text)), Arc::new(File::new(".env", "ROOT=/\nHERE=.\n"))];
        let found = judge(&Submission::of(&files), 0);
        assert!(found.iter().all(|finding| finding.code == Code::HostAccess && finding.help.is_some()));
        let line = |finding: &Diagnostic| files[0].position(finding.labels[0].0.start).0;
        found.iter().map(|finding| (line(finding), finding.message.to_string())).collect()
    }

    fn lines(text: &str) -> Vec<usize> {
        findings(text).into_iter().map(|(line, _)| line).collect()
    }

    #[test]
    fn ordinary_projects_have_no_access() {
        let reference = include_str!("../../../../tests/projects/reference/docker-compose.yml");
        assert_eq!(findings(reference), []);
        let more = concat!(
            "version: '3.8'\nx-common: &common\n  restart: always\nservices:\n  a:\n    <<: *common\n    image: x\n",
            "    volumes: [data:/d, './a:/a:ro', '${HERE}/b:/b', '${PWD}/c:/c', {type: tmpfs, target: /t}]\n",
            "    build: {context: a, dockerfile: ../Dockerfile}\n",
            "    env_file: .env\n    security_opt: [no-new-privileges:true]\n    cap_drop: [ALL]\n",
            "    deploy: {replicas: 1, resources: {limits: {memory: 1g}}}\n    networks: {n: {aliases: [b]}}\n",
            "volumes:\n  data:\nnetworks:\n  n: {driver: bridge}\n"
        );
        assert_eq!(findings(more), []);
    }

    #[test]
    fn every_way_to_the_computer_is_found() {
        for setting in [
            "privileged: true",
            "cap_add: [SYS_ADMIN]",
            "devices: ['/dev/sda:/dev/sda']",
            "network_mode: host",
            "network_mode: 'container:other'",
            "pid: host",
            "ipc: host",
            "uts: host",
            "userns_mode: host",
            "security_opt: ['seccomp:unconfined']",
            "volumes: ['/var/run/docker.sock:/var/run/docker.sock']",
            "volumes: ['../other:/x']",
            "volumes: ['a/../../other:/x']",
            "volumes: ['~/.ssh:/x']",
            "volumes: ['${ROOT}etc:/x']",
            "volumes: [{type: bind, source: /etc, target: /x}]",
            "env_file: /etc/environment",
            "extends: {file: ../../x.yml, service: a}",
            "build: ..",
            "build: {dockerfile: /etc/passwd}",
            "build: {context: a, dockerfile: ../../other/Dockerfile}",
            "build: {context: ., network: host}",
            "build: {context: ., additional_contexts: {x: /etc}}",
            "build: {context: ., ssh: [default]}",
            "build: 'https://example.org/x.git'",
            "extra_hosts: ['host:host-gateway']",
            "use_api_socket: true",
            "runtime: other",
            "something_new: 1",
        ] {
            let text = format!("services:\n  a:\n    image: x\n    {setting}\n");
            assert_eq!(lines(&text), [4], "{setting}: {:?}", findings(&text));
        }
    }

    #[test]
    fn the_whole_project_is_checked() {
        let text = concat!(
            "services:\n  a: {image: x}\nvolumes:\n  v: {driver_opts: {type: none, o: bind, device: /}}\n",
            "  w: {external: true}\nnetworks:\n  n: {external: true}\n  m: {driver: macvlan}\nconfigs:\n  c: {file: /etc/passwd}\n",
            "include: ['../x.yml']\nmodels: {}\n"
        );
        let mut lines = lines(text);
        lines.sort_unstable();
        assert_eq!(lines, [4, 5, 8, 10, 11, 12]);
    }

    #[test]
    fn variables_cannot_select_a_compose_file_elsewhere() {
        let judged = |text: &str| {
            let files = [("docker-compose.yml", "services: {a: {image: x}}\n"), (".env", text)];
            judge(&Submission::of(&files.map(|(name, text)| Arc::new(File::new(name, text)))), 0).len()
        };
        assert_eq!(judged("COMPOSE_FILE=docker-compose.yml:../../other.yml\n"), 1);
        assert_eq!(judged("COMPOSE_FILE=docker-compose.yml\n"), 0);
    }

    #[test]
    fn a_completed_file_has_absolute_paths_in_its_folder() {
        let text = "services:\n  a:\n    image: x\n    volumes: ['/w/p/a:/a', '/w/other:/b', '/w/p/../q:/c']\n";
        let found = judge_resolved(text, Path::new("/w/p")).unwrap();
        assert_eq!(found.len(), 2, "{found:?}");
    }
}
