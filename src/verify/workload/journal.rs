//! Writes the histories to `history.jsonl` in the run's folder, in a separate thread, so that a temporarily slow disk
//! (a commit of the file system's journal can take 100 ms) does not look like an outage to the clients. An outcome is
//! counted only after the operating system has accepted its line, so the file always contains everything that was
//! counted.

use std::io::{self, Write};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;

use tokio::sync::oneshot;

use labrun_lab::Text;
use labrun_lab::text;
use labrun_record::history::Line;

/// How many lines may wait for the disk: a few seconds at 2,000 operations per second. If there are more, the clients wait.
const WAITING: usize = 16_384;
/// How many lines are written at once.
const BATCH: usize = 256;

/// Called when a line is written.
type Callback = Box<dyn FnOnce(Line) + Send>;

enum Entry {
    Line(Line, Option<Callback>),
    /// Sent when everything before it is written or has failed.
    Settled(oneshot::Sender<()>),
}

/// Appends lines. After the first error, all later calls fail, which ends the workloads.
pub struct HistoryLog {
    mode: WriteMode,
    failed: Arc<Mutex<Option<Text>>>,
}

/// How lines are written.
enum WriteMode {
    /// By a separate thread, which ends when the queue is closed.
    Thread { queue: Option<SyncSender<Entry>>, writer: Option<JoinHandle<()>> },
    /// Immediately, by the caller.
    Direct(Mutex<Box<dyn Write + Send>>),
}

impl HistoryLog {
    /// Writes to `file`.
    pub fn in_file(file: impl Write + Send + 'static) -> HistoryLog {
        HistoryLog::in_thread(Box::new(file))
    }

    /// Writes to `out` in a separate thread; `out` must not buffer.
    fn in_thread(mut out: Box<dyn Write + Send>) -> HistoryLog {
        let (queue, entries) = sync_channel(WAITING);
        let failed = Arc::new(Mutex::new(None));
        let why = Arc::clone(&failed);
        let writer = std::thread::Builder::new().name("history".into());
        let writer = writer.spawn(move || write_all(&entries, &mut *out, &why));
        let writer = writer.map_err(|error| keep(&failed, &error)).ok();
        HistoryLog { mode: WriteMode::Thread { queue: Some(queue), writer }, failed }
    }

    /// Writes to `out` immediately, for tests with a paused clock.
    pub fn over(out: Box<dyn Write + Send>) -> HistoryLog {
        HistoryLog { mode: WriteMode::Direct(Mutex::new(out)), failed: Arc::default() }
    }

    /// Appends a line. It is written soon, after all earlier lines.
    pub fn write(&self, line: Line) -> Result<(), Text> {
        self.hand_in(Entry::Line(line, None))
    }

    /// Appends a line and calls `then` when it is written; never, if writing fails.
    pub fn write_then(&self, line: Line, then: impl FnOnce(Line) + Send + 'static) -> Result<(), Text> {
        self.hand_in(Entry::Line(line, Some(Box::new(then))))
    }

    /// Waits until all lines are written and their callbacks have run.
    pub async fn settle(&self) -> Result<(), Text> {
        let (settled, wait) = oneshot::channel();
        self.hand_in(Entry::Settled(settled))?;
        // If the writer has ended, it has stored the reason.
        let _ = wait.await;
        self.failed().map_or(Ok(()), Err)
    }

    fn hand_in(&self, entry: Entry) -> Result<(), Text> {
        if let Some(why) = self.failed() {
            return Err(why);
        }
        let handed_in = match &self.mode {
            WriteMode::Thread { queue, .. } => queue.as_ref().is_some_and(|queue| queue.send(entry).is_ok()),
            WriteMode::Direct(out) => {
                let mut out = out.lock().unwrap_or_else(PoisonError::into_inner);
                write(vec![entry], &mut **out, &self.failed)
            }
        };
        let gone = || {
            self.failed().unwrap_or_else(|| {
                text!("поток, который пишет историю, завершился", "the thread that writes the history has ended")
            })
        };
        if handed_in { Ok(()) } else { Err(gone()) }
    }

