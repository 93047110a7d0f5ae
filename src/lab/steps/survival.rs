//! The step `survival`: the loss of each host and each zone.

use std::collections::BTreeSet;
use std::time::Duration;

use super::prelude::*;
use super::{FaultKind, OptionError, Targets};
use crate::duration::Span;
use crate::places::Group;
use crate::{expr, text};

/// Take each host and each zone away under each node that may lead, while clients write, and bring it back. The step fails if
/// writes or reads stop, an open session hangs, or acknowledged writes are lost, unless an option accepts that. It also fails if
/// two nodes accept writes.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SurvivalStep {
    /// The hosts and zones whose loss may stop writes.
    #[serde(default)]
    pub tolerate: Value,
    /// The hosts and zones whose loss may stop reads, but not writes.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub tolerate_reads: Value,
    /// The hosts and zones to test [default: all].
    #[serde(default)]
    pub only: Value,
    /// How they are lost: `kill`, `isolate`, or both [default: both].
    #[serde(default)]
    pub faults: Value,
    /// The longest allowed time without writes, such as `30s` [default: no limit].
    #[serde(default)]
    pub max_outage: Value,
    /// The most acknowledged writes that one case may lose [default: 0]. With it, the leader is also isolated.
    #[serde(default)]
    pub max_lost_writes: Value,
    /// The time after which your clients give up and connect again, such as `5s` [default: they wait for an answer or an error].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub client_timeout: Value,
    /// Whether each case lasts for at least `ttl`, even if nothing is seen that could still take effect [default: false].
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub full_wait: Value,
}

/// How a host or a zone is lost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LossFault {
    /// All its processes end at once.
    #[default]
    Kill,
    /// It keeps running, but is cut off from all other nodes and their clients.
    Isolate,
}

impl LossFault {
    pub fn kind(self) -> FaultKind {
        match self {
            LossFault::Kill => FaultKind::Kill,
            LossFault::Isolate => FaultKind::Isolate,
        }
    }

    pub fn undone_by(self) -> FaultKind {
        match self {
            LossFault::Kill => FaultKind::Start,
            LossFault::Isolate => FaultKind::Heal,
        }
    }
}

/// The options of the step, with the values of their templates.
#[derive(Debug, Default)]
pub struct SurvivalOptions {
    pub tolerated: Vec<String>,
    pub tolerated_for_reads: Vec<String>,
    only: Vec<String>,
    /// `None` if the lab does not choose.
    pub chosen_faults: Option<Vec<LossFault>>,
    pub targets: Targets,
    pub client_timeout: Option<Duration>,
    pub full_wait: bool,
}

impl SurvivalOptions {
    /// The faults that each host and zone gets.
    pub fn faults(&self) -> Vec<LossFault> {
        self.chosen_faults.clone().unwrap_or_else(|| vec![LossFault::Kill, LossFault::Isolate])
    }

    /// Whether labrun isolates although the lab does not name that fault: by default, and for `max_lost_writes`. A leader that
    /// is killed has usually sent all its WAL, so a kill cannot refute a target for lost writes.
    pub fn adds_isolation(&self) -> bool {
        match &self.chosen_faults {
            Some(chosen) => self.targets.max_lost_writes.is_some() && !chosen.contains(&LossFault::Isolate),
            None => true,
        }
    }

    /// Whether any case is an isolation.
    pub fn isolates(&self) -> bool {
        self.adds_isolation() || self.faults().contains(&LossFault::Isolate)
    }

    /// Whether this host or zone is to be tested.
    pub fn selects(&self, group: &Group) -> bool {
        self.only.is_empty() || self.only.contains(&group.name)
    }

    /// A name in `only` that is none of these groups would test less than the lab means to.
    pub fn check_names(&self, groups: &[Group]) -> Result<(), OptionError> {
        let known = Vec::from_iter(groups.iter().map(|group| group.name.as_str()));
        let Some(unknown) = self.only.iter().find(|name| !known.contains(&name.as_str())) else { return Ok(()) };
        let expected = text!("список хостов и зон ({})", "a list of hosts and zones ({})", known.join(", "));
        Err(OptionError::expected("only", &expected, &json!(unknown)))
    }
}

impl SurvivalStep {
    pub fn options(&self, context: &Value) -> Result<SurvivalOptions, OptionError> {
        Ok(SurvivalOptions {
            tolerated: names(&expr::eval_all(&self.tolerate, context)?),
            tolerated_for_reads: names(&expr::eval_all(&self.tolerate_reads, context)?),
            only: names(&expr::eval_all(&self.only, context)?),
            chosen_faults: self.chosen_faults(context)?,
            targets: Targets::read(&self.max_outage, &self.max_lost_writes, context)?,
            client_timeout: self.client_timeout(context)?,
            full_wait: self.full_wait(context)?,
        })
    }

    fn client_timeout(&self, context: &Value) -> Result<Option<Duration>, OptionError> {
        let given = expr::eval_all(&self.client_timeout, context)?;
        match Option::<Span>::deserialize(&given) {
            Ok(None) => Ok(None),
            Ok(Some(Span(time))) if !time.is_zero() => Ok(Some(time)),
            _ => {
                let expected = text!("длительность больше нуля, например `5s`", "a duration above zero, such as `5s`");
                Err(OptionError::expected("client_timeout", &expected, &given))
            }
        }
    }

    fn full_wait(&self, context: &Value) -> Result<bool, OptionError> {
        match expr::eval_all(&self.full_wait, context)? {
            Value::Null => Ok(false),
            Value::Bool(is_full) => Ok(is_full),
            other => Err(OptionError::expected("full_wait", &text!("`true` или `false`", "`true` or `false`"), &other)),
        }
    }

    /// The faults that the lab names, in the order in which they are tried.
    pub fn chosen_faults(&self, context: &Value) -> Result<Option<Vec<LossFault>>, OptionError> {
        let given = expr::eval_all(&self.faults, context)?;
        if given.is_null() {
            return Ok(None);
        }

        match BTreeSet::<LossFault>::deserialize(json!(names(&given))) {
            Ok(faults) if !faults.is_empty() => Ok(Some(faults.into_iter().collect())),
            _ => {
                let expected = text!("список из `kill` и `isolate`", "a list of `kill` and `isolate`");
                Err(OptionError::expected("faults", &expected, &given))
            }
        }
    }
}

/// The items of a list, or a single value.
pub(super) fn names(given: &Value) -> Vec<String> {
    match given {
        Value::Null => Vec::new(),
        Value::Array(items) => items.iter().flat_map(names).collect(),
        Value::String(name) => vec![name.clone()],
        other => vec![other.to_string()],
    }
}

impl Action for SurvivalStep {
    fn properties(&self) -> Properties {
        let templates = &[
            "tolerate",
            "tolerate_reads",
            "only",
            "faults",
            "max_outage",
            "max_lost_writes",
            "client_timeout",
            "full_wait",
        ];
        Properties {
            templates,
            needs: Needs::cluster(1),
            runs_once: true,
            is_long: true,
            changes_roles: true,
            ..default()
        }
    }

    fn damage(&self, _: &Known<'_>) -> Vec<Damage> {
        vec![Damage::Failover, Damage::Interruption, Damage::OwnTables]
    }

    fn expectations(&self) -> Vec<String> {
        vec!["fatal | reject('in', tolerated) | list == []".to_owned()]
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let summary = text!(
            "под нагрузкой по очереди отключает каждый хост и каждую зону при каждом возможном лидере и возвращает их",
            "takes each host and each zone away under load, with each possible leader, and brings it back"
        );
        Preview::new(summary, json!({"survival": {}}), None)
    }
}
