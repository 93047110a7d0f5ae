//! The mistake that students have to find: a mutant that changes only the topology of its lab. The check that must
//! detect the mutant then also shows the student that something is wrong.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Map, Value, json};

use labrun_lab::declared::Declared;
use labrun_lab::diagnostic::File;
use labrun_lab::library::LAB_FILE;
use labrun_lab::{Code, Loaded, yaml};
use labrun_mutants::{Mutant, edited};

/// The key of the only part of a lab that students change.
const TOPOLOGY: &str = "topology";
/// Its key for the nodes.
pub const NODES: &str = "nodes";
/// The mutant of each lab that students get. It is named here, because no rule can tell whether a mistake belongs to the topic.
const MUTANTS: [(&str, &str); 23] = [
    ("asynchronous", "it-is-synchronous"),
    ("backup-restore", "archiving-is-off"),
    ("cascading", "the-tag-names-nobody"),
    ("connection-storm", "haproxy-has-too-few"),
    ("disk-full", "more-wal-than-disk"),
    ("ensemble", "only-two-servers"),
    ("fast-failover", "only-health-checks"),
    ("forked-timelines", "without-pg-rewind"),
    ("frozen-agent", "the-lease-outlives-ttl"),
    ("ha-postgres", "synchronous-mode-off"),
    ("ha-postgres-etcd", "wrong-port-of-etcd"),
    ("maintenance", "paused-from-the-start"),
    ("major-upgrade", "wal-level-replica"),
    ("partition", "the-leader-stays-without-the-dcs"),
    ("pgbouncer", "a-connection-per-client"),
    ("quorum", "nobody-waits"),
    ("reads", "only-synchronous-standbys-serve-reads"),
    ("rolling-restart", "one-standby-is-not-in-the-quorum"),
    ("second-site", "not-a-standby-cluster"),
    ("streaming-replication", "without-wal-log-hints"),
    ("tls", "certificate-for-another-host"),
    ("transactions", "another-default-level"),
    ("wal-gone", "too-little-is-kept"),
];

/// The warnings that a lab gets with its mutant. Validating all labs would take seconds, so a test does that instead.
const WARNINGS: &[(&str, Code)] = &[("ha-postgres-etcd", Code::OwnSetting)];

/// A mistake in the topology of a lab.
#[derive(Debug)]
pub struct Mistake {
    /// The mutant with this mistake.
    pub mutant: Mutant,
    /// The lab file with the mistake.
    pub lab: Value,
    /// The settings that are wrong.
    pub changes: Vec<Change>,
    /// The node that the lab lacks, if that is the mistake. The other changes then follow from it.
    pub missing_node: Option<String>,
    /// The codes of the warnings about it. They would name the correction.
    pub warnings: BTreeSet<String>,
}

/// A setting that is wrong.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// Its path below `topology`.
    pub path: Vec<String>,
    /// The wrong value; none if the setting is missing.
    pub wrong: Option<Value>,
    /// The correct value; none if the setting must be removed.
    pub right: Option<Value>,
}

/// The content of a lab file, without comments.
pub fn content(text: &str) -> Option<Value> {
    let file = Arc::new(File::new(LAB_FILE, text));
    Some(yaml::parse(&file).ok()?.to_value())
}

/// The mistake of a lab whose file has the content `right`; `None` if it has no mutant for the course.
pub fn of(loaded: &Loaded, right: &Value) -> Option<Mistake> {
    let (_, name) = MUTANTS.iter().find(|(lab, _)| *lab == loaded.lab.file.name)?;
    let mutant = labrun_mutants::named(&loaded.library, name).ok()?;
    let is_in_files = mutant.by_hand.is_empty() && mutant.before.is_empty();
    if !is_in_files || mutant.edits.iter().any(|edit| edit.file != LAB_FILE) {
        return None;
    }

    // A test shows that these mutants change nothing else.
    let text = mutant.edits.iter().try_fold(loaded.source_text.clone(), |text, edit| edited(&text, edit)).ok()?;
    let mut lab = right.clone();
    lab[TOPOLOGY] = content(&yaml::sections(&text, &[TOPOLOGY]))?[TOPOLOGY].take();

    let own_warnings = WARNINGS.iter().filter(|(lab, _)| *lab == loaded.lab.file.name);
    let warnings = own_warnings.map(|(_, code)| code.to_string()).collect();
    let mut changes = Vec::new();
    compare(Some(&lab[TOPOLOGY]), Some(&right[TOPOLOGY]), &mut Vec::new(), &mut changes);
    let nodes = right[TOPOLOGY][NODES].as_object().into_iter().flatten();
    let missing_node = nodes.map(|(name, _)| name.clone()).find(|name| lab[TOPOLOGY][NODES].get(name).is_none());
    (!changes.is_empty()).then_some(Mistake { mutant, lab, changes, missing_node, warnings })
}

/// A lab file whose checks expect what the correct lab describes, whatever its topology is.
pub fn with_expectations(lab: &Value, correct: &Loaded) -> Value {
    let (mut lab, Declared { mode, sync_standbys, slots, .. }) = (lab.clone(), Declared::of(&correct.lab.file));
    if let Some(keys) = lab.as_object_mut().filter(|_| correct.lab.file.topology.dcs().is_some()) {
        let before_topology = keys.keys().position(|key| key == TOPOLOGY).unwrap_or(0);
        let expects = json!({"mode": mode, "sync_standbys": sync_standbys, "slots": slots});
        keys.shift_insert(before_topology, "expects".to_owned(), expects);
    }
    lab
}

/// Collects the settings that differ. A mapping that exists on only one side is the setting, unless it has a single key.
fn compare(wrong: Option<&Value>, right: Option<&Value>, path: &mut Vec<String>, changes: &mut Vec<Change>) {
    let none = Map::new();
    let keys = |value: Option<&Value>| value.map_or(Some(&none), Value::as_object).cloned();
    match (keys(wrong), keys(right)) {
        _ if wrong == right => {}
        (Some(a), Some(b)) if (wrong.is_some() && right.is_some()) || a.len() + b.len() == 1 => {
            let only_right = b.keys().filter(|key| !a.contains_key(*key));
            for key in a.keys().chain(only_right) {
                path.push(key.clone());
                compare(a.get(key), b.get(key), path, changes);
                path.pop();
            }
        }
        _ => changes.push(Change { path: path.clone(), wrong: wrong.cloned(), right: right.cloned() }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_settings_that_differ_are_named() {
        let wrong = json!({"a": {"x": 1, "y": [1]}, "b": {"tags": {"nosync": true}}, "c": 1});
        let right = json!({"a": {"x": 1, "y": [2]}, "b": {}, "c": 1, "d": {"e": {"host": 1, "port": 2}}});
        let mut changes = Vec::new();
        compare(Some(&wrong), Some(&right), &mut Vec::new(), &mut changes);
        let shown = |change: &Change| (change.path.join("."), change.wrong.clone(), change.right.clone());
        assert_eq!(
            changes.iter().map(shown).collect::<Vec<_>>(),
            [
                ("a.y".to_owned(), Some(json!([1])), Some(json!([2]))),
                ("b.tags.nosync".to_owned(), Some(json!(true)), None),
                ("d.e".to_owned(), None, Some(json!({"host": 1, "port": 2}))),
            ]
        );
    }
}
