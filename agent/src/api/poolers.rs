//! `POST /pooler`: tells each `labrun-agent route --pgbouncer` about a planned stop of the leader, and lets the stop wait
//! until they hold their clients.
//!
//! | request | answer |
//! | --- | --- |
//! | `subscribe` | at once |
//! | `wait` | when a stop is announced, or after [`PERIOD`] |
//! | `answer` | when that stop has begun, or will not happen |
//!
//! A subscription ends with the connection of a request, or if no request follows an answer.

use std::collections::HashMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::watch;

use super::answer::{Answer, Body};
use super::http;
use crate::clock::{self, Moment};

/// The longest time until `wait` is answered. A subscriber whose machine has vanished is forgotten after it.
pub const PERIOD: Duration = Duration::from_secs(30);
/// How long a subscription lasts between two requests, apart from the time that an announcement allows.
const GRACE: Duration = Duration::from_secs(2);
/// The most subscribers, and the most open requests. Half of the API's connections are left for others.
const MOST: usize = 128;
const LONGEST_NAME: usize = 100;

/// The body of a request.
#[derive(Serialize, Deserialize)]
pub struct Request {
    /// Identifies the subscriber.
    pub name: String,
    #[serde(flatten)]
    pub action: Action,
}

#[derive(Serialize, Deserialize, Clone, Copy)]
#[serde(tag = "action", rename_all = "snake_case")]
pub enum Action {
    Subscribe,
    Wait,
    /// `holds` is false if transactions still run, or the pooler does not obey.
    Answer {
        stop: u64,
        holds: bool,
    },
}

/// The answer to `wait`, unless it is `null`.
#[derive(Serialize, Deserialize, Clone, Copy)]
pub struct Announcement {
    pub stop: u64,
    /// How much longer the stop waits.
    pub timeout_ms: u64,
}

/// The subscribers and the planned stop, shared by the REST API and the jobs.
#[derive(Clone, Default)]
pub struct Poolers(watch::Sender<State>);

#[derive(Default)]
struct State {
    subscribers: HashMap<String, Subscriber>,
    /// The number of the last planned stop.
    stop: u64,
    phase: Phase,
}

#[derive(Default, Clone, Copy, PartialEq)]
enum Phase {
    #[default]
    NoStop,
    Preparing,
    Announced {
        until: Moment,
    },
}

#[derive(Default)]
struct Subscriber {
    open_requests: usize,
    expires: Moment,
    /// The last stop that it has answered, and whether it held its clients.
    answer: Option<(u64, bool)>,
}

impl State {
    fn subscribers(&self) -> impl Iterator<Item = (&String, &Subscriber)> {
        self.subscribers.iter().filter(|(_, one)| one.is_subscribed())
    }

    fn answer_of(&self, subscriber: &Subscriber) -> Option<bool> {
        subscriber.answer.filter(|(stop, _)| *stop == self.stop).map(|(_, holds)| holds)
    }

    fn announcement_for(&self, name: &str) -> Option<Announcement> {
        let Phase::Announced { until } = self.phase else { return None };
        let timeout_ms = clock::now().until(until).as_millis() as u64;
        self.answer_of(self.subscribers.get(name)?).is_none().then_some(Announcement { stop: self.stop, timeout_ms })
    }
}

impl Subscriber {
    fn is_subscribed(&self) -> bool {
        self.open_requests > 0 || clock::now() < self.expires
    }
}

impl Poolers {
    /// Begins a planned stop, which may wait for `timeout`.
    pub fn plan_stop(&self, timeout: Duration) -> PlannedStop {
        self.0.send_modify(|state| (state.stop, state.phase) = (state.stop + 1, Phase::Preparing));
        PlannedStop { poolers: self.clone(), number: self.0.borrow().stop, timeout }
    }

    /// Whether a planned stop has yet to let the transactions of a pooler end.
    pub(super) fn is_before_stop(&self) -> bool {
        let state = self.0.borrow();
        state.phase != Phase::NoStop && state.subscribers().next().is_some()
    }

    pub(super) async fn respond(&self, request: &mut http::Request) -> Result<Answer, Answer> {
        let body = serde_json::from_value::<Request>(Value::Object(request.json(false).await?)).ok();
        let is_valid = |body: &Request| body.name.len() <= LONGEST_NAME && !body.name.contains(char::is_control);
        let Request { name, action } = body.filter(is_valid).ok_or_else(|| Answer::error(400, "Bad Request"))?;
        let mut open = self.open(&name, action).ok_or_else(|| Answer::text(503, "too many poolers"))?;
        let announcement = tokio::select! {
            announcement = self.result(&name, action) => announcement,
            () = request.closed() => return Err(Answer::error(400, "Bad Request")),
        };
        open.grace = GRACE + Duration::from_millis(announcement.map_or(0, |stop| stop.timeout_ms));
        let body = Body::Json(serde_json::to_string(&announcement).unwrap_or_default());
        Ok(Answer { code: 200, body, headers: Vec::new() })
    }

