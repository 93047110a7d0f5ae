//! The effective settings: the dynamic configuration from the DCS, overridden by the node's own file.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use serde_json::{Map, Value};

use super::Config;
use super::cluster_settings::{ClusterSettings, SyncMode};
use super::cross_site::CrossSite;
use super::dynamic::MANAGE_SLOTS;
use super::options::{self, ListOption, list_options};
use super::parameters::Parameters;
use super::protection;
use super::scripts::{Hooks, ReplicaMethod};
use super::section::Section;
use super::slots::{self, PermanentSlot, SlotMatcher};
use super::standby::StandbyCluster;
use super::units::{Quantity, whole};
use crate::cluster::MemberRole;

/// All settings that can change while the agent runs.
#[derive(Debug, Clone, PartialEq)]
pub struct Settings {
    pub ttl: Duration,
    pub loop_wait: Duration,
    pub retry_timeout: Duration,
    /// The maximum lag in bytes with which a replica can take over.
    pub maximum_lag_on_failover: u64,
    /// How long a replica leaves a free lease alone while the former leader still sends it new WAL.
    pub primary_race_backoff: Duration,
    /// The maximum lag in bytes with which a standby can be selected as synchronous; `None` for no limit.
    pub maximum_lag_on_syncnode: Option<u64>,
    /// Whether a replica must be on the latest timeline in the cluster's history to take over.
    pub check_timeline: bool,
    /// The leader continues without the DCS as long as all members agree.
    pub failsafe_mode: bool,
    /// Early takeover: how long the standbys wait for a leader that does not respond; `None` if it is off.
    pub takeover_after: Option<Duration>,
    /// How long the leader's PostgreSQL may take to start before another node takes over.
    pub primary_start_timeout: Duration,
    /// How long stopping the leader may take in synchronous mode before it is killed; `None` for no limit.
    pub primary_stop_timeout: Option<Duration>,
    /// How long a planned stop of the leader waits until the poolers hold their clients.
    pub pooler_pause_timeout: Duration,
    pub sync_mode: SyncMode,
    pub sync_node_count: usize,
    /// `synchronous_cross_site`.
    pub cross_site: CrossSite,
    /// Whether `synchronized_standby_slots` follows `synchronous_standby_names`. Only in synchronous mode.
    pub manages_synchronized_slots: bool,
    /// Pause (maintenance mode): the agent only observes.
    pub pause: bool,
    /// How long the slot of an absent member is retained.
    pub member_slots_ttl: Duration,
    pub max_timelines_history: usize,
    pub use_slots: bool,
    pub use_pg_rewind: bool,
    /// Options of pg_rewind.
    pub rewind: Vec<ListOption>,
    /// The `postgresql` section of the dynamic configuration.
    pub shared: Arc<Value>,
    /// The role that `parameters`, `pg_hba`, `pg_ident` and `pg_hosts` are for.
    pub role: MemberRole,
    /// All PostgreSQL parameters.
    pub parameters: Parameters,
    /// The parameters that this node's PostgreSQL supports, after it was asked.
    pub accepted: Arc<OnceLock<Parameters>>,
    /// Replaces pg_hba.conf, if set.
    pub pg_hba: Option<Vec<String>>,
    /// Replaces pg_ident.conf, if set.
    pub pg_ident: Option<Vec<String>>,
    /// Replaces pg_hosts.conf, if set, since PostgreSQL 19.
    pub pg_hosts: Option<Vec<String>>,
    /// The file that postgresql.conf includes instead of its former self.
    pub custom_conf: Option<String>,
    /// The methods to create a replica, in the order in which they are tried.
    pub replica_methods: Vec<ReplicaMethod>,
    /// Options of pg_basebackup.
    pub basebackup: Vec<ListOption>,
    pub hooks: Hooks,
    /// `recovery_conf` in the `postgresql` section: restore_command and similar settings.
    pub recovery: Parameters,
    /// Whether the agent connects through a Unix socket, if its folder is an absolute path.
    pub use_unix_socket: bool,
    /// Permanent slots, in the order of the configuration.
    pub slots: Vec<PermanentSlot>,
    pub ignore_slots: Vec<SlotMatcher>,
    /// Whether hot_standby_feedback must be on; this depends on the slots and the topology of the cluster.
    pub enforce_feedback: bool,
    /// Set if this is a standby cluster.
    pub standby_cluster: Option<StandbyCluster>,
    /// Whether a data directory that pg_rewind cannot repair may be replaced by a new copy.
    pub replace_if_rewind_fails: bool,
    pub replace_if_diverged: bool,
    /// Whether a new copy may take the place of a pg_rewind that cannot be tried or was interrupted. Unlike
    /// `replace_if_rewind_fails` it is on by default: many courses put the Unix socket into the data directory, and
    /// their former leaders could never rejoin. Patroni would keep the data, so it has to be saved first.
    pub replace_instead_of_rewind: bool,
}

impl Settings {
    /// The methods to create a replica, in the order in which they are tried.
    pub fn replica_methods(&self) -> &[ReplicaMethod] {
        self.standby_cluster.as_ref().map_or(&self.replica_methods, |standby| &standby.replica_methods)
    }

