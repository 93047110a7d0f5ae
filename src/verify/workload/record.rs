//! Records the operations of a workload. Each is written to the history file before it is counted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde_json::{Value, json};

use super::journal::HistoryLog;
use crate::recorder::Recorder;
use labrun_lab::Text;
use labrun_lab::model::WorkloadStart;
use labrun_record::history::{Action, Line, Op, Outcome};

/// The record of a workload, shared by its clients.
pub struct Record {
    workload: String,
    recorder: Arc<Recorder>,
    log: Arc<HistoryLog>,
    began_us: u64,
    last_id: AtomicU64,
    stalled_us: AtomicU64,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    ops: Vec<Op>,
    counts: BTreeMap<String, Counts>,
    fault: Option<(u64, String)>,
}

/// The current counts of a path.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Counts {
    acked: u64,
    rejected: u64,
    indeterminate: u64,
    acked_after_fault: u64,
    reads: u64,
    /// The clients with an acknowledged write.
    clients: BTreeSet<u32>,
    /// The clients with an acknowledged write that was sent after the fault.
    back: BTreeSet<u32>,
    /// The acknowledged operations, by the server in their answer.
    answers: BTreeMap<String, u64>,
    /// When the last write was acknowledged, and by which server.
    last: Option<(u64, String)>,
}

/// The writes on one path so far.
#[derive(Debug, Clone, Default)]
pub struct PathCounts {
    pub acked: u64,
    /// Those that were sent after the first fault.
    pub acked_after_fault: u64,
    /// The time since the last acknowledgement; `None` before the first one.
    pub silence: Option<Duration>,
    /// The node that gave it.
    pub last_by: Option<String>,
}

impl Record {
    /// An empty record of `workload` with these paths. The ids of its operations follow `last_id`.
    pub fn new(
        workload: &str,
        paths: &[String],
        last_id: u64,
        recorder: Arc<Recorder>,
        log: Arc<HistoryLog>,
    ) -> Record {
        let counts = paths.iter().map(|path| (path.clone(), Counts::default())).collect();
        let state = Arc::new(Mutex::new(State { counts, ..State::default() }));
        Record {
            workload: workload.to_owned(),
            began_us: recorder.now_us(),
            recorder,
            log,
            last_id: AtomicU64::new(last_id),
            stalled_us: AtomicU64::new(0),
            state,
        }
    }

    /// The time since the start of the run, in µs.
    pub fn now_us(&self) -> u64 {
        self.recorder.now_us()
    }

    /// The id of the latest operation.
    pub fn last_id(&self) -> u64 {
        self.last_id.load(Ordering::Relaxed)
    }

    /// Records that an operation is about to be sent, and returns it with an unknown outcome.
    pub fn invoke(&self, path: &str, client: u32, action: Action, key: Option<u32>) -> Result<Op, Text> {
        let id = self.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        let (path, sent_us) = (path.to_owned(), self.now_us());
        let (workload, way) = (self.workload.clone(), path.clone());
        self.log.write(Line::Invoke { workload, id, path: way, client, action, key, sent_us })?;
        let outcome = Outcome::unknown(String::new());
        Ok(Op { id, path, client, action, key, sent_us, done_us: sent_us, outcome })
    }

    /// Records the outcome of an operation, and counts it when the line is written.
    pub fn end(&self, op: Op) -> Result<(), Text> {
        let state = Arc::clone(&self.state);
        self.log.write_then(Line::End { workload: self.workload.clone(), op }, move |line| {
            let Line::End { op, .. } = line else { return };
            let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
            let after_fault = state.fault.as_ref().is_some_and(|fault| op.sent_us >= fault.0);
            state.count(&op, after_fault);
            state.ops.push(op);
        })
    }

    /// Records that a client was delayed by labrun or the machine.
    pub fn stalled(&self, time: Duration) {
        let us = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        self.stalled_us.fetch_max(us, Ordering::Relaxed);
    }

    /// The longest such delay, in ms.
    pub fn stalled_ms(&self) -> u64 {
        self.stalled_us.load(Ordering::Relaxed) / 1000
    }

    /// Records that a fault is being injected into `node`. Only the first one divides the counts.
    pub fn mark_fault(&self, at_us: u64, node: &str) -> Result<(), Text> {
        let is_first = {
            let mut state = self.lock();
            let is_first = state.fault.is_none();
            state.fault.get_or_insert_with(|| (at_us, node.to_owned()));
            is_first
        };
        match is_first {
            true => self.log.write(Line::Fault { workload: self.workload.clone(), node: node.to_owned(), at_us }),
            false => Ok(()),
        }
    }

