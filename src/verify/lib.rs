//! Verification: runs the steps of checks on a deployment, injects faults, runs workloads, evaluates their histories,
//! and decides verdicts.
//!
//! The runner publishes everything as `Event`s. The terminal, the run store and the report consume them
//! independently.

pub mod attempt;
pub mod cancel;
mod conditions;
pub mod control;
pub mod deadlines;
mod entry;
pub mod experiments;
pub mod fault_journal;
pub mod faults;
mod outages;
pub mod recorder;
pub mod roles;
pub mod runner;
pub mod scope;
pub mod stepping;
pub mod steps;
pub mod store;
pub mod terminal;
mod trouble;
pub mod watch;
pub mod workload;
pub mod world;

pub use cancel::{Cancel, Canceller, cancellation};
pub use entry::{Options, Verified, VerifyError, check, empty_run, verify};
pub use recorder::{Consumer, Observation, Recorder, TypedResult};
pub use runner::Blocked;
pub use store::JsonLines;
pub use terminal::{Terminal, summary};
pub use trouble::Trouble;