    /// The effective settings for the node's file and the dynamic configuration, or `bootstrap.dcs` for a new cluster.
    pub fn new(config: &Config, dynamic: &Map<String, Value>) -> Settings {
        let number = |key: &str| dynamic.get(key).and_then(seconds);
        let count = |key: &str| dynamic.get(key).and_then(|value| whole(value, Quantity::Pieces));
        let size = |key: &str| dynamic.get(key).and_then(bytes);
        let either = |new: &str, old: &str| number(new).or_else(|| number(old));
        let cluster = ClusterSettings::new(dynamic);
        let shared = Arc::new(dynamic.get("postgresql").cloned().unwrap_or_default());
        let section = Section { dynamic: &shared, own: &config.postgresql, role: MemberRole::Uninitialized };
        Settings {
            ttl: cluster.ttl,
            loop_wait: cluster.loop_wait,
            retry_timeout: cluster.retry_timeout,
            maximum_lag_on_failover: size("maximum_lag_on_failover").unwrap_or(1 << 20),
            primary_race_backoff: Duration::from_secs(number("primary_race_backoff").unwrap_or(0)),
            maximum_lag_on_syncnode: size("maximum_lag_on_syncnode").filter(|lag| *lag > 0),
            check_timeline: flag(dynamic.get("check_timeline")).unwrap_or(false),
            failsafe_mode: cluster.failsafe_mode,
            takeover_after: cluster.takeover_after,
            primary_start_timeout: Duration::from_secs(
                either("primary_start_timeout", "master_start_timeout").unwrap_or(300),
            ),
            primary_stop_timeout: either("primary_stop_timeout", "master_stop_timeout")
                .filter(|seconds| *seconds > 0)
                .map(Duration::from_secs),
            pooler_pause_timeout: super::pooler_pause_timeout::of(dynamic),
            sync_mode: cluster.sync_mode,
            sync_node_count: cluster.sync_node_count,
            cross_site: cluster.cross_site,
            manages_synchronized_slots: cluster.sync_mode.is_on() && is_not_off(dynamic.get(MANAGE_SLOTS)),
            pause: cluster.pause,
            member_slots_ttl: Duration::from_secs(number("member_slots_ttl").unwrap_or(1800)),
            max_timelines_history: count("max_timelines_history").unwrap_or(0).max(0) as usize,
            // This must be the same on all nodes, so the node's own file is ignored.
            use_slots: flag(shared.get("use_slots")).unwrap_or(true),
            use_pg_rewind: section.flag("use_pg_rewind").unwrap_or(false),
            rewind: options::for_rewind(section.get("rewind")),
            shared: shared.clone(),
            role: section.role,
            parameters: section.parameters(config),
            accepted: Arc::default(),
            pg_hba: section.lines("pg_hba"),
            pg_ident: section.lines("pg_ident"),
            pg_hosts: section.lines("pg_hosts"),
            custom_conf: section.get("custom_conf").and_then(Value::as_str).map(str::to_owned),
            replica_methods: section.replica_methods(),
            basebackup: list_options(section.get("basebackup")),
            hooks: Hooks::new(|key| section.get(key)),
            recovery: section.recovery(),
            use_unix_socket: section.flag("use_unix_socket").unwrap_or(false),
            slots: slots::permanent(dynamic),
            ignore_slots: slots::ignored(dynamic),
            enforce_feedback: false,
            standby_cluster: StandbyCluster::of(dynamic, |name| section.get(name)),
            replace_if_rewind_fails: section.flag("remove_data_directory_on_rewind_failure").unwrap_or(false),
            replace_if_diverged: section.flag("remove_data_directory_on_diverged_timelines").unwrap_or(false),
            replace_instead_of_rewind: section.flag("remove_data_directory_on_rewind_failure").unwrap_or(true),
        }
    }

    /// Selects the parameters and access rules of a role. Returns true if they differ from the former ones.
    pub fn use_role(&mut self, config: &Config, role: MemberRole) -> bool {
        let former = std::mem::replace(&mut self.role, role);
        let section = Section { dynamic: &self.shared, own: &config.postgresql, role };
        if former == role || !section.is_specific() && !(Section { role: former, ..section }).is_specific() {
            return false;
        }
        let parameters = section.parameters(config);
        let files = ["pg_hba", "pg_ident", "pg_hosts"].map(|key| section.lines(key));
        let differs =
            parameters != self.parameters || files.each_ref() != [&self.pg_hba, &self.pg_ident, &self.pg_hosts];
        if differs {
            self.parameters = parameters;
            [self.pg_hba, self.pg_ident, self.pg_hosts] = files;
            self.accepted = Arc::default();
        }
        differs
    }

