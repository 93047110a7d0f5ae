//! A node with Patroni: its configuration file, and the environment variables that override it (see "Environment
//! Configuration Settings" in Patroni's documentation).

use std::ops::Range;
use std::sync::Arc;

use super::project::{Service, expand, is_open};
use crate::lab::diagnostic::File;
use crate::lab::yaml::{self, Data, Node};
use crate::value::{Unknown, Value};

/// A node with Patroni.
#[derive(Debug, Clone)]
pub struct Member {
    /// Its file. For a node that is configured only by variables, the compose file.
    pub file: Arc<File>,
    /// Its parsed contents; empty for a node without a configuration file.
    pub tree: Arc<Node>,
    /// The service that runs it, if any.
    pub service: Option<Service>,
    /// Whether it has a configuration file. Otherwise it is configured by variables.
    pub has_file: bool,
    /// Whether all its settings are known. Otherwise a script of the image can set others.
    pub is_whole: bool,
    /// The location for findings about settings that are missing.
    pub anchor: Range<usize>,
}

/// A setting's value with its source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    /// The value as text.
    pub text: String,
    /// Its location in the member's file; `None` if the environment sets it.
    pub span: Option<Range<usize>>,
}

/// Settings with environment variables, by path.
const ENVIRONMENT: &[(&str, &[&str])] = &[
    ("PATRONI_NAME", &["name"]),
    ("PATRONI_SCOPE", &["scope"]),
    ("PATRONI_NAMESPACE", &["namespace"]),
    ("PATRONI_LOG_LEVEL", &["log", "level"]),
    ("PATRONI_LOG_DIR", &["log", "dir"]),
    ("PATRONI_ZOOKEEPER_HOSTS", &["zookeeper", "hosts"]),
    ("PATRONI_CONSUL_HOST", &["consul", "host"]),
    ("PATRONI_CONSUL_URL", &["consul", "url"]),
    ("PATRONI_ETCD_HOST", &["etcd", "host"]),
    ("PATRONI_ETCD_HOSTS", &["etcd", "hosts"]),
    ("PATRONI_ETCD_URL", &["etcd", "url"]),
    ("PATRONI_ETCD_PROXY", &["etcd", "proxy"]),
    ("PATRONI_ETCD_USE_PROXIES", &["etcd", "use_proxies"]),
    ("PATRONI_ETCD_SRV", &["etcd", "srv"]),
    ("PATRONI_ETCD3_HOST", &["etcd3", "host"]),
    ("PATRONI_ETCD3_HOSTS", &["etcd3", "hosts"]),
    ("PATRONI_ETCD3_URL", &["etcd3", "url"]),
    ("PATRONI_ETCD3_PROXY", &["etcd3", "proxy"]),
    ("PATRONI_ETCD3_USE_PROXIES", &["etcd3", "use_proxies"]),
    ("PATRONI_ETCD3_SRV", &["etcd3", "srv"]),
    ("PATRONI_RESTAPI_LISTEN", &["restapi", "listen"]),
    ("PATRONI_RESTAPI_CONNECT_ADDRESS", &["restapi", "connect_address"]),
    ("PATRONI_RESTAPI_CERTFILE", &["restapi", "certfile"]),
    ("PATRONI_RESTAPI_USERNAME", &["restapi", "authentication", "username"]),
    ("PATRONI_RESTAPI_PASSWORD", &["restapi", "authentication", "password"]),
    ("PATRONI_POSTGRESQL_LISTEN", &["postgresql", "listen"]),
    ("PATRONI_POSTGRESQL_CONNECT_ADDRESS", &["postgresql", "connect_address"]),
    ("PATRONI_POSTGRESQL_DATA_DIR", &["postgresql", "data_dir"]),
    ("PATRONI_POSTGRESQL_BIN_DIR", &["postgresql", "bin_dir"]),
    ("PATRONI_POSTGRESQL_PGPASS", &["postgresql", "pgpass"]),
    ("PATRONI_SUPERUSER_USERNAME", &["postgresql", "authentication", "superuser", "username"]),
    ("PATRONI_SUPERUSER_PASSWORD", &["postgresql", "authentication", "superuser", "password"]),
    ("PATRONI_REPLICATION_USERNAME", &["postgresql", "authentication", "replication", "username"]),
    ("PATRONI_REPLICATION_PASSWORD", &["postgresql", "authentication", "replication", "password"]),
    ("PATRONI_REWIND_USERNAME", &["postgresql", "authentication", "rewind", "username"]),
    ("PATRONI_REWIND_PASSWORD", &["postgresql", "authentication", "rewind", "password"]),
];

