//! Archives WAL files that PostgreSQL did not archive before it stopped.
//!
//! Before pg_rewind runs on a former primary, all completed WAL files that are waiting for the archiver are archived.
//! pg_rewind removes them, and the new leader may have recycled its own copies if it ran as a standby without
//! `archive_mode = always`. Before a primary becomes the leader of a standby cluster, the file with its shutdown
//! checkpoint is archived too. That file is incomplete, so PostgreSQL would never archive it. A node that restores from
//! this archive and is promoted would then fork before the end of this node's WAL, and this node would need pg_rewind.
//!
//! On disk, `pg_wal/archive_status/NAME.ready` is renamed to `NAME.done`, as the archiver does. Commands run as in
//! PostgreSQL: through the shell, in the data directory. They must not overwrite files that are already archived.

use std::path::Path;
use std::time::Duration;

use crate::config::Config;
use crate::decide::ControlState;

use super::marks::{self, STATUS};
use super::{Error, control, pending, program, unarchived};

/// Archives the files that are marked as ready. Files for which this fails keep their mark; nothing here depends on
/// them. If the command shows no work for `limit`, the archive hangs, and the node must rejoin without it.
pub(super) async fn ready(config: &Config, limit: Duration) {
    let waiting = waiting(&config.data_dir);
    if !waiting.is_empty()
        && let Some(line) = command(config).await
    {
        store_all(&config.data_dir, &line, &waiting, limit).await;
        waiting.iter().filter(|name| is_done(config, name)).for_each(|name| unarchived::forget(config, name));
    }
}

/// Archives one file if it is still marked as ready. Returns false if that has failed.
pub(super) async fn one(config: &Config, name: &str, limit: Duration) -> bool {
    let is_waiting = config.data_dir.join(STATUS).join(format!("{name}.ready")).exists();
    let Some(line) = command(config).await.filter(|_| is_waiting) else { return !is_waiting };
    store_all(&config.data_dir, &line, &[name.to_owned()], limit).await;
    let is_done = is_done(config, name);
    if is_done {
        unarchived::forget(config, name);
    }
    is_done
}

/// Called before the files in pg_wal are replaced.
pub async fn ready_or_keep(config: &Config, limit: Duration) {
    ready(config, limit).await;
    unarchived::keep(config).await;
}

fn is_done(config: &Config, name: &str) -> bool {
    config.data_dir.join(STATUS).join(format!("{name}.done")).exists()
}

async fn store_all(data_dir: &Path, line: &str, names: &[String], limit: Duration) {
    let status = data_dir.join(STATUS);
    for name in names {
        match store(data_dir, line, name, limit).await {
            Outcome::Stored => {}
            Outcome::Failed => continue,
            Outcome::Hung => return,
        }
        if let Err(error) = std::fs::rename(status.join(format!("{name}.ready")), status.join(format!("{name}.done"))) {
            tracing::warn!("{name} was archived, but could not be marked as done: {error}");
        }
    }
}

/// Archives the file with the shutdown checkpoint if this is a primary that was stopped cleanly.
pub async fn shutdown_checkpoint(config: &Config, limit: Duration) {
    let Ok(read) = control::read(config).await else { return };
    if read.control.state != ControlState::ShutDown {
        return;
    }
    let (Some(name), Some(line)) = (read.redo_file, command(config).await) else {
        tracing::info!("Not archiving latest checkpoint WAL file. Archiving is not configured.");
        return;
    };
    store(&config.data_dir, &line, &name, limit).await;
}

/// The current archive command, if there is one.
async fn command(config: &Config) -> Option<String> {
    let mode = pending::after_a_start(config, "archive_mode").await?;
    // Since PostgreSQL 15, a module can replace the command.
    let module = pending::after_a_start(config, "archive_library").await.is_some_and(|name| !name.is_empty());
    if module || !matches!(mode.as_str(), "on" | "always") {
        return None;
    }
    pending::after_a_start(config, "archive_command").await.filter(|line| !matches!(line.as_str(), "" | "(disabled)"))
}

enum Outcome {
    Stored,
    Failed,
    Hung,
}

