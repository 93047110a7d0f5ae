//! Facts from earlier events that are still relevant and cannot be queried again.

use indexmap::{IndexMap, IndexSet};

use crate::clock::Moment;
use crate::cluster::{History, Lsn};
use crate::decide::view::archive::ArchiveFacts;
use crate::decide::view::control::Control;
use crate::decide::view::data::DataVerdict;
use crate::decide::view::failed_writes::FailedWrites;
use crate::decide::view::failsafe::FailsafePromise;
use crate::decide::view::identity::Identity;
use crate::decide::view::job::{JobKind, StopMode};
use crate::decide::view::known_config::KnownConfig;
use crate::decide::view::loss::Loss;
use crate::decide::view::pg::Upstream;
use crate::decide::view::sync::{Checkpointer, Clash, SyncOverride, SyncSetting};
use crate::decide::view::takeover::request::{Promise, Versions};
use crate::decide::view::takeover::succession::Succession;

/// Facts from earlier events that are still relevant and cannot be queried again.
#[derive(Debug, Clone, Default)]
pub struct Facts {
    pub identity: Identity,
    /// What this node knows of the keys, in case the store loses them.
    pub config: KnownConfig,
    pub loss: Loss,
    pub failed_writes: FailedWrites,
    /// The WAL position in the last write of the status key that has failed.
    pub unpublished_position: Option<Lsn>,
    /// The initialize key that this process created.
    pub initialize_created: Option<i64>,
    /// Since when the initialize key has been empty without a member that could be bootstrapping.
    pub bootstrap_idle_since: Option<Moment>,
    /// A member with the data of an existing cluster that was seen during a bootstrap. Its key may have expired since.
    pub member_with_data: Option<String>,
    /// When a write last failed that had failed several times in a row.
    pub write_rejected: Option<Moment>,
    /// Whether the data directory lacks commits.
    pub data: DataVerdict,
    /// This agent found a stopped primary and started it as a standby, which has followed no leader since.
    pub was_found_as_primary: bool,
    /// When the leader's key, state, role or timeline last changed.
    pub leader_changed: Moment,
    /// When the request for a switchover or failover last changed.
    pub failover_changed: Moment,
    pub preparation: Preparation,
    /// When PostgreSQL last ended.
    pub postgres_ended: Moment,
    /// The last job that failed, until one of its kind succeeds.
    pub failure: Option<JobFailure>,
    pub crashes: Crashes,
    pub failed_promotions: FailedPromotions,
    /// Whether crash recovery in single-user mode was run since PostgreSQL last ran.
    pub crash_recovered: bool,
    /// The leader's timelines, as read from the leader.
    pub leader_timeline: Option<LeaderTimeline>,
    /// When the leader was last asked for its timelines.
    pub leader_asked: Option<Moment>,
    /// How often in a row the leader did not answer this.
    pub leader_unanswered: u32,
    /// The comparison for which this standby was last stopped as diverged.
    pub stopped_for: Option<Divergence>,
    /// pg_rewind has failed for the leader's timeline in `leader_timeline`.
    pub rewind_failed: bool,
    /// The leader's timeline for which pg_rewind was successful.
    pub rewound_to: Option<u32>,
    /// The last change of synchronous_standby_names; `None` while it is being changed.
    pub sync_setting: Option<SyncSetting>,
    pub checkpointer: Checkpointer,
    /// The last change had no effect.
    pub sync_override: Option<SyncOverride>,
    /// The names, in lower case, in which others than a member may confirm commits.
    pub name_clashes: IndexMap<String, Clash>,
    /// Since when there has been a sender with the name of a member that does not report that it streams.
    pub unclaimed_senders: IndexMap<String, Moment>,
    /// Commits have waited for such a name, so the standbys in the sync key may lack them.
    pub has_foreign_confirmations: bool,
    /// When the member key and the status key were last written.
    pub member_written: Moment,
    pub status_written: Moment,
    /// When members were last seen, by name; used to retain their slots.
    pub members_seen: IndexMap<String, Moment>,
    /// When `member_slots_ttl` was last zero. The slots of members that had left by then are gone, and must not come back.
    pub retention_off: Option<Moment>,
    /// When logical slots were last copied from the primary.
    pub slots_copied: Option<Moment>,
    /// The upstream that was last configured (`Some(None)` for no upstream), if known.
    pub standby_of: Option<Option<Upstream>>,
    /// The control file of a running PostgreSQL that this agent has not started, and so has not checked for divergence.
    pub adopted: Option<Control>,
    /// The mode of the last stop.
    pub stop_mode: Option<StopMode>,
    /// The failsafe key that was last written, and the version of the previous one.
    pub failsafe_sent: Option<(IndexMap<String, String>, Option<i64>)>,
    /// When the members were last asked in failsafe mode.
    pub failsafe_asked: Option<Moment>,
    /// When the store last showed our lease. The failsafe key may have gained members since a question before that.
    pub lease_confirmed: Option<Moment>,
    /// How often in a row not all of them agreed.
    pub failsafe_refusals: u32,
    /// Their WAL positions when all agreed the last time.
    pub failsafe_positions: IndexMap<String, Lsn>,
    /// The leader that we have last promised to follow in failsafe mode.
    pub failsafe_promise: Option<FailsafePromise>,
    /// When this node last gave such a promise to another leader, which may still rely on it.
    pub replaced_promise: Option<Moment>,
    /// Early takeover: what this node has agreed with its standbys as the leader, and what it has promised as one.
    pub succession: Succession,
    pub takeover_promise: Option<Promise>,
    /// The versions with which this node last tried to take over, or stopped receiving WAL in order to vote.
    pub takeover_begun: Option<Versions>,
    /// A write for this version of the sync key may still be on its way to the store.
    pub unconfirmed_sync: Option<i64>,
    /// This node became the leader by an early takeover.
    pub took_over: bool,
    pub archive: ArchiveFacts,
    /// Since when there has been no leader, as far as we know.
    pub leaderless_since: Option<Moment>,
    /// When members first began to run in that time. Later starts do not count, so that a member which keeps
    /// restarting cannot put off the election.
    pub returned_members: IndexMap<String, Moment>,
    /// When a query last found that this standby had received or replayed WAL since the query before.
    pub wal_advanced: Option<Moment>,
    /// When the cluster was last seen in pause mode.
    pub paused: Option<Moment>,
    /// All names that this agent has read in the leader key.
    pub leaders_seen: IndexSet<String>,
    /// The last known leader.
    pub last_leader: Option<String>,
    /// The REST address of its agent.
    pub last_leader_url: Option<String>,
    /// Since when this node, which is about to stop, has asked the leader to remove it from the synchronous standbys.
    pub leaving_since: Option<Moment>,
    /// A promotion may be in progress although no job is waiting for it. Its job was aborted, or an earlier run of the
    /// agent may have requested it (the lease belonged to an earlier session, and PostgreSQL was running as a standby),
    /// or it is done but has not been observed yet.
    pub may_be_promoting: bool,
    /// Since when the callback `on_role_change` has been running.
    pub role_callback_since: Option<Moment>,
    /// We have stopped a primary ourselves and not started it since.
    pub handed_over: bool,
}

