//! Runs the tests of the whole workspace, each in a process of its own. CONTRIBUTING.md describes the tiers.
//!
//! Why not `cargo test`: it runs one program after another, with one test per core, although most tests wait for servers.
//! Why not cargo-nextest: a fresh machine does not have it, and it neither orders nor divides tests by their times.

mod changes;
mod execute;
mod machine;
mod needs;
mod programs;
mod schedule;
mod selection;
mod share;
mod times;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;
use clap::builder::FalseyValueParser;
use labrun_test_runner::{error, tiers};

use changes::Table;
use error::Error;
use schedule::Test;
use selection::{Candidate, Reason};
use share::Share;
use tiers::{Load, Tier, Tiers, contains};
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
    /// Run only slow tests: the journeys, those for the changed paths in this file, and then those of the share.
    #[arg(long, value_name = "FILE")]
    changed: Option<PathBuf>,
    /// With --changed: the time for which tests are selected. The journeys run in any case.
    #[arg(long, default_value_t = 30, requires = "changed")]
    minutes: u16,
    /// With --changed: a selected test does not start if it might end after this many minutes [default: --minutes]
    #[arg(long, requires = "changed")]
    deadline: Option<u16>,
    /// With --changed: any text. It decides which tests are selected if not all of them fit.
    #[arg(long, default_value = "", requires = "changed")]
    seed: String,
    /// Refuse to run if this machine would skip a test that is not optional, and whose name contains none of these patterns.
    #[arg(long, env = "LABRUN_EXPECTED_SKIPS", value_name = "PATTERNS")]
    expected_skips: Option<String>,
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
    let table = Table::read(&arguments.settings.join("changes.txt"))?;
    table.check_all_used(&names)?;
    if let Some(expected) = &arguments.expected_skips {
        check_skips(&listed, &tiers, expected)?;
    }

    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let capacity = schedule::Capacity { cores, jobs: arguments.jobs.map_or((4 * cores).min(32), usize::from) };
    let tests = named(arguments, listed.into_iter().map(|test| Test::new(test, &tiers, &times)).collect())?;
    let mut tests = match (&arguments.changed, arguments.share) {
        (Some(changed), _) => for_change(arguments, changed, tests, &table)?,
        (None, Some(share)) => share.select(tests, |test| (test.cost(), test.name.clone())),
        (None, None) => tests,
    };
    tests.sort_by_key(Test::start_order);
    if arguments.list {
        for test in &tests {
            let time = if test.listed.is_ignored { "skipped".to_owned() } else { format!("{} s", test.seconds) };
            println!("{time:>7}  {}", test.name);
        }
        return Ok(ExitCode::SUCCESS);
    }
    let timeout = Duration::from_secs(arguments.timeout);
    let slow: Vec<_> = tests.iter().filter(|test| test.tier == Tier::Full).map(|test| test.name.clone()).collect();
    let summary = execute::run(tests, capacity, timeout, &arguments.logs)?;
    if arguments.write_times {
        Times::read(&times_file)?.updated(&names, &slow, &summary.passed).write(&times_file)?;
    }
    println!("{summary}");
    Ok(ExitCode::from(summary.exit_code()))
}

/// It looks at all tests, so that the result does not depend on the share.
fn check_skips(listed: &[programs::Listed], tiers: &Tiers, expected: &str) -> Result<(), Error> {
    let mut skipped: Vec<_> = listed.iter().filter(|test| test.is_ignored).map(|test| test.name()).collect();
    skipped.retain(|name| !tiers.is_optional(name) && !expected.split_whitespace().any(|part| contains(part, name)));
    if skipped.is_empty() { Ok(()) } else { Err(Error::UnexpectedSkips(skipped)) }
}

/// The tests of the tier that the patterns name.
fn named(arguments: &Arguments, mut tests: Vec<Test>) -> Result<Vec<Test>, Error> {
    let is_named = |test: &Test| arguments.only.iter().any(|part| contains(part, &test.name));
    tests.retain(|test| test.tier <= arguments.tier && (arguments.only.is_empty() || is_named(test)));
    if tests.is_empty() { Err(Error::NoTests) } else { Ok(tests) }
}

/// The slow tests for the paths in the file `changed`. Prints those that do not fit.
fn for_change(arguments: &Arguments, changed: &Path, mut tests: Vec<Test>, table: &Table) -> Result<Vec<Test>, Error> {
    let paths = std::fs::read_to_string(changed).map_err(Error::io(changed.display()))?;
    let of_share = |share: Share| share.select(tests.iter().collect(), |test| (test.cost(), test.name.clone()));
    let in_share = arguments.share.map(of_share).unwrap_or_default();
    let slow = tests.iter().filter(|test| test.tier == Tier::Full).map(|test| Candidate {
        name: &test.name,
        cost: if test.listed.is_ignored { 0 } else { test.cost() },
        is_journey: test.is_journey,
        is_in_share: in_share.iter().any(|other| other.name == test.name),
    });
    let (slow, time) = (Vec::from_iter(slow), Duration::from_secs(60 * u64::from(arguments.minutes)));
    let selection = selection::select(&slow, &table.tests_for(&paths), schedule::budget(time), &arguments.seed);

    for (name, reason) in &selection.left_out {
        println!("left out ({}): {name}", reason.describe());
    }
    for reason in [Reason::Journey, Reason::Change, Reason::Share] {
        let [chosen, left_out] =
            [&selection.chosen, &selection.left_out].map(|all| all.values().filter(|it| **it == reason).count());
        println!("{}: {chosen} selected, {left_out} left out", reason.describe());
    }
    println!("other slow tests, which do not run: {}", slow.len() - selection.chosen.len() - selection.left_out.len());

    tests.retain(|test| selection.chosen.contains_key(&test.name));
    let deadline = arguments.deadline.unwrap_or(arguments.minutes);
    set_latest_starts(&mut tests, Duration::from_secs(60 * u64::from(deadline)));
    Ok(tests)
}

/// Each test but the journeys must be able to end in time, even if it takes half as long again as usual.
fn set_latest_starts(tests: &mut [Test], time: Duration) {
    // They start only after all tests that run alone.
    let later_journeys = tests.iter().filter(|test| test.is_journey && test.load != Load::Alone);
    let longest_journey = later_journeys.map(|test| test.seconds).max().unwrap_or(0);
    let begun = Instant::now();
    for test in tests.iter_mut().filter(|test| !test.is_journey) {
        let afterwards = if test.load == Load::Alone { longest_journey } else { 0 };
        let needed = Duration::from_secs(test.seconds * 3 / 2 + afterwards);
        test.latest_start = Some(begun + time.saturating_sub(needed));
    }
}
