//! The result of the step `survival`: the cases that were tried, and the worst one of each host and zone.

mod table;
#[cfg(test)]
mod tests;
mod verdict;

use labrun_lab::model::{LossFault, Targets};
use labrun_lab::places::Group;
use labrun_lab::{Text, text};
use serde::{Deserialize, Serialize};

pub use self::table::{Row, Table};
pub use self::verdict::violations;
use crate::{Fact, Source};

/// The key of the step.
pub const ACTION: &str = "survival";
/// The source of the facts about its reading clients.
pub const READS: &str = "reads";
/// The path of its workloads that leads through the clients' entry points.
pub const CLIENTS: &str = "clients";

/// Whether writes or reads went on, from the best to the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    Survived,
    Untested,
    Fatal,
}

/// What the clients of the entry points for reads have seen. The greater of two is the worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Reads {
    pub outcome: Outcome,
    pub outage_ms: u64,
}

/// One loss of a host or a zone, by one fault, under one leader. The step's result type describes the fields.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Case {
    #[serde(flatten)]
    pub group: Group,
    pub leader: Option<String>,
    #[serde(default)]
    pub sync_standbys: Vec<String>,
    #[serde(default)]
    pub fault: LossFault,
    pub outcome: Outcome,
    pub outage_ms: Option<u64>,
    pub acked: u64,
    pub lost_count: Option<u64>,
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub reasons: Vec<Text>,
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub violations: Vec<Text>,
    #[serde(default, serialize_with = "labrun_lab::bilingual")]
    pub missed: Vec<Text>,
    #[serde(default)]
    pub reads: Option<Reads>,
    pub facts: Vec<String>,
}

impl Case {
    /// Nothing is known about it yet.
    pub fn untested(group: &Group, fault: LossFault, leader: &str) -> Case {
        Case {
            group: group.clone(),
            leader: Some(leader.to_owned()),
            sync_standbys: Vec::new(),
            fault,
            outcome: Outcome::Untested,
            outage_ms: None,
            acked: 0,
            lost_count: None,
            reasons: Vec::new(),
            violations: Vec::new(),
            missed: Vec::new(),
            reads: None,
            facts: Vec::new(),
        }
    }

    /// What tells it from the other cases of its group: `kill, leader pg-1`.
    pub fn circumstances(&self) -> Text {
        let fault = self.fault.kind().word();
        match &self.leader {
            Some(leader) => text!("{fault}, лидер {leader}", "{fault}, leader {leader}"),
            None => Text::from(fault),
        }
    }

    /// `host m1 (kill, leader pg-1)`.
    pub fn title(&self) -> Text {
        text!("{} ({})", self.group.title(), self.circumstances())
    }

    pub fn is_complete(&self) -> bool {
        self.outcome != Outcome::Untested && self.lost_count.is_some()
    }

    /// The greater of two is that of the worse case.
    fn severity(&self) -> impl Ord + use<> {
        let failures = [self.outcome == Outcome::Fatal, !self.violations.is_empty(), !self.missed.is_empty()];
        let reads = self.reads.map(|reads| reads.outcome);
        (failures, !self.is_complete(), self.lost_count, reads, self.outage_ms)
    }
}

/// The value of the step's fact. Released versions tried one case for each loss, and stored only the first three fields.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Survival {
    /// The worst case of each group.
    pub losses: Vec<Case>,
    pub fatal: Vec<String>,
    pub tolerated: Vec<String>,
    pub cases: Vec<Case>,
    pub left_out: Vec<String>,
    pub targets: Targets,
    pub synchronous: Option<bool>,
}

impl Survival {
    /// `None` unless this is the fact of such a step.
    pub fn from_fact(fact: &Fact) -> Option<Survival> {
        if !matches!(&fact.source, Source::Step { action, .. } if action == ACTION) {
            return None;
        }

        let mut survival = Survival::deserialize(&fact.value).ok()?;
        if survival.cases.is_empty() {
            survival.cases = survival.losses.clone();
        }
        Some(survival)
    }

    /// Selects the worst case of each group.
    pub fn summarize(&mut self, groups: &[Group]) {
        let worst_case = |group: &Group| {
            // Of equal cases, the first one has the original reason.
            let worst = self.cases_of(group).rev().max_by_key(|case| case.severity())?;
            Some(Case { group: group.clone(), ..worst.clone() })
        };
        self.losses = groups.iter().filter_map(worst_case).collect();

        let fatal = self.losses.iter().filter(|loss| loss.outcome == Outcome::Fatal);
        self.fatal = fatal.map(|loss| loss.group.name.clone()).collect();
    }

    /// A zone with one host shares its cases with that host.
    fn cases_of<'s>(&'s self, group: &'s Group) -> impl DoubleEndedIterator<Item = &'s Case> {
        self.cases.iter().filter(|case| case.group.nodes == group.nodes)
    }

    /// Whether writes may stop without these nodes. A zone with one host needs both names in `tolerate`.
    pub fn tolerates(&self, group: &Group) -> bool {
        let mut same = self.losses.iter().map(|loss| &loss.group).filter(|other| other.nodes == group.nodes);
        same.all(|other| self.tolerated.contains(&other.name))
    }

    /// The case that has this fact among its evidence.
    pub fn case_with(&self, fact: &str) -> Option<&Case> {
        self.cases.iter().find(|case| case.facts.iter().any(|id| id == fact))
    }

    /// The case with the longest outage, among those in which writes went on.
    pub fn longest_outage(&self) -> Option<&Case> {
        self.cases.iter().filter(|case| case.outcome == Outcome::Survived).max_by_key(|case| case.outage_ms)
    }
}
