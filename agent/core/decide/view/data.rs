//! What is known about the age of the data directory.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::cluster::Lsn;
use crate::decide::view::job::JobKind;
use crate::decide::view::pg::Server;

/// Where the WAL of a data directory ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct WalEnd {
    pub timeline: u32,
    pub position: Lsn,
}

/// What the WAL on the disk says about some positions. It is read after they were published, so that a running primary
/// cannot seem to be behind its own standbys.
#[derive(Debug, Clone, Default)]
pub struct WalReading {
    pub positions: Vec<Lsn>,
    /// `None` if the WAL cannot be read.
    pub end: Option<WalEnd>,
    /// Those of the positions at which no record ends, although the WAL goes on. It has other records than it had then.
    pub overwritten: Vec<Lsn>,
}

#[derive(Debug, Clone, Default)]
pub enum DataVerdict {
    /// The agent has made this data, or has seen it lead or catch up with a leader.
    #[default]
    Trusted,
    /// The agent has found this data, and nothing has shown it to be old so far.
    Open(FoundData),
    /// It lacks WAL that this node once had. No start or stop changes that.
    Old(OldData),
}

#[derive(Debug, Clone, Default)]
pub struct FoundData {
    pub end: WalEnd,
    /// It ran as a primary, or would have started as one.
    pub was_primary: bool,
    /// PostgreSQL has run as a primary on it, or in crash recovery, since it was put there.
    pub has_own_wal: bool,
    /// The last reading of its WAL.
    pub reading: WalReading,
}

/// This is stored in the data directory for the next agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OldData {
    pub timeline: u32,
    /// Where its WAL ends; `None` if it has other WAL in place of the missing one.
    pub end: Option<Lsn>,
    /// The position that it lacks, and who has that.
    pub missing: Lsn,
    pub source: String,
    /// It has forked within its timeline. It can never catch up, and pg_rewind does not detect that.
    pub has_own_wal: bool,
}

impl fmt::Display for OldData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let OldData { missing, source, .. } = self;
        match self.end {
            Some(end) => write!(f, "the data is old: its WAL ends at {end}, but {source} has {missing}"),
            None => write!(f, "the data is old: {source} has {missing}, and its WAL has other records there"),
        }
    }
}

impl DataVerdict {
    /// For data that the agent has not made. `stored` is the verdict that lies in its directory.
    pub fn at_first_sight(
        end: Option<WalEnd>,
        was_primary: bool,
        is_running: bool,
        stored: Option<OldData>,
    ) -> DataVerdict {
        let end = end.unwrap_or_default();
        let has_own_wal = was_primary && is_running;
        match stored {
            // An operator who promotes old data means it to lead.
            Some(old) if !was_primary || end.timeline <= old.timeline => {
                DataVerdict::Old(OldData { has_own_wal: has_own_wal || old.has_own_wal, ..old })
            }
            _ => DataVerdict::Open(FoundData { end, was_primary, has_own_wal, ..FoundData::default() }),
        }
    }

    pub fn old(&self) -> Option<&OldData> {
        match self {
            DataVerdict::Old(old) => Some(old),
            DataVerdict::Trusted | DataVerdict::Open(_) => None,
        }
    }

    fn set_own_wal(&mut self, has_own_wal: bool) {
        match self {
            DataVerdict::Trusted => {}
            DataVerdict::Open(found) => found.has_own_wal = has_own_wal,
            DataVerdict::Old(old) => old.has_own_wal = has_own_wal,
        }
    }

    pub fn learn_reading(&mut self, reading: WalReading) {
        if let DataVerdict::Open(found) = self {
            found.end = reading.end.unwrap_or(found.end);
            found.reading = reading;
        }
    }

    pub(in crate::decide) fn learn_job_begins(&mut self, job: JobKind) {
        if matches!(job, JobKind::CrashRecover | JobKind::StartPrimary) {
            self.set_own_wal(true);
        }
    }

    pub(in crate::decide) fn learn_job_succeeded(&mut self, job: JobKind) {
        if matches!(job, JobKind::Bootstrap | JobKind::Clone | JobKind::Rewind | JobKind::SetAside | JobKind::Discard) {
            *self = DataVerdict::Trusted;
        }
    }

    pub(in crate::decide) fn learn_server(&mut self, before: Option<&Server>, server: &Server) {
        // It could not replay the WAL of its upstream after a fork.
        if server.is_streaming()
            && before.is_some_and(|before| before.is_streaming() && server.replayed > before.replayed)
        {
            self.set_own_wal(false);
        }

        let end = WalEnd { timeline: server.timeline, position: server.position() };
        match self {
            DataVerdict::Trusted => {}
            DataVerdict::Open(found) if server.in_recovery => found.end.timeline = found.end.timeline.max(end.timeline),
            DataVerdict::Open(found) => {
                *found = FoundData { end, was_primary: true, has_own_wal: true, ..found.clone() }
            }
            DataVerdict::Old(old) if !server.in_recovery => {
                *self = DataVerdict::at_first_sight(Some(end), true, true, Some(old.clone()))
            }
            DataVerdict::Old(old) if !old.has_own_wal && server.has_read_all => old.end = Some(server.replayed),
            DataVerdict::Old(_) => {}
        }
    }
}
