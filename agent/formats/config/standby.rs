//! `standby_cluster`: this cluster replicates from another one.

use serde_json::{Map, Value};

use super::dynamic::{Mistake, must_be};
use super::parameters::text;
use super::scripts::ReplicaMethod;
use crate::connection::Ports;

/// Where the leader of a standby cluster gets its WAL from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StandbyCluster {
    /// The remote primary: one or more hosts, separated by commas. If `None`, WAL comes only from `restore_command`.
    pub host: Option<String>,
    pub port: Ports,
    /// The name under which nodes stream from the remote primary; by default, their own.
    pub application_name: Option<String>,
    /// The slot on the remote primary.
    pub slot: Option<String>,
    pub restore_command: Option<String>,
    pub archive_cleanup_command: Option<String>,
    pub recovery_min_apply_delay: Option<String>,
    /// The methods to create nodes of this cluster.
    pub replica_methods: Vec<ReplicaMethod>,
}

impl StandbyCluster {
    /// Without host, port and restore_command the section has no effect. `method` returns the section of a method.
    pub(super) fn of<'a>(
        dynamic: &Map<String, Value>,
        method: impl Fn(&str) -> Option<&'a Value>,
    ) -> Option<StandbyCluster> {
        let section = dynamic.get("standby_cluster")?.as_object()?;
        let own = |key: &str| section.get(key).and_then(text).filter(|text| !text.is_empty());
        if ["host", "port", "restore_command"].iter().all(|key| own(key).is_none()) {
            return None;
        }
        let port = own("port").and_then(|ports| Ports::parse(&ports)).unwrap_or(5432.into());
        let methods = section.get("create_replica_methods").and_then(Value::as_array);
        let methods: Vec<_> = methods.into_iter().flatten().filter_map(Value::as_str).collect();
        let methods = if methods.is_empty() { vec!["basebackup"] } else { methods };
        Some(StandbyCluster {
            host: own("host"),
            port,
            application_name: own("application_name"),
            slot: own("primary_slot_name"),
            restore_command: own("restore_command"),
            archive_cleanup_command: own("archive_cleanup_command"),
            recovery_min_apply_delay: own("recovery_min_apply_delay"),
            replica_methods: methods.into_iter().map(|name| ReplicaMethod::new(name, method(name))).collect(),
        })
    }
}

/// Returns the mistakes in the section.
pub(super) fn mistakes(section: &Value) -> Vec<Mistake> {
    let Some(map) = section.as_object() else { return vec![Mistake::here(must_be("a mapping", section))] };
    let given = |key: &str| map.get(key).filter(|value| !value.is_null());
    let mut wrong = Vec::new();
    if !map.values().all(Value::is_null) && ["host", "port", "restore_command"].iter().all(|key| given(key).is_none()) {
        wrong.push(Mistake::here("needs `host`, `port` or `restore_command`: without them it has no effect".into()));
    }
    if let Some(port) = given("port") {
        let hosts = given("host").and_then(text).map_or(1, |hosts| hosts.split(',').count());
        let ports = text(port).and_then(|ports| Ports::parse(&ports));
        if !ports.is_some_and(|ports| ports.fits(hosts)) {
            wrong.push(Mistake::here(must_be("a port number, or one for each host", port)).below("port"));
        }
    }
    let is_list = |list: &Value| list.as_array().is_some_and(|names| names.iter().all(Value::is_string));
    if let Some(list) = given("create_replica_methods").filter(|list| !is_list(list)) {
        wrong.push(Mistake::here(must_be("a list of names", list)).below("create_replica_methods"));
    }
    let texts = [
        "host",
        "application_name",
        "primary_slot_name",
        "restore_command",
        "archive_cleanup_command",
        "recovery_min_apply_delay",
    ];
    for (key, value) in texts.iter().filter_map(|key| Some((*key, given(key)?))) {
        if text(value).is_none() {
            wrong.push(Mistake::here(must_be("a string", value)).below(key));
        }
    }
    wrong
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn of(value: Value) -> Option<StandbyCluster> {
        StandbyCluster::of(json!({"standby_cluster": value}).as_object().unwrap(), |_| None)
    }

    #[test]
    fn a_section_without_a_source_is_ignored() {
        assert_eq!(of(Value::Null), None);
        assert_eq!(of(json!({"primary_slot_name": "s"})), None);
        let by_archive = of(json!({"restore_command": "cp x %p"})).unwrap();
        assert_eq!((by_archive.host, by_archive.restore_command.as_deref()), (None, Some("cp x %p")));
    }

    #[test]
    fn ports_are_numbers_or_strings_and_pg_basebackup_is_the_default_method() {
        let standby = of(json!({"host": "a,b", "port": "6000", "primary_slot_name": "s"})).unwrap();
        assert_eq!((standby.host.as_deref(), standby.port), (Some("a,b"), 6000.into()));
        assert_eq!(standby.replica_methods, [ReplicaMethod::Basebackup]);
        assert_eq!(of(json!({"host": "a", "port": 7000})).unwrap().port, 7000.into());
    }

    #[test]
    fn each_host_can_have_its_own_port() {
        let section = json!({"host": "a,b", "port": "5433, 5434"});
        assert_eq!(mistakes(&section), []);
        assert_eq!(of(section).unwrap().port.with_hosts("a,b"), [("a", 5433), ("b", 5434)]);
        assert_eq!(mistakes(&json!({"host": "a,b,c", "port": "5433,5434"})).len(), 1);
    }
}
