//! The client of a workload with the path `entries`, which runs on a cluster that is in use.
//!
//! It asks a server whether it is a primary before it writes there, so that the logs of standbys get no errors. While a
//! connection or a write hangs, it looks for another primary, so that its own time limits do not lengthen an outage. It does not
//! send more writes instead, because each would keep a connection of a server that waits for its synchronous standby.

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::client::Shared;
use super::identity::Identities;
use super::statement;
use crate::Cancel;
use crate::world::Session;
use labrun_lab::Text;
use labrun_observe::{SqlError, SqlOutput};
use labrun_record::history::{Action, ErrorKind, Op, Outcome, Server};

/// The shortest time between two attempts to find a primary at one address.
const RETRY: Duration = Duration::from_millis(100);
/// How often a slow login is timed again. The first one competes with those of all other clients.
const LOGIN_SAMPLES: usize = 3;

/// A client that writes on one path.
pub(super) struct Seeker {
    /// Its number in its workload, from 1.
    pub number: u32,
    /// The name of its path.
    pub path: String,
    /// The nodes or the hosts of an entry point. It uses the first at which a primary answers.
    pub targets: Vec<String>,
    /// The data shared by all clients of the workload.
    pub shared: Arc<Shared>,
    /// The nodes of the servers.
    pub identities: Arc<Identities>,
}

/// A session whose server has answered.
struct Found {
    /// The position of its target.
    place: usize,
    session: Box<dyn Session>,
    node: String,
    is_primary: bool,
    /// How long the attempt took.
    took: Duration,
}

impl Seeker {
    /// Runs until it is cancelled, and completes a write in progress. The error is that of the history file.
    pub async fn run(self, stop: Cancel) -> Result<(), Text> {
        let mut current: Option<Found> = None;
        let mut spacing = None;
        let mut next = self.shared.schedule.first(self.number);
        while self.shared.schedule.wait(next, &self.shared.record, &stop).await.is_some() {
            let found = match current.take() {
                Some(found) => found,
                None => tokio::select! {
                    found = self.find(None, spacing) => found?,
                    () = stop.cancelled() => break,
                },
            };
            if spacing.is_none() {
                spacing = self.measure_spacing(&found).await;
            }
            next = Instant::now() + self.shared.schedule.every;
            current = self.write(found, spacing).await?;
        }
        Ok(())
    }

    /// The time between overlapping attempts at one address: that of a login. If they came faster than a busy server can
    /// handle them, each would delay the others until none ends within its limit. A path to one node only shows that node,
    /// so it needs no overlapping attempts.
    async fn measure_spacing(&self, first: &Found) -> Option<Duration> {
        if matches!(self.targets.as_slice(), [only] if self.identities.is_node(only)) {
            return None;
        }
        let mut fastest = first.took;
        for _ in 0..LOGIN_SAMPLES {
            if fastest > RETRY
                && let Ok(again) = self.probe(first.place, None).await
            {
                fastest = fastest.min(again.took);
            }
        }
        Some(fastest.max(RETRY))
    }

    /// Sends one write, and returns the session for the next one.
    async fn write(&self, found: Found, spacing: Option<Duration>) -> Result<Option<Found>, Text> {
        let op = self.invoke()?;
        let statement = statement::identified_write(&self.shared.table, &self.shared.tag, op.id, &self.path);
        let other = async {
            sleep(spacing.unwrap_or(RETRY)).await;
            self.find(Some(found.node.as_str()), spacing).await
        };
        let answer = tokio::select! {
            biased;
            answer = found.session.run(&statement) => answer,
            other = other => {
                let other = other?;
                let why = format!("no answer from {} before the path led to {}", found.node, other.node);
                self.end(op, Outcome::unknown(why))?;
                return Ok(Some(other));
            }
        };
        let done_us = self.shared.record.now_us();
        let outcome = match answer {
            Ok(output) => self.acked(&self.targets[found.place], &output).await,
            Err(error) => statement::failed(error),
        };
        // In transaction mode, PgBouncer changes the server of a session.
        let next = match &outcome {
            Outcome::Acked { by, .. } => Some(Found { node: by.node.clone(), ..found }),
            _ => None,
        };
        self.shared.record.end(Op { done_us, outcome, ..op })?;
        Ok(next)
    }

    /// A server without a name would look like a second writer, so its answer does not count as an acknowledgement.
    async fn acked(&self, target: &str, output: &SqlOutput) -> Outcome {
        let Some((started, timeline)) = statement::identified(output) else {
            return Outcome::unknown("the server answered without a row");
        };
        match self.identities.node(target, started).await {
            Some(node) => Outcome::Acked { by: Server { node, timeline, standby: false }, value: None },
            None => Outcome::unknown(STRANGER),
        }
    }

