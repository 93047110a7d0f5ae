//! PostgreSQL parameters: which source may set them, and their defaults.
//!
//! The rules are in Patroni's documentation, "Important rules" under "Dynamic Configuration Settings". Parameters that
//! must be the same on all nodes are only taken from the DCS and are passed on the postmaster's command line, where
//! nothing can override them. Addresses, port and cluster name are only taken from the node's own settings.

use indexmap::IndexMap;
use serde_json::{Map, Value};

use super::dynamic::{Mistake, must_be};
use super::units::boolean;

/// Parameter names (lower case) and values.
pub type Parameters = IndexMap<String, String>;

/// Which values are accepted from the dynamic configuration.
enum Rule {
    /// Set by the agent; ignored in `parameters`.
    Own,
    True,
    Bool,
    AtLeast(i64),
    OneOf(&'static [&'static str]),
    Megabytes(i64),
}

/// Parameters on the postmaster's command line: name, default, rule. As in Patroni, `wal_keep_size` follows the same
/// rules but is not on the command line.
const CONTROLLED: &[(&str, &str, Rule)] = &[
    ("listen_addresses", "", Rule::Own),
    ("port", "", Rule::Own),
    ("cluster_name", "", Rule::Own),
    ("wal_level", "replica", Rule::OneOf(&["replica", "logical", "hot_standby"])),
    ("hot_standby", "on", Rule::True),
    ("max_connections", "100", Rule::AtLeast(25)),
    ("max_wal_senders", "10", Rule::AtLeast(3)),
    ("wal_keep_size", "128MB", Rule::Megabytes(16)),
    ("max_prepared_transactions", "0", Rule::AtLeast(0)),
    // Its default depends on the version of the data directory, and is added when the files are written.
    ("max_locks_per_transaction", "", Rule::AtLeast(32)),
    ("track_commit_timestamp", "off", Rule::Bool),
    ("max_replication_slots", "10", Rule::AtLeast(4)),
    ("max_worker_processes", "8", Rule::AtLeast(2)),
    ("wal_log_hints", "on", Rule::Bool),
];

/// The parameters on the postmaster's command line, in this order.
pub const CMDLINE_OPTIONS: &[&str] = &[
    "listen_addresses",
    "port",
    "cluster_name",
    "wal_level",
    "hot_standby",
    "max_connections",
    "max_wal_senders",
    "max_prepared_transactions",
    "max_locks_per_transaction",
    "track_commit_timestamp",
    "max_replication_slots",
    "max_worker_processes",
    "wal_log_hints",
];

/// Recovery settings that the agent manages itself.
const RECOVERY: &[&str] = &[
    "primary_conninfo",
    "primary_slot_name",
    "recovery_target",
    "recovery_target_lsn",
    "recovery_target_name",
    "recovery_target_time",
    "recovery_target_timeline",
    "recovery_target_xid",
    "recovery_target_action",
    "recovery_target_inclusive",
    "standby_mode",
];

/// The effective parameters: `dynamic`, overridden by each of `local` in turn, and the controlled ones.
pub(super) fn effective(dynamic: &Map<String, Value>, local: &[&Map<String, Value>], own: [String; 3]) -> Parameters {
    let mut parameters = Parameters::new();
    for (source, is_local) in [(dynamic, false)].into_iter().chain(local.iter().map(|source| (*source, true))) {
        for (name, value) in source {
            let name = name.to_ascii_lowercase();
            let Some(value) = text(value) else { continue };
            if may_set(&name, &value, is_local) {
                parameters.insert(name, value);
            }
        }
    }
    keep_segments_become_keep_size(&mut parameters);
    for (name, default, _) in CONTROLLED.iter().filter(|(_, default, _)| !default.is_empty()) {
        parameters.entry((*name).to_owned()).or_insert_with(|| (*default).to_owned());
    }
    let [listen_addresses, port, cluster_name] = own;
    for (name, value) in [("listen_addresses", listen_addresses), ("port", port), ("cluster_name", cluster_name)] {
        parameters.insert(name.into(), value);
    }
    parameters["wal_level"].make_ascii_lowercase();
    if parameters["wal_level"] == "hot_standby" {
        parameters["wal_level"] = "replica".into();
    }
    parameters.sort_keys();
    parameters
}

