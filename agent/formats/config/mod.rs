//! Loads Patroni's configuration into a [`Config`]: the node's YAML files, overridden by `PATRONI_*` environment
//! variables. Together with the dynamic configuration from the DCS this yields the effective [`Settings`].

mod address;
pub mod assignment;
mod check;
mod cluster;
mod cluster_settings;
mod connect;
mod cross_site;
mod dcs;
pub mod dynamic;
mod env;
mod error;
mod etcd;
pub mod generate;
pub mod keys;
mod local;
mod log;
mod misread;
mod no_effect;
mod older;
mod options;
mod parameters;
mod placeholder;
mod pooler_pause_timeout;
mod protection;
mod reader;
mod restapi;
mod sample;
mod scripts;
mod section;
mod settings;
mod slots;
mod standby;
mod standby_names;
mod takeover_after;
mod timing;
mod units;
mod watchdog;
mod yaml;
mod zookeeper;

pub use address::Address;
pub use cluster::{ClusterAccess, OperatorAccess, StoreAddress};
pub use cluster_settings::{ClusterSettings, SyncMode};
pub use connect::{CONNECT_OPTIONS, ConnectOptions};
pub use cross_site::CrossSite;
pub use dcs::{Dcs, ETCD_V2};
pub use env::{environment, is_in_environment, is_patroni_variable};
pub use error::{Error, Invalid, Warning};
pub use etcd::{Domain, Endpoint, Etcd, ServerCheck};
pub use local::{Authentication, Bootstrap, Config, Credentials, NOBODY, standby_name_fault};
pub use log::{Json, Level, Log};
pub use options::ListOption;
pub use parameters::{CMDLINE_OPTIONS, Parameters};
pub use reader::Secret;
pub use restapi::{Identity, PeerAccess, RestApi, ServerTls, VerifyClient};
pub use sample::sample;
pub use scripts::{CustomBootstrap, Hooks, ReplicaMethod, ReplicaScript, RestoredRecovery, words};
pub use section::written_parameters;
pub use settings::Settings;
pub use settings::{bytes, flag, seconds};
pub use slots::{ClusterType, PermanentSlot, SlotKind, SlotMatcher, drops_idle_slot};
pub use standby::StandbyCluster;
pub use standby_names::StandbyNames;
pub use units::Shape;
pub use watchdog::{WatchdogConfig, WatchdogDriver, WatchdogMode};
pub use yaml::value;
pub use zookeeper::{Acl, ZooKeeper, ZooKeeperTls};

use std::path::{Path, PathBuf};

use serde_json::{Map, Value};

use reader::{Reader, Source};

/// Loads the file at `path`, or all `*.yml` and `*.yaml` files of a folder in alphabetical order, applies the
/// environment variables and validates the result. Without a file, the configuration comes from `PATRONI_CONFIGURATION`
/// or from the other variables alone. Warnings do not stop the agent.
pub fn load(
    path: &Path,
    environment: impl IntoIterator<Item = (String, String)>,
) -> Result<(Config, Vec<Warning>), Error> {
    texts(path, environment)?.checked_config()
}

/// Like [`load`], for an agent that is running. It must not lose all its parameters because of a slip in the file.
pub fn reload(
    path: &Path,
    environment: impl IntoIterator<Item = (String, String)>,
) -> Result<(Config, Vec<Warning>), Error> {
    let merged = texts(path, environment)?;
    merged.reader().map(&["postgresql", "parameters"])?;
    merged.checked_config()
}

/// Reads only how to reach a cluster: its DCS and the REST API of its nodes. The other settings of a node may be missing.
pub fn cluster(
    path: &Path,
    environment: impl IntoIterator<Item = (String, String)>,
) -> Result<(ClusterAccess, Vec<Warning>), Error> {
    let merged = texts(path, environment)?;
    let mut warnings = merged.warnings.clone();
    Ok((cluster::from_value(&merged.reader(), &mut warnings)?, warnings))
}

/// Like [`cluster()`], from a file or only from the variables.
pub fn operator(
    file: Option<&Path>,
    environment: Vec<(String, String)>,
    store: Option<StoreAddress>,
) -> Result<OperatorAccess, Error> {
    let has_whole = environment.iter().any(|(name, _)| name == env::WHOLE_CONFIGURATION);
    let mut found = match file {
        None if !has_whole => merged(&[], &environment)?,
        file => texts(file.unwrap_or(Path::new("")), environment)?,
    };
    if let (Some(StoreAddress { section, host, namespace }), Value::Object(all)) = (store, &mut found.value) {
        all.retain(|key, _| key != "zookeeper" && !keys::OTHER_STORES.contains(&key.as_str()));
        all.insert(section.into(), serde_json::json!({"hosts": [host]}));
        all.extend(namespace.map(|namespace| ("namespace".into(), namespace.into())));
    }
    cluster::of_operator(&found.reader())
}

