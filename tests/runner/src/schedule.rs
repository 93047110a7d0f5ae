//! Decides when the next test starts.
//!
//! A test on servers needs a whole core while its cluster starts, and little afterwards. A fixed number of tests would
//! either leave the cores idle or start so many clusters at once that their time limits expire. So a further test starts
//! only while processor time is left.

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use crate::programs::Listed;
use crate::tiers::{Load, Tier, Tiers};
use crate::times::{SHORT, Times};

/// The seconds that are assumed for a slow test whose time is not stored. Nine of ten measured ones take less.
const UNMEASURED_SECONDS: u64 = 120;
/// The same for one that is heavy, or runs alone or in the background.
const UNMEASURED_HEAVY_SECONDS: u64 = 450;
/// A further test on servers starts if this many cores were idle since the previous one started.
const IDLE_CORES_NEEDED: f64 = 0.5;
/// How many usual tests run side by side on two cores, on average.
const USUAL_PARALLELISM: u64 = 6;

/// The [cost](Test::cost) of the tests that fit into this time on two cores.
pub fn budget(time: Duration) -> u64 {
    10 * time.as_secs() * USUAL_PARALLELISM
}

pub struct Test {
    pub name: String,
    pub listed: Listed,
    pub tier: Tier,
    pub load: Load,
    pub is_journey: bool,
    /// Its usual time; 0 for a short test.
    pub seconds: u64,
    /// It is left out if it cannot start by then.
    pub latest_start: Option<Instant>,
}

impl Test {
    pub fn new(listed: Listed, tiers: &Tiers, times: &Times) -> Test {
        let name = listed.name();
        let (tier, load) = tiers.of(&name);
        let tier = if listed.is_slow { Tier::Full } else { tier };
        let seconds = times.of(&name).unwrap_or(match (tier, load) {
            (Tier::Quick, _) => 0,
            (Tier::Full, Load::Usual) => UNMEASURED_SECONDS,
            (Tier::Full, _) => UNMEASURED_HEAVY_SECONDS,
        });
        Test { is_journey: tiers.is_journey(&name), name, listed, tier, load, seconds, latest_start: None }
    }

    /// What it adds to a share, in tenths of a second of one usual test.
    pub fn cost(&self) -> u64 {
        let displaced_tests = match self.load {
            Load::Usual => 1,
            Load::Heavy | Load::Background => USUAL_PARALLELISM / 2,
            Load::Alone => USUAL_PARALLELISM,
        };
        10 * self.seconds * displaced_tests
    }

    /// The longest tests come first, so that none of them runs alone at the end. But short tests precede the usual ones on
    /// servers, because they find most mistakes. In each group, those that may be left out come last.
    pub fn start_order(&self) -> (u8, bool, Reverse<u64>, String) {
        let group = match self.load {
            Load::Alone => 0,
            Load::Heavy => 1,
            Load::Background => 2,
            Load::Usual if self.seconds == 0 => 3,
            Load::Usual => 4,
        };
        (group, self.latest_start.is_some(), Reverse(self.seconds), self.name.clone())
    }
}

#[derive(Debug, Clone, Copy)]
pub struct Capacity {
    pub cores: usize,
    pub jobs: usize,
}

impl Capacity {
    /// The position of the test that starts now, if any. Heavy tests that have to wait do not hold up the others.
    pub fn next(self, waiting: &[Test], running: &[(Load, Duration)], idle_cores: Option<f64>) -> Option<usize> {
        let admits = |test: &Test| self.admits(test.load, test.seconds == 0, running, idle_cores);
        let position = waiting.iter().position(|test| test.load != Load::Heavy || admits(test))?;
        admits(&waiting[position]).then_some(position)
    }

    /// `running` has the load and the age of each running test. `idle_cores` is `None` until it has been measured after the
    /// latest start.
    fn admits(self, load: Load, is_short: bool, running: &[(Load, Duration)], idle_cores: Option<f64>) -> bool {
        if running.len() >= self.jobs || running.iter().any(|(load, _)| *load == Load::Alone) {
            return false;
        }
        let ages = Vec::from_iter(running.iter().filter(|(load, _)| *load == Load::Usual).map(|(_, age)| *age));
        let has_time_left = idle_cores.is_some_and(|idle| idle >= IDLE_CORES_NEEDED);
        match load {
            Load::Alone => running.is_empty(),
            Load::Background => true,
            Load::Heavy => running.iter().filter(|(load, _)| *load == Load::Heavy).count() < self.cores,
            // A test that was thought to be short and is still running may be waiting, so it gives up its core. If several
            // do that, the machine may be overloaded instead, and each further test would make more of them late.
            Load::Usual if is_short => {
                let has_free_core = ages.iter().filter(|age| **age < SHORT).count() < self.cores;
                has_free_core && (ages.len() < self.cores + self.cores.div_ceil(2) || has_time_left)
            }
            // The first condition guarantees progress on a machine that is busy with other work.
            Load::Usual => ages.len() < self.cores || has_time_left,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MACHINE: Capacity = Capacity { cores: 2, jobs: 4 };
    const NEW: (Load, Duration) = (Load::Usual, Duration::ZERO);
    const OLD: (Load, Duration) = (Load::Usual, Duration::from_secs(60));

    #[test]
    fn more_tests_than_cores_start_only_while_processor_time_is_left() {
        let admits = |running: &[_], idle| MACHINE.admits(Load::Usual, false, running, idle);
        assert!(admits(&[OLD, (Load::Background, Duration::ZERO)], Some(0.0)));
        assert!(admits(&[OLD, OLD], Some(1.0)));
        assert!(!admits(&[OLD, OLD], Some(0.1)) && !admits(&[OLD, NEW], None));
        assert!(!admits(&[OLD; 4], Some(2.0)));
    }

    #[test]
    fn short_tests_use_one_core_each_and_do_not_wait_for_one_that_was_not_short() {
        assert!(!MACHINE.admits(Load::Usual, true, &[NEW, NEW], Some(2.0)));
        assert!(MACHINE.admits(Load::Usual, true, &[OLD, NEW], None));
    }

    #[test]
    fn short_tests_do_not_pile_up_on_a_busy_machine() {
        let admits = |idle| MACHINE.admits(Load::Usual, true, &[OLD, OLD, NEW], idle);
        assert!(!admits(None) && !admits(Some(0.1)));
        assert!(admits(Some(1.0)));
    }

    #[test]
    fn there_is_at_most_one_heavy_test_per_core() {
        let heavy = (Load::Heavy, Duration::ZERO);
        assert!(MACHINE.admits(Load::Heavy, false, &[heavy, OLD, OLD], None));
        assert!(!MACHINE.admits(Load::Heavy, false, &[heavy, heavy], Some(2.0)));
    }

    #[test]
    fn a_test_that_runs_alone_has_the_machine_to_itself() {
        assert!(
            MACHINE.admits(Load::Alone, false, &[], None) && !MACHINE.admits(Load::Alone, false, &[OLD], Some(2.0))
        );
        assert!(!MACHINE.admits(Load::Usual, true, &[(Load::Alone, Duration::ZERO)], Some(2.0)));
    }
}
