//! Cancels a statement that is given up. Closing the connection is not enough: PostgreSQL would still carry it out.

use std::pin::pin;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_postgres::NoTls;
use tokio_postgres::error::SqlState;

use super::{Collector, Room, Sql, SqlError, SqlOutput, access, encrypted};

/// How long the server has to end the statement.
const LIMIT: Duration = Duration::from_secs(3);
/// The time between two requests. One can arrive before the statement, or a proxy can pass it to another server.
const INTERVAL: Duration = Duration::from_millis(300);

/// What became of a statement that was given up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GivenUp {
    /// The server confirmed that it is cancelled.
    Cancelled,
    /// It succeeded after the request to cancel it. So does a commit that waits for a synchronous standby, which is then
    /// not replicated, so this is never a success.
    Completed,
    /// The server confirmed nothing. The session is closed.
    Unconfirmed,
}

impl Sql {
    /// Like [`Sql::run_within`], but with `give_up` in place of the session's time limit.
    pub async fn run_until(
        &self,
        statements: &str,
        room: Room,
        give_up: impl Future<Output = ()>,
    ) -> Result<Result<SqlOutput, SqlError>, GivenUp> {
        let mut running = pin!(async {
            let mut collector = Collector::new(room);
            let take = |message| -> Result<(), SqlError> {
                collector.take(message);
                Ok(())
            };
            self.messages(statements, Duration::MAX, take).await?;
            Ok(collector.end())
        });
        tokio::select! {
            biased;
            () = give_up => {}
            answer = &mut running => return Ok(answer),
        }
        let ended = async {
            loop {
                self.request_cancellation().await;
                if let Ok(answer) = tokio::time::timeout(INTERVAL, &mut running).await {
                    return answer;
                }
            }
        };
        Err(match tokio::time::timeout(LIMIT, ended).await {
            Ok(Ok(_)) => GivenUp::Completed,
            Ok(Err(SqlError::Refused { sqlstate, .. })) if sqlstate == SqlState::QUERY_CANCELED.code() => {
                GivenUp::Cancelled
            }
            _ => {
                self.driver.abort();
                GivenUp::Unconfirmed
            }
        })
    }

    /// The id of the server's process, which is part of the request to cancel. A query for it would take a snapshot in the
    /// session's transaction.
    pub async fn pid(&self) -> Option<i32> {
        Some(i32::from_be_bytes(self.cancel_request().await?.get(8..12)?.try_into().ok()?))
    }

    async fn cancel_request(&self) -> Option<Vec<u8>> {
        let mut request = Vec::new();
        let buffer = tokio::io::join(tokio::io::empty(), &mut request);
        self.client.cancel_token().cancel_query_raw(buffer, NoTls).await.ok()?;
        Some(request)
    }

    /// The request has no answer, so its errors do not matter: only the end of the statement shows that it has worked.
    async fn request_cancellation(&self) -> Option<()> {
        // tokio-postgres would close the connection at once, and PgBouncer then discards the request.
        let request = self.cancel_request().await?;
        let stream = TcpStream::connect(self.address).await.ok()?;
        let mut stream = encrypted(self.address, access::known(self.address).as_ref(), stream).await.ok()?;
        stream.write_all(&request).await.ok()?;
        stream.flush().await.ok()?;
        stream.read_u8().await.ok().map(drop)
    }
}
