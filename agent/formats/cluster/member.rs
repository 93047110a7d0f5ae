//! `members/<name>`: what each node publishes about itself.

use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Lsn, json};

/// A member key: its name, the session that owns it and its payload.
#[derive(Debug, Clone, PartialEq)]
pub struct Member {
    pub name: String,
    /// The session that owns the key.
    pub session: i64,
    pub data: MemberData,
}

/// The payload. Fields are written in this order; missing fields are omitted.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberData {
    pub conn_url: String,
    pub api_url: String,
    pub state: String,
    pub role: String,
    /// The Patroni version with which this node is compatible, in numbers with dots.
    pub version: String,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "super::site")]
    pub site: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy_url: Option<String>,
    /// `false` on a leader from its promotion until the first checkpoint after it. Until then, pg_rewind must not use
    /// it as its source.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checkpoint_after_promote: Option<bool>,
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub tags: IndexMap<String, Value>,
    #[serde(skip_serializing_if = "is_false")]
    pub pending_restart: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pending_restart_reason: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub xlog_location: Option<Lsn>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay_lsn: Option<Lsn>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub receive_lsn: Option<Lsn>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replication_state: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeline: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scheduled_restart: Option<Value>,
    #[serde(skip_serializing_if = "is_false")]
    pub pause: bool,
    /// It could lead, but waits for its archive. This is no `state`, because other agents would take the node for stopped.
    #[serde(skip_serializing_if = "is_false")]
    pub waits_for_archive: bool,
}

fn is_false(value: &bool) -> bool {
    !value
}

impl MemberData {
    /// Reads all fields that are valid. As in Patroni, a payload that is not JSON is treated as empty.
    pub fn parse(text: &[u8]) -> MemberData {
        serde_json::from_slice(text).unwrap_or_default()
    }

    /// A member of which only the tags are known, from its file or from its agent's status.
    pub fn with_tags(tags: &Value) -> MemberData {
        let written = tags.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null());
        MemberData {
            tags: written.map(|(name, value)| (name.clone(), value.clone())).collect(),
            ..MemberData::default()
        }
    }

    pub fn to_json(&self) -> String {
        json::compact(self)
    }

    /// The host and port in `conn_url` (`postgres://host:port/db`).
    pub fn address(&self) -> Option<(String, u16)> {
        let (host, port) = crate::connection::host_and_port(&self.conn_url)?;
        Some((host.to_owned(), port.unwrap_or(5432)))
    }

    /// The database in `conn_url`.
    pub fn database(&self) -> Option<&str> {
        let path = self.conn_url.split_once("://")?.1.split_once('/')?.1;
        Some(path.split('?').next().unwrap_or(path)).filter(|name| !name.is_empty())
    }

    /// Whether a boolean tag is set. Like Python, Patroni treats every non-empty value as true.
    pub fn tag(&self, name: &str) -> bool {
        self.tags.get(name).is_some_and(truthy)
    }

    /// Whether the node may become the leader (tags `nofailover` and `failover_priority`).
    pub fn may_lead(&self) -> bool {
        match self.tags.get("nofailover") {
            Some(nofailover) => !truthy(nofailover),
            None => self.failover_priority() > 0,
        }
    }

    /// The tag `failover_priority`; 1 by default.
    pub fn failover_priority(&self) -> i64 {
        priority(&self.tags, "failover_priority", "nofailover")
    }

    /// Whether the node may be a synchronous standby (tags `nosync` and `sync_priority`).
    pub fn may_be_synchronous(&self) -> bool {
        match self.tags.get("nosync") {
            Some(nosync) => !truthy(nosync),
            None => self.sync_priority() > 0,
        }
    }

    /// The tag `sync_priority`; 1 by default, 0 if `nosync` is set.
    pub fn sync_priority(&self) -> i64 {
        priority(&self.tags, "sync_priority", "nosync")
    }

    /// The state for a list of members. `follows`: it is meant to receive WAL.
    pub fn listed_state(&self, follows: bool) -> &str {
        if self.waits_for_archive {
            return "waiting for archive";
        }
        self.replication_state.as_ref().filter(|_| follows).unwrap_or(&self.state)
    }

    /// Whether it holds the lease, but its PostgreSQL is not a primary yet.
    pub fn is_being_promoted(&self) -> bool {
        self.role == MemberRole::Promoted.as_str()
    }

    pub fn is_running(&self) -> bool {
        self.state == PgState::Running.as_str()
    }
}

fn priority(tags: &IndexMap<String, Value>, priority: &str, never: &str) -> i64 {
    if tags.get(never).is_some_and(truthy) {
        return 0;
    }
    match tags.get(priority) {
        Some(Value::Number(number)) => number.as_i64().unwrap_or(1),
        Some(Value::String(text)) => text.trim().parse().unwrap_or(1),
        _ => 1,
    }
}

