//! PgBouncer's files on disk.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};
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
            write(path, old, &new).map_err(|error| {
                let is_denied = error.kind() == ErrorKind::PermissionDenied;
                let remedy = if is_denied { "; run this program as the owner of the file" } else { "" };
                format!("cannot change {}: {error}{remedy}", path.display())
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
fn write(path: &Path, old: &[u8], new: &[u8]) -> io::Result<()> {
    let mut file = File::options().write(true).open(path)?;
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let temporary = path.with_file_name(format!(".{name}.labrun-agent"));
    let copied = write_copy(&temporary, &file.metadata()?, new);
    // Editors and tools take no lock, and flushing the copy takes time.
    let written = ensure_unchanged(path, old).and_then(|()| match copied.and_then(|()| fs::rename(&temporary, path)) {
        // A file system that copies on write needs space for overwriting too.
        Err(error) if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => Err(error),
        Err(_) => {
            overwrite(&mut file, old.len(), new)?;
            file.set_len(new.len() as u64)?;
            file.sync_data()
        }
        Ok(()) => Ok(()),
    });
    let _ = fs::remove_file(&temporary);
    written
}

fn write_copy(path: &Path, original: &fs::Metadata, text: &[u8]) -> io::Result<()> {
    let _ = fs::remove_file(path);
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
    fchown(&file, Some(original.uid()), Some(original.gid()))?;
    file.set_permissions(original.permissions())?;
    file.write_all(text)?;
    file.sync_data()
}

fn ensure_unchanged(path: &Path, old: &[u8]) -> io::Result<()> {
    match fs::read(path)? == old {
        true => Ok(()),
        false => Err(io::Error::other("another program is changing it")),
    }
}

/// The file is valid after each step. It first grows by empty lines, so that a full disk is noticed while the former text
/// is whole. Until it is shortened, empty lines also cover the end of that text.
fn overwrite(file: &mut (impl Write + Seek), old_length: usize, new: &[u8]) -> io::Result<()> {
    file.seek(SeekFrom::Start(old_length as u64))?;
    file.write_all(&vec![b'\n'; new.len().saturating_sub(old_length)])?;
    let mut padded = new.to_vec();
    padded.resize(new.len().max(old_length), b'\n');
    file.rewind()?;
    file.write_all(&padded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overwriting_on_a_full_disk_keeps_the_former_text() {
        let mut disk = *b"a = 1\n\0";
        assert!(overwrite(&mut io::Cursor::new(&mut disk[..]), 6, b"; mark\na = 2\n").is_err());
        assert_eq!(&disk, b"a = 1\n\n");
        overwrite(&mut io::Cursor::new(&mut disk[..]), 7, b"a=2").unwrap();
        assert_eq!(&disk, b"a=2\n\n\n\n");
    }

    #[test]
    fn an_edit_since_the_file_was_read_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("pgbouncer.ini");
        fs::write(&path, "edited").unwrap();
        assert!(write(&path, b"read", b"new").is_err());
        assert_eq!(fs::read(&path).unwrap(), b"edited");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        write(&path, b"edited", b"new").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
    }
}
