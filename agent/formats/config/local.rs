//! The node's own configuration file as types.

use std::path::PathBuf;

use indexmap::IndexMap;
use serde_json::{Map, Value};

use super::address::{self, Address, bracketed};
use super::connect::ConnectOptions;
use super::dcs::{self, Dcs};
use super::log::{self, Log};
use super::options::{ListOption, list_options};
use super::reader::{Reader, scalar, strings};
use super::restapi::{self, PeerAccess, RestApi};
use super::scripts::CustomBootstrap;
use super::watchdog::WatchdogConfig;
use super::{Error, Warning, older};

/// The contents of the node's file.
#[derive(Debug, Clone, PartialEq)]
pub struct Config {
    pub scope: String,
    pub name: String,
    pub namespace: String,
    /// The place that can fail as a whole, such as a data centre.
    pub site: Option<String>,
    pub restapi: RestApi,
    /// How to connect to the REST API of other members.
    pub peers: PeerAccess,
    /// The store of the cluster's keys.
    pub dcs: Dcs,
    pub log: Log,
    pub bootstrap: Bootstrap,
    /// Where PostgreSQL listens: the port and one or more hosts, separated by commas as in PostgreSQL.
    pub listen: Address,
    /// The address under which other nodes reach it.
    pub connect_address: Address,
    pub proxy_address: Option<String>,
    pub data_dir: PathBuf,
    pub bin_dir: Option<PathBuf>,
    pub bin_name: IndexMap<String, String>,
    pub pgpass: PathBuf,
    pub database: String,
    pub authentication: Authentication,
    pub tags: IndexMap<String, Value>,
    pub watchdog: WatchdogConfig,
    /// The file's `postgresql` section, for settings that have no field here; it overrides the dynamic configuration.
    pub postgresql: Map<String, Value>,
}

#[derive(Debug, Clone, PartialEq, Default)]
pub struct Bootstrap {
    /// The dynamic configuration of a new cluster.
    pub dcs: Map<String, Value>,
    pub initdb: Vec<ListOption>,
    pub pg_hba: Vec<String>,
    /// Whether there is a `bootstrap` section. Without one, the node does not bootstrap a cluster.
    pub allowed: bool,
    /// A custom method to create a new cluster, instead of initdb.
    pub custom: Option<CustomBootstrap>,
    /// A command that runs after a new cluster has been created, with a superuser's connection string as its last
    /// argument.
    pub post_bootstrap: Option<String>,
}

/// The PostgreSQL users that the agent uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Authentication {
    pub superuser: Credentials,
    pub replication: Credentials,
    /// The user of pg_rewind; by default, the superuser.
    pub rewind: Option<Credentials>,
}

/// A user name and its password, which `Debug` does not show.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Credentials {
    pub username: String,
    pub password: Option<String>,
    pub options: ConnectOptions,
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Credentials").field("username", &self.username).finish_non_exhaustive()
    }
}

impl Config {
    /// `conn_url` of the member key.
    pub fn conn_url(&self) -> String {
        format!("postgres://{}:{}/{}", bracketed(&self.connect_address.host), self.connect_address.port, self.database)
    }

    /// `api_url` of the member key.
    pub fn api_url(&self) -> String {
        let address = &self.restapi.connect_address;
        let scheme = if self.restapi.tls.is_some() { "https" } else { "http" };
        format!("{scheme}://{}:{}/patroni", bracketed(&address.host), address.port)
    }

    /// The path of a PostgreSQL program.
    pub fn program(&self, name: &str) -> PathBuf {
        let file = self.bin_name.get(name).map_or(name, String::as_str);
        self.bin_dir.as_ref().map_or_else(|| PathBuf::from(file), |dir| dir.join(file))
    }
}

/// The name that stands for no standby in `synchronous_standby_names`; Patroni 5 uses the same.
pub const NOBODY: &str = "__patroni_strict_sync_replica_placeholder__";

