//! Finds out whether the checkpointer has reloaded the configuration.
//!
//! Commits wait for standbys only once the checkpointer has read a `synchronous_standby_names` that is not empty. No view
//! shows that. It reloads before it sleeps between two checkpoints, and before each pause of a spread checkpoint. It does
//! not reload while it flushes files, nor during an immediate checkpoint, and both can take minutes.

use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use super::sql::Connection;
use super::{Error, postmaster};

const LOOK: Duration = Duration::from_millis(5);
/// The synchronous standbys cannot be changed meanwhile, so a busy checkpointer is watched in several short turns.
const TURN: Duration = Duration::from_millis(500);

/// The wait events of the two sleeps that follow a reload.
const RESTS: [&str; 2] = ["CheckpointerMain", "CheckpointWriteDelay"];

/// Makes the checkpointer reload. Returns false if it was not seen to do so within one turn.
pub(super) async fn reload(connection: &Connection) -> Result<bool, Error> {
    let pid = connection.text("SELECT pid FROM pg_stat_get_activity(NULL) WHERE backend_type = 'checkpointer'").await?;
    let Some(pid) = pid.and_then(|pid| pid.parse().ok()) else { return Ok(false) };

    // A signal that arrives in the last pause of a checkpoint does not end the sleep after that checkpoint. So the first
    // rest only shows that the second signal cannot be missed.
    let deadline = Instant::now() + TURN;
    for _ in 0..2 {
        postmaster::signal(pid, Signal::SIGHUP);
        while !is_resting(connection, pid).await? {
            if Instant::now() >= deadline {
                hurry_unnamed_pauses(connection, pid).await?;
                return Ok(false);
            }
            tokio::time::sleep(LOOK).await;
        }
    }
    Ok(true)
}

/// The wait event alone is no proof: a process that was signalled keeps it until it gets a processor.
async fn is_resting(connection: &Connection, pid: i32) -> Result<bool, Error> {
    let Some(sleep) = Sleep::current(pid)? else { return Ok(false) };
    let event = connection.text(&format!("SELECT wait_event FROM pg_stat_get_activity({pid})")).await?;
    let is_rest = event.is_some_and(|event| RESTS.contains(&event.as_str()));
    Ok(is_rest && Sleep::current(pid)? == Some(sleep))
}

/// In PostgreSQL 13, the pauses of a spread checkpoint have no wait event. A request ends that checkpoint without further
/// pauses, also after the statement is cancelled.
async fn hurry_unnamed_pauses(connection: &Connection, pid: i32) -> Result<(), Error> {
    let is_unnamed = format!(
        "SELECT FROM pg_stat_get_activity({pid}) \
         WHERE wait_event IS NULL AND current_setting('server_version_num')::int < 140000"
    );
    if Sleep::current(pid)?.is_some() && !connection.rows(&is_unnamed).await?.is_empty() {
        let _ = connection.run("SET LOCAL statement_timeout = 100; CHECKPOINT").await;
    }
    Ok(())
}

/// One sleep of a process. It is identified by how often the process has gone to sleep.
#[derive(Debug, PartialEq, Eq)]
struct Sleep(Option<u64>);

impl Sleep {
    /// `None` if the process runs, waits for a disk, is stopped, or has not received its SIGHUP yet.
    fn current(pid: i32) -> Result<Option<Sleep>, Error> {
        let path = format!("/proc/{pid}/status");
        let status = std::fs::read_to_string(&path).map_err(Error::file("read", &path))?;
        Ok(Sleep::parse(&status))
    }

    fn parse(status: &str) -> Option<Sleep> {
        let field = |name| status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
        let pending = field("ShdPnd:").and_then(|mask| u64::from_str_radix(mask, 16).ok());
        let has_pending_reload = pending.is_some_and(|mask| mask & (1 << (Signal::SIGHUP as i32 - 1)) != 0);
        if has_pending_reload || !field("State:")?.starts_with('S') {
            return None;
        }
        Some(Sleep(field("voluntary_ctxt_switches:").and_then(|count| count.parse().ok())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(state: &str, pending: &str) -> String {
        format!("State:\t{state}\nShdPnd:\t{pending}\nvoluntary_ctxt_switches:\t7\nnonvoluntary_ctxt_switches:\t2\n")
    }

    #[test]
    fn only_a_process_that_has_received_its_signal_and_sleeps_again_is_asleep() {
        assert_eq!(Sleep::parse(&status("S (sleeping)", "0000000000000000")), Some(Sleep(Some(7))));
        assert_eq!(Sleep::parse(&status("S (sleeping)", "0000000000000001")), None);
        for state in ["R (running)", "D (disk sleep)", "T (stopped)"] {
            assert_eq!(Sleep::parse(&status(state, "0000000000000000")), None, "{state}");
        }
    }
}
