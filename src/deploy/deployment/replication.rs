//! How the clusters replicate. This is read from their stores, because `labrun config` and steps can change it.

use serde::Serialize;
use serde_json::Value;

use crate::Deployment;
use labrun_formats::config::{ClusterSettings, StandbyNames, SyncMode};
use labrun_observe::observer::QUESTION_LIMIT;

/// The mode of replication that a cluster is set to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Replication {
    /// Commits wait for no standby.
    Asynchronous,
    /// They wait for the standbys in the sync key.
    Synchronous,
    /// They wait for some of them.
    Quorum,
    /// `synchronous_standby_names` is set without `synchronous_mode`.
    Manual,
    /// The cluster follows another one.
    StandbyCluster,
    /// Its configuration could not be read.
    Unknown,
}

impl Deployment {
    /// The scope and the mode of each cluster with agents.
    pub async fn replication(&self) -> Vec<(&str, Replication)> {
        let mut modes = Vec::new();
        if !self.has_postgres() || self.is_plain() {
            return modes;
        }
        for scope in self.clusters() {
            let key = self.dcs_reader_of(scope, QUESTION_LIMIT).get("config").await.ok().flatten();
            let files = self.members_of(scope).filter_map(|node| self.planned(&node.name)?.config());
            let own: Vec<Value> = files.filter_map(|file| labrun_lab::yaml::of_patroni(&file.content).ok()).collect();
            modes.push((scope, key.map_or(Replication::Unknown, |key| mode(&key.data, &own))));
        }
        modes
    }

    /// The scope of each cluster with agents, and whether it is paused; `None` if its configuration could not be read.
    pub async fn pauses(&self) -> Vec<(&str, Option<bool>)> {
        if !self.has_postgres() || self.is_plain() {
            return Vec::new();
        }
        let read = |scope| async move {
            let key = self.dcs_reader_of(scope, QUESTION_LIMIT).get("config").await.ok().flatten();
            let config = key.and_then(|key| serde_json::from_str::<Value>(&key.data).ok());
            (scope, config.map(|config| ClusterSettings::from_document(&config).pause))
        };
        futures_util::future::join_all(self.clusters().into_iter().map(read)).await
    }
}

/// The mode that follows from the dynamic configuration and the nodes' own files.
fn mode(dynamic: &str, own: &[Value]) -> Replication {
    let Ok(dynamic) = serde_json::from_str::<Value>(dynamic) else { return Replication::Unknown };
    let settings = ClusterSettings::from_document(&dynamic);
    let names_standbys = |file: &Value| StandbyNames::written_in(file, &dynamic).is_some();
    match settings.sync_mode {
        _ if settings.is_standby_cluster => Replication::StandbyCluster,
        SyncMode::Quorum { .. } => Replication::Quorum,
        SyncMode::On { .. } => Replication::Synchronous,
        SyncMode::Off if own.iter().chain([&Value::Null]).any(names_standbys) => Replication::Manual,
        SyncMode::Off => Replication::Asynchronous,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mode_follows_from_the_stored_configuration() {
        let names = r#"{"postgresql": {"parameters": {"synchronous_standby_names": "*"}}}"#;
        for (dynamic, expected) in [
            ("{}", Replication::Asynchronous),
            (r#"{"synchronous_mode": "on"}"#, Replication::Synchronous),
            (r#"{"synchronous_mode": "quorum"}"#, Replication::Quorum),
            (r#"{"synchronous_mode": true, "standby_cluster": {"host": "a"}}"#, Replication::StandbyCluster),
            (names, Replication::Manual),
            ("", Replication::Unknown),
        ] {
            assert_eq!(mode(dynamic, &[]), expected, "{dynamic}");
        }
        assert_eq!(mode("{}", &[serde_json::from_str(names).unwrap()]), Replication::Manual);
    }
}
