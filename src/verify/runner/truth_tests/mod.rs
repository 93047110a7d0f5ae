//! `survival` and `application` on generated designs and programs whose truth is known: no bad one passes, and each sound
//! one does. `LABRUN_TRUTH_SEEDS=17..18` replays a case.

mod designs;
mod programs;
mod whole_programs;

use std::ops::Range;
use std::time::Duration;

use fastrand::Rng;

use super::tests::{texts, verify};
use crate::faults::journal::Journal;
use crate::world::modelled::Modelled;
use crate::world::modelled::blueprint::Blueprint;
use crate::world::modelled::program::Program;
use crate::{Cancel, cancellation};
use labrun_lab::model::Lang;
use labrun_record::{Run, Verdict};

/// The first seed of [`whole_programs`].
const WHOLE_PROGRAMS: u64 = 100_000;

/// A lab, what runs in it, and whether it deserves a pass.
#[derive(Debug)]
struct Generated {
    check: &'static str,
    options: Vec<String>,
    design: Blueprint,
    program: Program,
    /// Words of the failure; `None` if it is sound, or if the lab accepts its flaw.
    failure: Option<&'static str>,
}

impl Generated {
    /// Even seeds give designs, and odd ones programs. The highest ones give programs with further parts.
    fn of_seed(seed: u64) -> Generated {
        let random = &mut Rng::with_seed(seed);
        if seed >= WHOLE_PROGRAMS {
            return whole_programs::generate(seed - WHOLE_PROGRAMS, random);
        }
        if seed.is_multiple_of(2) { designs::generate(seed / 2, random) } else { programs::generate(seed / 2, random) }
    }

    /// Runs the lab, and interrupts it after `limit`. Whatever happens, the cluster must be left as it was.
    fn run_within(&self, limit: Duration) -> Run {
        let lab = self.design.lab(self.check, &self.options);
        let loaded = labrun_lab::load_text("lab.yaml", &lab).unwrap_or_else(|error| panic!("{lab}\n{error:?}"));
        let folder = tempfile::tempdir().unwrap();

        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        runtime.block_on(async {
            let world = Modelled::new(&loaded, folder.path(), &self.design, &self.program);
            let run = Box::pin(verify(&world, &loaded, None, cancelled_after(limit))).await;
            assert_eq!(world.is_synchronous(), self.design.is_synchronous, "{self:#?}");
            assert_eq!(Journal::of(folder.path()).pending().unwrap(), [], "{self:#?}");
            run
        })
    }

    fn run(&self) -> Run {
        self.run_within(Duration::from_hours(1))
    }

    fn is_judged_rightly(&self, run: &Run) -> bool {
        match self.failure {
            Some(words) => run.verdict == Verdict::Fail && texts(run).contains(words),
            None => run.verdict == Verdict::Pass,
        }
    }
}

fn cancelled_after(time: Duration) -> Cancel {
    let (canceller, cancel) = cancellation();
    tokio::spawn(async move {
        tokio::time::sleep(time).await;
        canceller.cancel();
    });
    cancel
}

fn between(random: &mut Rng, seconds: Range<u64>) -> Duration {
    Duration::from_millis(random.u64(seconds.start * 1000..seconds.end * 1000))
}

fn summary(run: &Run) -> String {
    crate::summary::summary(run, Lang::En, false)
}

fn assert_judged_rightly(default_seeds: Range<u64>) {
    let seeds = std::env::var("LABRUN_TRUTH_SEEDS").map_or(default_seeds, |seeds| {
        let (first, end) = seeds.split_once("..").unwrap();
        first.parse().unwrap()..end.parse().unwrap()
    });

    let mut wrong = Vec::new();
    let mut bad = 0;
    for seed in seeds.clone() {
        let generated = Generated::of_seed(seed);
        let run = generated.run();
        bad += u64::from(generated.failure.is_some());
        if !generated.is_judged_rightly(&run) {
            println!("seed {seed}: {generated:?}\n{}", summary(&run));
            wrong.push((seed, run.verdict));
        }
    }
    println!("seeds {seeds:?}: {bad} bad cases, {} judged wrongly", wrong.len());
    assert_eq!(wrong, []);
}

/// It has each flaw and each mistake, and each acceptance.
#[test]
fn a_sample_of_designs_and_programs_is_judged_rightly() {
    assert_judged_rightly(0..40);
}

#[test]
fn a_sample_of_programs_with_transactions_locks_listeners_and_restarts_is_judged_rightly() {
    assert_judged_rightly(WHOLE_PROGRAMS..WHOLE_PROGRAMS + 12);
}

/// HAProxy's first check after the switchover comes late, and it does not close sessions.
#[test]
fn clients_start_only_when_the_proxy_has_left_the_old_leader() {
    assert_judged_rightly(2_144..2_145);
}

#[test]
#[ignore = "slow"]
fn more_cases_part_1() {
    assert_judged_rightly(1_000..1_500);
}

#[test]
#[ignore = "slow"]
fn more_cases_part_2() {
    assert_judged_rightly(1_500..2_000);
}

#[test]
#[ignore = "slow"]
fn more_cases_part_3() {
    assert_judged_rightly(2_000..2_500);
}

#[test]
#[ignore = "slow"]
fn more_cases_part_4() {
    assert_judged_rightly(2_500..3_000);
}

#[test]
#[ignore = "slow"]
fn more_cases_part_5() {
    assert_judged_rightly(WHOLE_PROGRAMS + 12..WHOLE_PROGRAMS + 240);
}