/// Parses a mapping as Patroni does; `file` is its name in messages.
pub fn document(file: &str, text: &str) -> Result<Value, Error> {
    Ok(yaml::parse(file, text)?.value())
}

/// Like [`load`], and also returns all errors that were found by checking this machine. With `ignore_listen_port`,
/// ports that are in use are accepted.
pub fn validate(
    path: &Path,
    environment: impl IntoIterator<Item = (String, String)>,
    ignore_listen_port: bool,
) -> Result<(Vec<Error>, Vec<Warning>), Error> {
    let merged = texts(path, environment)?;
    let (config, mut warnings) = merged.config()?;
    let placeholders = placeholder::find(&merged.reader(), &config);
    warnings.extend(placeholders.in_use);
    let mut errors = check::check(&merged.reader(), &config, ignore_listen_port);
    errors.extend(placeholders.refused);
    Ok((errors, warnings))
}

/// The values of the files and the environment, including passwords.
pub fn values(path: &Path, environment: impl IntoIterator<Item = (String, String)>) -> Result<Value, Error> {
    Ok(texts(path, environment)?.value)
}

/// The [`values`] as YAML.
pub fn print(path: &Path, environment: impl IntoIterator<Item = (String, String)>) -> Result<String, Error> {
    let value = values(path, environment)?;
    let unwritable = |error: serde_saphyr::ser::Error| Error::Yaml { file: "output".into(), reason: error.to_string() };
    serde_saphyr::to_string(&value).map_err(unwritable)
}

fn texts(path: &Path, environment: impl IntoIterator<Item = (String, String)>) -> Result<Merged, Error> {
    let environment: Vec<_> = environment.into_iter().collect();
    let whole = environment.iter().find(|(name, _)| name == env::WHOLE_CONFIGURATION).map(|(_, text)| text.as_str());
    if let Some(text) = whole.filter(|_| !path.exists()) {
        return merged(&[(env::WHOLE_CONFIGURATION.to_owned(), text.to_owned())], &[]);
    }
    if !path.exists() && is_in_environment(&environment) {
        return merged(&[], &environment);
    }
    let mut texts = Vec::new();
    for file in files(path)? {
        let text = std::fs::read_to_string(&file);
        let text = text.map_err(|source| Error::Unreadable { path: file.clone(), source })?;
        texts.push((file.display().to_string(), text));
    }
    merged(&texts, &environment)
}

/// Like [`load`], from a string; `file` is its name in messages.
pub fn read(
    file: &str,
    text: &str,
    environment: impl IntoIterator<Item = (String, String)>,
) -> Result<(Config, Vec<Warning>), Error> {
    let environment: Vec<_> = environment.into_iter().collect();
    merged(&[(file.to_owned(), text.to_owned())], &environment)?.config()
}

/// The files in a folder, or the file itself.
fn files(path: &Path) -> Result<Vec<PathBuf>, Error> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let unreadable = |source| Error::Unreadable { path: path.into(), source };
    let mut files = Vec::new();
    for entry in std::fs::read_dir(path).map_err(unreadable)? {
        let file = entry.map_err(unreadable)?.path();
        if file.extension().is_some_and(|ext| ext == "yml" || ext == "yaml") && file.is_file() {
            files.push(file);
        }
    }
    files.sort();
    Ok(files)
}

/// All files and the environment, merged.
struct Merged {
    sources: Vec<Source>,
    value: Value,
    warnings: Vec<Warning>,
}

impl Merged {
    fn reader(&self) -> Reader<'_> {
        Reader { sources: &self.sources, value: &self.value }
    }

    fn config(&self) -> Result<(Config, Vec<Warning>), Error> {
        let mut warnings = self.warnings.clone();
        let config = local::from_value(&self.reader(), &mut warnings)?;
        Ok((config, warnings))
    }

    /// Also refuses the example's password and invalid settings that protect data, and warns about other values that have
    /// no effect.
    fn checked_config(&self) -> Result<(Config, Vec<Warning>), Error> {
        let (config, mut warnings) = self.config()?;
        let placeholders = placeholder::find(&self.reader(), &config);
        if let Some(error) = placeholders.refused.into_iter().next() {
            return Err(error);
        }
        if let Some(error) = protection::slip_in_file(&self.reader()) {
            return Err(error);
        }
        warnings.extend(placeholders.in_use);
        warnings.extend(check::values(&self.reader()).into_iter().filter_map(Warning::of));
        Ok((config, warnings))
    }
}

