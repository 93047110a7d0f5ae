//! Runs the tests of the whole workspace, each in a process of its own. CONTRIBUTING.md describes the tiers.
//!
//! Why not `cargo test`: it runs one program after another, with one test per core, although most tests wait for servers.
//! Why not cargo-nextest: a fresh machine does not have it, and it neither orders nor divides tests by their times.

mod execute;
mod machine;
mod needs;
mod programs;
mod schedule;
mod share;
mod times;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use clap::builder::FalseyValueParser;
use labrun_test_runner::{error, tiers};

use error::Error;
use schedule::Test;
use share::Share;
use tiers::{Tier, Tiers};
use times::Times;

/// Run the test programs that `cargo test --no-run --message-format=json` has listed on standard input.
#[derive(Parser)]
struct Arguments {
    /// `quick` leaves out the slow tests.
    #[arg(long, value_enum)]
    tier: Tier,
    /// Run only one share of the tests, such as 3/16.
    #[arg(long)]
    share: Option<Share>,
    /// Run only the tests whose names contain one of these patterns; `*` stands for any text.
    only: Vec<String>,
    /// Print the tests with their usual times, and do not run them.
    #[arg(long)]
    list: bool,
    /// The folder with tiers.txt and times.txt.
    #[arg(long, default_value = "tests")]
    settings: PathBuf,
    /// The folder for the output of the tests that fail.
    #[arg(long, default_value = "target/test-logs")]
    logs: PathBuf,
    /// Store the times of the tests that pass in times.txt.
    #[arg(long, env = "LABRUN_WRITE_TIMES", value_parser = FalseyValueParser::new())]
    write_times: bool,
    /// The highest number of tests that run at the same time [default: four per core, at most 32]
    #[arg(long, env = "LABRUN_TEST_JOBS", value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// A test fails after this many seconds.
    #[arg(long, env = "LABRUN_TEST_TIMEOUT", default_value_t = 1500)]
    timeout: u64,
}

fn main() -> ExitCode {
    run(&Arguments::parse()).unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::from(2)
    })
}

fn run(arguments: &Arguments) -> Result<ExitCode, Error> {
    let tiers = Tiers::read(&arguments.settings.join("tiers.txt"))?;
    let times_file = arguments.settings.join("times.txt");
    let times = Times::read(&times_file)?;
    let listed = programs::list_tests(std::io::stdin().lock())?;
    let names: Vec<String> = listed.iter().map(|test| test.name()).collect();
    tiers.check_all_used(&names)?;

    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let capacity = schedule::Capacity { cores, jobs: arguments.jobs.map_or((4 * cores).min(32), usize::from) };
    let tests = select(arguments, listed.into_iter().map(|test| Test::new(test, &tiers, &times)).collect())?;
    if arguments.list {
        tests.iter().for_each(|test| println!("{:5} s  {}", test.seconds, test.name));
        return Ok(ExitCode::SUCCESS);
    }
    let timeout = std::time::Duration::from_secs(arguments.timeout);
    let summary = execute::run(tests, capacity, timeout, &arguments.logs)?;
    if arguments.write_times {
        Times::read(&times_file)?.updated(&names, &summary.passed).write(&times_file)?;
    }
    println!("{summary}");
    Ok(ExitCode::from(summary.exit_code()))
}

/// The tests that the arguments ask for, in the order in which they start.
fn select(arguments: &Arguments, mut tests: Vec<Test>) -> Result<Vec<Test>, Error> {
    let is_named = |test: &Test| arguments.only.iter().any(|part| tiers::matches(&format!("*{part}*"), &test.name));
    tests.retain(|test| test.tier <= arguments.tier && (arguments.only.is_empty() || is_named(test)));
    if tests.is_empty() {
        return Err(Error::NoTests);
    }
    if let Some(share) = arguments.share {
        tests = share.select(tests, |test| (test.cost(), test.name.clone()));
    }
    tests.sort_by_key(Test::start_order);
    Ok(tests)
}
