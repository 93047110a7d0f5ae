//! The simulator runs several agents, each with the real controller and its rules, on models of ZooKeeper, PostgreSQL,
//! the network and the clocks. A seed determines everything: the settings, the faults and the order of events. `make
//! simulate` runs many seeds, `make soak` runs until it is stopped, and `LABRUN_SIM_SEED=N make replay` shows what
//! happens with one seed.

mod agent;
mod checkpointer;
mod clock;
mod data;
mod event;
mod failsafe;
mod faults;
mod focus;
mod guarding;
mod handle;
mod hangs;
mod interventions;
mod invariants;
mod jobs;
mod ledger;
mod lifecycle;
mod link;
mod mutations;
mod network;
mod node;
mod observe;
mod obstacle_invariants;
mod obstacles;
mod peers;
mod perform;
mod plan;
mod progress;
mod races;
mod random;
mod remote;
mod replication;
mod requests;
mod run;
mod scenarios;
mod server;
mod sites;
mod store_faults;
mod store_invariants;
mod succession;
mod sync_lag;
mod trace;
mod twins;
mod upheavals;
mod wal;
mod world;
mod zookeeper;

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};

use crate::focus::Focus;
use crate::mutations::Mutation;
use crate::run::{Schedule, Summary};

/// The number of seeds of each focus that a run tries by default.
const SEEDS: u64 = 2000;
/// The number of seeds after which a mutation counts as undetected. Most are detected within a few.
const MUTATION_SEEDS: u64 = 20_000;

fn number(variable: &str) -> Option<u64> {
    let value = std::env::var(variable).ok()?;
    Some(value.parse().unwrap_or_else(|_| panic!("{variable} must be a number, not `{value}`")))
}

/// Reads an environment variable that contains the name of one of these values.
fn from_variable<T: std::fmt::Display>(variable: &str, mut all: impl Iterator<Item = T>) -> Option<T> {
    let name = std::env::var(variable).ok()?;
    Some(all.find(|one| one.to_string() == name).unwrap_or_else(|| panic!("{variable}: unknown value {name}")))
}

/// The mutation that LABRUN_SIM_MUTATION selects.
fn named_mutation() -> Option<Mutation> {
    from_variable("LABRUN_SIM_MUTATION", mutations::ALL.iter().map(|(mutation, ..)| *mutation))
}

/// The focus that LABRUN_SIM_FOCUS selects.
fn named_focus() -> Option<Focus> {
    from_variable("LABRUN_SIM_FOCUS", Focus::all())
}

/// The schedule of a seed, with this mutation.
fn with_mutation(seed: u64, mutation: Mutation) -> Schedule {
    Schedule { seed, focus: mutation.focus(), mutation: Some(mutation), has_upheavals: mutation.needs_upheavals() }
}

/// Runs the schedules of these seeds on all cores, until `each` returns false.
fn try_seeds(
    seeds: Range<u64>,
    of: impl Fn(u64) -> Schedule + Sync,
    each: impl Fn(Schedule, Result<Summary, String>) -> bool + Sync,
) {
    let (next, threads) = (AtomicU64::new(seeds.start), std::thread::available_parallelism().map_or(1, usize::from));
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let schedule = of(next.fetch_add(1, Ordering::Relaxed));
                    if !seeds.contains(&schedule.seed) || !each(schedule, run::run(schedule, false).0) {
                        return;
                    }
                }
            });
        }
    });
}

/// Prints what happens with the seed LABRUN_SIM_SEED, and with the mutation LABRUN_SIM_MUTATION if it is set.
#[test]
fn replay() {
    let Some(seed) = number("LABRUN_SIM_SEED") else { return };
    let mut unchanged = Schedule::new(seed, named_focus().unwrap_or(Focus::Anything));
    unchanged.has_upheavals = number("LABRUN_SIM_UPHEAVALS").map_or(unchanged.has_upheavals, |it| it != 0);
    let schedule = named_mutation().map_or(unchanged, |mutation| with_mutation(seed, mutation));
    let (outcome, trace) = run::run(schedule, true);
    println!("{trace}\n{outcome:?}");
    assert!(outcome.is_ok(), "{outcome:?}");
}

/// No invariant is violated with LABRUN_SIM_COUNT seeds, beginning with LABRUN_SIM_FIRST. Each test has a part of them,
/// because all together take longer than CI can spend on one test.
mod schedules {
    use super::*;

    const PARTS: u64 = 8;

    fn run_part(part: u64) {
        let (first, count) = (number("LABRUN_SIM_FIRST").unwrap_or(1000), number("LABRUN_SIM_COUNT").unwrap_or(SEEDS));
        let seeds = |count| first + count * (part - 1) / PARTS..first + count * part / PARTS;
        assert_none_failed(&failures_of_each_focus(count, seeds));
    }

