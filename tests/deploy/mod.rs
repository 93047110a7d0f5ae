//! Tests deployments of real servers with the `labrun` program: start, status, failures and removal without leftovers.
//!
//! Like for users, `labrun-agent` must be next to `labrun`, so the whole workspace must be built.

mod alone;
mod consent;
mod described;
mod drill_plan;
mod drill_verdicts;
mod errors;
mod existing;
mod gate;
mod interrupted;
mod leftovers;
mod life;
mod moved;
mod network;
mod other_users;
mod places;
mod services;
mod settings;
mod tutorial;
mod without_modes;
