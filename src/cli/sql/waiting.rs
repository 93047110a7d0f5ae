//! The session of `labrun sql --session`, in which statements can wait between two commands.

use std::future::ready;
use std::sync::Arc;

use tokio::time::{Instant, sleep_until};

use super::session::{Line, Request, Work};
use crate::CliError;
use labrun_deploy::Deployment;
use labrun_lab::localized;
use labrun_observe::sql::Login;
use labrun_observe::{Piece, Room, Sql, SqlError};
use labrun_verify::steps::running::{Outcome, Running, Sight, servers};
use labrun_verify::world::live::Sessions;

/// Nobody reads the result of waiting statements as it arrives, so only this much of it is kept.
const KEPT: Room = Room { rows: 1_000, bytes: 4 << 20 };

type Say<'a> = &'a mut dyn FnMut(Line) -> Result<(), CliError>;

pub struct Kept {
    sql: Arc<Sql>,
    login: Login,
    waiting: Option<Running>,
}

impl Kept {
    pub async fn open(request: &Request, deployment: &Deployment) -> Result<Kept, SqlError> {
        Ok(Kept { sql: Arc::new(request.connect(deployment).await?), login: request.login.clone(), waiting: None })
    }

    pub async fn answer(&mut self, request: &Request, deployment: &Deployment, say: Say<'_>) -> Result<(), CliError> {
        let differs = |now: &Option<String>, then: &Option<String>| now.is_some() && now != then;
        if differs(&request.login.user, &self.login.user) || differs(&request.login.database, &self.login.database) {
            return Err(wrong_state(localized!(
                "сеанс открыт с другим --user или --database; закройте его: --close",
                "the session was opened with another --user or --database; end it with --close"
            ))
            .into());
        }
        let limit = Instant::now() + request.limit;
        let ended = match &request.work {
            Work::Await | Work::Close => {
                let running = self.waiting.take().ok_or_else(nothing_waits)?;
                result(running.end(sleep_until(limit)).await, request, say)
            }
            _ if self.waiting.is_some() => {
                return Err(wrong_state(localized!(
                    "в сеансе остался запрос с --blocks; сначала получите его результат: --await",
                    "the session still has statements with --blocks; first get their result with --await"
                ))
                .into());
            }
            Work::Run(statements) => {
                // Only waiting statements share the session.
                Arc::get_mut(&mut self.sql).into_iter().for_each(|sql| sql.set_limit(request.limit));
                self.sql.each(statements, |piece| say(Line::Piece(piece))).await
            }
            Work::Block(statements) => {
                let running = Running::start(self.sql.clone(), statements, KEPT).await;
                let (dial, servers) = (Sessions::new(deployment), servers(deployment, &request.node));
                if let Sight::Blocked(wait) = running.watch(&dial, &servers, sleep_until(limit)).await {
                    self.waiting = Some(running);
                    let pids = wait.blockers.iter().map(i32::to_string).collect::<Vec<_>>().join(", ");
                    return say(Line::Remark(localized!(
                        "(ждёт pid {pids}: {})",
                        "(waiting for pid {pids}: {})",
                        wait.event
                    )));
                }
                say(Line::Remark(localized!("(сервер не показал ожидания)", "(the server showed no wait)")))?;
                result(running.end(ready(())).await, request, say)
            }
        };
        self.sql.remarks().lines().into_iter().try_for_each(|line| say(Line::Remark(line)))?;
        ended
    }

    /// Without the cancellation, PostgreSQL would still carry out the waiting statements.
    pub async fn close(self) {
        if let Some(running) = self.waiting {
            let _ = running.end(ready(())).await;
        }
    }
}

fn result(outcome: Outcome, request: &Request, say: Say<'_>) -> Result<(), CliError> {
    let output =
        outcome.map_err(|_| SqlError::TimedOut { address: request.address, ms: request.limit.as_millis() })??;
    if output.left_out > 0 {
        say(Line::Remark(localized!("(не показано строк: {})", "(rows that are not shown: {})", output.left_out)))?;
    }
    let columns = Some(output.columns).filter(|columns| !columns.is_empty()).map(Piece::Columns);
    let pieces = columns.into_iter().chain(output.rows.into_iter().map(Piece::Row));
    pieces.chain([Piece::Done(output.count)]).try_for_each(|piece| say(Line::Piece(piece)))
}

pub fn nothing_waits() -> SqlError {
    wrong_state(localized!(
        "в сеансе нет ждущего запроса; запустите его с --blocks",
        "no statement waits in the session; start one with --blocks"
    ))
}

/// The session stays usable. The code is the standard's for a client that makes its calls in the wrong order.
fn wrong_state(message: String) -> SqlError {
    SqlError::Refused { sqlstate: "HY010".to_owned(), message }
}
