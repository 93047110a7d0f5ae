//! Sends requests to an application during one fault after another, and compares its answers with the stored rows.
//!
//! A mistake can show long after its fault, as when a write is repeated later. So nothing is judged for good before the end of
//! the step, when all rows and services are looked at once more.

mod aim;
mod answer;
mod load;
mod recovery;
mod request;
mod standbys;
mod start;
mod stored;
mod trial;

use serde_json::json;

use self::load::Load;
use self::request::Request;
use self::trial::{Trial, Tried};
use super::harness::{ATTEMPTS, Aim, Harness, conclude};
use super::service_ends::ServiceWatch;
use super::{Attempt, StepEnv, Trouble};
use labrun_lab::model::{ApplicationFault, ApplicationOptions, ApplicationStep};
use labrun_lab::results::application::{ACTION, Application};
use labrun_lab::{Text, text};
use labrun_record::application::{self, Ending};

pub(super) async fn run(step: &ApplicationStep, env: &StepEnv<'_>) -> Attempt {
    let options = step.options(&env.context())?;
    let harness = Harness::new(env, "labrun_application").await?;
    let write = Request::prepare(&options.write, env).await?;
    let probe = match &options.probe {
        Some(probe) => Some(Request::prepare(probe, env).await?),
        None => None,
    };

    let mut series = Series {
        harness: &harness,
        options: &options,
        write: &write,
        probe: probe.as_ref(),
        next_id: stored::first_free_id(&options, env).await?,
        services: ServiceWatch::begin(env.world, env.faults).await,
        all: Vec::new(),
    };
    let tried = Box::pin(series.try_faults()).await;
    let restored = env.faults.restore_settings(env.world).await;
    tried?;
    restored.map_err(Trouble::Infra)?;

    let watched_ms = series.look_again().await;
    let result = series.into_result(watched_ms);
    Ok(conclude(ACTION, &result, &application::table(&result), &application::assess(&result)))
}

/// The faults of one step.
struct Series<'a> {
    harness: &'a Harness<'a>,
    options: &'a ApplicationOptions,
    write: &'a Request,
    probe: Option<&'a Request>,
    next_id: u64,
    /// Counts the ends of services that no case has yet.
    services: ServiceWatch,
    /// Each attempt so far.
    all: Vec<Tried>,
}

impl Series<'_> {
    async fn try_faults(&mut self) -> Result<(), Trouble> {
        let faults = &self.options.faults;
        let mut is_blocked = false;
        for (number, &fault) in (1..).zip(faults) {
            if is_blocked {
                let why = text!("предыдущий сбой проверить не удалось", "an earlier fault could not be tested");
                self.all.push(Tried::untested(fault, why));
                continue;
            }
            self.harness.begin_case(number, faults.len(), &fault.title());
            is_blocked = !Box::pin(self.try_fault(fault, number == faults.len())).await?;
        }
        Ok(())
    }

    /// Tries a fault until it hits its aim. Returns whether the next fault can be tried.
    async fn try_fault(&mut self, fault: ApplicationFault, is_last: bool) -> Result<bool, Trouble> {
        let Series { harness, options, write, probe, .. } = *self;
        for attempt in 1..=ATTEMPTS {
            let load = Load::new(write, self.next_id, harness.env);
            let trial = Trial { harness, options, load: &load, probe, fault, attempt, is_last };
            let mut tried = Tried::new(fault);
            let outcome = Box::pin(trial.run(&mut tried, &mut self.services, self.all.last_mut())).await;
            self.next_id = load.next_id();

            let can_go_on = outcome.is_ok();
            let case = tried.judged(options);
            match outcome {
                Ok(Aim::Hit) => {}
                Ok(Aim::Missed(why)) if attempt < ATTEMPTS && case.findings.is_empty() => {
                    harness.announce_next_attempt(&why);
                    self.all.push(Tried { is_repeated: true, ..tried });
                    continue;
                }
                Ok(Aim::Missed(why)) | Err(Trouble::NotThere(why) | Trouble::NoValue(why)) => {
                    tried.case.doubt = Some(why);
                }
                Err(trouble) => return Err(trouble),
            }
            harness.announce_case(&tried.judged(options).brief());
            self.all.push(tried);
            return Ok(can_go_on);
        }
        Ok(true)
    }

    /// Looks at the rows of all cases and at the services once more. Returns how long ago the last fault was.
    async fn look_again(&mut self) -> Option<u64> {
        let env = self.harness.env;
        let last_fault_us = self.all.iter().filter_map(|tried| tried.fault_us).max()?;

        let own_rows = self.harness.final_rows().await;
        for tried in self.all.iter_mut().filter(|tried| tried.fault_us.is_some()) {
            let began_us = env.recorder.now_us();
            match stored::ids_in(tried.ids.clone(), self.options, env).await {
                Ok(ids) => tried.observed.rows.add_look(&tried.observed.requests, ids, began_us),
                Err(trouble) => {
                    tried.case.doubt.get_or_insert(trouble.into_text());
                    continue;
                }
            }
            if let Ok(own_rows) = &own_rows {
                tried.observed.lost_by_labrun = Some(tried.own_writes.compared_with(own_rows).lost.len() as u64);
            }
            let observation = stored::observation(&tried.ids, &tried.observed, self.options);
            tried.case.facts.push(self.harness.observed(began_us / 1000, observation));
        }

        let endings = take_endings(&mut self.services, env).await;
        self.all.iter_mut().rfind(|tried| tried.fault_us.is_some())?.add_endings(endings);
        Some((env.recorder.now_us() - last_fault_us) / 1000)
    }

    fn into_result(self, watched_ms: Option<u64>) -> Application {
        let options = self.options;
        let mut limits = limits_of_claim(options, self.harness);
        let mut cases = Vec::new();
        for tried in &self.all {
            let case = tried.judged(options);
            // An attempt that has missed its aim is of no interest, unless something was found later.
            if !tried.is_repeated || !case.findings.is_empty() || case.doubt.is_some() {
                cases.push(case);
                limits.extend(tried.bystanders.iter().map(|note| text!("{}: {note}", tried.case.fault.title())));
            }
        }

        Application {
            cases,
            max_outage_ms: options.targets.max_outage_ms,
            max_lost_writes: options.targets.max_lost_writes,
            left_out: ApplicationFault::ALL.into_iter().filter(|fault| !options.faults.contains(fault)).collect(),
            limits,
            watched_ms,
        }
    }
}

/// The services that have ended since the last call. The new watch begins first, so that no end falls between the two.
async fn take_endings(services: &mut ServiceWatch, env: &StepEnv<'_>) -> Vec<Ending> {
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
        env.faults.change_setting("synchronous_mode", json!(true), env).await?;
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
            "проверена только запись; если приложение использует LISTEN или блокировки сеанса, добавьте второй запрос в `probe`",
            "only writes were tested; if the application uses LISTEN or session locks, add a second request as `probe`"
        ));
    }
    limits
}
