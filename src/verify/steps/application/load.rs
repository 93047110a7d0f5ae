//! The clients of an application during one fault, what they have sent, and what has become of it.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::select_all;
use serde_json::json;
use tokio::time::MissedTickBehavior;

use super::answer::{Answer, Refusal};
use super::request::Request;
use crate::steps::{CheckEnv, Trouble};
use crate::{Observation, TypedResult};
use labrun_lab::Text;
use labrun_observe::table;
use labrun_record::application::Rows;
use labrun_record::history::{Action, Op, Outcome};
use labrun_record::{Source, texts};

/// They send at the same moments, so that a pool has to use several connections.
const CLIENTS: u32 = 4;
const SEND_EVERY: Duration = Duration::from_millis(100);
/// The most lines of the evidence.
const MOST_PERIODS: usize = 200;

pub(super) struct Load<'a> {
    /// Without one, nothing is sent.
    pub request: Option<&'a Request>,
    pub first_id: u64,
    env: &'a CheckEnv<'a>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    next_id: u64,
    is_paused: bool,
    /// Whether only the first client sends.
    is_light: bool,
    /// The requests without an answer yet, by their ids.
    open: BTreeMap<u64, Op>,
    ended: Vec<Op>,
    last_failure_us: Option<u64>,
    /// The number of requests that the application did not take as they are, and the last such answer.
    refused: usize,
    last_refusal: Option<Refusal>,
    rows: Rows,
}