    /// The first error, if there was one.
    pub fn failed(&self) -> Option<Text> {
        self.failed.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Drop for HistoryLog {
    fn drop(&mut self) {
        let WriteMode::Thread { queue, writer } = &mut self.mode else { return };
        *queue = None;
        if let Some(writer) = writer.take() {
            // Errors are already stored.
            let _ = writer.join();
        }
    }
}

fn keep(failed: &Mutex<Option<Text>>, error: &io::Error) {
    let why = text!("не удалось записать историю: {error}", "the history could not be written: {error}");
    failed.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(why);
}

/// Writes until the queue is closed or an error occurs; then the remaining entries are dropped.
fn write_all(entries: &Receiver<Entry>, out: &mut dyn Write, failed: &Mutex<Option<Text>>) {
    while let Ok(first) = entries.recv() {
        let more: Vec<Entry> = entries.try_iter().take(BATCH - 1).collect();
        if !write(std::iter::once(first).chain(more).collect(), out, failed) {
            return;
        }
    }
}

/// Writes `entries`. An error is stored before the entries are dropped, because dropping them wakes those who wait for
/// them.
fn write(entries: Vec<Entry>, out: &mut dyn Write, failed: &Mutex<Option<Text>>) -> bool {
    if let Err(error) = lines(&entries).and_then(|text| out.write_all(&text)) {
        keep(failed, &error);
        return false;
    }
    for entry in entries {
        match entry {
            Entry::Line(line, Some(then)) => then(line),
            Entry::Line(_, None) => {}
            // The receiver may have been cancelled.
            Entry::Settled(settled) => drop(settled.send(())),
        }
    }
    true
}

fn lines(entries: &[Entry]) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    for entry in entries {
        if let Entry::Line(line, _) = entry {
            serde_json::to_writer(&mut text, line)?;
            text.push(b'\n');
        }
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicUsize, Ordering};

    struct FullDisk;

    impl Write for FullDisk {
        fn write(&mut self, _: &[u8]) -> io::Result<usize> {
            Err(io::Error::from(io::ErrorKind::StorageFull))
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    /// Blocks until it is allowed to write.
    struct SlowDisk {
        may: Receiver<()>,
        taken: Arc<Mutex<Vec<u8>>>,
    }

    impl Write for SlowDisk {
        fn write(&mut self, text: &[u8]) -> io::Result<usize> {
            let _ = self.may.recv();
            self.taken.lock().unwrap().extend_from_slice(text);
            Ok(text.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn line(at_us: u64) -> Line {
        Line::Halt { workload: "w".into(), at_us }
    }

    #[tokio::test]
    async fn the_first_error_is_kept_and_nothing_is_counted() {
        let log = HistoryLog::in_thread(Box::new(FullDisk));
        let counted = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&counted);
        log.write_then(line(0), move |_| {
            count.fetch_add(1, Ordering::Relaxed);
        })
        .unwrap();
        let first = log.settle().await.unwrap_err();
        assert_eq!(log.failed(), Some(first.clone()));
        assert_eq!(log.write(line(1)), Err(first));
        assert_eq!(counted.load(Ordering::Relaxed), 0);
    }

    /// Sends the stored error when it is dropped.
    struct Dropped(Arc<Mutex<Option<Text>>>, std::sync::mpsc::Sender<Option<Text>>);

    impl Drop for Dropped {
        fn drop(&mut self) {
            self.1.send(self.0.lock().unwrap().clone()).unwrap();
        }
    }

    #[test]
    fn the_error_is_stored_before_waiting_callers_wake_up() {
        let log = HistoryLog::in_thread(Box::new(FullDisk));
        let (send, received) = std::sync::mpsc::channel();
        let waits = Dropped(Arc::clone(&log.failed), send);
        log.write_then(line(0), move |_| drop(waits)).unwrap();
        let known = received.recv().unwrap();
        assert!(known.is_some());
        assert_eq!(log.failed(), known);
    }

    #[test]
    fn immediate_writes_are_counted_and_fail_immediately() {
        let (count, counted) = std::sync::mpsc::channel();
        HistoryLog::over(Box::new(io::sink())).write_then(line(7), move |line| count.send(line).unwrap()).unwrap();
        assert_eq!(counted.try_recv(), Ok(line(7)));
        let log = HistoryLog::over(Box::new(FullDisk));
        let why = log.write(line(0)).unwrap_err();
        assert_eq!(log.failed(), Some(why));
    }

    #[tokio::test]
    async fn a_slow_disk_delays_no_client_and_unwritten_lines_are_not_counted() {
        let (go, may) = std::sync::mpsc::channel();
        let taken = Arc::new(Mutex::new(Vec::new()));
        let log = HistoryLog::in_thread(Box::new(SlowDisk { may, taken: Arc::clone(&taken) }));
        let counted = Arc::new(AtomicUsize::new(0));
        for number in 0..1000 {
            let count = Arc::clone(&counted);
            log.write_then(line(number), move |_| {
                count.fetch_add(1, Ordering::Relaxed);
            })
            .unwrap();
        }
        assert_eq!((counted.load(Ordering::Relaxed), taken.lock().unwrap().len()), (0, 0));
        drop(go);
        log.settle().await.unwrap();
        assert_eq!(counted.load(Ordering::Relaxed), 1000);
        let text = String::from_utf8(taken.lock().unwrap().clone()).unwrap();
        let order: Vec<u64> = text
            .lines()
            .map(|line| match serde_json::from_str(line).unwrap() {
                Line::Halt { at_us, .. } => at_us,
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(order, (0..1000).collect::<Vec<u64>>());
    }

    #[test]
    fn all_lines_are_written_before_the_log_is_dropped() {
        let (go, may) = std::sync::mpsc::channel();
        let taken = Arc::new(Mutex::new(Vec::new()));
        let log = HistoryLog::in_thread(Box::new(SlowDisk { may, taken: Arc::clone(&taken) }));
        (0..10).for_each(|number| log.write(line(number)).unwrap());
        drop(go);
        drop(log);
        assert_eq!(taken.lock().unwrap().iter().filter(|byte| **byte == b'\n').count(), 10);
    }
}
