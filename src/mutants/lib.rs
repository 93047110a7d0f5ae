//! Mutants: labs with one known mistake, and the diagnosis that is expected for it.
//!
//! They show a lab's author what the checks miss. A mutant that passes all checks *survives*. A mutant that is
//! detected, but not with the expected diagnosis, is *misdiagnosed*.
//!
//! They are stored in `labs/LAB/broken/NAME.yaml`; see [`Mutant`].

mod apply;
mod mutant;
mod run;

pub use self::apply::edited;
pub use self::mutant::{Before, ByHand, Diagnosis, Edit, FOLDER, Mutant, MutantError, named, of, schema};
pub use self::run::{Fate, Killed, Workshop};
