//! Users' requests to this node: a restart, immediately or at a given time, and a new copy of the data.
//!
//! A request stays in the [`View`](super::View) until it is fulfilled or dropped. The filters are those of Patroni:
//! `role`, `postgres_version`, `restart_pending`. `timeout` limits the time of the start.

use std::time::Duration;

use serde_json::{Map, Value};

/// The pending requests.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct UserRequests {
    pub restart: Option<Restart>,
    pub scheduled_restart: Option<ScheduledRestart>,
    pub reinitialize: Option<Reinitialize>,
}

/// Identifies one of the requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Request {
    Restart,
    ScheduledRestart,
    Reinitialize,
}

/// An immediate restart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restart {
    /// How long the start may take before another node takes over; `None` for `primary_start_timeout`.
    pub timeout: Option<Duration>,
}

/// A scheduled restart.
#[derive(Debug, Clone, PartialEq)]
pub struct ScheduledRestart {
    /// What the member key contains about it: the keys of the request in their original order.
    pub published: Map<String, Value>,
    /// The time in seconds since 1970.
    pub at: i64,
    /// The start time of PostgreSQL when the request was made. If PostgreSQL has been restarted since, the request is
    /// dropped.
    pub start_time: Option<String>,
    pub filter: Filter,
}

/// Replaces the data directory with a new copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reinitialize {
    /// Copy from the leader, even if another member has the tag `clonefrom`.
    pub from_leader: bool,
    /// The old data has been marked as worthless.
    pub discarded: bool,
}

/// The nodes that a restart applies to.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Filter {
    pub role: Option<String>,
    /// Only if PostgreSQL is older than this version (150002 for 15.2).
    pub below_version: Option<u32>,
    pub pending_only: bool,
    pub timeout: Option<Duration>,
}
