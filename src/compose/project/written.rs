//! A service as its author has written it, for the conditions of a lab: the values, and the lines that set them.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Map, Value, json};

use super::{FilePosition, Need, PortDirective, Project, Service};
use crate::lab::diagnostic::{File, passwords};
use crate::lab::yaml::{self, Node};
use crate::topology::ConfigFile;

/// The length from which a password is taken for itself wherever it stands, unless it is a plain word.
const UNMISTAKABLE: usize = 8;
const LONGEST_LINE: usize = 160;

/// The fields of the step `container` that come from the files. `node_of` gives the lab's name for a service.
pub fn as_written(files: &[ConfigFile], name: &str, node_of: impl Fn(&str) -> String) -> Option<Value> {
    let project = Project::read(files);
    let service = project.services.iter().chain(&project.inactive).find(|service| service.name == name)?;
    let texts = Texts(files);
    let ports = Vec::from_iter(service.ports.iter().filter(|port| port.directive == PortDirective::Ports));
    let number = |text: &str| text.split('-').next()?.parse::<u16>().ok();
    let needs = |condition: Option<&str>| {
        let has_it = |need: &&Need| condition.is_none() || need.condition.as_deref() == condition;
        Vec::from_iter(service.depends_on.iter().filter(has_it).map(|need| node_of(&need.service)))
    };
    let (mut own, mut env_files) = (Map::new(), BTreeSet::new());
    for (variable, at) in &service.variables {
        match texts.variable(at) {
            Some(value) => drop(own.insert(variable.clone(), json!(masked_value(variable, &value)))),
            None => env_files.extend(project.parts.iter().find(|part| **part == at.file)),
        }
    }
    let built = service.built_from(&project.dockerfiles);
    let test =
        service.healthcheck.as_ref().and_then(|(test, _)| test.split_first()).filter(|(kind, _)| *kind != "NONE");
    let volumes = service.volumes.iter().map(|volume| {
        let kind = match volume.source {
            Some(_) if volume.is_path => "path",
            Some(_) => "named",
            None => "anonymous",
        };
        json!({"kind": kind, "source": volume.source, "target": volume.target, "read_only": volume.is_read_only})
    });
    let passwords = texts.lines_with_passwords(service);
    let networks = match &service.network_mode {
        None if service.networks.is_empty() => vec!["default".to_owned()],
        _ => service.networks.clone(),
    };
    Some(json!({
        "service": name,
        "ports": Vec::from_iter(ports.iter().map(|port| json!({
            "container": number(&port.container), "host": port.host.as_deref().and_then(number), "host_ip": port.host_ip,
        }))),
        "volumes": Vec::from_iter(volumes),
        "networks": networks,
        "depends_on": needs(None),
        "depends_on_healthy": needs(Some("service_healthy")),
        "depends_on_completed": needs(Some("service_completed_successfully")),
        "healthcheck": test.map(|(_, words)| passwords::masked(&words.join(" "))),
        "restart": service.restart.as_deref().unwrap_or("no"),
        "environment": own,
        "env_files": env_files,
        "variables": BTreeSet::from_iter(service.environment.keys()),
        "password_files": BTreeSet::from_iter(passwords.iter().map(|(file, _)| file)),
        "image": {
            "is_built": service.dockerfile.is_some(),
            "base": if service.dockerfile.is_some() { built.and_then(|it| it.base.as_ref()) } else { service.image.as_ref() },
        },
        "written": texts.lines_of(service, &passwords),
    }))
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
    fn variable(&self, at: &FilePosition) -> Option<String> {
        let tree = self.tree(&at.file)?;
        let mut sets = tree.get("services")?.entries().iter().filter_map(|service| service.value.get("environment"));
        sets.find_map(|set| match set.entries().iter().find(|entry| entry.key_span == at.span) {
            Some(entry) => Some(entry.value.scalar().unwrap_or_else(|| format!("${{{}}}", entry.key))),
            None => Some(set.items().iter().find(|item| item.span == at.span)?.text()?.split_once('=')?.1.to_owned()),
        })
    }

    fn line(&self, file: &str, number: usize) -> Option<String> {
        let line = passwords::masked(self.text(file)?.lines().nth(number.checked_sub(1)?)?);
        Some(format!("{file}:{number}: `{}`", String::from_iter(line.trim().chars().take(LONGEST_LINE))))
    }

    /// The file and the number of each line with the value of a secret variable of the service.
    fn lines_with_passwords(&self, service: &Service) -> Vec<(String, usize)> {
        let is_secret = |(name, value): &(&String, &String)| {
            let line = format!("{name}: {value}");
            !value.is_empty() && passwords::masked(&line) == format!("{name}: {}", "*".repeat(value.len()))
        };
        let secrets = Vec::from_iter(service.environment.iter().filter(is_secret).map(|(_, value)| value.as_str()));
        let written = Vec::from_iter(
            service
                .environment
                .iter()
                .filter(is_secret)
                .filter_map(|(name, _)| self.variable(service.variables.get(name)?)),
        );
        let is_passed_on = |name: &str| {
            written.iter().any(|value| value.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == name))
        };
        // A password such as `postgres` is also a name, so it counts only in the place of a password.
        let has = |path: &str, line: &str, secret: &str| {
            if path.ends_with(".env") && super::assignments(line).iter().any(|it| is_passed_on(&it.name)) {
                return true;
            }
            let is_unmistakable = secret.len() >= UNMISTAKABLE && !secret.chars().all(|c| c.is_ascii_lowercase());
            let left = if is_unmistakable { 0 } else { passwords::masked(line).matches(secret).count() };
            line.matches(secret).count() > left
        };
        let mut found = Vec::new();
        for file in self.0.iter().filter(|file| !super::ENV_TEMPLATES.contains(&file.path.as_str())) {
            for (index, line) in file.content.lines().enumerate() {
                if secrets.iter().any(|secret| line.contains(secret) && has(&file.path, line, secret)) {
                    found.push((file.path.clone(), index + 1));
                }
            }
        }
        found
    }

    /// The lines for each field. One that is not set has the line of the service.
    fn lines_of(&self, service: &Service, passwords: &[(String, usize)]) -> Map<String, Value> {
        let place = |at: &FilePosition| (at.file.clone(), at.line);
        let tree = self.tree(&service.at.file);
        let file = File::new(service.at.file.clone(), self.text(&service.at.file).unwrap_or_default());
        let own = tree.as_ref().and_then(|tree| tree.find(&["services", &service.name]));
        let key = |key: &str| {
            Vec::from_iter(own.and_then(|own| own.entry(key)).map(|it| place(&FilePosition::of(&file, &it.key_span))))
        };
        let needs = Vec::from_iter(service.depends_on.iter().map(|need| place(&need.at)));
        let ports = service.ports.iter().filter(|port| port.directive == PortDirective::Ports);
        let image = match service.dockerfile.as_ref().and_then(|path| Some((path, self.text(path)?))) {
            Some((path, text)) => {
                let last = |keyword: &str| {
                    let lines =
                        text.lines().enumerate().filter(|(_, line)| line.trim().to_uppercase().starts_with(keyword));
                    lines.last().map(|(index, _)| (path.clone(), index + 1))
                };
                Vec::from_iter(["FROM ", "USER "].into_iter().filter_map(last))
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
            ("restart", key("restart")),
            ("environment", key("environment")),
            ("env_files", key("env_file")),
            ("variables", [key("environment"), key("env_file")].concat()),
            ("user", if service.user.is_some() { key("user") } else { image.clone() }),
            ("image", image),
        ];
        let mut all = Map::new();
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
        as_written(&files, service, |name| name.replace("base", "db")).unwrap()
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
        assert_eq!(web["image"], json!({"is_built": true, "base": "debian:12"}));
        assert!(!web.to_string().contains("Plum"), "{web}");
    }

    #[test]
    fn a_password_is_found_where_it_is_one() {
        for word in ["Plum-4711", "postgres"] {
            assert_eq!(written("base", word, "${WORD}")["password_files"], json!([".env"]), "{word}");
            assert_eq!(written("base", word, word)["password_files"], json!([".env", "compose.yaml"]), "{word}");
        }
    }
}
