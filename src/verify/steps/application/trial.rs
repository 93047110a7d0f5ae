//! One attempt of a fault: the application works, the fault is injected and undone, and the rows are read.

use super::connections::ConnectionRate;
use super::holdings::{self, HoldingsWatch};
use super::load::Load;
use super::logs::LogMarks;
use super::request::Request;
use super::restarts::Restarts;
use super::rules::Rules;
use super::standbys::StandbyWatch;
use super::tried::Tried;
use super::{choose_mode, services_of, take_endings};
use crate::steps::Trouble;
use crate::steps::harness::{ATTEMPTS, Aim, Harness, OwnClients, alongside};
use crate::steps::service_ends::ServiceWatch;
use crate::workload::{GIVE_UP, Judged, KeptSession};
use labrun_lab::model::{ApplicationFault, ApplicationOptions, FaultKind};
use labrun_lab::results::application::FindingKind;
use labrun_lab::{Text, text};
use labrun_record::application::outage_start_us;

/// The findings after which a service does not work as before, although requests may succeed.
const LASTING_FINDINGS: [FindingKind; 3] =
    [FindingKind::StaysDown, FindingKind::LosesLock, FindingKind::StopsListening];

pub(super) struct Trial<'a> {
    pub harness: &'a Harness<'a>,
    pub options: &'a ApplicationOptions,
    pub load: &'a Load<'a>,
    pub probe: Option<&'a Request>,
    pub rules: &'a Rules<'a>,
    pub restarts: &'a Restarts<'a>,
    pub fault: ApplicationFault,
    /// Its number, from 1.
    pub attempt: u32,
    /// Whether no other fault follows.
    pub is_last: bool,
}

/// The fault, once it is injected.
pub(super) struct Injected {
    /// When labrun began it.
    pub at_us: u64,
    /// When it was in effect. In containers, or on a busy machine, that can be seconds later.
    pub done_us: u64,
    pub former_leader: String,
}

