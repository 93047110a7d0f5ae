//! The effects that the controller returns.

use std::time::Duration;

use super::CallbackEvent;
use crate::clock::Moment;
use crate::cluster::{Lsn, MemberRole};
use crate::decide::{Action, Chore, Handover, Job, OldData, Permit, Upstream, Write, failsafe::Call, takeover};

/// The configured lease, the negotiated lease and the interval of renewals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Times {
    pub ttl: Duration,
    pub lease: Duration,
    pub loop_wait: Duration,
    /// The timeout that an early takeover needs at present, if it does.
    pub early: Option<Duration>,
}

/// One thing for the driver to do. The controller does not wait for it. If there is a result, it arrives as the
/// [`Event`](super::Event) that is named here.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Read all keys of the cluster. `members` are expected; `leads`: this node has the lease. `Event::Keys` or
    /// `Event::KeysNotRead`.
    ReadKeys { members: Vec<String>, leads: bool },
    /// Write these keys one after another until one fails. `Event::Written`, with `then`.
    Write { writes: Vec<Write>, then: Vec<Action> },
    /// End the previous session, which owns none of our keys any more.
    EndFormerSession,
    /// Check whether a node with another session than this one answers at `api_url`. `Event::DuplicateChecked`.
    CheckForDuplicate { api_url: String, session: i64 },
    /// Observe PostgreSQL by SQL, for at most `limit`. `Event::Observed`, with `asked`.
    Observe { asked: Moment, limit: Duration },
    /// Read the state of the data directory, and if requested the last commit or the end of its WAL. `Event::Inspected`.
    Inspect { finds_last_commit: bool, finds_wal_end: bool },
    /// Look for these positions in the WAL on the disk. `Event::WalRead`.
    ReadWal(Vec<Lsn>),
    /// Store this verdict in the data directory, or remove it there, before any later effect.
    StoreVerdict(Option<OldData>),
    /// Send this order to the guard process, unless it already has it.
    Guard { permit: Permit, postmaster: Option<i32> },
    /// End the guards of former agents as soon as our own guard has confirmed its last order.
    EndFormerGuards,
    /// Arm the watchdog before this job makes PostgreSQL writable. `Event::WatchdogArmed`, immediately.
    ArmWatchdog(Job),
    /// The time for which this node may lead was extended: send a keepalive to the watchdog if it is armed.
    KeepWatchdogAlive(Times),
    /// Start a slow job. `Event::JobDone`, with `id`; `Event::PostmasterStarted` and `PostmasterEnded` for each
    /// PostgreSQL that it starts.
    Run { id: u64, job: Job },
    /// Check logical slots and the archive before this leader stops. `Event::Prepared`, with `since`.
    Prepare { handover: Handover, since: Moment },
    /// Cancel the running job. No event follows.
    CancelJob,
    /// Do something quick in the running PostgreSQL. `Event::ChoreDone`.
    Chore { chore: Chore, postmaster: i32 },
    /// Send an immediate stop to this PostgreSQL, without waiting for its end.
    Quit { postmaster: i32 },
    /// Kill the processes that a crashed postmaster has left behind. They would still answer clients for a moment.
    KillOrphans,
    /// Ask these members (name, api_url) for their WAL positions, some of them with a shorter time limit than usual.
    /// `Event::Peers`.
    AskPeers(Vec<(String, String, crate::decide::AnswerLimits)>),
    /// Ask these members (name, api_url) whether they agree to follow this node. `Event::Failsafe`, with `asked`.
    AskFailsafe { members: Vec<(String, String)>, call: Call, asked: Moment },
    /// Send this request to a standby, after the guard has confirmed its last order. `Event::StandbyAnswered`, with
    /// `asked`.
    AskStandby { call: takeover::Call, asked: Moment },
    /// Read the timeline and its history from the leader. `created` identifies the leader key. `Event::LeaderTimeline`.
    AskLeader { from: Upstream, created: i64 },
    /// The lease that sessions must ask for has changed, or is the same as before.
    SetLease(Duration),
    /// Store the dynamic configuration for the next start. If there is a `postmaster`, write its configuration files
    /// and reload it if they have changed, or in any case with `force`. `Event::Reloaded` after a reload;
    /// `Event::Pending`.
    ApplySettings { json: String, postmaster: Option<i32>, force: bool },
    /// Check which parameters need a restart. `Event::Pending`.
    CheckPendingRestart,
    /// The DCS knows the new cluster: remove the bootstrap marker from the data directory.
    RemoveBootstrapMarker,
    /// The new copy streams: remove the old data that it replaces.
    RemoveOldData,
    /// Remove the stored promise of failsafe mode, unless it was given after this time.
    RemovePromise(Moment),
    /// Run the user's callback.
    Callback { event: CallbackEvent, role: MemberRole },
    /// Answer the REST request for a restart.
    AnswerRestart(Result<(), String>),
}
