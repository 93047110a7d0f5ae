//! Turns each use of a check into the check that runs: parameters get their values from the lab's description, and what
//! these rule out with `when` is removed. So nothing after loading counts a step that cannot run.

use std::collections::HashMap;
use std::sync::Arc;

use indexmap::IndexMap;
use serde_json::{Map, Value, json};

use crate::declared::Declared;
use crate::expr::{self, ExprError, Purpose};
use crate::model::{CheckFile, CheckUse, Condition, Figure, LabFile, Step, StepAction, StepCondition, named_steps};
use crate::steps::QueryRules;
use crate::valid::Check;

/// A use of a check, or why one of its parameters has no value.
pub type Resolved = Result<Use, Unresolved>;

pub struct Use {
    pub check: Check,
    /// The cluster as the description has it at this point.
    pub declared: Arc<Declared>,
    /// False if earlier steps can have changed its settings in unknown ways.
    pub is_known: bool,
}

pub enum Unresolved {
    /// The check is unknown or invalid, which is reported elsewhere.
    NoCheck,
    /// These parameters have no default, or read a value that no earlier check captures.
    Missing(Vec<String>),
    Invalid(String, ExprError),
}

/// The uses of each part. `described` is the lab whose description counts.
pub fn all(
    lab: &LabFile,
    described: &LabFile,
    is_attached: bool,
    checks: &IndexMap<String, Arc<CheckFile>>,
) -> Vec<Vec<Resolved>> {
    let mut resolver = Resolver {
        described,
        is_attached,
        queries: lab.queries,
        vars: Arc::new(lab.vars.clone()),
        changes: Map::new(),
        declared: Arc::new(Declared::of(described).for_cluster(is_attached)),
        is_known: true,
        captured_by: HashMap::new(),
        variants: HashMap::new(),
    };
    let mut resolve = |used: &CheckUse| resolver.one(used, checks.get(&used.uses).ok_or(Unresolved::NoCheck)?);
    lab.parts.iter().map(|part| part.checks.iter().map(&mut resolve).collect()).collect()
}

struct Resolver<'l> {
    described: &'l LabFile,
    is_attached: bool,
    queries: Option<QueryRules>,
    vars: Arc<IndexMap<String, Value>>,
    /// What the steps so far set in the dynamic configuration.
    changes: Map<String, Value>,
    declared: Arc<Declared>,
    is_known: bool,
    /// The last check that captures each name.
    captured_by: HashMap<String, String>,
    /// By the check's name and its known parameters. A lab can use a check many times.
    variants: HashMap<(String, String), Arc<CheckFile>>,
}

impl Resolver<'_> {
    fn one(&mut self, used: &CheckUse, written: &Arc<CheckFile>) -> Resolved {
        let (mut params, mut missing) = (IndexMap::new(), Vec::new());
        let context = json!({"topology": *self.declared, "given": used.with, "vars": *self.vars});
        for (name, value) in used.written_params(written) {
            match value.map(|value| self.value(value, &context)).transpose() {
                Ok(Some(Some(value))) => drop(params.insert(name.clone(), value)),
                Ok(_) => missing.push(name.clone()),
                Err(error) => return Err(Unresolved::Invalid(name.clone(), error)),
            }
        }
        if !missing.is_empty() {
            return Err(Unresolved::Missing(missing));
        }
        let id = used.id.clone().unwrap_or_else(|| used.uses.clone());
        let (vars, points) = (Arc::clone(&self.vars), used.points);
        let mut check = Check { id, check: Arc::clone(written), params, vars, points, hidden: false };
        let known = json!({"params": check.known_params(), "vars": *self.vars});
        let variant = self.variants.entry((used.uses.clone(), known["params"].to_string()));
        check.check =
            Arc::clone(variant.or_insert_with(|| with_rules(for_values(written, &known), self.queries, &known)));
        let (declared, is_known) = (Arc::clone(&self.declared), self.is_known);
        self.follow(&check, &known);
        Ok(Use { check, declared, is_known })
    }

    /// The value of a parameter, with what is known now. `None` if it reads a value that no earlier check captures,
    /// unless it has `default(none)`.
    fn value(&self, written: &Value, context: &Value) -> Result<Option<Value>, ExprError> {
        Ok(match written {
            Value::String(template) => {
                let (names, mut template) = (expr::check_template(template).unwrap_or_default(), template.clone());
                if names.iter().any(|name| matches!(name.split('.').next(), Some("topology" | "given"))) {
                    return expr::eval(&template, context).map(Some);
                }
                // The longer of two names that begin alike comes first.
                for name in names.iter().rev().filter_map(|name| name.strip_prefix("earlier.")?.split('.').next()) {
                    let Some(id) = self.captured_by.get(name) else {
                        return Ok(template.contains("default(none)").then_some(Value::Null));
                    };
                    let check = if id.contains('-') { format!("checks['{id}']") } else { format!("checks.{id}") };
                    template = template.replace(&format!("earlier.{name}"), &format!("{check}.{name}"));
                }
                Some(Value::String(template))
            }
            Value::Array(items) => items.iter().map(|item| self.value(item, context)).collect::<Result<_, _>>()?,
            Value::Object(map) => {
                let entry = |(key, item): (&String, _)| Ok(self.value(item, context)?.map(|it| (key.clone(), it)));
                map.iter().map(entry).collect::<Result<_, ExprError>>()?
            }
            other => Some(other.clone()),
        })
    }

    /// Takes note of what a check captures and changes.
    fn follow(&mut self, check: &Check, known: &Value) {
        for step in check.check.steps.iter().chain(&check.check.finally) {
            self.captured_by.extend(step.capture.keys().map(|name| (name.clone(), check.id.clone())));
            match &step.action {
                StepAction::Operate(operate) if operate.set.is_some() => {
                    match expr::eval_all(&json!(operate.set), known) {
                        Ok(Value::Object(set)) => overlay(&mut self.changes, &set),
                        _ => self.is_known = false,
                    }
                    self.declared =
                        Arc::new(Declared::after(self.described, &self.changes).for_cluster(self.is_attached));
                }
                // Unlike a shell or `patronictl`, it cannot change the agents' settings.
                StepAction::Exec(exec) if exec.argv.first().is_some_and(|program| program == "pgbackrest") => {}
                StepAction::Edit(_) | StepAction::Exec(_) => self.is_known = false,
                StepAction::Http(_) if !step.action.is_repeatable() => self.is_known = false,
                _ => {}
            }
        }
    }
}

