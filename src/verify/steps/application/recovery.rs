//! After a fault: waits for the cluster, for the requests, and for what the sessions had.

use std::time::Duration;

use super::holdings::HoldingsWatch;
use super::request::REQUEST_LIMIT;
use super::standbys::{StandbyUse, StandbyWatch};
use super::trial::{Injected, Trial};
use super::tried::Tried;
use crate::steps::clients;
use crate::steps::harness::OwnClients;
use labrun_lab::model::{ApplicationFault, Budget};
use labrun_lab::results::application::{Case, Finding, FindingKind};
use labrun_lab::results::clients::Clients;
use labrun_lab::text;
use labrun_record::application::{USUAL_DELAY, USUAL_PATIENCE, back_at_us, is_steady};

/// The least time that an application gets. It shows whether requests fail or get no answer.
const LEAST_PATIENCE: Duration = Duration::from_secs(12);
/// How long it gets to finish a series of successes that has begun, or to store anything again, after its time is over.
pub(super) const OVERTIME: Duration = Duration::from_secs(60);
/// A request that is open for longer hangs, although it has not failed yet.
const HANGING_US: u64 = 2_000_000;

impl Trial<'_> {
    pub(super) fn now_us(&self) -> u64 {
        self.harness.env.recorder.now_us()
    }

    pub(super) fn since(&self, at_us: u64) -> Duration {
        Duration::from_micros(self.now_us().saturating_sub(at_us))
    }

    /// The time that an outage may last, from the fault if the lab has a target, and otherwise from the cluster's return.
    pub(super) fn allowed_outage(&self) -> Duration {
        self.options.targets.max_outage_ms.map_or(USUAL_PATIENCE, Duration::from_millis)
    }

    /// What is left of that time.
    fn patience(&self, fault: &Injected, cluster_back_us: u64) -> Duration {
        let began_us = if self.options.targets.max_outage_ms.is_some() { fault.done_us } else { cluster_back_us };
        self.allowed_outage().saturating_sub(self.since(began_us)).max(LEAST_PATIENCE)
    }

    /// Returns when labrun's own client wrote again. If it does not, the case gets a finding.
    pub(super) async fn until_cluster_is_back(
        &self,
        clients: &OwnClients<'_>,
        fault: &Injected,
        case: &mut Case,
    ) -> Option<u64> {
        let path = self.own_client().path();
        let acked_at_fault = clients.counts(&path).acked;
        let limit = self.harness.limit(Budget::Failover) + self.harness.routing_limit();

        let status = text!("ожидание кластера", "waiting for the cluster");
        let is_back = self.harness.until(&status, limit, || {
            let counts = clients.counts(&path);
            let has_leader = !self.fault.changes_leader() || counts.last_by.as_ref() != Some(&fault.former_leader);
            // One write may have been acknowledged just before the fault.
            has_leader && counts.acked >= acked_at_fault + 2
        });
        if is_back.await {
            return Some(self.now_us());
        }

        let symptom = text!(
            "сам кластер не принимал записи ещё через {} с после сбоя",
            "the cluster itself accepted no writes {} s after the fault",
            self.since(fault.at_us).as_secs()
        );
        case.findings.push(Finding::new(FindingKind::Cluster, self.harness.with_diagnosis(symptom).await));
        None
    }

    /// While the fault lasts: whether and when the application comes back.
    pub(super) async fn watch_recovery(
        &self,
        fault: &Injected,
        cluster_back_us: u64,
        standbys: &StandbyWatch,
        tried: &mut Tried,
    ) {
        // Until the former leader runs as a standby and HAProxy has noticed that, new sessions can still go astray.
        if self.fault == ApplicationFault::Switchover {
            let _ = self.harness.until_ready().await;
        }
        if self.load.request.is_none() {
            let status = text!("наблюдение за приложением", "watching the application");
            self.harness.let_pass(&status, USUAL_DELAY).await;
            tried.observed.probe_error = self.probe_error().await;
            return;
        }
        let mut is_back = self.until_steady(self.patience(fault, cluster_back_us)).await;
        let back_us = self.load.with_ended(|ended| back_at_us(ended, fault.at_us, cluster_back_us));

        // A single client may use only one connection of the pool, so the others are still to be tested.
        if is_back && self.fault == ApplicationFault::Switchover {
            self.load.set_light(false);
            is_back = self.until_steady(self.patience(fault, cluster_back_us)).await;
        }

        tried.case.is_back = is_back;
        if !is_back {
            tried.case.application_back_ms = Some((self.now_us() - fault.at_us) / 1000);
            return self.explain_failures(standbys, tried).await;
        }
        tried.case.application_back_ms = Some((back_us - fault.at_us) / 1000);
        tried.observed.back_us = Some(back_us);
        tried.observed.probe_error = self.probe_error().await;
    }

    /// Waits for the locks and listeners that the application had. This must happen while the fault lasts, too: a session that
    /// hangs gets an error only when the former leader returns, and after a real failover that may never happen.
    pub(super) async fn watch_holdings(&self, fault: &Injected, holdings: &HoldingsWatch<'_>, tried: &mut Tried) {
        let Some(cluster_back_us) = tried.observed.cluster_back_us.filter(|_| tried.may_work()) else { return };
        if holdings.before.count() == 0 || tried.observed.lacking.count() > 0 || tried.observed.relapse_us.is_some() {
            return;
        }

        let began_ms = self.now_us() / 1000;
        let (lacking, observation) = match holdings.until_restored(self.patience(fault, cluster_back_us)).await {
            Ok(found) => found,
            Err(trouble) => {
                tried.case.doubt = Some(trouble.into_text());
                return;
            }
        };
        if lacking.count() > 0 || !tried.has_seen_holdings {
            tried.case.facts.push(self.harness.observed(began_ms, observation));
        }
        tried.has_seen_holdings = true;
        tried.observed.lacking = lacking;
    }

    /// After the fault is undone: the return of the former leader is an event of its own, and a timer of the application can
    /// fire late.
    pub(super) async fn watch_aftermath(&self, is_final: bool, standbys: &StandbyWatch, tried: &mut Tried) {
        let Some(cluster_back_us) = tried.observed.cluster_back_us.filter(|_| tried.may_work()) else { return };
        if is_final {
            let status = text!("наблюдение за поздними последствиями", "watching for late effects");
            self.harness.let_pass(&status, USUAL_PATIENCE.saturating_sub(self.since(cluster_back_us))).await;
        }

        let since_us = self.now_us();
        if self.load.request.is_some() && !self.until_steady(self.allowed_outage().max(LEAST_PATIENCE)).await {
            tried.observed.relapse_us = Some(since_us);
            return self.explain_failures(standbys, tried).await;
        }

        let patience = self.allowed_outage().max(USUAL_PATIENCE).saturating_sub(self.since(cluster_back_us));
        let began_ms = since_us / 1000;
        let (seen, found) = standbys.until_left(self.harness, patience.max(LEAST_PATIENCE)).await;
        match found {
            StandbyUse::Harmless(bystanders) if bystanders.is_empty() => return,
            StandbyUse::Harmless(bystanders) => tried.outside_claim.extend(bystanders),
            StandbyUse::Refused(refused) => tried.observed.refused = Some(refused),
            StandbyUse::Unknown(why) => tried.case.doubt = Some(why),
        }
        // Only the sessions are evidence. What follows from them is in the case.
        let seen = Clients { sessions: seen.sessions, unread: seen.unread, ..Clients::default() };
        tried.case.facts.push(self.harness.observed(began_ms, clients::observation(&seen, self.harness.env.world)));
    }

    /// Requests fail, perhaps because their sessions are on a standby.
    async fn explain_failures(&self, standbys: &StandbyWatch, tried: &mut Tried) {
        let env = self.harness.env;
        let began_ms = env.recorder.now_ms();
        let seen = clients::read(env.world).await;
        tried.case.facts.push(self.harness.observed(began_ms, clients::observation(&seen, env.world)));

        let observed = &mut tried.observed;
        observed.had_readers = standbys.had_readers();
        for sessions in seen.sessions.into_iter().filter(|sessions| sessions.on_standby) {
            match observed.on_standbys.iter_mut().find(|(node, _)| *node == sessions.node) {
                Some((_, count)) => *count += sessions.count,
                None => observed.on_standbys.push((sessions.node, sessions.count)),
            }
        }
    }

    /// Waits for a series of successes that begins within `patience`, and returns whether it came.
    async fn until_steady(&self, patience: Duration) -> bool {
        let since_us = self.now_us();
        let deadline_us = since_us + crate::deadlines::millis(patience) * 1000;

        let status = text!("ожидание приложения", "waiting for the application");
        let mut wait = self.harness.wait(patience + OVERTIME);
        loop {
            let is_steady = self.load.with_ended(|ended| is_steady(ended, since_us));
            let has_old_request =
                self.load.oldest_open_us().is_some_and(|sent_us| self.now_us() - sent_us > HANGING_US);
            if is_steady && !has_old_request {
                return true;
            }
            let has_failed_late = self.load.last_failure_us() > Some(deadline_us);
            if has_failed_late || !wait.again(&status).await {
                return is_steady;
            }
        }
    }

    /// The last error of the second request, unless it succeeds within its time.
    pub(super) async fn probe_error(&self) -> Option<String> {
        let probe = self.probe?;
        let env = self.harness.env;
        let status = text!("ожидание второго запроса", "waiting for the second request");
        let mut wait = self.harness.wait(USUAL_DELAY + REQUEST_LIMIT).every(Duration::from_millis(500));
        let mut shell = None;
        loop {
            let error = match probe.send(self.load.first_id, &mut shell, env.world).await {
                Ok(answer) => answer.outcome.error()?.to_owned(),
                Err(why) => why.en().to_owned(),
            };
            if !wait.again(&status).await {
                return Some(env.recorder.masked(error));
            }
        }
    }
}
