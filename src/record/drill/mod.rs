//! What a drill knows about the running cluster, and what follows from it. All functions are pure.

mod risks;
mod shorten;
#[cfg(test)]
mod tests;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::assessment::Assessment;
use crate::{Fact, Run, Source, Verdict};
use labrun_lab::model::Text;

pub use risks::{Risk, risks};
pub use shorten::explanations;

/// The keys of the dynamic configuration that a run stores. Others can contain secrets, such as `archive_command`.
const CONFIG_KEYS: [&str; 17] = [
    "/ttl",
    "/loop_wait",
    "/retry_timeout",
    "/primary_start_timeout",
    "/master_start_timeout",
    "/maximum_lag_on_failover",
    "/failsafe_mode",
    "/synchronous_mode",
    "/synchronous_mode_strict",
    "/synchronous_node_count",
    "/takeover_after",
    "/takeover_asynchronous",
    "/postgresql/use_pg_rewind",
    "/postgresql/remove_data_directory_on_diverged_timelines",
    "/postgresql/parameters/synchronous_commit",
    "/postgresql/parameters/wal_log_hints",
    "/watchdog/mode",
];

/// The cluster of a drill, as it was before the first fault, and what was different at the end.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterFacts {
    /// The cluster's name.
    pub scope: String,
    /// How it replicates.
    pub mode: ReplicationMode,
    /// The keys of `GET /config` that the report uses; `null` if it was not read.
    pub config: Value,
    /// Its members.
    pub members: Vec<MemberFacts>,
    /// Its store, if known.
    pub store: Option<StoreFacts>,
    /// The mode of the watchdog (`off`, `automatic`, `required`), if known.
    pub watchdog: Option<String>,
    /// The leader's `data_checksums`, if known.
    pub data_checksums: Option<bool>,
    /// The leader's `wal_log_hints`, if known.
    pub wal_log_hints: Option<bool>,
    /// The entry points.
    pub entries: Vec<EntryFacts>,
    /// The longest outage that is allowed, in ms.
    pub max_outage_ms: Option<u64>,
    /// How many acknowledged writes may be lost.
    pub max_lost: Option<u64>,
    /// What was different after the drill. It is missing if the cluster was not compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub differences: Option<Vec<Difference>>,
}

/// Something that a drill did not leave as it was.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Difference {
    /// What it concerns, such as `leader`, `slot` or `consumer`.
    pub kind: String,
    /// Whether the cluster does not count as restored because of it.
    pub needs_action: bool,
    /// What has changed.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub text: Text,
}

/// When the leader acknowledges a write.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReplicationMode {
    /// Without waiting for a standby.
    #[default]
    Asynchronous,
    /// When the synchronous standbys have it.
    Synchronous,
    /// When enough standbys have it.
    Quorum,
    /// When the standbys in `synchronous_standby_names` have it, which is set without `synchronous_mode`.
    Manual,
}

/// A member of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MemberFacts {
    /// Its name.
    pub name: String,
    /// Its role in `GET /cluster`: `leader`, `sync_standby`, `quorum_standby` or `replica`.
    pub role: String,
    /// Its tags.
    pub tags: Value,
    /// The version of its agent, if known.
    pub version: Option<String>,
}

/// The store of the leader key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoreFacts {
    /// Its kind (`etcd`).
    pub kind: String,
    /// How many of its servers the configuration names; 0 if that is unknown.
    pub servers: usize,
}

/// An address that clients use.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EntryFacts {
    /// Its name.
    pub name: String,
    /// Its address, without a password.
    pub address: String,
    /// Whether a connection through it reached a replica while the cluster was healthy.
    pub reached_replica: bool,
}

/// The clients that have not followed the leader, each with the part whose fault that was.
pub fn misplaced_clients(run: &Run) -> Vec<(&str, Text)> {
    let mut all = Vec::new();
    for fact in &run.facts {
        let Some(clients) = fact.clients() else { continue };
        let part = fact.scope.split('/').next().unwrap_or_default();
        all.extend(clients.findings().into_iter().map(|finding| (part, finding)));
    }
    all
}

/// The fact with the evaluated history of a part's clients.
pub fn history<'r>(run: &'r Run, part: &str) -> Option<&'r Fact> {
    let is_of_part = |fact: &Fact| matches!(&fact.source, Source::Workload { name } if name == part);
    run.facts.iter().rfind(|fact| is_of_part(fact) && fact.stopped_workload().is_some())
}

/// The lost and the acknowledged writes in such a fact; `None` if the rows could not be read back.
pub fn losses(history: &Fact) -> Option<(u64, u64)> {
    history.stopped_workload()?.lost_of_acked()
}

impl ClusterFacts {
    /// Whether the drill left something that somebody has to repair.
    pub fn needs_action(&self) -> bool {
        self.differences.iter().flatten().any(|difference| difference.needs_action)
    }

    /// A drill claims that it leaves a working cluster with the same leader. It does not claim that nothing else changes, and
    /// its plan says what will.
    pub fn assess_differences(&self) -> Assessment {
        let mut assessment = Assessment::default();
        let mut damage = Vec::new();
        for difference in self.differences.iter().flatten() {
            if difference.needs_action {
                damage.push(difference.text.clone());
            } else {
                assessment.add_outside_claim(difference.text.clone());
            }
        }
        if !damage.is_empty() {
            assessment.add_result(Verdict::Fail, Text::join(&damage, " "));
        }
        assessment
    }

    /// The part of an answer to `GET /config` that belongs in [`ClusterFacts::config`].
    pub fn used_config(config: &Value) -> Value {
        let mut used = Value::Object(Map::new());
        for key in CONFIG_KEYS {
            if let Some(value) = config.pointer(key) {
                *key.split('/').skip(1).fold(&mut used, |section, name| &mut section[name]) = value.clone();
            }
        }
        used
    }
}
