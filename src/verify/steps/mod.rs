//! The actions of steps, one file each. This module tries an action once; the runner repeats it if the step may wait.

mod application;
mod chaos;
mod clients;
mod cluster;
mod container;
mod dcs;
mod edit;
mod entry_points;
pub(crate) mod evidence;
mod exec;
mod haproxy;
mod harness;
mod http;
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
mod targets;
mod wait;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

pub use self::container::NOT_BUILT;
use self::sessions::KeptSessions;
use self::sql::FileRuns;
pub use crate::attempt::bounded;
use crate::attempt::limit::{self, Limit};
use crate::attempt::{ActionResult, Attempt, Caveat, Reply, StepEnv, Unmet, target};
use crate::conditions::words::{conditions, has_word};
use crate::faults::Faults;
use crate::recorder::Recorder;
use crate::scope::Scope;
use crate::watch::Samples;
use crate::workload::Workloads;
use crate::world::World;
use crate::{Trouble, outages};
use labrun_lab::design::Design;
use labrun_lab::model::{FaultStep, Step, StepAction, Topology, WorkloadStep};
use labrun_lab::results::SqlResult;
use labrun_lab::{Library, expr};

/// The environment of a check's steps, with the state that the check and its run keep between them.
pub struct CheckEnv<'a> {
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
    /// What the student's SQL files have done in this run.
    pub(crate) file_runs: &'a FileRuns,
    /// The lab's files, for the steps of a check.
    pub library: Option<&'a Library>,
    /// The lab's topology, for the same steps.
    pub topology: Option<&'a Topology>,
    /// What the run's watcher has seen of the cluster, for the same steps.
    pub samples: Option<&'a Samples>,
}

impl CheckEnv<'_> {
    /// The values for the action's templates.
    pub fn context(&self) -> Value {
        self.scope.context(&self.workloads.counts())
    }

    /// The environment of a fault, a workload or a request that begins now.
    fn for_action(&self) -> StepEnv<'_> {
        StepEnv {
            world: self.world,
            recorder: self.recorder,
            scope_name: self.scope_name,
            context: self.context(),
            library: self.library,
            topology: self.topology,
        }
    }

    /// Injects a fault, and marks it in the histories of the running workloads.
    async fn inject(&self, fault: &FaultStep) -> Attempt {
        self.faults.inject(fault, self.workloads, &self.for_action()).await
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
pub async fn attempt(step: &Step, env: &CheckEnv<'_>, limit: &Limit) -> Attempt {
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
        StepAction::Fault(fault) => limit.unless_stopped(env.inject(fault)).await?,
        StepAction::Operate(operate) => limit.unless_stopped(operate::run(operate, &asked, env, limit.time)).await?,
        StepAction::Chaos(step) => limit.unless_stopped(Box::pin(chaos::run(step, env))).await?,
        StepAction::Survival(step) => limit.unless_stopped(Box::pin(survival::run(step, env))).await?,
        StepAction::Application(step) => limit.unless_stopped(Box::pin(application::run(step, env))).await?,
        StepAction::Clients(step) => limit.unless_stopped(Box::pin(clients::run(step, env))).await?,
        StepAction::Targets(step) => limit.unless_stopped(Box::pin(targets::run(step, env))).await?,
        StepAction::Wait(wait) => limit.unless_stopped(wait::run(wait, env)).await?,
        StepAction::Workload(WorkloadStep::Start(start)) => {
            limit.unless_stopped(env.workloads.start(start, &env.for_action())).await?
        }
        StepAction::Workload(WorkloadStep::Stop(name)) => {
            limit.unless_stopped(env.workloads.stop(name, env.world)).await?
        }
    }?;
    if let Some(SqlResult { first, error: None, .. }) = seen.observation.typed.sql_answer() {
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
        let reads_all = |text: &str| has_word(text, "results") && has_word(text, name);
        step.repeat.is_some() && conditions(step).any(reads_all)
    });
    names
        .map(|name| name.strip_prefix("result.").unwrap_or(&name).to_owned())
        .chain(of_all.map(str::to_owned))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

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
