//! Changes a node's configuration file.

use serde_json::{Value, json};

use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, target};
use crate::{Observation, TypedResult};
use labrun_deploy::BackendKind;
use labrun_lab::model::EditStep;
use labrun_lab::results::EditResult;
use labrun_lab::{Text, expr, text};
use labrun_record::Source;
use labrun_topology::edit;

pub(super) async fn run(step: &EditStep, env: &CheckEnv<'_>) -> Attempt {
    let (context, deployment) = (env.context(), env.world.deployment());
    let target = target::resolve(&expr::render(&step.on, &context)?, env.world).await?;
    let node = target.node;
    let set = expr::eval_all(&Value::Object(step.set.clone()), &context)?.as_object().cloned().unwrap_or_default();
    let plan =
        deployment.plan.nodes.iter().find(|plan| plan.name == node && deployment.kind() != BackendKind::Attached);
    let Some(file) = plan.and_then(|plan| Some(plan.config()?.path.clone())) else {
        return Err(Trouble::NoValue(text!(
            "`edit` меняет только файлы агентов и etcd, которые создал labrun; у {node} такого файла нет",
            "`edit` changes only the files that labrun created for agents and etcd; {node} has no such file"
        )));
    };
    let failed = |why: Text| Trouble::Infra(text!("{file} on {node}: {why}"));
    let old = env.world.read_config(&node, &file).await.map_err(|error| failed(Text::of(&error)))?;
    let new = edit::apply(&old, &set).map_err(failed)?;
    if let Some(new) = &new {
        env.world.write_config(&node, &file, new).await.map_err(|error| failed(Text::of(&error)))?;
    }
    let observation = Observation {
        output: EditStep::masked_yaml(&set),
        value: json!(EditResult { node: node.clone(), file: file.clone(), changed: new.is_some() }),
        node: Some(node),
        role: target.role,
        source: Source::Edit { file },
        typed: TypedResult::Other,
    };
    Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet: None })
}
