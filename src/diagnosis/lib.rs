//! Finds the cause of a failure in what was observed: how the processes ended, their logs, and what the servers report.
//!
//! It knows no program's messages. It goes by general signs: severity, order, repetition and the end of a process. There is
//! no I/O here; the callers feed the logs in.

mod diagnose;
mod diagnosis;
mod lines;
mod locate;
mod log;
mod message;
mod node;
#[cfg(test)]
mod tests;

pub use diagnose::{Observations, diagnose};
pub use diagnosis::{Diagnosis, Ending, Listening, Origin, Place, Quote};
pub use lines::{Lines, plain};
pub use locate::{Mount, SourceFile, Sources};
pub use log::Log;
pub use node::{Layer, Node, Process};
