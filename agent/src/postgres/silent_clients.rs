//! Clients that connect during a shutdown and then send nothing.
//!
//! The postmaster starts a process for each of them only to refuse it, and does not end before these processes have. That
//! can take `authentication_timeout`. Meanwhile it accepts no connections, so the agent's queries hang too.

use std::convert::Infallible;
use std::path::Path;
use std::time::Duration;

use nix::sys::signal::Signal;

use super::{activity, off_the_loop, postmaster, presence};

/// Each check reads all of /proc, so the pause grows during a long shutdown.
const PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));

/// Ends the processes that have waited for their clients at two checks in a row.
pub(super) async fn disconnect(data_dir: &Path, postmaster: i32) -> Infallible {
    let (mut pause, mut known) = (PAUSES.0, Vec::new());
    loop {
        tokio::time::sleep(if known.is_empty() { pause } else { PAUSES.0 }).await;
        pause = (pause + PAUSES.0 / 2).min(PAUSES.1);
        let dir = data_dir.to_owned();
        let found = off_the_loop(move || Ok(waiting(&dir, postmaster))).await.unwrap_or_default();
        let (silent, new): (Vec<_>, _) = found.into_iter().partition(|process| known.contains(process));
        for (pid, _) in silent {
            tracing::info!("process {pid} delays the shutdown, because its client sends nothing: ending it");
            postmaster::signal(pid, Signal::SIGTERM);
        }
        known = new;
    }
}

/// Their IDs and start times, once the shutdown checkpoint is done. A process has the postmaster's title until its client
/// has said who it is.
fn waiting(data_dir: &Path, postmaster: i32) -> Vec<(i32, u64)> {
    let processes = presence::processes(data_dir);
    let is_done = !processes.iter().any(|process| activity::is_a("checkpointer", &process.command));
    let title = processes.iter().find(|process| is_done && process.pid == postmaster).map(|process| &process.command);
    let waiting = processes.iter().filter(|process| process.pid != postmaster && Some(&process.command) == title);
    waiting.map(|process| (process.pid, process.start_time)).collect()
}
