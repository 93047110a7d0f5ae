//! A service as its author has written it, for the conditions of a lab: the values, and the lines that set them.

use std::collections::BTreeSet;
use std::sync::Arc;

use indexmap::{IndexMap, IndexSet};

use super::passwords::lines_with_passwords;
use super::{Dockerfile, FilePosition, MountKind, Need, Port, PortDirective, Project, Service, TextFiles, Volume};
use crate::lab::diagnostic::{File, passwords};
use crate::lab::results::{ContainerImage, ContainerResult, Mount, MountSource, PublishedPort};
use crate::lab::yaml::{self, Node};
use crate::topology::ConfigFile;

/// The most ports of a range that are listed.
const LONGEST_RANGE: usize = 100;
const LONGEST_LINE: usize = 160;

/// The name that the project gives to its default network.
fn default_network_name(project: &Project, files: &[ConfigFile]) -> Option<String> {
    let is_compose =
        |file: &&ConfigFile| project.compose.as_ref() == Some(&file.path) || project.parts.contains(&file.path);
    files.iter().filter(is_compose).find_map(|file| {
        let tree = yaml::parse(&Arc::new(File::new(file.path.clone(), file.content.clone()))).ok()?;
        tree.find(&["networks", "default", "name"])?.scalar()
    })
}

/// The fields of the step `container` that come from the files. `node_of` gives the lab's name for a service.
/// Passwords are also looked for in `folder`.
pub fn as_written(
    files: &[ConfigFile],
    folder: Option<TextFiles<'_>>,
    name: &str,
    node_of: impl Fn(&str) -> String,
) -> Option<ContainerResult> {
    let project = Project::read(files);
    let service = project.services.iter().chain(&project.inactive).find(|service| service.name == name)?;
    let texts = Texts(files);
    let ports = service.ports.iter().filter(|port| port.directive == PortDirective::Ports);
    let needs = |condition: Option<&str>| {
        let has_it = |need: &&Need| condition.is_none() || need.condition.as_deref() == condition;
        Vec::from_iter(service.depends_on.iter().filter(has_it).map(|need| node_of(&need.service)))
    };
    let (mut own, mut env_files) = (IndexMap::new(), BTreeSet::new());
    for (variable, at) in &service.variables {
        match texts.variable(variable, at) {
            Some(value) => drop(own.insert(variable.clone(), masked_value(variable, &value))),
            None => env_files.extend(project.parts.iter().find(|part| **part == at.file)),
        }
    }
    let built = service.built_from(&project.dockerfiles);
    let test =
        service.healthcheck.as_ref().and_then(|(test, _)| test.split_first()).filter(|(kind, _)| *kind != "NONE");
    // The key `tmpfs` is no volume either.
    let volumes = service.volumes.iter().filter(|volume| volume.kind != MountKind::Memory).map(volume);
    let written_value = |name: &str| texts.variable(name, service.variables.get(name)?);
    let passwords = lines_with_passwords(service, written_value, files, folder);
    let default_name = default_network_name(&project, files);
    let mut networks = match &service.network_mode {
        None if service.networks.is_empty() => IndexSet::from(["default"]),
        _ => service.networks.iter().map(String::as_str).collect(),
    };
    if networks.contains("default") {
        networks.extend(default_name.as_deref());
    }
    let base =
        if service.dockerfile.is_some() { built.and_then(|it| it.base.as_ref()) } else { service.image.as_ref() };
    let variables: BTreeSet<&String> = service.environment.keys().collect();
    let password_files: BTreeSet<&String> = passwords.iter().map(|(file, _)| file).collect();
    Some(ContainerResult {
        service: name.to_owned(),
        ports: ports.flat_map(single_ports).collect(),
        volumes: volumes.collect(),
        networks: networks.into_iter().map(str::to_owned).collect(),
        depends_on: needs(None),
        depends_on_healthy: needs(Some("service_healthy")),
        depends_on_completed: needs(Some("service_completed_successfully")),
        healthcheck: test.map(|(_, words)| passwords::masked(&words.join(" "))),
        restart: service.restart.as_deref().unwrap_or("no").to_owned(),
        environment: own,
        env_files: env_files.into_iter().cloned().collect(),
        variables: variables.into_iter().cloned().collect(),
        password_files: password_files.into_iter().cloned().collect(),
        image: ContainerImage {
            is_built: service.dockerfile.is_some(),
            base: base.map(|name| name.trim_start_matches("docker.io/").trim_start_matches("library/").to_owned()),
            ..ContainerImage::default()
        },
        written: texts.lines_of(service, built, &passwords),
        ..ContainerResult::default()
    })
}

/// An entry of `ports` with a range is one entry for each port.
fn single_ports(port: &Port) -> Vec<PublishedPort> {
    let range = |text: &str| {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(first.parse::<u16>().ok()?..=last.parse().ok()?)
    };
    let mut hosts = port.host.as_deref().and_then(range).into_iter().flatten().filter(|host| *host != 0);
    let host_ip = port.host_ip.as_deref().filter(|address| !["", "0.0.0.0"].contains(address));
    let containers = range(&port.container).map_or(vec![None], |all| all.take(LONGEST_RANGE).map(Some).collect());
    containers
        .into_iter()
        .map(|container| PublishedPort { container, host: hosts.next(), host_ip: host_ip.map(str::to_owned) })
        .collect()
}

