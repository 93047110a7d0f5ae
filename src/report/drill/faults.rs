//! What a drill has observed about each of its faults.

use crate::evidence::{Evidence, Scope};
use labrun_lab::model::Text;
use labrun_record::drill::{history, losses};
use labrun_record::run::Outage;
use labrun_record::{Fact, PartResult, Source, Verdict};

/// The ids of the parts that have a fault.
const FAULTS: [&str; 8] = ["switchover", "switchback", "restart", "stop", "kill", "crash", "hang", "isolate"];

/// A part of a drill with its observations.
pub struct Rehearsal<'r> {
    pub id: &'r str,
    pub title: &'r Text,
    /// None if the drill ended before it.
    pub result: Option<&'r PartResult>,
    /// The fact with the evaluated history of its clients.
    pub history: Option<&'r Fact>,
    /// The outages that followed its fault.
    pub outages: Vec<&'r Outage>,
    facts: Vec<&'r Fact>,
}

/// All parts, in order.
pub fn of(evidence: &Evidence) -> Vec<Rehearsal<'_>> {
    let run = evidence.run();
    let parts = run.lab.parts.iter().map(|part| {
        let prefix = format!("{}/", part.id);
        let facts: Vec<&Fact> = run.facts.iter().filter(|fact| fact.scope.starts_with(&prefix)).collect();
        let history = history(run, &part.id);
        let outages = run.outages.iter().filter(|outage| {
            outage.workload == part.id && outage.fault_at_ms.is_some() && evidence.fact(&outage.fact).is_some()
        });
        let result = run.parts.iter().find(|result| result.id == part.id);
        Rehearsal { id: &part.id, title: &part.title, result, history, outages: outages.collect(), facts }
    });
    parts.collect()
}

impl<'r> Rehearsal<'r> {
    pub fn is_fault(&self) -> bool {
        FAULTS.contains(&self.id) || !self.outages.is_empty()
    }

    pub fn verdict(&self) -> Verdict {
        self.result.map_or(Verdict::Skipped, |result| result.verdict)
    }

    /// The check that evaluated the history.
    pub fn scope(&self) -> Option<Scope> {
        let mut names = self.history?.scope.split('/').map(str::to_owned);
        Some(Scope { part: names.next()?, check: names.next()? })
    }

    /// The lost and the acknowledged writes; `None` if the rows could not be read back.
    pub fn lost(&self) -> Option<(u64, u64)> {
        losses(self.history?)
    }

    /// Whether two nodes acknowledged writes at the same time.
    pub fn has_two_writers(&self) -> bool {
        self.history.and_then(Fact::stopped_workload).is_some_and(|history| history.has_two_writers())
    }

    /// Its longest outage. One without an end comes before all others.
    pub fn longest(&self) -> Option<&'r Outage> {
        self.outages.iter().copied().max_by_key(|outage| severity(outage))
    }

    /// How long after the fault labrun undid it, if the clients were still waiting then.
    pub fn undone_after_ms(&self, outage: &Outage) -> Option<u64> {
        let fault_at = outage.fault_at_ms?;
        let is_undo =
            |fact: &&&Fact| matches!(&fact.source, Source::Fault { fault, .. } if fault == "heal" || fault == "start");
        let began = |fact: &&Fact| fact.began_ms().unwrap_or(fact.at_ms.saturating_sub(fact.took_ms));
        let at = self.facts.iter().filter(is_undo).map(began).find(|at| (fault_at..outage.gap.1).contains(at))?;
        Some(at - fault_at)
    }
}

/// Orders outages from the mildest to the worst.
pub fn severity(outage: &Outage) -> (bool, u64) {
    (!outage.closed && !outage.cut_short, outage.gap_ms)
}