    fn open<'a>(&'a self, name: &'a str, action: Action) -> Option<OpenRequest<'a>> {
        let is_admitted = self.0.send_if_modified(|state| {
            state.subscribers.retain(|_, one| one.is_subscribed());
            let open_requests: usize = state.subscribers.values().map(|one| one.open_requests).sum();
            if open_requests >= MOST || (state.subscribers.len() >= MOST && !state.subscribers.contains_key(name)) {
                return false;
            }
            let subscriber = state.subscribers.entry(name.to_owned()).or_default();
            subscriber.open_requests += 1;
            if let Action::Answer { stop, holds } = action {
                subscriber.answer = Some((stop, holds));
            }
            true
        });
        is_admitted.then(|| OpenRequest { poolers: self, name, grace: Duration::ZERO })
    }

    async fn result(&self, name: &str, action: Action) -> Option<Announcement> {
        let mut states = self.0.subscribe();
        match action {
            Action::Subscribe => None,
            Action::Wait => {
                let announced = states.wait_for(|state| state.announcement_for(name).is_some());
                tokio::time::timeout(PERIOD, announced).await.ok()?.ok()?.announcement_for(name)
            }
            Action::Answer { stop, .. } => {
                let _ = states.wait_for(|state| state.stop != stop || state.phase == Phase::NoStop).await;
                None
            }
        }
    }
}

/// Keeps a subscription while a request is open, however that ends.
struct OpenRequest<'a> {
    poolers: &'a Poolers,
    name: &'a str,
    grace: Duration,
}

impl Drop for OpenRequest<'_> {
    fn drop(&mut self) {
        self.poolers.0.send_modify(|state| {
            if let Some(one) = state.subscribers.get_mut(self.name) {
                (one.open_requests, one.expires) = (one.open_requests.saturating_sub(1), clock::now() + self.grace);
            }
        });
    }
}

/// A planned stop that has not begun. Dropping it tells the subscribers that it has begun, or will not happen.
pub struct PlannedStop {
    poolers: Poolers,
    number: u64,
    timeout: Duration,
}

impl PlannedStop {
    /// Announces the stop, and waits until all subscribers have answered or the time is over.
    pub async fn wait_for_poolers(&self) {
        let shared = &self.poolers.0;
        if shared.borrow().subscribers().next().is_none() {
            return;
        }
        let began = clock::now();
        shared.send_modify(|state| state.phase = Phase::Announced { until: began + self.timeout });
        let mut states = shared.subscribe();
        let answered = states.wait_for(|state| state.subscribers().all(|(_, one)| state.answer_of(one).is_some()));
        let _ = tokio::time::timeout(self.timeout, answered).await;
        let (state, waited) = (shared.borrow(), clock::now().since(began));
        // One that is not among the subscribers any more was frozen, or has lost its connection.
        for (name, subscriber) in
            state.subscribers.iter().filter(|(_, one)| one.open_requests > 0 || one.expires > began)
        {
            match state.answer_of(subscriber) {
                Some(true) => tracing::info!("the pooler {name} holds its clients after {waited:?}"),
                _ => {
                    tracing::warn!("the pooler {name} does not hold all its clients after {waited:?}; stopping anyway")
                }
            }
        }
    }
}

impl Drop for PlannedStop {
    fn drop(&mut self) {
        // A cancelled job may be dropped after the next one has begun.
        self.poolers.0.send_modify(|state| {
            if state.stop == self.number {
                state.phase = Phase::NoStop;
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOREVER: Duration = Duration::from_secs(3600);

    #[test]
    fn one_name_cannot_take_all_connections() {
        let poolers = Poolers::default();
        let open: Vec<_> = (0..=MOST).filter_map(|_| poolers.open("a", Action::Wait)).collect();
        assert_eq!(open.len(), MOST);
    }

    #[tokio::test]
    async fn a_stop_waits_for_each_subscriber_until_it_answers_or_leaves() {
        let poolers = Poolers::default();
        poolers.plan_stop(FOREVER).wait_for_poolers().await;
        let (_first, second) = (poolers.open("a", Action::Wait), poolers.open("b", Action::Wait));
        let stop = poolers.plan_stop(FOREVER);
        let waiting = tokio::spawn(async move { stop.wait_for_poolers().await });
        let announced = poolers.result("a", Action::Wait).await.unwrap();
        let answer = Action::Answer { stop: announced.stop, holds: true };
        let _answer = poolers.open("a", answer);
        tokio::task::yield_now().await;
        assert!(!waiting.is_finished() && poolers.is_before_stop());
        drop(second);
        poolers.result("a", answer).await;
        assert!(!poolers.is_before_stop());
    }
}