/// The paths of the settings that have a variable.
pub fn paths() -> impl Iterator<Item = &'static [&'static str]> {
    ENVIRONMENT.iter().map(|(_, path)| *path)
}

/// The names of the variables that are read here.
pub fn variables() -> impl Iterator<Item = &'static str> {
    ENVIRONMENT.iter().map(|(name, _)| *name)
}

/// The environment variable of a setting.
pub fn variable(path: &[&str]) -> Option<&'static str> {
    ENVIRONMENT.iter().find(|(_, of)| *of == path).map(|(name, _)| *name)
}

impl Member {
    /// A node with the variables and the file of its running process; `None` if the file cannot be parsed.
    pub fn running(mut service: Service, file: Arc<File>) -> Option<Member> {
        let file = if file.text.trim().is_empty() { Arc::new(File::new(&file.name, "{}")) } else { file };
        let mut tree = yaml::parse(&file).ok()?;
        yaml::PlainScalars::of(&file.text).set_types(&mut tree);
        tree.remove_replaced();
        service.environment.retain(|_, value| !value.is_empty());
        // Nothing replaces a `$` in this file any more, but `setting` takes only the values of variables literally.
        for (name, path) in ENVIRONMENT {
            if let Some(text) = tree.find(path).and_then(Node::scalar).filter(|text| is_open(text)) {
                service.environment.entry((*name).to_owned()).or_insert(text);
            }
        }
        Some(Member {
            file,
            tree: Arc::new(tree),
            service: Some(service),
            has_file: true,
            is_whole: true,
            anchor: 0..0,
        })
    }

    /// Whether its start changes some of Patroni's variables.
    pub fn has_late_variables(&self) -> bool {
        self.service.as_ref().is_some_and(|service| !service.startup.variables.is_empty())
    }

    /// Gives these variables an unknown value, so that nothing takes the file's value for the one that Patroni gets.
    pub fn open_late_variables(&mut self) {
        let stores_before = self.stores().count();
        let Some(service) = &mut self.service else { return };
        for name in service.startup.variables.keys() {
            service.environment.insert(name.clone(), format!("${{{name}}}"));
        }

        // A script that names a second store probably chooses between them.
        let chooses_store = self.stores().count() > stores_before.max(1);
        if let Some(service) = self.service.as_mut().filter(|_| chooses_store) {
            let reason = service.startup.variables.values().next().cloned();
            service.startup.unknown = service.startup.unknown.take().or(reason);
            self.is_whole = false;
        }
    }

    /// A setting from the environment, or else from the file.
    pub fn setting(&self, path: &[&str]) -> Option<Setting> {
        let environment = self.service.as_ref().map(|service| &service.environment);
        let value = |name: &str| environment?.get(name).filter(|text| !text.is_empty()).cloned();
        if let Some(text) = variable(path).and_then(value) {
            return Some(Setting { text, span: None });
        }
        let node = self.tree.find(&self.in_file(path))?;
        let text = node.scalar()?;
        // Many images replace the variables in the file before they start Patroni.

        let text = if is_open(&text) && !text.contains('\\') { expand(&text, &value) } else { text };
        Some(Setting { text, span: Some(node.span.clone()) })
    }

