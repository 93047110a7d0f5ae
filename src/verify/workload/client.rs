//! A client: it continuously writes or reads on one path.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::identity::Identities;
use super::link::{Link, Opening};
use super::record::Record;
use super::statement::{self, Addresses};
use crate::Cancel;
use crate::world::Dial;
use labrun_lab::Text;
use labrun_observe::{SqlError, SqlOutput};
use labrun_record::history::{Action, ErrorKind, Op, Outcome};

/// How long a client with several nodes waits for a session. A node that does not answer, such as the address of a
/// stopped container, must not hide that another node accepts writes.
const NEXT_NODE_AFTER: Duration = Duration::from_millis(50);

/// The settings of a client.
pub(super) struct Client {
    /// Its number in its workload, from 1.
    pub number: u32,
    /// The name of its path.
    pub path: String,
    /// The nodes that it may use, in the order in which it tries them.
    pub nodes: Vec<String>,
    /// Whether it writes or reads.
    pub action: Action,
    /// Opens its sessions.
    pub dial: Arc<dyn Dial>,
    /// The data shared by all clients of the workload.
    pub shared: Arc<Shared>,
    /// Recognizes the servers whose addresses do not show their nodes.
    pub identities: Arc<Identities>,
}

/// The data shared by all clients of a workload.
pub(super) struct Shared {
    /// The table.
    pub table: String,
    /// What the table requires of its writes.
    pub tag: statement::Tag,
    /// The number of registers.
    pub registers: u32,
    /// When the clients send their operations.
    pub schedule: Schedule,
    /// The time limit of an operation.
    pub give_up: Duration,
    /// The time limit for opening a session.
    pub connect: Duration,
    /// Opens sessions.
    pub dial: Arc<dyn Dial>,
    /// The addresses of the nodes.
    pub addresses: Addresses,
    /// The record of all operations.
    pub record: Arc<Record>,
}

/// When the clients of a workload send their operations.
pub(super) struct Schedule {
    /// The time between the starts of two operations of a client.
    pub every: Duration,
    /// The number of clients; their first operations are distributed over the first interval.
    pub clients: u32,
}

impl Schedule {
    /// The time of the first operation of the client with this number.
    pub fn first(&self, number: u32) -> Instant {
        Instant::now() + self.every * (number - 1) / self.clients.max(1)
    }

    /// Sleeps, and records how much longer it took: labrun itself distorts the measurement by this time. Returns the time
    /// of the operation after the one that is due now, or none if the client has to stop.
    pub async fn wait(&self, until: Instant, record: &Record, stop: &Cancel) -> Option<Instant> {
        if until > Instant::now() {
            tokio::select! {
                () = tokio::time::sleep_until(until) => record.stalled(until.elapsed()),
                () = stop.cancelled() => {}
            }
        }
        (!stop.is_cancelled()).then(|| Instant::now() + self.every)
    }
}

impl Client {
    /// Runs until it is cancelled, and completes an operation in progress. The error is that of the history file.
    pub async fn run(self, stop: Cancel) -> Result<(), Text> {
        let mut links: Vec<Link> = self.nodes.iter().map(|_| Link::Closed).collect();
        let mut current = 0;
        let mut count = u64::from(self.number);
        let mut next = self.shared.schedule.first(self.number);
        while let Some(after) = self.shared.schedule.wait(next, &self.shared.record, &stop).await {
            next = after;
            let tried = self.once(&self.nodes[current], &mut links[current], count).await?;
            count += 1;
            if let NextNode::Other = tried {
                current = (current + 1) % self.nodes.len();
            }
        }
        Ok(())
    }

    /// Sends one operation to `node`, on the existing or a new session. While the session is being opened, the client
    /// moves on if it has other nodes.
    async fn once(&self, node: &str, link: &mut Link, count: u64) -> Result<NextNode, Text> {
        let patience = if self.nodes.len() > 1 { NEXT_NODE_AFTER } else { Duration::MAX };
        let session = match link.session(|| self.open(node), patience).await {
            Some(Ok(session)) => session,
            Some(Err(error)) => {
                let op = self.invoke(count)?;
                let outcome = match error {
                    // The client does not know the address at which it waited.
                    SqlError::TimedOut { ms, .. } => Outcome::Rejected {
                        sqlstate: "08001".to_owned(),
                        error: format!("{node}: no answer within {ms} ms"),
                        kind: ErrorKind::NoAnswer,
                    },
                    other => statement::never_sent(&other),
                };
                self.end(op, outcome)?;
                return Ok(NextNode::Other);
            }
            None => return Ok(NextNode::Other),
        };
        let op = self.invoke(count)?;
        let answer = session.run(&self.statement(&op)).await;
        let keeps = keeps_session(&answer.as_ref().map(|_| ()));
        let done_us = self.shared.record.now_us();
        let outcome = self.outcome_at(node, answer).await;
        let tried = next(&outcome);
        self.shared.record.end(Op { done_us, outcome, ..op })?;
        if !keeps {
            *link = Link::Closed;
        }
        Ok(tried)
    }

    /// The outcome of an operation that was sent to `node`, with the name of the server that has answered there.
    pub(super) async fn outcome_at(&self, node: &str, answer: Result<SqlOutput, SqlError>) -> Outcome {
        let started = answer.as_ref().ok().and_then(|output| self.shared.addresses.unclear_server(output));
        let mut outcome = statement::outcome(answer, &self.shared.addresses);
        if let (Outcome::Acked { by, .. }, Some(started)) = (&mut outcome, started)
            && let Some(found) = self.identities.node(node, &started).await
        {
            by.node = found;
        }
        outcome
    }

    fn open(&self, node: &str) -> Opening {
        let (dial, node, give_up) = (Arc::clone(&self.dial), node.to_owned(), self.shared.give_up);
        let limit = self.shared.connect;
        let timed_out = SqlError::TimedOut { address: ([0, 0, 0, 0], 0).into(), ms: limit.as_millis() };
        Box::pin(async move { tokio::time::timeout(limit, dial.open(&node, give_up)).await.unwrap_or(Err(timed_out)) })
    }

    pub(super) fn statement(&self, op: &Op) -> String {
        match (self.action, op.key) {
            (Action::Read, Some(key)) => statement::read(&self.shared.table, key),
            (_, key) => statement::write(&self.shared.table, &self.shared.tag, op.id, &self.path, key),
        }
    }

    /// Records that an operation is about to be sent; its outcome is still unknown.
    pub(super) fn invoke(&self, count: u64) -> Result<Op, Text> {
        let registers = u64::from(self.shared.registers);
        let key = (registers > 0).then(|| u32::try_from(count % registers).unwrap_or(0) + 1);
        self.shared.record.invoke(&self.path, self.number, self.action, key)
    }

    pub(super) fn end(&self, op: Op, outcome: Outcome) -> Result<(), Text> {
        self.shared.record.end(Op { done_us: self.shared.record.now_us(), outcome, ..op })
    }
}

/// Where the client sends the next operation.
enum NextNode {
    Same,
    Other,
}

/// A client with several nodes stays with a primary that answers.
fn next(outcome: &Outcome) -> NextNode {
    match outcome {
        Outcome::Acked { by, .. } if !by.standby => NextNode::Same,
        _ => NextNode::Other,
    }
}

/// Whether the session can be used for another operation. The session with a read-only server is kept, because the
/// server may be promoted. After other errors, a new session gives more information.
fn keeps_session(answer: &Result<(), &SqlError>) -> bool {
    match answer {
        Ok(()) => true,
        Err(SqlError::Refused { sqlstate, .. }) => sqlstate == "25006",
        Err(_) => false,
    }
}
