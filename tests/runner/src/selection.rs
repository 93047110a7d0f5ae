//! Selects the slow tests for a change within a time limit: the journeys, the tests that tests/changes.txt names for the
//! changed paths, and those of a share.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};

use crate::tiers::contains;

/// The part of the time after the journeys that the changed paths cannot take from the share.
const SHARE_PERCENT: u64 = 33;

/// Why a test should run, the strongest reason first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    Journey,
    Change,
    Share,
}

impl Reason {
    pub fn describe(self) -> &'static str {
        match self {
            Reason::Journey => "journeys",
            Reason::Change => "for the changed paths",
            Reason::Share => "of the share",
        }
    }
}

/// A slow test.
pub struct Candidate<'a> {
    pub name: &'a str,
    pub cost: u64,
    pub is_journey: bool,
    pub is_in_share: bool,
}

#[derive(Debug, Default)]
pub struct Selection {
    pub chosen: BTreeMap<String, Reason>,
    /// Those that should run, but do not fit.
    pub left_out: BTreeMap<String, Reason>,
}

impl Selection {
    /// Chooses the test if it is new and fits into the budget. Returns what that has cost.
    fn offer(&mut self, test: &Candidate<'_>, reason: Reason, budget: u64) -> u64 {
        if self.chosen.contains_key(test.name) {
            return 0;
        }
        if test.cost > budget {
            self.left_out.insert(test.name.to_owned(), reason);
            return 0;
        }
        self.left_out.remove(test.name);
        self.chosen.insert(test.name.to_owned(), reason);
        test.cost
    }

    /// Offers the tests of all groups, and returns the cost of the chosen ones. The group that has had the least time comes
    /// next, so that neither many tests nor long ones displace the other groups.
    fn fill(&mut self, groups: Vec<VecDeque<&Candidate<'_>>>, reason: Reason, budget: u64) -> u64 {
        let mut groups: Vec<_> = groups.into_iter().map(|tests| (0, tests)).collect();
        let mut total = 0;
        loop {
            groups.retain(|(_, tests)| !tests.is_empty());
            let Some((spent, tests)) = groups.iter_mut().min_by_key(|(spent, _)| *spent) else { return total };
            let cost = tests.pop_front().map_or(0, |test| self.offer(test, reason, budget - total));
            *spent += cost;
            total += cost;
        }
    }
}

/// The journeys are chosen whatever they cost. The seed orders the patterns and the tests, so that another seed selects others.
pub fn select(tests: &[Candidate<'_>], patterns: &BTreeSet<&str>, mut budget: u64, seed: &str) -> Selection {
    let mut tests = Vec::from_iter(tests);
    tests.sort_by_cached_key(|test| rank(seed, test.name));
    let mut patterns = Vec::from_iter(patterns.iter().copied());
    patterns.sort_by_cached_key(|pattern| rank(seed, pattern));
    let journeys = tests.iter().copied().filter(|test| test.is_journey).collect();
    let share: VecDeque<_> = tests.iter().copied().filter(|test| test.is_in_share).collect();
    let matching = |pattern: &str| tests.iter().copied().filter(|test| contains(pattern, test.name)).collect();

    let mut selection = Selection::default();
    budget = budget.saturating_sub(selection.fill(vec![journeys], Reason::Journey, u64::MAX));
    budget -= selection.fill(vec![share.clone()], Reason::Share, budget * SHARE_PERCENT / 100);
    budget -= selection.fill(patterns.into_iter().map(matching).collect(), Reason::Change, budget);
    selection.fill(vec![share], Reason::Share, budget);
    selection
}

/// It is the same in each run with the same version of Rust.
fn rank(seed: &str, name: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    (seed, name).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Chooses among the journey `j`, and twenty tests each of `a`, of `b`, which are longer, and of the share `s`.
    fn chosen(patterns: &[&str], budget: u64, seed: u32) -> Vec<String> {
        let mut all = vec![("j".to_owned(), 50)];
        for (group, cost) in [("a", 10), ("b", 30), ("s", 10)] {
            all.extend((0..20).map(|number| (format!("{group}{number}"), cost)));
        }
        let tests = all.iter().map(|(name, cost)| Candidate {
            name,
            cost: *cost,
            is_journey: name == "j",
            is_in_share: name.starts_with('s'),
        });
        let selection = select(&Vec::from_iter(tests), &patterns.iter().copied().collect(), budget, &seed.to_string());
        assert!(selection.left_out.keys().all(|name| !selection.chosen.contains_key(name)));
        selection.chosen.into_keys().collect()
    }

    fn counts(patterns: &[&str], budget: u64) -> [usize; 4] {
        let chosen = chosen(patterns, budget, 1);
        ['j', 'a', 'b', 's'].map(|group| chosen.iter().filter(|name| name.starts_with(group)).count())
    }

    #[test]
    fn the_journeys_run_even_without_time() {
        assert_eq!(counts(&["a", "b"], 0), [1, 0, 0, 0]);
    }

    #[test]
    fn the_share_keeps_a_third_and_the_patterns_get_equal_times() {
        assert_eq!(counts(&["a", "b"], 235), [1, 6, 2, 6]);
    }

    #[test]
    fn the_share_and_the_patterns_get_what_the_others_leave() {
        assert_eq!(counts(&[], 235), [1, 0, 0, 18]);
        assert_eq!(counts(&["a", "b"], 1050), [1, 20, 20, 20]);
    }

    #[test]
    fn a_seed_always_selects_the_same_tests_and_each_test_has_a_seed() {
        let of_seed = |seed| chosen(&["*"], 235, seed);
        assert_eq!(of_seed(7), of_seed(7));
        assert_eq!((0..200).flat_map(of_seed).collect::<BTreeSet<_>>().len(), 61);
    }
}