/// The check with the lab's `queries` as the defaults of its models.
fn with_rules(mut check: Arc<CheckFile>, queries: Option<QueryRules>, known: &Value) -> Arc<CheckFile> {
    let Some(rules) = queries else { return check };
    for step in &mut Arc::make_mut(&mut check).steps {
        if let StepAction::Sql(sql) = &mut step.action
            && let Some(model) = &mut sql.model
        {
            model.add_defaults(&rules, known);
        }
    }
    check
}

/// Unlike a merge, this keeps a `null`, which removes its key later.
fn overlay(changes: &mut Map<String, Value>, set: &Map<String, Value>) {
    for (key, value) in set {
        match (changes.get_mut(key), value) {
            (Some(Value::Object(below)), Value::Object(above)) => overlay(below, above),
            _ => drop(changes.insert(key.clone(), value.clone())),
        }
    }
}

/// The truth of a condition that reads only the known values.
pub fn truth(condition: &str, known: &Value) -> Option<bool> {
    let is_known = |name: &String| known.pointer(&format!("/{}", name.replace('.', "/"))).is_some();
    let names = expr::check_expression(condition).ok()?;
    let is_whole = |name: &String| name == "params";
    if !names.iter().all(|name| is_known(name) && !is_whole(name)) {
        return None;
    }
    expr::holds(condition, known, Purpose::When).ok().map(|truth| truth.holds)
}

/// The check without the steps, conditions and figures that these values rule out.
pub(crate) fn for_values(written: &Arc<CheckFile>, known: &Value) -> Arc<CheckFile> {
    let has_when = |step: &Step| step.when.is_some() || step.condition_whens().next().is_some();
    if !written.steps.iter().chain(&written.finally).any(has_when) && written.figures.is_empty() {
        return Arc::clone(written);
    }
    let applies = |when: &Option<String>| when.as_ref().and_then(|when| truth(when, known)) != Some(false);
    let steps = |all: &[Step], prefix: &str| {
        let is_any_removed = !all.iter().all(|step| applies(&step.when));
        let kept = named_steps(all, prefix).filter(|(step, _)| applies(&step.when)).map(|(step, id)| {
            // A name that follows from the position must not change.
            let id = if is_any_removed { Some(id) } else { step.id.clone() };
            with_conditions(Step { id, ..step.clone() }, known)
        });
        kept.collect()
    };
    let figures = written.figures.iter().filter(|figure| applies(&figure.when));
    Arc::new(CheckFile {
        steps: steps(&written.steps, ""),
        finally: steps(&written.finally, "finally-"),
        figures: figures.map(|figure| Figure { when: None, ..figure.clone() }).collect(),
        ..CheckFile::clone(written)
    })
}

/// Removes `when` from the conditions of a step. One that depends on the run becomes a part of its condition.
fn with_conditions(mut step: Step, known: &Value) -> Step {
    let is_kept = |when: Option<String>, holds: &mut String, is_never: bool| {
        let Some(when) = when else { return true };
        truth(&when, known).unwrap_or_else(|| {
            *holds = if is_never { format!("({when}) and ({holds})") } else { format!("not ({when}) or ({holds})") };
            true
        })
    };
    for (conditions, is_never) in [(&mut step.require, false), (&mut step.expect, false), (&mut step.never, true)] {
        conditions.retain_mut(|condition| match condition {
            StepCondition::Described(it) => is_kept(it.when.take(), &mut it.holds, is_never),
            StepCondition::Plain(_) => true,
        });
    }
    if let StepAction::Wait(wait) = &mut step.action {
        wait.until.retain(|_, condition| match condition {
            Condition::Explained(it) => is_kept(it.when.take(), &mut it.holds, false),
            Condition::Plain(_) => true,
        });
    }
    step
}

/// An included check as it ran with these parameters, in a version that lacked the others.
pub fn check_as_run(check: &Arc<CheckFile>, params: &IndexMap<String, Value>) -> Arc<CheckFile> {
    let mut all = json!({"fault": "stop", "synchronous": true, "sync_standbys": 1, "at_least": false, "proxy": true});
    (all["clients"], all["entry_points"]) = (json!([]), json!(false));
    all["max_outage"] = Value::Null;
    all["max_lost_writes"] = Value::Null;
    params.iter().for_each(|(name, value)| all[name] = value.clone());
    for_values(check, &json!({"params": all}))
}

#[cfg(test)]
mod tests;
