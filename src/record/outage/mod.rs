//! Explains an outage: its phases, and why there was no election. All functions are pure.
//!
//! `marks` finds the events between a fault and the first acknowledged write. `phases` divides the clients' gap at
//! these events. [`clients`] finds what the clients did in the last phase. [`limits`] calculates the limits from the
//! settings. [`cause`] finds why a phase took its time, and [`advice`] says it in words.
//! [`election`] explains for each candidate why it did not take over. [`words`] describes all this on the terminal.

pub mod advice;
pub mod cause;
pub mod clients;
pub mod election;
pub mod limits;
pub mod marks;
pub mod phases;
pub mod sample;
pub mod targets;
/// For the tests of this crate and of others.
#[doc(hidden)]
pub mod testing;
pub mod words;

pub use clients::Clients;
pub use election::NoElection;
pub use limits::{Bound, bounds};
pub use marks::{Mark, marks};
pub use phases::{Phase, dominant, phases};
pub use sample::{NodeState, Port, Sample, SampleData};
