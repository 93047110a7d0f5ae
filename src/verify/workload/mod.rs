//! Workloads: clients that write and read continuously, whatever happens to the cluster, and record the outcomes.
//!
//! Every operation has a unique id and is never repeated. It ends as acknowledged (with the server and its timeline),
//! rejected (with the SQLSTATE) or with an unknown outcome. Sessions set no `statement_timeout` and send no cancel
//! requests, because both would end PostgreSQL's wait for the synchronous standby, and PostgreSQL would then
//! acknowledge a write that is not replicated.

mod client;
mod commands;
pub(crate) mod identity;
pub mod journal;
mod judged;
mod kept;
mod link;
mod paths;
mod record;
mod requests;
mod seeker;
mod shown;
mod sql;
pub mod statement;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio::task::JoinHandle;

use self::client::Schedule;
use self::journal::HistoryLog;
use self::record::Record;
use self::requests::{Expected, Requests};
use super::attempt::request::{Prepared, prepare};
use super::attempt::{ActionResult, Attempt, Reply, StepEnv, Unmet, target};
use super::recorder::Recorder;
use super::watch::Pace;
use super::world::World;
use super::{Cancel, Canceller, Observation, Trouble, TypedResult, cancellation};
use labrun_lab::model::{HttpStep, WorkloadStart};
use labrun_lab::results::{StartedRequests, StartedWorkload};
use labrun_lab::{Text, text};
use labrun_record::Source;
use labrun_record::history::judge::Evidence;
use labrun_record::history::{Kind, Line, Op, Outcome, most_frequent_error};

pub use self::judged::Judged;
pub use self::kept::KeptSession;
pub use self::record::PathCounts;
pub use self::shown::{print, value_of as value};
pub use self::sql::{Outsiders, TableUse, stored_ids};

/// The default time limit of an operation.
pub const GIVE_UP: Duration = Duration::from_secs(2);
/// How long creating the table or reading it back may take.
const TABLE_LIMIT: Duration = Duration::from_secs(10);

/// The workloads of one run.
pub struct Workloads {
    recorder: Arc<Recorder>,
    log: Arc<HistoryLog>,
    pace: Pace,
    /// Whether the run was interrupted.
    interrupted: Cancel,
    all: Mutex<BTreeMap<String, Workload>>,
    /// The results of earlier workloads with names that were used again.
    former: Mutex<Vec<Judged>>,
    /// The record of the latest workload of commands.
    last_commands: Mutex<Option<Arc<Record>>>,
}

/// Running clients; each ends with the error of the history file, if there was one.
struct Running {
    stop: Canceller,
    clients: Vec<JoinHandle<Result<(), Text>>>,
}

struct Workload {
    /// The check that started it.
    check: String,
    /// Empty unless it sends SQL.
    table: String,
    commands: Option<commands::Commands>,
    paths: Vec<String>,
    record: Arc<Record>,
    /// Rows up to this id belong to earlier workloads in the same table.
    earlier_ids: u64,
    began_us: u64,
    running: Option<Running>,
    ended_us: Option<u64>,
    cut_short: bool,
    stored: Option<Vec<u64>>,
    judged: Option<Judged>,
}

impl Workloads {
    /// Starts without workloads. Histories are written to `log`; while a workload runs, `pace` is busy. `interrupted`
    /// is cancelled if the run is.
    pub fn new(recorder: Arc<Recorder>, log: Arc<HistoryLog>, pace: Pace, interrupted: Cancel) -> Workloads {
        Workloads {
            recorder,
            log,
            pace,
            interrupted,
            all: Mutex::default(),
            former: Mutex::default(),
            last_commands: Mutex::default(),
        }
    }

    /// Starts the clients of a workload.
    pub async fn start(&self, start: &WorkloadStart, env: &StepEnv<'_>) -> Attempt {
        if self.running().contains(&start.name) {
            return Err(Trouble::NoValue(text!(
                "нагрузка `{}` уже запущена",
                "workload `{}` is already running",
                start.name
            )));
        }
        if let Some(commands) = &start.commands {
            return Box::pin(self.start_commands(start, commands, env)).await;
        }
        if let Some(request) = &start.http {
            return self.start_requests(start, request, env).await;
        }
        self.start_sql(start, Outsiders { dial: env.world.dial(), sessions: Vec::new() }, TableUse::new(), env).await
    }