/// Why a node with this name cannot be a synchronous standby.
pub fn standby_name_fault(name: &str) -> Option<&'static str> {
    if name.len() > 63 {
        return Some("has more than the 63 bytes that PostgreSQL keeps");
    }
    if name.chars().any(|c| !matches!(c, ' '..='~')) {
        return Some("has other characters than printable ASCII, which PostgreSQL replaces");
    }
    (name == "*" || name.contains(',')).then_some("would stand for several standbys")
}

pub(super) fn from_value(r: &Reader, warnings: &mut Vec<Warning>) -> Result<Config, Error> {
    let scope = r.required(&["scope"])?;
    let name = r.required(&["name"])?;
    // PostgreSQL ignores the case of standby names.
    if name.eq_ignore_ascii_case(NOBODY) {
        return Err(r.wrong(&["name"], "is reserved for strict synchronous mode: choose another one"));
    }
    if let Some(fault) = standby_name_fault(&name) {
        warnings.extend(Warning::of(r.wrong(&["name"], &format!("{fault}: this node cannot be synchronous"))));
    }
    let site = r.text(&["site"])?;
    // An unset variable in a template would otherwise take the node out of its site.
    if site.as_ref().is_some_and(String::is_empty) {
        return Err(r.wrong(&["site"], "must not be empty: give it a name, or remove it"));
    }
    let dcs = dcs::dcs(r, warnings)?;
    let mut postgresql = r.map(&["postgresql"])?;
    // The users have their own field, which does not show passwords.
    postgresql.retain(|key, _| key != "authentication" && !older::USERS.contains(&key.as_str()));
    let data_dir = r.required(&["postgresql", "data_dir"])?;
    let (listen, connect_address) = address::of_postgresql(r)?;
    let (rest_listen, rest_connect) = address::of_restapi(r)?;
    let pgpass = match r.text(&["postgresql", "pgpass"])? {
        Some(path) => path.into(),
        None => PathBuf::from(std::env::var_os("HOME").unwrap_or_else(|| "/tmp".into())).join("pgpass"),
    };
    for section in ["superuser", "replication"] {
        if r.get(&["postgresql", "authentication", section, "password"]).is_none() {
            let text = format!("`postgresql.authentication.{section}` has no password");
            let place = r.nearest(&["postgresql", "authentication", section]);
            let (file, line) =
                place.map_or((String::new(), 0), |(source, key)| (source.file.clone(), source.tree.line(key)));
            warnings.push(Warning { file, line, text });
        }
    }
    let (watchdog, wrong) = WatchdogConfig::from_map(&r.map(&["watchdog"])?);
    if let Some(text) = wrong {
        let place = r.nearest(&["watchdog", "mode"]);
        let (file, line) =
            place.map_or((String::new(), 0), |(source, key)| (source.file.clone(), source.tree.line(key)));
        warnings.push(Warning { file, line, text });
    }
    for (switch, priority) in [("nofailover", "failover_priority"), ("nosync", "sync_priority")] {
        let place = r.nearest(&["tags", switch]);
        let (file, line) =
            place.map_or((String::new(), 0), |(source, key)| (source.file.clone(), source.tree.line(key)));
        let conflict = conflict(r, switch, priority).map(|text| Warning { file, line, text });
        warnings.extend(conflict);
    }
    Ok(Config {
        scope,
        watchdog,
        name,
        site,
        namespace: r.text(&["namespace"])?.unwrap_or_else(|| "service".into()),
        restapi: restapi::restapi(r, rest_listen, rest_connect)?,
        peers: restapi::peers(r)?,
        dcs,
        log: log::log(r)?,
        bootstrap: bootstrap(r)?,
        listen,
        connect_address,
        proxy_address: r.text(&["postgresql", "proxy_address"])?,
        data_dir: std::path::absolute(&data_dir).unwrap_or_else(|_| data_dir.into()),
        bin_dir: r.text(&["postgresql", "bin_dir"])?.filter(|dir| !dir.is_empty()).map(PathBuf::from),
        bin_name: r
            .map(&["postgresql", "bin_name"])?
            .iter()
            .filter_map(|(k, v)| Some((k.clone(), scalar(v)?)))
            .collect(),
        pgpass: std::path::absolute(&pgpass).unwrap_or(pgpass),
        database: r.text(&["postgresql", "database"])?.unwrap_or_else(|| "postgres".into()),
        authentication: authentication(r)?,
        tags: r.map(&["tags"])?.into_iter().filter(|(name, value)| tag_is_published(name, value, r)).collect(),
        postgresql,
    })
}

