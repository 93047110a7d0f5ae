//! Lets a standby restore all WAL of the archive before its promotion. A later error of the archive then loses nothing.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

use super::expectation;
use super::lineage::{Lineage, history_file};
use super::reader::{Answer, ArchiveReader};
use super::recovery::{Recovery, SuspendedDelay};
use crate::cluster::{History, Lsn};
use crate::config::{Config, Settings};
use crate::controller::Observation;
use crate::decide::Server;
use crate::postgres::archive_patience::{ArchivePatience, Obstacle};
use crate::postgres::missing_file::{self, ArchiveFailure};
use crate::postgres::replay_progress::ReplayProgress;
use crate::postgres::restore_call::{self, Ending};
use crate::postgres::{Error, control, observe, postmaster, replay};

/// PostgreSQL logs every attempt to stream, and every statement that fails.
const LOOK: Duration = Duration::from_millis(100);

struct CatchUp<'a> {
    config: &'a Config,
    settings: &'a Settings,
    postmaster: i32,
    archive: ArchiveReader<'a>,
    patience: &'a ArchivePatience<'a>,
}

/// Returns the exit codes with which the command in `line` has reported the end of the WAL.
pub(in crate::postgres) async fn restore_all(
    config: &Config,
    settings: &Settings,
    postmaster: i32,
    line: &str,
    patience: &ArchivePatience<'_>,
) -> Result<BTreeSet<i32>, Obstacle> {
    let archive = ArchiveReader { config, line, segment_size: control::segment_size(config).await? };
    CatchUp { config, settings, postmaster, archive, patience }.run().await
}

impl CatchUp<'_> {
    async fn run(&self) -> Result<BTreeSet<i32>, Obstacle> {
        let data_dir = &self.config.data_dir;
        let mut files_on_disk = BTreeSet::new();
        loop {
            let server = self.server().await?;
            let recovery = self.recovery().await?;
            // In a point-in-time recovery, the operator does not want the rest.
            if !server.in_recovery || recovery.is_paused_at_target() {
                return Ok(restore_call::ordinary_codes());
            }

            let (lineage, no_history) = self.patience.limit(self.newest_lineage(&server, &recovery)).await?;
            let mut segment = server.position().0 / lineage.segment_size;
            while files_on_disk.contains(&lineage.wal_file(segment)) {
                segment += 1;
            }
            let file = lineage.wal_file(segment);
            let local = data_dir.join("pg_wal").join(&file);
            let inode_before = inode(&local);

            let is_on_disk =
                |restored: &Path| Some(std::fs::read(restored).ok()? == std::fs::read(&local).unwrap_or_default());
            match self.patience.limit(self.archive.fetch(&file, is_on_disk)).await? {
                Answer::Missing(no_file) => {
                    let mut samples = expectation::samples(data_dir, &lineage, segment);
                    samples.why_not_empty.take_if(|_| recovery.cleans_archive);
                    let endings = [no_history, no_file];
                    self.patience.limit(self.archive.confirm(&endings, &samples)).await?;
                    return Ok(missing_file::accepted_codes(&endings));
                }
                Answer::Delivered(is_on_disk) => {
                    // A full disk must not prevent the promotion.
                    if let Err(error) = expectation::note_delivery(data_dir, &file).await {
                        tracing::warn!("{error}");
                    }
                    if is_on_disk {
                        files_on_disk.insert(file);
                    } else {
                        self.wait_for_restore(&file, segment, || inode(&local) != inode_before).await?;
                    }
                }
            }
        }
    }

    /// The timeline that the recovery is heading for, and the answer for the first one that the archive lacks. Like PostgreSQL,
    /// it considers only the newest timeline, and ignores it if that has branched off before this node's position.
    async fn newest_lineage(&self, server: &Server, recovery: &Recovery) -> Result<(Lineage, Ending), ArchiveFailure> {
        let own = Lineage::read(&self.config.data_dir, server.timeline, self.archive.segment_size);
        let parse = |path: &Path| {
            let history = History::parse_file(&String::from_utf8_lossy(&std::fs::read(path).ok()?));
            history.last_timeline().map(|_| history)
        };

        let mut newest = own.clone();
        loop {
            let timeline = newest.timeline + 1;
            match self.archive.fetch(&history_file(timeline), parse).await? {
                Answer::Delivered(history) => newest = Lineage { timeline, history, ..newest },
                Answer::Missing(ending) => {
                    let continues_own = newest.history.switchpoint(own.timeline) >= Some(server.replayed);
                    let is_followed = continues_own && recovery.follows_latest_timeline;
                    return Ok((if is_followed { newest } else { own }, ending));
                }
            }
        }
    }

    /// Makes PostgreSQL ask the archive again, and waits until it has got `file` and whatever follows.
    async fn wait_for_restore(&self, file: &str, segment: u64, is_replaced: impl Fn() -> bool) -> Result<(), Obstacle> {
        tracing::info!("the promotion waits for the replay of WAL: the archive has {file}");
        let mut progress = ReplayProgress::new();
        let mut no_delay = None;
        let mut replayed = Lsn::default();
        let mut last_advance = Instant::now();
        loop {
            let recovery = self.recovery().await?;
            if recovery.replayed != replayed {
                replayed = recovery.replayed;
                last_advance = Instant::now();
            }

            let has_file = is_replaced() || replayed.0 / self.archive.segment_size > segment;
            let is_at_rest = recovery.has_run_out_of_wal() || last_advance.elapsed() >= replay::GRACE;
            if recovery.startup.is_none() || recovery.is_paused_at_target() || has_file && is_at_rest {
                return Ok(());
            }

            if recovery.is_delayed() && no_delay.is_none() {
                no_delay = Some(SuspendedDelay::begin(&self.config.data_dir, self.postmaster)?);
            }
            if !recovery.has_run_out_of_wal() {
                recovery.resume(self.config).await;
                let _ = replay::end_blocking_sessions(self.config, self.settings, "the promotion").await;
                progress.stop_if_stalled(self.config, self.settings, self.postmaster, &replayed.to_string()).await?;
            } else if last_advance.elapsed() < self.settings.ttl {
                recovery.retry_now();
            } else {
                let why = format!("delivers {file} to the agent, but PostgreSQL does not replay it; see its log");
                return Err(ArchiveFailure::ordinary(why).into());
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    async fn server(&self) -> Result<Box<Server>, Error> {
        let question = async || match observe::observe(self.config, self.settings, self.settings.retry_timeout).await {
            Observation::Answer { server, .. } => Some(server),
            _ => None,
        };
        self.until_answered(question).await
    }

    async fn recovery(&self) -> Result<Recovery, Error> {
        self.until_answered(|| Recovery::read(self.config, self.settings)).await
    }

    async fn until_answered<T, Reply>(&self, question: impl Fn() -> Reply) -> Result<T, Error>
    where
        Reply: Future<Output = Option<T>>,
    {
        let begun = Instant::now();
        loop {
            if let Some(answer) = question().await {
                return Ok(answer);
            }
            if !postmaster::is_alive(self.postmaster) || begun.elapsed() >= self.settings.ttl {
                return Err(Error::Other("PostgreSQL does not answer; see its log for the reason".into()));
            }
            tokio::time::sleep(LOOK).await;
        }
    }
}

/// PostgreSQL renames a restored file into place.
fn inode(path: &Path) -> Option<u64> {
    path.metadata().ok().map(|file| file.ino())
}
