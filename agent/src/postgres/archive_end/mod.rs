//! Finds out where the WAL in the archive ends, before a node that may lack commits ends its recovery.
//!
//! PostgreSQL takes almost any failure of `restore_command` for that end. So the agent itself asks for the next file, and
//! lets the recovery end only when an archive that works has reported it as missing.

pub(super) mod bootstrap;
pub(super) mod catch_up;
pub mod expectation;
mod lineage;
pub(super) mod probe;
mod reader;
mod recovery;