    /// Starts clients that send an HTTP request to the current node of its target.
    async fn start_requests(&self, start: &WorkloadStart, request: &HttpStep, env: &StepEnv<'_>) -> Attempt {
        let Prepared { target, call, pattern, .. } = prepare(request, env).await?;
        let (every, give_up, paths) = (start.interval(), give_up(start), vec![WorkloadStart::HTTP_PATH.to_owned()]);
        let output = format!(
            "{} {}; clients: {}; one request every {} ms, time limit {} ms",
            call.method,
            call.url(),
            start.clients,
            every.as_millis(),
            give_up.as_millis()
        );
        let workload = StartedWorkload { name: start.name.clone(), paths: paths.clone() };
        let value = json!(StartedRequests { workload, node: target.node.clone() });
        let expected = Expected { status: request.expect_status, body: pattern, ..Expected::default() };
        let (schedule, recorder) = (Schedule { every, clients: start.clients }, Arc::clone(&self.recorder));
        self.begin(&start.name, "", paths, 0, env, |record, cancel| {
            let requests = Arc::new(Requests { call, expected, schedule, give_up, record, recorder });
            (1..=start.clients).map(|number| tokio::spawn(Arc::clone(&requests).run(number, cancel.clone()))).collect()
        })?;
        let (node, role, source) = (Some(target.node), target.role, Source::Workload { name: start.name.clone() });
        Ok(ActionResult {
            reply: Reply::Answer,
            answer: None,
            caveat: None,
            observation: Observation { node, role, source, output, value, typed: TypedResult::Other },
            unmet: None,
        })
    }

    /// Begins the history of a workload, whose clients `spawn` starts. Its ids follow `last_id`.
    fn begin(
        &self,
        name: &str,
        table: &str,
        paths: Vec<String>,
        last_id: u64,
        env: &StepEnv<'_>,
        spawn: impl FnOnce(Arc<Record>, Cancel) -> Vec<JoinHandle<Result<(), Text>>>,
    ) -> Result<(), Trouble> {
        let (began_us, table) = (self.recorder.now_us(), table.to_owned());
        let begin =
            Line::Begin { workload: name.to_owned(), table: table.clone(), at_us: began_us, paths: paths.clone() };
        self.log.write(begin).map_err(Trouble::Infra)?;
        let record = Arc::new(Record::new(name, &paths, last_id, Arc::clone(&self.recorder), Arc::clone(&self.log)));
        let (stop, cancel) = cancellation();
        let running = Some(Running { stop, clients: spawn(Arc::clone(&record), cancel) });
        let check = env.scope_name.rsplit_once('/').map_or_else(String::new, |(check, _)| check.to_owned());
        let workload = Workload {
            check,
            table,
            paths,
            record,
            earlier_ids: last_id,
            began_us,
            running,
            commands: None,
            ended_us: None,
            cut_short: false,
            stored: None,
            judged: None,
        };
        let check = workload.check.clone();
        let before = self.lock().insert(name.to_owned(), workload);
        // If a check is repeated, only its new result counts.
        self.former().extend(before.filter(|before| before.check != check).and_then(|before| before.judged));
        self.pace.set_busy(true);
        Ok(())
    }

    /// Stops the clients, reads back the stored rows, and evaluates the history. If the rows cannot be read, the
    /// clients' history is still evaluated, because after a split brain there is often no leader to read from.
    pub async fn stop(&self, name: &str, world: &dyn World) -> Attempt {
        self.halt(name).await?;
        if self.lock().get(name).is_some_and(|workload| Kind::of(&workload.table, &workload.paths) == Kind::Http) {
            return self.judge(name, None);
        }
        match self.read_back(name, world).await {
            Ok(stored) => self.judge(name, Some(&stored)),
            Err(Trouble::NotThere(words)) => {
                let seen = self.judge(name, None)?;
                let detail =
                    self.lock().get(name).and_then(|workload| shown::split_brain(&workload.judged.as_ref()?.judgement));
                Ok(ActionResult { unmet: Some(Unmet { detail, ..words.into() }), ..seen })
            }
            Err(trouble) => Err(trouble),
        }
    }

    /// Stops the clients and evaluates the history without the stored rows.
    pub async fn stop_unread(&self, name: &str) -> Attempt {
        self.halt(name).await?;
        self.judge(name, None)
    }

