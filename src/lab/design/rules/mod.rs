//! One judge and one remedy for each mistake that several commands can find.
//!
//! The commands know different things: `lint` has a project's files, `validate` a lab, and `deploy`, `verify` and `drill` a
//! running cluster. Each passes what it is sure of to these functions, and adds only where it saw the mistake.

pub mod commits;
pub mod lease;
pub mod names;
pub mod proxy;
pub mod rewind;
pub mod standbys;
pub mod store;
#[cfg(test)]
mod tests;

use crate::Text;

/// A mistake in the settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Defect {
    /// What is wrong. It names no right value, which a reader could take for the cause.
    pub reason: Text,
    /// One instruction.
    pub remedy: Text,
}
