//! An application for the model. It is correct, apart from one mistake at most.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::blueprint::proxy_node;
use super::cluster::Table;
use super::connection::{Connection, Shared};
use labrun_deploy::NodeStatus;
use labrun_observe::SqlError;
use labrun_observe::http::Answer;

const POOL_SIZE: usize = 4;
const ANSWER_LIMIT: Duration = Duration::from_secs(2);
/// Far slower than a real request, which keeps the histories short and the tests quick.
const REQUEST_TIME: Duration = Duration::from_millis(400);

/// The times count from the program's first error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mistake {
    KeepsBrokenConnections,
    KeepsReadOnlyConnections,
    HasNoTimeLimit,
    AcknowledgesFailedCommit,
    RetriesWithoutKey(Duration),
    /// Its retry finds its own first attempt, and it answers with 409.
    RejectsOwnRetry,
    Ends(Duration),
    FailsFromThenOn(Duration),
    BackgroundStaysOnStandby,
    WorkerNeverReconnects,
    /// After an error, it sends the rest of a transaction on a new session.
    RepeatsOneStatement,
    TrustsLostLock,
    ListensOnlyOnce,
    /// Each new session of its listener takes a slot of the pool for good.
    LeaksSlot,
}

#[derive(Debug, Clone, Default)]
pub struct Program {
    pub mistake: Option<Mistake>,
    /// If set, requests only queue their orders. A worker stores them, and pauses this long after an error.
    pub worker_pause: Option<Duration>,
    pub has_background_writer: bool,
    /// A client that only reads, and stays wherever it can do that.
    pub has_exporter: bool,
    /// Whether it answers like the handler of a form.
    pub redirects: bool,
    /// Whether its requests are slow the first time that standbys hang, so that only the background waits in COMMIT then.
    pub evades_first_fault: bool,
    /// Whether it stores a line with each order, in one transaction.
    pub uses_transactions: bool,
    pub has_scheduler: bool,
    /// If set, it has a listener, which tests its session this often.
    pub listener_ping: Option<Duration>,
    /// The further connections that the listener tries after each failed one.
    pub parallel_retries: usize,
    /// If set, it has a job that ends at each error, and is started again after this time.
    pub restart_delay: Option<Duration>,
}

/// One run of the program. Its tasks end with it.
pub struct Process {
    state: Arc<State>,
    tasks: JoinSet<()>,
}

/// The job that ends at each error, as its supervisor knows it.
#[derive(Default)]
pub(super) struct Job {
    pub is_down: bool,
    pub restarts: u32,
}

pub(super) struct State {
    pub program: Program,
    pub cluster: Shared,
    pub slots: Semaphore,
    pub job: Mutex<Job>,
    idle: Mutex<VecDeque<Connection>>,
    /// The broker, which outlives the process.
    queue: Arc<Mutex<VecDeque<u64>>>,
    first_error: OnceLock<Instant>,
    first_hang: OnceLock<Instant>,
}

impl Process {
    pub fn start(program: &Program, cluster: &Shared, former: Option<&Process>) -> Process {
        let state = Arc::new(State {
            program: program.clone(),
            cluster: cluster.clone(),
            slots: Semaphore::new(POOL_SIZE),
            job: Mutex::default(),
            idle: Mutex::default(),
            queue: former.map_or_default(|former| Arc::clone(&former.state.queue)),
            first_error: OnceLock::new(),
            first_hang: OnceLock::new(),
        });

        let mut tasks = JoinSet::new();
        if let Some(pause) = program.worker_pause {
            tasks.spawn(Arc::clone(&state).work(pause));
        }
        if program.has_background_writer {
            tasks.spawn(Arc::clone(&state).keep_session("beat", true));
        }
        if program.has_exporter {
            tasks.spawn(Arc::clone(&state).keep_session("exporter", false));
        }
        if program.has_scheduler {
            tasks.spawn(Arc::clone(&state).schedule());
        }
        if let Some(ping) = program.listener_ping {
            tasks.spawn(Arc::clone(&state).listen(ping));
        }
        if let Some(delay) = program.restart_delay {
            tasks.spawn(Arc::clone(&state).end_at_errors(delay));
        }
        Process { state, tasks }
    }

    /// The request goes on even if its client has given up.
    pub fn request(&mut self, id: u64) -> oneshot::Receiver<Answer> {
        while self.tasks.try_join_next().is_some() {}
        let (sender, receiver) = oneshot::channel();
        self.tasks.spawn(Arc::clone(&self.state).handle(id, sender));
        receiver
    }

