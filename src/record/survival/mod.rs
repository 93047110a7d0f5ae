//! The result of the step `survival`: the cases that were tried, and the worst one of each host and zone.

mod clients;
mod summary;
mod table;
#[cfg(test)]
mod tests;
mod verdict;

use labrun_lab::model::{LossFault, Targets};
use labrun_lab::places::Group;
use labrun_lab::{Text, text};
use serde::{Deserialize, Serialize};

pub use self::clients::{Clients, SessionOutage, session_path};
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
    #[serde(default)]
    pub session: Option<SessionOutage>,
    /// Whether writes had already stopped while labrun prepared this case.
    #[serde(default)]
    pub stopped_before: bool,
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
            session: None,
            stopped_before: false,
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

    fn session_outage_ms(&self) -> Option<u64> {
        self.session.as_ref().map(|session| session.outage_ms)
    }

    /// Replaces each figure that is worse in another case of the same loss.
    fn take_worse_figures(&mut self, other: &Case) {
        let before = (self.outage_ms, self.session_outage_ms(), self.lost_count, self.reads);
        if self.outcome == Outcome::Survived && other.outcome == Outcome::Survived {
            self.outage_ms = self.outage_ms.max(other.outage_ms);
            // A case whose address is lost has no open session. A harmless case must not speak for it.
            if other.session_outage_ms() > self.session_outage_ms().or(self.outage_ms) {
                self.session = other.session.clone();
            }
        }
        // A count that is unknown stays so, unless writes are known to be lost.
        if other.lost_count > self.lost_count.max(Some(0)) {
            self.lost_count = other.lost_count;
            self.acked = other.acked;
        }
        self.reads = self.reads.max(other.reads);

        if before != (self.outage_ms, self.session_outage_ms(), self.lost_count, self.reads) {
            // Its last fact is the evaluated history.
            self.facts.extend(other.facts.last().cloned());
        }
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
    /// The worst case of each group, with the worst figures of all its cases.
    pub losses: Vec<Case>,
    pub fatal: Vec<String>,
    pub tolerated: Vec<String>,
    pub cases: Vec<Case>,
    pub left_out: Vec<String>,
    pub targets: Targets,
    pub synchronous: Option<bool>,
    pub client_timeout_ms: Option<u64>,
    /// Released versions did not record this.
    pub clients: Option<Clients>,
    /// Why the leader could not be isolated, although there is a target for lost writes.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub no_isolation: Option<Text>,
    /// Why the cluster accepted no writes when the step ended.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub left_without_writes: Option<Text>,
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
        self.losses = groups.iter().filter_map(|group| self.worst_figures(group)).collect();

        let fatal = self.losses.iter().filter(|loss| loss.outcome == Outcome::Fatal);
        self.fatal = fatal.map(|loss| loss.group.name.clone()).collect();
    }

    fn worst_case<'s>(&'s self, group: &'s Group) -> Option<&'s Case> {
        // Of equal cases, the first one has the original reason.
        self.cases_of(group).rev().max_by_key(|case| case.severity())
    }

    fn worst_figures(&self, group: &Group) -> Option<Case> {
        let mut loss = Case { group: group.clone(), ..self.worst_case(group)?.clone() };
        for case in self.cases_of(group) {
            loss.take_worse_figures(case);
        }
        Some(loss)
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
