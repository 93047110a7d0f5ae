//! A check of the library: reusable steps with parameters.

use std::sync::Arc;

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Condition, Deadline, DescribedCondition, Figure, StepAction, StepCondition, Text, WorkloadStart};
use crate::expr::types::{Type, optional};

/// A file of `checks/`.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckFile {
    /// The format version: `labrun/v1`.
    pub check: String,
    /// The check's name: the file name without the extension.
    pub name: String,
    /// Another check whose `params`, `assumes`, `steps` and `finally` this one inherits. An own step replaces the
    /// inherited ones with its `id`, or else runs after them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub extends: Option<String>,
    /// The `id` of each inherited step that is left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// The check's title in the report.
    #[serde(serialize_with = "crate::bilingual")]
    pub title: Text,
    /// What every pass proves, whatever the parameters are. The report shows it next to the verdict.
    #[serde(serialize_with = "crate::bilingual")]
    pub proves: Text,
    /// The description of a part that has only this check and no `text`. It is a template that can use the parameters.
    #[serde(default, skip_serializing_if = "Text::is_empty", serialize_with = "crate::bilingual")]
    pub text: Text,
    /// The files that a part without `title` and `files` shows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<CheckFiles>,
    /// The key figures, unless the lab names others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub figures: Vec<Figure>,
    /// For partial points: if a graded project replicates, and has failed only checks of `readiness`, its `basic` checks
    /// still run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<CheckLevel>,
    /// Conditions about `topology` and `params` without which it cannot pass. `labrun validate` warns of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assumes: Vec<DescribedCondition>,
    /// The parameters that a lab can set.
    #[serde(default)]
    pub params: IndexMap<String, Param>,
    /// The steps, in order. The first step that does not pass determines the check's verdict.
    pub steps: Vec<Step>,
    /// Steps that always run at the end, to clean up.
    #[serde(default)]
    pub finally: Vec<Step>,
}

/// Files of the compose project.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CheckFiles {
    /// Those of the PostgreSQL nodes.
    Postgres,
    /// Those of HAProxy.
    Haproxy,
    /// The compose file.
    Compose,
}

/// How much a check needs of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CheckLevel {
    /// It also fails for some clusters that work, such as an asynchronous one.
    Readiness,
    /// It needs only a leader with a standby, and injects no faults.
    Basic,
}

/// A parameter of a check.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Param {
    /// What it is for.
    #[serde(serialize_with = "crate::bilingual")]
    pub about: Text,
    /// The default value, in which strings can be templates. Without a default, the parameter is required.
    #[serde(default)]
    pub default: Option<Value>,
    /// The possible values [default: any].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<String>,
    /// Whether its value is a request, which a step fills for each write. Its templates can then use `id` and `nodes`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub per_write: bool,
}

/// One step: exactly one action, with its preconditions and expectations.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(transform = crate::one_of::exactly_one)]
pub struct Step {
    /// The step's name within the check. Steps can share it if the parameters leave only one of them (`when`).
    #[serde(default)]
    pub id: Option<String>,
    /// What the step does, for the terminal and the report.
    #[serde(default, serialize_with = "crate::bilingual")]
    pub title: Text,
    /// An expression. If it is false, the step is skipped.
    #[serde(default)]
    pub when: Option<String>,
    /// The action.
    #[serde(flatten)]
    pub action: StepAction,
    /// Carry out an `http`, `exec` or `sql` action this many times. Conditions must hold for each result, and can count all
    /// of them with `answers` and `results`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub repeat: Option<u32>,
    /// Repeat the action until `expect` holds, for at most this time. Without `within`, `expect` must hold immediately.
    #[serde(default)]
    pub within: Option<Deadline>,
    /// Repeat the action for this time. `expect` must always hold, and `never` must never hold.
    #[serde(default)]
    pub during: Option<Deadline>,
    /// `expect` must hold without interruption for this time, and start to hold within `within`.
    #[serde(default)]
    pub stable_for: Option<Deadline>,
    /// Values to keep from the result: an expression for each name. Later steps use them by this name.
    #[serde(default)]
    pub capture: IndexMap<String, String>,
    /// Preconditions: expressions that must hold. Otherwise the verdict is `inconclusive`.
    #[serde(default)]
    pub require: Vec<StepCondition>,
    /// Expressions that must hold. Otherwise the verdict is `fail`.
    #[serde(default)]
    pub expect: Vec<StepCondition>,
    /// Expressions that must not hold at any time during `during`. Otherwise the verdict is `fail`.
    #[serde(default)]
    pub never: Vec<StepCondition>,
    /// The percentage of the check's points that this step earns if a later step does not pass.
    #[serde(default)]
    pub credit: Option<u32>,
    /// A hint for the reader if `expect` does not hold. It is a template that can use the same values.
    #[serde(default, serialize_with = "crate::bilingual")]
    pub hint: Option<Text>,
    /// A sentence that is added to the check's `proves` only if this step has run and passed. It is a template that can use
    /// the parameters and the captured values.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "crate::bilingual")]
    pub proves: Option<Text>,
}

