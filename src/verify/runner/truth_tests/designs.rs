//! Designs for `survival`: a sound one with harmless differences, and at most one flaw that the loss of the host m1 reveals.

use std::time::Duration;

use fastrand::Rng;

use super::{Generated, between, summary};
use crate::world::modelled::blueprint::{Blueprint, ReadPort};
use crate::world::modelled::program::Program;
use labrun_record::Verdict;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Flaw {
    StoreMajority,
    OnlyGateway,
    OnlyProxy,
    StandbyBesideLeader,
    StrictWithoutStandby,
    Asynchronous,
    KeepsSessions,
    NoStandbyForReads,
    NoRewind,
    NoFencing,
    ForgetsRowLater,
}

/// Each flaw, and whether the lab accepts it.
const KINDS: [(Option<Flaw>, bool); 20] = [
    (None, false),
    (Some(Flaw::StoreMajority), false),
    (Some(Flaw::OnlyGateway), false),
    (Some(Flaw::OnlyProxy), false),
    (Some(Flaw::OnlyProxy), true),
    (None, false),
    (Some(Flaw::StandbyBesideLeader), false),
    (Some(Flaw::StrictWithoutStandby), false),
    (Some(Flaw::Asynchronous), false),
    (Some(Flaw::Asynchronous), true),
    (None, false),
    (Some(Flaw::KeepsSessions), false),
    (Some(Flaw::KeepsSessions), true),
    (Some(Flaw::NoStandbyForReads), false),
    (Some(Flaw::NoStandbyForReads), true),
    (None, false),
    (Some(Flaw::NoRewind), false),
    (Some(Flaw::NoFencing), false),
    (Some(Flaw::ForgetsRowLater), false),
    (Some(Flaw::OnlyGateway), true),
];

pub(super) fn generate(number: u64, random: &mut Rng) -> Generated {
    let (flaw, is_accepted) = KINDS[number as usize % KINDS.len()];
    let mut generated = survival_of(sound_design(random));
    if random.u8(..4) == 0 {
        generated.options.push("max_outage: 60s".to_owned());
    }

    if let Some(flaw) = flaw {
        flaw.add_to(&mut generated, random);
        match flaw.acceptance().filter(|_| is_accepted) {
            Some(line) => generated.options.push(line.to_owned()),
            None => generated.failure = Some(flaw.failure()),
        }
    }
    generated
}

fn survival_of(design: Blueprint) -> Generated {
    let options = vec!["only: [m1]".to_owned()];
    Generated { check: "survival", options, design, program: Program::default(), failure: None }
}

fn sound_design(random: &mut Rng) -> Blueprint {
    let mut design = Blueprint::sound();
    design.phase = between(random, 0..2);
    design.inter = between(random, 1..3);

    design.store = pick(random, &[&["m1", "m2", "m3"], &["m3"], &["m2", "m3", "m3"]]);
    design.postgres = pick(random, &[&["m1", "m2"], &["m2", "m1"], &["m1", "m2"], &["m3", "m2", "m1"]]);
    design.proxies = pick(random, &[&[], &["m3"], &["m1", "m2"], &["m2", "m1"]]);
    if random.u8(..4) == 0 {
        design.gateway = Some("m4");
    }
    if random.u8(..4) == 0 {
        design.read_port = Some(ReadPort { includes_leader: true, inter: between(random, 1..8) });
    }
    // A third node keeps strict mode going.
    design.is_strict = design.postgres.len() == 3 && random.bool();
    design
}

