//! Statements that wait: `blocks` leaves one in its session, and `await` or the end of the check ends it.

use std::future::ready;
use std::sync::Arc;

use serde_json::{Value, json};

use super::super::limit::Limit;
use super::super::running::{Outcome, Running, Sight, servers};
use super::super::sessions::{KeptSessions, Waiting};
use super::super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, Unmet};
use super::send::{Failure, KEPT, open};
use super::{Ending, Request, notices, with_notices};
use crate::Recorder;
use crate::TypedResult;
use crate::world::Session;
use labrun_lab::model::SqlStep;
use labrun_lab::results::{BlockedResult, Partial};
use labrun_lab::{Text, text};
use labrun_observe::sql::{GivenUp, Remarks};
use labrun_record::SqlStage;
use labrun_record::texts::and;

/// Sends the statement, and leaves it when the server says that it waits.
pub(super) async fn block(step: &SqlStep, shows_notices: bool, env: &CheckEnv<'_>, limit: &Limit) -> Attempt {
    // `labrun step` can repeat a step whose statement waits, but whose conditions were not met.
    let (request, session, running) = match env.sessions.take(|waiting| waiting.step == env.scope_name) {
        Some(Waiting { request, session, running, .. }) => (request, session, running),
        None => {
            let request = limit.unless_stopped(Request::of(step, env)).await??;
            let session = match limit.unless_stopped(open(&request, env, limit)).await? {
                Ok(session) => session,
                Err(error) => {
                    let reason = Text::of(&error).into();
                    let ending = Ending { answer: Err(Failure::NotSent(error)), remarks: Remarks::default() };
                    ending.admitted(&request, env)?;
                    return Ok(not_blocked(&request, &ending, reason));
                }
            };
            let running = Running::start(Arc::clone(&session), &request.statement, KEPT).await;
            (request, session, running)
        }
    };
    let servers = servers(env.world.deployment(), &request.target.node);
    let sight = running.watch(&*env.world.dial(), &servers, limit.reached()).await;
    let Sight::Blocked(wait) = sight else {
        let ending = ending(running.end(ready(())).await, &*session, limit);
        return Ok(not_blocked(&request, &ending, why_not(&ending, matches!(sight, Sight::Unseen))));
    };
    let blocked_by = env.sessions.blockers(&wait);
    let output = format!("(waiting for {}: {})", blocked_by.join(", "), wait.event);
    let remarks = session.remarks();
    let mut partial = Partial::new();
    let result = BlockedResult {
        blocked_by: blocked_by.clone(),
        wait_event: Some(wait.event),
        notices: notices(&remarks, &mut partial),
        node: request.target.node.clone(),
        partial,
    };
    let observation = request.observation(
        SqlStage::Blocked,
        &with_notices(output, &remarks, shows_notices),
        json!(result),
        TypedResult::SqlBlocked,
    );
    env.sessions.leave(Waiting { step: env.scope_name.to_owned(), request, session, running, blocked_by }, wait.server);
    Ok(ActionResult { answer: None, observation, unmet: None, caveat: None, reply: Reply::Answer })
}

fn why_not(ending: &Ending, is_unseen: bool) -> Unmet {
    let words = match is_unseen {
        true => text!(
            "не удалось узнать у сервера, ждёт ли запрос другой сеанс",
            "the server could not be asked whether the statement waits for another session"
        ),
        false => text!(
            "запрос должен был ждать другой сеанс, но сервер такого ожидания не показал",
            "expected the statement to wait for another session, but the server showed no such wait"
        ),
    };
    let end = ending.answer.as_ref().map_or_else(Text::of, |_| text!("запрос выполнен", "the statement succeeded"));
    Unmet { is_undefined: is_unseen, ..and(words, "; ", &end).into() }
}

fn not_blocked(request: &Request, ending: &Ending, unmet: Unmet) -> ActionResult {
    let mut observation = ending.observation(request, SqlStage::Whole, true);
    // The statement's own result stays, as evidence.
    if let (Value::Object(fields), Value::Object(empty)) = (&mut observation.value, json!(BlockedResult::default())) {
        for (name, value) in empty {
            fields.entry(name).or_insert(value);
        }
    }
    ActionResult { answer: None, observation, unmet: Some(unmet), caveat: None, reply: ending.reply() }
}

/// Waits for the end of the statement in the step's session. Its target is not resolved again, because a role can have moved.
pub(super) async fn finish(step: &SqlStep, env: &CheckEnv<'_>, limit: &Limit) -> Result<(Request, Ending), Trouble> {
    let found = env.sessions.take(|waiting| waiting.request.session == step.session && waiting.request.on == step.on);
    let Waiting { request, session, running, .. } = found.ok_or_else(|| {
        let name = step.session.as_deref().unwrap_or_default();
        Trouble::NoValue(text!("в сеансе `{name}` нет ждущего запроса", "no statement waits in the session `{name}`"))
    })?;
    Ok((request, ending(running.end(limit.reached()).await, &*session, limit)))
}

fn ending(outcome: Outcome, session: &dyn Session, limit: &Limit) -> Ending {
    Ending { answer: Failure::of(outcome, limit.elapsed().min(limit.time)), remarks: session.remarks() }
}

/// Cancels the statements that no step of the check `name` has awaited, and records what became of each.
pub(crate) async fn abandon(sessions: &KeptSessions, recorder: &Recorder, name: &str) {
    while let Some(Waiting { request, session, running, .. }) = sessions.take_last_in_queue() {
        let began_ms = recorder.now_ms();
        let given_up = |words: &str| request.observation(SqlStage::Abandoned, words, json!({}), TypedResult::Other);
        let observation = match running.end(ready(())).await {
            Ok(answer) => {
                let ending = Ending { answer: answer.map_err(Failure::Sent), remarks: session.remarks() };
                ending.observation(&request, SqlStage::Abandoned, false)
            }
            Err(GivenUp::Cancelled) => given_up("(cancelled)"),
            Err(GivenUp::Completed) => given_up("(succeeded before it could be cancelled)"),
            Err(GivenUp::Unconfirmed) => given_up("(the server did not confirm that it is cancelled)"),
        };
        let scope = format!("{name}/not-awaited/{}", request.session.as_deref().unwrap_or_default());
        recorder.observed(&scope, began_ms, observation);
    }
}
