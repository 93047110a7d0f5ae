//! The step `targets`, and the limits that a design promises.

use super::prelude::*;
use crate::duration::Span;
use crate::{Text, expr, text};

/// Compare a stopped workload with the targets of the design. If its outage is too long, the step names the longest phases,
/// and the settings that shorten them.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TargetsStep {
    /// The name of the workload.
    pub workload: String,
    /// The path whose outage counts.
    pub path: String,
    /// The longest allowed time without writes, such as `30s` [default: no limit].
    #[serde(default)]
    pub max_outage: Value,
    /// The most acknowledged writes that may be lost [default: no limit].
    #[serde(default)]
    pub max_lost_writes: Value,
}

/// The limits for one fault.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Targets {
    /// `max_outage` in ms.
    pub max_outage_ms: Option<u64>,
    /// `max_lost_writes`.
    pub max_lost_writes: Option<u64>,
}

/// Why the options of a step cannot be used.
#[derive(Debug)]
pub enum OptionError {
    /// A template has no value. Before a run, that is normal.
    NoValue(expr::ExprError),
    Invalid {
        option: &'static str,
        message: Text,
    },
}

impl From<expr::ExprError> for OptionError {
    fn from(error: expr::ExprError) -> OptionError {
        OptionError::NoValue(error)
    }
}

impl OptionError {
    pub(super) fn expected(option: &'static str, expected: &Text, found: &Value) -> OptionError {
        let message =
            text!("в `{option}` ожидается {expected}, а не {found}", "`{option}` must be {expected}, not {found}");
        OptionError::Invalid { option, message }
    }
}

impl Targets {
    /// Evaluates and reads the two options.
    pub(super) fn read(max_outage: &Value, max_lost_writes: &Value, context: &Value) -> Result<Targets, OptionError> {
        let outage = expr::eval_all(max_outage, context)?;
        let max_outage = Option::<Span>::deserialize(&outage).map_err(|_| {
            OptionError::expected("max_outage", &text!("длительность вида `30s`", "a duration such as `30s`"), &outage)
        })?;

        let lost = expr::eval_all(max_lost_writes, context)?;
        let max_lost_writes = Option::<u64>::deserialize(&lost).map_err(|_| {
            OptionError::expected("max_lost_writes", &text!("целое число от 0", "a whole number from 0"), &lost)
        })?;

        let max_outage_ms = max_outage.map(|span| u64::try_from(span.0.as_millis()).unwrap_or(u64::MAX));
        Ok(Targets { max_outage_ms, max_lost_writes })
    }

    /// The limit, if this outage exceeds it.
    pub fn missed_outage(&self, outage_ms: Option<u64>) -> Option<u64> {
        self.max_outage_ms.filter(|limit| outage_ms > Some(*limit))
    }

    /// The limit, if this number of lost writes exceeds it.
    pub fn missed_writes(&self, lost_count: Option<u64>) -> Option<u64> {
        self.max_lost_writes.filter(|limit| lost_count > Some(*limit))
    }
}

impl TargetsStep {
    pub fn targets(&self, context: &Value) -> Result<Targets, OptionError> {
        Targets::read(&self.max_outage, &self.max_lost_writes, context)
    }
}

impl Action for TargetsStep {
    fn properties(&self) -> Properties {
        Properties { templates: &["path", "max_outage", "max_lost_writes"], ..default() }
    }

    fn expectations(&self) -> Vec<String> {
        vec!["missed == []".to_owned()]
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let summary = text!(
            "сравнивает перерыв и потери нагрузки `{}` с допустимыми",
            "compares the outage and the lost writes of workload `{}` with the targets",
            self.workload
        );
        Preview::new(summary, json!({"targets": {"workload": self.workload}}), None)
    }
}