/// The command is not logged, because it may contain the archive's password.
async fn store(data_dir: &Path, line: &str, name: &str, limit: Duration) -> Outcome {
    tracing::info!("Trying to archive {name}");
    let line = expand(line, name, &format!("pg_wal/{name}"));
    let (outcome, error) = match program::shell(&line, data_dir, limit).await {
        Some(Ok(())) => return Outcome::Stored,
        Some(Err(error)) => (Outcome::Failed, error),
        None => (Outcome::Hung, Error::Other(format!("archive_command made no progress for {} s", limit.as_secs()))),
    };
    tracing::warn!("Failed to archive WAL segment {name}: {error}");
    outcome
}

/// The completed files of this node that are waiting for the archiver and exist, in order.
pub(super) fn waiting(data_dir: &Path) -> Vec<String> {
    let names = if marks::is_new_copy(data_dir) { Vec::new() } else { marks::ready(data_dir) }.into_iter();
    let segment = |name: &String| {
        let name = name.strip_suffix(".partial").unwrap_or(name);
        name.len() == 24 && name.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'A'..=b'F'))
    };
    let there = |name: &String| data_dir.join("pg_wal").join(name).is_file();
    let mut names: Vec<_> = names.filter(segment).filter(there).collect();
    names.sort();
    names
}

/// Replaces `%p` with the file's path in the data directory, `%f` with its name and `%%` with a percent sign. Other
/// sequences are unchanged.
pub(super) fn expand(line: &str, name: &str, path: &str) -> String {
    let mut text = String::new();
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        let mut rest = chars.clone();
        match (c, rest.next()) {
            ('%', Some('p')) => text += path,
            ('%', Some('f')) => text += name,
            ('%', Some('%')) => text.push('%'),
            _ => {
                text.push(c);
                continue;
            }
        }
        chars = rest;
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: &str = "000000010000000000000001";
    const SECOND: &str = "000000010000000000000002";

    #[test]
    fn placeholders_are_replaced_as_in_postgresql() {
        assert_eq!(expand("cp %p /a/%f # %% %x %", FIRST, "pg_wal/x"), format!("cp pg_wal/x /a/{FIRST} # % %x %"));
    }

    #[tokio::test]
    async fn a_file_that_fails_is_skipped_and_a_command_that_hangs_is_given_up() {
        let dir = tempfile::tempdir().unwrap();
        let status = dir.path().join(STATUS);
        std::fs::create_dir_all(&status).unwrap();
        let names = ["fails", "works", "hangs", "later"].map(str::to_owned);
        names.iter().for_each(|name| std::fs::write(status.join(format!("{name}.ready")), "").unwrap());
        let line = "case %f in fails) exit 1;; hangs) sleep 600;; esac";
        store_all(dir.path(), line, &names, Duration::from_secs(3)).await;
        assert_eq!(names.map(|name| status.join(format!("{name}.done")).exists()), [false, true, false, false]);
    }

    #[test]
    fn completed_files_that_are_waiting_are_found_in_order() {
        let dir = tempfile::tempdir().unwrap();
        let wal = dir.path().join("pg_wal");
        std::fs::create_dir_all(wal.join("archive_status")).unwrap();
        let partial = format!("{SECOND}.partial");
        for name in [SECOND, FIRST, &partial, "00000002.history", "000000010000000000000009"] {
            std::fs::write(wal.join(format!("archive_status/{name}.ready")), "").unwrap();
        }
        std::fs::write(wal.join("archive_status/000000010000000000000003.done"), "").unwrap();
        for name in [SECOND, FIRST, &partial, "00000002.history", "000000010000000000000003"] {
            std::fs::write(wal.join(name), "").unwrap();
        }
        assert_eq!(waiting(dir.path()), [FIRST, SECOND, &partial]);
        assert!(waiting(Path::new("/nowhere")).is_empty());
        std::fs::write(dir.path().join("backup_label"), "BACKUP METHOD: pg_rewind\n").unwrap();
        assert!(waiting(dir.path()).is_empty());
    }
}
