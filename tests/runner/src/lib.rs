//! The tiers of the tests, for the runner and for the test programs that find their tests at run time.

pub mod error;
pub mod tiers;

use libtest_mimic::{Arguments, Trial};

use tiers::{Tier, Tiers};

/// With the value `full`, test programs do not ignore their slow tests.
pub const TIER_VARIABLE: &str = "LABRUN_TEST_TIER";

/// Runs the tests of a program. The slow ones are ignored, unless the variable or `--exact` asks for them.
pub fn run(program: &str, trials: Vec<Trial>) -> Result<std::process::ExitCode, error::Error> {
    let arguments = Arguments::from_args();
    let tiers = Tiers::parse("tests/tiers.txt", include_str!("../../tiers.txt"))?;
    let runs_all = arguments.exact || std::env::var(TIER_VARIABLE).is_ok_and(|tier| tier == "full");
    let marked = trials.into_iter().map(|trial| {
        let is_slow = tiers.of(&format!("{program}::{}", trial.name())).0 == Tier::Full;
        if is_slow && !runs_all { trial.with_ignored_flag(true) } else { trial }
    });
    Ok(libtest_mimic::run(&arguments, marked.collect()).exit_code())
}
