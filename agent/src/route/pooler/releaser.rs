//! The process that releases the clients if `labrun-agent route` dies or hangs while it holds them.
//!
//! It exists only during a hold. It acts when its standard input is closed, when the longest hold is over, and on
//! SIGTERM, which systemd sends to what is left of a service. If the hold has ended by then, there is nothing to do.

use std::io::{self, Read, Write};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;

use super::pause::PgBouncer;
use super::record::RecordFile;
use super::{Complaint, Options};
use crate::route::Error;

/// A living process ends its hold itself within this time after the limit.
const MARGIN: Duration = Duration::from_secs(3);
const START: Duration = Duration::from_secs(2);
/// How often and how long it waits for a PgBouncer that does not answer.
const ATTEMPTS: usize = 600;
const PAUSE: Duration = Duration::from_secs(1);

/// Dropping it closes the standard input of the process.
pub(super) struct Releaser {
    _process: Child,
}

impl Releaser {
    /// Returns when the process handles signals.
    pub(super) async fn start(options: &Options, record: &RecordFile, hold: &str) -> Result<Releaser, String> {
        let start = async {
            let mut command = Command::new("/proc/self/exe");
            command.arg0(labrun_agent_core::NAME).arg("route").arg("--pgbouncer").arg(&options.file);
            command.args(["--max-hold", &options.max_hold.as_secs().to_string(), "--release", hold, "--record"]);
            // A signal for the group of this process, as from a terminal, must not reach it.
            let mut process =
                command.arg(&record.0).process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
            let mut output = process.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
            tokio::time::timeout(START, output.read_u8()).await??;
            Ok(Releaser { _process: process })
        };
        start.await.map_err(|error: io::Error| format!("cannot start the process that releases the clients: {error}"))
    }
}

pub async fn run(options: &Options, record: &Path, hold: &str) -> Result<(), Error> {
    let mut pgbouncer = PgBouncer::new(options.file.clone(), RecordFile(record.to_owned()))?;
    let mut terminate = signal(SignalKind::terminate())?;
    let (sender, closed) = oneshot::channel::<()>();
    std::thread::Builder::new().spawn(move || {
        let _ = io::stdin().read_to_end(&mut Vec::new());
        drop(sender);
    })?;
    io::stdout().write_all(b"\n")?;
    tokio::select! {
        _ = closed => {}
        _ = terminate.recv() => {}
        () = tokio::time::sleep(options.max_hold + MARGIN) => {}
    }
    let mut complaint = Complaint::default();
    for _ in 0..ATTEMPTS {
        let is_own = pgbouncer.record.read().is_some_and(|record| record.hold == hold);
        if !is_own || complaint.check(pgbouncer.undo().await).is_some() {
            break;
        }
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}