    /// Whether Patroni takes the users from `postgresql.superuser` and `postgresql.replication`, their older places.
    pub fn has_older_users(&self) -> bool {
        const SECTION: [&str; 2] = ["postgresql", "authentication"];
        self.tree.find(&SECTION).is_none() && !self.environment().any(|(path, _)| path.starts_with(&SECTION))
    }

    /// The path under which the file has a setting.
    fn in_file<'a>(&self, path: &[&'a str]) -> Vec<&'a str> {
        let ["postgresql", "authentication", user @ ("superuser" | "replication"), key] = *path else {
            return path.to_vec();
        };
        let has = |section: &str| self.tree.find(&["postgresql", section]).is_some();
        if has(user) && self.has_older_users() {
            vec!["postgresql", user, key]
        } else if user == "superuser" && has("pg_rewind") && self.tree.find(&path[..3]).is_none() {
            vec!["postgresql", "pg_rewind", key]
        } else {
            path.to_vec()
        }
    }

    /// The settings from the environment.
    pub fn environment(&self) -> impl Iterator<Item = (&'static [&'static str], &String)> {
        let environment = self.service.as_ref().map(|service| &service.environment);
        let value = move |name: &str| environment?.get(name).filter(|text| !text.is_empty());
        ENVIRONMENT.iter().filter_map(move |(name, path)| Some((*path, value(name)?)))
    }

    /// A setting's value as text. A number is returned as it is written, because `0189` is text for Patroni.
    pub fn written(&self, path: &[&str]) -> Option<String> {
        let setting = self.setting(path)?;
        match (&setting.span, self.tree.find(path).map(|node| &node.data)) {
            (Some(span), Some(Data::Number(_))) => self.file.text.get(span.clone()).map(str::to_owned),
            _ => Some(setting.text),
        }
    }

    /// A setting's value.
    pub fn text(&self, path: &[&str]) -> Option<String> {
        self.setting(path).map(|setting| setting.text)
    }

    /// What Patroni gets for a setting with a single value.
    pub fn value(&self, path: &[&str]) -> Value {
        let setting = self.setting(path);
        let is_from_environment = setting.as_ref().is_some_and(|setting| setting.span.is_none());
        if let Some(reason) = self.unknown() {
            return Value::Unknown(reason.clone());
        }
        if let Some(reason) = variable(path).and_then(|name| self.service.as_ref()?.startup.variables.get(name)) {
            return Value::Unknown(reason.clone());
        }
        if let Some((service, name)) = self.service.as_ref().zip(variable(path)).filter(|_| !is_from_environment) {
            if let Some(file) = service.unread_env_files.first() {
                return Value::Unknown(Unknown::File(file.clone()));
            }
            if service.from_shell.contains(name) {
                return Value::Unknown(Unknown::Variable);
            }
        }
        let is_template =
            !is_from_environment && self.tree.find(&self.in_file(path)).and_then(Node::text).is_some_and(is_open);
        match setting {
            Some(setting) if is_template || is_open(&setting.text) => Value::Unknown(Unknown::Variable),
            Some(setting) => Value::Known(setting.text),
            None if self.is_whole => Value::Missing,
            None => Value::Unknown(Unknown::Elsewhere),
        }
    }

    /// What can change any of its settings. Spilo's own start does not count, because its variables are translated.
    pub fn unknown(&self) -> Option<&Unknown> {
        self.service.as_ref().filter(|service| !crate::spilo::launches(service))?.startup.unknown.as_ref()
    }

    /// A setting's value, if it is known.
    pub fn known(&self, path: &[&str]) -> Option<String> {
        match self.value(path) {
            Value::Known(text) => Some(text),
            Value::Missing | Value::Unknown(_) => None,
        }
    }

    /// The port that a section listens on, if it is certain.
    pub fn known_port(&self, section: &str) -> Option<u16> {
        let default = if section == "restapi" { 8008 } else { 5432 };
        let is_default =
            self.service.as_ref().is_some_and(crate::spilo::launches) && self.text(&[section, "listen"]).is_none();
        (is_default || self.known(&[section, "listen"]).is_some()).then(|| self.listen(section, default).1)
    }

    /// Whether a setting is certainly missing.
    pub fn lacks(&self, path: &[&str]) -> bool {
        self.value(path) == Value::Missing
    }

    /// The location for findings about a setting: its value, or the closest existing parent key, or the anchor.
    pub fn place(&self, path: &[&str]) -> Range<usize> {
        let path = self.in_file(path);
        for length in (1..=path.len()).rev() {
            let (last, above) = path[..length].split_last().unwrap_or((&"", &[]));
            let Some(entry) = self.tree.find(above).and_then(|node| node.entry(last)) else { continue };
            let value = &entry.value;
            let is_value = length == path.len() && value.scalar().is_some();
            return if is_value { value.span.clone() } else { entry.key_span.clone() };
        }
        self.anchor.clone()
    }

    /// Its member name in the cluster.
    pub fn name(&self) -> Option<String> {
        self.text(self.name_path())
    }

    /// Where its name is set. Patroni also reads the older `postgresql.name`, unless there is a `name`.
    pub fn name_path(&self) -> &'static [&'static str] {
        const OLDER: &[&str] = &["postgresql", "name"];
        if self.text(&["name"]).is_none() && self.text(OLDER).is_some() { OLDER } else { &["name"] }
    }

    /// What contains a setting, for messages: the file, or the service whose environment sets it.
    pub fn source(&self, path: &[&str]) -> String {
        let is_set = self.setting(path).is_some_and(|setting| setting.span.is_none());
        match &self.service {
            Some(service) if is_set || !self.has_file => format!("`{}`", service.name),
            _ => self.file.name.clone(),
        }
    }

    /// The port that PostgreSQL listens on.
    pub fn sql_port(&self) -> u16 {
        self.listen("postgresql", 5432).1
    }

    /// The port that the REST API listens on.
    pub fn rest_port(&self) -> u16 {
        self.listen("restapi", 8008).1
    }

    /// The host and port on which a section listens.
    pub fn listen(&self, section: &str, port: u16) -> (String, u16) {
        let text = self.text(&[section, "listen"]).unwrap_or_default();
        let (host, given) = split(&text);
        (host, given.unwrap_or(port))
    }

    /// The host and port that a section announces to others.
    pub fn connect(&self, section: &str) -> Option<(String, Option<u16>)> {
        Some(split(&self.text(&[section, "connect_address"])?))
    }

    /// The value of a boolean setting.
    pub fn flag(&self, path: &[&str]) -> Option<bool> {
        match self.text(path)?.to_lowercase().as_str() {
            "true" | "on" | "yes" | "1" => Some(true),
            "false" | "off" | "no" | "0" => Some(false),
            _ => None,
        }
    }
}

