//! Failsafe mode: asking the members, and answering a leader that asks.

use indexmap::IndexMap;
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use super::node::Agent;
use super::promise;
use crate::api::peers::{self, Access};
use crate::clock::{self, Moment};
use crate::cluster::Lsn;
use crate::controller::Event;
use crate::decide::failsafe::{Answers, Call};

impl Agent {
    /// Asks all members for a promise. Each of them must agree.
    pub(super) fn ask_failsafe(&self, members: Vec<(String, String)>, call: &Call, asked: Moment) {
        let access = self.peers.borrow().clone();
        let body = call.to_json();
        self.report(async move {
            let mut tasks = JoinSet::new();
            for (name, url) in members {
                tasks.spawn(ask_one(access.clone(), name, url, body.clone()));
            }
            let mut result = Ok(IndexMap::new());
            while let Some(joined) = tasks.join_next().await {
                match joined.unwrap_or_else(|error| Err(error.to_string())) {
                    Ok((name, Some(position))) => {
                        drop(result.as_mut().map(|positions| positions.insert(name, position)))
                    }
                    Ok(_) => {}
                    Err(reason) => result = result.and(Err(reason)),
                }
            }
            Event::Failsafe(Answers { asked, result })
        });
    }

    /// A leader asks for a promise to follow it. If this node agrees, the answer contains its WAL position.
    pub(super) fn failsafe_asked(&mut self, leader: Call, answer: oneshot::Sender<Result<Option<Lsn>, &'static str>>) {
        match self.controller.agree_to_follow(leader, clock::now()) {
            Ok((position, promise)) => {
                let (file, flushed) = (promise::path(self.controller.config()), self.promise_flushed.clone());
                let answer = move |stored: std::io::Result<()>| {
                    if let Err(error) = &stored {
                        tracing::warn!(
                            "refusing the leader's request in failsafe mode, because the promise cannot be stored: {error}"
                        );
                    }
                    let _ = answer.send(stored.map(|()| position).map_err(|_| "cannot store the promise"));
                };
                tokio::task::spawn_blocking(move || promise::keep(&file, &promise, &flushed, answer));
            }
            Err(why) => drop(answer.send(Err(why))),
        }
    }
}

/// Asks one member. Returns its WAL position if it agrees and reports one; otherwise why it does not agree. Like
/// Patroni, tries twice.
async fn ask_one(access: Access, name: String, url: String, body: String) -> Result<(String, Option<Lsn>), String> {
    let endpoint = url.rsplit_once('/').map_or(url.as_str(), |(base, _)| base).to_owned() + "/failsafe";
    let mut reply = peers::call(&access, "POST", &endpoint, Some(body.clone())).await;
    if reply.is_none() {
        reply = peers::call(&access, "POST", &endpoint, Some(body)).await;
    }
    let reply = reply.ok_or_else(|| format!("{name} does not answer on {endpoint}"))?;
    let text = String::from_utf8_lossy(&reply.body).into_owned();
    tracing::info!("Got response from {name} {endpoint}: {text}");
    if reply.code != 200 || text != "Accepted" {
        return Err(format!("{name} answers {} {text}", reply.code));
    }
    let position = reply.headers.get("lsn").and_then(|lsn| lsn.to_str().ok()?.parse().ok());
    Ok((name, position.map(Lsn)))
}
