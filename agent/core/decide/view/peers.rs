//! What the other members have answered.

use indexmap::IndexMap;

use crate::clock::Moment;
use crate::cluster::Lsn;

/// What a standby tells the others about the leader's requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Silence {
    /// It has agreed to none after this time, on the clock of the node that has this value.
    pub since: Moment,
    /// It receives no WAL as long as the sync key has this version.
    pub detached: Option<i64>,
}

/// Answers of the peers.
#[derive(Debug, Clone, Default)]
pub struct Peers {
    pub asked: Moment,
    /// `None` for a member that did not answer.
    pub answers: IndexMap<String, Option<Peer>>,
}

/// A member's answer to `GET <api_url>`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Peer {
    pub is_primary: bool,
    /// Its newest WAL position; `None` if its PostgreSQL does not answer.
    pub position: Option<Lsn>,
    pub timeline: Option<u32>,
    /// The last start of its PostgreSQL has failed, and no other is under way.
    pub has_failed_to_start: bool,
    pub may_lead: bool,
    pub priority: i64,
    /// Its agent cannot reach the store, and so cannot acquire the lease. Patroni does not tell.
    pub lacks_the_store: bool,
    /// It leads in failsafe mode, or has promised to follow a node that does.
    pub is_in_failsafe: bool,
    /// It no longer gets the leader's requests to wait.
    pub silence: Option<Silence>,
}