    /// What its supervisor says.
    pub fn status(&self) -> NodeStatus {
        let job = self.state.job.lock().unwrap();
        let restarts = match self.state.program.mistake {
            Some(Mistake::Ends(delay)) => u32::from(self.state.is_after_first_error(delay)),
            _ => job.restarts,
        };
        if job.is_down {
            return NodeStatus::Failing { last_exit: "exit code 1".into(), restarts };
        }
        NodeStatus::Running { pid: 1, restarts }
    }
}

impl State {
    pub fn has(&self, mistake: Mistake) -> bool {
        self.program.mistake == Some(mistake)
    }

    fn is_after_first_error(&self, delay: Duration) -> bool {
        self.first_error.get().is_some_and(|at| at.elapsed() >= delay)
    }

    async fn handle(self: Arc<Self>, id: u64, sender: oneshot::Sender<Answer>) {
        let status = self.status_of(id).await;
        sleep(REQUEST_TIME).await;
        // The client may have given up.
        let _ = sender.send(self.answer(status));

        if let Some(Mistake::RetriesWithoutKey(delay)) = self.program.mistake
            && status == 503
        {
            sleep(delay).await;
            while self.store(id, false).await.is_err() {}
        }
    }

    async fn status_of(&self, id: u64) -> u16 {
        if let Some(Mistake::FailsFromThenOn(delay)) = self.program.mistake
            && self.is_after_first_error(delay)
        {
            return 503;
        }
        if self.program.worker_pause.is_some() {
            self.queue.lock().unwrap().push_back(id);
            return 202;
        }
        if self.program.evades_first_fault && self.is_first_hang() {
            sleep(ANSWER_LIMIT).await;
        }

        if self.store(id, true).await.is_ok() {
            return 201;
        }
        match self.program.mistake {
            Some(Mistake::AcknowledgesFailedCommit) => 201,
            Some(Mistake::RetriesWithoutKey(_)) => 503,
            _ if self.store(id, true).await.is_err() => 503,
            Some(Mistake::RejectsOwnRetry) => 409,
            _ => 201,
        }
    }

    fn is_first_hang(&self) -> bool {
        let is_hung = !self.cluster.now().hung.is_empty();
        is_hung && self.first_hang.get_or_init(Instant::now).elapsed() < ANSWER_LIMIT
    }

    fn answer(&self, status: u16) -> Answer {
        if !self.program.redirects || status == 409 {
            return Answer { status, ..Answer::default() };
        }
        let location = if status < 300 { "/orders" } else { "/orders/new?error=database" };
        Answer { status: 303, headers: [("location".to_owned(), location.to_owned())].into(), ..Answer::default() }
    }

    pub async fn connect(&self, client: &'static str) -> Result<Connection, SqlError> {
        let limit = if self.has(Mistake::HasNoTimeLimit) { Duration::from_hours(1) } else { ANSWER_LIMIT };
        Connection::open(&self.cluster, &proxy_node(0), client, limit).await
    }

    async fn store(&self, id: u64, has_key: bool) -> Result<(), SqlError> {
        let _slot = self.slots.acquire().await.unwrap();
        let idle = self.idle.lock().unwrap().pop_front();
        let connection = match idle {
            Some(connection) => connection,
            None => self.connect("shop").await?,
        };

        let stored = self.write_order(&connection, id, has_key).await;
        let is_kept = match &stored {
            Ok(()) => true,
            Err(SqlError::Refused { .. }) => self.has(Mistake::KeepsReadOnlyConnections),
            Err(_) => self.has(Mistake::KeepsBrokenConnections),
        };
        if let Err(error) = &stored {
            self.cluster.now().application_log +=
                &format!("error in order {id}: {}\n", labrun_lab::locale::english(error));
            self.first_error.get_or_init(Instant::now);
        }
        if is_kept {
            self.idle.lock().unwrap().push_back(connection);
        }
        stored
    }

    async fn write_order(&self, connection: &Connection, id: u64, has_key: bool) -> Result<(), SqlError> {
        if !self.program.uses_transactions {
            return connection.commit(Table::Orders, id, has_key).await;
        }

        connection.run_in_transaction("BEGIN").await?;
        connection.run_in_transaction("INSERT INTO lines").await?;
        if let Err(error) = connection.run_in_transaction("INSERT INTO orders").await {
            if self.has(Mistake::RepeatsOneStatement) {
                return self.connect("shop").await?.commit(Table::Orders, id, has_key).await;
            }
            return Err(error);
        }
        connection.commit_with_line(id, has_key).await
    }

    async fn work(self: Arc<Self>, pause: Duration) {
        loop {
            let next = self.queue.lock().unwrap().front().copied();
            let Some(id) = next else {
                sleep(Duration::from_millis(100)).await;
                continue;
            };

            if self.store(id, true).await.is_ok() {
                self.queue.lock().unwrap().pop_front();
            } else if self.has(Mistake::WorkerNeverReconnects) {
                return;
            } else {
                sleep(pause).await;
            }
        }
    }
}
