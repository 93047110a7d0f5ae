//! The table of key figures. A check that has passed shows those that the lab names for it. Any other check shows what its
//! workloads have measured, because the titles of a lab assume that everything went as planned.

use serde::Serialize;
use serde_json::{Map, Value, json};

use super::evidence::{Evidence, Reference, Scope, reference};
use super::format;
use super::words::fill;
use labrun_lab::model::{Figure, Lang};
use labrun_lab::results::StoppedWorkload;
use labrun_lab::{Text, expr, text};
use labrun_record::run::has_own_table;
use labrun_record::{CheckResult, Fact, Source, Verdict};

/// A row of the table.
#[derive(Debug, Serialize)]
pub struct Row {
    /// The number of the part that measured it.
    part: Option<usize>,
    title: String,
    value: String,
    reference: Reference,
}

/// The rows, in the order of the lab.
pub fn rows(evidence: &Evidence, lang: Lang) -> Vec<Row> {
    let (run, mut rows) = (evidence.run(), Vec::new());
    let has_own_figures = run.lab.parts.iter().flat_map(|part| &part.checks).any(|used| !used.figures.is_empty());
    if let Some(ms) = run.ready_after_ms.filter(|_| !has_own_figures) {
        let reference = Reference { text: "run.json".to_owned(), anchor: "record".to_owned() };
        let title = evidence.words().label("ready").to_owned();
        rows.push(Row { part: None, title, value: format::millis(ms, lang), reference });
    }
    for (place, part) in run.lab.parts.iter().enumerate() {
        for check in run.parts.iter().filter(|result| result.id == part.id).flat_map(|result| &result.checks) {
            let scope = Scope { part: part.id.clone(), check: check.id.clone() };
            let source = CheckFigures { evidence, lang, part: place + 1, scope, check };
            let used = part.checks.iter().find(|used| *used.id.as_ref().unwrap_or(&used.uses) == check.id);
            match used.filter(|used| !used.figures.is_empty() && check.verdict == Verdict::Pass) {
                Some(used) => rows.extend(used.figures.iter().filter_map(|figure| source.named(figure))),
                None => rows.extend(source.of_workloads()),
            }
            rows.extend(source.resolutions());
            for row in source.survival_figures() {
                // A released copy of the check names one of them itself.
                if !rows.iter().any(|known| known.title == row.title && known.reference == row.reference) {
                    rows.push(row);
                }
            }
        }
    }
    rows
}

/// Calculates the figures of one check.
struct CheckFigures<'e> {
    evidence: &'e Evidence,
    lang: Lang,
    part: usize,
    scope: Scope,
    check: &'e CheckResult,
}