impl<'a> Load<'a> {
    pub fn new(request: Option<&'a Request>, first_id: u64, env: &'a CheckEnv<'a>) -> Load<'a> {
        Load { request, first_id, env, state: Mutex::new(State { next_id: first_id, ..State::default() }) }
    }

    /// Sends requests for as long as `work` takes.
    pub async fn during<T>(&self, work: impl Future<Output = Result<T, Trouble>>) -> Result<T, Trouble> {
        let Some(write) = self.request else { return work.await };
        let clients = select_all((1..=CLIENTS).map(|client| Box::pin(self.send_all(write, client))));
        tokio::select! {
            biased;
            done = work => done,
            (why, ..) = clients => Err(Trouble::NoValue(why)),
        }
    }

    /// Ends only if a request cannot be sent, and returns why.
    async fn send_all(&self, write: &Request, client: u32) -> Text {
        let recorder = self.env.recorder;
        let mut shell = None;
        let mut ticks = tokio::time::interval(SEND_EVERY);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        loop {
            ticks.tick().await;
            let Some(request) = self.begin(client) else { continue };
            let Answer { mut outcome, refusal } = match write.send(request.id, &mut shell, self.env.world).await {
                Ok(answer) => answer,
                Err(why) => return why,
            };
            if let Outcome::Rejected { error, .. } | Outcome::Indeterminate { why: error, .. } = &mut outcome {
                *error = self.env.world.deployment().plan.masked(&recorder.masked(std::mem::take(error)));
            }

            self.end(Op { done_us: recorder.now_us(), outcome, ..request }, refusal);
        }
    }

    fn end(&self, request: Op, refusal: Option<Refusal>) {
        let mut state = self.lock();
        if request.acked_by().is_none() {
            state.last_failure_us = Some(request.done_us);
        }
        if refusal.is_some() {
            state.refused += 1;
            state.last_refusal = refusal;
        }
        state.open.remove(&request.id);
        state.ended.push(request);
    }

    fn begin(&self, client: u32) -> Option<Op> {
        let mut state = self.lock();
        if state.is_paused || (state.is_light && client > 1) {
            return None;
        }
        let id = state.next_id;
        state.next_id += 1;

        let sent_us = self.env.recorder.now_us();
        let outcome = Outcome::unknown("labrun stopped waiting");
        let request = Op {
            id,
            path: String::new(),
            client,
            action: Action::Write,
            key: None,
            sent_us,
            done_us: sent_us,
            outcome,
        };
        state.open.insert(id, request.clone());
        Some(request)
    }

    pub fn set_paused(&self, is_paused: bool) {
        self.lock().is_paused = is_paused;
    }

    pub fn set_light(&self, is_light: bool) {
        self.lock().is_light = is_light;
    }

    pub fn next_id(&self) -> u64 {
        self.lock().next_id
    }

    /// Reads the requests that have an outcome.
    pub fn with_ended<T>(&self, read: impl FnOnce(&[Op]) -> T) -> T {
        read(&self.lock().ended)
    }

    /// All requests. The outcome of those without an answer counts as unknown.
    pub fn all(&self) -> Vec<Op> {
        let state = self.lock();
        state.ended.iter().chain(state.open.values()).cloned().collect()
    }

    /// When the oldest request without an answer was sent.
    pub fn oldest_open_us(&self) -> Option<u64> {
        self.lock().open.values().map(|request| request.sent_us).min()
    }

    /// The median time of the requests that have succeeded.
    pub fn usual_duration(&self) -> Duration {
        let state = self.lock();
        let successes = state.ended.iter().filter(|request| request.acked_by().is_some());
        let mut durations_us: Vec<u64> = successes.map(|request| request.done_us - request.sent_us).collect();
        durations_us.sort_unstable();
        Duration::from_micros(durations_us.get(durations_us.len() / 2).copied().unwrap_or(0))
    }

    pub fn last_failure_us(&self) -> Option<u64> {
        self.lock().last_failure_us
    }

    pub fn is_always_refused(&self) -> bool {
        let state = self.lock();
        state.refused > 0 && state.refused == state.ended.len()
    }

    pub fn last_refusal(&self) -> Option<Refusal> {
        self.lock().last_refusal
    }

    /// Adds a look at the rows, which began at `at_us`.
    pub fn add_look(&self, stored: Vec<u64>, at_us: u64) {
        let state = &mut *self.lock();
        state.rows.add_look(&state.ended, stored, at_us);
    }

    pub fn rows(&self) -> Rows {
        self.lock().rows.clone()
    }

    /// When the latest write was acknowledged whose row the last look did not find.
    pub fn latest_missing_us(&self) -> Option<u64> {
        let state = self.lock();
        state.rows.missing(&state.ended).iter().map(|request| request.done_us).max()
    }

    pub fn has_stalled(&self) -> bool {
        let state = self.lock();
        state.rows.has_stalled(&state.ended)
    }

    /// The requests as periods in which all had the same outcome. The times count from `fault_us`.
    pub fn observation(&self, fault_us: u64) -> Observation {
        let mut requests = self.with_ended(<[Op]>::to_vec);
        requests.sort_by_key(|request| request.id);

        let time = |request: &Op| {
            let sign = if request.sent_us < fault_us { "-" } else { "" };
            format!("{sign}{}", texts::seconds(request.sent_us.abs_diff(fault_us) / 1000))
        };
        let periods: Vec<&[Op]> = requests.chunk_by(|one, next| one.outcome == next.outcome).collect();
        let mut rows = Vec::new();
        for period in periods.iter().take(MOST_PERIODS) {
            let (Some(first), Some(last)) = (period.first(), period.last()) else { continue };
            let outcome = first.outcome.error().unwrap_or("success").to_owned();
            rows.push(vec![format!("{}–{}", first.id, last.id), time(first), time(last), outcome]);
        }

        let mut output = table::table(&["ids", "first sent", "last sent", "outcome"], &rows);
        if periods.len() > MOST_PERIODS {
            output += &format!("and {} more such periods\n", periods.len() - MOST_PERIODS);
        }
        let acked = requests.iter().filter(|request| request.acked_by().is_some()).count();
        Observation {
            node: self.request.map(|request| request.node.clone()),
            role: None,
            source: Source::Step { action: "requests".to_owned(), command: None },
            output: format!(
                "{output}{acked} of {} requests succeeded; times count from when labrun began the fault",
                requests.len()
            ),
            value: json!({"requests": requests.len(), "acked": acked}),
            typed: TypedResult::Other,
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
