//! The actions that a decision can contain.

use std::time::Duration;

use indexmap::IndexMap;

use crate::cluster::{Cluster, Failover, History, Lsn, MemberData, Status, Sync};
use crate::decide::verdicts::successors::Handover;
use crate::decide::view::failsafe::Call;
use crate::decide::view::requests::Request;
use crate::decide::view::{JobKind, StopMode, Upstream};

/// Longer than any loop_wait; the main loop uses the shorter one.
const WHENEVER: Duration = Duration::from_secs(3600);
/// Matches any version of an existing key.
pub const ANY_VERSION: i64 = -1;

/// The result of a decision.
#[derive(Debug, Clone, PartialEq)]
pub struct Decision {
    /// The actions, in the order in which they must be executed.
    pub actions: Vec<Action>,
    /// The state of the node and the reason for the actions, for the log.
    pub status: String,
    /// Decide again after this time, even if nothing happens.
    pub recheck: Duration,
}

impl Decision {
    pub(in crate::decide) fn wait(status: impl Into<String>) -> Decision {
        Decision { actions: Vec::new(), status: status.into(), recheck: WHENEVER }
    }

    pub(in crate::decide) fn act(status: impl Into<String>, action: impl Into<Action>) -> Decision {
        Decision { actions: vec![action.into()], ..Decision::wait(status) }
    }

    pub(in crate::decide) fn exit(code: u8, reason: impl Into<String>) -> Decision {
        let reason = reason.into();
        Decision::act(reason.clone(), Action::Exit { code, reason })
    }

    pub(in crate::decide) fn recheck(mut self, after: Duration) -> Decision {
        self.recheck = self.recheck.min(after);
        self
    }

    pub(in crate::decide) fn then(mut self, action: impl Into<Action>) -> Decision {
        self.actions.push(action.into());
        self
    }
}

/// A single action.
#[derive(Debug, Clone, PartialEq)]
pub enum Action {
    /// A short write to the DCS. If it fails, the remaining actions are skipped.
    Write(Write),
    /// Starts a long-running job. There is only one at a time; `Stop` cancels the current one.
    Run(Job),
    /// A short operation in a running PostgreSQL, which can run at the same time as a job.
    Chore(Chore),
    /// Queries the WAL positions of these members (name, api_url) through their REST API.
    AskPeers(Vec<(String, String)>),
    /// Asks these members (name, api_url) whether they accept us as the leader while the DCS is unavailable. All of
    /// them must agree.
    AskFailsafe { members: Vec<(String, String)>, call: Call },
    /// Reads the timeline and its history from the leader's PostgreSQL.
    ReadLeaderTimeline(Upstream),
    /// Drops a user's request that cannot be fulfilled or is done.
    Forget(Request),
    /// The time of the scheduled restart has come: it becomes an immediate request.
    BeginScheduledRestart,
    /// Turns the shutdown in progress into an immediate one. The job that waits for it goes on.
    EndShutdown,
    /// Checks logical slots and the archive before this leader stops.
    Prepare(Handover),
    /// Refuses the current switchover for this reason.
    CallOff(String),
    /// Ends the agent.
    Exit { code: u8, reason: String },
}

impl From<Write> for Action {
    fn from(write: Write) -> Action {
        Action::Write(write)
    }
}

impl From<Job> for Action {
    fn from(job: Job) -> Action {
        Action::Run(job)
    }
}

impl From<Chore> for Action {
    fn from(chore: Chore) -> Action {
        Action::Chore(chore)
    }
}

/// A write to the DCS. If it has a version, it is a compare-and-set; with `None` it creates the key.
#[derive(Debug, Clone, PartialEq)]
pub enum Write {
    Member(Box<MemberData>),
    /// Wins the race to bootstrap the cluster.
    CreateInitialize,
    SetInitialize {
        system_identifier: u64,
        version: Option<i64>,
    },
    DropInitialize {
        version: i64,
    },
    Config {
        json: String,
        version: Option<i64>,
    },
    /// Creates the leader key for our session, if the sync key, the status key and the dynamic configuration (where they
    /// exist) still have these versions. The request may be delayed by seconds. It is rejected if another node has been
    /// the leader in the meantime, or if a user has paused the cluster. The sync key gets a new version, so that nobody
    /// can take over with a request of an earlier leader (`takeover`).
    AcquireLeader {
        sync: Option<i64>,
        status: Option<i64>,
        config: Option<i64>,
    },
    /// Replaces a leader key that an earlier session of this node owns, if the sync key still has the version `sync`.
    /// The sync key gets a new version, so that a pending change by the earlier session is rejected after we have
    /// started to rely on the key. Without a sync key, the status key serves instead.
    ReclaimLeader {
        /// That session. The key may have gone to another node with this name since it was read.
        owner: i64,
        sync: Option<i64>,
        status: Option<i64>,
    },
    /// Replaces the leader key of a node that no longer responds, and makes this node the only one in the sync key; in
    /// asynchronous mode that key is written empty. The sync key and the dynamic configuration must still have these
    /// versions. The leader key must still be the one that the transaction `leader` has created, because in asynchronous
    /// mode Patroni acquires it without a change of the sync key.
    TakeOver {
        leader: i64,
        sync: i64,
        config: i64,
        is_synchronous: bool,
    },
    /// Deletes the leader key if our session owns it.
    ReleaseLeader,
    /// Deletes the leader key that this transaction has created, whichever session owns it.
    DropLeader {
        created: i64,
    },
    Status {
        status: Status,
        version: Option<i64>,
    },
    Sync {
        sync: Sync,
        version: Option<i64>,
    },
    /// Creates the sync key with a higher version than `after`.
    RecreateSync {
        sync: Sync,
        after: i64,
    },
    Failover {
        failover: Failover,
        version: Option<i64>,
    },
    History {
        history: History,
        version: Option<i64>,
    },
    Failsafe {
        members: IndexMap<String, String>,
        version: Option<i64>,
    },
}

