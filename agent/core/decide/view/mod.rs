//! The known state of the world.

mod archive;
mod control;
mod data;
mod facts;
mod failed_writes;
pub mod failsafe;
mod identity;
mod job;
mod known_config;
mod loss;
mod peers;
mod pg;
pub mod requests;
mod shutdown;
mod sync;
pub mod takeover;

use indexmap::IndexMap;
use serde_json::Value;

use crate::clock::Moment;
use crate::cluster::{Cluster, LeaderKey};
use crate::config::Settings;
use crate::decide::view::requests::UserRequests;

pub use archive::{ArchiveFacts, ArchiveNeed, ExpectedLoss, WalSource};
pub use control::{Control, ControlState};
pub use data::{DataVerdict, FoundData, OldData, WalEnd, WalReading};
pub use facts::{Crashes, Divergence, Facts, FailedPromotions, JobFailure, LeaderTimeline, Preparation};
pub use failed_writes::{FailedWrite, FailedWrites, LEASE_PURPOSE};
pub use identity::{CLAIM_CHECK_INTERVAL, Claim, Identity, Responder};
pub use job::{JobKind, JobView, StopMode, describe};
pub use known_config::KnownConfig;
pub use loss::{Loss, Lost, OldLease, system_identifier, version};
pub use peers::{Peer, Peers, Silence};
pub use pg::{
    DataDir, ParameterChange, Pg, Phase, Process, Role, Server, Slot, Upstream, WalReceiver, WalSender, upstream,
};
pub use shutdown::{Awaited, Shutdown, ShutdownReport, USUAL_SHUTDOWN};
pub use sync::{Checkpointer, Clash, SyncOverride, SyncSetting};

/// Everything that a decision depends on.
#[derive(Debug, Clone)]
pub struct View {
    pub me: Me,
    pub settings: Settings,
    pub dcs: Dcs,
    pub pg: Pg,
    /// The current long-running job.
    pub job: Option<JobView>,
    pub facts: Facts,
    pub watchdog: Watchdog,
    /// Users' requests to this node.
    pub requests: UserRequests,
    /// The last answers of the other members.
    pub peers: Option<Peers>,
    /// Whether the agent has been requested to stop.
    pub stopping: bool,
    /// The wall clock in seconds since 1970, for scheduled requests.
    pub wall: i64,
    /// When this view was created.
    pub created_at: Moment,
}

/// This node's name and configuration.
#[derive(Debug, Clone, Default)]
pub struct Me {
    pub name: String,
    pub site: Option<String>,
    pub conn_url: String,
    pub api_url: String,
    pub proxy_url: Option<String>,
    pub tags: IndexMap<String, Value>,
    /// The configuration has a `bootstrap` section.
    pub may_bootstrap: bool,
    /// New clusters are created by a user-defined program.
    pub custom_bootstrap: bool,
    /// The dynamic configuration of a new cluster, as JSON.
    pub initial_config: String,
}

/// The state of the watchdog. Only one that is required can be unusable, failed or too slow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Watchdog {
    /// This node arms one when it leads, or at least tries to.
    pub is_present: bool,
    /// It cannot be armed, so this node must not become the leader.
    pub unusable: bool,
    /// It was needed but could not be armed.
    pub failed: bool,
    /// It cannot reset the machine before an early takeover in asynchronous mode, or is not known to.
    pub is_too_slow: bool,
    /// `None` while it is disarmed, or has the short timeout of an early takeover.
    pub countdown: Option<Countdown>,
}

/// An armed watchdog resets the machine when `timeout` has passed `since` its last keepalive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Countdown {
    pub since: Moment,
    pub timeout: std::time::Duration,
}

