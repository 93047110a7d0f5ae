//! The waits for an archive that fails, before a promotion. And the warnings of a node that does not wait.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::archive_end::{catch_up, expectation, probe};
use super::archive_patience::{ArchivePatience, Obstacle};
use super::missing_file::{self, ArchiveFailure};
use super::operator::Operator;
use super::{Error, free_timeline, hung_call, kept, pending, restore, restore_call};
use crate::config::{Config, Settings};
use crate::decide::ExpectedLoss;

const ASK_AGAIN: Duration = Duration::from_secs(1);
const REMEDY: &str =
    "Repair the archive, or choose a node with `labrun-agent ctl failover` to go on without the WAL in it";

/// For a standby that has just started. It streams although its `restore_command` fails, so a mistake in that command would
/// otherwise show only in a failover.
pub fn warn_in_advance(config: &Config, settings: &Settings) {
    if !restore::has_met_unusual_code(&config.data_dir) {
        return;
    }

    let config = config.clone();
    let settings = settings.clone();
    crate::task::spawn(async move {
        let line = restore_command(&config, &settings).await;
        let Some(ArchiveFailure { why, is_fatal }) = present_failure(&config, &line).await else { return };
        if is_fatal {
            tracing::warn!(
                "a failover to this node may have to wait for the archive: `restore_command` {why}. Repair the archive, or \
                 end the command with `|| exit 1` to take its errors for missing files"
            );
        } else {
            tracing::warn!("a failover to this node would get no WAL from the archive: `restore_command` {why}");
        }
    });
}

/// For a node that was promoted with whatever the archive has delivered. Asking before would delay the clients.
pub(super) async fn warn_afterwards(config: Config, line: String) {
    if let Some(ArchiveFailure { why, .. }) = present_failure(&config, &line).await {
        tracing::warn!(
            "this node was promoted without the WAL that only the archive may have: `restore_command` {why}. Check in \
             pg_stat_archiver that the new history file gets archived, and that the other nodes stream"
        );
    }
}

async fn present_failure(config: &Config, line: &str) -> Option<ArchiveFailure> {
    tokio::time::timeout(free_timeline::PATIENCE, probe::check(config, line)).await.ok()?.err()
}

/// Waits until the standby has all WAL of the archive. Returns the exit codes that the promotion may take for its end.
pub(super) async fn until_all_is_restored(
    config: &Config,
    settings: &Settings,
    postmaster: i32,
    loss: ExpectedLoss,
    operator: &Operator,
) -> Result<BTreeSet<i32>, Error> {
    let patience = ArchivePatience::new(config, settings, operator);
    let ask = || async {
        let line = restore_command(config, settings).await;
        if line.trim().is_empty() || missing_file::ignores_errors(&line) {
            return Ok(restore_call::ordinary_codes());
        }
        // A full disk must not prevent the promotion.
        if let Err(error) = expectation::note_need(&config.data_dir).await {
            tracing::warn!("{error}");
        }
        catch_up::restore_all(config, settings, postmaster, &line, &patience).await
    };
    wait_while_failing(settings, operator, &loss.to_string(), ask).await
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum FatalCheck {
    /// The archive has no error that would end PostgreSQL.
    Passed,
    /// It has been silent for as long as a promotion waits for it.
    Hangs,
}

/// Waits only for the end of an error that would end PostgreSQL.
pub(super) async fn until_no_fatal_error(
    config: &Config,
    settings: &Settings,
    operator: &Operator,
) -> Result<FatalCheck, Error> {
    // Each call delays the promotion, and PostgreSQL has been calling the archive since it lost its leader.
    if !restore::has_met_fatal_code(&config.data_dir) {
        return Ok(FatalCheck::Passed);
    }

    // That error may have passed months ago. Only one that the archive has now is a reason to wait.
    let patience = ArchivePatience::new(config, settings, operator);
    let line = restore_command(config, settings).await;
    let limit = hung_call::limit(settings);
    let Some(answer) = patience.unless_hung(limit, probe::check(config, &line)).await else {
        hung_call::warn("the promotion", limit);
        return Ok(FatalCheck::Hangs);
    };
    if answer.is_err_and(|failure| failure.is_fatal) {
        wait_while_fatal(config, settings, operator, &patience).await?;
    }
    restore::forget_fatal_code(&config.data_dir);
    Ok(FatalCheck::Passed)
}

async fn wait_while_fatal(
    config: &Config,
    settings: &Settings,
    operator: &Operator,
    patience: &ArchivePatience<'_>,
) -> Result<(), Error> {
    let ask = || async {
        let line = restore_command(config, settings).await;
        match patience.limit(probe::check(config, &line)).await {
            Err(Obstacle::Archive(failure)) if !failure.is_fatal => Ok(()),
            answer => answer,
        }
    };
    wait_while_failing(settings, operator, "a signal or an exit code above 125 asks for that", ask).await
}

/// Asks the archive until it answers. That ends after `ttl`, so that the lease is released: another node may reach the archive.
async fn wait_while_failing<T, Answer>(
    settings: &Settings,
    operator: &Operator,
    reason: &str,
    ask: impl Fn() -> Answer,
) -> Result<T, Error>
where
    Answer: Future<Output = Result<T, Obstacle>>,
{
    let begun = Instant::now();
    let mut is_first = true;
    loop {
        let why = match ask().await {
            Ok(answer) => return Ok(answer),
            Err(Obstacle::Final(error)) => return Err(error),
            Err(Obstacle::Archive(failure)) => failure.why,
        };
        operator.show_waiting(true);
        if begun.elapsed() >= settings.ttl {
            return Err(Error::Other(format!("`restore_command` {why}. {REMEDY}")));
        }

        if is_first {
            tracing::warn!("the promotion waits for the archive, because {reason}: `restore_command` {why}. {REMEDY}");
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
