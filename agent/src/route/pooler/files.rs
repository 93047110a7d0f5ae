//! PgBouncer's files on disk.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::pgbouncer::{self, Address, Configuration, Mark};

/// How often and how long to wait for the process of another cluster that changes the same file.
const LOCK_ATTEMPTS: usize = 200;
const LOCK_PAUSE: Duration = Duration::from_millis(5);

pub fn read(main: &Path) -> Result<Configuration, pgbouncer::Error> {
    pgbouncer::read(main, &|name| {
        // A link must stay one when the file is replaced.
        let path = located(main, name).canonicalize()?;
        Ok((path.clone(), fs::read(path)?))
    })
}

/// PgBouncer resolves a relative name in its working directory, which is usually ours or the folder of its file.
pub fn located(main: &Path, name: &Path) -> PathBuf {
    match name.exists() || name == main {
        true => name.to_owned(),
        false => main.with_file_name(name),
    }
}

/// The password of `user` in `auth_file`, unless that has only a hash.
pub fn password(main: &Path, configuration: &Configuration, user: &str) -> Option<String> {
    let bytes = fs::read(located(main, Path::new(configuration.setting("auth_file")?))).ok()?;
    pgbouncer::password(&String::from_utf8_lossy(&bytes), user)
}

/// A pool's new mark, and its new address if it gets one.
pub struct Change {
    pub pool: String,
    pub mark: Mark,
    pub address: Option<Address>,
}

/// Changes the entries in the files in which they are. This blocks.
pub fn change(main: &Path, changes: &[Change]) -> Result<(), String> {
    let _lock = lock(main);
    let configuration = read(main).map_err(|error| error.to_string())?;
    for (path, old) in &configuration.files {
        let in_file =
            |change: &Change| configuration.pools.iter().find(|pool| pool.name == change.pool && pool.file == *path);
        let own = changes.iter().filter_map(|one| Some((in_file(one)?, one.mark.clone(), one.address.as_ref())));
        let new = pgbouncer::rewrite(old, &own.collect::<Vec<_>>()).ok_or_else(|| {
            format!("cannot change {}: an entry is not UTF-8, or the leader's address is invalid", path.display())
        })?;
        if new != *old {
            write(path, &new).map_err(|error| {
                format!("cannot change {}: {error}; run this program as the owner of the file", path.display())
            })?;
        }
    }
    Ok(())
}

/// Locks the folder, because the file is replaced. A frozen process must not keep the pools from their leader, so this
/// gives up after some time.
fn lock(main: &Path) -> Option<File> {
    let folder = File::open(main.canonicalize().ok()?.parent()?).ok()?;
    for _ in 0..LOCK_ATTEMPTS {
        match folder.try_lock() {
            Err(fs::TryLockError::WouldBlock) => std::thread::sleep(LOCK_PAUSE),
            _ => break,
        }
    }
    Some(folder)
}

/// Replaces the file at once if that is possible. It is not in Debian's /etc/pgbouncer, which belongs to root, for a file
/// that is mounted into a container, and for a file of another user.
fn write(path: &Path, text: &[u8]) -> io::Result<()> {
    let mut file = File::options().write(true).open(path)?;
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let temporary = path.with_file_name(format!(".{name}.labrun-agent"));
    let replaced = replace(path, &temporary, &file.metadata()?, text);
    match replaced.inspect_err(|_| drop(fs::remove_file(&temporary))) {
        // Overwriting could leave half a file.
        Err(error) if error.kind() == io::ErrorKind::StorageFull => Err(error),
        Err(_) => {
            // Until the file is shortened, empty lines cover the end of the former text.
            let mut padded = text.to_vec();
            padded.resize(text.len().max(file.metadata()?.len() as usize), b'\n');
            file.write_all(&padded)?;
            file.set_len(text.len() as u64)?;
            file.sync_data()
        }
        Ok(()) => Ok(()),
    }
}

fn replace(path: &Path, temporary: &Path, old: &fs::Metadata, text: &[u8]) -> io::Result<()> {
    let _ = fs::remove_file(temporary);
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(temporary)?;
    fchown(&file, Some(old.uid()), Some(old.gid()))?;
    file.set_permissions(old.permissions())?;
    file.write_all(text)?;
    file.sync_data()?;
    fs::rename(temporary, path)
}
