//! Validates the dynamic configuration: finds values that the agent would ignore or misinterpret. As in Patroni, keys
//! that are not listed here can be used freely and may have any value.

use std::fmt;

use serde_json::{Map, Value};

use super::timing::Timing;
use super::units::{Quantity, whole};
use super::{cross_site, options, parameters, protection, slots, standby, takeover_after};

/// A value that has no effect or an unexpected one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mistake {
    /// The path of keys to the value.
    pub path: Vec<String>,
    /// What is wrong, as the end of a sentence that begins with the path.
    pub reason: String,
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` {}", self.path.join("."), self.reason)
    }
}

/// The values that a key accepts.
enum Rule {
    Flag,
    SyncMode,
    /// An integer and its minimum.
    Number(Quantity, i64),
    /// A list of strings.
    Lines,
    /// A list of names, or a string with names separated by commas.
    Names,
    Mapping(&'static [(&'static str, Rule)]),
    /// A string, or a list or mapping of options.
    Options,
    Text,
    /// Validated by the module that reads it.
    Checked(fn(&Value) -> Vec<Mistake>),
}

use Rule::{Checked, Flag, Lines, Mapping, Names, Number, Options, SyncMode, Text};

pub(super) const MANAGE_SLOTS: &str = "manage_synchronized_standby_slots";

const CLUSTER: &[(&str, Rule)] = &[
    ("ttl", Number(Quantity::Seconds, 20)),
    ("loop_wait", Number(Quantity::Seconds, 1)),
    ("retry_timeout", Number(Quantity::Seconds, 3)),
    ("maximum_lag_on_failover", Number(Quantity::Bytes, 0)),
    ("primary_race_backoff", Number(Quantity::Seconds, 0)),
    ("maximum_lag_on_syncnode", Number(Quantity::Bytes, -1)),
    ("max_timelines_history", Number(Quantity::Pieces, 0)),
    ("check_timeline", Flag),
    ("primary_start_timeout", Number(Quantity::Seconds, 0)),
    ("master_start_timeout", Number(Quantity::Seconds, 0)),
    ("primary_stop_timeout", Number(Quantity::Seconds, 0)),
    ("master_stop_timeout", Number(Quantity::Seconds, 0)),
    ("pooler_pause_timeout", Checked(super::pooler_pause_timeout::mistakes)),
    ("synchronous_mode", SyncMode),
    ("synchronous_mode_strict", Flag),
    ("synchronous_node_count", Number(Quantity::Pieces, 1)),
    (cross_site::KEY, Checked(cross_site::mistakes)),
    (MANAGE_SLOTS, Flag),
    ("failsafe_mode", Flag),
    ("takeover_after", Checked(takeover_after::mistakes)),
    ("takeover_asynchronous", Flag),
    ("pause", Flag),
    ("member_slots_ttl", Number(Quantity::Seconds, 0)),
    ("slots", Checked(slots::mistakes)),
    ("permanent_slots", Checked(slots::mistakes)),
    ("permanent_replication_slots", Checked(slots::mistakes)),
    ("ignore_slots", Checked(slots::ignored_mistakes)),
    ("standby_cluster", Checked(standby::mistakes)),
    ("postgresql", Mapping(POSTGRESQL)),
];

/// The `postgresql` section, which also exists in a node's own file.
const POSTGRESQL: &[(&str, Rule)] = &[
    ("use_pg_rewind", Flag),
    ("use_slots", Flag),
    ("use_unix_socket", Flag),
    ("remove_data_directory_on_rewind_failure", Flag),
    ("remove_data_directory_on_diverged_timelines", Flag),
    ("pg_hba", Lines),
    ("pg_ident", Lines),
    ("create_replica_methods", Names),
    ("create_replica_method", Names),
    ("basebackup", Options),
    ("callbacks", Mapping(&[])),
    ("recovery_conf", Mapping(&[])),
    ("pre_promote", Text),
    ("before_stop", Text),
    ("rewind", Checked(options::rewind_mistakes)),
    ("parameters", Checked(parameters::mistakes)),
    ("parameters_primary", Checked(parameters::role_mistakes)),
    ("parameters_replica", Checked(parameters::role_mistakes)),
    ("parameters_standby_leader", Checked(parameters::role_mistakes)),
    ("pg_hba_primary", Lines),
    ("pg_hba_replica", Lines),
    ("pg_hba_standby_leader", Lines),
    ("pg_ident_primary", Lines),
    ("pg_ident_replica", Lines),
    ("pg_ident_standby_leader", Lines),
    ("pg_hosts", Lines),
    ("pg_hosts_primary", Lines),
    ("pg_hosts_replica", Lines),
    ("pg_hosts_standby_leader", Lines),
];

/// Returns all invalid values in a dynamic configuration.
pub fn mistakes(dynamic: &Map<String, Value>) -> Vec<Mistake> {
    let mut wrong = of_keys(dynamic, CLUSTER);
    let use_slots = dynamic.get("postgresql").and_then(|section| section.get("use_slots"));
    if super::flag(dynamic.get(MANAGE_SLOTS)) == Some(true) && super::flag(use_slots) == Some(false) {
        let reason = "needs `postgresql.use_slots`: without it the standbys have no slots to wait for";
        wrong.push(Mistake::here(reason.into()).below(MANAGE_SLOTS));
    }
    wrong
}

/// Returns the invalid values in the `postgresql` section of a node's own file. Parameters that only the dynamic
/// configuration can set are ignored there, as in Patroni, and are not reported.
pub(super) fn local_mistakes(postgresql: &Map<String, Value>) -> Vec<Mistake> {
    let mut wrong = of_keys(postgresql, POSTGRESQL);
    wrong.retain(|mistake| mistake.path.first().is_none_or(|key| key != "parameters"));
    let shape = postgresql.get("parameters").filter(|value| !value.is_object() && !value.is_null());
    wrong.extend(shape.map(|value| Mistake { path: vec!["parameters".into()], reason: must_be("a mapping", value) }));
    wrong
}

/// Returns why a user may not store this configuration: invalid values, and misspelt or misplaced keys that protect data.
pub fn objections(dynamic: &Map<String, Value>) -> Vec<Mistake> {
    [mistakes(dynamic), protection::stray_keys(dynamic)].concat()
}

/// Returns the invalid values in `patched` that `patch` has set. Others may have been stored by an older version.
pub fn mistakes_of_patch(patched: &Map<String, Value>, patch: &Map<String, Value>) -> Vec<Mistake> {
    let mut wrong = mistakes(patched);
    let sets_use_slots = has_set(patch, &["postgresql".into(), "use_slots".into()]);
    wrong.retain(|mistake| has_set(patch, &mistake.path) || (sets_use_slots && mistake.path == [MANAGE_SLOTS]));
    wrong.extend(protection::stray_keys(patched).into_iter().filter(|mistake| has_set(patch, &mistake.path)));
    wrong
}

fn has_set(patch: &Map<String, Value>, path: &[String]) -> bool {
    let Some((key, below)) = path.split_first() else { return true };
    match patch.get(key) {
        None => false,
        Some(Value::Object(patch)) => has_set(patch, below),
        Some(_) => true,
    }
}

/// Logs the invalid values in a stored configuration, except those that were already in `before`.
pub fn warn(dynamic: &Map<String, Value>, before: Option<&Map<String, Value>>) {
    let known = before.map(mistakes).unwrap_or_default();
    for mistake in mistakes(dynamic).iter().filter(|mistake| !known.contains(mistake)) {
        let instead = match mistake.path.join(".").as_str() {
            "postgresql" | "postgresql.parameters" => "keeps the former value",
            cross_site::KEY => "keeps `remote_only` if that was in force, and otherwise uses `prefer_remote`",
            "synchronous_mode" | "synchronous_mode_strict" => "treats it as true, so commits may have to wait",
            "synchronous_node_count" => "keeps the former value",
            MANAGE_SLOTS => "treats it as true, so logical consumers may have to wait",
            _ => "uses the default or the nearest valid value",
        };
        tracing::warn!("invalid value in the dynamic configuration: {mistake}. The agent {instead}");
    }
    if let Some(conflict) =
        Timing::conflict(dynamic).filter(|now| before.and_then(Timing::conflict).as_ref() != Some(now))
    {
        tracing::warn!("conflicting values in the dynamic configuration: {conflict}");
    }
}

fn of_keys(map: &Map<String, Value>, rules: &[(&str, Rule)]) -> Vec<Mistake> {
    let known = map.iter().filter(|(_, value)| !value.is_null());
    let checked = known.filter_map(|(key, value)| {
        let (_, rule) = rules.iter().find(|(name, _)| name == key)?;
        Some(rule.check(value).into_iter().map(move |mistake| mistake.below(key)))
    });
    checked.flatten().collect()
}

impl Mistake {
    /// A mistake that concerns the checked value as a whole.
    pub(super) fn here(reason: String) -> Mistake {
        Mistake { path: Vec::new(), reason }
    }

    pub(super) fn below(mut self, key: &str) -> Mistake {
        self.path.insert(0, key.to_owned());
        self
    }
}

/// `must be ..., not ...`. Only short values are quoted, because a long string may be a command with a password in it.
pub(super) fn must_be(expected: &str, found: &Value) -> String {
    const SHORT: usize = 40;
    let found = match found {
        Value::Array(_) => "a list".to_owned(),
        Value::Object(_) => "a mapping".to_owned(),
        Value::String(text) if text.len() > SHORT => "a long string".to_owned(),
        value => value.to_string(),
    };
    format!("must be {expected}, not {found}")
}

impl Rule {
    fn check(&self, value: &Value) -> Vec<Mistake> {
        let texts = |value: &Value| value.as_array().is_some_and(|items| items.iter().all(Value::is_string));
        let (fits, expected) = match self {
            Checked(check) => return check(value),
            Mapping(rules) if value.is_object() => return value.as_object().map_or(Vec::new(), |m| of_keys(m, rules)),
            Mapping(_) => (false, "a mapping".to_owned()),
            Flag => (is_flag(value), "true or false".to_owned()),
            SyncMode => {
                let quorum = value.as_str().is_some_and(|text| text.eq_ignore_ascii_case("quorum"));
                (quorum || is_flag(value), "true, false or quorum".to_owned())
            }
            Number(quantity, least) => (
                whole(value, *quantity).is_some_and(|number| number >= *least),
                format!("{quantity}, at least {least}"),
            ),
            Lines => (texts(value), "a list of strings".to_owned()),
            Names => (texts(value) || value.is_string(), "a list of names".to_owned()),
            Options => (value.is_array() || value.is_object(), "a list of options".to_owned()),
            Text => (value.is_string(), "a string".to_owned()),
        };
        if fits { Vec::new() } else { vec![Mistake::here(must_be(&expected, value))] }
    }
}

/// Of all numbers, only 0 and 1 are accepted as flags.
fn is_flag(value: &Value) -> bool {
    super::flag(Some(value)).is_some() && value.as_f64().is_none_or(|number| number == 0.0 || number == 1.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn wrong(dynamic: Value) -> Vec<String> {
        mistakes(dynamic.as_object().unwrap()).iter().map(Mistake::to_string).collect()
    }

    #[test]
    fn values_that_patroni_accepts_are_valid() {
        let good = json!({
            "ttl": "30", "loop_wait": 10.0, "retry_timeout": "10s", "maximum_lag_on_failover": "1MB",
            "maximum_lag_on_syncnode": "-1", "primary_start_timeout": "5min", "synchronous_mode": "Quorum",
            "synchronous_mode_strict": "on", "failsafe_mode": 1, "pause": null, "member_slots_ttl": "0",
            "slots": {"a": null, "b": 0, "c": {"database": "d", "plugin": "p"}}, "ignore_slots": [{"name": "x"}],
            "standby_cluster": {"host": "h", "port": "5432"}, "of_our_own": {"ttl": "abc"},
            "postgresql": {
                "use_slots": "yes", "pg_hba": ["local all all trust"], "basebackup": [{"max-rate": "1M"}, "verbose"],
                "create_replica_methods": "a, basebackup", "of_our_own": 1, "callbacks": {"on_start": "x"},
                "parameters": {"max_connections": "101", "wal_keep_size": "1GB", "wal_keep_segments": 8, "work_mem": "?",
                    "hot_standby": true, "wal_level": "logical", "archive_command": null},
            },
        });
        assert_eq!(wrong(good), Vec::<String>::new());
        assert_eq!(wrong(json!({"standby_cluster": null, "slots": {}, "postgresql": null})), Vec::<String>::new());
    }

    #[test]
    fn values_without_effect_are_reported_with_the_expected_type() {
        for (dynamic, reason) in [
            (json!({"ttl": "abc"}), "`ttl` must be a number of seconds, at least 20, not \"abc\""),
            (json!({"ttl": 5}), "`ttl` must be a number of seconds, at least 20, not 5"),
            (json!({"ttl": 1e300}), "`ttl` must be a number of seconds, at least 20, not 1e+300"),
            (json!({"loop_wait": [10]}), "`loop_wait` must be a number of seconds, at least 1, not a list"),
            (
                json!({"maximum_lag_on_failover": "1min"}),
                "`maximum_lag_on_failover` must be a number of bytes, at least 0",
            ),
            (json!({"synchronous_mode": "maybe"}), "`synchronous_mode` must be true, false or quorum, not \"maybe\""),
            (json!({"pause": 2}), "`pause` must be true or false, not 2"),
            (json!({"slots": {"A": null}}), "`slots.A` "),
            (json!({"slots": {"a": {"type": "logical"}}}), "`slots.a` "),
            (json!({"slots": ["a"]}), "`slots` must be a mapping"),
            (json!({"ignore_slots": {"name": "x"}}), "`ignore_slots` must be a list of mappings"),
            (json!({"standby_cluster": {"host": "h", "port": "x"}}), "`standby_cluster.port` "),
            (json!({"standby_cluster": {"primary_slot_name": "s"}}), "`standby_cluster` "),
            (json!({"postgresql": []}), "`postgresql` must be a mapping, not a list"),
            (json!({"postgresql": {"use_pg_rewind": "maybe"}}), "`postgresql.use_pg_rewind` must be true or false"),
            (json!({"postgresql": {"pg_hba": "local all all trust"}}), "`postgresql.pg_hba` must be a list of strings"),
            (json!({"postgresql": {"parameters": "a = 1"}}), "`postgresql.parameters` must be a mapping"),
            (
                json!({"postgresql": {"parameters": {"max_connections": "many"}}}),
                "`postgresql.parameters.max_connections` ",
            ),
            (
                json!({"postgresql": {"parameters_replica": {"wal_level": "logical"}}}),
                "`postgresql.parameters_replica.",
            ),
            (json!({"postgresql": {"pg_hba_primary": "local all all trust"}}), "`postgresql.pg_hba_primary` must be"),
            (json!({"postgresql": {"rewind": ["dry-run"]}}), "`postgresql.rewind` must not contain `dry-run`"),
            (json!({"postgresql": {"parameters": {"work mem": "1MB"}}}), "`postgresql.parameters.work mem` is not"),
            (json!({"postgresql": {"parameters": {"port": 1}}}), "`postgresql.parameters.port` "),
            (json!({"postgresql": {"parameters": {"work_mem": ["1MB"]}}}), "`postgresql.parameters.work_mem` "),
        ] {
            let found = wrong(dynamic);
            assert!(found.len() == 1 && found[0].starts_with(reason), "{reason}: {found:?}");
        }
    }

    #[test]
    fn a_patch_is_only_checked_for_the_keys_that_it_sets() {
        let of = |patched: Value, patch: Value| {
            mistakes_of_patch(patched.as_object().unwrap(), patch.as_object().unwrap()).len()
        };
        let stored = json!({"ttl": "abc", "loop_wait": 5, "postgresql": {"use_slots": "maybe", "use_pg_rewind": true}});
        assert_eq!(of(stored.clone(), json!({"loop_wait": 5, "postgresql": {"use_pg_rewind": true}})), 0);
        assert_eq!(of(stored.clone(), json!({"ttl": "abc"})), 1);
        assert_eq!(of(stored, json!({"postgresql": {"use_slots": "maybe"}})), 1);
    }

    #[test]
    fn a_patch_cannot_take_the_slots_that_consumers_wait_for() {
        let patch = json!({"postgresql": {"use_slots": false}});
        let patched = json!({MANAGE_SLOTS: true, "postgresql": {"use_slots": false}});
        assert_eq!(mistakes_of_patch(patched.as_object().unwrap(), patch.as_object().unwrap()).len(), 1);
    }

    #[test]
    fn parameters_of_the_dynamic_configuration_are_not_checked_in_a_nodes_file() {
        let of = |section: Value| local_mistakes(section.as_object().unwrap()).len();
        assert_eq!(of(json!({"use_slots": true, "parameters": {"port": 1, "max_connections": 5}})), 0);
        assert_eq!(of(json!({"use_pg_rewind": "maybe", "parameters": "max_connections = 100"})), 2);
    }
}