/// Splits `HOST:PORT`.
pub fn split(text: &str) -> (String, Option<u16>) {
    match text.rsplit_once(':') {
        Some((host, port)) if !port.is_empty() && port.chars().all(|c| c.is_ascii_digit()) => {
            (host.to_owned(), port.parse().ok())
        }
        _ => (text.to_owned(), None),
    }
}

/// Whether a text is a configuration file of Patroni, possibly with mistakes: it contains at least two of Patroni's
/// sections at the top level.
pub fn is_one(text: &str) -> bool {
    let sections = ["restapi", "bootstrap", "postgresql", "zookeeper", "etcd3", "etcd", "scope"];
    let sections: Vec<_> = sections.into_iter().filter(|key| text.contains(key)).collect();
    if sections.len() < 2 {
        return false;
    }
    // YAML can be indented as a whole.
    let contents = text.lines().filter(|line| !line.trim().is_empty() && !line.trim_start().starts_with(['#', '-']));
    let margin = " ".repeat(contents.map(|line| line.len() - line.trim_start().len()).min().unwrap_or(0));
    let at_margin = |key: &str| {
        let start = format!("{margin}{key}:");
        text.lines().any(|line| line.starts_with(&start))
    };
    sections.iter().filter(|key| at_margin(key)).count() >= 2
}
