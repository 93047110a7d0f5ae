//! `--generate-config`: creates the configuration for a PostgreSQL that is already running, from its settings. What
//! PostgreSQL does not reveal, such as the replication password, has to be filled in.
//!
//! Settings for the whole cluster go to `bootstrap.dcs`, which becomes the dynamic configuration of a new cluster.
//! Commands and file paths stay in the node's file, so that users who can change the dynamic configuration cannot run
//! programs with them.

use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};

use super::connect::CONNECT_OPTIONS;
use super::local::Credentials;
use super::parameters::CMDLINE_OPTIONS;
use super::sample::{PLACEHOLDER, apply_environment, template, this_machine};

/// The settings of a running PostgreSQL.
#[derive(Debug, Clone, Default)]
pub struct Running {
    /// Parameters that are not at their default, and those of [`required`].
    pub parameters: Vec<(String, String)>,
    /// The lines of pg_hba.conf, pg_ident.conf and pg_hosts.conf, if they are in the data directory.
    pub hba: Vec<String>,
    pub ident: Vec<String>,
    pub hosts: Vec<String>,
    /// The folder with PostgreSQL's programs.
    pub bin_dir: PathBuf,
    /// The user and port that were used to connect.
    pub superuser: Credentials,
    pub port: u16,
}

/// Parameters that are always read.
pub fn required() -> impl Iterator<Item = &'static str> {
    ["hba_file", "ident_file", "hosts_file", "config_file", "data_directory", VERSION]
        .into_iter()
        .chain(CMDLINE_OPTIONS.iter().copied())
}

const VERSION: &str = "server_version_num";
/// Connection options, and the first version of PostgreSQL whose programs accept them.
const NEWER_OPTIONS: [(&str, u32); 2] = [("sslcrldir", 140_000), ("sslnegotiation", 170_000)];

/// Parameters that stay in the node's file.
const LOCAL: [&str; 9] = [
    "archive_command",
    "restore_command",
    "archive_cleanup_command",
    "recovery_end_command",
    "ssl_passphrase_command",
    "hba_file",
    "ident_file",
    "hosts_file",
    "config_file",
];
/// Settings of a standby, which the agent manages itself.
const MANAGED: [&str; 4] =
    ["primary_conninfo", "primary_slot_name", "promote_trigger_file", "recovery_target_timeline"];

/// Returns the YAML text. Values from the environment take precedence.
pub fn generate(running: &Running, environment: impl IntoIterator<Item = (String, String)>) -> String {
    let environment: Vec<_> = environment.into_iter().collect();
    let (host, address) = this_machine();
    let mut value = template(&host, &address);
    apply_running(&mut value, running, &address);
    apply_environment(&mut value, &environment);
    // The environment may be meant for a newer client.
    let version = running.parameters.iter().find(|(name, _)| name == VERSION).and_then(|(_, text)| text.parse().ok());
    for (option, _) in NEWER_OPTIONS.iter().filter(|(_, first)| version.is_some_and(|version: u32| version < *first)) {
        let users = value["postgresql"]["authentication"].as_object_mut();
        users.into_iter().flat_map(Map::values_mut).for_each(|user| remove(user, option));
    }
    serde_saphyr::to_string(&value).unwrap_or_default()
}

fn apply_running(value: &mut Value, running: &Running, address: &str) {
    let parameter =
        |name: &str| running.parameters.iter().find(|(known, _)| known == name).map(|(_, text)| text.as_str());
    if let Some(name) = parameter("cluster_name").filter(|name| !name.is_empty()) {
        value["scope"] = name.into();
    }
    let bootstrap = &mut value["bootstrap"];
    // The cluster is already initialised, and its owner decides whether to use pg_rewind.
    remove(bootstrap, "initdb");
    remove(&mut bootstrap["dcs"]["postgresql"], "use_pg_rewind");
    let own = ["data_directory", "cluster_name", "port", "listen_addresses", VERSION];
    let rest = running.parameters.iter().filter(|(name, _)| !own.contains(&&**name) && !MANAGED.contains(&&**name));
    let (local, shared): (Vec<_>, Vec<_>) = rest.partition(|(name, _)| LOCAL.contains(&&**name));
    for (name, text) in shared {
        bootstrap["dcs"]["postgresql"]["parameters"][name] = text.as_str().into();
    }

    let section = &mut value["postgresql"];
    section["data_dir"] = parameter("data_directory").unwrap_or(PLACEHOLDER).into();
    section["bin_dir"] = running.bin_dir.display().to_string().into();
    let listen = (parameter("listen_addresses").unwrap_or("*"), parameter("port").unwrap_or("5432"));
    section["listen"] = format!("{}:{}", listen.0, listen.1).into();
    section["connect_address"] = format!("{address}:{}", running.port).into();
    let open = json!({"username": PLACEHOLDER, "password": PLACEHOLDER});
    section["authentication"] = json!({"superuser": superuser(&running.superuser), "replication": open});
    section["parameters"] =
        local.into_iter().map(|(name, text)| (name.clone(), text.as_str().into())).collect::<Map<_, _>>().into();
    remove(section, "pg_hba");
    for (name, lines) in [("pg_hba", &running.hba), ("pg_ident", &running.ident), ("pg_hosts", &running.hosts)] {
        if !lines.is_empty() {
            section[name] = json!(lines);
        }
    }
}

