//! The text about a check that has none of its own: its steps in their order, with sentences for faults and workloads.

use super::Artist;
use crate::evidence::{Scope, reference};
use crate::functions::link;
use crate::{commands, format, markdown, sentences, shown};
use labrun_lab::results::StoppedWorkload;
use labrun_lab::{locale, localized};
use labrun_record::{Fact, Source, StepResult, Verdict};

impl Artist {
    /// The steps before the one that did not pass, which the layout of checks shows.
    pub(super) fn narration(&self, scope: &Scope) -> String {
        let Some(check) = self.check(scope) else { return String::new() };
        let passed = check.steps.iter().take_while(|step| step.verdict == Verdict::Pass).count();
        let text = self.sessions(scope) + &self.steps(scope, &check.steps[..passed]);
        if passed == check.steps.len() { text + &self.lanes_of_outage(scope) } else { text }
    }

    /// What follows the step that did not pass: the results of the workloads that ended with it, and the steps of `finally`.
    pub fn sequel(&self, scope: &Scope) -> Option<String> {
        let steps = &self.check(scope)?.steps;
        let failed = steps.iter().position(|step| step.verdict != Verdict::Pass)?;
        // Its table already has the result of each workload.
        if labrun_record::run::has_own_table(&steps[failed].action) {
            return Some(self.steps(scope, &steps[failed + 1..]));
        }
        let prefix = format!("{}/{}/", scope.part, scope.check);
        let facts = self.run().facts.iter().filter(|fact| fact.scope.starts_with(&prefix));
        let ended = facts.filter(|fact| commands::step_of(fact, self.run()).is_none_or(|it| it.id == steps[failed].id));
        let results = locale::within(self.lang, || String::from_iter(ended.filter_map(|it| self.result(scope, it))));
        Some(results + &self.lanes_of_outage(scope) + &self.steps(scope, &steps[failed + 1..]))
    }

    fn lanes_of_outage(&self, scope: &Scope) -> String {
        if self.evidence.outages(scope).next().is_some() { self.lanes(scope) } else { String::new() }
    }

    fn steps(&self, scope: &Scope, steps: &[StepResult]) -> String {
        let (mut text, mut shown) = (String::new(), 0);
        for (place, step) in steps.iter().enumerate() {
            if let Some(told) = locale::within(self.lang, || self.told(scope, step)) {
                text += &(self.windows(scope, &steps[shown..place]) + &told);
                shown = place + 1;
            }
        }
        text + &self.windows(scope, &steps[shown..])
    }

    /// A step in words, unless its output says more.
    fn told(&self, scope: &Scope, step: &StepResult) -> Option<String> {
        let fact = self.evidence.fact(step.facts.last()?)?;
        if step.verdict != Verdict::Pass || self.entry(fact).is_some() {
            return None;
        }
        let title = self.step_title(fact).map(|title| format!("*{}.* ", markdown::escape(title.trim_end_matches('.'))));
        let output = || shown::observation(fact, &self.evidence, self.lang) + "\n";
        let text = match &fact.source {
            Source::Fault { .. } => paragraph(&sentences::fault(step, fact, &self.evidence)?, fact),
            Source::Workload { .. } => match sentences::start(fact, &self.evidence) {
                Some(text) => paragraph(&text, fact),
                // The sentences do not cover reads, requests, and errors in a history.
                None if !fact.stopped_workload().is_some_and(|history| has_only_kept_writes(&history)) => {
                    self.result(scope, fact)? + &output()
                }
                None => self.result(scope, fact)?,
            },
            Source::Cluster if step.action == "wait" && title.is_none() => {
                let time = format::millis(step.span_ms.1.saturating_sub(step.span_ms.0), self.lang);
                let text = localized!("Состояние узлов после ожидания ({time}):", "The nodes after a wait of {time}:");
                paragraph(&text, fact) + &output()
            }
            _ => return None,
        };
        Some(title.unwrap_or_default() + &text)
    }

    /// The result of a workload, with the chart of its outages.
    fn result(&self, scope: &Scope, fact: &Fact) -> Option<String> {
        let (mut all, outages) = (sentences::result(fact, &self.evidence), sentences::outages(fact, &self.evidence));
        all.extend(outages.iter().max_by_key(|it| it.gap_ms).and_then(|it| sentences::cause(it, &self.evidence)));
        let hurt = outages.iter().find(|outage| self.evidence.outage_seen(outage).value["is_outage"] == true);
        let chart = hurt.map(|outage| self.chart(scope, &outages, &outage.fault)).unwrap_or_default();
        (!all.is_empty()).then(|| paragraph(&all.join(" "), fact) + &chart)
    }
}

fn paragraph(text: &str, fact: &Fact) -> String {
    format!("{} {}\n\n", markdown::escape(text), link(&reference(&fact.id)))
}

fn has_only_kept_writes(history: &StoppedWorkload) -> bool {
    history.verdict() == "pass" && history.writes().is_some() && history.sql().is_none_or(|sql| sql.reads.is_none())
}
