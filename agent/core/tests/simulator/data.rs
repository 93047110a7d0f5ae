//! A data directory. It survives the end of PostgreSQL, of the agent, and a power failure.

use std::collections::BTreeMap;

use labrun_agent_core::cluster::Lsn;
use labrun_agent_core::decide::{Control, ControlState, DataDir, OldData, Phase};

use crate::wal::{Wal, WalPoint};

#[derive(Debug, Clone, PartialEq)]
pub enum Content {
    Empty,
    /// An unfinished copy, or an unfinished initdb for the initialize key that this transaction created.
    Unfinished {
        created: Option<i64>,
    },
    /// A new cluster whose system identifier is not in the initialize key yet.
    Initialising(Phase),
    Complete,
}

#[derive(Debug, Clone)]
pub struct Data {
    pub content: Content,
    pub system_identifier: u64,
    /// The end of the WAL on disk.
    pub tip: WalPoint,
    pub state: ControlState,
    /// The last checkpoint record in the control file. Replay begins there.
    pub checkpoint: WalPoint,
    /// The control file's minRecoveryPoint. The pages are only consistent after replay has reached it.
    pub min_recovery: WalPoint,
    /// A copied or rewound directory that has not been started yet.
    pub backup_label: bool,
    pub standby_signal: bool,
    /// The node that `primary_conninfo` names.
    pub upstream: Option<usize>,
    /// `synchronous_standby_names` in the configuration file.
    pub sync_names: String,
    /// The value of ALTER SYSTEM, which overrides it.
    pub altered_names: Option<&'static str>,
    /// Physical slots, and the position from which each retains WAL.
    pub slots: BTreeMap<String, Lsn>,
    /// The newest timeline with a history file in pg_wal.
    pub newest_timeline: u32,
    /// The agent's marker: pg_rewind has begun and has not finished.
    pub rewinding: bool,
    /// pg_rewind was interrupted, so the pages come from two servers.
    pub torn: bool,
    /// The control file cannot be read.
    pub is_damaged: bool,
    /// An older state of a leader's disk that has not reached a new timeline since.
    pub is_restored: bool,
    /// The agent's verdict that it is old.
    pub verdict: Option<OldData>,
}

impl Data {
    pub fn empty(wal: &Wal) -> Data {
        Data {
            content: Content::Empty,
            system_identifier: 0,
            tip: wal.root(),
            state: ControlState::Unknown,
            checkpoint: wal.root(),
            min_recovery: wal.root(),
            backup_label: false,
            standby_signal: false,
            upstream: None,
            sync_names: String::new(),
            altered_names: None,
            slots: BTreeMap::new(),
            newest_timeline: 0,
            rewinding: false,
            torn: false,
            is_damaged: false,
            is_restored: false,
            verdict: None,
        }
    }

    /// A data directory after initdb.
    pub fn initdb(wal: &mut Wal, system_identifier: u64, phase: Phase) -> Data {
        let first = wal.initdb();
        Data {
            content: Content::Initialising(phase),
            system_identifier,
            tip: first,
            state: ControlState::ShutDown,
            checkpoint: first,
            min_recovery: first,
            newest_timeline: 1,
            ..Data::empty(wal)
        }
    }

    /// Becomes a snapshot of a primary whose WAL ended there.
    pub fn revert_to(&mut self, tip: WalPoint) {
        self.tip = tip;
        self.state = ControlState::Unclean;
        self.is_restored = true;
    }

    /// The state that the agent finds.
    pub fn as_data_dir(&self) -> DataDir {
        let system_identifier = self.system_identifier;
        match self.content {
            Content::Empty => DataDir::Empty,
            Content::Unfinished { .. } => DataDir::Unfinished,
            Content::Initialising(phase) => DataDir::Initialising { system_identifier, phase },
            Content::Complete if self.is_damaged => DataDir::Damaged { reason: "no control file".into() },
            Content::Complete if self.rewinding => DataDir::Rewinding { system_identifier },
            Content::Complete => DataDir::Present { system_identifier },
        }
    }

    /// The value of `synchronous_standby_names` that PostgreSQL reads.
    pub fn names_in_force(&self) -> String {
        self.altered_names.unwrap_or(&self.sync_names).to_owned()
    }

    /// The output of pg_controldata.
    pub fn control(&self, wal: &Wal) -> Option<Control> {
        let recovering = matches!(self.state, ControlState::ShutDownInRecovery | ControlState::InArchiveRecovery);
        let point = if recovering { self.min_recovery } else { wal.root() };
        self.is_usable().then(|| Control {
            state: self.state,
            timeline: wal.timeline(self.checkpoint),
            checkpoint: wal.start(self.checkpoint),
            min_recovery: wal.end(point),
            min_recovery_timeline: wal.timeline(point),
            backup_label: self.backup_label,
            last_commit: None,
            idle_wal: None,
        })
    }

    /// The transaction of the initialize key for which an interrupted bootstrap was started, from the agent's marker.
    pub fn bootstrap_of(&self) -> Option<i64> {
        match self.content {
            Content::Unfinished { created } => created,
            Content::Initialising(phase) => Some(phase.created),
            Content::Empty | Content::Complete => None,
        }
    }

    /// The data directory is complete.
    pub fn is_usable(&self) -> bool {
        matches!(self.content, Content::Initialising(_) | Content::Complete)
    }

    /// It contains all WAL up to `point`, or can be recovered to that state.
    pub fn holds(&self, wal: &Wal, point: WalPoint) -> bool {
        self.is_usable() && !self.torn && wal.contains(self.tip, point)
    }

    /// Replay of the WAL on disk is enough to make the pages consistent.
    pub fn can_become_consistent(&self, wal: &Wal) -> bool {
        self.holds(wal, self.min_recovery)
    }
}
