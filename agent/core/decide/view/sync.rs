//! What a primary remembers about `synchronous_standby_names` and its WAL senders.

use crate::cluster::Lsn;
use crate::decide::view::pg::WalSender;

/// The agent has written `synchronous_standby_names`, but PostgreSQL keeps another value: one from ALTER SYSTEM, or
/// from an included file if the agent's value is empty. Writing it again would not help.
#[derive(Debug, Clone)]
pub struct SyncOverride {
    pub(in crate::decide) written: String,
    pub(in crate::decide) in_force: String,
}

/// The senders with one name, which may not all belong to the member.
#[derive(Debug, Clone)]
pub struct Clash {
    pub(in crate::decide) senders: Vec<WalSender>,
    /// The primary's WAL position when it first had exactly these.
    pub(in crate::decide) since: Lsn,
}

/// Commits wait for standbys only after the checkpointer has read a `synchronous_standby_names` that is not empty. It then
/// makes no difference whether it has read later values, as long as none of them is empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Checkpointer {
    /// It may still have an empty value.
    #[default]
    Unknown,
    /// The same, and it was too busy to reload when it was last watched.
    Busy,
    /// It has such a value, so commits after this WAL position wait.
    HasNames(Lsn),
}

/// The setting, and the WAL position from which on the WAL senders apply it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SyncSetting {
    pub names: String,
    pub since: Lsn,
}
