//! The events that the controller takes.

use std::sync::Arc;

use indexmap::IndexMap;

use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn};
use crate::config::Config;
use crate::decide::{
    self, Action, Chore, Control, DataDir, Job, LeaderTimeline, ParameterChange, Peers, Server, Write, takeover,
};

/// Something that happened, or the result of an [`Effect`](super::Effect).
#[derive(Debug)]
pub enum Event {
    /// There is a new session of the DCS, with this timeout.
    Connected {
        session: i64,
        timeout: std::time::Duration,
    },
    /// A key of the cluster has changed, or may have changed.
    KeysChanged,
    /// The connection to the DCS is lost. The session may still exist.
    Disconnected,
    /// The session has ended, and all our ephemeral keys are gone.
    Expired,
    /// No server of the DCS can be reached, for this reason.
    Unreachable(String),
    /// All keys, and until when the session is certain to exist.
    Keys {
        cluster: Box<Cluster>,
        session_until: Moment,
    },
    KeysNotRead(String),
    /// The writes that succeeded, each with its transaction if it created the initialize key. A write that fails ends the
    /// list.
    Written {
        done: Vec<(Write, Option<i64>)>,
        failure: Option<(Write, String)>,
        then: Vec<Action>,
    },
    /// The result of an observation of PostgreSQL, and when it began.
    Observed(Observation, Moment),
    /// The observation has no answer yet, but the server works.
    SignOfLife,
    Inspected(Inspection),
    WalRead(decide::WalReading),
    PostmasterStarted(i32),
    /// Follows `PostmasterStarted` if an operator has started PostgreSQL during a pause.
    StartedByHand {
        standby_signal: bool,
    },
    PostmasterEnded(i32),
    /// A job has ended. `runs`: [`Controller::postmaster`](super::Controller::postmaster) is still running.
    JobDone {
        id: u64,
        job: Job,
        result: Result<(), Failure>,
        runs: bool,
    },
    /// A chore has ended. Some report a WAL position.
    ChoreDone {
        chore: Chore,
        result: Result<Option<Lsn>, Failure>,
    },
    /// The candidates that must not take over, or why none may.
    Prepared {
        since: Moment,
        unfit: Result<Vec<String>, String>,
    },
    /// The promotion has begun to wait for the archive, or has stopped waiting.
    WaitsForArchive(bool),
    /// The stop for a switchover has found a reason against it.
    CalledOff(String),
    Peers(Peers),
    LeaderTimeline(Result<LeaderTimeline, String>),
    /// The members' answers in failsafe mode.
    Failsafe(decide::failsafe::Answers),
    /// A standby's answer to the request that was sent at `asked`; `None` if there was none in time.
    StandbyAnswered {
        call: takeover::Call,
        asked: Moment,
        answer: Option<takeover::Readiness>,
    },
    /// Who answers at this address under our name.
    DuplicateChecked(String, decide::Responder),
    /// Whether the job may start. It may not if the watchdog is required and cannot be armed.
    WatchdogArmed {
        job: Job,
        armed: bool,
    },
    /// A REST request needs a new observation of PostgreSQL.
    ObservationRequested,
    /// The node's file was read again.
    Configured(Arc<Config>),
    /// The last callback `on_role_change` has ended.
    RoleCallbackEnded,
    /// PostgreSQL has reloaded its configuration.
    Reloaded,
    /// The parameters whose new values need a restart.
    Pending(Result<IndexMap<String, ParameterChange>, String>),
    /// The agent was asked to stop.
    Terminate,
}

/// The result of observing PostgreSQL by SQL.
#[derive(Debug)]
pub enum Observation {
    Answer {
        server: Box<Server>,
        can_rewind: bool,
        /// Old data that a new copy replaces is still there.
        is_set_aside: bool,
    },
    /// An error. PostgreSQL does not hang.
    Refusal(String),
    /// It is starting, or recovering from the crash of a backend.
    Recovering,
    ShuttingDown(decide::ShutdownReport),
    /// No answer within the limit.
    Silence(String),
}

/// The state of the data directory.
#[derive(Debug, Clone, Default)]
pub struct Inspection {
    pub data: DataDir,
    /// The control file if it could be read, and whether pg_rewind can work on this data.
    pub control: Option<(Control, bool)>,
    pub standby_signal: bool,
    /// `synchronous_standby_names` in the configuration file; `None` if that is missing or damaged.
    pub sync_names: Option<String>,
    /// Why it is unknown whether a PostgreSQL runs in it.
    pub unknown_server: Option<String>,
    /// The end of the WAL, if it was requested.
    pub wal_end: Option<decide::WalEnd>,
    /// The verdict that an agent has stored in it. It is read together with the end of the WAL.
    pub old_data: Option<decide::OldData>,
    /// Its files show a restore that has neither streamed nor led since.
    pub is_unfinished_restore: bool,
}

/// Why a job or a chore has failed.
#[derive(Debug, Default)]
pub struct Failure {
    pub reason: String,
    /// The connection to the leader failed, so this says nothing about our data.
    pub is_about_connecting: bool,
    /// PostgreSQL refused the login, which has been logged already.
    pub is_refused_login: bool,
}
