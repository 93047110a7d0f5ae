//! The record of a run and its evaluation: facts, events, verdicts and series; the histories of clients and what they
//! prove; the phases and causes of outages. Nothing here contacts a cluster.

pub mod application;
pub mod assessment;
pub mod caveats;
pub mod clients;
mod conclusion;
pub mod definition;
pub mod drill;
pub mod event;
pub mod fact;
mod fact_results;
pub mod history;
pub mod migration;
pub mod outage;
mod outcome;
pub mod recheck;
pub mod run;
pub mod schema;
pub mod secrets;
pub mod series;
pub mod start;
pub mod survival;
pub mod texts;
pub mod verdict;

pub use event::{Event, Stamped};
pub use fact::{Fact, Source, SqlClient, SqlStage, Transcript};
pub use history::Judgement;
pub use outcome::StepOutcome;
pub use run::{CheckResult, NodeFacts, PartResult, Run, StepResult};
pub use verdict::Verdict;
