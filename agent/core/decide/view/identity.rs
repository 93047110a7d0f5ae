//! What this node knows about who uses its name.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::Lsn;

/// The pause between two requests to the address of a claim.
pub const CLAIM_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How many sessions are remembered. The older ones have expired.
const SESSIONS: usize = 256;

/// What this node knows about who uses its name.
#[derive(Debug, Clone, Default)]
pub struct Identity {
    /// The sessions that are known to be this node's, also those of its former agents.
    pub sessions: Vec<i64>,
    /// The address with which the failsafe key has last listed this very node.
    pub listed_at: Option<String>,
    /// This process has acted under the name.
    pub has_used_name: bool,
    pub claim: Option<Claim>,
    /// The last address that was asked, who has answered there, and when.
    pub checked: Option<(String, Responder, Moment)>,
    /// The WAL position that was last published with a claim. The sync key means a node that has it.
    pub claimed_position: Option<Lsn>,
    /// The data is from a node with another name, so the sync key does not mean it, even if no claim was ever seen.
    pub is_renamed: bool,
    /// A claim was never answered, and there has been no leader key since. Its node may lead in failsafe mode.
    pub has_unanswered_claim: bool,
    pub(in crate::decide) first_read: Option<Moment>,
}

/// A key with this node's name that may belong to another node.
#[derive(Debug, Clone)]
pub struct Claim {
    /// `None` for an entry in the failsafe key.
    pub(in crate::decide) session: Option<i64>,
    pub(in crate::decide) api_url: Option<String>,
    pub(in crate::decide) position: Option<Lsn>,
    pub(in crate::decide) has_leader_key: bool,
}

/// Who answers at an address under this node's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Responder {
    ThisAgent,
    AnotherAgent,
    Unknown,
}

impl Identity {
    pub fn new(sessions: Vec<i64>, listed_at: Option<String>, is_renamed: bool) -> Identity {
        Identity { sessions, listed_at, is_renamed, ..Identity::default() }
    }

    pub fn add_session(&mut self, session: i64) {
        self.sessions.push(session);
        self.sessions.drain(..self.sessions.len().saturating_sub(SESSIONS));
    }

    /// Whether another node has taken the leader key in the name that this process was using.
    pub fn is_displaced(&self) -> bool {
        self.has_used_name && self.claim.as_ref().is_some_and(|claim| claim.has_leader_key)
    }

    /// The address to ask now.
    pub fn address_to_check(&self, now: Moment) -> Option<String> {
        let is_due = self.checked.as_ref().is_none_or(|(_, _, at)| now >= *at + CLAIM_CHECK_INTERVAL);
        self.claim.as_ref().filter(|_| is_due)?.api_url.clone()
    }

    pub(in crate::decide) fn responder(&self, claim: &Claim) -> Responder {
        let checked = self.checked.as_ref().filter(|(url, ..)| Some(url) == claim.api_url.as_ref());
        checked.map_or(Responder::Unknown, |(_, responder, _)| *responder)
    }
}
