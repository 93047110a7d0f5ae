//! Whether pg_rewind can bring back a former leader that has writes which the new one lacks.

use crate::{Text, text};

/// What pg_rewind depends on. `None` is unknown.
#[derive(Debug, Clone, Copy, Default)]
pub struct RewindSettings {
    pub use_pg_rewind: Option<bool>,
    pub data_checksums: Option<bool>,
    pub wal_log_hints: Option<bool>,
}

/// What follows from these settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rewind {
    Works,
    /// The agents do not try it.
    Off,
    /// The WAL lacks what it needs, whether or not the agents try it.
    Impossible,
    Unknown,
}

impl RewindSettings {
    pub fn judge(self) -> Rewind {
        match (self.use_pg_rewind, self.data_checksums, self.wal_log_hints) {
            (_, Some(false), Some(false)) => Rewind::Impossible,
            (Some(false), ..) => Rewind::Off,
            (Some(true), Some(true), _) | (Some(true), _, Some(true)) => Rewind::Works,
            _ => Rewind::Unknown,
        }
    }
}

impl Rewind {
    /// What to change if a former leader was not rewound, or would not be.
    pub fn remedy(self) -> Text {
        match self {
            Rewind::Off => text!("напишите `use_pg_rewind: true`", "write `use_pg_rewind: true`"),
            Rewind::Impossible => text!("напишите `wal_log_hints: \"on\"`", "write `wal_log_hints: \"on\"`"),
            // One of the two can be on already.
            Rewind::Works | Rewind::Unknown => text!(
                "включите ту из настроек `use_pg_rewind` и `wal_log_hints`, которая выключена",
                "turn on whichever of `use_pg_rewind` and `wal_log_hints` is off"
            ),
        }
    }
}
