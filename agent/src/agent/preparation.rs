//! What a leader settles before it stops, while its clients still write.

use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::node::Agent;
use crate::api::ARCHIVE_FAILS;
use crate::api::peers::{self, Access};
use crate::clock::Moment;
use crate::config::{Config, Settings};
use crate::controller::Event;
use crate::decide::{HOW_TO_FORCE, Handover, Occasion, Successor};
use crate::postgres::rehearsal::{Pace, ROUND};
use crate::postgres::{consumers, free_timeline};

/// How long a switchover waits for a consumer that shows no progress. A subscription reconnects within this time.
const PATIENCE: Duration = Duration::from_secs(6);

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
    let deadline = Instant::now() + handover.preparation_limit;
    // The consumers come last, because what is known about them is soon outdated.
    let (mut unfit, reasons): (Vec<_>, Vec<_>) =
        without_archive(config, settings, access, handover).await.into_iter().unzip();
    let mut rest = handover.clone();
    if handover.occasion == Occasion::Switchover {
        rest.successors.retain(|successor| !unfit.contains(&successor.name));
    }
    if rest.successors.is_empty() && !unfit.is_empty() {
        return Err(format!(
            "{}. The promotion could take a timeline number that is in use. Repair the archive. If that is how the command \
             reports a missing file, end it with `|| exit 1`. `labrun-agent ctl failover` skips this check",
            reasons.join(", and ")
        ));
    }
    reasons.iter().for_each(|why| tracing::warn!("{why}"));
    let lacking = without_slots(config, settings, &rest, deadline).await;
    unfit.extend(lacking.map_err(|why| format!("{why}. {HOW_TO_FORCE}"))?);
    Ok(unfit)
}

/// The successors whose archive fails or does not answer, each with the reason. Patroni and older agents reject the
/// question; their promotion asks.
async fn without_archive(
    config: &Config,
    settings: &Settings,
    access: &Access,
    handover: &Handover,
) -> Vec<(String, String)> {
    let archived = free_timeline::last_archived(config).await.unwrap_or_default();
    let query = format!("archived={archived}");
    // A stop cannot be refused, and the promotion would not wait longer either.
    if handover.occasion != Occasion::Switchover {
        return ask_successors(access, handover, &query, free_timeline::PATIENCE).await;
    }

    let deadline = Instant::now() + handover.preparation_limit;
    let failures = ask_successors(access, handover, &query, handover.preparation_limit).await;
    if failures.is_empty() || archived.is_empty() {
        return failures;
    }

    // The leader's own command shows whether that failure only means "no such file".
    let second_round = async {
        let code = free_timeline::code_for_missing_file(config, settings, &archived).await?;
        Some(ask_successors(access, handover, &format!("{query}&missing={code}"), handover.preparation_limit).await)
    };
    tokio::time::timeout_at(deadline, second_round).await.ok().flatten().unwrap_or(failures)
}

async fn ask_successors(access: &Access, handover: &Handover, query: &str, limit: Duration) -> Vec<(String, String)> {
    let mut questions = JoinSet::new();
    for Successor { name, api_url, .. } in handover.successors.iter().cloned() {
        let (access, url) = (access.clone(), api_url.trim_end_matches("/patroni").to_owned());
        let question = format!("{url}/archive?{query}");
        questions.spawn(async move {
            // An agent that hangs takes no part in the race.
            peers::call(&access, "GET", &format!("{url}/liveness"), None).await?;
            let how = match timeout(limit, peers::request(&access, "POST", &question, None)).await {
                Ok(Ok(reply)) if reply.code == ARCHIVE_FAILS => String::from_utf8_lossy(&reply.body).into_owned(),
                Ok(_) => return None,
                Err(_) => format!("has not answered within {} s", limit.as_secs()),
            };
            let why = format!("`restore_command` of {name} {how}");
            Some((name, why))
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
    let is_switchover = handover.occasion == Occasion::Switchover;
    let (mut is_first_round, mut was_prompt, mut patient_until) = (true, false, Instant::now() + PATIENCE);
    loop {
        let slots = consumers::survey(config, settings, handover).await?;
        let has_a_choice = is_switchover && slots.lacking.len() < handover.successors.len();
        // Other consumers may confirm at intervals. A stop that waits lets one confirmation pass, and its shutdown then
        // waits a whole interval for the next.
        if slots.at_risk.is_empty() || has_a_choice || !(is_switchover || slots.has_only_subscriptions().await?) {
            return Ok(slots.lacking);
        }
        if std::mem::take(&mut is_first_round) {
            tracing::warn!("the stop waits for logical consumers, because {}", slots.reasons());
        }
        let begun = Instant::now();
        let Some((pace, why)) = slots.round().await? else {
            // One confirmation may be the end of a backlog, or of a long interval.
            if std::mem::replace(&mut was_prompt, true) {
                return slots.confirmed_without_changes(PATIENCE).await.map(|()| Vec::new());
            }
            continue;
        };
        was_prompt = false;
        tokio::time::sleep_until(begun + ROUND).await;
        let more = match pace {
            // Nothing shows how it works off the last megabytes, which are in the buffers of the network.
            Pace::Receiving => handover.outage_limit,
            Pace::Prompt | Pace::CatchingUp => ROUND,
            // The shutdown would wait for it instead, without clients.
            Pace::Silent if !is_switchover => ROUND,
            Pace::Silent | Pace::FallingBehind | Pace::Absent => Duration::ZERO,
        };
        patient_until = patient_until.max(Instant::now() + more);
        if Instant::now() >= patient_until.min(deadline) {
            return Err(why);
        }
    }
}
