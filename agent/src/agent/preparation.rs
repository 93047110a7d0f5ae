//! What a leader settles before it stops, while its clients still write.

use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use super::node::Agent;
use crate::api::peers::{self, Access};
use crate::clock::Moment;
use crate::config::{Config, Settings};
use crate::controller::Event;
use crate::decide::{HOW_TO_FORCE, Handover, Occasion, Successor};
use crate::postgres::consumers;

/// Consumers that confirm within this time have no backlog.
const PROMPT: Duration = Duration::from_secs(1);

impl Agent {
    pub(super) fn prepare(&self, handover: Handover, since: Moment) {
        let (config, settings) = (self.controller.config().clone(), self.controller.view().settings.clone());
        let access = self.peers.borrow().clone();
        self.report(async move { Event::Prepared { since, unfit: run(&config, &settings, &access, &handover).await } });
    }
}

/// Returns the successors that must not take over, or why none may.
async fn run(
    config: &Config,
    settings: &Settings,
    access: &Access,
    handover: &Handover,
) -> Result<Vec<String>, String> {
    let (deadline, limit) = (Instant::now() + handover.preparation_limit, handover.preparation_limit.as_secs());
    // The consumers come last, because what is known about them is soon outdated.
    let mut unfit = without_archive(access, &handover.successors, deadline).await;
    let mut rest = handover.clone();
    rest.successors.retain(|successor| !unfit.contains(&successor.name));
    if rest.successors.is_empty() && !unfit.is_empty() {
        return Err(format!(
            "`restore_command` of {} has not answered within {limit} s, and the promotion would wait for it. Repair the \
             archive, or remove that setting to do without it",
            unfit.join(", ")
        ));
    }
    let lacking = without_slots(config, settings, &rest, deadline).await;
    unfit.extend(lacking.map_err(|why| format!("{why}. {HOW_TO_FORCE}"))?);
    Ok(unfit)
}

/// The successors whose archive does not answer. Patroni and older agents reject the question; their promotion asks.
async fn without_archive(access: &Access, successors: &[Successor], deadline: Instant) -> Vec<String> {
    let mut questions = JoinSet::new();
    for Successor { name, api_url, .. } in successors.iter().cloned() {
        let (access, url) = (access.clone(), api_url.trim_end_matches("/patroni").to_owned());
        questions.spawn(async move {
            // An agent that hangs takes no part in the race.
            peers::call(&access, "GET", &format!("{url}/liveness"), None).await?;
            let url = format!("{url}/archive");
            timeout_at(deadline, peers::request(&access, "POST", &url, None)).await.is_err().then_some(name)
        });
    }
    questions.join_all().await.into_iter().flatten().collect()
}

/// The successors that lack a slot, if another one has all. Otherwise the consumers must keep up.
async fn without_slots(
    config: &Config,
    settings: &Settings,
    handover: &Handover,
    deadline: Instant,
) -> Result<Vec<String>, String> {
    let mut is_first_round = true;
    loop {
        let slots = consumers::survey(config, settings, handover).await?;
        let has_a_choice = handover.occasion == Occasion::Switchover && slots.lacking.len() < handover.successors.len();
        if slots.at_risk.is_empty() || has_a_choice {
            return Ok(slots.lacking);
        }
        if is_first_round {
            tracing::warn!("the stop waits for logical consumers, because {}", slots.reasons());
        }
        // They get as much time as they will have when the clients are gone.
        let begun = Instant::now();
        match slots.confirmed(handover.outage_limit.min(deadline - begun).max(PROMPT)).await {
            // They may have worked off a backlog, during which another one has grown.
            Ok(()) if is_first_round && begun.elapsed() > PROMPT => {}
            Ok(()) => return Ok(Vec::new()),
            Err(why) if Instant::now() >= deadline => return Err(why),
            Err(_) => tokio::time::sleep_until(begun + PROMPT).await,
        }
        is_first_round = false;
    }
}
