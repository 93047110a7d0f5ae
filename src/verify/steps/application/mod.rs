//! Sends requests to an application during one fault after another, and compares its answers with the stored rows.
//!
//! A mistake can show long after its fault, as when a write is repeated later. So nothing is judged for good before the end of
//! the step, when all rows and services are looked at once more.

mod aim;
mod answer;
mod connections;
mod holdings;
mod listeners;
mod load;
mod logs;
mod recovery;
mod request;
mod restarts;
mod rows;
mod rules;
mod series;
mod standbys;
mod start;
mod stored;
mod transactions;
mod trial;
mod tried;

use serde_json::json;

use self::request::Request;
use self::restarts::Restarts;
use self::rules::Rules;
use self::series::Series;
use super::harness::{Harness, alongside, conclude};
use super::service_ends::ServiceWatch;
use super::{Attempt, CheckEnv, Trouble};
use crate::world::World;
use labrun_lab::model::{ApplicationFault, ApplicationOptions, ApplicationRequest, ApplicationStep};
use labrun_lab::results::application::{ACTION, FindingKind};
use labrun_lab::{Text, text};
use labrun_record::application::{self, Ending};
use labrun_topology::Service;

pub(super) async fn run(step: &ApplicationStep, env: &CheckEnv<'_>) -> Attempt {
    let options = step.options(&env.context())?;
    let harness = Harness::new(env, "labrun_application").await?;
    let write = prepare(options.write.as_ref(), env).await?;
    let probe = prepare(options.probe.as_ref(), env).await?;
    let next_id = stored::first_free_id(&options, env).await?;
    let rules = Rules::begin(&harness, &options).await?;
    let restarts = Restarts::new(&harness, options.tolerated.contains(&FindingKind::Ends)).await;

    let mut series = Series {
        harness: &harness,
        options: &options,
        write: write.as_ref(),
        probe: probe.as_ref(),
        rules: &rules,
        restarts: &restarts,
        next_id,
        services: ServiceWatch::begin(env.world, env.faults).await,
        all: Vec::new(),
    };
    let watched_ms = alongside(Box::pin(series.run()), restarts.watch()).await?;
    let result = series.into_result(watched_ms);
    Ok(conclude(ACTION, &result, &application::table(&result), &application::assess(&result)))
}

async fn prepare(written: Option<&ApplicationRequest>, env: &CheckEnv<'_>) -> Result<Option<Request>, Trouble> {
    match written {
        Some(written) => Request::prepare(written, env).await.map(Some),
        None => Ok(None),
    }
}

/// The services of the application: all but the lab's own clients.
fn services_of(world: &dyn World) -> Vec<String> {
    let deployment = world.deployment();
    let generic = deployment.nodes.iter().filter(|node| matches!(node.service, Service::Generic { .. }));
    generic.map(|node| node.name.clone()).filter(|name| !deployment.plan.clients.contains(name)).collect()
}

/// The services that have ended since the last call. The new watch begins first, so that no end falls between the two.
async fn take_endings(services: &mut ServiceWatch, env: &CheckEnv<'_>) -> Vec<Ending> {
    let mut former = std::mem::replace(services, ServiceWatch::begin(env.world, env.faults).await);
    former.look(env.world, env.faults).await;
    former.endings(env.world).await
}

/// Turns `synchronous_mode` on for the faults that hold a COMMIT, and off again for the others. Returns whether it is on.
async fn choose_mode(fault: ApplicationFault, harness: &Harness<'_>) -> Result<bool, Trouble> {
    let env = harness.env;
    if harness.design.settings.sync_mode.is_on() {
        return Ok(true);
    }
    if !fault.aims_at_commit() {
        env.faults.restore_settings(env.world).await.map_err(Trouble::Infra)?;
        return Ok(false);
    }

    if !env.world.cluster().await.synchronous {
        harness.announce_case(&text!(
            "чтобы задержать COMMIT, labrun на время включает `synchronous_mode`",
            "to hold a COMMIT, labrun turns `synchronous_mode` on for a while"
        ));
        env.faults.change_setting("synchronous_mode", json!(true), &env.for_action()).await?;
    }
    Ok(true)
}

/// What the check does not claim with this route, this mode and these options.
fn limits_of_claim(options: &ApplicationOptions, harness: &Harness<'_>) -> Vec<Text> {
    let mut limits = harness.design.routes.hidden_mistakes_of_clients();
    if !harness.design.commits_wait() {
        limits.push(text!(
            "без `synchronous_mode` сам кластер может терять подтверждённые записи; сколько, измеряет проверка `survival`",
            "without `synchronous_mode`, the cluster itself can lose acknowledged writes; the check `survival` measures how many"
        ));
    }
    if options.probe.is_none() {
        limits.push(text!(
            "labrun не видит каналов LISTEN и не всегда видит сам LISTEN; если приложение его использует, добавьте второй запрос в `probe`",
            "labrun sees no channels of LISTEN, and not always LISTEN itself; if the application uses it, add a second request as `probe`"
        ));
    }
    limits
}
