//! The measurements of all rounds, and whether they may be published.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::busy::Usage;
use super::plan::{Fault, Part, ROUNDS, Round, Store, Subject, Table};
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

    /// Whether another attempt may replace it without anybody having seen it. Disturbance explains a longer outage,
    /// but neither a lost write nor a second primary.
    pub fn is_only_disturbed(&self) -> bool {
        let is_zero = |figure| self.values.get(figure) == Some(&Some(0.0));
        self.usage.is_busy() && is_zero("lost") && is_zero("two-primaries")
    }
}

/// Separates the versions from the commit in [`Figures::machine`].
pub const BEFORE_COMMIT: &str = " at commit ";

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Figures {
    /// The hardware, the versions, and the agent's commit, which keeps the figures of two builds apart.
    pub machine: String,
    pub measurements: Vec<Measurement>,
}

/// Why a table is not published.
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

    pub fn machine_without_commit(&self) -> &str {
        self.machine.split_once(BEFORE_COMMIT).map_or(&self.machine, |(before, _)| before)
    }

    /// Only the measurements of this table.
    pub fn of(&self, table: Table) -> Figures {
        let measurements = self.measurements.iter().filter(|done| done.part.table() == table).cloned().collect();
        Figures { machine: self.machine.clone(), measurements }
    }

    /// Forgets what was measured for these tables on these stores, and everything from another machine or with other
    /// versions.
    pub fn forget(&mut self, tables: &[Table], stores: &[Store], machine: String) {
        let is_same = self.machine == machine;
        let is_replaced =
            |done: &Measurement| tables.contains(&done.part.table()) && stores.contains(&done.round.store);
        self.measurements.retain(|done| is_same && !is_replaced(done));
        self.machine = machine;
    }

    /// Why this table must not be published. A missing part can be excused, a busy machine or an empty table cannot.
    pub fn refusal(&self, table: Table, may_be_incomplete: bool) -> Option<Refusal> {
        let measured = self.of(table).measurements;
        let busy = measured.iter().filter(|done| done.usage.is_busy()).count();
        if busy > 0 {
            return Some(Refusal::Busy(busy));
        }
        // Only root can cut a node off. For other users, the page has no such row.
        let is_cut = |part: Part| part.fault().is_some_and(Fault::needs_root);
        let has_cuts = measured.iter().any(|done| is_cut(done.part));
        let rounds = measured.iter().map(|done| done.round.number).fold(ROUNDS, u32::max);
        let parts = Round::all(rounds).flat_map(|round| table.parts(round.subject).map(move |part| (round, part)));
        let missing = parts.filter(|(round, part)| (has_cuts || !is_cut(*part)) && !self.has(*round, *part)).count();
        let is_excused = may_be_incomplete && measured.iter().any(|done| done.failure.is_none());
        (missing > 0 && !is_excused).then_some(Refusal::Incomplete(missing))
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
