//! The kinds of long-running jobs.

use crate::clock::Moment;

/// The shutdown mode of PostgreSQL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopMode {
    /// Disconnects clients and writes a checkpoint; standbys receive all WAL. With `checkpoint`, most of it is written
    /// before the clients are disconnected.
    Fast { checkpoint: bool },
    /// Stops immediately, like a crash.
    Immediate,
    /// Kills all its processes, even if they are hung.
    Kill,
}

/// The name of a job in messages to users.
pub fn describe(kind: JobKind) -> &'static str {
    match kind {
        JobKind::Bootstrap => "bootstrap of a new cluster",
        JobKind::Clone => "copy of the leader",
        JobKind::StartPrimary => "start as a primary",
        JobKind::StartStandby => "start as a standby",
        JobKind::Stop => "stop",
        JobKind::Promote => "promote",
        JobKind::CrashRecover => "crash recovery",
        JobKind::Rewind => "pg_rewind",
        JobKind::SetAside => "moving the old data directory",
        JobKind::CopySlots => "copy of logical slots",
        JobKind::Restart => "restart",
        JobKind::Discard => "reinitialize",
    }
}

/// The current long-running job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JobView {
    pub kind: JobKind,
    pub since: Moment,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum JobKind {
    Bootstrap,
    Clone,
    StartPrimary,
    StartStandby,
    Stop,
    Promote,
    CrashRecover,
    Rewind,
    SetAside,
    CopySlots,
    Restart,
    Discard,
}

impl JobKind {
    /// Whether PostgreSQL may end during such a job. A bootstrap may restart it, or fail and stop what it has started.
    pub(crate) fn may_stop_postgres(self) -> bool {
        use JobKind::{Bootstrap, CopySlots, Discard, Restart, Stop};
        matches!(self, Stop | Restart | Discard | Bootstrap | CopySlots)
    }
}
