//! A lab as a run has it. The topology of an attached cluster is made from its project, also from files that Git ignores.

use labrun_lab::model::{LabFile, MASK, Topology};
use labrun_topology::Plan;
use labrun_topology::secrets::PrivateWords;
use serde_json::{Map, Value};

/// The settings that stay of an ignored file of Patroni, at its top or below `bootstrap.dcs`. Reports and questions depend on
/// them, and the cluster itself shows them to the checks.
const KEPT: [&str; 25] = [
    "scope",
    "ttl",
    "loop_wait",
    "retry_timeout",
    "maximum_lag_on_failover",
    "synchronous_mode",
    "synchronous_mode_strict",
    "synchronous_node_count",
    "failsafe_mode",
    "pause",
    "tags/nofailover",
    "tags/failover_priority",
    "tags/nosync",
    "tags/sync_priority",
    "tags/noloadbalance",
    "tags/nostream",
    "tags/replicatefrom",
    "postgresql/use_slots",
    "postgresql/use_pg_rewind",
    "postgresql/authentication/superuser/username",
    "postgresql/parameters/wal_level",
    "postgresql/parameters/wal_keep_size",
    "postgresql/parameters/archive_mode",
    "postgresql/parameters/recovery_min_apply_delay",
    "postgresql/recovery_conf/recovery_min_apply_delay",
];
/// Of these, they need to know only that they are set.
const KEPT_WITHOUT_VALUE: [&str; 2] = ["postgresql/parameters/archive_command", "standby_cluster/host"];

/// The lab without what only ignored files say.
pub(crate) fn lab(file: &LabFile, plan: &Plan) -> LabFile {
    if plan.ignored_files.is_empty() {
        return file.clone();
    }
    let hides_patroni = plan.project.iter().any(|file| file.secret && plan.ignored_files.contains(&file.path));
    LabFile { topology: topology(&file.topology, &plan.private_words(), hides_patroni), ..file.clone() }
}

fn topology(original: &Topology, private: &PrivateWords, hides_patroni: bool) -> Topology {
    let mut public = original.clone();
    let Ok(mut tree) = serde_json::to_value(original) else { return public };
    let mut places = vec!["/defaults/postgres/patroni".to_owned()];
    places.extend(original.postgres_nodes().map(|(name, _)| format!("/nodes/{name}/patroni")));
    for place in places.iter().filter(|_| hides_patroni) {
        if let Some(settings) = tree.pointer_mut(place) {
            *settings = chosen(settings, "").unwrap_or_else(|| Map::new().into());
        }
    }

    let mut changes = vec![(String::new(), tree.clone())];
    collect_masked(&tree, "", private, &mut changes);
    for (place, value) in changes {
        let mut changed = tree.clone();
        if let Some(old) = changed.pointer_mut(&place) {
            *old = value;
        }
        // A setting that accepts only certain words, such as a time or a mode, has no room for a secret.
        if let Ok(valid) = serde_json::from_value(changed.clone()) {
            (public, tree) = (valid, changed);
        }
    }
    public
}

/// What stays of the settings at this place, such as `/bootstrap/dcs`.
fn chosen(settings: &Value, place: &str) -> Option<Value> {
    let Value::Object(entries) = settings else {
        if is_one_of(&KEPT_WITHOUT_VALUE, place) {
            return Some(MASK.into());
        }
        return is_one_of(&KEPT, place).then(|| settings.clone());
    };
    let mut kept = Map::new();
    for (key, value) in entries {
        kept.extend(chosen(value, &format!("{place}/{key}")).map(|value| (key.clone(), value)));
    }
    (!kept.is_empty()).then(|| kept.into())
}

fn is_one_of(settings: &[&str], place: &str) -> bool {
    settings.contains(&place.trim_start_matches("/bootstrap/dcs").trim_start_matches('/'))
}

/// Adds the place and the masked form of each text with a private word.
fn collect_masked(value: &Value, place: &str, private: &PrivateWords, changes: &mut Vec<(String, Value)>) {
    match value {
        Value::Object(entries) => {
            for (key, value) in entries {
                let key = key.replace('~', "~0").replace('/', "~1");
                collect_masked(value, &format!("{place}/{key}"), private, changes);
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                collect_masked(item, &format!("{place}/{index}"), private, changes);
            }
        }
        Value::String(text) => {
            let is_kept = place.split_once("/patroni").is_some_and(|(_, setting)| is_one_of(&KEPT, setting));
            let mut masked = text.clone();
            private.mask(&mut masked);
            // The store and the REST API name the members, so the facts have these names anyway.
            if masked != *text && !is_kept && !place.ends_with("/member") {
                changes.push((place.to_owned(), masked.into()));
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use labrun_lab::declared::Declared;
    use serde_json::json;

    use super::*;

    #[test]
    fn an_ignored_file_leaves_only_what_the_cluster_shows() {
        let patroni = json!({
            "scope": "shop",
            "bootstrap": {"dcs": {"synchronous_mode": "quorum"}, "users": {"zq7": {"options": ["createdb"]}}},
            "postgresql": {"parameters": {"max_connections": 137, "archive_command": "push zq7"}},
        });
        let defaults = json!({"postgres": {"image": "zq7/postgres:15", "patroni": patroni}});
        let nodes = json!({"a": {"kind": "postgres", "patroni": {"tags": {"nosync": true, "rack": "zq7"}}}});
        let original = serde_json::from_value(json!({"defaults": defaults, "nodes": nodes})).unwrap();
        let private = PrivateWords::of([("zq7 shop quorum", true)]);

        let public = json!(topology(&original, &private, true));
        let kept = json!({
            "scope": "shop",
            "bootstrap": {"dcs": {"synchronous_mode": "quorum"}},
            "postgresql": {"parameters": {"archive_command": MASK}},
        });
        assert_eq!(public["defaults"]["postgres"]["patroni"], kept);
        assert_eq!(public["nodes"]["a"]["patroni"], json!({"tags": {"nosync": true}}));
        assert_eq!(public["defaults"]["postgres"]["image"], "********/postgres:15");
    }

    #[test]
    fn reports_and_questions_get_the_same_values() {
        for name in ["ha-postgres", "quorum", "backup-restore", "cascading", "reads", "second-site", "wal-gone"] {
            let file = labrun_lab::load(name).unwrap().lab.file;
            let public = LabFile { topology: topology(&file.topology, &PrivateWords::default(), true), ..file.clone() };
            assert_eq!(json!(Declared::of(&public)), json!(Declared::of(&file)), "{name}");
        }
    }
}
