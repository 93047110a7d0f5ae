//! The actions of steps, one file each. This module tries an action once; the runner repeats it if the step may wait.

mod absent;
mod application;
mod clients;
mod cluster;
mod container;
mod dcs;
mod edit;
mod entry_points;
pub(crate) mod evidence;
pub(crate) mod exec;
mod haproxy;
mod harness;
pub(crate) mod http;
pub mod limit;
mod logs;
mod operate;
pub(crate) mod refused_writes;
mod roles;
pub mod running;
pub mod service_ends;
pub mod sessions;
mod setting;
pub(crate) mod sql;
mod standby_writes;
mod survival;
pub mod target;
mod targets;
pub mod truncated;
mod wait;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::conditions::UnmetCondition;
use super::faults::Faults;
use super::recorder::Recorder;
use super::scope::Scope;
use super::watch::Samples;
use super::workload::Workloads;
use super::world::World;
use super::{Observation, chaos, outages};
pub use container::NOT_BUILT;
use labrun_lab::design::Design;
use labrun_lab::expr::ExprError;
use labrun_lab::model::{OptionError, Step, StepAction, Text, Topology, WorkloadStep};
use labrun_lab::results::SqlResult;
use labrun_lab::{Library, expr};
use limit::Limit;
use sessions::KeptSessions;

/// The result of an attempt of an action.
#[derive(Debug, Clone, PartialEq)]
pub struct ActionResult {
    /// The observation.
    pub observation: Observation,
    /// The expected result of the action itself that was not met (`expect_status`, `until`, or any answer).
    pub unmet: Option<Unmet>,
    /// What the observation does not show.
    pub caveat: Option<Caveat>,
    /// The text by which a step with `repeat` counts this result.
    pub answer: Option<String>,
    /// Whether the node has answered.
    pub reply: Reply,
}

/// Whether a node has answered an action.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Reply {
    /// It has, perhaps with an error.
    #[default]
    Answer,
    /// It has answered the statements in a student's file.
    OwnText,
    /// It has rejected statements in a student's file whose results the step may need.
    OwnTextRejected,
    /// The connection failed or was lost, or the time ran out.
    Silence,
}

/// What an observation does not show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Caveat {
    /// The action was started but got no result. It may be repeated, which the step's fact then says.
    Unanswered,
    /// The same for a write, which may have taken effect and is never repeated.
    UnansweredWrite,
    /// The log, or a part of it, is not available.
    MissingLog,
    /// The node is stopped, and has logged nothing in the time that was searched.
    StoppedLog,
    /// The command for the role of a running service has failed.
    UnknownRole,
    /// The fault was not injected, because it would have changed nothing.
    NoEffect,
}

/// An expected result that was not met.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unmet {
    /// A short description, shown while the step is waiting.
    pub words: Text,
    /// More information about the cause.
    pub detail: Option<Text>,
    /// The condition of a `wait`, which has its own message for the end of the step.
    pub condition: Option<UnmetCondition>,
    /// Whether the result is unknown because a condition has no value. This proves nothing about the system under test.
    pub is_undefined: bool,
}

impl From<Text> for Unmet {
    fn from(words: Text) -> Unmet {
        Unmet { words, detail: None, condition: None, is_undefined: false }
    }
}

impl Unmet {
    /// The description at the end of the step.
    pub fn text(&self) -> Text {
        let words = self.condition.as_ref().map_or(&self.words, |condition| &condition.reason);
        match &self.detail {
            Some(detail) => Text::each(|lang| format!("{} ({})", words.get(lang), detail.get(lang))),
            None => words.clone(),
        }
    }
}

/// Why an action could not be tried.
#[derive(Debug, Clone, PartialEq)]
pub enum Trouble {
    /// The target does not exist (yet): the system under test is not in the expected state.
    NotThere(Text),
    /// An expression of the step has no value.
    NoValue(Text),
    /// An infrastructure error.
    Infra(Text),
    /// The submission lacks the file or the service, so waiting is useless.
    Absent(Text),
    /// The submission has something that labrun cannot run.
    Unsupported(Text),
}

impl Trouble {
    /// Its description.
    pub fn into_text(self) -> Text {
        let (Self::NotThere(why) | Self::NoValue(why) | Self::Infra(why) | Self::Absent(why) | Self::Unsupported(why)) =
            self;
        why
    }
}

/// The result of one attempt.
pub type Attempt = Result<ActionResult, Trouble>;

impl From<ExprError> for Trouble {
    fn from(error: ExprError) -> Trouble {
        Trouble::NoValue(Text::of(&error))
    }
}

impl From<OptionError> for Trouble {
    fn from(error: OptionError) -> Trouble {
        match error {
            OptionError::NoValue(error) => error.into(),
            OptionError::Invalid { message, .. } => Trouble::NoValue(message),
        }
    }
}

/// The environment of actions.
pub struct StepEnv<'a> {
    /// The deployment and its environment.
    pub world: &'a dyn World,
    /// Records the events and facts of the run.
    pub recorder: &'a Recorder,
    /// The workloads of the run.
    pub workloads: &'a Workloads,
    /// The faults of the run.
    pub faults: &'a Faults,
    /// `part/check/step`.
    pub scope_name: &'a str,
    /// The values for expressions.
    pub scope: &'a Scope,
    /// The end of each node's log at the start of the check.
    pub log_marks: &'a BTreeMap<String, u64>,
    /// The named sessions of the check.
    pub sessions: &'a KeptSessions,
    /// The lab's files, for the steps of a check.
    pub library: Option<&'a Library>,
    /// The lab's topology, for the same steps.
    pub topology: Option<&'a Topology>,
    /// What the run's watcher has seen of the cluster, for the same steps.
    pub samples: Option<&'a Samples>,
}

