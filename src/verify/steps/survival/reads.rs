//! The clients of the entry points for reads. Each query has a new session, so that it shows where HAProxy leads now.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use tokio::time::Instant;

use super::Trial;
use crate::deadlines::millis;
use crate::world::Dial;
use crate::{Observation, TypedResult};
use labrun_lab::design::routes::Route;
use labrun_lab::results::survival::{Case, Outcome, Reads};
use labrun_lab::results::{EntryPointsResult, TestedEntryPoint};
use labrun_lab::text;
use labrun_observe::table;
use labrun_record::survival::{self};
use labrun_record::{Source, texts};

const READ_EVERY: Duration = Duration::from_millis(200);
const READ_LIMIT: Duration = Duration::from_secs(2);

/// A client that tries all entry points with the same health check in turn.
pub(super) struct Reader<'a> {
    pub check_path: &'a str,
    pub routes: Vec<&'a Route>,
    /// The time and the entry point of each answer.
    answers: Mutex<Vec<(Instant, &'a str)>>,
}

impl<'a> Reader<'a> {
    fn answers(&self) -> MutexGuard<'_, Vec<(Instant, &'a str)>> {
        self.answers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn names(&self) -> String {
        Vec::from_iter(self.routes.iter().map(|route| route.at.as_str())).join(", ")
    }

    async fn run(&self, dial: &dyn Dial) {
        for &route in self.routes.iter().cycle() {
            loop {
                tokio::time::sleep(READ_EVERY).await;
                let read = async { dial.open(&route.at, READ_LIMIT).await?.run("SELECT 1").await };
                if read.await.is_err() {
                    break;
                }
                self.answers().push((Instant::now(), &route.at));
            }
        }
    }

    fn has_read_since(&self, moment: Instant) -> bool {
        self.answers().last().is_some_and(|(at, _)| *at > moment)
    }

    /// Reads went on if one was answered after HAProxy had `settled`.
    fn result(&self, lost: Instant, settled: Instant) -> Reads {
        let times = Vec::from_iter(self.answers().iter().map(|(at, _)| *at).chain([Instant::now()]));
        let pauses = times.windows(2).filter(|pair| pair[1] > lost).map(|pair| pair[1] - pair[0]);
        let outcome = match times.first() {
            Some(first) if *first > lost => Outcome::Untested,
            _ if self.has_read_since(settled) => Outcome::Survived,
            _ => Outcome::Fatal,
        };
        Reads { outcome, outage_ms: millis(pauses.max().unwrap_or_default()) }
    }
}

/// Lets the readers run for as long as `work` takes.
pub(super) async fn while_reading<T>(readers: &[Reader<'_>], dial: &dyn Dial, work: impl Future<Output = T>) -> T {
    let reading = async {
        join_all(readers.iter().map(|reader| reader.run(dial))).await;
        std::future::pending().await
    };
    tokio::select! {
        done = work => done,
        never = reading => never,
    }
}

impl<'a> Trial<'a> {
    pub(super) fn readers(&self) -> Vec<Reader<'a>> {
        // labrun cannot reach every port of an attached cluster.
        let deployment = self.env.world.deployment();
        let is_reachable =
            |route: &&Route| deployment.node(&route.at).is_some() || deployment.entry_point(&route.at).is_ok();

        let readers = self.harness.design.routes.for_reads().into_iter().map(|(check_path, mut routes)| {
            routes.retain(is_reachable);
            Reader { check_path, routes, answers: Mutex::default() }
        });
        readers.filter(|reader| !reader.routes.is_empty()).collect()
    }

    /// Waits until each reader gets a new answer, or has had its time for that.
    pub(super) async fn until_reading(&self, readers: &[Reader<'_>], limit: Duration) {
        let began = Instant::now();
        let status = text!("ожидание чтений", "waiting for reads");
        let limit = limit.max(self.routing_limit());
        self.until(&status, limit, || readers.iter().all(|reader| reader.has_read_since(began))).await;
    }

    /// Finds out whether reads went on after the loss at the time `lost`.
    pub(super) async fn judge_reads(&self, readers: &[Reader<'_>], lost: Instant, case: &mut Case) {
        if readers.is_empty() {
            return;
        }
        let began_ms = self.env.recorder.now_ms();
        self.until_proxies_settle(readers).await;
        let settled = Instant::now();
        self.until_reading(readers, Duration::ZERO).await;

        let results = Vec::from_iter(readers.iter().map(|reader| (reader, reader.result(lost, settled))));
        let view = self.env.world.cluster().await;
        for (reader, reads) in &results {
            case.reads = case.reads.max(Some(*reads));
            case.reasons.extend(super::reasons::no_reads(reader, reads.outcome, &self.planned.group, &view));
        }
        case.facts.push(self.observed(began_ms, observation(&results)));
    }

    /// A standby that was promoted still gets reads until HAProxy's checks have noticed that.
    async fn until_proxies_settle(&self, readers: &[Reader<'_>]) {
        let entries: Vec<&Route> = readers.iter().flat_map(|reader| reader.routes.iter().copied()).collect();
        let interval = self.design.routes.check_times(&entries).interval;
        let status = text!("ожидание проверок HAProxy", "waiting for HAProxy's checks");
        self.let_pass(&status, interval.max(Duration::from_millis(self.timing.inter_ms))).await;

        let mut wait = self.wait(self.health_check_limit());
        for route in self.design.routes.all() {
            if route.balancer.is_none() || self.planned.group.has(route.node()) {
                continue;
            }
            while !self.is_settled(route.node()).await {
                if !wait.again(&status).await {
                    return;
                }
            }
        }
    }
}

fn observation(results: &[(&Reader<'_>, Reads)]) -> Observation {
    let mut rows = Vec::new();
    let mut tested = Vec::new();
    for (reader, reads) in results {
        let answers = reader.answers();
        let silence = answers.last().map(|(at, _)| texts::seconds(millis(at.elapsed()))).unwrap_or_default();
        rows.push(vec![reader.names(), answers.len().to_string(), texts::seconds(reads.outage_ms), silence]);

        let used = reader.routes.iter().filter(|route| answers.iter().any(|(_, at)| *at == route.at));
        tested.extend(used.map(|route| TestedEntryPoint { name: route.at.clone(), ..TestedEntryPoint::default() }));
    }
    Observation {
        node: None,
        role: None,
        source: Source::Step { action: survival::READS.to_owned(), command: None },
        output: table::table(&["entry points", "answers", "longest pause", "since the last answer"], &rows)
            .trim_end()
            .to_owned(),
        value: json!(EntryPointsResult { tested, ..EntryPointsResult::default() }),
        typed: TypedResult::Other,
    }
}
