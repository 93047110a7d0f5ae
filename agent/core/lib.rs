//! The pure parts of labrun-agent: they take events and facts, and return what is to be done. `labrun-agent` carries it
//! out on a node, and the simulator on models.

pub mod clock;
pub mod cluster;
pub mod config;
pub mod controller;
pub mod decide;
pub mod exit;
pub mod guard;
pub mod haproxy;
pub mod pgbouncer;

/// The name of the agent's program.
pub const NAME: &str = "labrun-agent";
