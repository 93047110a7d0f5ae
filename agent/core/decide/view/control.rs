//! PostgreSQL's control file.

use crate::cluster::{IdleWal, Lsn};

/// The contents of the control file.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Control {
    pub state: ControlState,
    pub timeline: u32,
    /// The position of the last checkpoint record.
    pub checkpoint: Lsn,
    /// Standby: the position and timeline up to which it must replay WAL to be consistent.
    pub min_recovery: Lsn,
    pub min_recovery_timeline: u32,
    /// There is a backup_label: a copy, or the result of pg_rewind, that has not been started yet.
    pub backup_label: bool,
    /// The end of the last commit record. It is read only if a switchover's shutdown was not clean.
    pub last_commit: Option<Lsn>,
    /// A primary that was stopped cleanly: the WAL before its last file, if that ends with padding.
    pub idle_wal: Option<IdleWal>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ControlState {
    /// Cleanly stopped as a primary.
    ShutDown,
    /// Cleanly stopped as a standby.
    ShutDownInRecovery,
    InArchiveRecovery,
    /// In production, shutting down or in crash recovery: a primary that was not stopped cleanly.
    Unclean,
    #[default]
    Unknown,
}
