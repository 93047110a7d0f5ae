//! Programs with parts that no request shows: transactions, a scheduler with a lock, a listener, and a job that relies on its
//! restart.

use std::time::Duration;

use fastrand::Rng;

use super::programs::{application_of, design};
use super::{Generated, between, summary};
use crate::world::modelled::blueprint::Blueprint;
use crate::world::modelled::program::{Mistake, Program};
use labrun_lab::results::application::Application;
use labrun_record::{Fact, Run, Verdict};

/// The number of kinds of programs. Those that [`add_mistake`] leaves as they are, are sound.
const KINDS: u64 = 12;
const RULE: &str = "never: {no-line: SELECT number FROM orders EXCEPT SELECT number FROM lines}";
const ALL_FAULTS: [&str; 5] = ["switchover", "partition", "mid-transaction", "commit-kept", "commit-lost"];
const LEADER_CHANGES: [&str; 3] = ["switchover", "partition", "commit-lost"];

pub(super) fn generate(number: u64, random: &mut Rng) -> Generated {
    let design = Blueprint { is_synchronous: random.bool(), phase: between(random, 0..2), ..design() };
    let ping = Duration::from_millis(300) + between(random, 0..8);
    let program = Program {
        uses_transactions: random.bool(),
        has_scheduler: random.bool(),
        listener_ping: random.bool().then_some(ping),
        ..Program::default()
    };
    let mut generated = application_of(design, program);

    let revealing = add_mistake(number % KINDS, &mut generated, ping, random);
    if generated.program.uses_transactions {
        generated.options.push(RULE.to_owned());
    }
    let mut faults = ALL_FAULTS.to_vec();
    faults.retain(|fault| *fault == revealing || random.u8(..4) == 0);
    random.shuffle(&mut faults);
    generated.options.push(format!("faults: [{}]", faults.join(", ")));
    generated
}

/// Returns a fault that reveals it.
fn add_mistake(kind: u64, generated: &mut Generated, ping: Duration, random: &mut Rng) -> &'static str {
    let leader_change = LEADER_CHANGES[random.usize(..LEADER_CHANGES.len())];
    let Generated { program, options, failure, .. } = generated;
    match kind {
        0 => {
            program.uses_transactions = true;
            program.mistake = Some(Mistake::RepeatsOneStatement);
            *failure = Some("the query `no-line` of `never` returns");
            return "mid-transaction";
        }
        1 | 2 => {
            program.has_scheduler = true;
            program.mistake = Some(Mistake::TrustsLostLock);
            if kind == 1 {
                *failure = Some("nobody holds advisory locks that were held before it: 1 (the client scheduler)");
            } else {
                options.push("tolerate: [loses-lock]".to_owned());
            }
        }
        3 => {
            program.listener_ping = Some(ping);
            program.mistake = Some(Mistake::ListensOnlyOnce);
            *failure = Some("(LISTEN)");
        }
        4 => {
            program.listener_ping = Some(ping);
            program.mistake = Some(Mistake::LeaksSlot);
            options.push("repeat: 5".to_owned());
            *failure = Some("stopped answering");
        }
        5 => {
            program.restart_delay = Some(between(random, 1..5));
            *failure = Some("(to accept this risk: `tolerate: [ends]`)");
        }
        6 => {
            program.restart_delay = Some(between(random, 1..5));
            options.push("tolerate: [ends]".to_owned());
        }
        7 => {
            program.restart_delay = Some(between(random, 46..50));
            options.extend(["tolerate: [ends]".to_owned(), "max_outage: 45s".to_owned()]);
            *failure = Some("app ran again only after");
        }
        8 => {
            program.restart_delay = Some(Duration::from_hours(2));
            options.push("tolerate: [ends]".to_owned());
            *failure = Some("was not started again");
        }
        9 => options.push("repeat: 2".to_owned()),
        _ => {
            program.uses_transactions = true;
            return "mid-transaction";
        }
    }
    leader_change
}

