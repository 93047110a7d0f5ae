//! Removes the reasons for which PostgreSQL and pg_rewind refuse to work, where that can lose no data and harm no other
//! server. If a repair fails, the program still runs, and decides whether that matters.
//!
//! docs/agent/recovery.md also lists the reasons that are left to the operator.

mod sockets;

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::Path;

use nix::unistd::{AccessFlags, access, geteuid};

use super::{Error, datadir, off_the_loop, pending};
use crate::config::{Config, Settings, flag};

/// The folders whose contents PostgreSQL discards or can do without. Any other may have held data.
const TRANSIENT: [&str; 8] = [
    "pg_dynshmem",
    "pg_logical/snapshots",
    "pg_notify",
    "pg_serial",
    "pg_snapshots",
    "pg_stat",
    "pg_stat_tmp",
    "pg_subtrans",
];

/// Before PostgreSQL runs in any mode, and before its configuration is written.
pub(super) async fn data_directory(config: &Config, is_standby: bool) -> Result<(), Error> {
    let dir = config.data_dir.clone();
    off_the_loop(move || {
        if !datadir::looks_complete(&dir) {
            return Ok(());
        }
        change_mode(&dir, |mode| mode & !0o027);
        let mode = dir.metadata().map_or(0o700, |found| found.mode() & 0o750);
        for folder in TRANSIENT.iter().map(|name| dir.join(name)).filter(|path| path.symlink_metadata().is_err()) {
            report(&folder, "it was missing", DirBuilder::new().mode(mode).create(&folder));
        }
        let options = dir.join("postmaster.opts");
        if options.exists() && access(&options, AccessFlags::W_OK).is_err() {
            report(&options, "PostgreSQL could not replace it", fs::remove_file(&options));
        }
        // On a primary, it may describe a recovery that the operator still wants.
        let recovery = dir.join("recovery.conf");
        if is_standby && recovery.exists() {
            let renamed = fs::rename(&recovery, dir.join("recovery.conf.unused"));
            report(&recovery, "PostgreSQL refuses this file, so it gets the suffix .unused", renamed);
        }
        Ok(())
    })
    .await
}

/// Before the postmaster starts, and after its configuration is written.
pub(super) async fn for_clients(config: &Config, settings: &Settings) {
    if let Some(dir) = settings.parameters.get("stats_temp_directory") {
        create(&config.data_dir.join(dir)).await;
    }
    let listed = parameter(config, settings, "unix_socket_directories").await.unwrap_or_default();
    // A name with `@` is an abstract socket.
    let dirs = listed.split(',').map(|dir| dir.trim().trim_matches('"'));
    let dirs: Vec<_> = dirs.filter(|dir| !dir.is_empty() && !dir.starts_with('@')).collect();
    for dir in dirs {
        let dir = config.data_dir.join(dir);
        create(&dir).await;
        sockets::unlock(&dir.join(format!(".s.PGSQL.{}", config.listen.port)), &config.data_dir).await;
    }
    // Other programs may need their access to a key outside the data directory.
    let key = config.data_dir.join(settings.parameters.get("ssl_key_file").map_or("server.key", String::as_str));
    let real = key.canonicalize().ok().zip(config.data_dir.canonicalize().ok());
    if real.is_some_and(|(key, dir)| key.starts_with(dir))
        && flag(parameter(config, settings, "ssl").await.map(Into::into).as_ref()) == Some(true)
    {
        change_mode(&key, |mode| mode & !0o077);
    }
}

async fn parameter(config: &Config, settings: &Settings, name: &str) -> Option<String> {
    match settings.parameters.get(name) {
        Some(value) => Some(value.clone()),
        None => pending::after_a_start(config, name).await,
    }
}

/// Such directories are often in /run, which is empty after a reboot.
async fn create(dir: &Path) {
    if !dir.exists() {
        report(dir, "it was missing", tokio::fs::create_dir_all(dir).await);
    }
}

/// pg_rewind finds a file that it cannot write only after it has changed others, and the data is then useless.
pub(super) async fn for_rewind(config: &Config) -> Result<(), Error> {
    let mut folders = vec![config.data_dir.clone()];
    off_the_loop(move || {
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
                let path = entry.path();
                // These are the links that pg_rewind follows.
                if path.is_symlink() && !path.ends_with("pg_wal") && !folder.ends_with("pg_tblspc") {
                    continue;
                }
                make_writable(&path);
                folders.extend(path.is_dir().then_some(path));
            }
        }
        Ok(())
    })
    .await
}

fn make_writable(path: &Path) {
    let is_usable = || access(path, AccessFlags::R_OK | AccessFlags::W_OK).is_ok();
    if is_usable() {
        return;
    }
    if path.ends_with("lost+found") {
        return report(path, "pg_rewind cannot use it, so it is removed if it is empty", fs::remove_dir(path));
    }
    change_mode(path, |mode| mode | if path.is_dir() { 0o700 } else { 0o600 });
    if !is_usable() {
        tracing::warn!("pg_rewind fails if it has to change {}: check its owner", path.display());
    }
}

/// Only for files of our user.
fn change_mode(path: &Path, wanted: impl Fn(u32) -> u32) {
    let Some(found) = path.metadata().ok().filter(|found| found.uid() == geteuid().as_raw()) else { return };
    let old = found.mode() & 0o7777;
    let new = wanted(old);
    if new != old {
        let changed = fs::set_permissions(path, Permissions::from_mode(new));
        report(path, &format!("its mode was {old:04o} instead of {new:04o}"), changed);
    }
}

fn report(path: &Path, problem: &str, result: io::Result<()>) {
    match result {
        Ok(()) => tracing::warn!("repaired {}: {problem}", path.display()),
        Err(error) => tracing::warn!("cannot repair {} ({problem}): {error}", path.display()),
    }
}
