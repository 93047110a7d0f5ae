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

use self::plan::{Plan, Planned};
use self::trial::Trial;
use super::harness::{ATTEMPTS, Aim, Harness, OwnWrites, conclude};
use super::{Attempt, CheckEnv, Trouble};
use crate::deadlines::millis;
use labrun_lab::model::{FaultKind, SurvivalOptions, SurvivalStep};
use labrun_lab::results::survival::{ACTION, Case, Outcome, Survival};
use labrun_lab::{Text, text};
use labrun_record::survival::{self, lost_in_synchronous_mode};

/// A case, with what labrun's clients have sent during it.
struct Tried {
    case: Case,
    writes: OwnWrites,
}

pub(super) async fn run(step: &SurvivalStep, env: &CheckEnv<'_>) -> Attempt {
    let options = step.options(&env.context())?;
    let harness = Harness::new(env, "labrun_survival").await?;

    let deployed = &env.world.deployment().plan;
    let mut groups = deployed.groups();
    groups.retain(|group| !group.nodes.iter().all(|node| deployed.clients.contains(node)));
    options.check_names(&groups)?;
    let (groups, left_out): (Vec<_>, Vec<_>) = groups.into_iter().partition(|group| options.selects(group));

    let view = env.world.cluster().await;
    let leaders = plan::leaders(&view, &harness.design);
    if leaders.is_empty() {
        return Err(Trouble::NotThere(text!("ни один узел не может стать лидером", "no node may lead")));
    }
    let no_isolation = if options.adds_isolation() { env.world.lacks(FaultKind::Isolate) } else { None };
    let mut plan = Plan::new(&groups, &leaders, &options);
    if no_isolation.is_some() {
        plan.drop_isolation();
    }
    harness.announce(plan.announcement(&harness.design, &options));

    let (mut tried, left_without_writes) = try_cases(plan, &harness, &options, view.leader.as_ref()).await?;
    let unread_at_end = compare_again(&mut tried, &harness).await.err();

    let mut result = Survival {
        cases: tried.into_iter().map(|tried| tried.case).collect(),
        left_out: left_out.into_iter().map(|group| group.name).collect(),
        targets: options.targets,
        synchronous: Some(harness.design.settings.sync_mode.is_on()),
        client_timeout_ms: options.client_timeout.map(millis),
        clients: Some(harness.clients.clone()),
        tolerated: options.tolerated,
        tolerated_for_reads: options.tolerated_for_reads,
        chosen_faults: options.chosen_faults,
        no_isolation,
        left_without_writes,
        unread_at_end,
        ..Survival::default()
    };
    result.summarize(&groups);
    Ok(conclude(ACTION, &result, &survival::table_of_cases(&result), &survival::assess(&result)))
}

/// Returns the cases, and why the cluster accepts no writes after them, if it does not.
async fn try_cases(
    mut plan: Plan,
    harness: &Harness<'_>,
    options: &SurvivalOptions,
    first_leader: Option<&String>,
) -> Result<(Vec<Tried>, Option<Text>), Trouble> {
    let mut all = Vec::new();
    while let Some(planned) = plan.take_next(&harness.env.world.cluster().await, &harness.design) {
        let number = all.len() + 1;
        harness.begin_case(number, number + plan.len(), &planned.untested().title());
        let trial = Trial { harness, options, planned: &planned };
        let mut tried = Box::pin(try_case(&trial, &planned)).await?;
        let case = &mut tried.case;

        harness.announce_case(&survival::brief(case));
        if case.outcome == Outcome::Fatal {
            plan.skip_after_fatal(&planned);
        }

        // The next loss would add to what this one has left.
        let had_trouble = !case.is_complete() || !case.violations.is_empty();
        let is_broken = case.stopped_before || (had_trouble && harness.unready_reason().await.is_some());
        if !is_broken && !plan.is_empty() {
            all.push(tried);
            continue;
        }

        let left_without_writes = Box::pin(trial.leave_working(first_leader, case)).await?;
        let reason = text!(
            "кластер не был готов после случая «{}»",
            "the cluster was not ready after the case of {}",
            case.title()
        );
        all.push(tried);
        all.extend(plan.give_up(&reason).into_iter().map(|case| Tried { case, writes: OwnWrites::default() }));
        return Ok((all, left_without_writes));
    }
    Ok((all, None))
}

async fn try_case(trial: &Trial<'_>, planned: &Planned) -> Result<Tried, Trouble> {
    let mut tried = Tried { case: planned.untested(), writes: OwnWrites::default() };
    for attempt in 1..=ATTEMPTS {
        match Box::pin(trial.run(attempt, &mut tried)).await {
            Ok(Aim::Hit) => break,
            Ok(Aim::Missed(why)) if attempt < ATTEMPTS => trial.announce_next_attempt(&why),
            Ok(Aim::Missed(why)) | Err(Trouble::NotThere(why) | Trouble::NoValue(why)) => {
                Box::pin(trial.explain_failed_start(why, &mut tried.case)).await;
                break;
            }
            Err(trouble) => return Err(trouble),
        }
    }
    Ok(tried)
}

/// Rows can vanish or come twice after their case, as when a node with old data takes over later.
async fn compare_again(all: &mut [Tried], harness: &Harness<'_>) -> Result<(), Text> {
    if all.iter().all(|tried| tried.case.lost_count.is_none()) {
        return Ok(());
    }
    let rows = harness.final_rows().await?;

    for Tried { case, writes } in all {
        let Some(lost_before) = case.lost_count else { continue };
        let now = writes.compared_with(&rows);
        let lost = now.lost.len() as u64;
        let has_new_duplicates = !now.duplicated.is_empty() && case.violations.is_empty();
        if lost <= lost_before && !has_new_duplicates {
            continue;
        }

        // The evaluated history stays the last fact.
        case.facts.insert(0, rows.fact.clone());
        if has_new_duplicates {
            case.violations.push(text!("позже записи сохранились дважды", "writes were stored twice later"));
        }
        if lost > lost_before {
            case.lost_count = Some(lost);
            case.missed.push(text!(
                "подтверждённые записи пропали уже после этого случая: {}",
                "acknowledged writes that vanished after this case had ended: {}",
                lost - lost_before
            ));
            if lost_before == 0 && harness.design.settings.sync_mode.is_on() {
                case.violations.push(lost_in_synchronous_mode());
            }
        }
    }
    Ok(())
}
