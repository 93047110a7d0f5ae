//! Describes a step before it runs, with the values of its templates and the current nodes of its roles.

use async_trait::async_trait;
use serde_json::{Value, json};

use super::check::CheckRun;
use super::step::deadline;
use crate::control::Explain;
use crate::deadlines::{allowed, millis};
use crate::scope::Scope;
use crate::stepping::{Explained, ExplainedAction, ExplainedTarget, Limit};
use crate::steps;
use crate::steps::{Trouble, target};
use crate::workload;
use crate::world::World;
use labrun_lab::expr;
use labrun_lab::model::{FaultStep, OperateStep, Step, StepAction, WorkloadStart, WorkloadStep, named_steps};
use labrun_lab::{Check, Loaded};
use labrun_record::texts::displayed;

/// Describes a step of a running check.
pub(super) struct Explainer<'a> {
    check: &'a CheckRun<'a>,
    step: &'a Step,
    id: &'a str,
    at: usize,
}

impl<'a> Explainer<'a> {
    pub(super) fn new(check: &'a CheckRun<'a>, step: &'a Step, id: &'a str, at: usize) -> Explainer<'a> {
        Explainer { check, step, id, at }
    }
}

#[async_trait]
impl Explain for Explainer<'_> {
    async fn explain(&self) -> Explained {
        let CheckRun { run, check, scope, name, .. } = self.check;
        let info = StepInfo { name: format!("{name}/{}", self.id), at: self.at, check };
        let mut explained = explain(self.step, &info, scope, &run.workloads.counts(), run.world).await;
        explained.title = self.check.title(self.step);
        explained.workloads = run.workloads.running();
        explained.faults = run.faults.in_effect().iter().map(|fault| fault.spec().words()).collect();
        explained
    }
}

/// Describes the first step of a lab, before the run starts.
pub async fn first(loaded: &Loaded, world: &dyn World) -> Option<Explained> {
    let part = loaded.lab.parts.first()?;
    let check = part.checks.first()?;
    let mut scope =
        Scope { vars: loaded.lab.file.vars.clone(), nodes: world.deployment().layout(), ..Scope::default() };
    for (name, value) in &check.params {
        // If a parameter has no value, the step itself reports this.
        scope.params.extend(expr::eval_all(value, &scope.context(&json!({}))).map(|value| (name.clone(), value)));
    }
    let (step, id) = named_steps(&check.check.steps, "").next()?;
    let info = StepInfo { name: format!("{}/{}/{id}", part.id, check.id), at: 0, check };
    Some(explain(step, &info, &scope, &json!({}), world).await)
}

/// The position of a step.
struct StepInfo<'a> {
    name: String,
    at: usize,
    check: &'a Check,
}

async fn explain(step: &Step, info: &StepInfo<'_>, scope: &Scope, workload: &Value, world: &dyn World) -> Explained {
    let context = scope.context(workload);
    let fill = |text: &str| expr::render(text, &context).unwrap_or_else(|_| text.to_owned());
    let mut targets = Vec::new();
    for selector in selectors(&step.action) {
        targets.extend(explained_targets(&fill(&selector), world).await);
    }
    let timing = world.deployment().timing();
    let limit = deadline(step).map(|deadline| {
        let allowed = allowed(deadline, timing);
        Limit { during: step.during.is_some(), ms: millis(allowed.time), derivation: allowed.derivation }
    });
    let asked = asked(step);
    Explained {
        scope: info.name.clone(),
        place: (info.at + 1, info.check.check.steps.len() + info.check.check.finally.len()),
        check: info.check.check.title.clone(),
        proves: info.check.check.proves.clone(),
        title: step.title.clone(),
        kind: step.action.kind().to_owned(),
        action: explained_action(&step.action, &fill),
        targets,
        known: known(&asked, &context),
        require: step.require.clone(),
        expect: asked.expect,
        never: step.never.clone(),
        limit,
        stable_for: step.stable_for.map(|stable| allowed(stable, timing).derivation),
        workloads: Vec::new(),
        faults: Vec::new(),
    }
}

/// The targets of an action, as written in the lab.
fn selectors(action: &StepAction) -> Vec<String> {
    match action {
        StepAction::Sql(step) => vec![step.on.clone()],
        StepAction::Http(step) => vec![step.on.clone()],
        StepAction::Haproxy(step) => vec![step.on.clone()],
        StepAction::Exec(step) => vec![step.on.clone()],
        StepAction::Edit(step) => vec![step.on.clone()],
        StepAction::Logs(step) => vec![step.on.clone()],
        StepAction::Fault(FaultStep { on, to, .. }) => [on.clone()].into_iter().chain(to.clone()).collect(),
        StepAction::Operate(OperateStep { on, to, .. }) => [on.clone()].into_iter().chain(to.clone()).collect(),
        // These actions choose their targets while they run, or have none.
        StepAction::Dcs(_) | StepAction::Cluster(_) | StepAction::Chaos(_) | StepAction::Wait(_) => Vec::new(),
        StepAction::Workload(_) => Vec::new(),
    }
}

