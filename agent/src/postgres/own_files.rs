//! Remembers the files that the agent has written for the running PostgreSQL, and writes them again if they are lost.
//!
//! They are not generated anew, because `postgresql.conf` is itself the record of the synchronous standbys and of the
//! upstream.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::pgpass::Needed;
use super::{Error, conf, control, datadir, durable, off_the_loop, pgpass, postmaster};
use crate::config::Config;
use crate::decide::ControlState;

/// What a file is for. Its path can change with a reload.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    Parameters,
    AccessRules,
    UserMaps,
    Hosts,
    DynamicConfig,
}

#[derive(Clone)]
struct Written {
    path: PathBuf,
    text: String,
    permissions: Permissions,
}

struct Files {
    written: BTreeMap<Purpose, Written>,
    /// The texts of those that were written again.
    restored: BTreeMap<PathBuf, String>,
}

fn files() -> MutexGuard<'static, Files> {
    static FILES: Mutex<Files> = Mutex::new(Files { written: BTreeMap::new(), restored: BTreeMap::new() });
    FILES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The agent has written `text`, or with `None` leaves the file to the operator.
pub(super) fn note(purpose: Purpose, path: &Path, text: Option<String>) {
    match text.zip(path.metadata().ok()) {
        Some((text, found)) => {
            files().written.insert(purpose, Written { path: path.into(), text, permissions: found.permissions() })
        }
        None => files().written.remove(&purpose),
    };
}

fn is_in_use(data_dir: &Path) -> bool {
    datadir::looks_complete(data_dir) && postmaster::running(data_dir).is_some()
}

/// Writes the files again that are missing or empty. If one fails, the others are still written.
pub async fn restore(config: &Config) -> Result<(), Error> {
    let data_dir = config.data_dir.clone();
    conf::in_turn(move || {
        if !is_in_use(&data_dir) {
            return Ok(());
        }
        let mut result = Ok(());
        if datadir::standby_signal(&data_dir) {
            result = pgpass::restore(Needed::Later).map(drop);
        }
        let written = files().written.clone();
        for Written { path, text, permissions } in written.into_values() {
            if path.metadata().map_or_else(|error| error.kind() == ErrorKind::NotFound, |found| found.len() == 0) {
                let permit = |()| fs::set_permissions(&path, permissions).map_err(Error::file("write", &path));
                result = result.and(write_again(&path, text).and_then(permit));
            }
        }
        result
    })
    .await
}

/// Repairs the password file of a standby that has to connect. Returns true if it has written the file.
pub async fn restore_passwords(config: &Config) -> Result<bool, Error> {
    let data_dir = config.data_dir.clone();
    conf::in_turn(move || {
        if !is_in_use(&data_dir) || !datadir::standby_signal(&data_dir) {
            return Ok(false);
        }
        pgpass::restore(Needed::Now)
    })
    .await
}

/// Without `standby.signal`, a promotion fails, and the crash of a backend turns the standby into a second primary.
pub async fn restore_standby_signal(config: &Config, stays_standby: impl Fn() -> bool) -> Result<(), Error> {
    let dir = config.data_dir.clone();
    if !stays_standby() || off_the_loop(move || Ok(datadir::standby_signal(&dir) || !is_in_use(&dir))).await? {
        return Ok(());
    }
    // A promotion that the agent has not seen yet also removes the file.
    if control::read(config).await?.control.state != ControlState::InArchiveRecovery || !stays_standby() {
        return Ok(());
    }
    let path = config.data_dir.join("standby.signal");
    off_the_loop(move || write_again(&path, String::new())).await
}

fn write_again(path: &Path, text: String) -> Result<(), Error> {
    conf::replace(path, &text)?;
    tracing::warn!("repaired {}: it was lost, and is written again", path.display());
    files().restored.insert(path.into(), text);
    durable::flush_name(path).map_err(Error::file("flush", path))
}

/// A file may have been missing because somebody was emptying the data directory. It must not stay behind then: the
/// directory would be neither empty nor PostgreSQL's.
pub(super) fn withdraw(data_dir: &Path) {
    if data_dir.join("PG_VERSION").exists() {
        return;
    }
    let restored = std::mem::take(&mut files().restored);
    for (path, text) in restored {
        if path.starts_with(data_dir) && fs::read_to_string(&path).is_ok_and(|found| found == text) {
            let _ = fs::remove_file(path);
        }
    }
}