    /// Stops the clients after their current operations. Stopping them twice has no effect.
    async fn halt(&self, name: &str) -> Result<(), Trouble> {
        let running = {
            let mut all = self.lock();
            let known = all.keys().cloned().collect::<Vec<_>>().join("`, `");
            let workload = all.get_mut(name);
            let missing = || {
                Trouble::NoValue(text!(
                    "нагрузка `{name}` не запускалась (запускались: `{known}`)",
                    "workload `{name}` was not started (started: `{known}`)"
                ))
            };
            workload.ok_or_else(missing)?.running.take()
        };
        let Some(Running { stop, clients }) = running else { return Ok(()) };
        let cut_short = self.interrupted.is_cancelled();
        stop.cancel();
        let mut trouble = None;
        for client in clients {
            match client.await {
                Ok(Ok(())) => {}
                Ok(Err(why)) => trouble = Some(why),
                Err(panicked) => trouble = Some(text!("сбой клиента: {panicked}", "a client failed: {panicked}")),
            }
        }
        let at_us = self.recorder.now_us();
        if let Some(workload) = self.lock().get_mut(name) {
            (workload.ended_us, workload.cut_short) = (Some(at_us), cut_short);
        }
        trouble = trouble.or(self.log.write(Line::Halt { workload: name.to_owned(), at_us }).err());
        // Lines that are not written yet are not counted yet.
        trouble = trouble.or(self.log.settle().await.err());
        self.pace.set_busy(!self.running().is_empty());
        trouble.map_or(Ok(()), |why| Err(Trouble::Infra(why)))
    }

    /// Stops the clients and discards their results. Their history stays in the file.
    pub async fn forget(&self, name: &str) {
        if let Err(Trouble::Infra(why)) = self.halt(name).await {
            self.recorder.fail(&why);
        }
        self.lock().remove(name);
    }

    async fn read_back(&self, name: &str, world: &dyn World) -> Result<Vec<u64>, Trouble> {
        let commands = self.lock().get(name).and_then(|workload| workload.commands.clone());
        let (node, ids) = match commands {
            Some(commands) => commands.list(world).await.map(|(to, ids)| (to.unwrap_or_default(), ids))?,
            None => self.read_table(name, world).await?,
        };
        let at_us = self.recorder.now_us();
        if self.is_news(name, &ids) {
            let line = Line::Stored { workload: name.to_owned(), node, ids: ids.clone(), at_us };
            self.log.write(line).map_err(Trouble::Infra)?;
            self.log.settle().await.map_err(Trouble::Infra)?;
        }
        Ok(ids)
    }

    async fn read_table(&self, name: &str, world: &dyn World) -> Result<(String, Vec<u64>), Trouble> {
        let table = self.lock().get(name).map(|workload| workload.table.clone()).unwrap_or_default();
        let leader = target::resolve(&self.written_cluster(name, world), world).await?;
        let mut ids = stored_ids(&table, &leader.node, world).await.map_err(Trouble::NotThere)?;
        let earlier_ids = self.lock().get(name).map_or(0, |workload| workload.earlier_ids);
        if earlier_ids > 0 {
            ids.retain(|id| *id > earlier_ids);
        }
        Ok((leader.node, ids))
    }

    /// The leader of the cluster that acknowledged the last write: clients can move to a cluster that was promoted.
    fn written_cluster(&self, name: &str, world: &dyn World) -> String {
        let deployment = world.deployment();
        if deployment.clusters().len() == 1 {
            return "leader".to_owned();
        }
        let ops = self.lock().get(name).map(|workload| workload.record.ops()).unwrap_or_default();
        let writes = ops.iter().filter(|op| op.is_write());
        let last = writes.filter_map(|op| match &op.outcome {
            Outcome::Acked { by, .. } => Some((op.done_us, &by.node)),
            _ => None,
        });
        last.max().map_or_else(|| "leader".to_owned(), |(_, node)| format!("leader@{}", deployment.cluster_of(node)))
    }

    /// Whether the stored ids differ from those read before; also stores them.
    fn is_news(&self, name: &str, ids: &[u64]) -> bool {
        let mut all = self.lock();
        let Some(workload) = all.get_mut(name) else { return true };
        let is_news = workload.stored.as_deref() != Some(ids);
        workload.stored = Some(ids.to_vec());
        is_news
    }

