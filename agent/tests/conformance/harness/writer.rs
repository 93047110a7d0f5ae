//! Clients that write continuously, and a record of the acknowledged writes.
//!
//! There is one client for each target, which writes one row after another in its own session. If the targets are the
//! nodes themselves, the longest time without *any* acknowledged write is the outage, independent of the clients' time
//! limits.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tokio_postgres::SimpleQueryMessage;

use super::{sql, until};

/// The pause between two writes, and between two attempts to connect.
const PACE: Duration = Duration::from_millis(10);

/// The server that a client writes to.
#[derive(Debug, Clone)]
pub struct Target {
    pub name: String,
    pub address: Ipv4Addr,
    pub port: u16,
    /// How long a write or a connection attempt may take before the client closes its session.
    pub patience: Duration,
}

/// An acknowledged write.
#[derive(Debug, Clone, Copy)]
pub struct Acknowledged {
    pub target: usize,
    pub id: i64,
    /// When it was sent.
    pub sent: Instant,
    /// When it was acknowledged. It took effect between the two times.
    pub at: Instant,
    /// The timeline on which it was written.
    pub timeline: u32,
}

/// The progress of one client.
#[derive(Default)]
struct Progress {
    acknowledged: AtomicUsize,
    sessions: AtomicUsize,
}

/// Data shared by all clients.
struct Shared {
    stop: AtomicBool,
    /// The id of the write that was acknowledged last.
    latest: Arc<AtomicI64>,
    record: Mutex<Vec<Acknowledged>>,
    progress: Vec<Progress>,
}

/// The running clients.
pub struct Writer {
    targets: Vec<Target>,
    shared: Arc<Shared>,
    clients: Vec<JoinHandle<()>>,
}

/// The statement that creates the clients' table.
pub const TABLE: &str = "create table if not exists written (id bigint primary key)";

impl Writer {
    /// Starts a client for each target. The table must exist.
    pub fn start(targets: Vec<Target>) -> Writer {
        Writer::paced(targets, PACE)
    }

    /// Like [`Self::start`], with another pause between two writes.
    pub fn paced(targets: Vec<Target>, pace: Duration) -> Writer {
        let progress = targets.iter().map(|_| Progress::default()).collect();
        let shared = Arc::new(Shared {
            stop: AtomicBool::new(false),
            latest: Arc::default(),
            record: Mutex::default(),
            progress,
        });
        let clients = targets.iter().cloned().enumerate().map(|(index, target)| {
            let shared = shared.clone();
            std::thread::spawn(move || {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
                runtime.block_on(write(index, &target, pace, &shared));
            })
        });
        Writer { clients: clients.collect(), targets, shared }
    }

    /// The id of the write that was acknowledged last, or 0. It is updated continuously.
    pub fn latest(&self) -> Arc<AtomicI64> {
        self.shared.latest.clone()
    }

    /// The number of acknowledged writes so far.
    pub fn count(&self) -> usize {
        (0..self.targets.len()).map(|target| self.count_on(target)).sum()
    }

    /// The number of writes that a target has acknowledged so far.
    pub fn count_on(&self, target: usize) -> usize {
        self.shared.progress[target].acknowledged.load(Ordering::Relaxed)
    }

    /// The number of sessions with a target so far.
    pub fn sessions_on(&self, target: usize) -> usize {
        self.shared.progress[target].sessions.load(Ordering::Relaxed)
    }

    /// Waits until more writes are acknowledged.
    pub async fn progresses(&self) {
        progress("writes are acknowledged", || self.count()).await;
    }

    /// Stops the clients and returns the record.
    pub fn finish(mut self) -> Record {
        self.halt();
        let mut acknowledged = std::mem::take(&mut *self.shared.record.lock().unwrap());
        acknowledged.sort_by_key(|write| write.at);
        Record { targets: self.targets.clone(), acknowledged }
    }

    fn halt(&mut self) {
        self.shared.stop.store(true, Ordering::Relaxed);
        for client in self.clients.drain(..) {
            // A client that panicked has already printed the reason.
            let _ = client.join();
        }
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.halt();
    }
}

async fn progress(what: &str, count: impl Fn() -> usize) {
    let before = count();
    until(what, async || super::wait::ensure(count() >= before + 20, || format!("{} of 20", count() - before))).await;
}

async fn write(index: usize, target: &Target, pace: Duration, shared: &Shared) {
    let mut number = 0_i64;
    let Shared { stop, latest, record, progress } = shared;
    while !stop.load(Ordering::Relaxed) {
        let Ok(client) = sql::connect(target.address, target.port, target.patience).await else {
            tokio::time::sleep(pace).await;
            continue;
        };
        progress[index].sessions.fetch_add(1, Ordering::Relaxed);
        while !stop.load(Ordering::Relaxed) && !client.is_closed() {
            number += 1;
            let id = (index as i64) << 40 | number;
            let insert =
                format!("insert into written values ({id}) returning pg_walfile_name(pg_current_wal_insert_lsn())");
            let sent = Instant::now();
            match stoppable(stop, target.patience, client.simple_query(&insert)).await {
                Some(Ok(answer)) => {
                    let (at, timeline) = (Instant::now(), timeline(&answer));
                    latest.store(id, Ordering::SeqCst);
                    record.lock().unwrap().push(Acknowledged { target: index, id, sent, at, timeline });
                    progress[index].acknowledged.fetch_add(1, Ordering::Relaxed);
                }
                Some(Err(_)) => {}
                // It is unknown whether this write took effect, and the session cannot be used any more.
                None => break,
            }
            tokio::time::sleep(pace).await;
        }
    }
}

