//! The requests that change something. Those that can be answered immediately are handled here.

use std::time::Duration;

use serde_json::{Map, Value};
use tokio::sync::oneshot;

use super::answer::Answer;
use super::current::{self, Plan};
use super::{Request as Ask, Shared, http, restart, switchover};
use crate::cluster::{Cluster, DynamicConfig};
use crate::config::dynamic::{self, Mistake};
use crate::decide::takeover::Readiness;
use crate::decide::{ANY_VERSION, Handover, Write, failsafe};

/// How long the answer waits for a reload, which resolves the host names in the allowlist.
const RELOAD: Duration = Duration::from_secs(2);

/// The requests, identified by method and first part of the path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Call {
    PatchConfig,
    PutConfig,
    Reload,
    Sigterm,
    Restart,
    CancelRestart,
    Reinitialize,
    Switchover,
    Failover,
    CancelSwitchover,
    Failsafe,
    Wakeup,
    Takeover,
    Archive,
    Pooler,
    Citus,
    Mpp,
}

impl Call {
    pub(super) fn of(method: &str, route: &str) -> Option<Call> {
        Some(match (method, route) {
            ("PATCH", "config") => Call::PatchConfig,
            ("PUT", "config") => Call::PutConfig,
            ("POST", "reload") => Call::Reload,
            ("POST", "sigterm") => Call::Sigterm,
            ("POST", "restart") => Call::Restart,
            ("DELETE", "restart") => Call::CancelRestart,
            ("POST", "reinitialize") => Call::Reinitialize,
            ("POST", "switchover") => Call::Switchover,
            ("POST", "failover") => Call::Failover,
            ("DELETE", "switchover") => Call::CancelSwitchover,
            ("POST", "failsafe") => Call::Failsafe,
            ("POST", "wakeup") => Call::Wakeup,
            ("POST", "takeover") => Call::Takeover,
            ("POST", "archive") => Call::Archive,
            ("POST", "pooler") => Call::Pooler,
            ("POST", "citus") => Call::Citus,
            ("POST", "mpp") => Call::Mpp,
            _ => return None,
        })
    }

    /// Whether `allowlist_include_members` applies to the request.
    pub(super) fn counts_members(self) -> bool {
        !matches!(self, Call::Failsafe | Call::Takeover)
    }
}

async fn archive(request: &mut http::Request, shared: &Shared) -> Answer {
    request.is_complete();
    let (sender, done) = oneshot::channel();
    let parameter = |prefix: &str| request.query.split('&').find_map(|pair| pair.strip_prefix(prefix));
    let leader = crate::postgres::free_timeline::LeadersArchive {
        archived: parameter("archived=").map(str::to_owned),
        missing_code: parameter("missing=").and_then(|code| code.parse().ok()),
    };
    let _ = shared.requests.send(Ask::AskArchive(leader, sender)).await;
    // By then the leader has given up.
    let limit = Handover::of(&shared.view.borrow()).preparation_limit * 2;
    match tokio::time::timeout(limit, done).await {
        Ok(Ok(Err(why))) => Answer::text(super::ARCHIVE_FAILS, &why),
        Ok(_) => Answer::text(200, "OK"),
        Err(_) => Answer::error(503, "Service Unavailable"),
    }
}

pub(super) async fn perform(call: Call, request: &mut http::Request, shared: &Shared) -> Answer {
    let done = match call {
        Call::PatchConfig => patch(request, shared).await,
        Call::PutConfig => replace(request, shared).await,
        Call::Reload => {
            let (sender, done) = oneshot::channel();
            let _ = shared.requests.send(Ask::Reload(sender)).await;
            let _ = tokio::time::timeout(RELOAD, done).await;
            Ok(Answer::text(202, "reload scheduled"))
        }
        // In Patroni, this request also has an effect only on Windows, where it is used for tests.
        Call::Sigterm => Ok(Answer::text(202, "shutdown scheduled")),
        // Citus is not supported, so there is nothing to do.
        Call::Citus | Call::Mpp => request.json(false).await.map(|_| Answer::text(200, "OK")),
        Call::Failsafe => failsafe(request, shared).await,
        // A new leader asks Patroni to read the keys. This agent watches them, and has nothing to catch up on.
        Call::Wakeup => Ok(Answer::text(200, "OK")),
        Call::Takeover => takeover(request, shared).await,
        Call::Archive => Ok(archive(request, shared).await),
        Call::Pooler => shared.poolers.respond(request).await,
        Call::Restart => restart::restart(request, shared).await,
        Call::CancelRestart => Ok(restart::cancel(shared).await),
        Call::Reinitialize => restart::reinitialize(request, shared).await,
        Call::Switchover => switchover::ask(true, request, shared).await,
        Call::Failover => switchover::ask(false, request, shared).await,
        Call::CancelSwitchover => Ok(switchover::cancel(shared).await),
    };
    let answer = done.unwrap_or_else(|refusal| refusal);
    if answer.code < 300 && matches!(call, Call::Reload | Call::Restart | Call::CancelRestart | Call::Reinitialize) {
        current::published(shared).await;
    }
    answer
}

