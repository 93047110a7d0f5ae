//! What is known about a shutdown of PostgreSQL that is in progress.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::Lsn;
use crate::decide::view::control::Control;

/// Most shutdowns end within this time, and need no attention.
pub const USUAL_SHUTDOWN: Duration = Duration::from_secs(1);

/// What a shutdown waits for, in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Awaited {
    Sessions,
    Replay,
    Consumers,
    Checkpoint,
    StandbysAndArchiver,
    Standbys,
    Archiver,
}

impl Awaited {
    pub fn describe(self) -> &'static str {
        match self {
            Awaited::Sessions => "sessions or background workers to end",
            Awaited::Replay => "the replay of WAL to end",
            Awaited::Consumers => "consumers of logical slots",
            Awaited::Checkpoint => "its checkpoint",
            Awaited::StandbysAndArchiver => "standbys to confirm the last WAL, and for `archive_command`",
            Awaited::Standbys => "standbys to confirm the last WAL",
            Awaited::Archiver => "`archive_command`",
        }
    }
}

/// What the files and the processes show of a PostgreSQL that is shutting down.
#[derive(Debug, Clone, Default)]
pub struct ShutdownReport {
    pub postmaster: i32,
    pub control: Option<Control>,
    /// A number that changes while the shutdown reads or writes. `None` if that cannot be ruled out.
    pub work: Option<u64>,
    /// The oldest WAL file that is not archived, and how much of it was read.
    pub archived: Option<(String, u64)>,
    pub awaited: Option<Awaited>,
}

/// The shutdown in progress.
#[derive(Debug, Clone, Default)]
pub struct Shutdown {
    pub(in crate::decide) since: Moment,
    pub(in crate::decide) work: Option<u64>,
    pub(in crate::decide) progressed: Moment,
    /// The time of the last report. A stall is measured up to here, because this process may have been suspended since.
    pub(in crate::decide) reported: Moment,
    /// The position of a primary's shutdown checkpoint, once it is on disk.
    pub(in crate::decide) checkpoint: Option<Lsn>,
    /// The furthest that the archiver has got. A command that keeps trying reads the same bytes again.
    pub(in crate::decide) archived: Option<(String, u64)>,
    pub awaited: Option<Awaited>,
    pub(in crate::decide) logged: Option<Awaited>,
    /// When it was turned into an immediate one.
    pub ended_by_force: Option<Moment>,
}
