//! The wait for an archive that fails, before a node that may lack commits is promoted.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::archive_end::{catch_up, probe};
use super::archive_patience::{ArchivePatience, Obstacle};
use super::missing_file::{self, ArchiveFailure};
use super::{Error, free_timeline, kept, pending, restore, restore_call};
use crate::config::{Config, Settings};

const ASK_AGAIN: Duration = Duration::from_secs(1);

/// For a standby that has just started. It streams although its `restore_command` fails, so a mistake in that command would
/// otherwise show only when it holds up a failover.
pub fn warn_in_advance(config: &Config, settings: &Settings) {
    if !restore::has_met_unusual_code(&config.data_dir) {
        return;
    }

    let config = config.clone();
    let settings = settings.clone();
    crate::task::spawn(async move {
        let line = restore_command(&config, &settings).await;
        let answer = tokio::time::timeout(free_timeline::PATIENCE, probe::check(&config, &line)).await;
        if let Ok(Err(ArchiveFailure { why, .. })) = answer {
            tracing::warn!(
                "a failover to this node may have to wait for the archive: `restore_command` {why}. Repair the archive, or \
                 end the command with `|| exit 1` to take its errors for missing files"
            );
        }
    });
}

/// Waits until the standby has all WAL of the archive. Returns the exit codes that the promotion may take for its end.
pub(super) async fn until_all_is_restored(
    config: &Config,
    settings: &Settings,
    postmaster: i32,
) -> Result<BTreeSet<i32>, Error> {
    let patience = ArchivePatience::new(config, settings);
    let ask = || async {
        let line = restore_command(config, settings).await;
        if line.trim().is_empty() || missing_file::ignores_errors(&line) {
            return Ok(restore_call::ordinary_codes());
        }
        catch_up::restore_all(config, settings, postmaster, &line, &patience).await
    };
    wait_while(settings, ask, |_| true).await?.map_err(with_remedy)
}

/// Waits only for the end of an error that would end PostgreSQL. Returns all exit codes that do not.
pub(super) async fn until_no_fatal_error(config: &Config, settings: &Settings) -> Result<BTreeSet<i32>, Error> {
    let patience = ArchivePatience::new(config, settings);
    let ask = || async {
        let line = restore_command(config, settings).await;
        patience.limit(probe::check(config, &line)).await
    };
    match wait_while(settings, ask, |failure| failure.is_fatal).await? {
        Ok(()) => {}
        Err(failure) if failure.is_fatal => return Err(with_remedy(failure)),
        Err(failure) => tracing::warn!(
            "the requested promotion goes on without the WAL that only the archive may have: `restore_command` {}",
            failure.why
        ),
    }
    Ok(restore_call::ordinary_codes())
}

fn with_remedy(failure: ArchiveFailure) -> Error {
    let choice = if failure.is_fatal { "" } else { ", or choose a node with `labrun-agent ctl failover`" };
    Error::Other(format!(
        "`restore_command` {}. Repair the archive. To go on without the WAL in it, remove that setting{choice}",
        failure.why
    ))
}

/// Asks the archive again while its failure `is_obstacle`, and returns its last answer. That ends after `ttl`, so that the
/// lease is released: another node may reach the archive.
async fn wait_while<T, Answer>(
    settings: &Settings,
    ask: impl Fn() -> Answer,
    is_obstacle: impl Fn(&ArchiveFailure) -> bool,
) -> Result<Result<T, ArchiveFailure>, Error>
where
    Answer: Future<Output = Result<T, Obstacle>>,
{
    let begun = Instant::now();
    let mut is_first = true;
    loop {
        let failure = match ask().await {
            Ok(answer) => return Ok(Ok(answer)),
            Err(Obstacle::Final(error)) => return Err(error),
            Err(Obstacle::Archive(failure)) => failure,
        };
        if !is_obstacle(&failure) || begun.elapsed() >= settings.ttl {
            return Ok(Err(failure));
        }

        if is_first {
            let why = &failure.why;
            tracing::warn!(
                "the promotion waits for the archive, which may have commits that this node lacks: `restore_command` {why}"
            );
        }
        is_first = false;
        tokio::time::sleep(ASK_AGAIN).await;
    }
}

/// The command in force, which an operator may change during the wait. It is empty if there is none.
async fn restore_command(config: &Config, settings: &Settings) -> String {
    if let Some(connection) = kept::existing(config)
        && let Ok(Some(line)) = connection.text("SELECT current_setting('restore_command')").await
    {
        return line;
    }
    // It may also come from `postgresql.auto.conf`.
    if let Some(line) = pending::after_a_start(config, "restore_command").await {
        return line;
    }
    let configured = settings.recovery.get("restore_command").or(settings.parameters.get("restore_command"));
    configured.cloned().unwrap_or_default()
}
