//! Sends the statement of a step, gives it up if necessary, and says whether it may be sent again.

use std::sync::Arc;

use futures_util::future::join_all;

use super::super::limit::{Limit, TRY_LIMIT};
use super::super::running::Outcome;
use super::super::{Caveat, CheckEnv, Reply, Trouble, bounded};
use super::{Ending, Request};
use crate::deadlines::shown;
use crate::world::{Session, World};
use labrun_homework::is_query;
pub(super) use labrun_homework::rows::KEPT;
use labrun_lab::model::SqlStep;
use labrun_lab::{Text, text};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::sql::{GivenUp, Remarks};
use labrun_observe::{SqlError, SqlOutput};

/// The most sessions of one step.
pub(super) const MAX_SESSIONS: u32 = 1_000;
/// The most characters of an error's message in the result of a file.
pub(super) const MAX_MESSAGE: usize = 600;
const STATEMENT_TIMEOUT: &str = "57014";
const WRONG_PASSWORD: &str = "28P01";
/// The statements that a server is running for labrun. It shows only the beginning of a long one.
const RUNNING: &str = "SELECT query FROM pg_stat_activity WHERE state = 'active' AND usename = session_user";

/// Why a statement has no result.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    /// No session could be opened.
    #[error(transparent)]
    NotSent(SqlError),
    /// The server rejected it, or the session broke.
    #[error(transparent)]
    Sent(SqlError),
    /// labrun gave it up after this time.
    #[error("{}", given_up(*.0, &shown(*.1)))]
    GivenUp(GivenUp, std::time::Duration),
}

fn given_up(end: GivenUp, time: &str) -> Text {
    match end {
        GivenUp::Cancelled => text!(
            "запрос не завершился за {time} и был отменён",
            "the statement did not end within {time} and was cancelled"
        ),
        GivenUp::Completed => text!(
            "запрос не завершился за {time}, но при отмене выполнился. Если он ждал синхронную реплику, его изменений на ней может не быть",
            "the statement did not end within {time}, but took effect when it was cancelled. If it was waiting for a \
             synchronous standby, that standby may lack its changes"
        ),
        GivenUp::Unconfirmed => text!(
            "запрос не завершился за {time}, и сервер не подтвердил его отмену",
            "the statement did not end within {time}, and the server did not confirm that it is cancelled"
        ),
    }
}

impl Failure {
    /// The result of a statement that was sent, and had this time.
    pub(super) fn of(outcome: Outcome, waited: std::time::Duration) -> Result<SqlOutput, Failure> {
        outcome.map_err(|end| Failure::GivenUp(end, waited))?.map_err(Failure::Sent)
    }

    /// The error, unless the statement was given up.
    pub(super) fn error(&self) -> Option<&SqlError> {
        match self {
            Failure::NotSent(error) | Failure::Sent(error) => Some(error),
            Failure::GivenUp(..) => None,
        }
    }

    /// The SQLSTATE and the message of the server.
    pub(super) fn refusal(&self) -> Option<(&str, &str)> {
        let SqlError::Refused { sqlstate, message } = self.error()? else { return None };
        Some((sqlstate, message))
    }

    /// The message as the result of a file has it.
    pub(super) fn message(&self) -> String {
        match self.refusal() {
            Some((_, message)) => bounded(message, MAX_MESSAGE),
            None => bounded(Text::of(self).en(), MAX_MESSAGE),
        }
    }

    /// Whether the statement has reached a time limit, and its session can go on.
    pub(super) fn is_late(&self) -> bool {
        matches!(self, Failure::GivenUp(GivenUp::Cancelled | GivenUp::Completed, _))
            || self.refusal().is_some_and(|(sqlstate, _)| sqlstate == STATEMENT_TIMEOUT)
    }

    /// Whether this is the server's answer to the statement or the login.
    pub(super) fn reply(&self) -> Reply {
        match self.error() {
            // The server is starting or stopping, its time limit has run out, or a pooler has lost it.
            Some(error @ SqlError::Refused { sqlstate, .. })
                if sqlstate.starts_with("57") || (sqlstate.starts_with("08") && !error.is_about_access()) =>
            {
                Reply::Silence
            }
            Some(SqlError::Refused { .. } | SqlError::TooLarge { .. }) => Reply::Answer,
            _ => Reply::Silence,
        }
    }