    /// A new dynamic configuration, with the current `postgresql` or `postgresql.parameters` where the new one is no
    /// mapping. Otherwise one slip in an editor would reset all parameters of all nodes.
    pub fn repaired(&self, dynamic: &Map<String, Value>) -> Map<String, Value> {
        let is_broken = |value: &Value| !value.is_object() && !value.is_null();
        let mut dynamic = dynamic.clone();
        match dynamic.get_mut("postgresql") {
            Some(section) if is_broken(section) => *section = (*self.shared).clone(),
            Some(section) if is_broken(&section["parameters"]) => {
                section["parameters"] = self.shared["parameters"].clone();
            }
            _ => {}
        }

        protection::replace_invalid_values(&mut dynamic, self);
        dynamic
    }
}

/// A flag that protects data, and is off by default. An invalid value turns it on.
pub(super) fn is_not_off(value: Option<&Value>) -> bool {
    value.is_some_and(|value| !value.is_null() && flag(Some(value)) != Some(false))
}

pub fn flag(value: Option<&Value>) -> Option<bool> {
    match value? {
        Value::Bool(on) => Some(*on),
        Value::Number(number) => Some(number.as_f64() != Some(0.0)),
        Value::String(text) => match text.to_ascii_lowercase().as_str() {
            "on" | "true" | "yes" | "1" => Some(true),
            "off" | "false" | "no" | "0" => Some(false),
            _ => None,
        },
        _ => None,
    }
}

/// A whole number, or a string with a unit of time such as `30s`, `5min`, `1h`.
pub fn seconds(value: &Value) -> Option<u64> {
    whole(value, Quantity::Seconds).map(|seconds| seconds.max(0) as u64)
}

/// A whole number, or a string with a unit of size such as `16MB`.
pub fn bytes(value: &Value) -> Option<u64> {
    whole(value, Quantity::Bytes).map(|bytes| bytes.max(0) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn settings(dynamic: Value) -> Settings {
        let text = include_str!("../../tests/data/postgres0.yml");
        let (config, _) = super::super::read("f", text, []).unwrap();
        let Value::Object(map) = dynamic else { panic!("not a map") };
        Settings::new(&config, &map)
    }

    #[test]
    fn settings_are_taken_from_the_reference_bootstrap_section() {
        let text = include_str!("../../tests/data/postgres0.yml");
        let (config, _) = super::super::read("f", text, []).unwrap();
        let s = Settings::new(&config, &config.bootstrap.dcs);
        assert_eq!((s.ttl.as_secs(), s.loop_wait.as_secs(), s.retry_timeout.as_secs()), (30, 10, 10));
        assert_eq!(s.primary_start_timeout.as_secs(), 300);
        assert_eq!(s.sync_mode, SyncMode::On { strict: false });
        assert!(s.use_pg_rewind && s.use_slots && !s.pause);
        assert_eq!(s.parameters["wal_keep_size"], "128MB");
        assert_eq!(s.parameters["archive_mode"], "always");
        assert_eq!(s.parameters["unix_socket_directories"], ".");
        assert_eq!(s.parameters["cluster_name"], "my_cluster");
    }

    #[test]
    fn use_slots_is_only_taken_from_the_dynamic_configuration() {
        let text = include_str!("../../tests/data/postgres0.yml").replacen(
            "\npostgresql:\n",
            "\npostgresql:\n  use_slots: false\n",
            1,
        );
        let (config, _) = super::super::read("f", &text, []).unwrap();
        assert!(Settings::new(&config, &Map::new()).use_slots);
        let Value::Object(dynamic) = json!({"postgresql": {"use_slots": false}}) else { panic!("not a map") };
        assert!(!Settings::new(&config, &dynamic).use_slots);
    }

    #[test]
    fn defaults_aliases_and_units() {
        let s = settings(json!({}));
        assert_eq!((s.maximum_lag_on_failover, s.maximum_lag_on_syncnode), (1048576, None));
        assert_eq!((s.sync_mode, s.use_pg_rewind), (SyncMode::Off, false));
        let s = settings(
            json!({"ttl": "1min", "primary_start_timeout": "5s", "master_start_timeout": 9, "synchronous_mode": "quorum"}),
        );
        assert_eq!((s.ttl.as_secs(), s.primary_start_timeout.as_secs()), (60, 5));
        assert_eq!(s.sync_mode, SyncMode::Quorum { strict: false });
        let s = settings(json!({"synchronous_mode": "Quorum", "synchronous_mode_strict": "on"}));
        assert_eq!(s.sync_mode, SyncMode::Quorum { strict: true });
        assert_eq!(settings(json!({"maximum_lag_on_syncnode": 100})).maximum_lag_on_syncnode, Some(100));
    }

    #[test]
    fn parameters_that_are_no_mapping_do_not_replace_the_former_ones() {
        let good = json!({"postgresql": {"parameters": {"max_connections": 300}}});
        let current = settings(good.clone());
        let repaired = |dynamic: Value| Value::Object(current.repaired(dynamic.as_object().unwrap()));
        assert_eq!(repaired(json!({"postgresql": "none"})), good);
        let paused = repaired(json!({"pause": true, "postgresql": {"parameters": ["max_connections: 300"]}}));
        assert_eq!((&paused["pause"], &paused["postgresql"]), (&json!(true), &good["postgresql"]));
        assert_eq!(repaired(json!({"postgresql": {}})), json!({"postgresql": {}}));
    }
}
