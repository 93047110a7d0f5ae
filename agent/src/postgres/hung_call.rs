//! Tells a call of `restore_command` that hangs from one that is only slow, on a node that can do without the archive.
//!
//! A slow archive may still deliver the last commits, so it gets all the time it needs while its calls end or its files grow.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::{replay, restore};
use crate::config::Settings;

/// How long a call may show no progress. This is shorter than `ttl`, after which a promotion may count as stalled.
pub(super) fn limit(settings: &Settings) -> Duration {
    settings.ttl * 3 / 4
}

/// `waiter` names what has waited for the call.
pub(super) fn warn(waiter: &str, limit: Duration) {
    tracing::warn!(
        "{waiter} goes on without the WAL that only the archive may have: `restore_command` has made no progress for {} s",
        limit.as_secs()
    );
}

pub struct HangWatch {
    wal: PathBuf,
    limit: Duration,
    /// The shell of the current call, and the bytes that it has restored.
    progress: Option<(i32, u64)>,
    progressed: Instant,
    has_hung: bool,
}

impl HangWatch {
    pub fn new(data_dir: &Path, settings: &Settings) -> HangWatch {
        let wal = data_dir.join("pg_wal");
        HangWatch { wal, limit: limit(settings), progress: None, progressed: Instant::now(), has_hung: false }
    }

    /// Makes the call below the process `ancestor` fail if it hangs. `waiter` names what waits for it, for the log.
    pub async fn end_hung_call(&mut self, ancestor: i32, waiter: &str) {
        let progress = restore::interruptible_call(ancestor).await.map(|shell| (shell, self.restored_bytes()));
        if progress.is_none() || progress != self.progress {
            self.progress = progress;
            self.progressed = Instant::now();
        }

        // PostgreSQL makes several calls, and the next ones would hang for just as long.
        let limit = if self.has_hung { replay::GRACE } else { self.limit };
        if self.progressed.elapsed() < limit || !restore::interrupt(ancestor).await {
            return;
        }
        if !self.has_hung {
            warn(waiter, limit);
        }
        self.has_hung = true;
    }

    pub(super) fn has_hung(&self) -> bool {
        self.has_hung
    }

    /// PostgreSQL names the files RECOVERYXLOG and RECOVERYHISTORY. Some commands first write to a longer name.
    fn restored_bytes(&self) -> u64 {
        let mut bytes = 0;
        for entry in std::fs::read_dir(&self.wal).into_iter().flatten().flatten() {
            if entry.file_name().to_string_lossy().contains("RECOVERY") {
                bytes += entry.metadata().map_or(0, |file| file.len());
            }
        }
        bytes
    }
}
