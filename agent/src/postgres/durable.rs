//! Flushes files to disk, and a whole data directory quickly.
//!
//! initdb, pg_basebackup and pg_rewind flush all files one after the other at the end, and so does a start after a
//! crash at its beginning. These are about a thousand flushes, which take a second or more. If they run in parallel,
//! the kernel combines most of them. Therefore the programs are run without flushing, and `flush` does it instead.
//! For its own start, PostgreSQL 14 and later can use syncfs, with one call per file system.

use std::collections::VecDeque;
use std::io::{Error as IoError, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use super::{Error, off_the_loop};

/// The number of files that are flushed in parallel.
const PARALLEL: usize = 16;
/// Flushing a file needs very little stack.
const STACK: usize = 128 << 10;

/// Whether PostgreSQL supports syncfs, and syncfs reports write errors (since Linux 5.8).
pub(super) fn can_syncfs(data_dir: &Path) -> bool {
    let kernel = nix::sys::utsname::uname().is_ok_and(|name| reports_errors(&name.release().to_string_lossy()));
    kernel && major_version(data_dir).is_some_and(|major| major >= 14)
}

fn reports_errors(release: &str) -> bool {
    let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(|number| number.parse::<u32>().unwrap_or(0));
    (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0)) >= (5, 8)
}

/// The major version in PG_VERSION.
pub(super) fn major_version(data_dir: &Path) -> Option<u32> {
    std::fs::read_to_string(data_dir.join("PG_VERSION")).ok()?.trim().split('.').next()?.parse().ok()
}

/// Flushes all files and folders of the data directory, including pg_wal and the tablespaces.
pub(super) async fn flush(data_dir: &Path) -> Result<(), Error> {
    let data_dir = data_dir.to_path_buf();
    off_the_loop(move || flush_all(files(&data_dir)?)).await
}

/// All files and folders to flush. As in PostgreSQL, symbolic links are followed for pg_wal and the tablespaces.
fn files(data_dir: &Path) -> Result<VecDeque<PathBuf>, Error> {
    let tablespaces = std::fs::read_dir(data_dir.join("pg_tblspc")).into_iter().flatten().flatten();
    let links = tablespaces.map(|entry| entry.path()).chain([data_dir.join("pg_wal")]);
    let mut folders: Vec<_> = links.filter(|path| path.is_symlink()).collect();
    folders.push(data_dir.to_path_buf());
    let mut found = VecDeque::new();
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).map_err(Error::file("read", &folder))? {
            let entry = entry.map_err(Error::file("read", &folder))?;
            match entry.file_type().map_err(Error::file("read", entry.path()))? {
                kind if kind.is_dir() => folders.push(entry.path()),
                kind if kind.is_file() => found.push_back(entry.path()),
                _ => {}
            }
        }
        found.push_back(folder);
    }
    Ok(found)
}

fn flush_all(files: VecDeque<PathBuf>) -> Result<(), Error> {
    let (left, failure) = (Mutex::new(files), Mutex::new(None));
    let next = || left.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).pop_front();
    let work = || {
        while let Some(file) = next() {
            if let Err(error) = flush_one(&file) {
                let error = Error::file("flush", file)(error);
                failure.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).get_or_insert(error);
                return;
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 1..PARALLEL {
            // If no more threads can be created, the existing ones do the work.
            if std::thread::Builder::new().stack_size(STACK).spawn_scoped(scope, work).is_err() {
                break;
            }
        }
        work();
    });
    failure.into_inner().unwrap_or_else(|poisoned| poisoned.into_inner()).map_or(Ok(()), Err)
}

/// Flushes a file or a folder that was created or renamed. This blocks.
pub fn flush_with_name(path: &Path) -> Result<(), IoError> {
    std::fs::File::open(path)?.sync_all()?;
    flush_name(path)
}

/// Flushes the folder of `path`. Until then, a power loss can undo that it was created, renamed or removed.
pub(super) fn flush_name(path: &Path) -> Result<(), IoError> {
    match flush_one(&path.with_file_name(".")) {
        // Some file systems cannot flush folders.
        Err(error) if error.kind() == ErrorKind::InvalidInput => Ok(()),
        result => result,
    }
}

/// Like PostgreSQL, ignores files that are not readable or no longer exist.
fn flush_one(path: &Path) -> Result<(), IoError> {
    match std::fs::File::open(path) {
        Ok(file) => file.sync_all(),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => Ok(()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syncfs_is_used_since_linux_5_8() {
        assert!(reports_errors("5.8.0-rc1") && reports_errors("6.1.0-18-amd64") && reports_errors("10.0"));
        assert!(!reports_errors("5.7.19") && !reports_errors("4.19.0") && !reports_errors("strange"));
    }

    #[tokio::test]
    async fn only_files_that_belong_to_the_data_directory_are_flushed() {
        let root = tempfile::tempdir().unwrap();
        let (dir, elsewhere) = (root.path().join("data"), root.path().join("fast-disk"));
        std::fs::create_dir_all(dir.join("pg_tblspc")).unwrap();
        std::fs::create_dir_all(dir.join("base/1")).unwrap();
        std::fs::create_dir(&elsewhere).unwrap();
        std::fs::write(elsewhere.join("segment"), "").unwrap();
        std::fs::write(dir.join("PG_VERSION"), "15\n").unwrap();
        std::os::unix::fs::symlink(&elsewhere, dir.join("pg_wal")).unwrap();
        std::os::unix::fs::symlink("/dev/null", dir.join("other")).unwrap();
        let mut found: Vec<_> = files(&dir).unwrap().into();
        found.sort();
        let expected = ["", "PG_VERSION", "base", "base/1", "pg_tblspc", "pg_wal", "pg_wal/segment"];
        let mut expected = expected.map(|name| if name.is_empty() { dir.clone() } else { dir.join(name) });
        expected.sort();
        assert_eq!(found, expected);
        flush(&dir).await.unwrap();
        assert!(flush(&root.path().join("missing")).await.is_err());
        assert_eq!(major_version(&dir), Some(15));
    }
}