impl StepEnv<'_> {
    /// The values for the action's templates.
    pub fn context(&self) -> Value {
        self.scope.context(&self.workloads.counts())
    }

    /// The lab's design with the stored configuration, which earlier steps and `labrun config` can have changed.
    async fn design(&self) -> Option<Design> {
        let topology =
            self.topology.filter(|topology| topology.postgres_nodes().next().is_some() && !topology.is_plain())?;
        let stored = self.world.dcs(&self.world.deployment().plan.scope, "config").await.ok();
        Some(Design::new(topology, stored.and_then(|(key, _)| Some(key?.value())).as_ref()))
    }

    fn outage_sources(&self) -> outages::Sources<'_> {
        outages::Sources { world: self.world, recorder: self.recorder, faults: self.faults, samples: self.samples }
    }
}

/// Tries the step's action once, within `limit`.
pub async fn attempt(step: &Step, env: &StepEnv<'_>, limit: &Limit) -> Attempt {
    let asked = names_read(step);
    let mut seen = match &step.action {
        StepAction::Sql(sql) => Box::pin(sql::run(sql, step, &asked, env, limit)).await,
        StepAction::Http(http) => http::run(http, &asked, env, limit).await,
        StepAction::Exec(exec) => exec::run(exec, step, &asked, env, limit).await,
        StepAction::Dcs(dcs) => limit.unless_stopped(dcs::run(dcs, env)).await?,
        StepAction::Haproxy(haproxy) => limit.unless_stopped(haproxy::run(haproxy, env)).await?,
        StepAction::Cluster(step) => limit.unless_stopped(cluster::run(step, env)).await?,
        StepAction::EntryPoints(_) => limit.unless_stopped(Box::pin(entry_points::run(env))).await?,
        StepAction::Setting(setting) => limit.unless_stopped(Box::pin(setting::run(setting, env))).await?,
        StepAction::Roles(_) => limit.unless_stopped(roles::run(step, env)).await?,
        StepAction::Edit(edit) => limit.unless_stopped(edit::run(edit, env)).await?,
        StepAction::Logs(logs) => limit.unless_stopped(logs::run(logs, env)).await?,
        StepAction::Container(own) => limit.unless_stopped(container::run(own, step, env)).await?,
        StepAction::Fault(fault) => limit.unless_stopped(env.faults.inject(fault, env)).await?,
        StepAction::Operate(operate) => limit.unless_stopped(operate::run(operate, &asked, env, limit.time)).await?,
        StepAction::Chaos(step) => limit.unless_stopped(Box::pin(chaos::run(step, env))).await?,
        StepAction::Survival(step) => limit.unless_stopped(Box::pin(survival::run(step, env))).await?,
        StepAction::Application(step) => limit.unless_stopped(Box::pin(application::run(step, env))).await?,
        StepAction::Clients(step) => limit.unless_stopped(Box::pin(clients::run(step, env))).await?,
        StepAction::Targets(step) => limit.unless_stopped(Box::pin(targets::run(step, env))).await?,
        StepAction::Wait(wait) => limit.unless_stopped(wait::run(wait, env)).await?,
        StepAction::Workload(WorkloadStep::Start(start)) => {
            limit.unless_stopped(env.workloads.start(start, env)).await?
        }
        StepAction::Workload(WorkloadStep::Stop(name)) => limit.unless_stopped(env.workloads.stop(name, env)).await?,
    }?;
    if let StepAction::Sql(_) = &step.action
        && let Some(SqlResult { first, error: None, .. }) = seen.observation.result()
    {
        seen.answer = Some(first.as_str().map_or_else(|| first.to_string(), str::to_owned));
    }
    seen.observation.output = evidence::completed(seen.observation.output, step, &seen.observation.value);
    Ok(seen)
}

/// The names that the step's `require` and `expect` use. If they include `sqlstate`, `status` or `code`, the step
/// itself evaluates an error; otherwise an error is a failure.
fn names_read(step: &Step) -> BTreeSet<String> {
    let expressions = step.require.iter().chain(&step.expect);
    let names = expressions.filter_map(|expression| expr::check_expression(expression.as_str()).ok()).flatten();
    let of_all = ["sqlstate", "status", "code"].into_iter().filter(|name| {
        let reads_all = |text: &str| evidence::has_word(text, "results") && evidence::has_word(text, name);
        step.repeat.is_some() && evidence::conditions(step).any(reads_all)
    });
    names
        .map(|name| name.strip_prefix("result.").unwrap_or(&name).to_owned())
        .chain(of_all.map(str::to_owned))
        .collect()
}

/// Shortens long output in the middle, because the start and the end are most useful.
pub fn bounded(text: &str, most: usize) -> String {
    let count = text.chars().count();
    if count <= most {
        return text.to_owned();
    }
    let head: String = text.chars().take(most / 2).collect();
    let tail: String = text.chars().skip(count - most / 2).collect();
    format!("{head}\n… {} characters omitted …\n{tail}", count - most / 2 * 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_output_keeps_its_start_and_end() {
        assert_eq!(bounded("абвгд", 5), "абвгд");
        assert_eq!(bounded("абвгдеж", 4), "аб\n… 3 characters omitted …\nеж");
    }

    #[test]
    fn the_names_in_expressions_show_which_errors_a_step_evaluates() {
        let step: Step = serde_json::from_value(serde_json::json!({
            "sql": {"on": "replica", "run": "insert into t values (1)"},
            "expect": ["result.sqlstate == '25006'", "count == 0"],
        }))
        .unwrap();
        assert!(names_read(&step).contains("sqlstate"));
        assert!(!names_read(&step).contains("code"));
    }
}