/// The fields that `repeat` adds to a result, with their meanings.
pub const REPEATED: [(&str, &str); 2] =
    [("answers", "with `repeat`: how often each answer came"), ("results", "with `repeat`: the list of all results")];

impl Step {
    /// The type of its result. `started` are the workloads that the check starts.
    pub fn result(&self, started: &[&WorkloadStart]) -> Type {
        let one = self.action.result(started);
        let mut whole = one.clone();
        if let (Some(_), Type::Record(fields)) = (self.repeat, &mut whole) {
            let added = REPEATED.into_iter().zip([Type::map(Type::Number), Type::list(one)]);
            Arc::make_mut(fields).extend(added.map(|((name, about), is)| optional(name, is, about)));
        }
        whole
    }

    /// Whether it is a `recreate` that asks first if that is allowed. Its lab can then also run where it is not.
    pub fn is_optional_fault(&self) -> bool {
        let is_recreate = matches!(&self.action, StepAction::Fault(fault) if fault.kind == super::FaultKind::Recreate);
        is_recreate && self.when.as_ref().is_some_and(|when| when.contains("can_recreate"))
    }

    /// The `when` of each of its conditions that has one, with its path from the step.
    pub fn condition_whens(&self) -> impl Iterator<Item = (Vec<String>, &str)> {
        let mut whens = Vec::new();
        for (list, conditions) in [("require", &self.require), ("expect", &self.expect), ("never", &self.never)] {
            for (index, condition) in conditions.iter().enumerate() {
                if let StepCondition::Described(DescribedCondition { when: Some(when), .. }) = condition {
                    whens.push((vec![list.to_owned(), index.to_string()], when.as_str()));
                }
            }
        }
        if let StepAction::Wait(wait) = &self.action {
            for (key, condition) in &wait.until {
                if let Condition::Explained(explained) = condition {
                    let path = ["wait", "until", key].map(str::to_owned).to_vec();
                    whens.extend(explained.when.as_deref().map(|when| (path, when)));
                }
            }
        }
        whens.into_iter()
    }

    /// The expressions that decide its verdict.
    pub fn conditions(&self) -> impl Iterator<Item = &str> {
        let own = self.require.iter().chain(&self.expect).chain(&self.never).map(StepCondition::as_str);
        own.chain(self.action.conditions().into_iter().map(|(_, holds)| holds))
    }

    /// What it can find wrong, as expressions. A `require` only says whether the step can decide.
    pub fn assertions(&self) -> Vec<String> {
        let own = self.expect.iter().chain(&self.never).map(|condition| condition.as_str().to_owned());
        own.chain(self.action.expectations()).collect()
    }

    /// Whether it can fail because of what it observes. Otherwise a pass proves nothing.
    pub fn expects_something(&self) -> bool {
        !self.expect.is_empty() || !self.never.is_empty() || !self.action.expectations().is_empty()
    }
}

/// The steps with their names. A step without an `id` gets a name from its kind and its position.
pub fn named_steps<'a>(steps: &'a [Step], prefix: &'a str) -> impl Iterator<Item = (&'a Step, String)> {
    steps.iter().enumerate().map(move |(place, step)| {
        let by_place = || format!("{prefix}{}-{}", step.action.kind(), place + 1);
        (step, step.id.clone().unwrap_or_else(by_place))
    })
}