/// The known state of the DCS.
#[derive(Debug, Clone, Default)]
pub struct Dcs {
    /// The store's name, for messages.
    pub name: &'static str,
    /// The last snapshot, if there is one.
    pub cluster: Option<Cluster>,
    /// Whether the snapshot is current: we are connected, and nothing has changed since.
    pub reachable: bool,
    pub session: Option<i64>,
    /// Earlier sessions of this process. One of them may still own the leader key, until this session takes it over.
    pub former_sessions: Vec<i64>,
    /// The time until which the leader key certainly exists if it belongs to one of them.
    pub former_until: Moment,
    /// The time until which our session, and therefore its keys, certainly exist. How this follows from the answers of
    /// the store is documented in its client (`agent/src/dcs/`).
    pub session_until: Moment,
    /// How long a primary may go on while the leader key is not ours: until the end of the lease that it last had. A
    /// session that owns no leader key keeps no other node from leading, so it does not extend this.
    pub last_lease_until: Moment,
    /// Failsafe mode: the time until which all other members have promised to follow us while the DCS is unavailable.
    pub failsafe_until: Moment,
    /// How long the session certainly exists after an answered request, in milliseconds.
    pub session_timeout: u64,
    /// By how much the lease that this node asks for is shorter than `ttl`.
    pub lease_shortened_by: std::time::Duration,
}

impl View {
    /// Whether this leader key belongs to this process.
    pub fn is_mine(&self, leader: &LeaderKey) -> bool {
        Some(leader.session) == self.dcs.session || self.dcs.former_sessions.contains(&leader.session)
    }

    /// Whether the leader key is ours, but still belongs to an earlier session.
    pub fn leads_in_former_session(&self) -> bool {
        let leader = self.dcs.cluster.as_ref().and_then(|cluster| cluster.leader.as_ref());
        leader.is_some_and(|leader| Some(leader.session) != self.dcs.session && self.is_mine(leader))
    }

    /// The time until which the leader key certainly exists if it is ours.
    pub fn key_until(&self) -> Moment {
        match self.leads_in_former_session() {
            // This session may have taken it over already.
            true => self.dcs.former_until.min(self.dcs.session_until),
            false => self.dcs.session_until,
        }
    }

    /// Whether the leader key is ours.
    pub fn leads(&self) -> bool {
        let leader = self.dcs.cluster.as_ref().and_then(|cluster| cluster.leader.as_ref());
        leader.is_some_and(|leader| self.is_mine(leader))
    }

    /// Whether decisions can be based on the known state of the DCS. After a pause of this process they cannot, because
    /// our session may have expired in the meantime.
    pub fn is_current(&self, now: Moment) -> bool {
        self.dcs.reachable && now < self.dcs.session_until
    }

    /// Whether the leader key contains our name but belongs to an earlier session. The rules get this far only
    /// with evidence that the session was this node's.
    pub fn held_by_earlier_session(&self, cluster: &Cluster) -> bool {
        cluster.leader.as_ref().is_some_and(|leader| leader.name == self.me.name && !self.is_mine(leader))
    }

    /// Whether this node may become the leader at all.
    pub fn may_lead(&self) -> bool {
        let data = crate::cluster::MemberData { tags: self.me.tags.clone(), ..Default::default() };
        data.may_lead()
    }

    /// The leader's address, if the leader is another node and its member key exists.
    pub fn leader_upstream(&self, cluster: &Cluster) -> Option<Upstream> {
        upstream(cluster.leader_member().filter(|member| member.name != self.me.name)?)
    }
}

impl View {
    /// How long a job of this kind must wait after failures: 0.5 s, doubling up to loop_wait.
    pub(in crate::decide) fn backoff(&self, kind: JobKind, now: Moment) -> Option<std::time::Duration> {
        let failure = self.facts.failure.as_ref().filter(|failure| failure.kind == kind)?;
        let pause = std::time::Duration::from_millis(500) * 2u32.pow(failure.count.saturating_sub(1).min(10));
        let left = pause.min(self.settings.loop_wait).saturating_sub(now.since(failure.at));
        (!left.is_zero()).then_some(left)
    }

    /// How long a start must wait because PostgreSQL crashes repeatedly (for example because of a full disk or corrupt
    /// data): not at all after the first crash, then 0.5 s, doubling up to loop_wait.
    pub(in crate::decide) fn crash_backoff(&self, now: Moment) -> Option<std::time::Duration> {
        let again = self.facts.crashes.count.checked_sub(2)?;
        let pause = std::time::Duration::from_millis(500) * 2u32.pow(again.min(10));
        let left = pause.min(self.settings.loop_wait).saturating_sub(now.since(self.facts.crashes.last));
        (!left.is_zero()).then_some(left)
    }

    pub(crate) fn failed(&self, kind: JobKind) -> bool {
        self.facts.failure.as_ref().is_some_and(|failure| failure.kind == kind)
    }
}