/// A long-running job.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Job {
    /// Creates a new cluster: initdb, start, users. `created` identifies the initialize key that allows it.
    Bootstrap {
        created: i64,
    },
    /// Makes a copy in an empty data directory, from a running node or with methods that need none. With `created`, the
    /// copy starts a standby cluster, which that initialize key allows.
    Clone {
        name: String,
        from: Option<Upstream>,
        created: Option<i64>,
    },
    Start(StartAs),
    Stop {
        mode: StopMode,
    },
    Promote,
    /// Runs crash recovery in single-user mode, so that the control file is clean.
    CrashRecover,
    Rewind {
        name: String,
        from: Upstream,
    },
    /// Stops and starts PostgreSQL because a user has requested it.
    Restart(StartAs),
    /// Stops PostgreSQL immediately and marks its data as worthless for a new copy, because a user has requested it.
    Discard,
    /// Renames a data directory that cannot be rewound, to make room for a new copy. It is removed when that copy is
    /// streaming.
    SetAside,
    /// Copies logical slots from the primary `from`: stops the standby, writes the state files of the slots, and starts
    /// it again as a standby of `follow`.
    CopySlots {
        names: Vec<String>,
        from: Upstream,
        follow: Option<Upstream>,
    },
}

/// A logical slot and its target position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogicalSlot {
    pub name: String,
    pub database: String,
    pub plugin: String,
    pub lsn: Lsn,
}

/// The role in which PostgreSQL is started.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StartAs {
    Primary,
    /// A standby of `upstream`; without an upstream while there is no leader.
    Standby(Option<Upstream>),
}

/// A short operation in a running PostgreSQL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Chore {
    /// Sets `synchronous_standby_names`, and reports the WAL position from which on the WAL senders apply it.
    SyncNames(String),
    /// Reports the WAL position from which on commits wait for standbys at all, or none while the checkpointer is busy.
    WatchCheckpointer,
    /// Sets `synchronous_standby_names` through the file and a signal. Nothing shows when it applies.
    SyncNamesWithoutSql(String),
    /// Creates, drops and advances physical slots; also drops logical ones.
    Slots {
        create: Vec<String>,
        drop: Vec<String>,
        advance: Vec<(String, u64)>,
    },
    /// Logical slots: created on a primary, advanced on a standby.
    LogicalSlots {
        create: Vec<LogicalSlot>,
        advance: Vec<LogicalSlot>,
    },
    Checkpoint,
    /// Writes a WAL record that changes no data.
    WriteWal,
    /// Wakes the startup process of a standby. Otherwise it would wait for wal_retrieve_retry_interval (5 s) before it
    /// connects again to a primary that was not available.
    RetryStreaming {
        startup: i32,
    },
    /// Resumes a paused replay of WAL.
    ResumeReplay,
    /// Changes the upstream (`None` for no upstream) with a reload, or with a restart before PostgreSQL 13.
    Follow(Option<Upstream>),
}

impl Write {
    /// Acquires the lease, based on the state of `cluster`.
    pub fn acquire(cluster: &Cluster) -> Write {
        Write::AcquireLeader {
            sync: cluster.sync.as_ref().map(|sync| sync.version),
            status: cluster.status.as_ref().map(|status| status.version),
            config: cluster.config.as_ref().map(|config| config.version),
        }
    }

    /// The sync key that the node `name` writes when it takes over early.
    pub fn sync_after_takeover(name: &str, is_synchronous: bool) -> Sync {
        if is_synchronous { Sync::new(name, []) } else { Sync::default() }
    }

    /// Takes over the lease of an earlier session.
    pub fn reclaim(cluster: &Cluster) -> Write {
        let sync = cluster.sync.as_ref().map(|sync| sync.version);
        let status = cluster.status.as_ref().map(|status| status.version).filter(|_| sync.is_none());
        Write::ReclaimLeader { owner: cluster.leader.as_ref().map_or(0, |key| key.session), sync, status }
    }
}

impl Job {
    pub fn kind(&self) -> JobKind {
        match self {
            Job::Bootstrap { .. } => JobKind::Bootstrap,
            Job::Clone { .. } => JobKind::Clone,
            Job::Start(StartAs::Primary) => JobKind::StartPrimary,
            Job::Start(StartAs::Standby(_)) => JobKind::StartStandby,
            Job::Stop { .. } => JobKind::Stop,
            Job::Promote => JobKind::Promote,
            Job::CrashRecover => JobKind::CrashRecover,
            Job::Rewind { .. } => JobKind::Rewind,
            Job::SetAside => JobKind::SetAside,
            Job::CopySlots { .. } => JobKind::CopySlots,
            Job::Restart(_) => JobKind::Restart,
            Job::Discard => JobKind::Discard,
        }
    }
}
