//! The result of the step `survival`: the cases that were tried, and the worst one of each host and zone.

use super::prelude::*;
use crate::places::Group;
use crate::steps::{LossFault, Targets};

/// The key of the step.
pub const ACTION: &str = "survival";
/// An open session that is back at most this much later than a new one has not hung.
const SMALL_DELAY_MS: u64 = 5_000;

/// Whether writes or reads went on, from the best to the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    Survived,
    Untested,
    Fatal,
}

/// What the clients of the entry points for reads have seen. The greater of two is the worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Reads {
    /// Whether reads went on.
    pub outcome: Outcome,
    /// The longest time without an answer.
    pub outage_ms: u64,
}

/// How labrun's clients have reached the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Clients {
    /// The entry points for writes, or the nodes if there are none.
    pub addresses: Vec<String>,
    /// Whether some of them lead to a node whatever its role is.
    pub must_find_leader: bool,
    /// The time limit of the client whose outage stands in the column `outage`.
    pub give_up_ms: u64,
}

/// The outage of a client that keeps its session, and connects again only after an error.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SessionOutage {
    /// The entry point or node at which it began.
    pub entry: String,
    /// Its longest time without writes.
    pub outage_ms: u64,
    /// Whether it wrote again; otherwise that time is a lower bound.
    pub resumed: bool,
}

/// One loss of a host or a zone, by one fault, under one leader.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Case {
    #[serde(flatten)]
    pub group: Group,
    /// The leader at that moment.
    pub leader: Option<String>,
    /// The standbys in the sync key at that moment.
    #[serde(default)]
    pub sync_standbys: Vec<String>,
    /// How it was lost.
    #[serde(default)]
    pub fault: LossFault,
    /// Whether writes went on.
    pub outcome: Outcome,
    /// The longest time without writes; after a fatal loss, until labrun gave up.
    pub outage_ms: Option<u64>,
    /// The worst result of the clients that keep their sessions.
    #[serde(default)]
    pub session: Option<SessionOutage>,
    /// Whether writes had already stopped while labrun prepared the case.
    #[serde(default)]
    pub stopped_before: bool,
    /// The number of acknowledged writes.
    pub acked: u64,
    /// How many of them were missing after the nodes had returned, or at the end of the step.
    pub lost_count: Option<u64>,
    /// Why it was fatal, each with its remedy, or why it was not tested.
    #[serde(serialize_with = "crate::bilingual")]
    pub reasons: Vec<Text>,
    /// What fails the step even if the loss is tolerated.
    #[serde(serialize_with = "crate::bilingual")]
    pub violations: Vec<Text>,
    /// The targets that were missed, each with its remedy.
    #[serde(default, serialize_with = "crate::bilingual")]
    pub missed: Vec<Text>,
    /// What the clients of the entry points for reads have seen.
    #[serde(default)]
    pub reads: Option<Reads>,
    /// The ids of its evidence.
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

    pub fn session_outage_ms(&self) -> Option<u64> {
        self.session.as_ref().map(|session| session.outage_ms)
    }

    /// Whether the open session was without writes for clearly longer than a client that gives up.
    pub fn has_hanging_session(&self) -> bool {
        let Some(session) = &self.session else { return false };
        !session.resumed || session.outage_ms > self.outage_ms.unwrap_or(0) + SMALL_DELAY_MS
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

/// The result of the step. Earlier versions tried one case for each loss, and stored only the first three fields.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Survival {
    /// The worst case of each host, and then of each zone, with the worst figures of all its cases.
    pub losses: Vec<Case>,
    /// The names of those whose loss stopped writes.
    pub fatal: Vec<String>,
    /// The names in `tolerate`.
    pub tolerated: Vec<String>,
    /// The names in `tolerate_reads`.
    pub tolerated_for_reads: Vec<String>,
    /// All cases in their order.
    pub cases: Vec<Case>,
    /// The hosts and zones that `only` has left out.
    pub left_out: Vec<String>,
    /// The limits.
    pub targets: Targets,
    /// Whether `synchronous_mode` was on.
    pub synchronous: Option<bool>,
    /// `client_timeout` in ms.
    pub client_timeout_ms: Option<u64>,
    /// How labrun's clients have reached the cluster.
    pub clients: Option<Clients>,
    /// The faults that the lab names in `faults`, if it does.
    pub chosen_faults: Option<Vec<LossFault>>,
    /// Why no node could be isolated.
    #[serde(serialize_with = "crate::bilingual")]
    pub no_isolation: Option<Text>,
    /// Why the cluster accepted no writes after the last case.
    #[serde(serialize_with = "crate::bilingual")]
    pub left_without_writes: Option<Text>,
    /// Why the rows of all cases could not be compared once more at the end.
    #[serde(serialize_with = "crate::bilingual")]
    pub unread_at_end: Option<Text>,
}

impl Survival {
    /// Selects the worst case of each group.
    pub fn summarize(&mut self, groups: &[Group]) {
        self.losses = groups.iter().filter_map(|group| self.worst_figures(group)).collect();

        let fatal = self.losses.iter().filter(|loss| loss.outcome == Outcome::Fatal);
        self.fatal = fatal.map(|loss| loss.group.name.clone()).collect();
    }

    pub fn worst_case<'s>(&'s self, group: &'s Group) -> Option<&'s Case> {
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
    pub fn cases_of<'s>(&'s self, group: &'s Group) -> impl DoubleEndedIterator<Item = &'s Case> {
        self.cases.iter().filter(|case| case.group.nodes == group.nodes)
    }

    /// Whether writes may stop without these nodes. A zone with one host needs both names in `tolerate`.
    pub fn tolerates(&self, group: &Group) -> bool {
        let mut same = self.losses.iter().map(|loss| &loss.group).filter(|other| other.nodes == group.nodes);
        same.all(|other| self.tolerated.contains(&other.name))
    }

    /// Whether reads may stop without these nodes.
    pub fn tolerates_for_reads(&self, group: &Group) -> bool {
        let mut same = self.losses.iter().map(|loss| &loss.group).filter(|other| other.nodes == group.nodes);
        same.all(|other| self.tolerated.contains(&other.name) || self.tolerated_for_reads.contains(&other.name))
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
