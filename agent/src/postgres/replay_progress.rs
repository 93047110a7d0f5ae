//! Notices that the replay of WAL, which a promotion waits for, is stuck.

use std::time::{Duration, Instant};

use super::{Error, activity, off_the_loop, presence, stop};
use crate::config::{Config, Settings};
use crate::decide::StopMode;
use crate::supervise::Process;

/// Each check reads all of /proc.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct ReplayProgress {
    /// The replayed position, and the bytes that the recovery has read and written.
    work: Option<(String, u64)>,
    progressed: Instant,
}

impl ReplayProgress {
    pub fn new() -> ReplayProgress {
        ReplayProgress { work: None, progressed: Instant::now() }
    }

    /// Only a stop takes the request for a promotion back, or ends a call of the archive that hangs.
    pub async fn stop_if_stalled(
        &mut self,
        config: &Config,
        settings: &Settings,
        pid: i32,
        replayed: &str,
    ) -> Result<(), Error> {
        let limit = settings.primary_start_timeout.max(settings.ttl);
        // In a pause, nobody would start PostgreSQL again.
        if self.stalled_for(config, replayed).await < limit || settings.pause {
            return Ok(());
        }

        stop::stop(config, settings, pid, StopMode::Immediate, None).await;
        Err(Error::Other(format!("no progress for {} s; PostgreSQL was stopped", limit.as_secs())))
    }

    async fn stalled_for(&mut self, config: &Config, replayed: &str) -> Duration {
        if self.progressed.elapsed() >= CHECK_INTERVAL {
            let dir = config.data_dir.clone();
            let is_counted =
                |it: &Process| ["startup", "checkpointer"].iter().any(|kind| activity::is_a(kind, &it.command));
            let bytes = off_the_loop(move || Ok(activity::work(&presence::processes(&dir), is_counted)));
            let restored = config.data_dir.join("pg_wal/RECOVERYXLOG").metadata().map_or(0, |file| file.len());
            let work = bytes.await.ok().flatten().map(|bytes| (replayed.to_owned(), bytes + restored));
            if work.is_none() || work != self.work {
                self.work = work;
                self.progressed = Instant::now();
            }
        }
        self.progressed.elapsed()
    }
}
