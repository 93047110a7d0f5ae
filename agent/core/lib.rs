//! The pure parts of labrun-agent: they take events and facts, and return what is to be done. `labrun-agent` carries it
//! out on a node, and the simulator on models.

pub mod clock;
pub mod controller;
pub mod decide;
pub mod exit;
pub mod guard;
pub mod pgbouncer;

pub use labrun_formats::{AGENT as NAME, cluster, config, connection, haproxy, health_path, table, yaml};
