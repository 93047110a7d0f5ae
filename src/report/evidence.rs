//! Binds sentences to facts: a template can state something about a run only if it names the evidence.
//!
//! Evidence is named by the step that recorded it (`write`, or from elsewhere `failover/write` or
//! `failover/failover/write`), or by one of `outage:PATH`, `roles`, `run`, `settings`, `file:PATH`. If the named
//! evidence does not exist, the sentence is left out. A step that did not pass is evidence only for a sentence that
//! explicitly accepts it.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use serde::Serialize;
use serde_json::{Value, json};

use super::by_hand::{self, ByCheck};
use super::project_commands::OwnProject;
use super::settings;
use super::words::Words;
use labrun_compose::project::Project;
use labrun_lab::Bilingual;
use labrun_lab::model::Lang;
use labrun_lab::types::{Type, described, evidence};
use labrun_record::outage;
use labrun_record::run::Outage;
use labrun_record::run::QUESTIONS;
use labrun_record::{Fact, Run, StepResult, Verdict};

/// The check whose template names evidence: its part and its id.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Scope {
    /// The part.
    pub part: String,
    /// The check.
    pub check: String,
}

/// A link target in the appendix.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Reference {
    /// The text of the link: `F12`.
    pub text: String,
    /// The anchor: `f12`.
    pub anchor: String,
}

/// Evidence that was found.
#[derive(Debug, Clone, PartialEq)]
pub struct Found {
    /// The values for templates.
    pub value: Value,
    /// The entries in the appendix.
    pub references: Vec<Reference>,
}

/// A run's evidence, by name.
#[derive(Debug)]
pub struct Evidence {
    run: Run,
    project: Project,
    words: Words,
    facts: BTreeMap<String, usize>,
    by_hand: OnceLock<ByCheck>,
}

impl Evidence {
    /// Indexes the evidence of a run.
    pub fn of(run: &Run, words: &Words) -> Self {
        let facts = run.facts.iter().enumerate().map(|(at, fact)| (fact.id.clone(), at)).collect();
        let (run, by_hand) = (run.clone(), OnceLock::new());
        Evidence { project: Project::read(&run.project), run, words: words.clone(), facts, by_hand }
    }

    /// The commands that repeat the run by hand. `lang` is the language of its words.
    pub fn by_hand(&self, lang: Lang) -> &ByCheck {
        self.by_hand.get_or_init(|| by_hand::of(self, lang))
    }

    /// The run.
    pub fn run(&self) -> &Run {
        &self.run
    }

    /// The content of its project files.
    pub fn project(&self) -> &Project {
        &self.project
    }

    /// The labels in the report's language.
    pub fn words(&self) -> &Words {
        &self.words
    }

    /// The fact with this id.
    pub fn fact(&self, id: &str) -> Option<&Fact> {
        self.facts.get(id).map(|at| &self.run.facts[*at])
    }

