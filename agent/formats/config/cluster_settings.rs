//! The settings that decide how a cluster replicates and fails over. They need no node's file, so the agent, the
//! description of a lab and the observers of a running cluster all read them here.

use std::time::Duration;

use serde_json::{Map, Value};

use super::cross_site::CrossSite;
use super::flag;
use super::standby::StandbyCluster;
use super::timing::Timing;
use super::units::{Quantity, whole};
use crate::cluster::Cluster;

/// Patroni's `synchronous_mode` and `synchronous_mode_strict`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SyncMode {
    Off,
    /// Commits wait for the selected standbys; with `strict`, even if there are none.
    On {
        strict: bool,
    },
    /// Commits wait for any `synchronous_node_count` of the standbys, and a new leader needs the votes of a quorum.
    Quorum {
        strict: bool,
    },
}

impl Cluster {
    /// Whether the standbys in the sync key form a quorum, so that not each of them is synchronous.
    pub fn is_quorum_mode(&self) -> bool {
        self.config.as_ref().is_some_and(|config| SyncMode::written_in(&config.value.0).is_quorum())
    }
}

impl SyncMode {
    /// The mode that a dynamic configuration names. In a standby cluster, it applies only after the promotion.
    pub fn written_in(dynamic: &Map<String, Value>) -> SyncMode {
        let strict = flag(dynamic.get("synchronous_mode_strict")).unwrap_or(false);
        match dynamic.get("synchronous_mode") {
            Some(Value::String(text)) if text.eq_ignore_ascii_case("quorum") => SyncMode::Quorum { strict },
            value if flag(value) == Some(true) => SyncMode::On { strict },
            _ => SyncMode::Off,
        }
    }

    /// Whether the agents select synchronous standbys, with or without a quorum.
    pub fn is_on(self) -> bool {
        self != SyncMode::Off
    }

    pub fn is_quorum(self) -> bool {
        matches!(self, SyncMode::Quorum { .. })
    }

    pub fn is_strict(self) -> bool {
        matches!(self, SyncMode::On { strict: true } | SyncMode::Quorum { strict: true })
    }
}

/// The effective values of a dynamic configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClusterSettings {
    pub ttl: Duration,
    pub loop_wait: Duration,
    pub retry_timeout: Duration,
    /// Always off in a standby cluster, which has no commits of its own.
    pub sync_mode: SyncMode,
    pub sync_node_count: usize,
    /// `synchronous_cross_site`.
    pub cross_site: CrossSite,
    pub is_standby_cluster: bool,
    pub failsafe_mode: bool,
    pub pause: bool,
    /// `None` if early takeovers are off.
    pub takeover_after: Option<Duration>,
}

impl ClusterSettings {
    pub fn new(dynamic: &Map<String, Value>) -> ClusterSettings {
        let timing = Timing::of(dynamic).adjusted();
        let is_standby_cluster = StandbyCluster::of(dynamic, |_| None).is_some();
        let node_count = dynamic.get("synchronous_node_count").and_then(|value| whole(value, Quantity::Pieces));

        ClusterSettings {
            ttl: Duration::from_secs(timing.ttl),
            loop_wait: Duration::from_secs(timing.loop_wait),
            retry_timeout: Duration::from_secs(timing.retry_timeout),
            sync_mode: if is_standby_cluster { SyncMode::Off } else { SyncMode::written_in(dynamic) },
            sync_node_count: node_count.unwrap_or(1).max(1) as usize,
            cross_site: CrossSite::written_in(dynamic),
            is_standby_cluster,
            failsafe_mode: flag(dynamic.get("failsafe_mode")).unwrap_or(false),
            pause: flag(dynamic.get("pause")).unwrap_or(false),
            takeover_after: super::takeover_after::of(dynamic, SyncMode::written_in(dynamic)),
        }
    }

    /// A document that is no mapping gives the defaults.
    pub fn from_document(dynamic: &Value) -> ClusterSettings {
        ClusterSettings::new(dynamic.as_object().unwrap_or(&Map::new()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn numbers_and_words_are_read_like_booleans() {
        let is_on = |mode| ClusterSettings::from_document(&json!({"synchronous_mode": mode})).sync_mode.is_on();
        assert_eq!([json!(1), json!("yes"), json!("Quorum")].map(is_on), [true; 3]);
        assert_eq!([json!(0), json!("false"), json!("no"), json!(null)].map(is_on), [false; 4]);
        assert_eq!(ClusterSettings::from_document(&json!({"synchronous_node_count": "2"})).sync_node_count, 2);
    }
}