/// Crashes of PostgreSQL in quick succession.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Crashes {
    pub count: u32,
    pub last: Moment,
}

impl Crashes {
    /// Crashes with a longer interval are unrelated.
    const IN_A_ROW: std::time::Duration = std::time::Duration::from_secs(60);

    pub fn note(&mut self, now: Moment) {
        self.count = self.recent(now).saturating_add(1);
        self.last = now;
    }

    /// How many there were, unless the series has ended.
    pub fn recent(self, now: Moment) -> u32 {
        if now.since(self.last) < Crashes::IN_A_ROW { self.count } else { 0 }
    }
}

/// Promotions that have failed since this node last was a primary or streamed from one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FailedPromotions {
    count: u32,
    last: Moment,
}

impl FailedPromotions {
    pub fn note(&mut self, now: Moment) {
        (self.count, self.last) = (self.count.saturating_add(1), now);
    }

    /// When the last one failed, if starting PostgreSQL again has not helped.
    pub fn repeated_at(self) -> Option<Moment> {
        (self.count >= 2).then_some(self.last)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JobFailure {
    pub kind: JobKind,
    pub at: Moment,
    /// How many crashes there were in succession.
    pub count: u32,
    pub reason: String,
}

/// The leader's timeline, and where the previous ones ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaderTimeline {
    pub upstream: Upstream,
    /// The leader key at the time of reading.
    pub created: i64,
    pub timeline: u32,
    pub history: History,
    /// Whether pg_rewind can read from the leader. It fails if there is a Unix socket in the leader's data directory.
    pub can_be_source: bool,
    /// Whether our newest timeline is the same as the leader's with that number. False if two nodes were promoted to
    /// the same number.
    pub shared: bool,
    /// The leader was seen to have other WAL in place of our last record, before it left that timeline.
    pub has_other_record: bool,
}

/// The state of the current request, or of the last one if that was refused.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Preparation {
    #[default]
    NotBegun,
    RunningSince(Moment),
    /// With the candidates that must not take over.
    Done(Vec<String>),
    Refused(String),
}

/// A running standby has replayed WAL that a leader does not have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Divergence {
    /// The transaction that created the leader's key, and its timeline.
    pub(in crate::decide) leader: (i64, u32),
    pub(in crate::decide) replayed: Lsn,
}
