//! Tests deployments of real servers with the `labrun` program: start, status, failures and removal without leftovers.
//!
//! Like for users, `labrun-agent` must be next to `labrun`, so the whole workspace must be built.

mod alone;
#[path = "../common/command_result.rs"]
mod command_result;
mod errors;
mod interrupted;
mod life;
mod moved;
mod network;
mod places;
mod settings;
mod support;
mod tutorial;
