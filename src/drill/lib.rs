//! `labrun drill`: rehearses failovers on a running Patroni cluster. This crate discovers the cluster, checks that a drill
//! is safe, and builds the lab that the usual engine runs on it. `--attach` passes the same [`gate`].

mod checks;
mod claim;
mod cluster;
mod differences;
mod discover;
mod effects;
mod error;
mod finish;
pub mod gate;
mod health;
mod inventory;
pub mod lab;
mod patroni_file;
pub mod plan;
mod prepare;
mod refusal;
mod request;
mod rest;
mod restore;
mod slots;
mod source;
mod verdict;

pub use cluster::{Cluster, Member};
pub use discover::{Discovery, discover};
pub use error::DrillError;
pub use finish::{Begun, Ending, remove_refused_outages};
pub use prepare::{Drill, prepare};
pub use refusal::Refusal;
pub use request::Request;
pub use verdict::conclude;