/// Reports a conflict between a boolean tag and its priority; the boolean tag takes precedence. The message is
/// Patroni's, with Python's spelling of booleans.
fn conflict(r: &Reader, switch: &str, priority: &str) -> Option<String> {
    let on = r.get(&["tags", switch])?;
    let on = match on {
        Value::Null => return None,
        Value::Bool(on) => *on,
        Value::String(text) => !text.is_empty(),
        other => other.as_f64() != Some(0.0),
    };
    let number = match r.get(&["tags", priority])? {
        Value::String(text) => text.trim().parse().ok()?,
        number => number.as_i64()?,
    };
    let value = if on { "True" } else { "False" };
    (on == (number > 0)).then(|| {
        format!(
            "Conflicting configuration between {switch}: {value} and {priority}: {number}. Defaulting to {switch}: {value}"
        )
    })
}

/// As in Patroni, boolean tags that are false are not published, except `nofailover` and `nosync` if the priority is
/// also set.
fn tag_is_published(name: &str, value: &Value, r: &Reader) -> bool {
    let twin = match name {
        "nofailover" => "failover_priority",
        "nosync" => "sync_priority",
        "clonefrom" | "noloadbalance" | "nostream" => {
            return value != &Value::Bool(false) && !value.is_null();
        }
        _ => return true,
    };
    value != &Value::Bool(false) && !value.is_null() || r.get(&["tags", twin]).is_some()
}

fn bootstrap(r: &Reader) -> Result<Bootstrap, Error> {
    Ok(Bootstrap {
        dcs: r.map(&["bootstrap", "dcs"])?,
        initdb: list_options(r.get(&["bootstrap", "initdb"])),
        pg_hba: strings(r.get(&["bootstrap", "pg_hba"])),
        allowed: r.get(&["bootstrap"]).is_some(),
        custom: CustomBootstrap::of(&r.map(&["bootstrap"])?),
        post_bootstrap: match r.text(&["bootstrap", "post_bootstrap"])? {
            Some(command) => Some(command),
            None => r.text(&["bootstrap", "post_init"])?,
        },
    })
}

fn authentication(r: &Reader) -> Result<Authentication, Error> {
    let user = |who: &str| {
        let path = ["postgresql", "authentication", who];
        let username = r.text(&[path[0], path[1], who, "username"])?;
        let password = r.text(&[path[0], path[1], who, "password"])?;
        let options = ConnectOptions::new(|name| r.text(&[path[0], path[1], who, name]))?;
        Ok::<_, Error>(username.map(|username| Credentials { username, password, options }))
    };
    let fallback = std::env::var("USER").unwrap_or_else(|_| "postgres".into());
    Ok(Authentication {
        superuser: user("superuser")?.unwrap_or(Credentials { username: fallback, ..Credentials::default() }),
        replication: user("replication")?
            .ok_or_else(|| r.wrong(&["postgresql", "authentication", "replication", "username"], "is missing"))?,
        rewind: user("rewind")?,
    })
}

#[cfg(test)]
mod tests {
    use super::super::read;
    use super::*;

    const REFERENCE: &str = include_str!("../../tests/data/postgres0.yml");

    fn config(text: &str) -> Result<(Config, Vec<Warning>), Error> {
        read("postgres0.yml", text, [])
    }