fn sound() -> Program {
    Program {
        uses_transactions: true,
        has_scheduler: true,
        listener_ping: Some(Duration::from_millis(300)),
        ..Program::default()
    }
}

fn run_with(program: Program, options: &[&str]) -> Run {
    let mut generated = application_of(design(), program);
    generated.options.extend(options.iter().map(|option| (*option).to_owned()));
    generated.run()
}

fn result(run: &Run) -> Application {
    run.facts.iter().find_map(Fact::application).unwrap()
}

#[test]
fn without_write_the_check_can_fail_but_not_pass() {
    let verdict_and_summary = |mistake, kept_options| {
        let mut generated = application_of(design(), Program { mistake, ..sound() });
        generated.options.truncate(kept_options);
        let run = generated.run();
        (run.verdict, summary(&run))
    };
    for (mistake, kept_options, verdict, words) in [
        (None, 0, Verdict::Inconclusive, "add `write` to the check"),
        (Some(Mistake::TrustsLostLock), 0, Verdict::Fail, "loses a lock"),
        (None, 1, Verdict::Inconclusive, "add `stored` to the check"),
        (Some(Mistake::HasNoTimeLimit), 1, Verdict::Fail, "stopped answering"),
    ] {
        let (found, summary) = verdict_and_summary(mistake, kept_options);
        assert!(found == verdict && summary.contains(words), "{words}: {summary}");
    }
}

#[test]
fn a_sound_program_passes_all_five_faults_and_its_log_is_not_quoted() {
    let run = run_with(sound(), &[RULE]);
    assert_eq!(run.verdict, Verdict::Pass, "{}", summary(&run));
    let cases = result(&run).cases;
    assert_eq!(cases.len(), 5);
    assert!(cases.iter().all(|case| case.logs.is_empty()));
}

#[test]
fn a_leak_shows_only_in_a_later_round_and_ends_the_repetition() {
    let leaking = Program { mistake: Some(Mistake::LeaksSlot), ..sound() };
    assert_eq!(run_with(leaking.clone(), &["faults: [commit-lost]"]).verdict, Verdict::Pass);

    let run = run_with(leaking, &["faults: [commit-lost]", "repeat: 9"]);
    for words in ["COMMIT lost, round 4", "each fault probably uses something up"] {
        assert!(summary(&run).contains(words), "{words}: {}", summary(&run));
    }
    assert_eq!(result(&run).cases.len(), 4);
}

#[test]
fn a_broken_rule_belongs_only_to_its_own_fault_which_has_the_programs_errors() {
    let program = Program { mistake: Some(Mistake::RepeatsOneStatement), ..sound() };
    let run = run_with(program, &[RULE, "faults: [mid-transaction, commit-kept]"]);
    let cases = result(&run).cases;
    assert_eq!([cases[0].findings.len(), cases[1].findings.len()], [1, 0], "{}", summary(&run));

    let line = &cases[0].logs[0].lines[0];
    assert!(line.text.starts_with("error in order") && line.count > 1, "{line:?}");
}

#[test]
fn a_rule_that_is_broken_from_the_start_proves_nothing() {
    // A program without transactions stores no lines, and the first check leaves its orders behind.
    let mut generated = application_of(design(), Program::default());
    let first = generated.options.join(", ");
    generated
        .options
        .push(format!("faults: [commit-kept]}}}}, {{id: again, use: application, with: {{{first}, {RULE}"));

    let run = generated.run();
    assert!(summary(&run).contains("even before the fault, the query `no-line`"), "{}", summary(&run));
    assert_eq!(run.verdict, Verdict::Inconclusive);
}

#[test]
fn a_storm_of_connections_is_in_the_table() {
    let rate = |parallel_retries| {
        let run = run_with(Program { parallel_retries, ..sound() }, &["faults: [commit-lost]"]);
        assert!(summary(&run).contains("connects/s"), "{}", summary(&run));
        result(&run).cases[0].connections_per_s.unwrap()
    };
    let (calm, storm) = (rate(0), rate(200));
    assert!(calm < 50 && storm > 200, "{calm}, {storm}");
}