fn may_set(name: &str, value: &str, is_local: bool) -> bool {
    if RECOVERY.contains(&name) || !is_name(name) {
        return false;
    }
    if name == "wal_keep_segments" {
        return !is_local && value.parse::<i64>().is_ok_and(|segments| segments >= 1);
    }
    match CONTROLLED.iter().find(|(controlled, ..)| *controlled == name) {
        None => true,
        Some((_, _, rule)) => !is_local && obeys(rule, value),
    }
}

/// Any other name is a syntax error in postgresql.conf. PostgreSQL would not start, and not say which parameter is wrong.
fn is_name(name: &str) -> bool {
    let is_letter = |c: char| c.is_ascii_alphabetic() || c == '_' || !c.is_ascii();
    let is_word = |word: &str| word.starts_with(is_letter) && word.chars().all(|c| is_letter(c) || c.is_ascii_digit());
    name.splitn(2, '.').all(is_word)
}

/// Returns the invalid parameters in the dynamic configuration. Only those with a rule are checked here; PostgreSQL
/// checks the others on each node.
pub(super) fn mistakes(parameters: &Value) -> Vec<Mistake> {
    mistakes_for(parameters, false)
}

/// The same for the parameters of a role, which differ between the nodes.
pub(super) fn role_mistakes(parameters: &Value) -> Vec<Mistake> {
    mistakes_for(parameters, true)
}

fn mistakes_for(parameters: &Value, is_local: bool) -> Vec<Mistake> {
    let Some(map) = parameters.as_object() else { return vec![Mistake::here(must_be("a mapping", parameters))] };
    let checked = map.iter().filter(|(_, value)| !value.is_null());
    checked.filter_map(|(name, value)| Some(Mistake::here(objection(name, value, is_local)?).below(name))).collect()
}

fn objection(name: &str, value: &Value, is_local: bool) -> Option<String> {
    let Some(text) = text(value) else { return Some(must_be("a string, a number, true or false", value)) };
    let name = name.to_ascii_lowercase();
    if may_set(&name, &text, is_local) {
        return None;
    }
    if !is_name(&name) {
        return Some("is not the name of a parameter".into());
    }
    if may_set(&name, &text, false) {
        return Some("cannot be set for a role: it must be the same on all nodes".into());
    }
    let expected = match CONTROLLED.iter().find(|(controlled, ..)| *controlled == name) {
        Some((_, _, Rule::Own)) => return Some("cannot be set here: it is taken from each node's own file".into()),
        Some((_, _, Rule::True)) => "on".to_owned(),
        Some((_, _, Rule::Bool)) => "on or off".to_owned(),
        Some((_, _, Rule::AtLeast(least))) => format!("a number, at least {least}"),
        Some((_, _, Rule::OneOf(values))) => format!("one of {}", values.join(", ")),
        Some((_, _, Rule::Megabytes(least))) => format!("a size, at least {least}MB"),
        None if name == "wal_keep_segments" => "a number, at least 1".to_owned(),
        None => return Some("cannot be set here: the agent sets it".into()),
    };
    Some(must_be(&expected, value))
}

fn obeys(rule: &Rule, value: &str) -> bool {
    match rule {
        Rule::Own => false,
        Rule::True => boolean(value) == Some(true),
        Rule::Bool => boolean(value).is_some(),
        Rule::AtLeast(least) => value.parse::<i64>().is_ok_and(|number| number >= *least),
        Rule::OneOf(values) => values.iter().any(|known| known.eq_ignore_ascii_case(value)),
        Rule::Megabytes(least) => megabytes(value).is_some_and(|size| size >= *least),
    }
}

fn megabytes(value: &str) -> Option<i64> {
    let digits = value.find(|c: char| !c.is_ascii_digit()).unwrap_or(value.len());
    let number: i64 = value[..digits].parse().ok()?;
    match value[digits..].trim() {
        "" | "MB" => Some(number),
        "kB" => Some(number / 1024),
        "GB" => Some(number * 1024),
        "TB" => Some(number * 1024 * 1024),
        _ => None,
    }
}

/// Since PostgreSQL 13, wal_keep_size replaces wal_keep_segments. A segment has 16 MB.
fn keep_segments_become_keep_size(parameters: &mut Parameters) {
    if let Some(segments) = parameters.shift_remove("wal_keep_segments").and_then(|text| text.parse::<u64>().ok()) {
        parameters.entry("wal_keep_size".into()).or_insert_with(|| format!("{}MB", segments * 16));
    }
}