fn pick(random: &mut Rng, choices: &[&[&'static str]]) -> Vec<&'static str> {
    choices[random.usize(..choices.len())].to_vec()
}

impl Flaw {
    fn add_to(self, generated: &mut Generated, random: &mut Rng) {
        let design = &mut generated.design;
        match self {
            Flaw::StoreMajority => design.store = pick(random, &[&["m1"], &["m1", "m2", "m1"]]),
            Flaw::OnlyGateway => {
                // The host has nothing else, so no other node shows the loss.
                design.gateway = Some("m1");
                design.store = vec!["m3"];
                design.postgres = vec!["m2", "m3"];
                design.proxies.retain(|host| *host != "m1");
                design.is_strict = false;
            }
            Flaw::OnlyProxy => design.proxies = vec!["m1"],
            Flaw::StandbyBesideLeader => {
                design.postgres = vec!["m1", "m1", "m2"];
                random.shuffle(&mut design.postgres);
            }
            Flaw::StrictWithoutStandby => {
                design.postgres = vec!["m1", "m2"];
                design.is_strict = true;
            }
            Flaw::Asynchronous => design.is_synchronous = false,
            Flaw::KeepsSessions => {
                design.proxies = vec!["m3"];
                design.closes_sessions = false;
            }
            Flaw::NoStandbyForReads => {
                design.postgres = vec!["m1", "m2"];
                design.is_strict = false;
                design.proxies = vec!["m3"];
                design.read_port = Some(ReadPort { includes_leader: false, inter: between(random, 1..15) });
            }
            Flaw::NoRewind | Flaw::NoFencing => {
                design.is_synchronous = false;
                design.rewinds = self != Flaw::NoRewind;
                design.fences = self != Flaw::NoFencing;
                generated.options.push("max_lost_writes: 1000".to_owned());
            }
            Flaw::ForgetsRowLater => design.forgets_after = Some(between(random, 1..30)),
        }
    }

    /// The line that makes the lab pass with it.
    fn acceptance(self) -> Option<&'static str> {
        match self {
            Flaw::OnlyGateway | Flaw::OnlyProxy => Some("tolerate: [m1]"),
            Flaw::Asynchronous => Some("max_lost_writes: 1000"),
            Flaw::KeepsSessions => Some("client_timeout: 5s"),
            Flaw::NoStandbyForReads => Some("tolerate_reads: [m1]"),
            _ => None,
        }
    }

    fn failure(self) -> &'static str {
        match self {
            Flaw::Asynchronous => "acknowledged writes were lost",
            Flaw::KeepsSessions => "an open session never wrote again",
            Flaw::NoStandbyForReads => "stopped reads: m1",
            Flaw::NoRewind => "did not become ready",
            Flaw::NoFencing => "two nodes acknowledged writes",
            Flaw::ForgetsRowLater => "lost in synchronous mode",
            _ => "stopped writes: m1",
        }
    }
}

#[test]
fn reads_are_judged_only_after_the_slowest_health_check() {
    let read_port = Some(ReadPort { includes_leader: false, inter: Duration::from_secs(15) });
    for phase_ms in [0, 500, 1_000, 1_500] {
        let design = Blueprint { read_port, phase: Duration::from_millis(phase_ms), ..Blueprint::sound() };
        let mut generated = survival_of(design);
        generated.options.push("faults: [kill]".to_owned());

        let run = generated.run();
        let result = run.facts.iter().find_map(|fact| fact.survival()).unwrap();
        let outcomes: Vec<_> = result.cases.iter().map(|case| case.reads.unwrap().outcome).collect();
        assert_eq!(outcomes, [labrun_lab::results::survival::Outcome::Fatal; 2], "{}", summary(&run));
    }
}

#[test]
fn a_case_whose_leader_has_changed_before_the_loss_is_tried_again() {
    let run = survival_of(Blueprint { changes_leader_early: true, ..Blueprint::sound() }).run();
    assert_eq!(run.verdict, Verdict::Pass, "{}", summary(&run));
}

#[test]
fn a_tolerated_host_can_still_lose_writes() {
    let design =
        Blueprint { postgres: vec!["m2", "m1"], proxies: vec!["m1"], is_synchronous: false, ..Blueprint::sound() };
    let mut generated = survival_of(design);
    generated.options.push("tolerate: [m1]".to_owned());
    generated.failure = Some("acknowledged writes were lost");

    let run = generated.run();
    assert!(generated.is_judged_rightly(&run), "{}", summary(&run));
}
