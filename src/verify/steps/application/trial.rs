//! One fault: the application works, the fault is injected, and the cluster and the application come back.

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use tokio::time::Instant;

use super::load::Load;
use super::request::{REQUEST_LIMIT, Request};
use super::stored;
use crate::Observation;
use crate::steps::service_ends::ServiceWatch;
use crate::steps::stage::{Outside, Stage};
use crate::steps::{Trouble, clients};
use crate::workload::{GIVE_UP, KeptSession, Outsiders};
use labrun_lab::design::Design;
use labrun_lab::model::{ApplicationFault, ApplicationOptions, Budget, FaultKind};
use labrun_lab::results::application::{Case, Finding, FindingKind};
use labrun_lab::{Text, text};
use labrun_record::Source;
use labrun_record::application::judge;
use labrun_record::application::{Observed, back_at_us, is_steady, outage_start_us};
use labrun_record::history::most_frequent_error;
use labrun_topology::Service;

/// How long an application gets after the cluster is back, unless the lab has a target. Common pools wait 30 s themselves.
const USUAL_PATIENCE: Duration = Duration::from_secs(30);
/// The least such time. It shows whether requests fail or get no answer.
const LEAST_PATIENCE: Duration = Duration::from_secs(12);
/// How long it gets to work before a fault, and to finish a series of successes that has begun.
const STEADY_LIMIT: Duration = Duration::from_secs(60);
/// How long it gets to store what it has acknowledged, and to answer the second request again.
const DELAY_LIMIT: Duration = Duration::from_secs(10);

pub(super) struct Trial<'a> {
    pub stage: Stage<'a>,
    pub design: &'a Design,
    pub options: &'a ApplicationOptions,
    /// Where labrun's own client connects.
    pub addresses: &'a [String],
    pub load: &'a Load<'a>,
    pub probe: Option<&'a Request>,
    pub fault: ApplicationFault,
}

/// The fault, once it is injected.
struct Injected {
    /// When labrun began it.
    at_us: u64,
    /// When it was in effect. In containers, or on a busy machine, that can be seconds later.
    done_us: u64,
    former_leader: String,
}