fn remove(value: &mut Value, key: &str) {
    if let Value::Object(map) = value {
        map.shift_remove(key);
    }
}

fn superuser(user: &Credentials) -> Value {
    let mut section = json!({"username": user.username, "password": user.password.as_deref().unwrap_or(PLACEHOLDER)});
    for option in CONNECT_OPTIONS {
        if let Some(text) = user.options.get(option) {
            section[option] = text.into();
        }
    }
    section
}

/// The lines without comments of a file in the data directory. Returns none for a file elsewhere, because the agent
/// does not write those.
pub fn lines_of(file: Option<&str>, data_dir: &Path, name: &str) -> std::io::Result<Vec<String>> {
    let path = data_dir.join(name);
    if file.map(Path::new) != Some(&path) {
        return Ok(Vec::new());
    }
    let text = std::fs::read_to_string(path)?;
    Ok(text
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(str::to_owned)
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn running() -> Running {
        let set = |name: &str, text: &str| (name.to_owned(), text.to_owned());
        Running {
            parameters: vec![
                set("data_directory", "/data"),
                set("port", "5433"),
                set("listen_addresses", "10.0.0.1"),
                set("cluster_name", "mine"),
                set("max_connections", "77"),
                set("work_mem", "8MB"),
                set("archive_command", "cp %p /a/%f"),
                set("hba_file", "/data/pg_hba.conf"),
                set("primary_conninfo", "host=h password=secret"),
            ],
            hba: vec!["local all all peer".into()],
            bin_dir: "/pg/bin".into(),
            superuser: Credentials {
                username: "admin".into(),
                password: Some("pass".into()),
                ..Credentials::default()
            },
            port: 6000,
            ..Running::default()
        }
    }

    #[test]
    fn the_generated_configuration_can_be_loaded() {
        let set = |name: &str, text: &str| (format!("PATRONI_{name}"), text.to_owned());
        let environment =
            [set("ZOOKEEPER_HOSTS", "zoo:2181"), set("NAME", "pg1"), set("RESTAPI_LISTEN", "10.0.0.1:8008")];
        let environment = environment.into_iter().chain([set("RESTAPI_CONNECT_ADDRESS", "10.0.0.1:8008")]);
        let text = generate(&running(), environment.chain([set("POSTGRESQL_CONNECT_ADDRESS", "10.0.0.1:6000")]));
        let (config, _) = super::super::read("generated", &text, []).unwrap();
        assert_eq!((config.scope.as_str(), config.data_dir.to_str()), ("mine", Some("/data")));
        assert_eq!((config.listen.host.as_str(), config.listen.port), ("10.0.0.1", 5433));
        let shared = &config.bootstrap.dcs["postgresql"]["parameters"];
        assert_eq!((&shared["max_connections"], &shared["work_mem"]), (&json!("77"), &json!("8MB")));
        assert!(shared.get("archive_command").is_none() && shared.get("port").is_none());
        assert_eq!(config.postgresql["parameters"]["archive_command"], "cp %p /a/%f");
        assert_eq!(config.postgresql["pg_hba"], json!(["local all all peer"]));
        let superuser = &config.authentication.superuser;
        assert_eq!((superuser.username.as_str(), superuser.password.as_deref()), ("admin", Some("pass")));
        assert_eq!(config.authentication.replication.password.as_deref(), Some(PLACEHOLDER));
        assert!(!text.contains("secret") && !text.contains("initdb"), "{text}");
    }

    #[test]
    fn only_files_in_the_data_directory_are_included() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("pg_hba.conf");
        std::fs::write(&path, "# head\n\n local all all peer \n#x\n").unwrap();
        let lines = |file: &str| lines_of(Some(file), dir.path(), "pg_hba.conf").unwrap();
        assert_eq!(lines(path.to_str().unwrap()), ["local all all peer"]);
        assert!(lines("/etc/pg_hba.conf").is_empty());
    }

    #[test]
    fn connection_options_of_later_versions_are_left_out() {
        let mut running = running();
        running.parameters.push((VERSION.into(), "150004".into()));
        running.superuser.options = super::super::ConnectOptions::of(|_| Some("given".into()));
        let text = generate(&running, []);
        assert!(text.contains("sslcrldir") && !text.contains("sslnegotiation") && !text.contains(VERSION), "{text}");
    }
}