fn truthy(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(on) => *on,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !matches!(text.to_ascii_lowercase().as_str(), "" | "false" | "off" | "no" | "0"),
        Value::Array(items) => !items.is_empty(),
        Value::Object(items) => !items.is_empty(),
    }
}

/// The role that a node publishes about itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum MemberRole {
    Primary,
    Replica,
    StandbyLeader,
    Demoted,
    Promoted,
    #[default]
    Uninitialized,
}

impl MemberRole {
    pub fn as_str(self) -> &'static str {
        match self {
            MemberRole::Primary => "primary",
            MemberRole::Replica => "replica",
            MemberRole::StandbyLeader => "standby_leader",
            MemberRole::Demoted => "demoted",
            MemberRole::Promoted => "promoted",
            MemberRole::Uninitialized => "uninitialized",
        }
    }
}

/// The published state of a node's PostgreSQL. The numbers are those of the metric `patroni_postgres_state`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[repr(u8)]
pub enum PgState {
    InitializingNewCluster = 0,
    InitdbFailed = 1,
    RunningCustomBootstrap = 2,
    CustomBootstrapFailed = 3,
    CreatingReplica = 4,
    Running = 5,
    Starting = 6,
    StartingAfterCustomBootstrap = 7,
    StartFailed = 8,
    Restarting = 9,
    RestartFailed = 10,
    Stopping = 11,
    #[default]
    Stopped = 12,
    StopFailed = 13,
    Crashed = 14,
}

impl PgState {
    pub fn as_str(self) -> &'static str {
        match self {
            PgState::InitializingNewCluster => "initializing new cluster",
            PgState::InitdbFailed => "initdb failed",
            PgState::RunningCustomBootstrap => "running custom bootstrap script",
            PgState::CustomBootstrapFailed => "custom bootstrap failed",
            PgState::CreatingReplica => "creating replica",
            PgState::Running => "running",
            PgState::Starting => "starting",
            PgState::StartingAfterCustomBootstrap => "starting after custom bootstrap",
            PgState::StartFailed => "start failed",
            PgState::Restarting => "restarting",
            PgState::RestartFailed => "restart failed",
            PgState::Stopping => "stopping",
            PgState::Stopped => "stopped",
            PgState::StopFailed => "stop failed",
            PgState::Crashed => "crashed",
        }
    }
}

/// The name of a member's slot: lower case, with `-` and `.` replaced by `_`, and any other character by `u` and its
/// code point in decimal, at most 63 bytes (as in Patroni's `slot_name_from_member_name`).
pub fn slot_name(member: &str) -> String {
    let mut name = String::new();
    for c in member.to_lowercase().chars() {
        match c {
            'a'..='z' | '0'..='9' | '_' => name.push(c),
            '-' | '.' => name.push('_'),
            other => name.push_str(&format!("u{:04}", other as u32)),
        }
    }
    name.truncate(63);
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn captured_payloads_survive_a_round_trip_byte_for_byte() {
        for line in include_str!("../../tests/golden/members.txt").lines() {
            assert_eq!(MemberData::parse(line.as_bytes()).to_json(), line);
        }
    }

    #[test]
    fn a_payload_that_is_not_json_is_treated_as_empty() {
        assert_eq!(MemberData::parse(b"\xff{"), MemberData::default());
    }

    #[test]
    fn addresses_are_parsed_from_all_forms_of_urls() {
        let address = |url: &str| MemberData { conn_url: url.into(), ..Default::default() }.address();
        assert_eq!(address("postgres://127.0.1.1:5432/postgres"), Some(("127.0.1.1".into(), 5432)));
        assert_eq!(address("postgres://user:p@h:6000/db?a=b"), Some(("h".into(), 6000)));
        assert_eq!(address("postgres://[::1]:5433/postgres"), Some(("::1".into(), 5433)));
        assert_eq!(address("postgres://host/postgres"), Some(("host".into(), 5432)));
        assert_eq!(address(""), None);
    }

    #[test]
    fn tags_determine_which_nodes_may_lead_and_be_synchronous() {
        let member = |tags: Value| MemberData { tags: serde_json::from_value(tags).unwrap(), ..Default::default() };
        assert!(member(serde_json::json!({})).may_lead());
        assert!(!member(serde_json::json!({"nofailover": true})).may_lead());
        assert!(!member(serde_json::json!({"failover_priority": 0})).may_lead());
        assert!(member(serde_json::json!({"nofailover": false, "failover_priority": 0})).may_lead());
        assert_eq!(member(serde_json::json!({"nosync": true, "sync_priority": 3})).sync_priority(), 0);
        assert_eq!(member(serde_json::json!({"sync_priority": "3"})).sync_priority(), 3);
    }
}