/// A leader that has lost the connection to the DCS asks whether we accept it as the leader.
async fn failsafe(request: &mut http::Request, shared: &Shared) -> Result<Answer, Answer> {
    if !shared.view.borrow().settings.failsafe_mode {
        return Ok(Answer::error(502, "Bad Gateway"));
    }
    let body = request.json(false).await?;
    let Some(leader) = failsafe::Call::read(&body) else { return Err(Answer::error(400, "Bad Request")) };
    let (sender, receiver) = oneshot::channel();
    let _ = shared.requests.send(Ask::Failsafe(leader, sender)).await;
    Ok(match receiver.await {
        Ok(Ok(position)) => {
            let headers = position.map(|position| ("lsn", position.0.to_string())).into_iter().collect();
            Answer { headers, ..Answer::text(200, "Accepted") }
        }
        Ok(Err(reason)) => Answer::text(500, reason),
        Err(_) => Answer::error(503, "Service Unavailable"),
    })
}

/// The leader asks this standby to wait before it takes over.
async fn takeover(request: &mut http::Request, shared: &Shared) -> Result<Answer, Answer> {
    let body = request.json(false).await?;
    let Ok(request) = serde_json::from_value(Value::Object(body)) else {
        return Err(Answer::error(400, "Bad Request"));
    };
    let (sender, receiver) = oneshot::channel();
    let _ = shared.requests.send(Ask::WaitForLeader(request, sender)).await;
    Ok(match receiver.await.map(Readiness::to_http) {
        Ok((status, text)) => Answer::text(status, text),
        Err(_) => Answer::error(503, "Service Unavailable"),
    })
}

/// Rejects a configuration with invalid values, which would have no effect.
fn refuse(mistakes: &[Mistake]) -> Answer {
    let lines: Vec<_> = mistakes.iter().map(Mistake::to_string).collect();
    Answer::text(400, &lines.join("\n"))
}

async fn patch(request: &mut http::Request, shared: &Shared) -> Result<Answer, Answer> {
    let patch = request.json(false).await?;
    if shared.view.borrow().dcs.cluster.is_none() {
        return Err(Answer::error(503, "Service Unavailable"));
    }
    current::change(shared, &|cluster| patched(cluster, &patch)).await.ok_or_else(|| Answer::error(409, "Conflict"))
}

fn patched(cluster: &Cluster, patch: &Map<String, Value>) -> Plan {
    let Some(stored) = &cluster.config else { return (None, Answer::error(503, "Service Unavailable")) };
    let mut config = stored.value.clone();
    config.patch(patch);
    let mistakes = dynamic::mistakes_of_patch(&config.0, patch);
    if !mistakes.is_empty() {
        return (None, refuse(&mistakes));
    }
    let write = Write::Config { json: config.to_json(), version: Some(stored.version) };
    ((config != stored.value).then_some(write), Answer::json(200, &config.0))
}

async fn replace(request: &mut http::Request, shared: &Shared) -> Result<Answer, Answer> {
    let config = DynamicConfig(request.json(false).await?);
    let mistakes = dynamic::objections(&config.0);
    if !mistakes.is_empty() {
        return Err(refuse(&mistakes));
    }
    let plan = |cluster: &Cluster| {
        let version = cluster.config.as_ref().map(|_| ANY_VERSION);
        (Some(Write::Config { json: config.to_json(), version }), Answer::json(200, &config.0))
    };
    current::change(shared, &plan).await.ok_or_else(|| Answer::error(502, "Bad Gateway"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_with_the_wrong_method_are_unknown() {
        assert_eq!(Call::of("PATCH", "config"), Some(Call::PatchConfig));
        for (method, route) in
            [("POST", "config"), ("DELETE", "config"), ("PUT", "restart"), ("DELETE", "failover"), ("TRACE", "")]
        {
            assert_eq!(Call::of(method, route), None, "{method} {route}");
        }
        assert!(Call::Mpp.counts_members() && !Call::Failsafe.counts_members());
    }

    #[test]
    fn a_patch_does_not_create_a_missing_dynamic_configuration() {
        let (write, answer) = patched(&Cluster::default(), &Map::from_iter([("ttl".to_owned(), 40.into())]));
        assert_eq!((write, answer.code), (None, 503));
    }
}
