//! A statement that runs while other things happen. As in PostgreSQL's isolationtester, only the server says that it waits.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::world::{Dial, Session};
use labrun_deploy::Deployment;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::sql::GivenUp;
use labrun_observe::{Room, SqlError, SqlOutput};
use labrun_topology::Service;

/// The time between two questions to a server, and before another attempt to connect.
pub(super) const INTERVAL: Duration = Duration::from_millis(10);
const RECONNECT: Duration = Duration::from_millis(300);
/// What a process runs, what it waits for, and for whom. Autovacuum gives way by itself, so it does not count.
const BLOCKERS: &str = "SELECT query, wait_event, array_to_string(ARRAY(\
    SELECT unnest(CASE WHEN wait_event_type = 'Lock' THEN pg_blocking_pids(a.pid) \
    WHEN wait_event = 'SafeSnapshot' THEN pg_safe_snapshot_blocking_pids(a.pid) END) \
    EXCEPT SELECT pid FROM pg_stat_activity WHERE backend_type = 'autovacuum worker'), ' ') \
    FROM pg_stat_activity a WHERE pid = ";

/// The end of a statement.
pub type Outcome = Result<Result<SqlOutput, SqlError>, GivenUp>;

/// A statement that was sent. Dropping it cancels the statement.
pub struct Running {
    task: JoinHandle<Outcome>,
    stop: oneshot::Sender<()>,
    pid: Option<i32>,
    statement: String,
}

/// What a statement waits for.
#[derive(Debug, Clone)]
pub struct Wait {
    /// The server that says so.
    pub server: String,
    /// The processes that block it.
    pub blockers: Vec<i32>,
    /// Its `wait_event`.
    pub event: String,
}

/// What was seen of a statement.
pub enum Sight {
    /// It waits for another session.
    Blocked(Wait),
    /// It has ended, or the server has shown it without such a wait.
    NotBlocked,
    /// No server has shown it.
    Unseen,
}

/// The servers on which a session with `node` can be.
pub fn servers(deployment: &Deployment, node: &str) -> Vec<String> {
    match deployment.node(node).map(|node| &node.service) {
        Some(Service::Haproxy { .. }) => deployment.postgres_nodes().map(|node| node.name.clone()).collect(),
        _ => vec![node.to_owned()],
    }
}

impl Running {
    /// Sends the statement.
    pub async fn start(session: Arc<dyn Session>, statement: &str, room: Room) -> Running {
        let ((stop, stopped), pid, sent) = (oneshot::channel(), session.pid().await, statement.to_owned());
        let give_up = Box::pin(async { stopped.await.unwrap_or_default() });
        let task = tokio::spawn(async move { session.run_until(&sent, room, give_up).await });
        Running { task, stop, pid, statement: statement.to_owned() }
    }

    /// Asks the servers until one says that it waits, it ends, or `give_up` completes.
    pub async fn watch(&self, dial: &dyn Dial, servers: &[String], give_up: impl Future<Output = ()>) -> Sight {
        let was_seen = AtomicBool::new(false);
        let mut waits = FuturesUnordered::new();
        for server in servers {
            waits.push(self.wait_on(server, dial, &was_seen));
        }
        let ended = async {
            while !self.task.is_finished() {
                tokio::time::sleep(INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            Some(wait) = waits.next() => Sight::Blocked(wait),
            () = ended => Sight::NotBlocked,
            () = give_up => if was_seen.load(Ordering::Relaxed) { Sight::NotBlocked } else { Sight::Unseen },
        }
    }

    async fn wait_on(&self, server: &str, dial: &dyn Dial, was_seen: &AtomicBool) -> Wait {
        let question = format!("{BLOCKERS}{}", self.pid.unwrap_or_default());
        loop {
            let session = dial.open(server, QUESTION_LIMIT).await;
            while let Ok(session) = &session
                && let Ok(answer) = session.run(&question).await
            {
                // Another server can have a process with the same id.
                if let Some([Some(query), event, Some(blockers)]) = answer.rows.first().map(Vec::as_slice)
                    && self.statement.starts_with(query)
                {
                    was_seen.store(true, Ordering::Relaxed);
                    let blockers: Vec<i32> = blockers.split(' ').filter_map(|pid| pid.parse().ok()).collect();
                    if !blockers.is_empty() {
                        return Wait { server: server.to_owned(), blockers, event: event.clone().unwrap_or_default() };
                    }
                }
                tokio::time::sleep(INTERVAL).await;
            }
            tokio::time::sleep(RECONNECT).await;
        }
    }

    /// Waits for its end, and cancels it when `give_up` completes.
    pub async fn end(self, give_up: impl Future<Output = ()>) -> Outcome {
        let Running { mut task, stop, .. } = self;
        let ended = tokio::select! {
            biased;
            ended = &mut task => ended,
            () = give_up => {
                drop(stop);
                task.await
            }
        };
        ended.unwrap_or(Err(GivenUp::Unconfirmed))
    }
}
