//! The state of PostgreSQL, from its data directory, its processes and SQL queries.

use indexmap::IndexMap;

use crate::clock::Moment;
use crate::cluster::{History, IdleWal, Lsn, Member};
use crate::connection::Ports;
use crate::decide::view::control::Control;
use crate::decide::view::shutdown::Shutdown;

/// This node's PostgreSQL.
#[derive(Debug, Clone, Default)]
pub struct Pg {
    pub data: DataDir,
    pub process: Process,
    /// A process that may be a PostgreSQL of this data directory, although the agent cannot tell, with what to do about it.
    pub unknown_server: Option<String>,
    /// The result of the last SQL query; `None` while there is no answer.
    pub server: Option<Server>,
    /// When the query for `server` was sent.
    pub observed: Moment,
    /// Since when a query has been waiting for an answer; an error is an answer.
    pub silent_since: Option<Moment>,
    /// Since when all queries have ended with an error.
    pub refusing_since: Option<Moment>,
    /// Since when a process has been waiting for WAL to be flushed while none has been flushed.
    pub wal_stuck_since: Option<Moment>,
    /// When the server was last seen working while a query had no answer.
    pub worked_at: Moment,
    /// Since when it has refused connections because it is starting, or recovering from the crash of a backend.
    pub recovering_since: Option<Moment>,
    pub shutdown: Option<Shutdown>,
    /// The contents of the control file, read while PostgreSQL is not running or has shut down.
    pub control: Option<Control>,
    /// There is a standby.signal or recovery.signal file, so PostgreSQL would start as a standby.
    pub standby_signal: bool,
    /// The `synchronous_standby_names` with which it would start as a primary, read together with the control file.
    pub saved_sync_names: Option<String>,
    /// The current role, or the last one while PostgreSQL is not running.
    pub role: Role,
    /// It ended without having been stopped.
    pub crashed: bool,
    /// It did so as a standby that had not answered yet. Its start counts as done after 2 s, but can still fail.
    pub crashed_while_starting: bool,
    /// Whether pg_rewind can be used (wal_log_hints or checksums are enabled).
    pub can_rewind: bool,
    /// Parameters that need a restart, with their current and configured values.
    pub pending_restart: IndexMap<String, ParameterChange>,
}

/// The current and the configured value of a parameter, in readable form.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct ParameterChange {
    pub old_value: String,
    pub new_value: String,
}

impl Pg {
    /// Whether it accepts writes, or did when it was last queried.
    pub fn is_primary(&self) -> bool {
        self.role == Role::Primary
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Role {
    Primary,
    Replica,
    /// A primary that was stopped.
    Demoted,
    #[default]
    Uninitialized,
}

/// The data directory.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum DataDir {
    #[default]
    Empty,
    /// Incomplete: the agent was creating it, and its contents are worthless.
    Unfinished,
    /// Complete, but its new cluster has not been announced yet.
    Initialising {
        system_identifier: u64,
        phase: Phase,
    },
    Present {
        system_identifier: u64,
    },
    /// pg_rewind has started but not finished, so old and new blocks are mixed.
    Rewinding {
        system_identifier: u64,
    },
    /// pg_rewind has failed, and may have changed the data before.
    RewindFailed {
        system_identifier: u64,
    },
    /// It cannot be read, or its control file cannot. An operator may repair it, or request a new copy.
    Damaged {
        reason: String,
    },
    /// Not empty, and not a data directory.
    Foreign {
        reason: String,
    },
}

/// The phase of an unfinished bootstrap, and the initialize key that allowed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Phase {
    pub created: i64,
    /// Users have been created and scripts have run.
    pub complete: bool,
}

impl DataDir {
    /// Whether it has no complete data of a cluster that was announced.
    pub fn is_new(&self) -> bool {
        matches!(self, DataDir::Empty | DataDir::Unfinished | DataDir::Initialising { .. })
    }