    #[test]
    fn the_reference_file_is_loaded_without_warnings() {
        let (config, warnings) = config(REFERENCE).unwrap();
        assert_eq!(warnings, []);
        assert_eq!((config.scope.as_str(), config.name.as_str()), ("my_cluster", "postgresql0"));
        assert_eq!(config.conn_url(), "postgres://pg-master:5432/postgres");
        assert_eq!(config.api_url(), "http://pg-master:8008/patroni");
        assert_eq!((config.dcs.name(), config.dcs.hosts()), ("ZooKeeper", vec!["zoo:2181".to_owned()]));
        assert_eq!(config.listen, Address { host: "0.0.0.0".into(), port: 5432 });
        assert_eq!(config.authentication.replication.password.as_deref(), Some("rep-pass"));
        assert_eq!(config.bootstrap.pg_hba.len(), 2);
        assert_eq!(config.bootstrap.dcs["ttl"], 30);
        // All four tags are false, so none is published.
        assert!(config.tags.is_empty());
        assert!(!format!("{config:?}").contains("rep-pass"), "the output contains a password");
        assert_eq!(config.program("initdb"), PathBuf::from("/usr/lib/postgresql/15/bin/initdb"));
    }

    #[test]
    fn errors_contain_the_line_and_mention_lost_indentation() {
        let without = REFERENCE.replace("scope: my_cluster", "scop: my_cluster");
        assert!(config(&without).unwrap_err().to_string().contains("`scope` is missing"));
        let lost: String = REFERENCE.lines().map(|line| line.trim_start().to_owned() + "\n").collect();
        // Now `listen:` is at the top level, twice.
        assert!(config(&lost).unwrap_err().to_string().contains("postgres0.yml"));
        let flat = "scope: a\nname: b\nzookeeper:\nhosts: ['z:2181']\n";
        let Error::Invalid(invalid) = config(flat).unwrap_err() else { panic!("another error") };
        assert_eq!(invalid.line, 3);
        assert!(invalid.help.unwrap().contains("indentation"));
        let wrong = REFERENCE.replace("connect_address: pg-master:8008", "connect_address: pg-master:port");
        assert!(config(&wrong).unwrap_err().to_string().contains("postgres0.yml:6"));
    }

    #[test]
    fn conflicts_between_a_boolean_tag_and_its_priority_are_reported() {
        let warned = |tags: &str| {
            let text = REFERENCE.split("tags:").next().unwrap().to_owned() + "tags:" + tags;
            let (_, warnings) = config(&text).unwrap();
            warnings.into_iter().map(|warning| warning.text).collect::<Vec<_>>()
        };
        assert_eq!(
            warned("\n  nofailover: true\n  failover_priority: 1\n  nosync: false\n  sync_priority: 0\n"),
            [
                "Conflicting configuration between nofailover: True and failover_priority: 1. \
                 Defaulting to nofailover: True",
                "Conflicting configuration between nosync: False and sync_priority: 0. Defaulting to nosync: False",
            ]
        );
        assert!(warned("\n  nofailover: false\n  failover_priority: 1\n  nosync: true\n").is_empty());
    }

    #[test]
    fn published_tags_keep_their_order_and_type() {
        let yaml = "\n  nofailover: false\n  clonefrom: true\n  failover_priority: 2\n  mytag: '1'\n  nosync: false\n";
        let text = REFERENCE.split("tags:").next().unwrap().to_owned() + "tags:" + yaml;
        let (config, _) = config(&text).unwrap();
        let tags = serde_json::to_string(&config.tags).unwrap();
        assert_eq!(tags, r#"{"nofailover":false,"clonefrom":true,"failover_priority":2,"mytag":"1"}"#);
    }

    #[test]
    fn the_certificate_of_the_rest_api_is_not_used_for_requests_to_other_members() {
        let server = REFERENCE.replace("restapi:\n", "restapi:\n  certfile: /server.pem\n  cafile: /ca.pem\n");
        let peers = config(&server).unwrap().0.peers;
        assert_eq!((peers.identity, peers.cacert), (None, Some("/ca.pem".into())));
        let peers = config(&format!("{server}ctl: {{certfile: /client.pem}}\n")).unwrap().0.peers;
        assert_eq!(peers.identity.unwrap().certfile, PathBuf::from("/client.pem"));
    }
}
