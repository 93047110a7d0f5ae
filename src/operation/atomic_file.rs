//! Replaces a file in one step: a reader, a kill or a full disk leaves either the old or the new content.

use std::fs::{File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{PermissionsExt, fchown};
use std::path::Path;

/// What the names of unfinished files begin with. Only a killed labrun leaves one behind.
pub const UNFINISHED_PREFIX: &str = ".labrun-new-";

/// Who may use the new file.
#[derive(Debug, Clone, Copy)]
pub enum Access {
    /// This mode, without the bits of the umask.
    Mode(u32),
    /// Only this user and root.
    PrivateTo {
        /// The owner.
        uid: u32,
        /// The file's group.
        gid: u32,
    },
}

/// Writes `content` to `path`, and waits until the disk has it.
pub fn replace(path: &Path, content: &[u8], access: Access) -> io::Result<()> {
    let new = unfinished_file(path, content, access)?;
    new.as_file().sync_all()?;

    new.persist(path)?;
    File::open(folder_of(path))?.sync_all()
}

/// Like [`replace`], but does not wait for the disk. For many files that can be made again after a loss of power.
pub fn replace_unsynced(path: &Path, content: &[u8], access: Access) -> io::Result<()> {
    unfinished_file(path, content, access)?.persist(path)?;
    Ok(())
}

fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn unfinished_file(path: &Path, content: &[u8], access: Access) -> io::Result<tempfile::NamedTempFile> {
    let mode = match access {
        Access::Mode(mode) => mode,
        Access::PrivateTo { .. } => 0o600,
    };

    let mut builder = tempfile::Builder::new();
    builder.prefix(UNFINISHED_PREFIX).permissions(Permissions::from_mode(mode));
    let mut new = builder.tempfile_in(folder_of(path))?;
    if let Access::PrivateTo { uid, gid } = access {
        fchown(new.as_file(), Some(uid), Some(gid))?;
    }
    // The file itself reports a full disk as the system does, without the random name.
    new.as_file_mut().write_all(content)?;
    Ok(new)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_new_file_has_its_own_mode_and_nothing_else_remains() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state.json");
        fs::write(&path, "old").unwrap();

        replace(&path, b"new", Access::Mode(0o600)).unwrap();

        assert_eq!(fs::read(&path).unwrap(), b"new");
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_failure_leaves_no_unfinished_file() {
        let dir = tempfile::tempdir().unwrap();
        let taken = dir.path().join("taken");
        fs::create_dir(&taken).unwrap();

        assert!(replace(&taken, b"new", Access::Mode(0o600)).is_err());

        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