/// The timeline in the name of a WAL file, its first eight digits. Each write returns such a name.
fn timeline(answer: &[SimpleQueryMessage]) -> u32 {
    let file = answer.iter().find_map(|message| match message {
        SimpleQueryMessage::Row(row) => row.get(0),
        _ => None,
    });
    let digits = file.and_then(|file| file.get(..8)).expect("a write answers the name of a WAL file");
    u32::from_str_radix(digits, 16).expect("a WAL file's name begins with its timeline")
}

/// Waits for the answer, until `limit` has passed or the clients are stopped.
async fn stoppable<T>(stop: &AtomicBool, limit: Duration, answer: impl Future<Output = T>) -> Option<T> {
    let stopped = async {
        while !stop.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::select! {
        answer = answer => Some(answer),
        () = tokio::time::sleep(limit) => None,
        () = stopped => None,
    }
}

/// The acknowledged writes, ordered by time.
pub struct Record {
    pub targets: Vec<Target>,
    pub acknowledged: Vec<Acknowledged>,
}

impl Record {
    /// The longest time between two consecutive acknowledged writes of which the second came after `since`. Only
    /// targets for which `counts` returns true are included.
    pub fn longest_gap(&self, since: Instant, counts: impl Fn(usize) -> bool) -> Duration {
        self.longest_pause(since, counts).map_or(Duration::ZERO, |(from, to)| to - from)
    }

    /// Like [`Self::longest_gap`], but returns the times of the two writes.
    pub fn longest_pause(&self, since: Instant, counts: impl Fn(usize) -> bool) -> Option<(Instant, Instant)> {
        let times: Vec<_> =
            self.acknowledged.iter().filter(|write| counts(write.target)).map(|write| write.at).collect();
        let pauses = times.windows(2).filter(|pair| pair[1] >= since).map(|pair| (pair[0], pair[1]));
        pauses.max_by_key(|(from, to)| *to - *from)
    }

    /// The acknowledged writes that are missing in `present`.
    pub fn lost(&self, present: &HashSet<i64>) -> Vec<i64> {
        self.acknowledged.iter().map(|write| write.id).filter(|id| !present.contains(id)).collect()
    }

    /// Pairs of targets that certainly accepted writes in the same period: each acknowledged a write before the other
    /// was sent one that it acknowledged. If a paused node acknowledges a write when it resumes, the write was sent
    /// before the pause and took effect then.
    ///
    /// Two nodes may alternate as primary as fast as they can, each time on a new timeline. Therefore the period in
    /// which a node was the primary is determined by the timeline, not by gaps between writes.
    pub fn overlaps(&self) -> Vec<(String, String)> {
        // From the first acknowledgement to the last time of sending, which is the earlier one if there was only one
        // write.
        let mut spans: BTreeMap<(usize, u32), (Instant, Instant)> = BTreeMap::new();
        for write in &self.acknowledged {
            let span = spans.entry((write.target, write.timeline)).or_insert((write.at, write.sent));
            span.1 = write.sent;
        }
        let mut found = BTreeSet::new();
        for ((one, _), first) in &spans {
            for ((other, _), second) in spans.range((one + 1, 0)..) {
                if first.0 < second.1 && second.0 < first.1 {
                    found.insert((self.targets[*one].name.clone(), self.targets[*other].name.clone()));
                }
            }
        }
        found.into_iter().collect()
    }

    /// The writes that were sent after another node had acknowledged one on a later timeline. Their node had been
    /// replaced, and still accepted them.
    pub fn superseded(&self) -> Vec<Acknowledged> {
        let mut first: BTreeMap<(usize, u32), Instant> = BTreeMap::new();
        for write in &self.acknowledged {
            first.entry((write.target, write.timeline)).or_insert(write.at);
        }
        let is_superseded = |write: &Acknowledged| {
            let mut others = first.iter().filter(|((target, _), _)| *target != write.target);
            others.any(|((_, timeline), at)| *timeline > write.timeline && *at < write.sent)
        };
        self.acknowledged.iter().copied().filter(is_superseded).collect()
    }
}

/// The ids in the table on the node at `address`.
pub async fn present(address: Ipv4Addr) -> Result<HashSet<i64>, String> {
    let rows = sql::rows(address, "select id from written").await?;
    Ok(rows.into_iter().filter_map(|row| row.first()?.parse().ok()).collect())
}
