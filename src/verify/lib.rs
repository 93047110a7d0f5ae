//! Verification: runs the steps of checks on a deployment, injects faults, runs workloads, evaluates their histories,
//! and decides verdicts.
//!
//! The runner publishes everything as `Event`s. The terminal, the run store and the report consume them
//! independently.

pub mod cancel;
mod capabilities;
pub mod chaos;
mod conditions;
pub mod control;
pub mod deadlines;
pub(crate) mod entry;
pub mod experiments;
pub mod faults;
pub mod homework;
mod outages;
mod public_project;
mod public_topology;
pub mod recorder;
mod reserve;
pub mod roles;
pub mod runner;
pub mod scope;
pub mod stepping;
pub mod steps;
pub mod store;
mod store_log;
pub mod summary;
pub mod terminal;
mod transcripts;
pub mod watch;
pub mod workload;
pub mod world;

pub use cancel::{Cancel, Canceller, cancellation};
pub use entry::{Options, Verified, VerifyError, check, empty_run, verify};
pub use recorder::{Consumer, Observation, Recorder};
pub use runner::Blocked;
pub use store::JsonLines;
pub use terminal::Terminal;
