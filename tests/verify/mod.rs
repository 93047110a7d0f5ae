//! Verifies labs on real servers with the `labrun` program: correct, misconfigured, interrupted and
//! killed.
//!
//! `labrun` finds `labrun-agent` in its own folder, so run them without `-p`, which builds both.

mod actions;
mod application;
mod bad_agents;
mod broken;
mod builtin;
mod changes;
mod conditions;
mod elections;
mod encrypted;
mod entry_points;
mod faults;
mod hidden;
mod hollow;
mod https;
mod interrupted;
mod mistakes;
mod moving_name;
mod one_check;
mod output;
mod passes;
mod plain;
mod prompts;
mod requests;
mod roles;
mod run;
mod russian;
mod safety;
mod series;
mod services;
mod sessions;
mod sites;
mod steps;
mod storage;
mod survival;
mod survival_limits;
mod watched;
mod whole_application;
