//! What an attempt of a fault has shown.

use std::ops::Range;

use crate::steps::harness::OwnWrites;
use labrun_lab::Text;
use labrun_lab::model::ApplicationOptions;
use labrun_lab::results::application::Case;
use labrun_record::application::{BrokenRule, Ending, Observed, judge, tolerate};

/// All that is known about an attempt. It can still grow until the end of the step.
pub(super) struct Tried {
    /// Its times and its evidence, without findings about the application.
    pub case: Case,
    pub observed: Observed,
    /// When labrun began the fault, if it did.
    pub fault_us: Option<u64>,
    /// The ids of its requests.
    pub ids: Range<u64>,
    pub own_writes: OwnWrites,
    /// What the claim does not cover, such as a client that only reads on a standby.
    pub outside_claim: Vec<Text>,
    /// Whether the case has a fact about locks and listeners.
    pub has_seen_holdings: bool,
    /// Whether it has missed its aim, and another attempt followed.
    pub is_repeated: bool,
}

impl Tried {
    pub fn new(case: Case) -> Tried {
        Tried {
            case,
            observed: Observed::default(),
            fault_us: None,
            ids: 0..0,
            own_writes: OwnWrites::default(),
            outside_claim: Vec::new(),
            has_seen_holdings: false,
            is_repeated: false,
        }
    }

    /// Whether the application came back, or gets no requests that could show the opposite.
    pub fn may_work(&self) -> bool {
        self.case.is_back || self.observed.is_without_requests
    }

    /// The case with what has been found so far.
    pub fn judged(&self, options: &ApplicationOptions) -> Case {
        let mut case = tolerate(judge(&self.case, &self.observed, options.targets), &options.tolerated);
        if case.findings.is_empty() && case.accepted.is_empty() && case.doubt.is_none() {
            case.logs.clear();
        }
        case
    }

    pub fn add_broken_rules(&mut self, rules: Vec<BrokenRule>) {
        for rule in rules {
            match self.observed.broken_rules.iter_mut().find(|known| known.name == rule.name) {
                Some(known) => known.rows.extend(rule.rows),
                None => self.observed.broken_rules.push(rule),
            }
        }
    }

    pub fn add_endings(&mut self, endings: Vec<Ending>) {
        for ending in endings {
            match self.observed.endings.iter_mut().find(|known| known.node == ending.node) {
                Some(known) => known.times += ending.times,
                None => self.observed.endings.push(ending),
            }
        }
    }
}
