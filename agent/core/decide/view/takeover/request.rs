//! What the leader and its standbys say to each other.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::clock::Moment;
use crate::cluster::Cluster;

/// The versions of the sync key and of the dynamic configuration, which contains the mode and `takeover_after`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Versions {
    pub sync: i64,
    pub config: i64,
}

impl Versions {
    pub(in crate::decide) fn of(cluster: &Cluster) -> Option<Versions> {
        Some(Versions { sync: cluster.sync.as_ref()?.version, config: cluster.config.as_ref()?.version })
    }
}

/// A leader's request to a standby: wait for `takeover_after`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Request {
    pub leader: String,
    pub sync: i64,
    pub config: i64,
    /// The standby is in the takeover group. Otherwise the leader only asks whether it is ready.
    #[serde(default = "always")]
    pub binding: bool,
    /// The other standbys of the group.
    #[serde(default)]
    pub others: Vec<String>,
    /// Earlier releases do not send it.
    #[serde(default)]
    pub origin: Option<Origin>,
}

/// Tells the leader key and the sync key from former ones. In ZooKeeper, a key that is created again begins with the same
/// versions, and a request for the former key may still be on its way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The owner of the leader key. A store that was emptied uses its transaction numbers again, but not its sessions.
    pub session: i64,
    /// The later one of the transactions that created the two keys.
    pub created: i64,
}

impl Origin {
    pub(in crate::decide) fn of(cluster: &Cluster) -> Option<Origin> {
        let key = cluster.leader.as_ref()?;
        Some(Origin { session: key.session, created: key.created.max(cluster.sync_created) })
    }
}

fn always() -> bool {
    true
}

impl Request {
    pub fn versions(&self) -> Versions {
        Versions { sync: self.sync, config: self.config }
    }

    /// Earlier releases would ignore `others` and take over alone. They reject a request without `binding`.
    pub fn to_json(&self) -> String {
        let Request { leader, sync, config, binding, others, origin } = self;
        let (key, value) = if others.is_empty() { ("binding", json!(binding)) } else { ("others", json!(others)) };
        json!({"leader": leader, "sync": sync, "config": config, "origin": origin, key: value}).to_string()
    }
}

/// A request with its recipient and its time limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call {
    pub standby: String,
    pub api_url: String,
    pub request: Request,
    pub within: Duration,
}

/// A standby's answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readiness {
    /// It waits, and could become the leader.
    Candidate,
    /// It waits, but could only confirm the leader's silence to others.
    Witness,
    /// It does not wait. That includes Patroni.
    Refused,
}

impl Readiness {
    /// The status and the text of the HTTP answer. For a leader of an earlier release, only the status 200 is an agreement.
    pub fn to_http(self) -> (u16, &'static str) {
        match self {
            Readiness::Candidate => (200, "Ready to take over"),
            Readiness::Witness => (202, "Ready as a witness"),
            Readiness::Refused => (412, "Not ready to take over"),
        }
    }

    pub fn from_http(status: u16, text: &[u8]) -> Readiness {
        let is_meant = |readiness: &Readiness| {
            let expected = readiness.to_http();
            (status, text.trim_ascii()) == (expected.0, expected.1.as_bytes())
        };
        [Readiness::Candidate, Readiness::Witness].into_iter().find(is_meant).unwrap_or(Readiness::Refused)
    }
}

/// The last binding request that this standby has agreed to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Promise {
    pub at: Moment,
    pub request: Request,
}
