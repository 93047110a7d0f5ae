//! Loses each host and each zone under each possible leader while clients write, and records what the cluster survives.

mod arrange;
mod loss;
mod outside;
mod plan;
mod reads;
mod reasons;
mod trial;

use serde_json::json;

use self::plan::Plan;
use self::trial::Trial;
use super::{ActionResult, Attempt, Reply, StepEnv, Trouble, Unmet};
use crate::Observation;
use crate::deadlines::millis;
use labrun_lab::design::Design;
use labrun_lab::model::{Lang, SurvivalStep, Targets};
use labrun_lab::{Text, text};
use labrun_record::survival::{self, Case, Outcome, Survival};
use labrun_record::{Event, Source};

pub(super) async fn run(step: &SurvivalStep, env: &StepEnv<'_>) -> Attempt {
    let options = step.options(&env.context())?;
    let design =
        env.design().await.ok_or_else(|| Trouble::NoValue(text!("топология неизвестна", "the topology is unknown")))?;

    let deployed = &env.world.deployment().plan;
    let mut groups = deployed.groups();
    groups.retain(|group| !group.nodes.iter().all(|node| deployed.clients.contains(node)));
    options.check_names(&groups)?;
    let (groups, left_out): (Vec<_>, Vec<_>) = groups.into_iter().partition(|group| options.selects(group));

    let leaders = plan::leaders(&env.world.cluster().await);
    if leaders.is_empty() {
        return Err(Trouble::NotThere(text!("ни один узел не может стать лидером", "no node may lead")));
    }
    let plan = Plan::new(&groups, &leaders, &options);
    announce(plan.announcement(design.settings.ttl), env);

    let mut result = Survival {
        cases: try_cases(plan, &design, options.targets, env).await?,
        tolerated: options.tolerated,
        left_out: left_out.into_iter().map(|group| group.name).collect(),
        targets: options.targets,
        synchronous: Some(design.settings.sync_mode.is_on()),
        ..Survival::default()
    };
    result.summarize(&groups);

    let doubt = result.doubt().map(|why| Unmet { is_undefined: true, ..why.into() });
    let unmet = result.failure().map(Unmet::from).or(doubt);
    let observation = Observation {
        node: None,
        role: None,
        source: Source::Step { action: survival::ACTION.to_owned(), command: None },
        output: result.table_of_cases().plain_text(Lang::En).trim_end().to_owned(),
        value: json!(result),
    };
    Ok(ActionResult { reply: Reply::Answer, observation, unmet, caveat: None, answer: None })
}

async fn try_cases(mut plan: Plan, design: &Design, targets: Targets, env: &StepEnv<'_>) -> Result<Vec<Case>, Trouble> {
    let mut timing = env.world.deployment().timing().clone();
    timing.ttl_ms = timing.ttl_ms.max(millis(design.settings.ttl));

    let mut cases = Vec::new();
    while let Some(planned) = plan.take_next(&env.world.cluster().await, design) {
        let mut case = planned.untested();
        let number = cases.len() + 1;
        let label = text!("{number} из {}, {}", "{number} of {}, {}", number + plan.len(), case.title());
        let trial = Trial { env, design, timing: &timing, targets, planned: &planned, label };
        match Box::pin(trial.run(&mut case)).await {
            Ok(()) => {}
            Err(Trouble::NotThere(why) | Trouble::NoValue(why)) => case.reasons.push(trial.with_diagnosis(why).await),
            Err(trouble) => return Err(trouble),
        }
        announce(text!("{}: {}", trial.label, case.brief()), env);

        if case.outcome == Outcome::Fatal {
            plan.skip_after_fatal(&planned);
        }
        let had_trouble = !case.is_complete() || !case.violations.is_empty();
        let reason = text!(
            "кластер не был готов после случая «{}»",
            "the cluster was not ready after the case of {}",
            case.title()
        );
        cases.push(case);

        // The next loss would add to what this one has left.
        if had_trouble && trial.unready_reason().await.is_some() {
            cases.extend(plan.give_up(&reason));
            break;
        }
    }
    Ok(cases)
}

fn announce(text: Text, env: &StepEnv<'_>) {
    env.recorder.publish(Event::Progress { scope: env.scope_name.to_owned(), text });
}
