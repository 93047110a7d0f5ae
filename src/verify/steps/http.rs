//! Sends a request to a port of a node.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use serde_json::json;

use super::limit::{Limit, TRY_LIMIT};
use super::{ActionResult, Attempt, Caveat, CheckEnv, Reply, Trouble, Unmet, bounded};
use crate::attempt::request::{Prepared, prepare};
use crate::{Observation, TypedResult};
use labrun_lab::locale::english;
use labrun_lab::model::Text;
use labrun_lab::results::{HttpResult, Response};
use labrun_lab::steps::{HttpStep, secrets_in};
use labrun_lab::text;
use labrun_observe::ObserveError;
use labrun_observe::http::{Answer, Call, Failure, Transport};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_record::Source;

/// The longest body in a fact, in characters.
const MAX_OUTPUT: usize = 20_000;

pub(super) async fn run(step: &HttpStep, asked: &BTreeSet<String>, env: &CheckEnv<'_>, limit: &Limit) -> Attempt {
    let Prepared { target, call, pattern, curl } = limit.unless_stopped(prepare(step, &env.for_action())).await??;
    let is_safe = !step.is_sent_once();
    // HTTP has no other way to cancel a request than to close its connection.
    let answer = limit.unless_stopped(send(&call, is_safe, &target.node, env, limit.time)).await.unwrap_or_else(|_| {
        let (what, ms) = (format!("{} {}", call.method, call.url()), limit.elapsed().min(limit.time).as_millis());
        Err(Failure { error: ObserveError::TimedOut { what: Text::Same(what), ms }, was_connected: true })
    });
    let is_unanswered = answer.as_ref().is_err_and(|failure| failure.was_connected);
    let caveat = (is_unanswered && !is_safe).then_some(Caveat::UnansweredWrite);
    let answer = answer.map_err(|failure| explained(failure.error, &target.node, call.address));
    admitted(&answer)?;
    let response = answer.as_ref().ok();
    let result = HttpResult {
        response: response_of(&target.node, &answer),
        json: response.and_then(Answer::json).unwrap_or_default(),
        headers: response.into_iter().flat_map(|answer| answer.headers.clone()).collect(),
    };
    env.recorder.hide([secrets_in(&result.json), secrets_in(&json!(result.headers))].concat());
    let value = json!(result);
    let counted = response.and_then(|answer| match &pattern {
        Some(pattern) => Some(pattern.find(&answer.body)?.as_str().to_owned()),
        None => Some(answer.body.clone()),
    });
    // As in `sql`, a condition that reads the error decides.
    let is_error_expected =
        answer.is_err() && asked.contains("error") && step.expect_status.is_none() && pattern.is_none();
    let missing = pattern.filter(|pattern| response.is_some_and(|answer| !pattern.is_match(&answer.body)));
    let missing = missing.map(|pattern| text!("в ответе нет `{pattern}`", "the body does not match `{pattern}`"));
    Ok(ActionResult {
        reply: reply(response),
        answer: counted,
        caveat,
        unmet: unmet(step.expect_status, asked, &answer).filter(|_| !is_error_expected).or(missing).map(Unmet::from),
        observation: Observation {
            // A secret that is cut in two would not be found later.
            output: bounded(&env.recorder.masked(output(&answer)), MAX_OUTPUT),
            value,
            typed: TypedResult::Response(Box::new(result.response)),
            node: Some(target.node),
            role: target.role,
            source: Source::Http { method: call.method.clone(), url: call.url(), curl },
        },
    })
}

/// A container that was not running when labrun attached has only a made-up address, which would mislead its author.
fn explained(error: ObserveError, node: &str, address: SocketAddr) -> ObserveError {
    if address != labrun_attach::NOWHERE {
        return error;
    }
    let why =
        text!("его контейнер не работал к началу проверок", "its container was not running when the checks began");
    ObserveError::Unreachable { what: node.into(), why }
}

/// With 502, 503 and 504, a gateway says that the server behind it has not answered.
fn reply(response: Option<&Answer>) -> Reply {
    match response.map(|answer| answer.status) {
        None | Some(502..=504) => Reply::Silence,
        Some(_) => Reply::Answer,
    }
}

/// Sends the request. A slow server cannot be told from a frozen one behind a load balancer, so a request that only reads is
/// also sent on further connections, and the first response counts.
async fn send(call: &Call, is_safe: bool, node: &str, env: &CheckEnv<'_>, time: Duration) -> Result<Answer, Failure> {
    // An agent or HAProxy answers a question at once, so a longer wait would only delay the next attempt.
    let is_question = is_safe && matches!(call.transport, Transport::Detected);
    let further = async {
        let mut ticks = tokio::time::interval_at(tokio::time::Instant::now() + TRY_LIMIT, TRY_LIMIT);
        loop {
            ticks.tick().await;
            if let Ok(answer) = env.world.send(node, call, TRY_LIMIT).await {
                return answer;
            }
        }
    };
    tokio::select! {
        biased;
        answer = env.world.send(node, call, if is_question { QUESTION_LIMIT } else { time }) => answer,
        answer = further, if is_safe => Ok(answer),
    }
}