/// A YAML value as a string that PostgreSQL accepts.
pub(super) fn text(value: &Value) -> Option<String> {
    match value {
        Value::Bool(true) => Some("on".into()),
        Value::Bool(false) => Some("off".into()),
        Value::Number(number) => Some(number.to_string()),
        Value::String(text) => Some(text.clone()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn parameters(dynamic: Value, local: Value) -> Parameters {
        let own = ["127.0.0.1".into(), "5432".into(), "demo".into()];
        effective(dynamic.as_object().unwrap(), &[local.as_object().unwrap()], own)
    }

    #[test]
    fn the_nodes_file_overrides_only_parameters_that_may_differ_between_nodes() {
        let p = parameters(
            json!({"work_mem": "4MB", "max_connections": 50, "port": 1, "archive_mode": true}),
            json!({"Work_Mem": "8MB", "max_connections": 60, "listen_addresses": "*", "unix_socket_directories": "."}),
        );
        assert_eq!(p["work_mem"], "8MB");
        assert_eq!(p["max_connections"], "50");
        assert_eq!((p["port"].as_str(), p["listen_addresses"].as_str()), ("5432", "127.0.0.1"));
        assert_eq!((p["cluster_name"].as_str(), p["archive_mode"].as_str()), ("demo", "on"));
        assert!(p.keys().is_sorted());
    }

    #[test]
    fn invalid_values_are_replaced_by_the_default() {
        let p = parameters(
            json!({"max_connections": 10, "hot_standby": "off", "wal_level": "minimal", "wal_log_hints": "x"}),
            json!({}),
        );
        assert_eq!((p["max_connections"].as_str(), p["hot_standby"].as_str()), ("100", "on"));
        assert_eq!((p["wal_level"].as_str(), p["wal_log_hints"].as_str()), ("replica", "on"));
        assert!(!parameters(json!({"primary_conninfo": "host=x"}), json!({})).contains_key("primary_conninfo"));
    }

    #[test]
    fn wal_keep_segments_is_converted_to_wal_keep_size() {
        assert_eq!(parameters(json!({"wal_keep_segments": 8}), json!({}))["wal_keep_size"], "128MB");
        assert_eq!(parameters(json!({"wal_keep_segments": 100}), json!({}))["wal_keep_size"], "1600MB");
        assert_eq!(parameters(json!({"wal_keep_segments": "100"}), json!({}))["wal_keep_size"], "1600MB");
        assert_eq!(parameters(json!({"wal_keep_size": "1GB"}), json!({}))["wal_keep_size"], "1GB");
        assert_eq!(parameters(json!({"wal_keep_size": "1MB"}), json!({}))["wal_keep_size"], "128MB");
    }

    #[test]
    fn every_command_line_option_is_controlled() {
        assert!(CMDLINE_OPTIONS.iter().all(|name| CONTROLLED.iter().any(|(controlled, ..)| controlled == name)));
        let p = parameters(json!({}), json!({}));
        assert!(CMDLINE_OPTIONS.iter().all(|name| p.contains_key(*name) != (*name == "max_locks_per_transaction")));
    }

    #[test]
    fn controlled_parameters_can_be_lower_than_their_default_and_be_written_in_other_ways() {
        let given = json!({
            "max_connections": "25", "max_wal_senders": 3, "max_prepared_transactions": 0, "wal_log_hints": false,
            "wal_level": "Logical",
        });
        assert_eq!(mistakes(&given), []);
        let p = parameters(given, json!({}));
        let names = ["max_connections", "max_wal_senders", "max_prepared_transactions", "wal_log_hints", "wal_level"];
        assert_eq!(names.map(|name| p[name].as_str()), ["25", "3", "0", "off", "logical"]);
    }

    #[test]
    fn names_that_would_be_syntax_errors_are_left_out() {
        let p = parameters(json!({"work mem": 1, "my-app.level": 1, "a.b.c": 1, "": 1, "my_app.level2": 1}), json!({}));
        let defaults = parameters(json!({}), json!({}));
        assert_eq!(p.keys().filter(|name| !defaults.contains_key(*name)).collect::<Vec<_>>(), ["my_app.level2"]);
    }
}
