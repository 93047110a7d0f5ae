//! A PostgreSQL node with `agent: none`. The script `postgres.sh` is its first process, on both backends.

use serde_json::{Value, json};

use super::{Credentials, PostgresDefaults, PostgresNode, PostgresUser, SQL_PORT, container, volume_of};
use crate::kinds::launch::words;
use crate::kinds::{ConfigFile, Container, LocalFolders, LocalNode, Process, Requirement, Site, TemplateError};
use crate::settings::merge;

/// The script, which has a template of the same name.
pub const SCRIPT: &str = "postgres.sh";
/// The node's own settings. The script includes them in `postgresql.conf`.
const SETTINGS: &str = "node.conf";
const RULES: &str = "pg_hba.conf";
const USUAL_RULES: [&str; 2] = ["host all all all scram-sha-256", "host replication all all scram-sha-256"];

impl PostgresDefaults {
    /// The lines of `pg_hba.conf` on nodes without an agent.
    pub fn access_rules(&self) -> Vec<&str> {
        self.pg_hba.as_ref().map_or_else(|| USUAL_RULES.to_vec(), |own| own.iter().map(String::as_str).collect())
    }
}

/// The users, with the defaults for missing ones.
pub fn credentials(defaults: &PostgresDefaults) -> Credentials {
    let login = |written: &Option<PostgresUser>, usual: &str| {
        written.clone().map_or_else(|| (usual.to_owned(), usual.to_owned()), |login| (login.username, login.password))
    };
    let (superuser, superuser_password) = login(&defaults.superuser, "postgres");
    let (replication, replication_password) = login(&defaults.replication, "replicator");
    Credentials { superuser, superuser_password, replication, replication_password, rest: None, database: None }
}

/// The command that succeeds when the node has booted.
pub fn ready() -> Vec<String> {
    words(&format!("sh {SCRIPT} ready"))
}

pub(super) fn local(
    site: &Site<'_>,
    name: &str,
    node: &PostgresNode,
    folders: LocalFolders<'_>,
) -> Result<LocalNode, TemplateError> {
    let (address, home) = (site.address(name), folders.nodes.join(name).display().to_string());
    let process = Process {
        command: command("/bin/sh", node, |host| site.host(host)).into_iter().map(Into::into).collect(),
        requires: vec![Requirement::Postgres],
        environment: environment(site, &address, &home).collect(),
        ..Process::default()
    };
    let own = ConfigFile::plain(SETTINGS, settings(site, name, node, &address));
    Ok((process, std::iter::once(own).chain(shared_files(site)?).collect()))
}

/// The official image, unchanged.
pub(super) fn in_container(site: &Site<'_>, name: &str, node: &PostgresNode) -> Result<Container, TemplateError> {
    let (image, home) = (node.base_image(site.topology()), container::POSTGRES_HOME);
    let own =
        (ConfigFile::plain(settings_in_project(name), settings(site, name, node, "*")), format!("{home}/{SETTINGS}"));
    let shared = shared_files(site)?.map(|file| (file.clone(), format!("{home}/{}", file.path)));
    Ok(Container {
        image: image.to_owned(),
        user: Some("postgres".to_owned()),
        working_dir: Some(home.to_owned()),
        environment: environment(site, "localhost", home).map(|(name, value)| (name, json!(value))).collect(),
        volumes: vec![(volume_of(name), container::data_volume(image))],
        mounts: std::iter::once(own).chain(shared).collect(),
        command: command("sh", node, str::to_owned),
        health: [words("CMD"), ready()].concat(),
        ..Container::default()
    })
}

/// The paths of the node's files in the compose project.
pub(super) fn project_files(name: &str) -> Vec<String> {
    vec![settings_in_project(name), SCRIPT.to_owned(), RULES.to_owned()]
}

fn settings_in_project(name: &str) -> String {
    format!("postgresql-{name}.conf")
}

/// `host` returns the host of a node.
fn command(shell: &str, node: &PostgresNode, host: impl Fn(&str) -> String) -> Vec<String> {
    let origin = match &node.standby_of {
        Some(upstream) => vec!["standby".to_owned(), host(upstream)],
        None => words(if node.empty { "empty" } else { "primary" }),
    };
    [vec![shell.to_owned(), SCRIPT.to_owned()], origin].concat()
}

/// For the script and for `exec` steps. `PGPASSWORD` could hold only one of the two passwords, so the script writes a file.
fn environment(site: &Site<'_>, host: &str, home: &str) -> impl Iterator<Item = (String, String)> {
    let users = credentials(&site.defaults().postgres);
    let variables = [
        ("PGDATA", format!("{home}/data")),
        ("PGPASSFILE", format!("{home}/pgpass")),
        ("PGHOST", host.to_owned()),
        ("PGUSER", users.superuser.clone()),
        ("PGDATABASE", "postgres".to_owned()),
        ("POSTGRES_USER", users.superuser),
        ("POSTGRES_PASSWORD", users.superuser_password),
        ("REPLICATION_USER", users.replication),
        ("REPLICATION_PASSWORD", users.replication_password),
    ];
    variables.into_iter().map(|(name, value)| (name.to_owned(), value))
}

/// The files that are the same on all nodes.
fn shared_files(site: &Site<'_>) -> Result<[ConfigFile; 2], TemplateError> {
    let rules = site.defaults().postgres.access_rules().join("\n");
    Ok([ConfigFile::plain(SCRIPT, site.render(SCRIPT, &json!({}))?), ConfigFile::plain(RULES, rules + "\n")])
}

/// The content of `node.conf`. There is no Unix socket, because local nodes would all use the same folder for it.
fn settings(site: &Site<'_>, name: &str, node: &PostgresNode, listen: &str) -> String {
    let mut parameters = site.defaults().postgres.parameters.clone();
    merge(&mut parameters, &node.parameters);
    let own = [
        ("listen_addresses", json!(listen)),
        ("port", json!(SQL_PORT)),
        ("unix_socket_directories", json!("")),
        ("cluster_name", json!(node.member(name))),
    ];
    let all =
        own.iter().map(|(name, value)| (*name, value)).chain(parameters.iter().map(|(name, value)| (&**name, value)));
    all.filter(|(_, value)| !value.is_null()).map(|(name, value)| format!("{name} = {}\n", literal(value))).collect()
}

/// A value in `postgresql.conf`.
fn literal(value: &Value) -> String {
    match value {
        Value::Bool(is_on) => if *is_on { "on" } else { "off" }.to_owned(),
        Value::String(text) => format!("'{}'", text.replace('\\', "\\\\").replace('\'', "''")),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_cannot_end_its_quotes() {
        let values = [json!(true), json!(5), json!(r"a\' b")].map(|value| literal(&value));
        assert_eq!(values, ["on", "5", r"'a\\'' b'"]);
    }
}
