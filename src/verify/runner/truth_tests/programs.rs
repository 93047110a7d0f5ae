//! Programs for `application`: a correct one with harmless differences, and at most one mistake.

use std::time::Duration;

use fastrand::Rng;

use super::{Generated, between, summary};
use crate::world::modelled::blueprint::Blueprint;
use crate::world::modelled::program::{Mistake, Program};
use labrun_lab::model::ApplicationFault;
use labrun_record::Verdict;

/// The number of kinds of programs. Those without a mistake in [`add_mistake`] are sound.
const KINDS: u64 = 20;
/// A mistake that shows later than this after its cause lies outside the claim, in s.
const LATEST_S: u64 = 25;
/// The faults that make these programs fail a request. They have no transaction of several statements.
const FAULTS: [ApplicationFault; 4] = [
    ApplicationFault::Switchover,
    ApplicationFault::Partition,
    ApplicationFault::CommitKept,
    ApplicationFault::CommitLost,
];

pub(super) fn generate(number: u64, random: &mut Rng) -> Generated {
    let design = Blueprint { is_synchronous: random.bool(), phase: between(random, 0..2), ..design() };
    let program = Program {
        has_background_writer: random.bool(),
        has_exporter: random.u8(..4) == 0,
        redirects: random.u8(..4) == 0,
        ..Program::default()
    };
    let mut generated = application_of(design, program);

    // The lab has the fault that reveals the mistake, and often others.
    let revealing = add_mistake(number % KINDS, &mut generated, random);
    let mut faults: Vec<ApplicationFault> = FAULTS.to_vec();
    faults.retain(|fault| *fault == revealing || random.u8(..3) == 0);
    if faults.len() < FAULTS.len() {
        random.shuffle(&mut faults);
        let words: Vec<&str> = faults.into_iter().map(ApplicationFault::word).collect();
        generated.options.push(format!("faults: [{}]", words.join(", ")));
    }
    generated
}

/// Like a virtual address, its proxy closes no session. Its checks are slow enough for a session to reach the former leader.
pub(super) fn design() -> Blueprint {
    Blueprint {
        store: vec!["m3"],
        proxies: vec!["m4"],
        closes_sessions: false,
        inter: Duration::from_secs(3),
        ..Blueprint::sound()
    }
}

pub(super) fn application_of(design: Blueprint, program: Program) -> Generated {
    let location = if program.redirects { ", expect_location: /orders" } else { "" };
    let options = vec![
        format!("write: {{on: app, method: POST, path: '/orders/{{{{ id }}}}'{location}}}"),
        "stored: SELECT number FROM orders".to_owned(),
    ];
    Generated { check: "application", options, design, program, failure: None }
}

/// Returns a fault that reveals it.
fn add_mistake(kind: u64, generated: &mut Generated, random: &mut Rng) -> ApplicationFault {
    use ApplicationFault::{CommitKept, CommitLost, Partition, Switchover};

    let any_fault = FAULTS[random.usize(..FAULTS.len())];
    let delay = between(random, 0..LATEST_S);
    let program = &mut generated.program;
    let (mistake, fault, failure) = match kind {
        0 => (Mistake::KeepsBrokenConnections, any_fault, "keeps failing"),
        1 => (Mistake::KeepsReadOnlyConnections, Switchover, "on the standby"),
        2 => (Mistake::HasNoTimeLimit, Partition, "stopped answering"),
        3 => (Mistake::AcknowledgesFailedCommit, CommitLost, "acknowledged writes"),
        4 | 5 => (Mistake::RetriesWithoutKey(delay), CommitKept, "stored twice"),
        6 => (Mistake::RejectsOwnRetry, CommitKept, "although the application rejected"),
        7 | 8 => (Mistake::Ends(delay), any_fault, "by itself"),
        9 => (Mistake::FailsFromThenOn(delay), any_fault, "fail"),
        10 => {
            program.has_background_writer = true;
            (Mistake::BackgroundStaysOnStandby, Switchover, "keeps refusing writes")
        }
        11 => {
            program.worker_pause = Some(Duration::ZERO);
            (Mistake::WorkerNeverReconnects, any_fault, "rows stopped arriving")
        }
        12 => {
            program.worker_pause = Some(between(random, 45..60));
            generated.failure = Some("were not lost, but stored only after");
            return Switchover;
        }
        13 => {
            program.worker_pause = Some(between(random, 45..60));
            generated.options.push("max_outage: 90s".to_owned());
            return any_fault;
        }
        14 | 15 => {
            program.worker_pause = Some(between(random, 0..8));
            return any_fault;
        }
        16 => {
            program.has_background_writer = true;
            program.evades_first_fault = true;
            return CommitKept;
        }
        _ => return any_fault,
    };
    program.mistake = Some(mistake);
    generated.failure = Some(failure);
    fault
}

fn asynchronous(program: Program, faults: &str) -> Generated {
    let mut generated = application_of(Blueprint { is_synchronous: false, ..design() }, program);
    generated.options.push(format!("faults: [{faults}]"));
    generated
}

#[test]
fn a_client_that_only_reads_on_the_standby_is_named_beside_the_pass() {
    let run = asynchronous(Program { has_exporter: true, ..Program::default() }, "switchover").run();
    assert_eq!(run.verdict, Verdict::Pass, "{}", summary(&run));
    for words in
        ["the client exporter used the leader", "left out by `faults: [switchover]`", "compared all rows again"]
    {
        assert!(summary(&run).contains(words), "{words}: {}", summary(&run));
    }
}

#[test]
fn an_interrupted_run_turns_synchronous_mode_off_again() {
    let run = asynchronous(Program::default(), "commit-lost").run_within(Duration::from_secs(20));
    assert_eq!(run.verdict, Verdict::Inconclusive);
    assert!(run.facts.iter().any(|fact| fact.fault().is_some()), "the mode was on: {}", summary(&run));
}

#[test]
fn a_redirect_that_the_lab_does_not_name_stops_the_check_within_seconds() {
    let mut generated = asynchronous(Program::default(), "switchover");
    generated.program.redirects = true;

    let run = generated.run_within(Duration::from_secs(15));
    for words in
        ["requests failed; for example, `POST /orders/1` got “status 303: Location: /orders”", "`expect_location`"]
    {
        assert!(summary(&run).contains(words), "{words}: {}", summary(&run));
    }
    assert_eq!(run.verdict, Verdict::Inconclusive);
}
