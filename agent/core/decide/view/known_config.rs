//! The last dynamic configuration that this node has seen. It stays in force if the store loses it.
//!
//! Defaults or `bootstrap.dcs` in its place would switch synchronous mode off and drop permanent slots.

use std::hash::{DefaultHasher, Hash, Hasher};

use crate::cluster::{Cluster, DynamicConfig, Versioned};
use crate::config::flag;

/// How many replaced configurations are recognised.
const REPLACED: usize = 100;

/// The last configuration in the store, or `bootstrap.dcs` if this node has never seen one.
#[derive(Debug, Clone, Default)]
pub struct KnownConfig {
    pub value: DynamicConfig,
    /// It comes from the store, so this node has been a member of a cluster.
    pub is_from_store: bool,
    /// The version of the key when it last had this value.
    version: i64,
    /// Hashes of the values before it.
    replaced: Vec<u64>,
    damage: Option<Damage>,
}

/// Why the config key is ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    /// It is empty or not a JSON object. Patroni ignores such a key too.
    Garbage,
    /// The store was restored from a backup.
    Outdated,
}

impl KnownConfig {
    /// `saved` is the contents of `patroni.dynamic.json`.
    pub fn at_start(saved: Option<DynamicConfig>, initial: DynamicConfig) -> KnownConfig {
        KnownConfig { is_from_store: saved.is_some(), value: saved.unwrap_or(initial), ..KnownConfig::default() }
    }

    /// Adopts the config key, or puts the known value in its place if it is damaged. Returns a warning if that is new.
    pub fn learn(&mut self, key: &mut Option<Versioned<DynamicConfig>>) -> Option<&'static str> {
        let before = self.damage.take();
        let key = key.as_mut()?;
        if key.value != self.value && self.is_from_store {
            // A lower version alone proves nothing: an operator may have filled a new store with new settings.
            let is_outdated = key.version < self.version && self.replaced.contains(&hash(&key.value));
            // They may also have returned to earlier ones, and a leader may rely on these.
            let is_outdated = is_outdated && !has_other_safeguards(&key.value, &self.value);
            let is_garbage = key.value.0.is_empty();
            self.damage = is_garbage.then_some(Damage::Garbage).or(is_outdated.then_some(Damage::Outdated));
            if let Some(damage) = self.damage {
                key.value = self.value.clone();
                return (before != self.damage).then_some(match damage {
                    Damage::Garbage => "the config key is empty or not a JSON object: keeping the last configuration",
                    Damage::Outdated => "the config key has gone back to an earlier value: keeping the newer one",
                });
            }
            self.replaced.truncate(REPLACED - 1);
            self.replaced.insert(0, hash(&self.value));
        }
        self.value.clone_from(&key.value);
        (self.version, self.is_from_store) = (key.version, true);
        None
    }

    /// Whether this node writes the config key again. A missing or invalid key is left to the leader, since other nodes may
    /// have missed a change. An outdated one is replaced by any node that knows better, since the leader may not.
    pub(in crate::decide) fn needs_repair(&self, cluster: &Cluster, leads: bool) -> bool {
        match self.damage {
            Some(Damage::Outdated) => true,
            Some(Damage::Garbage) => leads,
            None => leads && cluster.config.is_none(),
        }
    }
}

/// Whether `stored` has a mode switched on that limits who may lead, and `known` has not.
fn has_other_safeguards(stored: &DynamicConfig, known: &DynamicConfig) -> bool {
    let is_on = |config: &DynamicConfig, mode| config.get(mode).is_some_and(|value| flag(Some(value)) != Some(false));
    ["failsafe_mode", "synchronous_mode"].into_iter().any(|mode| is_on(stored, mode) && !is_on(known, mode))
}

fn hash(config: &DynamicConfig) -> u64 {
    let mut hasher = DefaultHasher::new();
    config.to_json().hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::Write;

    const FIRST: &str = r#"{"ttl":30}"#;
    const SECOND: &str = r#"{"ttl":30,"synchronous_mode":true}"#;

    fn config(text: &str) -> DynamicConfig {
        DynamicConfig::parse(text.as_bytes()).unwrap_or_default()
    }

    /// What the leader and another node write after they have seen these keys.
    fn repairs(keys: &[Option<(&str, i64)>]) -> [Option<Write>; 2] {
        let (mut known, mut cluster) = (KnownConfig::at_start(None, config(FIRST)), Cluster::default());
        for key in keys {
            cluster.config = key.map(|(text, version)| Versioned { value: config(text), version });
            known.learn(&mut cluster.config);
            assert!(cluster.config.as_ref().is_none_or(|key| key.value == known.value));
        }
        let write =
            Write::Config { json: known.value.to_json(), version: cluster.config.as_ref().map(|key| key.version) };
        [true, false].map(|leads| known.needs_repair(&cluster, leads).then(|| write.clone()))
    }

    fn second(version: Option<i64>) -> Option<Write> {
        Some(Write::Config { json: SECOND.into(), version })
    }

    #[test]
    fn the_leader_replaces_a_missing_or_invalid_key_with_the_last_configuration() {
        assert_eq!(repairs(&[Some((SECOND, 5)), None]), [second(None), None]);
        for garbage in ["x", "{}", "[1]", ""] {
            assert_eq!(repairs(&[Some((SECOND, 5)), Some((garbage, 6))]), [second(Some(6)), None], "{garbage}");
        }
        assert_eq!(repairs(&[Some((SECOND, 5)), Some(("x", 6)), Some((SECOND, 7))]), [None, None]);
    }

    #[test]
    fn a_cluster_without_settings_keeps_its_empty_key() {
        assert_eq!(repairs(&[Some(("{}", 0)), Some(("{}", 0))]), [None, None]);
    }

    #[test]
    fn a_restored_key_is_replaced_but_no_change_by_an_operator() {
        let after = |key| repairs(&[Some((FIRST, 4)), Some((SECOND, 5)), Some(key)]);
        assert_eq!(after((FIRST, 4)), [second(Some(4)), second(Some(4))]);
        assert_eq!(after((FIRST, 6)), [None, None], "the change was undone");
        assert_eq!(after((r#"{"ttl":40}"#, 0)), [None, None], "a new store has other settings");
    }
}
