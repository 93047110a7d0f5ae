//! Subscribes to the planned stops of all members (`api::poolers`). With only the leader, a second switchover could
//! begin before the subscription at the new one.

use std::collections::HashMap;
use std::time::Duration;

use tokio::sync::mpsc::Sender;
use tokio::sync::oneshot;
use tokio::task::AbortHandle;

use crate::api::peers::{self, Access};
use crate::api::poolers::{Action, Announcement, PERIOD, Request};
use crate::route::keys::Keys;

/// The time limit of a request, apart from the time for which its answer may be delayed.
const LIMIT: Duration = Duration::from_secs(5);
/// The pause after a request without an answer: at first, and at most.
const RETRY: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(2));
/// The pause after a refusal. An agent that is replaced gets a new session, which ends it.
const RETRY_REFUSED: Duration = Duration::from_secs(10);

pub enum Event {
    /// Whether the agent of this member announces its stops, or why it does not.
    Subscribed { member: String, result: Result<(), String> },
    /// A stop waits for the answer whether the clients are held. Closing `begun` says that it waits no more.
    Announced { answer: oneshot::Sender<bool>, begun: oneshot::Receiver<()> },
}

pub struct Subscriptions {
    subscriber: Subscriber,
    /// By the member's name, URL and session.
    tasks: HashMap<(String, String, i64), AbortHandle>,
}

#[derive(Clone)]
struct Subscriber {
    name: String,
    access: Access,
    events: Sender<Event>,
}

impl Subscriptions {
    pub fn new(name: String, access: Access, events: Sender<Event>) -> Subscriptions {
        Subscriptions { subscriber: Subscriber { name, access, events }, tasks: HashMap::new() }
    }

    pub fn follow(&mut self, keys: &Keys) {
        let mut former = std::mem::take(&mut self.tasks);
        for member in &keys.members {
            let key = (member.name.clone(), member.api_url.clone(), member.session);
            let task = former.remove(&key).unwrap_or_else(|| {
                let url = format!("{}/pooler", member.api_url.trim_end_matches('/').trim_end_matches("/patroni"));
                crate::task::spawn(self.subscriber.clone().keep(member.name.clone(), url)).abort_handle()
            });
            self.tasks.insert(key, task);
        }
        former.into_values().for_each(|task| task.abort());
    }
}

impl Subscriber {
    async fn keep(self, member: String, url: String) {
        let report = async |result| drop(self.events.send(Event::Subscribed { member: member.clone(), result }).await);
        let mut retry = RETRY.0;
        loop {
            let (problem, pause) = match self.call(&url, Action::Subscribe, Duration::ZERO).await {
                Ok(_) => {
                    report(Ok(())).await;
                    self.listen(&url).await;
                    retry = RETRY.0;
                    ("its REST API does not answer".to_owned(), retry)
                }
                Err(None) => ("its REST API does not answer".to_owned(), retry),
                Err(Some(501)) => ("it is Patroni or an older labrun-agent".to_owned(), RETRY_REFUSED),
                Err(Some(503)) => ("it has too many poolers".to_owned(), RETRY_REFUSED),
                Err(Some(code)) => {
                    let remedy = "check `ctl` and `restapi` in the configuration, and its `restapi.allowlist`";
                    (format!("its REST API answers with the status {code}; {remedy}"), RETRY_REFUSED)
                }
            };
            report(Err(problem)).await;
            tokio::time::sleep(pause).await;
            retry = (retry * 2).min(RETRY.1);
        }
    }

    /// Returns when a request fails.
    async fn listen(&self, url: &str) {
        while let Ok(announcement) = self.call(url, Action::Wait, PERIOD).await {
            let Some(Announcement { stop, timeout_ms }) = announcement else { continue };
            let timeout = Duration::from_millis(timeout_ms);
            let ((answer, answered), (_waiting, begun)) = (oneshot::channel(), oneshot::channel());
            let _ = self.events.send(Event::Announced { answer, begun }).await;
            let holds = matches!(tokio::time::timeout(timeout, answered).await, Ok(Ok(true)));
            if self.call(url, Action::Answer { stop, holds }, timeout).await.is_err() {
                return;
            }
        }
    }

    /// The error is the status, if there was an answer.
    async fn call(&self, url: &str, action: Action, delay: Duration) -> Result<Option<Announcement>, Option<u16>> {
        let body = serde_json::to_string(&Request { name: self.name.clone(), action }).ok();
        let reply =
            peers::call_within(delay.saturating_add(LIMIT), &self.access, "POST", url, body).await.ok_or(None)?;
        serde_json::from_slice(&reply.body).ok().filter(|_| reply.code == 200).ok_or(Some(reply.code))
    }
}