impl Trial<'_> {
    /// Fills in `case` as far as it gets.
    pub async fn run(&self, case: &mut Case) -> Result<(), Trouble> {
        let env = self.stage.env;
        let is_synchronous = self.design.settings.sync_mode.is_on();
        if self.fault.aims_at_commit() && !is_synchronous {
            case.doubt = Some(text!("для этого сбоя нужен `synchronous_mode`", "this fault needs `synchronous_mode`"));
            return Ok(());
        }
        let unready = |why| Trouble::NotThere(text!("кластер не готов: {why}", "the cluster is not ready: {why}"));
        self.stage.until_ready().await.map_err(unready)?;

        let start =
            json!({"name": self.workload(), "table": "labrun_application", "paths": ["direct"], "every": "50ms"});
        let start = serde_json::from_value(start).map_err(|error| Trouble::Infra(Text::of(error)))?;
        let outside = Outside::new(env.world.dial());
        let outsiders = Outsiders { dial: Arc::clone(&outside) as _, sessions: vec![self.own_client()] };
        env.workloads.start_sql(&start, outsiders, env).await?;

        let done = Box::pin(self.under_load(&outside, case)).await;
        env.workloads.forget(&self.workload()).await;
        done
    }

    fn workload(&self) -> String {
        format!("application-{}", json!(self.fault).as_str().unwrap_or_default())
    }

    /// The client that shows when the cluster is back: it has a time limit, and connects again after any error.
    fn own_client(&self) -> KeptSession {
        KeptSession { addresses: self.addresses.to_vec(), time_limit: Some(GIVE_UP) }
    }

    async fn under_load(&self, outside: &Outside, case: &mut Case) -> Result<(), Trouble> {
        let env = self.stage.env;
        let node = self.load.request.node.clone();
        let mut observed =
            Observed { node, is_synchronous: self.design.settings.sync_mode.is_on(), ..Observed::default() };
        let mut services = ServiceWatch::default();
        let mut injected = None;

        let watching = async {
            self.until_working().await?;
            services = ServiceWatch::begin(env.world, env.faults).await;
            observed.had_readers = clients::read(env.world).await.sessions.iter().any(|sessions| sessions.on_standby);

            let view = env.world.cluster().await;
            let former_leader =
                view.leader.clone().ok_or_else(|| Trouble::NotThere(text!("лидера нет", "there is no leader")))?;
            self.take_aim().await;
            let at_us = env.recorder.now_us();
            let fault = injected.insert(Injected { at_us, done_us: at_us, former_leader });
            self.inject(&fault.former_leader, &view, outside, case).await?;
            fault.done_us = env.recorder.now_us();
            self.watch_return(fault, &mut observed, case).await;
            Ok(())
        };
        let watched = Box::pin(self.load.during(watching)).await;
        let Some(fault) = injected else { return watched };

        let began_ms = fault.at_us / 1000;
        case.facts.push(env.recorder.observed(env.scope_name, began_ms, self.load.observation(fault.at_us)));
        services.look(env.world, env.faults).await;
        observed.endings = services.endings(env.world).await;
        env.workloads.stop_unread(&self.workload()).await?;
        self.undo(&fault.former_leader).await?;
        watched?;

        Box::pin(self.judge(&fault, observed, case)).await?;
        let is_sound = case.is_back && case.findings.iter().all(|finding| finding.kind != FindingKind::ProbeFails);
        if !is_sound {
            self.restart_services(case).await?;
        }
        Ok(())
    }

    /// Before the fault, all must work: the request, the query that finds its rows, and the second request.
    async fn until_working(&self) -> Result<(), Trouble> {
        let began_us = self.stage.env.recorder.now_us();
        let missing =
            || async { (!is_steady(&self.load.ended(), began_us) || self.own_writes() == 0).then(Text::default) };
        let status = text!("приложение получает первые запросы", "the application gets its first requests");
        if self.stage.wait(&status, STEADY_LIMIT, missing).await.is_err() {
            let requests = self.load.ended();
            return Err(Trouble::NotThere(match most_frequent_error(&requests) {
                Some((error, count)) => text!(
                    "ещё до сбоя не выполнены {count} из {} запросов с ошибкой «{error}»",
                    "even before the fault, {count} of {} requests failed with “{error}”",
                    requests.len()
                ),
                None => text!("до сбоя было слишком мало записей", "there were too few writes before the fault"),
            }));
        }

        let acked: Vec<u64> = self.load.ended().iter().filter(|it| it.acked_by().is_some()).map(|it| it.id).collect();
        let mut stored = self.stored_when_complete(&acked).await?;
        if let Some(id) = acked.iter().find(|id| !stored.contains(id)) {
            return Err(Trouble::NotThere(text!(
                "ещё до сбоя запрос `stored` не находит подтверждённую запись {id}; проверьте его и `database`",
                "even before the fault, the query `stored` does not find the acknowledged write {id}; check it, and `database`"
            )));
        }
        stored.sort_unstable();
        if let Some([id, _]) = stored.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(Trouble::NotThere(text!(
                "ещё до сбоя запрос `stored` возвращает {id} несколько раз; на каждую запись нужна одна строка",
                "even before the fault, the query `stored` returns {id} several times; it must give one row for each write"
            )));
        }

        match self.probe_error().await {
            Some(error) => Err(Trouble::NotThere(text!(
                "второй запрос не работает ещё до сбоя: «{error}»",
                "the second request fails even before the fault: “{error}”"
            ))),
            None => Ok(()),
        }
    }

    fn own_counts(&self) -> serde_json::Value {
        self.stage.env.workloads.counts()[self.workload()][self.own_client().path()].take()
    }

    fn own_writes(&self) -> u64 {
        self.own_counts()["acked"].as_u64().unwrap_or(0)
    }

    async fn watch_return(&self, fault: &Injected, observed: &mut Observed, case: &mut Case) {
        let env = self.stage.env;
        if !self.until_cluster_is_back(fault).await {
            let symptom = text!(
                "сам кластер не принимал записи ещё через {} с после сбоя",
                "the cluster itself accepted no writes {} s after the fault",
                (env.recorder.now_us() - fault.at_us) / 1_000_000
            );
            case.findings.push(Finding::new(FindingKind::Cluster, self.stage.with_diagnosis(symptom).await));
            return;
        }
        let cluster_back_us = env.recorder.now_us();
        observed.cluster_back_us = Some(cluster_back_us);

        // Until the former leader runs as a standby and HAProxy has noticed that, new sessions can still go astray.
        if self.fault == ApplicationFault::Switchover {
            let _ = self.stage.until_ready().await;
        }
        case.is_back = self.until_application_is_back(fault, cluster_back_us).await;
        let mut back_us = back_at_us(&self.load.ended(), fault.at_us, cluster_back_us);

        // A single client may use only one connection of the pool, so the others are still to be tested.
        if case.is_back && self.fault == ApplicationFault::Switchover {
            self.load.set_light(false);
            case.is_back = self.until_application_is_back(fault, cluster_back_us).await;
        }
        if !case.is_back {
            back_us = env.recorder.now_us();
        }
        case.application_back_ms = Some((back_us - fault.at_us) / 1000);

        if case.is_back {
            observed.probe_error = self.probe_error().await;
            return;
        }
        let began_ms = env.recorder.now_ms();
        let clients = clients::read(env.world).await;
        case.facts.push(env.recorder.observed(env.scope_name, began_ms, clients::observation(&clients, env.world)));
        for sessions in clients.sessions.into_iter().filter(|sessions| sessions.on_standby) {
            match observed.on_standbys.iter_mut().find(|(node, _)| *node == sessions.node) {
                Some((_, count)) => *count += sessions.count,
                None => observed.on_standbys.push((sessions.node, sessions.count)),
            }
        }
    }

    async fn until_cluster_is_back(&self, fault: &Injected) -> bool {
        let writes_at_fault = self.own_writes();
        let missing = || async {
            let has_leader = self.fault == ApplicationFault::CommitKept
                || self.own_counts()["last_by"] != fault.former_leader.as_str();
            // One write may have been acknowledged just before the fault.
            (!has_leader || self.own_writes() < writes_at_fault + 2).then(Text::default)
        };
        let limit = self.stage.limit(Budget::Failover) + self.stage.routing_limit();
        self.stage.wait(&text!("ожидание кластера", "waiting for the cluster"), limit, missing).await.is_ok()
    }

    async fn until_application_is_back(&self, fault: &Injected, cluster_back_us: u64) -> bool {
        let recorder = self.stage.env.recorder;
        let since_us = recorder.now_us();
        let patience = match self.options.max_outage_ms {
            Some(ms) => Duration::from_millis(ms.saturating_sub((since_us - fault.done_us) / 1000)).max(LEAST_PATIENCE),
            None => {
                USUAL_PATIENCE.saturating_sub(Duration::from_micros(since_us - cluster_back_us)).max(LEAST_PATIENCE)
            }
        };
        let deadline_us = since_us + crate::deadlines::millis(patience) * 1000;

        // A request that hangs has not failed yet.
        let has_old_request = || self.load.open().iter().any(|it| recorder.now_us() - it.sent_us > 2_000_000);
        let is_back = || is_steady(&self.load.ended(), since_us) && !has_old_request();
        // Successes that have begun in time may go on until there are enough of them.
        let has_failed_late = || self.load.ended().iter().any(|it| it.acked_by().is_none() && it.done_us > deadline_us);

        let missing = || async { (!is_back() && !has_failed_late()).then(Text::default) };
        let status = text!("ожидание приложения", "waiting for the application");
        let _ = self.stage.wait(&status, patience + STEADY_LIMIT, missing).await;
        is_steady(&self.load.ended(), since_us)
    }

    /// The last error of the second request, unless it succeeds within its time.
    async fn probe_error(&self) -> Option<String> {
        let probe = self.probe?;
        let began = Instant::now();
        let mut shell = None;
        loop {
            let error = match probe.send(self.load.first_id, &mut shell).await {
                Ok(outcome) => outcome.error()?.to_owned(),
                Err(why) => why.en().to_owned(),
            };
            if began.elapsed() >= DELAY_LIMIT + REQUEST_LIMIT {
                return Some(self.stage.env.recorder.masked(error));
            }
            self.stage
                .let_pass(
                    &text!("ожидание второго запроса", "waiting for the second request"),
                    Duration::from_millis(500),
                )
                .await;
        }
    }

    /// The stored ids of this case. An application may store a write shortly after it has acknowledged it.
    async fn stored_when_complete(&self, acked: &[u64]) -> Result<Vec<u64>, Trouble> {
        let began = Instant::now();
        loop {
            let stored = stored::ids_in(self.load.first_id..self.load.next_id(), self.options, self.stage.env).await?;
            let found: std::collections::BTreeSet<&u64> = stored.iter().collect();
            if acked.iter().all(|id| found.contains(id)) || began.elapsed() >= DELAY_LIMIT {
                return Ok(stored);
            }
            self.stage.let_pass(&text!("поиск строк", "looking for the rows"), Duration::from_millis(500)).await;
        }
    }

    async fn judge(&self, fault: &Injected, mut observed: Observed, case: &mut Case) -> Result<(), Trouble> {
        let env = self.stage.env;
        let returned = self.stage.until_ready().await;

        let (fact, _) = self.stage.record(env.workloads.stop(&self.workload(), env)).await?;
        case.facts.push(fact);
        if let Some(own) = env.workloads.result(&self.workload()) {
            observed.lost_by_labrun = own.lost_count();
            let gap = own.judgement.paths.get(&self.own_client().path()).and_then(|path| path.gap);
            let back_us =
                gap.map(|gap| gap.to_us).zip(observed.cluster_back_us).map(|(end_us, seen_us)| end_us.min(seen_us));
            let began_us = outage_start_us(&self.load.ended(), fault.at_us..=fault.done_us, gap.map(|gap| gap.from_us));
            let injection_ms = (began_us - fault.at_us) / 1000;
            case.cluster_back_ms = back_us.map(|at_us| at_us.saturating_sub(began_us) / 1000);
            case.application_back_ms = case.application_back_ms.map(|ms| ms.saturating_sub(injection_ms));
        }

        observed.requests = [self.load.ended(), self.load.open()].concat();
        let acked: Vec<u64> = observed.requests.iter().filter(|it| it.acked_by().is_some()).map(|it| it.id).collect();
        let began_ms = env.recorder.now_ms();
        match self.stored_when_complete(&acked).await {
            Ok(stored) => observed.stored = Some(stored),
            Err(trouble) => case.doubt = Some(trouble.into_text()),
        }
        judge(case, &observed, self.options.max_outage_ms);
        if let Some(stored) = &observed.stored {
            case.facts.push(env.recorder.observed(env.scope_name, began_ms, self.rows_observation(stored.len(), case)));
        }

        match returned {
            Ok(_) => Ok(()),
            Err(why) => Err(Trouble::NotThere(
                self.stage
                    .with_diagnosis(text!(
                        "после отмены сбоя кластер не стал готов: {why}",
                        "the cluster did not become ready after the fault was undone: {why}"
                    ))
                    .await,
            )),
        }
    }

    fn rows_observation(&self, rows: usize, case: &Case) -> Observation {
        let list = |ids: &Option<Vec<u64>>| format!("{:?}", ids.as_deref().unwrap_or_default());
        let output = format!(
            "{}\nrows with ids from {} to {}: {rows}\nacknowledged, but not stored: {}\nstored more than once: {}",
            self.options.stored.trim(),
            self.load.first_id,
            self.load.next_id() - 1,
            list(&case.lost),
            list(&case.twice)
        );
        let source = Source::Step { action: "stored".to_owned(), command: None };
        Observation { node: None, role: None, source, output, value: json!({"rows": rows}) }
    }

    /// The next fault must meet an application that works. The one with the mistake can stand behind the one that got the requests.
    async fn restart_services(&self, case: &mut Case) -> Result<(), Trouble> {
        let deployment = self.stage.env.world.deployment();
        let services = deployment.nodes.iter().filter(|node| matches!(node.service, Service::Generic { .. }));
        let names: Vec<String> =
            services.map(|node| node.name.clone()).filter(|name| !deployment.plan.clients.contains(name)).collect();
        if names.is_empty() {
            return Ok(());
        }
        self.stage.inject(FaultKind::Restart, &names).await?;
        case.remarks.push(text!("затем labrun перезапустил {}", "labrun then restarted {}", names.join(", ")));
        Ok(())
    }
}
