//! A client that keeps its session and connects again only after an error, as psql and most pools do.

use std::time::Duration;

use super::client::Client;
use super::statement;
use crate::Cancel;
use crate::world::Session;
use labrun_lab::Text;
use labrun_record::history::Outcome;
use labrun_record::survival::session_path;

/// Stands for no time limit.
const FOREVER: Duration = Duration::from_secs(365 * 24 * 3600);

/// The settings of such a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptSession {
    /// The entry points or nodes. It begins with the first, and takes the next after each error.
    pub addresses: Vec<String>,
    /// The limit for connecting and for each write, if it has one.
    pub time_limit: Option<Duration>,
}

impl KeptSession {
    /// The name of its path in the history.
    pub fn path(&self) -> String {
        session_path(self.addresses.first().map_or("", String::as_str))
    }
}

impl Client {
    /// Runs until it is cancelled. The error is that of the history file.
    pub async fn keep_session(self, time_limit: Option<Duration>, stop: Cancel) -> Result<(), Text> {
        let limit = time_limit.unwrap_or(FOREVER);
        let mut session = None;
        let mut current = 0;
        let mut next = self.shared.schedule.first(self.number);

        while let Some(after) = self.shared.schedule.wait(next, &self.shared.record, &stop).await {
            next = after;
            let address = &self.nodes[current];
            let op = self.invoke(0)?;
            let statement = self.statement(&op);
            // Without a limit, a write that hangs would keep the workload from ending.
            let outcome = tokio::select! {
                outcome = self.write_on(&mut session, address, limit, &statement) => outcome,
                () = stop.cancelled() => Outcome::unknown("no answer until the workload ended"),
            };

            if !matches!(outcome, Outcome::Acked { .. }) {
                session = None;
                current = (current + 1) % self.nodes.len();
            }
            self.end(op, outcome)?;
        }
        Ok(())
    }

    /// Sends a write on `session`, which it opens if there is none.
    async fn write_on(
        &self,
        session: &mut Option<Box<dyn Session>>,
        address: &str,
        limit: Duration,
        write: &str,
    ) -> Outcome {
        let session = match session {
            Some(session) => session,
            None => match self.dial.open(address, limit).await {
                Ok(opened) => session.insert(opened),
                Err(error) => return statement::never_sent(&error),
            },
        };
        self.outcome_at(address, session.run(write).await).await
    }
}