fn merged(texts: &[(String, String)], environment: &[(String, String)]) -> Result<Merged, Error> {
    let mut value = Value::Object(Map::new());
    let mut sources = Vec::new();
    for (file, text) in texts {
        let tree = yaml::parse(file, text)?;
        if let (Value::Object(whole), Value::Object(part)) = (&mut value, tree.value()) {
            crate::cluster::json::merge(whole, &part);
        }
        sources.push(Source { file: file.clone(), tree });
    }
    let unreadable = env::apply(&mut value, environment);
    let older_keys = older::modernize(&mut value);
    let mut warnings = Vec::new();
    for Source { file, tree } in &sources {
        warnings.extend(misread::warnings(file, tree));
        warnings.extend(keys::check(file, tree, &older_keys));
        warnings.extend(tree.replaced.iter().map(|entry| Warning {
            file: file.clone(),
            line: tree.line(entry),
            text: format!("`{}` is repeated; the last value counts", entry.key),
        }));
    }
    for name in unreadable {
        warnings.push(Warning { file: name, line: 0, text: "cannot be read; it is ignored".into() });
    }
    Ok(Merged { sources, value, warnings })
}

#[cfg(test)]
mod tests {
    use super::*;

    const REFERENCE: &str = include_str!("../../tests/data/postgres0.yml");

    #[test]
    fn the_files_of_a_folder_are_merged_in_alphabetical_order() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("10-base.yml"), REFERENCE).unwrap();
        let second = "name: other\npostgresql:\n  database: x\n  bin_dir:\nscop: a\n";
        std::fs::write(dir.path().join("20-own.yaml"), second).unwrap();
        std::fs::write(dir.path().join("30-not.txt"), "{").unwrap();
        let (config, warnings) = load(dir.path(), []).unwrap();
        assert_eq!((config.name.as_str(), config.scope.as_str()), ("other", "my_cluster"));
        // As in Patroni, a later file can remove a value by leaving it empty.
        assert_eq!((config.database.as_str(), config.bin_dir), ("x", None));
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].file.ends_with("20-own.yaml") && warnings[0].line == 5, "{warnings:?}");
        std::fs::write(dir.path().join("40.yml"), "restapi:\n  listen: a:b:c:d\n").unwrap();
        let error = load(dir.path(), []).unwrap_err().to_string();
        assert!(error.contains("40.yml:2"), "{error}");
    }

    #[test]
    fn the_environment_is_sufficient_without_a_file() {
        let variable = (env::WHOLE_CONFIGURATION.to_owned(), REFERENCE.to_owned());
        assert_eq!(load(Path::new("/nowhere/x.yml"), [variable]).unwrap().0.name, "postgresql0");
        assert!(matches!(load(Path::new("/nowhere/x.yml"), []), Err(Error::Unreadable { .. })));
        let set = |name: &str, text: &str| (format!("PATRONI_{name}"), text.to_owned());
        let variables = [
            set("NAME", "n"),
            set("SCOPE", "s"),
            set("ZOOKEEPER_HOSTS", "z"),
            set("POSTGRESQL_DATA_DIR", "/d"),
            set("REPLICATION_USERNAME", "r"),
        ];
        let (config, _) = load(Path::new("/nowhere/x.yml"), variables).unwrap();
        assert_eq!((config.dcs.hosts(), config.bootstrap.allowed), (vec!["z:2181".to_owned()], false));
    }

    #[test]
    fn parameters_that_are_no_mapping_prevent_a_reload() {
        let dir = tempfile::tempdir().unwrap();
        let slip = REFERENCE.replace("unix_socket_directories: '.'", "unix_socket_directories = '.'");
        std::fs::write(dir.path().join("node.yml"), slip).unwrap();
        let error = reload(dir.path(), []).unwrap_err().to_string();
        assert!(error.contains("`postgresql.parameters` must be a mapping"), "{error}");
        assert!(load(dir.path(), []).unwrap().1[0].text.contains("must be a mapping"), "a start only warns");
    }

    #[test]
    fn the_printed_configuration_includes_the_environment() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("node.yml"), REFERENCE).unwrap();
        let text = print(dir.path(), [("PATRONI_NAME".to_owned(), "other".to_owned())]).unwrap();
        let (config, _) = read("printed", &text, []).unwrap();
        assert_eq!((config.name.as_str(), config.scope.as_str()), ("other", "my_cluster"));
    }
}
