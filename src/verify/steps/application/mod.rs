//! Sends requests to an application during one fault after another, and compares its answers with the stored rows.

mod aim;
mod load;
mod request;
mod stored;
mod trial;

use serde_json::json;

use self::load::Load;
use self::request::Request;
use self::trial::Trial;
use super::stage::{Stage, announce, clients};
use super::{ActionResult, Attempt, Reply, StepEnv, Trouble, Unmet};
use crate::Observation;
use crate::deadlines::millis;
use labrun_lab::design::Design;
use labrun_lab::model::{ApplicationFault, ApplicationOptions, ApplicationStep, Lang};
use labrun_lab::results::application::{ACTION, Application, Case};
use labrun_lab::{Text, text};
use labrun_record::Source;
use labrun_record::application;

pub(super) async fn run(step: &ApplicationStep, env: &StepEnv<'_>) -> Attempt {
    let options = step.options(&env.context())?;
    let design =
        env.design().await.ok_or_else(|| Trouble::NoValue(text!("топология неизвестна", "the topology is unknown")))?;
    let mut timing = env.world.deployment().timing().clone();
    timing.ttl_ms = timing.ttl_ms.max(millis(design.settings.ttl));

    let write = Request::prepare(&options.write, env).await?;
    let probe = match &options.probe {
        Some(probe) => Some(Request::prepare(probe, env).await?),
        None => None,
    };
    let mut next_id = stored::first_free_id(&options, env).await?;
    let addresses = clients(&design, env).addresses;

    let faults = faults(&options, &design);
    let mut cases: Vec<Case> = Vec::new();
    let mut obstacle: Option<Text> = None;
    for (number, &fault) in (1..).zip(&faults) {
        let mut case = Case::new(fault);
        if obstacle.is_some() {
            case.doubt = Some(text!("предыдущий сбой проверить не удалось", "an earlier fault could not be tested"));
            cases.push(case);
            continue;
        }

        let label = text!("{number} из {}, {}", "{number} of {}, {}", faults.len(), fault.title());
        let load = Load::new(&write, next_id, env);
        let stage = Stage { env, timing: &timing, label };
        let trial = Trial {
            stage,
            design: &design,
            options: &options,
            addresses: &addresses,
            load: &load,
            probe: probe.as_ref(),
            fault,
        };
        match Box::pin(trial.run(&mut case)).await {
            Ok(()) => {}
            Err(Trouble::NotThere(why) | Trouble::NoValue(why)) => {
                case.doubt = Some(why.clone());
                obstacle = Some(why);
            }
            Err(trouble) => return Err(trouble),
        }
        announce(text!("{}: {}", trial.stage.label, case.brief()), env);
        next_id = load.next_id();
        cases.push(case);
    }

    let result = Application { cases, max_outage_ms: options.max_outage_ms, limits: limits(&options, &design) };
    let doubt = result.doubt().map(|why| Unmet { is_undefined: true, ..why.into() });
    let unmet = result.failure().map(Unmet::from).or(doubt);
    let observation = Observation {
        node: None,
        role: None,
        source: Source::Step { action: ACTION.to_owned(), command: None },
        output: application::table(&result).plain_text(Lang::En).trim_end().to_owned(),
        value: json!(result),
    };
    Ok(ActionResult { reply: Reply::Answer, observation, unmet, caveat: None, answer: None })
}

fn faults(options: &ApplicationOptions, design: &Design) -> Vec<ApplicationFault> {
    if let Some(chosen) = &options.faults {
        return chosen.clone();
    }
    let is_possible = |fault: &ApplicationFault| !fault.aims_at_commit() || design.settings.sync_mode.is_on();
    ApplicationFault::ALL.into_iter().filter(is_possible).collect()
}

/// The mistakes that the route, the cluster's mode or the options keep hidden.
fn limits(options: &ApplicationOptions, design: &Design) -> Vec<Text> {
    let mut limits = design.routes.hidden_mistakes_of_clients();

    let tried = faults(options, design);
    let left_out: Vec<Text> =
        ApplicationFault::ALL.into_iter().filter(|fault| !tried.contains(fault)).map(ApplicationFault::title).collect();
    if options.faults.is_none() && !left_out.is_empty() {
        limits.push(text!(
            "без `synchronous_mode` labrun не может задержать COMMIT, поэтому не проверено, что делает приложение после ошибки в нём",
            "without `synchronous_mode`, labrun cannot hold a COMMIT, so it was not tested what the application does after an error in one"
        ));
    } else if !left_out.is_empty() {
        limits.push(text!(
            "из-за `faults` приложение не проверено при сбоях: {}",
            "because of `faults`, the application was not tested with: {}",
            Text::join(&left_out, "; ")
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
