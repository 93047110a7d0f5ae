//! The small workload that a button starts, so that an outage is also visible without a verification. Its clients are those
//! of the checks.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use labrun_deploy::Backend;
use labrun_lab::model::{Span, Text, WorkloadStart};
use labrun_record::history::Line;
use labrun_verify::attempt::StepEnv;
use labrun_verify::watch::Pace;
use labrun_verify::workload::Workloads;
use labrun_verify::workload::journal::HistoryLog;
use labrun_verify::world::World;
use labrun_verify::world::live::Live;
use labrun_verify::{Canceller, Recorder, Trouble, cancellation};
use serde_json::json;

use crate::story::writes::Writes;

/// The name of the workload, and its table, which is removed at the end.
const NAME: &str = "live";
const TABLE: &str = "labrun_live";
/// The time between two writes of a client: enough to see an outage of 0.1 s.
const EVERY: Duration = Duration::from_millis(50);
const LIMIT: Duration = Duration::from_secs(5);

/// The running clients.
pub struct Writer {
    workloads: Workloads,
    history: History,
    _interrupted: Canceller,
}

/// The lines of the history that were not read yet.
#[derive(Debug, Clone, Default)]
struct History(Arc<Mutex<Vec<u8>>>);

impl io::Write for History {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(text);
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl History {
    /// Passes the complete lines on and removes them.
    fn read(&self, writes: &mut Writes) {
        let mut text = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let end = text.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        for line in text.drain(..end).as_slice().split(|byte| *byte == b'\n') {
            if let Ok(line) = serde_json::from_slice::<Line>(line) {
                writes.take(&line);
            }
        }
    }
}

impl Writer {
    /// Starts clients on the paths that lead to the leader. The times of their writes are those of `recorder`.
    pub async fn start(backend: &dyn Backend, recorder: &Arc<Recorder>, pace: &Pace) -> Result<Writer, Text> {
        let deployment = backend.deployment();
        let world = Live::new(backend);
        let history = History::default();
        let log = Arc::new(HistoryLog::in_file(history.clone()));
        let (interrupted, cancel) = cancellation();
        let workloads = Workloads::new(Arc::clone(recorder), log, pace.clone(), cancel);
        let paths = deployment.proxy().map(|_| "proxy").into_iter().chain(["direct"]);
        let start = WorkloadStart {
            name: NAME.to_owned(),
            http: None,
            commands: None,
            table: TABLE.to_owned(),
            every: Some(Span(EVERY)),
            give_up: None,
            connect: None,
            paths: paths.map(str::to_owned).collect(),
            clusters: Vec::new(),
            clients: 1,
            readers: 0,
            keys: None,
        };
        let env =
            StepEnv { world: &world, recorder, scope_name: NAME, context: json!({}), library: None, topology: None };
        match workloads.start(&start, &env).await {
            Ok(_) => Ok(Writer { workloads, history, _interrupted: interrupted }),
            Err(trouble) => Err(Trouble::into_text(trouble)),
        }
    }

    /// Adds the new writes.
    pub fn read(&self, writes: &mut Writes) {
        self.history.read(writes);
    }

    /// Stops the clients and removes their table.
    pub async fn stop(self, backend: &dyn Backend, writes: &mut Writes) {
        self.workloads.forget(NAME).await;
        self.history.read(writes);
        writes.end();
        let world = Live::new(backend);
        if let Some(leader) = world.cluster().await.leader
            && let Ok(session) = world.dial().open(&leader, LIMIT).await
        {
            // Without a leader the table remains, and the next start replaces it.
            let _ = session.run(&format!("DROP TABLE IF EXISTS {TABLE}")).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn an_incomplete_line_is_read_later() {
        let line = Line::Begin { workload: NAME.into(), table: TABLE.into(), at_us: 0, paths: vec!["direct".into()] };
        let text = serde_json::to_string(&line).unwrap() + "\n";
        let (mut history, mut writes) = (History::default(), Writes::default());
        history.write_all(&text.as_bytes()[..20]).unwrap();
        history.read(&mut writes);
        assert!(writes.paths.is_empty());
        history.write_all(&text.as_bytes()[20..]).unwrap();
        history.read(&mut writes);
        assert!(writes.paths["direct"].is_running());
        assert!(history.0.lock().unwrap().is_empty());
    }
}
