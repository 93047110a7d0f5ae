//! How long a promotion waits for an answer of the archive.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::missing_file::ArchiveFailure;
use super::operator::Operator;
use super::{Error, replay, restore_call};
use crate::config::{Config, Settings};

/// What a promotion waits for while a call takes long.
pub(super) const SLOW_ARCHIVE: &str = "`restore_command`: the archive may have WAL or a timeline that this node lacks";

/// Why a node does not know yet that it has all WAL of the archive.
pub(super) enum Obstacle {
    /// Asking again may help.
    Archive(ArchiveFailure),
    /// This promotion has failed.
    Final(Error),
}

impl From<ArchiveFailure> for Obstacle {
    fn from(failure: ArchiveFailure) -> Obstacle {
        Obstacle::Archive(failure)
    }
}

impl From<Error> for Obstacle {
    fn from(error: Error) -> Obstacle {
        Obstacle::Final(error)
    }
}

/// A call may take as long as its file grows. One that hangs gets as long as it would in the promotion itself.
pub(super) struct ArchivePatience<'a> {
    operator: &'a Operator,
    data_dir: PathBuf,
    limit: Duration,
    has_logged_delay: AtomicBool,
}

impl<'a> ArchivePatience<'a> {
    pub fn new(config: &Config, settings: &Settings, operator: &'a Operator) -> ArchivePatience<'a> {
        ArchivePatience {
            operator,
            data_dir: config.data_dir.clone(),
            limit: settings.primary_start_timeout.max(settings.ttl),
            has_logged_delay: AtomicBool::new(false),
        }
    }

    pub async fn limit<T>(&self, question: impl Future<Output = Result<T, ArchiveFailure>>) -> Result<T, Obstacle> {
        let Some(answer) = self.unless_hung(self.limit, question).await else {
            let seconds = self.limit.as_secs();
            return Err(Error::Other(format!("no progress for {seconds} s: `restore_command` does not end")).into());
        };
        Ok(answer?)
    }

    /// `None` if the question has made no progress for `limit`.
    pub async fn unless_hung<T>(&self, limit: Duration, question: impl Future<Output = T>) -> Option<T> {
        let mut question = Box::pin(question);
        let mut restored_bytes = 0;
        let mut progressed = Instant::now();
        while progressed.elapsed() < limit {
            if let Ok(answer) = tokio::time::timeout(replay::GRACE, &mut question).await {
                return Some(answer);
            }

            self.operator.show_waiting(true);
            if !self.has_logged_delay.swap(true, Ordering::Relaxed) {
                tracing::info!("the promotion waits for {SLOW_ARCHIVE}");
            }
            let now_restored = restore_call::restored_bytes(&self.data_dir);
            if now_restored != restored_bytes {
                restored_bytes = now_restored;
                progressed = Instant::now();
            }
        }
        None
    }
}
