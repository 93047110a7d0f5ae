//! WAL files that a former primary could not archive.
//!
//! No other node archives them. pg_rewind and a new copy remove them, and so does a standby unless `archive_mode` is
//! `always`. The node must not stay away for as long as the archive does, so it keeps copies beside its data directory.

use std::fs::{DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::{Error, archive, datadir, off_the_loop, pending};
use crate::config::Config;

/// How often a standby tries again to archive them.
const AGAIN: Duration = Duration::from_secs(10);
/// Nothing waits for that, and a command that is killed can leave half a file in the archive.
const ONE_FILE: Duration = Duration::from_secs(600);

fn folder(config: &Config) -> PathBuf {
    datadir::side_file(config, "unarchived")
}

/// Copies the files that still wait for the archiver.
pub async fn keep(config: &Config) {
    let (folder, wal) = (folder(config), config.data_dir.join("pg_wal"));
    let mut names = archive::waiting(&config.data_dir);
    names.retain(|name| !folder.join(name).exists());
    let (Some(first), Some(last)) = (names.first(), names.last()) else { return };
    // The agent's crash recovery marks files even if there is no archive.
    if pending::after_a_start(config, "archive_mode").await.as_deref() == Some("off") {
        return;
    }
    let files = if first == last { format!("WAL file {first}") } else { format!("WAL from {first} to {last}") };
    let place = folder.display().to_string();
    match off_the_loop(move || copy(&wal, &names, &folder).map_err(Error::file("copy it to", &folder))).await {
        Ok(()) => tracing::warn!("{files} is not archived: it is kept in {place}. Archive what remains there by hand"),
        Err(error) => tracing::error!("{files} is not archived, and may be lost: {error}. Take a new base backup"),
    }
}

fn copy(wal: &Path, names: &[String], folder: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    let size: u64 = names.iter().filter_map(|name| Some(wal.join(name).metadata().ok()?.len())).sum();
    let disk = rustix::fs::statvfs(folder)?;
    if size > disk.f_bavail * disk.f_frsize / 2 {
        return Err(io::Error::other("that would take more than half of the free space"));
    }
    let incomplete = folder.join(".incomplete");
    for name in names {
        // A link would not do, because PostgreSQL overwrites old files with new WAL.
        std::fs::copy(wal.join(name), &incomplete)?;
        File::open(&incomplete)?.sync_all()?;
        std::fs::rename(&incomplete, folder.join(name))?;
    }
    super::durable::flush_with_name(folder)
}

/// Removes the copy of a file that is in the archive now.
pub(super) fn forget(config: &Config, name: &str) {
    let folder = folder(config);
    if std::fs::remove_file(folder.join(name)).is_ok() && std::fs::remove_dir(&folder).is_ok() {
        tracing::info!("all WAL in {} is archived now: removed the copies", folder.display());
    }
}

/// Called when a standby has a new upstream. Does the archiver's work in the background, for as long as this postmaster is
/// a standby and has the files.
pub fn rescue(config: &Config, postmaster: i32) {
    static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let config = config.clone();
    crate::task::spawn(async move {
        let _turn = TURN.lock().await;
        let dir = &config.data_dir;
        let is_due = || {
            super::postmaster::is_alive(postmaster) && datadir::standby_signal(dir) && !archive::waiting(dir).is_empty()
        };
        if !is_due() || pending::after_a_start(&config, "archive_mode").await.as_deref() != Some("on") {
            return;
        }
        keep(&config).await;
        // A file can fail for ever, for example if the archive has half of it. That must not hold the later ones back.
        while is_due() {
            for name in archive::waiting(dir) {
                if is_due() && !archive::one(&config, &name, ONE_FILE).await {
                    tokio::time::sleep(AGAIN).await;
                }
            }
        }
    });
}