    /// The compose project, if it is not labrun's.
    pub(crate) fn own_project(&self) -> Option<OwnProject<'_>> {
        OwnProject::of(&self.run, &self.project)
    }

    /// The evidence with this name, relative to a check; `any` also accepts a step that did not pass.
    pub fn find(&self, scope: &Scope, name: &str, any: bool) -> Option<Found> {
        let (found, is): (Found, fn() -> Type) = match name.split_once(':') {
            Some(("outage", path)) => (self.outage(scope, path)?, evidence::outage),
            Some(("file", path)) => (self.file(path)?, evidence::file),
            _ => match name {
                "roles" => (self.roles()?, evidence::roles),
                "run" => (self.record(), evidence::run),
                "settings" => (self.settings(), evidence::settings),
                _ => (self.step(scope, name, any)?, || evidence::step(Type::Any)),
            },
        };
        Some(Found { value: described(found.value, is), ..found })
    }

    /// A step and its facts, the latest first: a step that waits records several.
    pub fn step_facts(&self, scope: &Scope, name: &str) -> Option<(&StepResult, Vec<&Fact>)> {
        if scope.part == QUESTIONS {
            let tried = self.run.tried.iter().find(|tried| tried.question == scope.check)?;
            return Some(self.with_facts(tried.steps.iter().find(|step| step.id == name)?));
        }
        let mut names = name.rsplit('/');
        let step = names.next()?;
        let check = names.next();
        let part = names.next();
        let step = self.run.parts.iter().find_map(|result| {
            if result.id != part.unwrap_or(if check.is_some() { &result.id } else { &scope.part }) {
                return None;
            }
            let check = result.checks.iter().find(|result| result.id == check.unwrap_or(&scope.check))?;
            check.steps.iter().find(|result| result.id == step)
        })?;
        Some(self.with_facts(step))
    }

    fn with_facts<'s>(&'s self, step: &'s StepResult) -> (&'s StepResult, Vec<&'s Fact>) {
        (step, step.facts.iter().rev().filter_map(|id| self.fact(id)).collect())
    }

    fn step(&self, scope: &Scope, name: &str, any: bool) -> Option<Found> {
        let (step, facts) = self.step_facts(scope, name)?;
        if !any && step.verdict != Verdict::Pass {
            return None;
        }
        let last = facts.first()?;
        let mut value = self.values(last);
        value["all"] = facts.iter().rev().map(|fact| self.values(fact)).collect();
        value["verdict"] = json!(step.verdict.word());
        Some(Found { value, references: vec![reference(&last.id)] })
    }

    /// The values of a fact for templates.
    pub fn values(&self, fact: &Fact) -> Value {
        json!({
            "id": fact.id,
            "node": fact.node,
            "role": fact.role,
            "role_word": fact.role.as_deref().map(|role| self.words.role(role)),
            "at_ms": fact.at_ms,
            "took_ms": fact.took_ms,
            "source": fact.source,
            "output": fact.output,
            "value": fact.value,
        })
    }

    /// The outages whose facts a check recorded. If some followed a fault, pauses without one are left out: on a busy machine,
    /// another workload of the check can have them.
    pub fn outages(&self, scope: &Scope) -> impl Iterator<Item = &Outage> {
        let prefix = format!("{}/{}/", scope.part, scope.check);
        let is_own = |outage: &&Outage| self.fact(&outage.fact).is_some_and(|fact| fact.scope.starts_with(&prefix));
        let all: Vec<&Outage> = self.run.outages.iter().filter(is_own).collect();
        let has_fault = all.iter().any(|outage| outage.fault_at_ms.is_some());
        all.into_iter().filter(move |outage| outage.fault_at_ms.is_some() == has_fault)
    }

    fn outage(&self, scope: &Scope, path: &str) -> Option<Found> {
        let outage = self.outages(scope).find(|outage| outage.path == path)?;
        Some(self.outage_seen(outage))
    }

    /// The values of an outage for templates.
    pub fn outage_seen(&self, outage: &Outage) -> Found {
        let phases = outage::phases(outage);
        let phase = |phase: &outage::Phase| {
            let budget = outage::limits::of_phase(&phase.name, &outage.fault, &outage.path, &self.run.timing);
            json!({
                "by": outage.seen_by.get(&phase.name),
                "budget_ms": budget.map(|budget| budget.0),
                "budget": budget.map(|budget| budget.1),
                "name": phase.name,
                "word": self.words.phase(&phase.name),
                "from": phase.from,
                "to": phase.to,
                "ms": phase.took(),
            })
        };
        let marks: serde_json::Map<String, Value> =
            outage.marks.iter().map(|(name, at)| (name.clone(), json!(at))).collect();
        let dominant = outage::dominant(&phases);
        // A stored run can have advice for another phase, if the version that wrote it divided the gap differently.
        let is_outdated = dominant.zip(outage.dominant.as_ref()).is_some_and(|(now, stored)| now.name != *stored);
        let has_settings =
            dominant.is_none_or(|phase| outage::limits::knows_settings_of(&phase.name, &self.run.timing));
        let value = json!({
            "workload": outage.workload,
            "path": outage.path,
            "path_word": self.words.path(&outage.path),
            "gap_ms": outage.gap_ms,
            "gap": outage.gap,
            // If the run was interrupted, the gap is only a lower bound.
            "closed": outage.closed && !outage.cut_short,
            "cut_short": outage.cut_short,
            "is_outage": !outage.closed || (outage.fault_at_ms.is_some() && !outage.unhurt),
            "fault_at_ms": outage.fault_at_ms,
            "marks": marks,
            "phases": phases.iter().map(phase).collect::<Vec<_>>(),
            "dominant": dominant.map(phase),
            "advice": Bilingual(&outage.advice.as_ref().filter(|_| !is_outdated && has_settings)),
            "causes": Bilingual(&outage.causes),
            "no_election": outage.no_election,
            "acked": outage.counts.0,
            "rejected": outage.counts.1,
            "indeterminate": outage.counts.2,
        });
        Found { value, references: vec![reference(&outage.fact)] }
    }

    fn roles(&self) -> Option<Found> {
        let changes = self.run.timeline.iter().map(|change| {
            json!({
                "at_ms": change.at_ms,
                "node": change.node,
                "role": change.role,
                "role_word": self.words.role(&change.role),
                "timeline": change.timeline,
            })
        });
        let value = json!({ "changes": changes.collect::<Vec<_>>() });
        let references = vec![Reference { text: "R".to_owned(), anchor: "roles".to_owned() }];
        (!self.run.timeline.is_empty()).then_some(Found { value, references })
    }

    fn record(&self) -> Found {
        let value = json!({
            "id": self.run.id,
            "started": self.run.started,
            "took_ms": self.run.took_ms,
            "ready_after_ms": self.run.ready_after_ms,
            "backend": self.run.backend,
            "versions": self.run.versions,
        });
        Found { value, references: vec![Reference { text: "run.json".to_owned(), anchor: "record".to_owned() }] }
    }

    fn settings(&self) -> Found {
        let text = self.words.page.get("settings").cloned().unwrap_or_default();
        Found {
            value: settings::values(&self.run.timing),
            references: vec![Reference { text, anchor: "settings".to_owned() }],
        }
    }

    fn file(&self, path: &str) -> Option<Found> {
        let file = self.run.project.iter().find(|file| file.path == path)?;
        let read = self.project.files.iter().find(|read| read.path == path);
        let value = json!({ "path": path, "reach": read, "lines": file.content.lines().count() });
        let references = vec![Reference { text: path.to_owned(), anchor: file_anchor(path) }];
        Some(Found { value, references })
    }
}

/// The appendix entry of a fact.
pub fn reference(id: &str) -> Reference {
    Reference { text: id.to_owned(), anchor: super::markdown::slug(id) }
}

/// The anchor of a project file.
pub fn file_anchor(path: &str) -> String {
    format!("file-{}", super::markdown::slug(path))
}