    pub fn system_identifier(&self) -> Option<u64> {
        match self {
            DataDir::Present { system_identifier }
            | DataDir::Rewinding { system_identifier }
            | DataDir::RewindFailed { system_identifier }
            | DataDir::Initialising { system_identifier, .. } => Some(*system_identifier),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Process {
    #[default]
    Down,
    Up,
}

/// A PostgreSQL that answers.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Server {
    pub in_recovery: bool,
    pub timeline: u32,
    /// Primary: the current WAL position. Standby: the end of the WAL that it has written, but perhaps not flushed.
    pub written: Lsn,
    /// Primary: a process is waiting for WAL to be flushed.
    pub wal_awaited: bool,
    /// Primary: the WAL before its current file, if that ends with padding.
    pub idle_wal: Option<IdleWal>,
    /// Standby: the flushed and replayed WAL positions.
    pub received: Lsn,
    pub replayed: Lsn,
    pub replay_paused: bool,
    /// Standby: it has replayed `timeline` beyond the beginning of the newer one that it receives, and cannot replay that.
    pub has_missed_switch: bool,
    /// Standby: it has replayed all WAL in its data directory and waits for more. Before that, its positions are lower
    /// than what it has.
    pub has_read_all: bool,
    pub replay_timestamp: Option<String>,
    pub wal_receiver: Option<WalReceiver>,
    /// There is a restore_command from which WAL may come.
    pub archive_recovery: bool,
    /// Standby: the pid of the startup process, which replays WAL.
    pub startup: Option<i32>,
    pub wal_senders: Vec<WalSender>,
    pub slots: Vec<Slot>,
    /// The current value of `synchronous_standby_names`.
    pub sync_names: String,
    /// The upstream in the current `primary_conninfo` and `primary_slot_name`.
    pub upstream: Option<Upstream>,
    pub upstream_slot: String,
    /// Primary: where its previous timelines ended, if the history file exists.
    pub history: Option<History>,
    pub start_time: String,
    /// 150020 for 15.20.
    pub version: u32,
    /// The checkpoint after a promotion is done.
    pub checkpointed: bool,
}

impl Server {
    /// The newest WAL position of this node.
    pub fn position(&self) -> Lsn {
        if self.in_recovery { self.received.max(self.replayed) } else { self.written }
    }

    /// The same, if it is known.
    pub fn known_position(&self) -> Option<Lsn> {
        (!self.in_recovery || self.has_read_all).then(|| self.position())
    }

    /// The received position of a standby as Patroni reports it. Our own decisions use `received`: WAL that is not
    /// flushed can still be lost.
    pub fn reported_received(&self) -> Lsn {
        self.received.max(self.written)
    }

    /// The end of the WAL to which slots can be advanced.
    pub fn position_in_data(&self) -> Lsn {
        if self.in_recovery { self.replayed } else { self.written }
    }

    pub fn is_streaming(&self) -> bool {
        !self.has_missed_switch && self.wal_receiver.as_ref().is_some_and(|receiver| receiver.status == "streaming")
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct WalReceiver {
    pub status: String,
    /// The last known end of the upstream's WAL.
    pub latest_end: Lsn,
    pub timeline: Option<u32>,
}

/// A row of pg_stat_replication.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct WalSender {
    pub pid: i32,
    pub user: String,
    pub application_name: String,
    pub client_addr: Option<String>,
    /// The slot that it uses.
    pub slot: Option<String>,
    pub state: String,
    pub sync_state: String,
    pub sync_priority: i32,
    pub written: Lsn,
    pub flushed: Lsn,
    pub replayed: Lsn,
}

impl WalSender {
    /// Whether it has this member's name, as PostgreSQL shows it: 63 bytes at most, and only printable ASCII. Other bytes
    /// become `?`, and `\xNN` from version 16 on.
    pub fn is_named(&self, member: &str) -> bool {
        let shown = |replaced: fn(u8) -> String| {
            let kept = member.char_indices().map(|(at, it)| at + it.len_utf8()).take_while(|end| *end <= 63).last();
            let bytes = member.bytes().take(kept.unwrap_or(0));
            let clean = |byte: u8| if matches!(byte, b' '..=b'~') { vec![byte] } else { replaced(byte).into_bytes() };
            bytes.flat_map(clean).take(63).eq(self.application_name.bytes())
        };
        self.application_name == member || shown(|_| "?".into()) || shown(|byte| format!("\\x{byte:02x}"))
    }
}

/// A replication slot.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Slot {
    pub name: String,
    pub active: bool,
    /// For a physical slot, the start of the retained WAL (0 if none is reserved); for a logical one, the position that
    /// its user has confirmed.
    pub position: Lsn,
    pub logical: bool,
    /// For a logical slot.
    pub database: String,
    pub plugin: String,
    /// Its user has reported with hot_standby_feedback which rows it still needs.
    pub has_xmin: bool,
    /// The WAL that it needs has been removed.
    pub lost: bool,
    /// Since PostgreSQL 17: PostgreSQL itself copies this logical slot to standbys, and whether this is such a copy.
    pub failover: bool,
    pub synced: bool,
}

/// The server that a standby streams from.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Upstream {
    /// Only the remote primary of a standby cluster can have several, separated by commas.
    pub host: String,
    pub port: Ports,
}

/// The address for standbys of a member.
pub fn upstream(member: &Member) -> Option<Upstream> {
    member.data.address().map(|(host, port)| Upstream { host, port: port.into() })
}
