//! Loses each host and each zone under each possible leader while clients write, and records what the cluster survives.

mod arrange;
mod loss;
mod pending;
mod plan;
mod reads;
mod reasons;
mod sessions;
mod stopped;
mod trial;

use serde_json::json;

use self::plan::Plan;
use self::trial::{Setup, Trial};
use super::stage::{announce, clients};
use super::{ActionResult, Attempt, Reply, StepEnv, Trouble, Unmet};
use crate::Observation;
use crate::deadlines::millis;
use labrun_lab::model::{FaultKind, Lang, SurvivalStep};
use labrun_lab::results::survival::ACTION;
use labrun_lab::results::survival::{Case, Outcome, Survival};
use labrun_lab::{Text, text};
use labrun_record::Source;
use labrun_record::survival::{self};

pub(super) async fn run(step: &SurvivalStep, env: &StepEnv<'_>) -> Attempt {
    let options = step.options(&env.context())?;
    let design =
        env.design().await.ok_or_else(|| Trouble::NoValue(text!("топология неизвестна", "the topology is unknown")))?;

    let deployed = &env.world.deployment().plan;
    let mut groups = deployed.groups();
    groups.retain(|group| !group.nodes.iter().all(|node| deployed.clients.contains(node)));
    options.check_names(&groups)?;
    let (groups, left_out): (Vec<_>, Vec<_>) = groups.into_iter().partition(|group| options.selects(group));

    let view = env.world.cluster().await;
    let leaders = plan::leaders(&view);
    if leaders.is_empty() {
        return Err(Trouble::NotThere(text!("ни один узел не может стать лидером", "no node may lead")));
    }
    let no_isolation = if options.adds_isolation() { env.world.lacks(FaultKind::Isolate) } else { None };
    let mut plan = Plan::new(&groups, &leaders, &options);
    if no_isolation.is_some() {
        plan.drop_isolation();
    }
    announce(plan.announcement(&design, &options), env);

    let mut timing = env.world.deployment().timing().clone();
    timing.ttl_ms = timing.ttl_ms.max(millis(design.settings.ttl));
    let clients = clients(&design, env);
    let setup = Setup { env, design: &design, timing: &timing, options: &options, clients: &clients };
    let (cases, left_without_writes) = try_cases(plan, setup, view.leader.as_ref()).await?;

    let mut result = Survival {
        cases,
        tolerated: options.tolerated,
        left_out: left_out.into_iter().map(|group| group.name).collect(),
        targets: options.targets,
        synchronous: Some(design.settings.sync_mode.is_on()),
        client_timeout_ms: options.client_timeout.map(millis),
        clients: Some(clients),
        no_isolation,
        left_without_writes,
        ..Survival::default()
    };
    result.summarize(&groups);

    let doubt = survival::doubt(&result).map(|why| Unmet { is_undefined: true, ..why.into() });
    let unmet = survival::failure(&result).map(Unmet::from).or(doubt);
    let observation = Observation {
        node: None,
        role: None,
        source: Source::Step { action: ACTION.to_owned(), command: None },
        output: survival::table_of_cases(&result).plain_text(Lang::En).trim_end().to_owned(),
        value: json!(result),
    };
    Ok(ActionResult { reply: Reply::Answer, observation, unmet, caveat: None, answer: None })
}

/// Returns the cases, and why the cluster accepts no writes after them, if it does not.
async fn try_cases(
    mut plan: Plan,
    setup: Setup<'_>,
    first_leader: Option<&String>,
) -> Result<(Vec<Case>, Option<Text>), Trouble> {
    let env = setup.env;
    let mut cases = Vec::new();
    while let Some(planned) = plan.take_next(&env.world.cluster().await, setup.design) {
        let mut case = planned.untested();
        let number = cases.len() + 1;
        let label = text!("{number} из {}, {}", "{number} of {}, {}", number + plan.len(), case.title());
        let trial = setup.trial(&planned, label);
        match Box::pin(trial.run(&mut case)).await {
            Ok(()) => {}
            Err(Trouble::NotThere(why) | Trouble::NoValue(why)) => {
                Box::pin(trial.explain_failed_start(why, &mut case)).await
            }
            Err(trouble) => return Err(trouble),
        }
        announce(text!("{}: {}", trial.label, survival::brief(&case)), env);
        if case.outcome == Outcome::Fatal {
            plan.skip_after_fatal(&planned);
        }

        // The next loss would add to what this one has left.
        let had_trouble = !case.is_complete() || !case.violations.is_empty();
        let is_broken = case.stopped_before || (had_trouble && trial.unready_reason().await.is_some());
        if !is_broken && !plan.is_empty() {
            cases.push(case);
            continue;
        }

        let left_without_writes = Box::pin(trial.leave_working(first_leader, &mut case)).await?;
        let reason = text!(
            "кластер не был готов после случая «{}»",
            "the cluster was not ready after the case of {}",
            case.title()
        );
        cases.push(case);
        cases.extend(plan.give_up(&reason));
        return Ok((cases, left_without_writes));
    }
    Ok((cases, None))
}