    /// Waits for a primary other than `busy`, the node with a write in progress. Without one, every failed attempt is a write
    /// that could not be sent. Without a `spacing`, the attempts at one address do not overlap.
    async fn find(&self, busy: Option<&str>, spacing: Option<Duration>) -> Result<Found, Text> {
        let mut idle: Vec<Option<Box<dyn Session>>> = self.targets.iter().map(|_| None).collect();
        let mut attempts = FuturesUnordered::new();
        let mut next = Instant::now();
        // For each target, the start of its latest attempt, until that ends.
        let mut unanswered: Vec<Option<Instant>> = vec![None; self.targets.len()];
        loop {
            let (place, began, answer): (usize, Instant, Result<Found, Outcome>) = tokio::select! {
                biased;
                Some(ended) = attempts.next() => ended,
                () = sleep_until(next) => {
                    let now = Instant::now();
                    next = now + RETRY;
                    let may_overlap = |began: Instant| spacing.is_some_and(|spacing| now >= began + spacing);
                    for (place, session) in idle.iter_mut().enumerate() {
                        if busy != Some(self.targets[place].as_str()) && unanswered[place].is_none_or(may_overlap) {
                            unanswered[place] = Some(now);
                            attempts.push(self.probe(place, session.take()).map(move |answer| (place, now, answer)));
                        }
                    }
                    continue;
                }
            };
            unanswered[place].take_if(|latest| *latest == began);
            let outcome = match answer {
                Ok(found) if found.is_primary && busy != Some(found.node.as_str()) => return Ok(found),
                Ok(Found { session, node, .. }) => {
                    // A new connection to anything else may reach another server.
                    if self.identities.is_node(&self.targets[place]) {
                        idle[place] = Some(session);
                    }
                    Outcome::rejected("25006", format!("{node} is read-only"))
                }
                Err(outcome) => outcome,
            };
            if busy.is_none() {
                self.end(self.invoke()?, outcome)?;
            }
        }
    }

    /// Asks the server at a target who it is, on `session` or on a new one.
    async fn probe(&self, place: usize, session: Option<Box<dyn Session>>) -> Result<Found, Outcome> {
        let (target, limit, began) = (&self.targets[place], self.shared.connect, Instant::now());
        let asking = async {
            let session = match session {
                Some(session) => session,
                None => self.shared.dial.open(target, self.shared.give_up).await?,
            };
            let output = session.run(&statement::probe()).await?;
            Ok::<_, SqlError>((session, output))
        };
        let answer = timeout(limit, asking).await;
        let Ok(answer) = answer else {
            let error = format!("{target}: no answer within {} ms", limit.as_millis());
            return Err(Outcome::Rejected { sqlstate: "08001".to_owned(), error, kind: ErrorKind::NoAnswer });
        };
        let (session, output) = answer.map_err(|error| statement::never_sent(&error))?;
        let probed = statement::probed(&output)
            .ok_or_else(|| Outcome::rejected("08001", "the server answered without a row"))?;
        let node =
            self.identities.node(target, probed.started).await.ok_or_else(|| Outcome::rejected("08001", STRANGER))?;
        Ok(Found { place, session, node, is_primary: probed.is_primary, took: began.elapsed() })
    }

    fn invoke(&self) -> Result<Op, Text> {
        self.shared.record.invoke(&self.path, self.number, Action::Write, None)
    }

    fn end(&self, op: Op, outcome: Outcome) -> Result<(), Text> {
        self.shared.record.end(Op { done_us: self.shared.record.now_us(), outcome, ..op })
    }
}

const STRANGER: &str = "the server that answered is none of the nodes that labrun can reach";

#[cfg(test)]
mod tests {
    use async_trait::async_trait;

    use super::super::client::Schedule;
    use super::super::journal::HistoryLog;
    use super::super::record::Record;
    use super::*;
    use crate::world::Dial;
    use crate::{Recorder, cancellation};
    use labrun_observe::Room;

    const HANGS_MS: u128 = 1_000;
    const MOVES_MS: u128 = 3_330;

