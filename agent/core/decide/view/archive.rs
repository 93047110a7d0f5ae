//! What a node remembers about its need for the WAL archive.

use std::fmt;

#[derive(Debug, Clone, Copy, Default)]
pub struct ArchiveFacts {
    pub wal_source: WalSource,
    /// What its promotion needs. This is judged when it requests the lease, because it then replaces the keys that tell.
    pub need: Option<ArchiveNeed>,
    /// An operator has chosen this node in a manual failover, and so accepts that commits are lost.
    pub is_chosen_by_operator: bool,
    /// Its promotion is waiting for the archive, or was when it gave up.
    pub is_waiting: bool,
}

/// Where the newest WAL in the data directory comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum WalSource {
    /// The data is a standby's, which this agent has not seen stream.
    #[default]
    Unknown,
    /// The data is being restored: it has neither streamed from a leader nor led since.
    Archive,
    Leader,
    /// It was a primary last.
    ThisNode,
}

/// What a promotion needs from the archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ArchiveNeed {
    /// The node has all commits. It only asks which timeline numbers are in use.
    Unneeded,
    /// It can lack no more than the cluster's mode allows. It takes what the archive delivers, and goes on if that fails.
    Optional,
    /// It waits until it has all WAL of the archive.
    Required(ExpectedLoss),
}

/// Why a node may lack more commits than the cluster's mode allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExpectedLoss {
    UnfinishedRestore,
    BeyondMaximumLag,
    UnknownLag,
}

impl fmt::Display for ExpectedLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ExpectedLoss::UnfinishedRestore => "its data may be from a backup, and has not caught up",
            ExpectedLoss::BeyondMaximumLag => "it lags by more than maximum_lag_on_failover",
            ExpectedLoss::UnknownLag => "the store has no position of the last leader, and it was not seen to stream",
        })
    }
}