impl CheckFigures<'_> {
    /// A figure of the lab; `None` if its step did not run.
    fn named(&self, figure: &Figure) -> Option<Row> {
        let fact = *self.evidence.step_facts(&self.scope, &figure.step)?.1.first()?;
        let mut context: Map<String, Value> = self.check.captures.clone().into_iter().collect();
        context.extend(fact.value.as_object().cloned().unwrap_or_default());
        context.insert("params".to_owned(), json!(self.check.params));
        context.insert("vars".to_owned(), json!(self.evidence.run().lab.vars));
        if figure.when.as_ref().is_some_and(|when| expr::value(when, &context) == Ok(Value::Bool(false))) {
            return None;
        }
        // The group of a pattern is a text, and so is a cell with a fraction.
        let number = |expression: &Option<String>| {
            let value = expr::value(expression.as_ref()?, &context).ok()?;
            value.as_f64().or_else(|| value.as_str()?.trim().parse().ok()).filter(|number| number.is_finite())
        };
        let shown = |expression| number(expression).map(|number| format::decimal(number, self.lang));
        let value = match (&figure.ms, &figure.of) {
            (Some(_), _) => number(&figure.ms).map(|ms| format::fractional_millis(ms, self.lang)),
            (None, None) => shown(&figure.count),
            (None, Some(_)) => shown(&figure.count)
                .zip(shown(&figure.of))
                .map(|(count, of)| format!("{count} {} {of}", self.label("of"))),
        };
        let value = value.unwrap_or_else(|| self.label("not_measured").to_owned());
        Some(self.row(figure.title.get(self.lang).trim().to_owned(), value, fact))
    }

    /// The longest gap on each path of each workload, and its lost writes.
    fn of_workloads(&self) -> Vec<Row> {
        let prefix = format!("{}/{}/", self.scope.part, self.scope.check);
        let facts = self.evidence.run().facts.iter().filter(|fact| fact.scope.starts_with(&prefix));
        // The table of losses has the figures of its own workloads.
        let tables = Vec::from_iter(
            facts.clone().filter(|fact| matches!(&fact.source, Source::Step { action, .. } if has_own_table(action))),
        );
        let workloads: Vec<(&String, &Fact)> = facts
            .filter(|fact| tables.iter().all(|table| table.scope != fact.scope))
            .filter_map(|fact| match &fact.source {
                Source::Workload { name } if fact.stopped_workload().is_some() => Some((name, fact)),
                _ => None,
            })
            .collect();
        let mut rows = Vec::new();
        for (name, fact) in &workloads {
            let suffix = if workloads.len() > 1 { format!(" ({name})") } else { String::new() };
            let own = self.gaps(fact).into_iter().chain(self.lost(fact)).chain(self.failed(fact));
            rows.extend(own.map(|(title, value)| self.row(title + &suffix, value, fact)));
        }
        rows
    }

    /// The number of fatal losses and the worst outage, whatever the verdict is.
    fn survival_figures(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        // The table of targets has them.
        if super::survival::is_of_design(self.evidence.run()) {
            return rows;
        }
        for fact in self.check.steps.iter().flat_map(|step| &step.facts).filter_map(|id| self.evidence.fact(id)) {
            let Some(survival) = fact.survival() else { continue };
            let mut add = |title: Text, value| rows.push(self.row(title.get(self.lang).to_owned(), value, fact));

            // A loss that was not tested completely may be fatal, too.
            if !labrun_record::survival::has_gaps(&survival) {
                let share = self.share(survival.fatal.len() as u64, survival.losses.len() as u64);
                add(text!("Потери, после которых запись остановилась", "Losses that stopped writes"), share);
            }
            if let Some(case) = survival.longest_outage()
                && let Some(outage_ms) = case.outage_ms
            {
                let title = text!(
                    "Самый долгий перерыв, после которого запись продолжилась: {}",
                    "Worst outage after which writes went on: {}",
                    case.title()
                );
                add(title, format::millis(outage_ms, self.lang));
            }
        }
        rows
    }

    /// How exact the figures of each workload of commands are.
    fn resolutions(&self) -> Vec<Row> {
        let prefix = format!("{}/{}/", self.scope.part, self.scope.check);
        let row = |fact: &Fact| {
            let StoppedWorkload::Commands(commands) = fact.stopped_workload()? else { return None };
            let usual = format::millis(commands.resolution_ms?, self.lang);
            let worst = format::millis(commands.worst_resolution_ms?, self.lang);
            let value = fill(self.label("resolution_value"), &[&usual, &worst]);
            Some(self.row(self.label("resolution").to_owned(), value, fact))
        };
        self.evidence.run().facts.iter().filter(|fact| fact.scope.starts_with(&prefix)).filter_map(row).collect()
    }

    fn gaps(&self, fact: &Fact) -> Vec<(String, String)> {
        let Some(history) = fact.stopped_workload() else { return Vec::new() };
        let gap = |kind: &str, path: &str, ms: u64, is_closed: bool| {
            let time = format::millis(ms, self.lang);
            let time = if is_closed { time } else { format!("{} {time}", self.label("more_than")) };
            if path == "http" && history.requests().is_some() {
                return (self.label("http_gap").to_owned(), time);
            }
            (format!("{} {}", self.label(kind), self.evidence.words().path(path)), time)
        };
        let outages: Vec<_> = self.evidence.run().outages.iter().filter(|outage| outage.fact == fact.id).collect();
        let recorded = outages.iter().map(|outage| {
            let seen = self.evidence.outage_seen(outage).value;
            let kind = if seen["is_outage"] == true { "outage" } else { "pause" };
            gap(kind, &outage.path, outage.gap_ms, seen["closed"] == true)
        });
        // A run records a short gap as an outage only after a fault.
        let paths: &[&str] = if history.requests().is_some() {
            &["http"]
        } else {
            &["direct", "proxy", "proxies", "clients", "pooler", "commands"]
        };
        let short = paths.iter().copied().filter_map(|path| {
            let measured = *history.paths().get(path)?;
            let ms = measured.gap_ms.filter(|_| outages.iter().all(|outage| outage.path != path))?;
            Some(gap("pause", path, ms, path != "http" || measured.gap_closed))
        });
        recorded.chain(short).collect()
    }

    fn lost(&self, fact: &Fact) -> Option<(String, String)> {
        let (lost, acked) = fact.stopped_workload()?.lost_of_acked()?;
        Some((self.label("lost").to_owned(), self.share(lost, acked)))
    }

    fn failed(&self, fact: &Fact) -> Option<(String, String)> {
        let StoppedWorkload::Requests(result) = fact.stopped_workload()? else { return None };
        Some((self.label("http_failed").to_owned(), self.share(result.failed, result.requests)))
    }

    fn share(&self, count: u64, of: u64) -> String {
        format!("{} {} {}", format::number(count, self.lang), self.label("of"), format::number(of, self.lang))
    }

    fn label(&self, name: &str) -> &str {
        self.evidence.words().label(name)
    }

    fn row(&self, title: String, value: String, fact: &Fact) -> Row {
        Row { part: Some(self.part), title, value, reference: reference(&fact.id) }
    }
}