/// The current nodes of a target.
async fn explained_targets(selector: &str, world: &dyn World) -> Vec<ExplainedTarget> {
    let deployment = world.deployment();
    let all: Vec<String> = match selector {
        "all" => deployment.nodes.iter().map(|node| node.name.clone()).collect(),
        "dcs" => deployment.dcs_nodes().map(|node| node.name.clone()).collect(),
        other => deployment.whole_cluster(other).and_then(Result::ok).unwrap_or_default(),
    };
    if !all.is_empty() {
        return all.into_iter().map(|node| ExplainedTarget::at(selector, &node, None)).collect();
    }
    match target::resolve_session(selector, world).await {
        Ok((target, _)) => vec![ExplainedTarget::at(selector, &target.node, target.role)],
        Err(Trouble::NotThere(why)) => vec![ExplainedTarget::missing(selector, why)],
        Err(Trouble::NoValue(why) | Trouble::Infra(why)) => vec![ExplainedTarget::missing(selector, displayed(why))],
    }
}

fn explained_action(action: &StepAction, fill: &dyn Fn(&str) -> String) -> ExplainedAction {
    match action {
        StepAction::Sql(sql) => ExplainedAction::Sql { statement: fill(&sql.run), sessions: sql.sessions.unwrap_or(1) },
        StepAction::Http(http) => {
            let method = serde_json::to_value(http.method).ok();
            let method = method.as_ref().and_then(Value::as_str).unwrap_or("GET").to_owned();
            ExplainedAction::Http { method, path: fill(&http.path) }
        }
        StepAction::Edit(edit) => ExplainedAction::Edit { set: fill(&labrun_topology::edit::shown(&edit.set)) },
        StepAction::Dcs(dcs) if dcs.delete => ExplainedAction::Delete { key: fill(&dcs.get) },
        StepAction::Dcs(dcs) => ExplainedAction::Dcs { key: fill(&dcs.get) },
        StepAction::Haproxy(_) => ExplainedAction::Haproxy,
        StepAction::Cluster(_) => ExplainedAction::Cluster,
        StepAction::Exec(exec) => ExplainedAction::Exec { argv: exec.argv.iter().map(|word| fill(word)).collect() },
        StepAction::Logs(logs) => ExplainedAction::Logs { matches: logs.matches.clone() },
        StepAction::Fault(FaultStep { kind, one_way, delay, loss, .. }) => {
            let delay = delay.map(|delay| delay.to_string());
            ExplainedAction::Fault { kind: *kind, one_way: *one_way, delay, loss: *loss }
        }
        StepAction::Operate(OperateStep { operation, set, .. }) => {
            let set = set.as_ref().map(|set| fill(&Value::Object(set.clone()).to_string()));
            ExplainedAction::Operate { operation: *operation, set }
        }
        StepAction::Chaos(chaos) => {
            let kinds = chaos.mix.iter().map(|(kind, weight)| format!("{kind}: {weight}"));
            ExplainedAction::Chaos { mix: kinds.collect::<Vec<_>>().join(", "), lasts: chaos.duration.to_string() }
        }
        StepAction::Wait(wait) => {
            let until = wait.until.iter().map(|(words, condition)| condition.not_yet(words));
            ExplainedAction::Wait { not_yet: until.collect() }
        }
        StepAction::Workload(WorkloadStep::Start(start)) => explained_start(start, fill),
        StepAction::Workload(WorkloadStep::Stop(name)) => ExplainedAction::Stop { workload: name.clone() },
    }
}

fn explained_start(start: &WorkloadStart, fill: &dyn Fn(&str) -> String) -> ExplainedAction {
    ExplainedAction::Start {
        workload: start.name.clone(),
        table: fill(&start.table),
        paths: start.paths.clone(),
        clients: start.clients,
        readers: start.readers,
        every_ms: millis(workload::every(start)),
    }
}

/// The conditions of a step, including those that follow from its action.
struct Asked {
    expect: Vec<String>,
    all: Vec<String>,
}

fn asked(step: &Step) -> Asked {
    let by_itself = match &step.action {
        StepAction::Sql(sql) => sql.expect_error.iter().map(|state| format!("sqlstate == '{state}'")).collect(),
        StepAction::Http(http) => http.expect_status.iter().map(|status| format!("status == {status}")).collect(),
        StepAction::Operate(step) => step.expect_status.iter().map(|status| format!("status == {status}")).collect(),
        StepAction::Wait(wait) => wait.until.values().map(|condition| condition.holds().to_owned()).collect(),
        _ => Vec::new(),
    };
    let expect: Vec<String> = by_itself.into_iter().chain(step.expect.iter().cloned()).collect();
    let all = step.require.iter().chain(&expect).chain(&step.never).cloned().collect();
    Asked { expect, all }
}

/// The values that the conditions use and that are known before the step runs.
fn known(asked: &Asked, context: &Value) -> Vec<(String, String)> {
    let names = asked.all.iter().filter_map(|expression| expr::check_expression(expression).ok()).flatten();
    let mut known: Vec<(String, String)> = Vec::new();
    for name in names {
        let value = expr::value(&name, context).ok().filter(|value| !value.is_null());
        if let Some(value) = value.filter(|_| known.iter().all(|(other, _)| *other != name)) {
            known.push((name, steps::bounded(&value.to_string(), 200)));
        }
    }
    known
}
