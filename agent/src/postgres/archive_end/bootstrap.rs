//! The recovery of a custom bootstrap, which PostgreSQL ends by itself when `restore_command` fails.
//!
//! So for this one run, a call that has failed asks the agent, by creating a file. The agent removes that file to have the call
//! repeated, or renames it if the archive really lacks what was asked for. There is no time limit, because a failed bootstrap
//! would restore the whole backup again.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::expectation;
use super::lineage::Lineage;
use super::reader::{Answer, ArchiveReader};
use crate::config::Config;
use crate::postgres::missing_file::{self, ArchiveFailure};
use crate::postgres::{Error, auto_conf, pending};

/// Backups and pg_rewind leave its parent out. The names in it are `FILE.asked` and `FILE.missing`.
const FOLDER: &str = "pg_stat_tmp/restore";
const BEFORE_COMMAND: &str = "until (\n";
/// A code above 125 stays fatal, and the call does not outlive the server.
const AFTER_COMMAND: &str = "\n); do c=$?; test $c -le 125 || exit $c; f=pg_stat_tmp/restore/%f; true >$f.asked || exit 255; \
    while test -e $f.asked; do kill -0 $(head -n 1 postmaster.pid) || exit 255; sleep 0.05; done; \
    test ! -e $f.missing || exit 1; done";

const ASK_AGAIN: Duration = Duration::from_secs(1);

/// Before the start of PostgreSQL. The command may come from any file, and `postgresql.auto.conf` overrides all others.
pub(in crate::postgres) async fn intercept_failures(config: &Config) -> Result<(), Error> {
    auto_conf::end_override(&config.data_dir)?;
    let line = pending::after_a_start(config, "restore_command").await.unwrap_or_default();
    if line.is_empty() || missing_file::ignores_errors(&line) {
        return Ok(());
    }

    let folder = config.data_dir.join(FOLDER);
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).map_err(Error::file("create", folder))?;
    auto_conf::set_override(&config.data_dir, "restore_command", &format!("{BEFORE_COMMAND}{line}{AFTER_COMMAND}"))
}

/// Answers the failed calls of one recovery.
#[derive(Default)]
pub(in crate::postgres) struct FailedCalls {
    has_warned: bool,
}

impl FailedCalls {
    /// Does nothing unless a call is waiting. It keeps waiting while the archive fails.
    pub async fn answer(&mut self, config: &Config, has_target: bool) -> Result<(), Error> {
        let Some(question) = waiting_call(&config.data_dir) else { return Ok(()) };
        let file = question.file_stem().unwrap_or_default().to_string_lossy();

        let answered = match is_missing(config, &file, has_target).await? {
            Ok(true) => std::fs::rename(&question, question.with_extension("missing")),
            Ok(false) => std::fs::remove_file(&question),
            Err(ArchiveFailure { why, .. }) => {
                if !std::mem::replace(&mut self.has_warned, true) {
                    tracing::warn!(
                        "the recovery waits for the archive: `restore_command` {why}. Repair the archive, or end the command \
                         with `|| exit 1` and restart the agent to go on without the WAL in it"
                    );
                }
                tokio::time::sleep(ASK_AGAIN).await;
                Ok(())
            }
        };
        answered.map_err(Error::file("change", &question))
    }
}

fn waiting_call(data_dir: &Path) -> Option<PathBuf> {
    let mut paths = std::fs::read_dir(data_dir.join(FOLDER)).ok()?.flatten().map(|entry| entry.path());
    paths.find(|path| path.extension().is_some_and(|extension| extension == "asked"))
}

async fn is_missing(config: &Config, file: &str, has_target: bool) -> Result<Result<bool, ArchiveFailure>, Error> {
    let setting = pending::after_a_start(config, "restore_command").await.filter(|line| !line.is_empty());
    let Some(setting) = setting else {
        return Ok(Err(ArchiveFailure::ordinary("cannot be read from the configuration files".into())));
    };
    let line = setting.trim_start_matches(BEFORE_COMMAND).trim_end_matches(AFTER_COMMAND);
    let (lineage, segment) = Lineage::of_checkpoint(config).await?;
    let archive = ArchiveReader { config, line, segment_size: lineage.segment_size };

    let ending = match archive.fetch(file, |_| Some(())).await {
        Ok(Answer::Missing(ending)) => ending,
        other => return Ok(other.map(|_| false)),
    };

    let mut samples = expectation::samples(&config.data_dir, &lineage, segment + 1);
    // PostgreSQL itself fails if the WAL ends before a target.
    samples.why_not_empty = (!has_target).then(|| "the data comes from a backup".to_owned());
    Ok(archive.confirm(&[ending], &samples).await.map(|()| true))
}

/// After the recovery.
pub(in crate::postgres) fn clean_up(data_dir: &Path) {
    let _ = std::fs::remove_dir_all(data_dir.join(FOLDER));
}
