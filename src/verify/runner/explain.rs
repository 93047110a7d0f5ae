//! Describes a step before it runs, with the values of its templates and the current nodes of its roles.

use async_trait::async_trait;
use serde_json::{Value, json};

use super::check::CheckRun;
use super::step::deadline;
use crate::attempt::target;
use crate::control::Explain;
use crate::control::{Explained, ExplainedTarget, Limit};
use crate::deadlines::{allowed, millis};
use crate::scope::Scope;
use crate::steps;
use crate::world::World;
use labrun_lab::expr;
use labrun_lab::model::{Step, named_steps};
use labrun_lab::{Check, Loaded};
use labrun_record::secrets::{Mask, Secrets, mask_text, mask_value};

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
        masked(explained, &run.recorder.secrets())
    }
}

fn masked(mut explained: Explained, secrets: &Secrets) -> Explained {
    let mask: Mask<'_> = &|text| secrets.mask(text);
    let conditions = explained.require.iter_mut().chain(&mut explained.expect).chain(&mut explained.never);
    explained.known.iter_mut().map(|(_, value)| value).chain(&mut explained.code).chain(conditions).for_each(mask);
    for text in [&mut explained.check, &mut explained.proves, &mut explained.title, &mut explained.summary] {
        mask_text(text, mask);
    }
    mask_value(&mut explained.action, mask);
    explained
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
    let mut secrets = Secrets::default();
    secrets.add(world.deployment().plan.secrets.clone());
    Some(masked(explain(step, &info, &scope, &json!({}), world).await, &secrets))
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
    for (_, selector) in step.action.targets() {
        targets.extend(explained_targets(&fill(&selector), world).await);
    }
    let timing = world.deployment().timing();
    let limit = deadline(step).map(|deadline| {
        let allowed = allowed(deadline, timing);
        Limit {
            during: step.during.is_some(),
            ms: millis(allowed.time),
            derivation: allowed.derivation.en().to_owned(),
        }
    });
    let [require, expect, never] = [&step.require, &step.expect, &step.never]
        .map(|all| all.iter().map(|it| it.as_str().to_owned()).collect::<Vec<_>>());
    let (expect, preview) = ([step.action.expectations(), expect].concat(), step.action.preview(&fill));
    Explained {
        scope: info.name.clone(),
        place: (info.at + 1, info.check.check.steps.len() + info.check.check.finally.len()),
        check: info.check.fill(&info.check.check.title, &scope.params),
        proves: info.check.fill(&info.check.check.proves, &scope.params),
        title: info.check.fill(&step.title, &scope.params),
        kind: step.action.kind().to_owned(),
        action: preview.data,
        summary: preview.summary,
        code: preview.code,
        targets,
        known: known(require.iter().chain(&expect).chain(&never), &context),
        require,
        expect,
        never,
        limit,
        stable_for: step.stable_for.map(|stable| allowed(stable, timing).derivation.en().to_owned()),
        workloads: Vec::new(),
        faults: Vec::new(),
    }
}

/// The current nodes of a target.
async fn explained_targets(selector: &str, world: &dyn World) -> Vec<ExplainedTarget> {
    let deployment = world.deployment();
    let all: Vec<String> = match selector {
        "all" => deployment.nodes.iter().map(|node| node.name.clone()).collect(),
        "dcs" => deployment.dcs_nodes().map(|node| node.name.clone()).collect(),
        other => match labrun_lab::places::split(other) {
            Some((kind, name)) => crate::faults::targets::of_group(kind, name, world).await.unwrap_or_default(),
            None => deployment.whole_cluster(other).and_then(Result::ok).unwrap_or_default(),
        },
    };
    if !all.is_empty() {
        return all.into_iter().map(|node| ExplainedTarget::at(selector, &node, None)).collect();
    }
    match target::resolve_session(selector, world).await {
        Ok((target, _)) => vec![ExplainedTarget::at(selector, &target.node, target.role)],
        Err(trouble) => vec![ExplainedTarget::missing(selector, trouble.into_text())],
    }
}

/// The values that the conditions use and that are known before the step runs.
fn known<'c>(conditions: impl Iterator<Item = &'c String>, context: &Value) -> Vec<(String, String)> {
    let names = conditions.filter_map(|expression| expr::check_expression(expression).ok()).flatten();
    let mut known: Vec<(String, String)> = Vec::new();
    for name in names {
        let value = expr::value(&name, context).ok().filter(|value| !value.is_null());
        if let Some(value) = value.filter(|_| known.iter().all(|(other, _)| *other != name)) {
            known.push((name, steps::bounded(&value.to_string(), 200)));
        }
    }
    known
}
