//! A project as `docker compose config` prints it. A `$` is doubled in all its texts, so that Compose can read them again.

use std::path::PathBuf;

use indexmap::{IndexMap, IndexSet};
use labrun_lab::kinds::service::{is_secret_variable, secrets_in_text};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::members::Member;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Project {
    pub services: IndexMap<String, Service>,
    pub secrets: IndexMap<String, Map<String, Value>>,
    pub configs: IndexMap<String, Map<String, Value>>,
}

/// The settings that the copy changes have fields.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Service {
    pub image: Option<String>,
    pub build: Option<Map<String, Value>>,
    pub environment: Map<String, Value>,
    pub depends_on: Map<String, Value>,
    pub container_name: Option<String>,
    pub hostname: Option<String>,
    pub networks: IndexMap<String, Option<Network>>,
    pub network_mode: Option<String>,
    pub links: Vec<String>,
    pub volumes: Vec<Mount>,
    pub profiles: Vec<String>,
    pub ports: Vec<Value>,
    pub expose: Vec<Value>,
    pub deploy: Value,
    #[serde(flatten)]
    pub other: Map<String, Value>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Network {
    aliases: Vec<String>,
}

#[derive(Debug, Deserialize)]
#[serde(from = "WrittenMount")]
pub struct Mount {
    pub source: Source,
    pub target: String,
    pub is_read_only: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Source {
    /// A file or folder of this machine.
    Path(PathBuf),
    Volume(String),
    /// A volume without a name, or memory.
    Unnamed,
}

/// Compose 1 prints the short form.
#[derive(Deserialize)]
#[serde(untagged)]
enum WrittenMount {
    Short(String),
    Long {
        source: Option<String>,
        target: String,
        #[serde(default)]
        read_only: bool,
    },
}

impl From<WrittenMount> for Mount {
    fn from(written: WrittenMount) -> Mount {
        let (source, target, is_read_only) = match written {
            WrittenMount::Long { source, target, read_only } => (source, target, read_only),
            WrittenMount::Short(text) => match text.split_once(':') {
                None => (None, text, false),
                Some((source, rest)) => {
                    let (target, options) = rest.split_once(':').unwrap_or((rest, ""));
                    (Some(source.to_owned()), target.to_owned(), options.split(',').any(|option| option == "ro"))
                }
            },
        };
        let source = match source {
            Some(path) if path.starts_with('/') => Source::Path(unescaped(&path).into()),
            Some(volume) => Source::Volume(volume),
            None => Source::Unnamed,
        };
        Mount { source, target, is_read_only }
    }
}

pub fn unescaped(text: &str) -> String {
    text.replace("$$", "$")
}

impl Project {
    pub fn service_of(&self, member: &Member) -> &Service {
        &self.services[&member.service]
    }

    /// The names of the images that the project does not build.
    pub fn images_to_pull(&mut self) -> impl Iterator<Item = &mut String> {
        self.services
            .values_mut()
            .filter(|service| service.build.is_none())
            .filter_map(|service| service.image.as_mut())
    }

    /// All names by which other services can reach this one.
    pub fn names_of(&self, name: &str) -> Vec<String> {
        let mut names = IndexSet::from([name]);
        if let Some(service) = self.services.get(name) {
            names.extend(service.container_name.as_deref());
            names.extend(service.hostname.as_deref());
            names.extend(service.networks.values().flatten().flat_map(|network| &network.aliases).map(String::as_str));
        }
        for link in self.services.values().flat_map(|service| &service.links) {
            names.extend(link.strip_prefix(name).and_then(|rest| rest.strip_prefix(':')));
        }
        names.into_iter().map(str::to_owned).collect()
    }

    /// Whether another service starts only after this one has ended.
    pub fn waits_for_end_of(&self, name: &str) -> bool {
        let mut needs = self.services.values().filter_map(|service| service.depends_on.get(name));
        needs.any(|need| need["condition"] == "service_completed_successfully")
    }

    /// The passwords and keys in its variables, its commands and the files of its `secrets`.
    pub fn secret_values(&self) -> Vec<String> {
        let mut values = Vec::new();
        for service in self.services.values() {
            for name in service.environment.keys() {
                let Some(value) = service.variable(name) else { continue };
                values.extend(secrets_in_text(&value));
                if is_secret_variable(name) && !value.starts_with('/') {
                    values.push(value);
                }
            }
            values.extend(service.words("command").iter().flatten().flat_map(|word| secrets_in_text(word)));
        }
        for file in self.secrets.values().filter_map(|secret| secret.get("file")?.as_str()) {
            let text = std::fs::read_to_string(unescaped(file)).unwrap_or_default();
            values.extend(text.lines().map(|line| line.trim().to_owned()));
        }
        values
    }
}

impl Service {
    /// The value of a variable, unless it is empty.
    pub fn variable(&self, name: &str) -> Option<String> {
        match self.environment.get(name)? {
            Value::String(text) if !text.is_empty() => Some(unescaped(text)),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        }
    }

    /// Its `command` or `entrypoint`, if it has one.
    pub fn words(&self, key: &str) -> Option<Vec<String>> {
        match self.other.get(key)? {
            Value::String(line) => shlex::split(line),
            words => Vec::deserialize(words).ok(),
        }
    }

    pub fn replicas(&self) -> u64 {
        self.other.get("scale").and_then(Value::as_u64).or(self.deploy["replicas"].as_u64()).unwrap_or(1)
    }

    /// The TCP ports of its container that it publishes, and then those that it only exposes.
    pub fn container_ports(&self) -> Vec<u16> {
        self.ports.iter().chain(&self.expose).filter_map(container_port).collect()
    }
}

fn container_port(written: &Value) -> Option<u16> {
    match written {
        Value::String(text) => text.rsplit(':').next()?.trim_end_matches("/tcp").parse().ok(),
        Value::Object(_) if written["protocol"] == "udp" => None,
        Value::Object(_) => container_port(&written["target"]),
        number => number.as_u64()?.try_into().ok(),
    }
}