    /// The primary `a` hangs; later `b` is promoted, and new connections to the entry point reach it.
    struct Cluster(Instant);
    struct Open(Instant, &'static str);

    #[async_trait]
    impl Dial for Cluster {
        async fn open(&self, target: &str, _: Duration) -> Result<Box<dyn Session>, SqlError> {
            let is_b = target == "b" || (target == "entry" && self.0.elapsed().as_millis() >= MOVES_MS);
            Ok(Box::new(Open(self.0, if is_b { "b" } else { "a" })))
        }
    }

    #[async_trait]
    impl Session for Open {
        async fn run_within(&self, statements: &str, _: Room) -> Result<SqlOutput, SqlError> {
            let (now_ms, is_a) = (self.0.elapsed().as_millis(), self.1 == "a");
            if is_a && now_ms >= HANGS_MS {
                sleep(Duration::from_secs(5)).await;
                return Err(SqlError::TimedOut { address: ([127, 0, 0, 1], 1).into(), ms: 5_000 });
            }
            let (started, is_primary) = (if is_a { "111" } else { "222" }, is_a || now_ms >= MOVES_MS);
            let row = if statements.starts_with("SELECT") {
                [if is_primary { "f" } else { "t" }, started]
            } else {
                assert!(is_primary, "a write on a standby");
                [started, if is_a { "000000010000000000000003" } else { "000000020000000000000003" }]
            };
            Ok(SqlOutput { rows: vec![row.map(|cell| Some(cell.to_owned())).to_vec()], ..SqlOutput::default() })
        }
    }

    /// The cluster behind a pooler with one thread. A login has several exchanges, and takes 500 ms if it is the only one.
    struct SlowPooler(Cluster, tokio::sync::Mutex<()>);

    #[async_trait]
    impl Dial for SlowPooler {
        async fn open(&self, target: &str, limit: Duration) -> Result<Box<dyn Session>, SqlError> {
            for _ in 0..if target == "entry" { 10 } else { 0 } {
                let _thread = self.1.lock().await;
                sleep(Duration::from_millis(50)).await;
            }
            self.0.open(target, limit).await
        }
    }

    async fn history(dial: impl Dial + 'static, targets: &[&str], nodes: &[&str]) -> Vec<Op> {
        let log = Arc::new(HistoryLog::over(Box::new(std::io::sink())));
        let record = Arc::new(Record::new("w", &[], 0, Arc::new(Recorder::new(vec![])), Arc::clone(&log)));
        let dial: Arc<dyn Dial> = Arc::new(dial);
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        let identities = Arc::new(Identities::new(Arc::clone(&dial), names(nodes)));
        let shared = Arc::new(Shared {
            table: "t".to_owned(),
            tag: statement::Tag::unique(),
            registers: 0,
            schedule: Schedule { every: Duration::from_millis(50), clients: 1 },
            give_up: Duration::from_secs(5),
            connect: Duration::from_secs(2),
            dial,
            addresses: statement::Addresses::default(),
            record: Arc::clone(&record),
        });
        let (stop, cancel) = cancellation();
        let seeker = Seeker { number: 1, path: "p".to_owned(), targets: names(targets), shared, identities };
        let running = tokio::spawn(seeker.run(cancel));
        sleep(Duration::from_secs(8)).await;
        stop.cancel();
        running.await.unwrap().unwrap();
        log.settle().await.unwrap();
        record.ops()
    }

    #[tokio::test(start_paused = true)]
    async fn a_write_that_hangs_does_not_lengthen_the_outage() {
        for targets in [&["entry"][..], &["a", "b"]] {
            let ops = history(Cluster(Instant::now()), targets, &["a", "b"]).await;
            let first = |node: &str| ops.iter().find(|op| op.acked_by().is_some_and(|by| by.node == node)).unwrap();
            let resumed_ms = u128::from(first("b").done_us - first("a").done_us) / 1000;
            assert!((MOVES_MS..MOVES_MS + 150).contains(&resumed_ms), "{targets:?}: {resumed_ms}");
            assert_eq!(ops.iter().filter(|op| matches!(op.outcome, Outcome::Indeterminate { .. })).count(), 1);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn logins_do_not_pile_up_at_a_slow_pooler_before_or_after_a_failover() {
        let cluster = Cluster(Instant::now() + Duration::from_secs(2));
        let ops = history(SlowPooler(cluster, tokio::sync::Mutex::default()), &["entry"], &["a", "b"]).await;
        for node in ["a", "b"] {
            assert!(ops.iter().any(|op| op.acked_by().is_some_and(|by| by.node == node)), "{node}: {ops:?}");
        }
        assert!(!ops.iter().any(|op| matches!(op.outcome, Outcome::Rejected { .. })), "{ops:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn nothing_is_written_to_a_server_that_is_no_node() {
        let ops = history(Cluster(Instant::now()), &["entry"], &[]).await;
        assert!(!ops.is_empty() && ops.iter().all(|op| matches!(op.outcome, Outcome::Rejected { .. })));
    }
}
