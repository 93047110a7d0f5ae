//! What the recovery of a standby is waiting for, and how to make it go on without promoting it.

use std::path::{Path, PathBuf};

use nix::sys::signal::Signal;

use crate::cluster::Lsn;
use crate::config::{Config, Settings};
use crate::postgres::{Error, auto_conf, kept, postmaster};

const STATEMENT: &str = "
SELECT pid, wait_event, pg_last_wal_replay_lsn(), (SELECT pid FROM pg_stat_get_wal_receiver()),
  current_setting('archive_cleanup_command'),
  concat(current_setting('recovery_target'), current_setting('recovery_target_lsn'), current_setting('recovery_target_name'),
    current_setting('recovery_target_time'), current_setting('recovery_target_xid')),
  current_setting('recovery_target_timeline')
FROM (SELECT) AS server LEFT JOIN pg_stat_get_activity(NULL) ON backend_type = 'startup'";

pub(super) struct Recovery {
    /// The process that replays WAL. A primary has none.
    pub startup: Option<i32>,
    pub replayed: Lsn,
    /// The cleanup can empty a healthy archive.
    pub cleans_archive: bool,
    /// A server that was started by hand may not.
    pub follows_latest_timeline: bool,
    wait_event: String,
    receiver: Option<i32>,
    has_target: bool,
}

impl Recovery {
    /// `None` if PostgreSQL does not answer.
    pub async fn read(config: &Config, settings: &Settings) -> Option<Recovery> {
        let rows = kept::connection(config, settings).await.ok()?.rows(STATEMENT).await.ok()?;
        let row = rows.first()?;
        let text = |column: usize| row.get(column).unwrap_or_default();
        Some(Recovery {
            startup: text(0).parse().ok(),
            wait_event: text(1).to_owned(),
            replayed: text(2).parse().unwrap_or_default(),
            receiver: text(3).parse().ok(),
            cleans_archive: !text(4).is_empty(),
            has_target: !text(5).is_empty(),
            follows_latest_timeline: text(6) == "latest",
        })
    }

    pub fn has_run_out_of_wal(&self) -> bool {
        matches!(self.wait_event.as_str(), "RecoveryRetrieveRetryInterval" | "RecoveryWalStream")
    }

    pub fn is_delayed(&self) -> bool {
        self.wait_event == "RecoveryApplyDelay"
    }

    pub fn is_paused_at_target(&self) -> bool {
        self.is_paused() && self.has_target
    }

    fn is_paused(&self) -> bool {
        self.wait_event == "RecoveryPause"
    }

    /// Ends a pause, as the promotion would. At a target, that would be the promotion itself.
    pub async fn resume(&self, config: &Config) {
        if !self.is_paused() || self.has_target {
            return;
        }
        if let Some(connection) = kept::existing(config) {
            let _ = connection.run("SELECT pg_wal_replay_resume()").await;
        }
    }

    /// PostgreSQL turns to the archive only when streaming has failed, and then only after `wal_retrieve_retry_interval`.
    pub fn retry_now(&self) {
        if let Some(receiver) = self.receiver {
            postmaster::signal(receiver, Signal::SIGTERM);
        } else if let Some(startup) = self.startup {
            postmaster::signal(startup, Signal::SIGHUP);
        }
    }
}

/// While this exists, the standby ignores `recovery_min_apply_delay`, as it would in its promotion.
pub(super) struct SuspendedDelay {
    data_dir: PathBuf,
    postmaster: i32,
}

impl SuspendedDelay {
    pub fn begin(data_dir: &Path, postmaster: i32) -> Result<SuspendedDelay, Error> {
        auto_conf::set_override(data_dir, "recovery_min_apply_delay", "0")?;
        postmaster::signal(postmaster, Signal::SIGHUP);
        Ok(SuspendedDelay { data_dir: data_dir.to_owned(), postmaster })
    }
}

impl Drop for SuspendedDelay {
    fn drop(&mut self) {
        if let Err(error) = auto_conf::end_override(&self.data_dir) {
            tracing::warn!("`recovery_min_apply_delay` stays 0 until the next start: {error}");
        }
        postmaster::signal(self.postmaster, Signal::SIGHUP);
    }
}