impl Trial<'_> {
    /// Fills in `tried` as far as it gets. Whatever goes wrong before the fault belongs to the `previous` attempt.
    pub async fn run(
        &self,
        tried: &mut Tried,
        services: &mut ServiceWatch,
        mut previous: Option<&mut Tried>,
    ) -> Result<Aim, Trouble> {
        let harness = self.harness;
        if let Some(why) = self.obstacle() {
            tried.case.doubt = Some(why);
            return Ok(Aim::Hit);
        }
        tried.observed.node = self.load.request.map_or_default(|request| request.node.clone());
        tried.observed.is_without_requests = self.load.request.is_none();
        tried.observed.is_synchronous = choose_mode(self.fault, harness).await?;
        harness.until_ready_for_fault().await?;

        // Before the first request, only the sessions that the application keeps are open.
        let standbys = StandbyWatch::begin(harness.env.world).await;
        let first_look = holdings::look(harness, true).await?;
        let mut logs = LogMarks::set(harness.env.world).await;
        let name = match tried.case.round {
            Some(round @ 2..) => format!("application-round-{round}-{}", self.fault.word()),
            _ => format!("application-{}", self.fault.word()),
        };
        let clients = harness.start_clients(&name, self.attempt, &[], vec![self.own_client()]).await?;

        let under_load = async {
            self.until_working(&clients, previous.as_deref_mut()).await?;
            let holdings = HoldingsWatch::begin(harness, &first_look).await?;
            self.collect_ends(services, previous.unwrap_or(tried)).await;

            logs = LogMarks::set(harness.env.world).await;
            let rate = ConnectionRate::default();
            let watching = Box::pin(self.inject_and_watch(&clients, &standbys, &holdings, tried));
            let aim = alongside(watching, rate.watch(harness.env.world)).await;
            tried.case.connections_per_s = rate.highest();
            aim
        };
        let aim = Box::pin(self.load.during(under_load)).await;
        let compared = Box::pin(self.compare(&clients, tried)).await;
        tried.own_writes = clients.finish().await;

        self.collect_ends(services, tried).await;
        tried.case.logs = logs.excerpts(harness.env).await;
        let aim = aim?;
        compared?;
        self.restart_unless_sound(tried, services).await?;
        Ok(aim)
    }

    /// Why this fault cannot be tried in this lab.
    fn obstacle(&self) -> Option<Text> {
        if self.fault.needs_requests() && self.load.request.is_none() {
            return Some(text!("для этого сбоя нужны запросы из `write`", "this fault needs the requests of `write`"));
        }
        if self.fault.aims_at_commit() && !self.harness.design.can_be_synchronous() {
            return Some(text!(
                "чтобы задержать COMMIT, нужна реплика, которой теги позволяют быть синхронной",
                "to hold a COMMIT, labrun needs a standby whose tags let it be synchronous"
            ));
        }
        None
    }

    /// Gives `tried` the ends of services since the last call, with their restarts.
    async fn collect_ends(&self, services: &mut ServiceWatch, tried: &mut Tried) {
        tried.observed.downtimes.extend(self.restarts.take(self.allowed_outage()).await);
        tried.add_endings(take_endings(services, self.harness.env).await);
    }

    /// The client that shows when the cluster is back: it has a time limit, and connects again after any error.
    pub(super) fn own_client(&self) -> KeptSession {
        KeptSession { addresses: self.harness.clients.addresses.clone(), time_limit: Some(GIVE_UP) }
    }

    async fn inject_and_watch(
        &self,
        clients: &OwnClients<'_>,
        standbys: &StandbyWatch,
        holdings: &HoldingsWatch<'_>,
        tried: &mut Tried,
    ) -> Result<Aim, Trouble> {
        let env = self.harness.env;
        let view = env.world.cluster().await;
        let Some(former_leader) = view.leader.clone() else {
            return Err(Trouble::NotThere(text!("лидера нет", "there is no leader")));
        };

        self.take_aim().await;
        let at_us = env.recorder.now_us();
        tried.fault_us = Some(at_us);
        let aim = self.inject(&former_leader, &view, clients, tried).await;
        let fault = Injected { at_us, done_us: env.recorder.now_us(), former_leader };
        let aim = match aim {
            Ok(aim) => aim,
            Err(trouble) => {
                // The first trouble says more than one of undoing a fault that was never injected.
                let _ = self.undo(&fault.former_leader).await;
                return Err(trouble);
            }
        };

        let cluster_back_us = self.until_cluster_is_back(clients, &fault, &mut tried.case).await;
        tried.observed.cluster_back_us = cluster_back_us;
        let is_final = self.is_last && (aim == Aim::Hit || self.attempt == ATTEMPTS);

        let watching = async {
            if let Some(back_us) = cluster_back_us {
                self.watch_recovery(&fault, back_us, standbys, tried).await;
                self.watch_holdings(&fault, holdings, tried).await;
            }
            // The return of the former leader must not end the outage that is measured.
            self.measure(&clients.stop().await?, &fault, tried);
            self.undo(&fault.former_leader).await?;
            self.harness.until_all_are_back().await.map_err(|why| {
                Trouble::NotThere(text!(
                    "после отмены сбоя кластер не стал готов: {why}",
                    "the cluster did not become ready after the fault was undone: {why}"
                ))
            })?;
            self.watch_aftermath(is_final, standbys, tried).await;
            self.watch_holdings(&fault, holdings, tried).await;
            Ok(aim)
        };
        alongside(watching, self.keep_looking(holdings)).await
    }

    /// Makes the times count from the first effect of the fault.
    fn measure(&self, own: &Judged, fault: &Injected, tried: &mut Tried) {
        let gap = own.judgement.paths.get(&self.own_client().path()).and_then(|path| path.gap);
        let injection_us = fault.at_us..=fault.done_us;
        let began_us = self.load.with_ended(|ended| outage_start_us(ended, injection_us, gap.map(|gap| gap.from_us)));
        tried.observed.began_us = began_us;

        if let (Some(gap), Some(seen_us)) = (gap, tried.observed.cluster_back_us) {
            tried.case.cluster_back_ms = Some(gap.to_us.min(seen_us).saturating_sub(began_us) / 1000);
        }
        let injection_ms = (began_us - fault.at_us) / 1000;
        tried.case.application_back_ms = tried.case.application_back_ms.map(|ms| ms.saturating_sub(injection_ms));
    }

    /// After the last request: waits for the rows, reads those of labrun's own client, and tests the rules.
    async fn compare(&self, clients: &OwnClients<'_>, tried: &mut Tried) -> Result<(), Trouble> {
        let Some(fault_us) = tried.fault_us else { return Ok(()) };
        if self.load.request.is_some() {
            tried.case.facts.push(self.harness.observed(fault_us / 1000, self.load.observation(fault_us)));
        }

        let own = clients.compare().await?;
        tried.case.facts.push(own.fact);
        tried.observed.lost_by_labrun = own.judged.lost_count();

        tried.ids = self.load.first_id..self.load.next_id();
        tried.observed.requests = self.load.all();
        let has_stalled = self.until_rows_have_arrived(tried.observed.cluster_back_us.unwrap_or(fault_us)).await;
        tried.observed.rows = self.load.rows();
        tried.observed.has_stalled = has_stalled?;
        tried.observed.broken_rules = self.rules.newly_broken().await?;
        Ok(())
    }

    /// The next fault must meet an application that works. The service with the mistake can stand behind the one that got the
    /// requests.
    async fn restart_unless_sound(&self, tried: &mut Tried, services: &mut ServiceWatch) -> Result<(), Trouble> {
        let observed = &tried.observed;
        let is_stuck = observed.relapse_us.is_some() || observed.has_stalled || observed.refused.is_some();
        let is_damaged = tried.judged(self.options).findings.iter().any(|it| LASTING_FINDINGS.contains(&it.kind));
        if tried.may_work() && !is_stuck && !is_damaged && observed.probe_error.is_none() {
            return Ok(());
        }

        let env = self.harness.env;
        let names = services_of(env.world);
        if names.is_empty() {
            return Ok(());
        }

        self.harness.inject(FaultKind::Restart, &names).await?;
        *services = ServiceWatch::begin(env.world, env.faults).await;
        self.restarts.begin().await;
        tried.case.remarks.push(text!("затем labrun перезапустил {}", "labrun then restarted {}", names.join(", ")));
        Ok(())
    }
}
