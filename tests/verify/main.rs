//! Verifies labs on real servers with the `labrun` program: correct, misconfigured, interrupted and
//! killed.
//!
//! `labrun` finds `labrun-agent` in its own folder, so build the whole workspace first.

mod bad_agents;
mod broken;
mod builtin;
mod changes;
#[path = "../common/command_result.rs"]
mod command_result;
mod elections;
mod encrypted;
mod entry_points;
mod faults;
mod hidden;
mod interrupted;
mod mistakes;
mod passes;
mod run;
mod series;
mod sites;
mod steps;
mod storage;
#[path = "../deploy/support.rs"]
#[allow(dead_code, reason = "shared with the tests of deployments; each uses a part of it")]
mod support;
mod watched;
