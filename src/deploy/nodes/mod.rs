//! Starts single nodes and observes them, in the same way on every backend.

pub mod probe;
pub mod watch;
pub mod waves;