/// The URL of a request that was just sent to a node. Only then is it known whether the node uses TLS.
pub(super) fn url(node: &str, path: &str, env: &CheckEnv<'_>) -> String {
    let side = env.world.deployment().node(node).and_then(|node| node.side);
    side.map_or_else(|| format!("http://{node}{path}"), |side| labrun_observe::http::url(side, path))
}

/// A rejected login or certificate says nothing about the cluster, so it ends the step without a verdict about it.
pub(super) fn admitted<T>(answer: &Result<T, ObserveError>) -> Result<(), Trouble> {
    match answer {
        Err(error) if error.is_about_access() => Err(Trouble::Infra(Text::of(error))),
        _ => Ok(()),
    }
}

pub(super) fn unmet(
    wanted: Option<u16>,
    asked: &BTreeSet<String>,
    answer: &Result<Answer, ObserveError>,
) -> Option<Text> {
    match (wanted, answer) {
        (Some(wanted), Ok(answer)) if answer.status != wanted => {
            Some(text!("ожидался код ответа {wanted}, получен {}", "expected status {wanted}, got {}", answer.status))
        }
        (None, Ok(answer)) if answer.status >= 400 && !asked.contains("status") => {
            Some(text!("код ответа {}", "status {}", answer.status))
        }
        (_, Ok(_)) => None,
        (_, Err(error)) => Some(Text::of(error)),
    }
}

pub(super) fn output(answer: &Result<Answer, ObserveError>) -> String {
    match answer {
        Ok(answer) => {
            let pretty = answer.json().and_then(|json| serde_json::to_string_pretty(&json).ok());
            format!("HTTP {}\n{}", answer.status, pretty.as_deref().unwrap_or(answer.body.trim_end()))
        }
        Err(error) => english(error),
    }
}

pub(super) fn response_of(node: &str, answer: &Result<Answer, ObserveError>) -> Response {
    let node = node.to_owned();
    match answer {
        Ok(answer) => {
            let body = answer.json().unwrap_or_else(|| json!(answer.body));
            Response { status: Some(answer.status), body, node, error: None }
        }
        Err(error) => Response { node, error: Some(english(error)), ..Response::default() },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_lab::model::Lang;

    fn answer(status: u16) -> Result<Answer, ObserveError> {
        Ok(Answer { status, body: "{\"role\": \"replica\"}".into(), ..Answer::default() })
    }

    #[test]
    fn only_the_expected_status_is_accepted_even_if_it_is_an_error() {
        let nothing = BTreeSet::new();
        assert_eq!(unmet(Some(503), &nothing, &answer(503)), None);
        let refused = unmet(Some(200), &nothing, &answer(503)).unwrap();
        assert_eq!(refused.get(Lang::En), "expected status 200, got 503");
        assert!(unmet(Some(200), &nothing, &Err(ObserveError::TimedOut { what: "x".into(), ms: 1 })).is_some());
    }

    #[test]
    fn a_rejected_login_is_no_failure_of_the_cluster() {
        let rejected =
            ObserveError::Login { what: "x".into(), why: "HTTP 401".into(), response: Some((401, String::new())) };
        assert!(matches!(admitted::<()>(&Err(rejected)), Err(Trouble::Infra(_))));
        assert!(admitted::<()>(&Err(ObserveError::TimedOut { what: "x".into(), ms: 1 })).is_ok());
    }

    #[test]
    fn an_error_status_is_a_failure_unless_the_step_checks_the_status() {
        assert!(unmet(None, &BTreeSet::new(), &answer(503)).is_some());
        assert_eq!(unmet(None, &BTreeSet::from(["status".to_owned()]), &answer(503)), None);
        assert_eq!(response_of("b", &answer(200)).body["role"], "replica");
    }

    #[test]
    fn the_error_of_a_gateway_is_no_answer() {
        let of = |status| reply(answer(status).as_ref().ok());
        assert_eq!([of(500), of(502), reply(None)], [Reply::Answer, Reply::Silence, Reply::Silence]);
    }

    #[test]
    fn a_container_without_an_address_is_named_instead() {
        let error = explained(ObserveError::TimedOut { what: "x".into(), ms: 1 }, "app", labrun_attach::NOWHERE);
        assert!(english(&error).starts_with("app cannot be reached: its container was not running"));
    }
}
