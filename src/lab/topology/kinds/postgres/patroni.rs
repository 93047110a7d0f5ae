//! The complete Patroni configuration of a PostgreSQL node: the lab's fragment, and the settings that depend on the
//! backend. Keys have the same order as in Patroni's documentation.

use std::path::Path;

use serde_json::{Map, Value, json};

use super::{AgentKind, Credentials};
use crate::patroni_keys::{ADDRESSES, is_host, node_and_port};
use crate::settings::at;

const SOCKETS: [&str; 3] = ["postgresql", "parameters", "unix_socket_directories"];

/// The addresses and paths of a node that its configuration contains.
pub struct NodePaths {
    /// The host or address to listen on.
    pub listen: String,
    /// The host or address that other nodes connect to.
    pub connect: String,
    /// PostgreSQL's port.
    pub sql_port: u16,
    /// The REST API's port.
    pub rest_port: u16,
    /// The section that names the DCS, and its servers, `host:port`.
    pub dcs: (&'static str, Vec<String>),
    /// PostgreSQL's data directory.
    pub data_dir: String,
    /// The folder of PostgreSQL's programs; `None` if they are in the PATH.
    pub bin_dir: Option<String>,
    /// The password file that the agent writes.
    pub pgpass: String,
}

/// Builds the configuration of the member `name`.
pub fn document(fragment: &Map<String, Value>, name: &str, place: &NodePaths) -> Map<String, Value> {
    let mut rest = fragment.clone();
    let mut out = Map::new();
    let mut section = |key: &str, own: Value| -> (String, Value) {
        let mut section = own;
        if let (Value::Object(section), Some(Value::Object(more))) = (&mut section, rest.shift_remove(key)) {
            section.extend(more);
        }
        (key.to_owned(), section)
    };
    let restapi = json!({
        "listen": format!("{}:{}", place.listen, place.rest_port),
        "connect_address": format!("{}:{}", place.connect, place.rest_port),
    });
    let mut postgresql = json!({
        "listen": format!("{}:{}", place.listen, place.sql_port),
        "connect_address": format!("{}:{}", place.connect, place.sql_port),
        "data_dir": place.data_dir,
    });
    if let Some(bin_dir) = &place.bin_dir {
        postgresql["bin_dir"] = json!(bin_dir);
    }
    postgresql["pgpass"] = json!(place.pgpass);
    let sections = [
        section("restapi", restapi),
        section(place.dcs.0, json!({"hosts": place.dcs.1})),
        section("bootstrap", json!({})),
        section("postgresql", postgresql),
        section("tags", json!({})),
    ];
    for key in ["scope", "namespace"] {
        out.extend(rest.shift_remove(key).map(|value| (key.to_owned(), value)));
    }
    out.insert("name".to_owned(), json!(name));
    out.extend(sections.into_iter().filter(|(_, section)| section.as_object().is_some_and(|map| !map.is_empty())));
    out.extend(rest);
    out
}

/// Replaces the nodes in addresses that the lab sets itself. `host` returns the address of a node.
pub fn with_addresses(mut fragment: Map<String, Value>, host: impl Fn(&str) -> String) -> Map<String, Value> {
    for (path, port) in ADDRESSES {
        let address = |value: &mut Value| {
            if let Some((node, port)) = value.as_str().and_then(|text| node_and_port(text, port)) {
                *value = json!(format!("{}:{port}", host(node)));
            }
        };
        let (section, key) = path.split_once('.').unwrap_or((path, ""));
        match fragment.get_mut(section).and_then(|section| section.get_mut(key)) {
            Some(Value::Array(hosts)) => hosts.iter_mut().for_each(address),
            Some(value) => address(value),
            None => {}
        }
    }
    // The nodes of another cluster, from which a standby cluster replicates.
    let standby =
        fragment.get_mut("bootstrap").and_then(|bootstrap| bootstrap.get_mut("dcs")?.get_mut("standby_cluster"));
    if let Some(hosts) = standby.and_then(|section| section.get_mut("host"))
        && let Some(names) = hosts.as_str()
    {
        let address = |name: &str| if is_host(name) { host(name) } else { name.to_owned() };
        *hosts = json!(names.split(',').map(|name| address(name.trim())).collect::<Vec<_>>().join(","));
    }
    fragment
}

/// Adapts the fragment for nodes that share a file system. In a container, `/tmp` belongs to one node; here, commands
/// that write below `/tmp` use `tmp` next to the data directory instead. (PostgreSQL runs these commands in its data
/// directory.)
pub fn private_tmp(fragment: &Map<String, Value>) -> Map<String, Value> {
    fn walk(key: &str, value: &Value) -> Value {
        match value {
            Value::String(text) if key.ends_with("_command") => Value::String(text.replace("/tmp/", "../tmp/")),
            Value::Object(map) => map.iter().map(|(key, value)| (key.clone(), walk(key, value))).collect(),
            other => other.clone(),
        }
    }
    fragment.iter().map(|(key, value)| (key.clone(), walk(key, value))).collect()
}

/// Adapts the fragment for nodes that connect to each other over the loopback interface. By default, initdb's
/// pg_hba.conf trusts all connections from 127.0.0.1, so a wrong password would never be detected. Between real
/// machines these lines do not apply. So require a password here too, unless the lab sets initdb's options.
pub fn passwords_on_loopback(mut fragment: Map<String, Value>) -> Map<String, Value> {
    let has_password = at(&fragment, &["postgresql", "authentication", "superuser", "password"]).is_some();
    // With `md5`, initdb would also store the passwords in a form that SCRAM cannot use.
    let method = if uses_scram(&Value::Object(fragment.clone())) { "scram-sha-256" } else { "md5" };
    if let Some(Value::Object(bootstrap)) = fragment.get_mut("bootstrap").filter(|_| has_password) {
        bootstrap.entry("initdb").or_insert_with(|| json!([{"auth-host": method}]));
    }
    fragment
}

/// Whether a line of `pg_hba` or `password_encryption` names SCRAM.
fn uses_scram(settings: &Value) -> bool {
    match settings {
        Value::String(text) => text.split_whitespace().any(|word| word == "scram-sha-256"),
        Value::Array(items) => items.iter().any(uses_scram),
        Value::Object(keys) => keys.values().any(uses_scram),
        _ => false,
    }
}

/// Adapts the fragment for nodes that share a file system: PostgreSQL's socket goes into the node's own folder, the parent
/// of its data directory. By default, all nodes would use the same folder, and only the first one could start. The path
/// is relative, because the address of a socket can only have 107 bytes.
///
/// labrun-agent also works with the socket in the data directory (`.`). With Patroni this fails: pg_basebackup copies the
/// socket's lock file, and the process in it exists here, so PostgreSQL refuses to start.
pub fn own_sockets(fragment: Map<String, Value>, agent: AgentKind) -> Map<String, Value> {
    if agent == AgentKind::Labrun && at(&fragment, &SOCKETS).and_then(Value::as_str) == Some(".") {
        return fragment;
    }
    with_sockets(fragment, "..")
}

/// The same with an absolute path, which `pg_upgrade --check` needs. If that of the node's folder is not suitable, the socket
/// is in the data directory, and clients must run there.
pub fn absolute_sockets(fragment: Map<String, Value>, dir: &Path) -> Map<String, Value> {
    const LONGEST: usize = 107 - "/.s.PGSQL.5432".len();
    let suitable = dir.to_str().filter(|dir| dir.len() <= LONGEST && !dir.contains(','));
    with_sockets(fragment, suitable.unwrap_or("/proc/self/cwd"))
}

fn with_sockets(mut fragment: Map<String, Value>, dir: &str) -> Map<String, Value> {
    let [section, parameters, directories] = SOCKETS;
    let section = fragment.entry(section).or_insert_with(|| json!({}));
    if let Some(section) = section.as_object_mut()
        && let Some(parameters) = section.entry(parameters).or_insert_with(|| json!({})).as_object_mut()
    {
        parameters.insert(directories.to_owned(), json!(dir));
    }
    fragment
}

/// Users and passwords, with Patroni's defaults for missing settings.
pub fn credentials(fragment: &Map<String, Value>) -> Credentials {
    let read = |user: &str, key: &str, default: &str| {
        let value = at(fragment, &["postgresql", "authentication", user, key]).and_then(Value::as_str);
        value.unwrap_or(default).to_owned()
    };
    let rest = |key: &str| Some(at(fragment, &["restapi", "authentication", key])?.as_str()?.to_owned());
    Credentials {
        superuser: read("superuser", "username", "postgres"),
        superuser_password: read("superuser", "password", ""),
        replication: read("replication", "username", "replicator"),
        replication_password: read("replication", "password", ""),
        rest: rest("username").zip(rest("password")),
        database: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_absolute_socket_path_is_never_too_long() {
        let socket = |dir: &str| at(&absolute_sockets(Map::new(), Path::new(dir)), &SOCKETS).cloned().unwrap();
        assert_eq!(["/srv/a", "/a,b", &"/long".repeat(19)].map(socket), ["/srv/a", "/proc/self/cwd", "/proc/self/cwd"]);
    }

    #[test]
    fn passwords_are_stored_for_the_method_that_the_lab_names() {
        for method in ["md5", "scram-sha-256"] {
            let fragment = json!({
                "bootstrap": {"pg_hba": [format!("host all all all {method}")]},
                "postgresql": {"authentication": {"superuser": {"password": "x"}}},
            });
            let fragment = passwords_on_loopback(serde_json::from_value(fragment).unwrap());
            assert_eq!(fragment["bootstrap"]["initdb"], json!([{"auth-host": method}]));
        }
    }

    #[test]
    fn every_node_has_its_own_socket() {
        let directories = |text: &str, agent| {
            let fragment = own_sockets(serde_json::from_str(text).unwrap(), agent);
            at(&fragment, &["postgresql", "parameters", "unix_socket_directories"]).cloned().unwrap_or_default()
        };
        let set =
            |value: &str| format!(r#"{{"postgresql": {{"parameters": {{"unix_socket_directories": "{value}"}}}}}}"#);
        for agent in [AgentKind::Labrun, AgentKind::Patroni] {
            for text in ["{}", r#"{"postgresql": {"parameters": {"work_mem": "8MB"}}}"#, &set("/var/run/postgresql")] {
                assert_eq!(directories(text, agent), "..", "{text}");
            }
        }
        assert_eq!([AgentKind::Labrun, AgentKind::Patroni].map(|agent| directories(&set("."), agent)), [".", ".."]);
    }
}
