//! The formats of Patroni and HAProxy that `labrun` and `labrun-agent` both read. They are apart from the agent's rules,
//! so that a change of a rule does not compile all of `labrun` again.

pub mod cluster;
pub mod config;
pub mod connection;
pub mod haproxy;
pub mod health_path;
pub mod table;
pub mod yaml;

/// The name of the agent's program.
pub const AGENT: &str = "labrun-agent";