    /// What this means for a repetition of the statement.
    pub(super) fn caveat(&self, step: &SqlStep, statement: &str) -> Option<Caveat> {
        let may_have_run = match self {
            Failure::NotSent(_) => false,
            // A server that shuts down, or a PgBouncer that has lost its server, can say so after the commit.
            Failure::Sent(SqlError::Refused { sqlstate, message }) => match sqlstate.as_str() {
                "08P01" => ["conn crashed", "query timeout", "query_timeout"].iter().any(|why| message.contains(why)),
                other => ["57P01", "57P02", "08006", "08007", "40003"].contains(&other),
            },
            Failure::Sent(_) => true,
            Failure::GivenUp(end, _) => *end != GivenUp::Cancelled,
        };
        may_have_run
            .then(|| if step.once || !is_query(statement) { Caveat::UnansweredWrite } else { Caveat::Unanswered })
    }
}

/// Runs the statement in the named session, or in the requested number of new sessions, one after another, and joins the
/// rows.
pub(super) async fn send(
    step: &SqlStep,
    request: &Request,
    env: &CheckEnv<'_>,
    limit: &Limit,
) -> Result<Ending, Trouble> {
    let (node, statement) = (request.at.as_str(), request.statement.as_str());
    // `RUNNING` does not show the statements of other users.
    let may_move = !step.once && step.session.is_none() && step.user.is_none() && is_query(statement);
    let (mut all, mut remarks) = (SqlOutput::default(), Remarks::default());
    for _ in 0..step.sessions.unwrap_or(1).clamp(1, MAX_SESSIONS) {
        let session = match limit.unless_stopped(open(request, env, limit)).await? {
            Ok(session) => session,
            Err(error) => return Ok(Ending { answer: Err(Failure::NotSent(error)), remarks }),
        };
        let mut waited = limit.time;
        let give_up = Box::pin(async {
            tokio::select! {
                () = limit.reached() => {}
                () = runs_nowhere(statement, node, env.world), if may_move => {}
            }
            waited = limit.elapsed().min(limit.time);
        });
        let answer = session.run_until(statement, KEPT.after(&all), give_up).await;
        let own = session.remarks();
        remarks.add_notices_of(&own);
        // With several sessions, the count in the tag is that of all.
        remarks.tag = own.tag.filter(|_| step.sessions.is_none());
        match Failure::of(answer, waited) {
            Ok(one) => all.append(one, KEPT),
            answer => return Ok(Ending { answer, remarks }),
        }
    }
    Ok(Ending { answer: Ok(all), remarks })
}

pub(super) async fn open(request: &Request, env: &CheckEnv<'_>, limit: &Limit) -> Result<Arc<dyn Session>, SqlError> {
    let (dial, limit, Request { at, login, .. }) = (env.world.dial(), limit.time.min(TRY_LIMIT), request);
    let mut opened = match &request.session {
        Some(name) => env.sessions.get((name, at), login, &*dial, limit).await,
        None => dial.open_as(at, login, limit).await.map(Arc::from),
    };
    if let Err(SqlError::Refused { sqlstate, message }) = &mut opened
        && sqlstate == WRONG_PASSWORD
        && login.user.is_some()
        && login.password.is_none()
    {
        *message += "; the step has no `password`";
    }
    opened
}

/// Waits until no server says that it runs the statement. This tells a slow query from one whose server is frozen or cut
/// off, and which must be sent again to reach the new leader.
async fn runs_nowhere(statement: &str, node: &str, world: &dyn World) {
    let others = world.deployment().postgres_nodes().map(|other| other.name.as_str()).filter(|other| *other != node);
    let nodes: Vec<&str> = others.chain([node]).collect();
    loop {
        tokio::time::sleep(TRY_LIMIT).await;
        let asked: Vec<_> = nodes.iter().map(|node| runs_on(statement, node, world)).collect();
        if !join_all(asked).await.contains(&true) {
            return;
        }
    }
}

async fn runs_on(statement: &str, node: &str, world: &dyn World) -> bool {
    let running = async { world.dial().open(node, QUESTION_LIMIT).await?.run_within(RUNNING, KEPT).await };
    running.await.is_ok_and(|output| output.rows.iter().flatten().flatten().any(|query| statement.starts_with(query)))
}
