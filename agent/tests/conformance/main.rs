//! The conformance suite: the required behaviour of an agent, tested on real servers with labrun-agent, with Patroni
//! from PyPI, and with clusters that contain both. The expectations are the same in all cases. Where labrun-agent
//! differs intentionally, the scenario explains why.
//!
//! A test is called `STORE::CAST::SCENARIO`, for example `etcd::labrun::frozen_agent`; `select.rs` decides which ones
//! are listed. The ending `::own_ctl` means `labrun-agent ctl` in place of patronictl.
//! To run a single one: `cargo test -p labrun-agent --test conformance -- --exact NAME`.

mod harness;
mod scenarios;
mod select;
mod table;

use std::process::ExitCode;

use select::Level;

fn main() -> ExitCode {
    harness::wait::relax();
    let all = [table::SCENARIOS, table::data::SCENARIOS, &scenarios::availability::scenarios()].concat().leak();
    // Scenarios that are not selected are omitted, and those that cannot run here are listed as ignored. The standard
    // test harness cannot decide this at run time.
    let (trials, skipped) = select::trials(all, Level::from_environment(), &select::stores_from_environment());
    if skipped > 0 {
        eprintln!(
            "{skipped} scenarios are skipped: they need root, etcd, or Patroni (LABRUN_PATRONI_DIR is its virtual environment)"
        );
    }
    if harness::cast::released_agent().is_none() {
        eprintln!("the scenario with an older labrun-agent is skipped: LABRUN_RELEASED_AGENT names that program");
    }
    labrun_test_runner::run("conformance", trials).unwrap()
}
