//! What holds up the replay of a standby, and how to end that when the cluster's writes depend on it.
//!
//! The startup process replays WAL, runs `restore_command`, starts and stops the WAL receiver, and promotes. While it
//! waits for a session or for the archive it does none of the rest, and does not read a new configuration either.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::task::AbortHandle;

use super::{Error, kept, restore};
use crate::config::{Config, Settings, SyncMode};

/// Short queries and a quick archive are not disturbed.
pub(super) const GRACE: Duration = Duration::from_millis(500);
/// For how long a standby is hurried to a new upstream. Afterwards it may need the archive after all.
const HURRY: Duration = Duration::from_secs(10);
const LOOK: Duration = Duration::from_millis(100);

/// PostgreSQL shows who holds a lock, but not whose snapshot, buffer or temporary file is in the way. It can only be a
/// session in a transaction.
const END_SESSIONS: &str = "
SELECT s.pid, pg_get_userbyid(s.usesysid), pg_terminate_backend(s.pid)
FROM pg_stat_get_activity(NULL) AS s, pg_stat_get_activity(NULL) AS replay
WHERE replay.backend_type = 'startup' AND s.backend_type = 'client backend' AND s.pid <> pg_backend_pid() AND CASE
  WHEN replay.wait_event_type = 'Lock' THEN s.pid IN (
    SELECT held.pid FROM pg_lock_status() AS held JOIN pg_lock_status() AS wanted USING (database, relation)
    WHERE held.granted AND NOT wanted.granted AND wanted.pid = replay.pid)
  WHEN replay.wait_event = 'RecoveryConflictSnapshot' THEN s.backend_xmin IS NOT NULL
  WHEN replay.wait_event IN ('BufferPin', 'RecoveryConflictTablespace') THEN s.state <> 'idle'
END AND coalesce(s.xact_start < clock_timestamp() - interval '0.5 s', true)";

/// Ends the sessions that the replay waits for, as `max_standby_streaming_delay` would later or never.
pub(super) async fn end_blocking_sessions(config: &Config, settings: &Settings, what: &str) -> Result<(), Error> {
    for row in kept::connection(config, settings).await?.rows(END_SESSIONS).await? {
        let (pid, user) = (row.get(0).unwrap_or_default(), row.get(1).unwrap_or_default());
        tracing::warn!("{what} waits for the replay of WAL, which is blocked: ending session {pid} of user {user}");
    }
    Ok(())
}

static HURRYING: Mutex<Option<AbortHandle>> = Mutex::new(None);

/// Called when a standby has a new upstream. In strict mode, the leader's commits wait until a standby streams.
pub fn hurry_to_stream(config: &Config, settings: &Settings, postmaster: i32) {
    let is_strict = matches!(settings.sync_mode, SyncMode::On { strict: true } | SyncMode::Quorum { strict: true });
    let member = crate::cluster::MemberData { tags: config.tags.clone(), ..Default::default() };
    // A copy that has not begun its recovery may have its WAL only in the archive.
    let is_copy = config.data_dir.join("backup_label").exists();
    if !is_strict || !member.may_be_synchronous() || settings.standby_cluster.is_some() || is_copy {
        return;
    }
    let (config, settings) = (config.clone(), settings.clone());
    let task = crate::task::spawn(async move {
        let (begun, what, mut is_logged) = (Instant::now(), "synchronous replication", false);
        tokio::time::sleep(GRACE).await;
        let _ = end_former_receiver(&config, &settings).await;
        while begun.elapsed() < HURRY {
            if restore::interrupt(postmaster).await && !std::mem::replace(&mut is_logged, true) {
                tracing::info!("{what} waits for `restore_command`: interrupting it, in order to stream");
            }
            if streams(&config).await == Some(false) {
                let _ = end_blocking_sessions(&config, &settings, what).await;
            }
            tokio::time::sleep(LOOK).await;
        }
    });
    replace_task(Some(task.abort_handle()));
}

pub fn is_hurrying() -> bool {
    HURRYING.lock().unwrap_or_else(PoisonError::into_inner).as_ref().is_some_and(|task| !task.is_finished())
}

/// A promotion decides for itself whether it needs the archive.
pub(super) fn stop_hurrying() {
    replace_task(None);
}

fn replace_task(task: Option<AbortHandle>) {
    if let Some(former) = std::mem::replace(&mut *HURRYING.lock().unwrap_or_else(PoisonError::into_inner), task) {
        former.abort();
    }
}

async fn streams(config: &Config) -> Option<bool> {
    let status = kept::existing(config)?.text("SELECT status FROM pg_stat_get_wal_receiver()").await.ok()?;
    Some(status.as_deref() == Some("streaming"))
}

/// The pid of the WAL receiver, if it is known to be connected.
pub async fn connected_receiver(config: &Config) -> Option<i32> {
    let pid = kept::existing(config)?.text("SELECT pid FROM pg_stat_get_wal_receiver()").await.ok()??;
    pid.parse().ok()
}

/// Called after a change of the upstream. Ends the WAL receiver if the startup process cannot. A vote needs that.
pub(super) async fn end_former_receiver(config: &Config, settings: &Settings) -> Result<(), Error> {
    let receiver = "SELECT pid FROM pg_stat_get_wal_receiver() WHERE EXISTS (SELECT FROM pg_stat_get_activity(NULL) \
        WHERE backend_type = 'startup' AND (wait_event_type IN ('Lock', 'BufferPin') OR wait_event ~ '^RecoveryConflict'))";
    if let Some(pid) = kept::connection(config, settings).await?.text(receiver).await?.and_then(|pid| pid.parse().ok())
    {
        tracing::info!("a session blocks the replay of WAL: this standby cannot stream again until that has ended");
        super::postmaster::signal(pid, nix::sys::signal::Signal::SIGTERM);
    }
    Ok(())
}