    /// When and where the first fault was injected, if there was one.
    pub fn fault(&self) -> Option<(u64, String)> {
        self.lock().fault.clone()
    }

    /// All operations with an outcome.
    pub fn ops(&self) -> Vec<Op> {
        self.lock().ops.clone()
    }

    pub fn path_counts(&self, path: &str) -> PathCounts {
        let state = self.lock();
        let Some(counts) = state.counts.get(path) else { return PathCounts::default() };
        PathCounts {
            acked: counts.acked,
            acked_after_fault: counts.acked_after_fault,
            silence: counts.last.as_ref().map(|(at_us, _)| Duration::from_micros(self.now_us().saturating_sub(*at_us))),
            last_by: counts.last.as_ref().map(|(_, node)| node.clone()),
        }
    }

    /// The counts for expressions, by path.
    pub fn counts(&self) -> Value {
        let state = self.lock();
        let now_us = self.now_us();
        let since_ms = |at_us: u64| now_us.saturating_sub(at_us) / 1000;
        let shown = state.counts.iter().map(|(path, counts)| {
            let Counts { acked, rejected, indeterminate, acked_after_fault, reads, clients, back, answers, last } =
                counts;
            let mut counts = json!({
                "acked": acked, "rejected": rejected, "indeterminate": indeterminate,
                "acked_after_fault": acked_after_fault, "reads": reads, "clients": clients.len(),
                "clients_back": back.len(),
                "silent_ms": since_ms(last.as_ref().map_or(self.began_us, |last| last.0)),
                "last_by": last.as_ref().map(|last| &last.1),
                "since_fault_ms": state.fault.as_ref().map(|fault| since_ms(fault.0)),
            });
            if path == WorkloadStart::HTTP_PATH {
                counts["answers"] = json!(answers);
            }
            (path.clone(), counts)
        });
        Value::Object(shown.collect())
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Counts writes by their outcome, and answered reads.
    fn count(&mut self, op: &Op, after_fault: bool) {
        if !self.counts.contains_key(&op.path) {
            self.counts.insert(op.path.clone(), Counts::default());
        }
        let Some(counts) = self.counts.get_mut(&op.path) else { return };
        if !op.is_write() {
            counts.reads += u64::from(op.read().is_some());
            return;
        }
        match &op.outcome {
            Outcome::Acked { by, .. } => {
                if op.path == WorkloadStart::HTTP_PATH && !by.node.is_empty() {
                    *counts.answers.entry(by.node.clone()).or_default() += 1;
                }
                counts.acked += 1;
                counts.last = Some((op.done_us, by.node.clone()));
                counts.acked_after_fault += u64::from(after_fault);
                counts.clients.insert(op.client);
                if after_fault {
                    counts.back.insert(op.client);
                }
            }
            Outcome::Rejected { .. } => counts.rejected += 1,
            Outcome::Indeterminate { .. } => counts.indeterminate += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_record::history::hand::{acked, got, rejected};

    #[tokio::test]
    async fn only_the_first_fault_divides_the_counts() {
        let log = Arc::new(HistoryLog::over(Box::new(std::io::sink())));
        let record =
            Record::new("w", &["proxy".into(), "direct".into()], 0, Arc::new(Recorder::new(vec![])), Arc::clone(&log));
        record.end(acked(1, "proxy", 1, 2, "a", 1)).unwrap();
        record.mark_fault(5_000, "a").unwrap();
        record.mark_fault(50_000, "b").unwrap();
        record.end(acked(2, "proxy", 4, 6, "a", 1)).unwrap();
        record.end(acked(3, "proxy", 6, 7, "b", 2)).unwrap();
        record.end(rejected(4, "proxy", 6, 7, "25006")).unwrap();
        record.end(got(3, 8, 9)).unwrap();
        log.settle().await.unwrap();
        let proxy = &record.counts()["proxy"];
        assert_eq!(
            (&proxy["acked"], &proxy["acked_after_fault"], &proxy["rejected"]),
            (&json!(3), &json!(1), &json!(1))
        );
        assert_eq!((&proxy["reads"], &record.counts()["direct"]["acked"]), (&json!(1), &json!(0)));
        assert_eq!((&proxy["last_by"], &record.counts()["direct"]["last_by"]), (&json!("b"), &Value::Null));
        assert_eq!((record.fault(), record.ops().len()), (Some((5_000, "a".to_owned())), 5));
    }
}
