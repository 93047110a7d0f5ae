//! The wait for an archive that fails, before a node that may lack commits ends its recovery.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::missing_file::{self, ArchiveFailure};
use super::restore_call::HIGHEST_ORDINARY_CODE;
use super::{Error, free_timeline, kept, pending, replay, restore};
use crate::config::{Config, Settings};

/// What a promotion waits for while a call takes long.
pub(super) const SLOW_ARCHIVE: &str = "`restore_command`: the archive may have WAL or a timeline that this node lacks";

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
        let answer = tokio::time::timeout(free_timeline::PATIENCE, missing_file::exit_codes(&config, &line)).await;
        if let Ok(Err(ArchiveFailure { why, .. })) = answer {
            tracing::warn!(
                "a failover to this node may have to wait for the archive: `restore_command` {why}. Repair the archive, or \
                 end the command with `|| exit 1` to take its errors for missing files"
            );
        }
    });
}

/// Waits until the archive works, and returns the exit codes that the promotion may take for the end of the WAL.
pub(super) async fn until_it_works(config: &Config, settings: &Settings) -> Result<BTreeSet<i32>, Error> {
    wait_while(config, settings, |_| true).await?.map_err(with_remedy)
}

/// Waits only for the end of an error that would end PostgreSQL. Returns all exit codes that do not.
pub(super) async fn until_no_fatal_error(config: &Config, settings: &Settings) -> Result<BTreeSet<i32>, Error> {
    match wait_while(config, settings, |failure| failure.is_fatal).await? {
        Ok(_) => {}
        Err(failure) if failure.is_fatal => return Err(with_remedy(failure)),
        Err(failure) => tracing::warn!(
            "the requested promotion goes on without the WAL that only the archive may have: `restore_command` {}",
            failure.why
        ),
    }
    Ok((0..=HIGHEST_ORDINARY_CODE).collect())
}

/// For the recovery of a custom bootstrap, which PostgreSQL ends by itself at the first error. There is no time limit, because
/// a failed bootstrap would restore the whole backup again. A fatal error makes that bootstrap fail anyway.
pub(super) async fn before_recovery(config: &Config) {
    let line = pending::after_a_start(config, "restore_command").await.unwrap_or_default();
    let mut is_logged = false;
    while let Err(ArchiveFailure { why, is_fatal: false }) = missing_file::exit_codes(config, &line).await {
        if !is_logged {
            tracing::warn!(
                "the recovery waits for the archive: `restore_command` {why}. Repair the archive, or end the command with \
                 `|| exit 1` and restart the agent to go on without the WAL in it"
            );
            is_logged = true;
        }
        tokio::time::sleep(ASK_AGAIN).await;
    }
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
async fn wait_while(
    config: &Config,
    settings: &Settings,
    is_obstacle: impl Fn(&ArchiveFailure) -> bool,
) -> Result<Result<BTreeSet<i32>, ArchiveFailure>, Error> {
    let begun = Instant::now();
    let mut is_first = true;
    loop {
        let answer = ask(config, settings, is_first).await?;
        let Err(failure) = &answer else { return Ok(answer) };
        if !is_obstacle(failure) || begun.elapsed() >= settings.ttl {
            return Ok(answer);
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

/// Asks the archive once. A call that hangs gets as long as it would in the promotion itself.
async fn ask(
    config: &Config,
    settings: &Settings,
    logs_delay: bool,
) -> Result<Result<BTreeSet<i32>, ArchiveFailure>, Error> {
    let line = restore_command(config, settings).await;
    let mut question = std::pin::pin!(missing_file::exit_codes(config, &line));
    if let Ok(answer) = tokio::time::timeout(replay::GRACE, &mut question).await {
        return Ok(answer);
    }

    if logs_delay {
        tracing::info!("the promotion waits for {SLOW_ARCHIVE}");
    }
    let limit = settings.primary_start_timeout.max(settings.ttl);
    let answer = tokio::time::timeout(limit, question).await;
    answer.map_err(|_| Error::Other(format!("no progress for {} s: `restore_command` does not end", limit.as_secs())))
}

/// The command in force, which an operator may change during the wait. It is empty if there is none.
async fn restore_command(config: &Config, settings: &Settings) -> String {
    if let Some(connection) = kept::existing(config)
        && let Ok(Some(line)) = connection.text("SELECT current_setting('restore_command')").await
    {
        return line;
    }
    let configured = settings.recovery.get("restore_command").or(settings.parameters.get("restore_command"));
    configured.cloned().unwrap_or_default()
}
