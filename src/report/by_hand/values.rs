//! The values that the steps of a check capture. Some are the same when the lab is repeated, such as the name of a node.
//! Others, such as a position in the WAL, are kept in variables of the shell.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::script::placeholder;
use labrun_lab::{RESERVED, expr};
use labrun_record::{CheckResult, Run};

/// Where a captured value comes from when the lab is repeated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// It is that of the run.
    Fixed,
    /// A variable of the shell with the same name.
    Variable,
    /// It can differ from that of the run, and the shell cannot determine it.
    Unknown,
}

/// The values of a check so far.
#[derive(Debug, Clone, Default)]
pub struct Values {
    /// Those of the run, with the paths and addresses of the containers.
    recorded: Map<String, Value>,
    origins: BTreeMap<String, Origin>,
}

/// A template with its values.
pub struct Filled {
    pub value: Value,
    /// The values of the run in it that the reader has to replace.
    pub to_replace: BTreeSet<String>,
}

impl Values {
    /// The values at the start of a check. `nodes` is the layout of the containers.
    pub fn new(run: &Run, check: &CheckResult, nodes: Value) -> Values {
        let checks = run.parts.iter().flat_map(|part| &part.checks);
        let checks: Map<String, Value> = checks.map(|check| (check.id.clone(), json!(check.captures))).collect();
        let all = [
            ("nodes", nodes),
            ("vars", json!(run.lab.vars)),
            ("params", json!(check.params)),
            ("checks", Value::Object(checks)),
            ("run", labrun_record::run::run_values(&run.id, &run.started)),
        ];
        let origins = all.iter().map(|(name, _)| ((*name).to_owned(), Origin::Fixed)).collect();
        Values { recorded: all.into_iter().map(|(name, value)| (name.to_owned(), value)).collect(), origins }
    }

    pub fn origin(&self, name: &str) -> Origin {
        self.origins.get(name).copied().unwrap_or(Origin::Unknown)
    }

    /// Records a captured value.
    pub fn set(&mut self, name: &str, origin: Origin, value: Option<Value>) {
        self.origins.insert(name.to_owned(), if value.is_some() { origin } else { Origin::Unknown });
        match value {
            Some(value) => self.recorded.insert(name.to_owned(), value),
            None => self.recorded.remove(name),
        };
    }

    /// The value that an expression had in the run, in a step with this result.
    pub fn recorded(&self, expression: &str, result: &Value) -> Option<Value> {
        let mut all = self.recorded.clone();
        let fields = result.as_object().into_iter().flatten().filter(|(name, _)| !RESERVED.contains(&name.as_str()));
        all.extend(fields.map(|(name, value)| (name.clone(), value.clone())));
        all.insert("result".to_owned(), result.clone());
        expr::value(expression, &all).ok()
    }

    /// Whether an expression has the value of the run, if only these fields of the step's result are the same.
    pub fn is_fixed(&self, expression: &str, result: &Value, same: &[&str]) -> bool {
        let is_fixed = |name: &str| match result.get(name) {
            Some(_) => same.contains(&name),
            None => self.origin(name) == Origin::Fixed,
        };
        expr::check_expression(expression).is_ok_and(|names| names.iter().all(|name| is_fixed(root(name))))
    }

    /// Fills the templates in a value. None if they need a value that the run does not have.
    pub fn fill(&self, template: &Value) -> Option<Filled> {
        let mut used = BTreeSet::new();
        names_in(template, &mut used);
        let with_origin = |wanted: &[Origin]| -> BTreeSet<String> {
            used.iter().filter(|name| wanted.contains(&self.origin(name))).cloned().collect()
        };
        let mut all = self.recorded.clone();
        all.extend(with_origin(&[Origin::Variable]).into_iter().map(|name| (name.clone(), json!(placeholder(&name)))));
        // A template that computes with a variable can only show the result of the run.
        let (value, to_replace) = match expr::eval_all(template, &all) {
            Ok(value) => (value, with_origin(&[Origin::Unknown])),
            Err(_) => {
                (expr::eval_all(template, &self.recorded).ok()?, with_origin(&[Origin::Unknown, Origin::Variable]))
            }
        };
        Some(Filled { value, to_replace })
    }
}

/// `a` for `a.b.c`.
fn root(name: &str) -> &str {
    name.split('.').next().unwrap_or(name)
}

fn names_in(template: &Value, names: &mut BTreeSet<String>) {
    match template {
        Value::String(text) => {
            names.extend(expr::check_template(text).unwrap_or_default().iter().map(|name| root(name).to_owned()));
        }
        Value::Array(items) => items.iter().for_each(|item| names_in(item, names)),
        Value::Object(keys) => keys.values().for_each(|item| names_in(item, names)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