    fn judge(&self, name: &str, stored: Option<&[u64]>) -> Attempt {
        let mut all = self.lock();
        let Some(workload) = all.get_mut(name) else {
            return Err(Trouble::NoValue(text!(
                "нагрузка `{name}` не запускалась",
                "workload `{name}` was not started"
            )));
        };
        let record = &workload.record;
        let (ops, fault) = (record.ops(), record.fault());
        let fault_us = fault.as_ref().map(|fault| fault.0);
        let span_us = (workload.began_us, workload.ended_us.unwrap_or(workload.began_us));
        let kind = Kind::of(&workload.table, &workload.paths);
        let judgement = kind.judge(&Evidence { ops: &ops, stored, paths: &workload.paths, span_us, fault_us });
        let about = shown::About {
            table: &workload.table,
            stored,
            missed_from: shown::missed_from(&ops, fault.as_ref()),
            per_second: shown::per_second(ops.len(), span_us),
            stalled_ms: Some(record.stalled_ms()),
        };
        let result = shown::result(&judgement, &about);
        let value = json!(result);
        let output = format!(
            "{}\n{} operations per second, delayed by labrun by at most {} ms",
            shown::print(&judgement, stored),
            about.per_second,
            record.stalled_ms(),
        );
        let cut_short = workload.cut_short;
        let typed = TypedResult::StoppedWorkload(Box::new(result.clone()));
        workload.judged = Some(Judged { name: name.to_owned(), fact: None, judgement, result, fault_us, cut_short });
        let source = Source::Workload { name: name.to_owned() };
        Ok(ActionResult {
            reply: Reply::Answer,
            answer: None,
            caveat: None,
            observation: Observation { node: None, role: None, source, output, value, typed },
            unmet: None,
        })
    }

    /// Stores the id of the fact with the evaluated history of `name`.
    pub fn attach_fact(&self, name: &str, fact: &str) {
        if let Some(judged) = self.lock().get_mut(name).and_then(|workload| workload.judged.as_mut()) {
            judged.fact = Some(fact.to_owned());
        }
    }

    /// The workloads with running clients.
    pub fn running(&self) -> Vec<String> {
        self.lock().iter().filter(|(_, workload)| workload.running.is_some()).map(|(name, _)| name.clone()).collect()
    }

    /// The workloads of a check in which no operation has succeeded, each with its most frequent error.
    pub fn errors_without_success(&self, check: &str) -> Vec<(String, String)> {
        let mut found = Vec::new();
        for (name, workload) in self.lock().iter().filter(|(_, workload)| workload.check == check) {
            let ops = workload.record.ops();
            if ops.iter().all(|op| op.outcome.error().is_some())
                && let Some((error, _)) = most_frequent_error(&ops)
            {
                found.push((name.clone(), error.to_owned()));
            }
        }
        found
    }

    /// The result of the last workload with this name, once it is stopped.
    pub fn result(&self, name: &str) -> Option<Judged> {
        self.lock().get(name)?.judged.clone()
    }

    /// The evaluated workloads; those with the same name in the order of their evaluation.
    pub fn judged(&self) -> Vec<Judged> {
        let mut all = self.former().clone();
        all.extend(self.lock().values().filter_map(|workload| workload.judged.clone()));
        all
    }

    /// Records that a fault is being injected into `node`.
    pub fn mark_fault(&self, at_us: u64, node: &str) {
        let all = self.lock();
        let running = all.values().filter(|workload| workload.running.is_some());
        for workload in running {
            // An error of the history file is reported by the next client that writes to it.
            let _ = workload.record.mark_fault(at_us, node);
        }
    }

    /// The current counts of one path. They are zero if there is no such workload.
    pub fn path_counts(&self, name: &str, path: &str) -> PathCounts {
        self.lock().get(name).map_or_default(|workload| workload.record.path_counts(path))
    }

    /// The operations of a workload that have an outcome.
    pub fn operations(&self, name: &str) -> Vec<Op> {
        self.lock().get(name).map_or_default(|workload| workload.record.ops())
    }

    /// The current counts for expressions, by workload and path.
    pub fn counts(&self) -> Value {
        let all = self.lock();
        let counts: Map<String, Value> =
            all.iter().map(|(name, workload)| (name.clone(), workload.record.counts())).collect();
        Value::Object(counts)
    }

    fn former(&self) -> MutexGuard<'_, Vec<Judged>> {
        self.former.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Workload>> {
        self.all.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn give_up(start: &WorkloadStart) -> Duration {
    start.give_up.map_or(GIVE_UP, |span| span.0)
}