    macro_rules! parts {
        ($($name:ident $part:literal),*) => {$(
            #[test]
            #[ignore = "slow"]
            fn $name() {
                run_part($part);
            }
        )*};
    }

    parts!(part_1 1, part_2 2, part_3 3, part_4 4, part_5 5, part_6 6, part_7 7, part_8 8);
}

/// The same for the quick tier. The seeds from 20 to 29 have the leases of etcd, so each scenario has both kinds.
#[test]
fn a_sample_of_schedules() {
    assert_none_failed(&failures_of_each_focus(100, |count| 17..17 + count));
}

/// Each of these seeds leads to a situation that is too rare for the samples.
#[test]
fn rare_schedules() {
    let lines = include_str!("rare_seeds.txt").lines().filter(|line| !line.starts_with('#'));
    let failed = lines.filter_map(|line| {
        let (line, has_upheavals) = line.strip_suffix(" upheavals").map_or((line, false), |rest| (rest, true));
        let (name, seed) = line.split_once(' ').expect("a line has a focus and a seed");
        let focus = Focus::all().find(|focus| focus.to_string() == name).expect("the focus exists");
        let schedule = Schedule { has_upheavals, ..Schedule::new(seed.parse().expect("the seed is a number"), focus) };
        run::run(schedule, false).0.err().map(|why| format!("{schedule}: {why}"))
    });
    assert_none_failed(&failed.collect::<Vec<_>>());
}

fn assert_none_failed(failed: &[String]) {
    assert!(failed.is_empty(), "failed schedules; `make replay` shows what happens in one:\n{}", failed.join("\n"));
}

/// Runs every focus and scenario, or only LABRUN_SIM_FOCUS. `seeds` gets the number of seeds of a focus.
fn failures_of_each_focus(count: u64, seeds: impl Fn(u64) -> Range<u64>) -> Vec<String> {
    match named_focus() {
        Some(focus) => failures(focus, seeds(count)),
        None => Focus::all().flat_map(|focus| failures(focus, seeds(focus.seeds(count)))).collect(),
    }
}

fn failures(focus: Focus, seeds: Range<u64>) -> Vec<String> {
    let (failed, begun) = (Mutex::new(Vec::new()), std::time::Instant::now());
    let schedule_of = |seed| Schedule::new(seed, focus);
    try_seeds(seeds.clone(), schedule_of, |schedule, outcome| {
        if let Err(why) = outcome {
            println!("{schedule}: {why}");
            failed.lock().expect("no thread has panicked").push(format!("{schedule}: {why}"));
        }
        true
    });
    let failed = failed.into_inner().expect("no thread has panicked");
    println!("{focus}: seeds {seeds:?} in {:.0?}, {} failed", begun.elapsed(), failed.len());
    failed
}

/// The expected invariant detects each mutation, or only LABRUN_SIM_MUTATION if it is set. Without the mutation, the
/// same schedule must pass.
#[test]
fn mutations() {
    let mut wrong = Vec::new();
    let (only, within) = (named_mutation(), number("LABRUN_SIM_COUNT").unwrap_or(MUTATION_SEEDS));
    for &(mutation, expected, first_seed) in mutations::ALL {
        if only.is_some_and(|only| only != mutation) {
            continue;
        }
        // The stored seed usually detects it, so that the other cores would run their schedules in vain.
        let ranges = [first_seed..first_seed + 1, first_seed + 1..first_seed + within];
        let Some((schedule, why)) = ranges.into_iter().find_map(|seeds| detection(mutation, expected, seeds)) else {
            wrong.push(format!("{mutation:?} is not detected within {within} schedules"));
            continue;
        };
        println!("{schedule}: {why}");
        if let Err(why) = run::run(Schedule { mutation: None, ..schedule }, false).0 {
            wrong.push(format!("{schedule} also fails without the mutation: {why}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// A schedule in which the expected invariant detects a mutation, and its message.
fn detection(mutation: Mutation, expected: &str, seeds: Range<u64>) -> Option<(Schedule, String)> {
    let found = OnceLock::new();
    try_seeds(
        seeds,
        |seed| with_mutation(seed, mutation),
        |schedule, outcome| {
            if let Some(why) = outcome.err().filter(|why| why.contains(expected)) {
                found.get_or_init(|| (schedule, why));
            }
            found.get().is_none()
        },
    );
    found.into_inner()
}

/// Runs until it is stopped, and prints each failing schedule.
#[test]
#[ignore = "runs until it is stopped"]
fn soak() {
    let first =
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).expect("it is after 1970").as_millis();
    let mut failed = Vec::new();
    for first in (first as u64 * 1000..).step_by(SEEDS as usize) {
        failed.extend(failures_of_each_focus(SEEDS, |count| first..first + count));
        println!("{} failed so far; `make replay` shows what happens in one\n{}", failed.len(), failed.join("\n"));
    }
}
