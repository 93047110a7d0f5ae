//! The measurements of all rounds, and whether they may be published.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::busy::Usage;
use super::plan::{Fault, Part, ROUNDS, Round, Store, Subject};
use super::spread::{Spread, Value};

/// The figures that are counts.
const COUNTS: [&str; 4] = ["lost", "acknowledged", "two-primaries", "threads"];

/// The figures of a part, by name.
pub type Values = BTreeMap<String, Value>;

/// A part of a round that has ended.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Measurement {
    pub round: Round,
    pub part: Part,
    pub values: Values,
    pub usage: Usage,
    /// Why it has no figures.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}

impl Measurement {
    /// Why it has to be repeated.
    pub fn problem(&self) -> Option<String> {
        let why = match &self.failure {
            Some(failure) => format!("failed: {}", failure.lines().next().unwrap_or_default()),
            None if self.usage.is_busy() => format!("disturbed: others used {:.2} cores", self.usage.others),
            None => return None,
        };
        Some(format!("{}, {}: {why}", self.round, self.part))
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Figures {
    /// The hardware and the versions.
    pub machine: String,
    pub measurements: Vec<Measurement>,
}

/// Why the page is not written.
#[derive(Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The machine was busy during so many measurements.
    Busy(usize),
    /// So many measurements are missing or have failed.
    Incomplete(usize),
}

impl Figures {
    /// Adds a measurement, or replaces the earlier attempt.
    pub fn add(&mut self, new: Measurement) {
        self.measurements.retain(|old| (old.round, old.part) != (new.round, new.part));
        self.measurements.push(new);
    }

    /// Whether this part was measured, and nothing disturbed it.
    pub fn has(&self, round: Round, part: Part) -> bool {
        self.measurements.iter().any(|done| (done.round, done.part) == (round, part) && done.problem().is_none())
    }

    pub fn problems(&self) -> Vec<String> {
        self.measurements.iter().filter_map(Measurement::problem).collect()
    }

    /// Why these figures must not be published. A missing part can be excused, a busy machine cannot.
    pub fn refusal(&self, may_be_incomplete: bool) -> Option<Refusal> {
        let busy = self.measurements.iter().filter(|done| done.usage.is_busy()).count();
        if busy > 0 {
            return Some(Refusal::Busy(busy));
        }
        // Only root can cut a node off. For other users, the page has no such row.
        let cut_off = Part::Fault(Fault::CutOff);
        let has_cuts = self.measurements.iter().any(|done| done.part == cut_off);
        let rounds = self.measurements.iter().map(|done| done.round.number).fold(ROUNDS, u32::max);
        let parts = Round::all(rounds).flat_map(|round| Part::all(round.subject).map(move |part| (round, part)));
        let missing = parts.filter(|(round, part)| (has_cuts || *part != cut_off) && !self.has(*round, *part)).count();
        (missing > 0 && !may_be_incomplete).then_some(Refusal::Incomplete(missing))
    }

    /// The values of a figure in all rounds.
    pub fn spread(&self, part: Part, figure: &str, column: (Store, Subject)) -> Option<Spread> {
        let rounds = self.measurements.iter().filter(|done| (done.round.store, done.round.subject) == column);
        let values = rounds.filter(|done| done.part == part).filter_map(|done| done.values.get(figure).copied());
        Spread::of(&values.collect::<Vec<_>>(), COUNTS.iter().any(|count| figure.starts_with(count)))
    }

    /// The fault's lost writes in all rounds together.
    pub fn lost(&self, part: Part, column: (Store, Subject)) -> f64 {
        let rounds = self.measurements.iter().filter(|done| (done.round.store, done.round.subject) == column);
        rounds.filter(|done| done.part == part).filter_map(|done| *done.values.get("lost")?).sum()
    }
}
