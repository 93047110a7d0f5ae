//! The faults of the step `application`.

use crate::steps::FaultKind;
use crate::steps::prelude::*;
use crate::{Text, text};

/// What happens to the sessions of an application.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ApplicationFault {
    /// The leader hands over, and goes on as a standby.
    Switchover,
    /// The leader is cut off, and closes no connection.
    Partition,
    /// Sessions end between two statements of a transaction.
    MidTransaction,
    /// A session ends while it waits in a COMMIT that takes effect.
    CommitKept,
    /// The leader dies while a session waits in a COMMIT that no standby has.
    CommitLost,
}

impl ApplicationFault {
    pub const ALL: [ApplicationFault; 5] =
        [Self::Switchover, Self::Partition, Self::MidTransaction, Self::CommitKept, Self::CommitLost];

    /// Its name in labs.
    pub fn word(self) -> &'static str {
        match self {
            Self::Switchover => "switchover",
            Self::Partition => "partition",
            Self::MidTransaction => "mid-transaction",
            Self::CommitKept => "commit-kept",
            Self::CommitLost => "commit-lost",
        }
    }

    pub fn title(self) -> Text {
        match self {
            Self::Switchover => text!("плановое переключение", "switchover"),
            Self::Partition => text!("молчаливый разрыв сети", "silent partition"),
            Self::MidTransaction => text!("обрыв посреди транзакции", "half a transaction"),
            Self::CommitKept => text!("COMMIT выполнен, ответа нет", "COMMIT kept, no answer"),
            Self::CommitLost => text!("COMMIT потерян", "COMMIT lost"),
        }
    }

    /// Whether it holds writers in their COMMIT, which needs a synchronous standby.
    pub fn aims_at_commit(self) -> bool {
        matches!(self, Self::CommitKept | Self::CommitLost)
    }

    /// Whether it aims at the transactions of requests, and so cannot be tried without `write`.
    pub fn needs_requests(self) -> bool {
        self == Self::MidTransaction || self.aims_at_commit()
    }

    /// Whether another node leads afterwards.
    pub fn changes_leader(self) -> bool {
        !matches!(self, Self::MidTransaction | Self::CommitKept)
    }

    /// The faults of nodes that it uses. After any of them, labrun may have to restart the application.
    pub fn kinds(self) -> &'static [FaultKind] {
        match self {
            Self::Switchover | Self::MidTransaction => &[FaultKind::Restart],
            Self::Partition => &[FaultKind::Isolate, FaultKind::Restart],
            Self::CommitKept => &[FaultKind::Hang, FaultKind::Restart],
            Self::CommitLost => &[FaultKind::Cut, FaultKind::Kill, FaultKind::Start, FaultKind::Restart],
        }
    }
}
