//! Waits for conditions: every attempt queries the cluster and evaluates them.

use super::{ActionResult, Attempt, CheckEnv, Reply, Unmet, cluster, target};
use crate::conditions::{Assertion, first_unmet};
use labrun_lab::model::WaitStep;

pub(super) async fn run(step: &WaitStep, env: &CheckEnv<'_>) -> Attempt {
    let view = target::view(cluster::of(step.of.as_deref(), env)?.as_deref(), env.world).await?;
    let observation = cluster::observation(&view, env.world).await;
    let context = env.scope.with_result(&env.workloads.counts(), &observation.value);
    let unmet = first_unmet(step.until.iter().map(Assertion::until), &context).map(|condition| Unmet {
        words: condition.waiting.clone(),
        detail: env.faults.wrong_target(&view),
        is_undefined: condition.is_unknown,
        condition: Some(condition),
    });
    Ok(ActionResult { reply: Reply::Answer, answer: None, observation, unmet, caveat: None })
}
