//! One attempt of a fault: the application works, the fault is injected and undone, and the rows are read.

use std::ops::Range;

use super::load::Load;
use super::request::Request;
use super::standbys::StandbyWatch;
use super::{choose_mode, take_endings};
use crate::steps::Trouble;
use crate::steps::harness::{ATTEMPTS, Aim, Harness, OwnClients, OwnWrites};
use crate::steps::service_ends::ServiceWatch;
use crate::workload::{GIVE_UP, Judged, KeptSession};
use labrun_lab::model::{ApplicationFault, ApplicationOptions, FaultKind};
use labrun_lab::results::application::Case;
use labrun_lab::{Text, text};
use labrun_record::application::{Ending, Observed, judge, outage_start_us};
use labrun_topology::Service;

pub(super) struct Trial<'a> {
    pub harness: &'a Harness<'a>,
    pub options: &'a ApplicationOptions,
    pub load: &'a Load<'a>,
    pub probe: Option<&'a Request>,
    pub fault: ApplicationFault,
    /// Its number, from 1.
    pub attempt: u32,
    /// Whether no other fault follows.
    pub is_last: bool,
}

/// All that is known about an attempt. It can still grow until the end of the step.
pub(super) struct Tried {
    /// Its times and its evidence, without findings about the application.
    pub case: Case,
    pub observed: Observed,
    /// When labrun began the fault, if it did.
    pub fault_us: Option<u64>,
    /// The ids of its requests.
    pub ids: Range<u64>,
    pub own_writes: OwnWrites,
    /// The clients that have not followed the leader, although no write of theirs was refused.
    pub bystanders: Vec<Text>,
    /// Whether it has missed its aim, and another attempt followed.
    pub is_repeated: bool,
}

impl Tried {
    pub fn new(fault: ApplicationFault) -> Tried {
        Tried {
            case: Case::new(fault),
            observed: Observed::default(),
            fault_us: None,
            ids: 0..0,
            own_writes: OwnWrites::default(),
            bystanders: Vec::new(),
            is_repeated: false,
        }
    }

    pub fn untested(fault: ApplicationFault, why: Text) -> Tried {
        Tried { case: Case { doubt: Some(why), ..Case::new(fault) }, ..Tried::new(fault) }
    }

    /// The case with what has been found so far.
    pub fn judged(&self, options: &ApplicationOptions) -> Case {
        judge(&self.case, &self.observed, options.targets)
    }

    pub fn add_endings(&mut self, endings: Vec<Ending>) {
        for ending in endings {
            match self.observed.endings.iter_mut().find(|known| known.node == ending.node) {
                Some(known) => known.times += ending.times,
                None => self.observed.endings.push(ending),
            }
        }
    }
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
        previous: Option<&mut Tried>,
    ) -> Result<Aim, Trouble> {
        let harness = self.harness;
        if self.fault.aims_at_commit() && !harness.design.can_be_synchronous() {
            tried.case.doubt = Some(text!(
                "чтобы задержать COMMIT, нужна реплика, которой теги позволяют быть синхронной",
                "to hold a COMMIT, labrun needs a standby whose tags let it be synchronous"
            ));
            return Ok(Aim::Hit);
        }
        tried.observed.node = self.load.request.node.clone();
        tried.observed.is_synchronous = choose_mode(self.fault, harness).await?;
        harness.until_ready_for_fault().await?;

        // Before the first request, only the sessions that the application keeps are open.
        let standbys = StandbyWatch::begin(harness.env.world).await;
        let name = format!("application-{}", self.fault.word());
        let clients = harness.start_clients(&name, self.attempt, &[], vec![self.own_client()]).await?;

        let under_load = async {
            let mut previous = previous.filter(|previous| previous.fault_us.is_some());
            self.until_working(&clients, previous.as_deref_mut()).await?;
            let endings = take_endings(services, harness.env).await;
            match previous {
                Some(previous) => previous.add_endings(endings),
                None => tried.add_endings(endings),
            }
            self.inject_and_watch(&clients, &standbys, tried).await
        };
        let aim = Box::pin(self.load.during(under_load)).await;
        let compared = Box::pin(self.compare(&clients, tried)).await;
        tried.own_writes = clients.finish().await;

        tried.add_endings(take_endings(services, harness.env).await);
        let aim = aim?;
        compared?;
        self.restart_unless_sound(tried, services).await?;
        Ok(aim)
    }

    /// The client that shows when the cluster is back: it has a time limit, and connects again after any error.
    pub(super) fn own_client(&self) -> KeptSession {
        KeptSession { addresses: self.harness.clients.addresses.clone(), time_limit: Some(GIVE_UP) }
    }

    async fn inject_and_watch(
        &self,
        clients: &OwnClients<'_>,
        standbys: &StandbyWatch,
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
        let aim = self.inject(&former_leader, &view, clients, &mut tried.case).await;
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
            Ok(aim)
        };
        self.while_looking_at_rows(watching).await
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

    /// After the last request: waits for the rows, and reads those of labrun's own client.
    async fn compare(&self, clients: &OwnClients<'_>, tried: &mut Tried) -> Result<(), Trouble> {
        let Some(fault_us) = tried.fault_us else { return Ok(()) };
        tried.case.facts.push(self.harness.observed(fault_us / 1000, self.load.observation(fault_us)));

        let own = clients.compare().await?;
        tried.case.facts.push(own.fact);
        tried.observed.lost_by_labrun = own.judged.lost_count();

        tried.ids = self.load.first_id..self.load.next_id();
        tried.observed.requests = self.load.all();
        let has_stalled = self.until_rows_have_arrived(tried.observed.cluster_back_us.unwrap_or(fault_us)).await;
        tried.observed.rows = self.load.rows();
        tried.observed.has_stalled = has_stalled?;
        Ok(())
    }

    /// The next fault must meet an application that works. The service with the mistake can stand behind the one that got the
    /// requests.
    async fn restart_unless_sound(&self, tried: &mut Tried, services: &mut ServiceWatch) -> Result<(), Trouble> {
        let observed = &tried.observed;
        let is_stuck = observed.relapse_us.is_some() || observed.has_stalled || observed.refused.is_some();
        if tried.case.is_back && !is_stuck && observed.probe_error.is_none() {
            return Ok(());
        }

        let env = self.harness.env;
        let deployment = env.world.deployment();
        let generic = deployment.nodes.iter().filter(|node| matches!(node.service, Service::Generic { .. }));
        let names: Vec<String> =
            generic.map(|node| node.name.clone()).filter(|name| !deployment.plan.clients.contains(name)).collect();
        if names.is_empty() {
            return Ok(());
        }

        self.harness.inject(FaultKind::Restart, &names).await?;
        *services = ServiceWatch::begin(env.world, env.faults).await;
        tried.case.remarks.push(text!("затем labrun перезапустил {}", "labrun then restarted {}", names.join(", ")));
        Ok(())
    }
}