fn volume(volume: &Volume) -> Mount {
    let kind = match volume.source {
        _ if volume.is_path || matches!(volume.kind, MountKind::Given(_)) => MountSource::Path,
        Some(_) => MountSource::Named,
        None => MountSource::Anonymous,
    };
    let target = super::within_project(&volume.target);
    Mount { kind, source: volume.source.clone(), target, read_only: volume.is_read_only }
}

fn masked_value(variable: &str, value: &str) -> String {
    let line = passwords::masked(&format!("{variable}: {value}"));
    line.split_once(": ").map_or("", |(_, value)| value).to_owned()
}

struct Texts<'a>(&'a [ConfigFile]);

impl Texts<'_> {
    fn text(&self, path: &str) -> Option<&str> {
        Some(&self.0.iter().find(|file| file.path == path)?.content)
    }

    fn tree(&self, path: &str) -> Option<Node> {
        let text = self.text(path).filter(|_| crate::files::is_yaml(path))?;
        yaml::parse(&Arc::new(File::new(path, text))).ok()
    }

    /// The value of the variable at this place of a compose file, before `${…}` is replaced.
    fn variable(&self, name: &str, at: &FilePosition) -> Option<String> {
        let tree = self.tree(&at.file)?;
        let mut sets = tree.get("services")?.entries().iter().filter_map(|service| service.value.get("environment"));
        // All variables from an anchor have the place of its alias, so the name matters, too.
        let value = sets.find_map(|set| {
            if let Some(entry) = set.entry(name).filter(|entry| entry.key_span == at.span) {
                return Some(entry.value.scalar());
            }
            let mut items = set.items().iter().filter(|item| item.span == at.span).filter_map(Node::text);
            let item = items.find(|item| item.split('=').next() == Some(name))?;
            Some(item.split_once('=').map(|(_, value)| value.to_owned()))
        })?;
        Some(value.unwrap_or_else(|| format!("${{{name}}}")))
    }

    fn line(&self, file: &str, number: usize) -> Option<String> {
        let line = crate::lab::secrets::starred(file, self.text(file)?.lines().nth(number.checked_sub(1)?)?);
        Some(format!("{file}:{number}: `{}`", String::from_iter(line.trim().chars().take(LONGEST_LINE))))
    }

    /// The lines for each field. One that is not set has the line of the service.
    fn lines_of(
        &self,
        service: &Service,
        built: Option<&Dockerfile>,
        passwords: &[(String, usize)],
    ) -> IndexMap<String, Vec<String>> {
        let place = |at: &FilePosition| (at.file.clone(), at.line);
        let tree = self.tree(&service.at.file);
        let file = File::new(service.at.file.clone(), self.text(&service.at.file).unwrap_or_default());
        let own = tree.as_ref().and_then(|tree| tree.find(&["services", &service.name]));
        let key = |key: &str| {
            Vec::from_iter(own.and_then(|own| own.entry(key)).map(|it| place(&FilePosition::of(&file, &it.key_span))))
        };
        let needs = Vec::from_iter(service.depends_on.iter().map(|need| place(&need.at)));
        let ports = service.ports.iter().filter(|port| port.directive == PortDirective::Ports);
        let image = match built {
            Some(Dockerfile { stage, .. }) => {
                let from = stage.steps.iter().find(|step| step.keyword == "FROM").map(|step| &step.at);
                Vec::from_iter(from.into_iter().chain(stage.user.as_ref().map(|(_, at)| at)).map(place))
            }
            None => key("image"),
        };
        let fields = [
            ("ports", ports.map(|port| place(&port.at)).collect()),
            ("volumes", service.volumes.iter().map(|volume| place(&volume.at)).collect()),
            ("networks", key("networks")),
            ("depends_on", needs.clone()),
            ("depends_on_healthy", needs.clone()),
            ("depends_on_completed", needs),
            ("healthcheck", service.healthcheck.iter().map(|(_, at)| place(at)).collect()),
            ("health", service.healthcheck.iter().map(|(_, at)| place(at)).collect()),
            ("restart", [key("restart"), key("deploy")].concat()),
            ("environment", key("environment")),
            ("env_files", key("env_file")),
            ("variables", [key("environment"), key("env_file")].concat()),
            ("user", if service.user.is_some() { key("user") } else { image.clone() }),
            ("image", image),
        ];
        let mut all = IndexMap::new();
        for (field, mut places) in fields {
            places.dedup();
            places.extend(places.is_empty().then(|| place(&service.at)));
            all.insert(field.to_owned(), places.iter().filter_map(|(file, line)| self.line(file, *line)).collect());
        }
        // These lines can have the password in a form that is not masked.
        all.insert(
            "password_files".to_owned(),
            passwords.iter().map(|(file, line)| format!("{file}:{line}")).collect(),
        );
        all
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const COMPOSE: &str = "services:
  base:
    image: postgres:15
    env_file: [base.env]
    environment:
      POSTGRES_PASSWORD: ${WORD}
    ports: ['127.0.0.1:5433:5432']
    expose: [9]
    volumes: ['data:/data', '/cache']
  web:
    build: .
    environment: ['URL=postgres://postgres:SECOND@base/postgres']
    depends_on: {base: {condition: service_healthy}}
";

    fn written(service: &str, word: &str, in_url: &str) -> Value {
        let files = [
            ("compose.yaml", COMPOSE.replace("SECOND", in_url)),
            (".env", format!("WORD={word}\n")),
            ("base.env", "COLOUR=red\n".to_owned()),
            ("Dockerfile", "FROM debian:12\nUSER root\n".to_owned()),
        ];
        let files = files.map(|(path, text)| ConfigFile::plain(path.to_owned(), text));
        json!(as_written(&files, None, service, |name| name.replace("base", "db")).unwrap())
    }

    #[test]
    fn a_service_has_its_own_values_and_their_lines() {
        let base = written("base", "Plum-4711", "${WORD}");
        assert_eq!(base["ports"], json!([{"container": 5432, "host": 5433, "host_ip": "127.0.0.1"}]));
        assert_eq!(base["written"]["ports"], json!(["compose.yaml:7: `ports: ['127.0.0.1:5433:5432']`"]));
        assert_eq!(base["environment"], json!({"POSTGRES_PASSWORD": "${WORD}"}));
        assert_eq!(
            (&base["env_files"], &base["variables"]),
            (&json!(["base.env"]), &json!(["COLOUR", "POSTGRES_PASSWORD"]))
        );
        assert_eq!([&base["volumes"][0]["kind"], &base["volumes"][1]["kind"]], ["named", "anonymous"]);
        let web = written("web", "Plum-4711", "Plum-4711");
        assert_eq!((&web["depends_on_healthy"], &web["depends_on_completed"]), (&json!(["db"]), &json!([])));
        assert_eq!((&web["image"]["is_built"], &web["image"]["base"]), (&json!(true), &json!("debian:12")));
        assert!(!web.to_string().contains("Plum"), "{web}");
    }

    #[test]
    fn a_password_is_found_where_it_is_one() {
        for word in ["Plum-4711", "postgres"] {
            assert_eq!(written("base", word, "${WORD}")["password_files"], json!([".env"]), "{word}");
            assert_eq!(written("base", word, word)["password_files"], json!([".env", "compose.yaml"]), "{word}");
        }
    }

    #[test]
    fn equivalent_forms_give_equal_fields() {
        let fields = |settings: &str| {
            let compose = format!("x-a: &map {{A: a, B: b}}\nx-b: &list [A=a, B=b]\nservices:\n  a:\n    {settings}\n");
            let mut all = as_written(&[ConfigFile::plain("compose.yaml", compose)], None, "a", str::to_owned).unwrap();
            all.written.clear();
            all
        };
        for (short, long) in [
            ("restart: always", "deploy: {restart_policy: {condition: any}}"),
            ("restart: no", "deploy: {restart_policy: {condition: none}}"),
            ("restart: on-failure:3", "deploy: {restart_policy: {condition: on-failure, max_attempts: 3}}"),
            ("tmpfs: /tmp", "volumes: [{type: tmpfs, target: /tmp}]"),
            ("volumes: ['./a:/a/:ro']", "volumes: [{type: bind, source: $PWD/a, target: /a, read_only: true}]"),
            ("ports: ['80-81:90-91']", "ports: ['0.0.0.0:80:90', {published: 81, target: 91}]"),
            ("environment: [A]", "environment: {A: null}"),
            ("environment: *map", "environment: [A=a, B=b]"),
            ("environment: *list", "environment: {A: a, B: b}"),
            ("image: nginx:1", "image: docker.io/library/nginx:1"),
        ] {
            assert_eq!(fields(short), fields(long), "{long}");
        }
    }

    #[test]
    fn the_password_of_a_secret_is_looked_for_in_all_of_the_authors_files() {
        let dir = tempfile::tempdir().unwrap();
        for path in ["src/server.js", "word.txt", "app/.env.example", "node_modules/a.js", "output/a.json"] {
            let path = dir.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, "Plum-4711\n").unwrap();
        }
        std::os::unix::fs::symlink("word.txt", dir.path().join("link")).unwrap();
        let output = dir.path().join("output");
        for source in ["environment: WORD", "file: word.txt"] {
            let compose = format!(
                "services:\n  a: {{environment: [A_PASSWORD_FILE=/run/secrets/s], secrets: [s]}}\nsecrets:\n  s: {{{source}}}"
            );
            let files =
                [ConfigFile::plain("compose.yaml", compose), ConfigFile::plain(".env", "WORD=Plum-4711".to_owned())];
            let found = as_written(&files, Some(TextFiles { root: dir.path(), output: &output }), "a", str::to_owned);
            assert_eq!(found.unwrap().password_files, [".env", "src/server.js", "word.txt"], "{source}");
        }
    }
}
