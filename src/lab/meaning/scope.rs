//! The names that the texts of a lab and of a check can use.

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use indexmap::IndexMap;

use crate::declared;
use crate::diagnostic::CONSIDERED;
use crate::expr::infer::Scope;
use crate::types::nodes::nodes;
use crate::types::project::project;
use crate::types::{Field, Fields, Surroundings, Type};

/// The names that captured values cannot have, because every expression can use them.
pub const RESERVED: [&str; 6] = ["vars", "params", "checks", "run", "workload", "result"];

/// The captured values with their types.
pub type Captures = IndexMap<String, Type>;

/// The names for the texts of a step.
pub struct StepScope<'a> {
    /// The lab.
    pub around: &'a Surroundings,
    /// The check's parameters.
    pub params: &'a Type,
    /// The workloads.
    pub workload: &'a Type,
    /// The values captured so far.
    pub captures: &'a Captures,
    /// The step's result, if it already has one.
    pub result: Option<&'a Type>,
}

impl Scope for StepScope<'_> {
    fn get(&self, name: &str) -> Option<Type> {
        let result = || self.result?.fields()?.get(name).map(|field| field.is.clone());
        match name {
            "vars" => Some(self.around.vars.clone()),
            "checks" => Some(self.around.checks.clone()),
            "params" => Some(self.params.clone()),
            "workload" => Some(self.workload.clone()),
            "run" => Some(run()),
            "result" => self.result.cloned(),
            _ => result().or_else(|| self.captures.get(name).cloned()).or_else(|| (name == "nodes").then(nodes)),
        }
    }

    fn names(&self) -> Vec<String> {
        let fields = self.result.and_then(Type::fields).into_iter().flat_map(|fields| fields.keys());
        let captures = self.captures.keys().take(CONSIDERED / 2).cloned();
        let result = self.result.map(|_| "result".to_owned());
        let always = ["vars", "params", "checks", "workload", "run", "nodes"].map(str::to_owned);
        captures.chain(fields.map(ToString::to_string)).chain(always).chain(result).collect()
    }
}

/// The names for the words of a command.
pub struct OwnScope<'a> {
    /// Those that only this command has.
    pub own: Vec<(&'static str, Type)>,
    /// Those of its step.
    pub outer: Option<&'a StepScope<'a>>,
}

impl Scope for OwnScope<'_> {
    fn get(&self, name: &str) -> Option<Type> {
        self.own.iter().find(|(own, _)| *own == name).map(|(_, is)| is.clone()).or_else(|| self.outer?.get(name))
    }

    fn names(&self) -> Vec<String> {
        let own = self.own.iter().map(|(name, _)| (*name).to_owned());
        own.chain(self.outer.into_iter().flat_map(Scope::names)).collect()
    }
}

/// The names for the parameters of a check: in `with`, and in their default values.
pub struct ParamScope<'a> {
    /// The lab.
    pub around: &'a Surroundings,
}

impl Scope for ParamScope<'_> {
    fn get(&self, name: &str) -> Option<Type> {
        match name {
            "vars" => Some(self.around.vars.clone()),
            "checks" => Some(self.around.checks.clone()),
            "run" => Some(run()),
            "workload" | "earlier" => Some(Type::Any),
            "topology" => Some(declared::type_of()),
            "given" => Some(Type::map(Type::Any)),
            _ => None,
        }
    }

    fn names(&self) -> Vec<String> {
        ["checks", "earlier", "given", "run", "topology", "vars", "workload"].map(str::to_owned).to_vec()
    }
}

/// The names for the `title` and `proves` of a check.
pub struct TitleScope<'a> {
    /// The lab.
    pub around: &'a Surroundings,
    /// The check's parameters.
    pub params: Type,
}

impl Scope for TitleScope<'_> {
    fn get(&self, name: &str) -> Option<Type> {
        match name {
            "vars" => Some(self.around.vars.clone()),
            "params" => Some(self.params.clone()),
            _ => None,
        }
    }

    fn names(&self) -> Vec<String> {
        ["params", "vars"].map(str::to_owned).to_vec()
    }
}

/// The names for `assumes` of a check.
pub struct AssumptionScope<'a> {
    /// The lab.
    pub around: &'a Surroundings,
    /// The check's parameters.
    pub params: Type,
}

impl Scope for AssumptionScope<'_> {
    fn get(&self, name: &str) -> Option<Type> {
        match name {
            "vars" => Some(self.around.vars.clone()),
            "params" => Some(self.params.clone()),
            "topology" => Some(declared::type_of()),
            _ => None,
        }
    }

    fn names(&self) -> Vec<String> {
        ["params", "topology", "vars"].map(str::to_owned).to_vec()
    }
}

/// The names for a question and its accepted answers.
pub struct AnswerScope<'a> {
    /// The lab.
    pub around: &'a Surroundings,
}

impl Scope for AnswerScope<'_> {
    fn get(&self, name: &str) -> Option<Type> {
        match name {
            "project" => Some(project()),
            "vars" => Some(self.around.vars.clone()),
            "checks" => Some(self.around.checks.clone()),
            "topology" => Some(declared::type_of()),
            _ => None,
        }
    }

    fn names(&self) -> Vec<String> {
        ["checks", "project", "topology", "vars"].map(str::to_owned).to_vec()
    }
}

fn run() -> Type {
    static RUN: LazyLock<Type> = LazyLock::new(|| Type::names(&["id".to_owned(), "random".to_owned()]));
    RUN.clone()
}

/// The values that checks captured, by check. It grows with each check of a lab.
#[derive(Debug, Default)]
pub struct Captured(Arc<Fields>);

impl Captured {
    /// Adds the values of a check. Nothing is known about those of an invalid check.
    pub fn add(&mut self, id: &str, captures: Option<&Type>) {
        let is = captures.cloned().unwrap_or(Type::Any);
        Arc::make_mut(&mut self.0).insert(Cow::Owned(id.to_owned()), Field::of(is));
    }

    /// Whether there is a check with this name.
    pub fn contains(&self, id: &str) -> bool {
        self.0.contains_key(id)
    }

    /// The type of `checks`. It must not exist any more when the next check is added, because that would copy all values.
    pub fn is(&self) -> Type {
        Type::Record(Arc::clone(&self.0))
    }
}

/// The names for a parameter that a step fills for each write.
pub struct PerWriteScope<'a>(pub ParamScope<'a>);

impl Scope for PerWriteScope<'_> {
    fn get(&self, name: &str) -> Option<Type> {
        match name {
            "id" => Some(Type::Number),
            "nodes" => Some(nodes()),
            _ => self.0.get(name),
        }
    }

    fn names(&self) -> Vec<String> {
        ["id", "nodes"].map(str::to_owned).into_iter().chain(self.0.names()).collect()
    }
}
