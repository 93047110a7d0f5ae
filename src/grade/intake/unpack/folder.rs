//! Writes unpacked files to a folder, within limits: a small archive can contain a very large file.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use walkdir::{DirEntry, WalkDir};

use super::UnpackError;

/// The maximum total size of a submission's files.
pub const MAX_BYTES: u64 = 256 << 20;
/// The maximum number of a submission's files.
pub const MAX_FILES: usize = 10_000;
/// The longest name of a file in bytes, as most file systems allow it.
const LONGEST_NAME: usize = 255;
/// Without a limit, the deeply nested folders of one submission could use up the descriptors of the whole process.
const MAX_OPEN_FOLDERS: usize = 16;

/// Files and folders that systems and programs add, and that no project needs.
const NOISE: [&str; 7] = ["__MACOSX", ".DS_Store", "Thumbs.db", "desktop.ini", ".git", ".venv", "node_modules"];

/// What can still be unpacked.
#[derive(Debug)]
pub struct Budget {
    bytes: u64,
    files: usize,
    folders: usize,
}

impl Default for Budget {
    fn default() -> Self {
        Budget { bytes: MAX_BYTES, files: MAX_FILES, folders: MAX_FILES }
    }
}

impl Budget {
    /// For files that are trusted.
    pub fn unlimited() -> Self {
        Budget { bytes: u64::MAX - 1, files: usize::MAX, folders: usize::MAX }
    }
}

/// A file to write.
pub struct Entry<'a> {
    /// Its path in the archive.
    pub path: &'a str,
    /// Whether it is a program.
    pub is_program: bool,
    /// When it was changed.
    pub modified: Option<SystemTime>,
}

/// Writes a file below `folder`. Files outside it and files that no project needs are left out.
pub fn write(folder: &Path, entry: &Entry<'_>, content: &mut dyn Read, budget: &mut Budget) -> Result<(), UnpackError> {
    let Some(path) = within(entry.path) else { return Ok(()) };
    budget.files = budget.files.checked_sub(1).ok_or(UnpackError::TooMany)?;
    let target = folder.join(path);
    let written = (|| {
        target.parent().map_or(Ok(()), fs::create_dir_all)?;
        // An archive can contain a file twice; the last one counts.
        let _ = fs::remove_file(&target);
        let mode = if entry.is_program { 0o755 } else { 0o644 };
        let mut file = File::options().write(true).create_new(true).mode(mode).open(&target)?;
        let size = io::copy(&mut content.take(budget.bytes + 1), &mut file)?;
        file.flush()?;
        if let Some(modified) = entry.modified {
            file.set_modified(modified)?;
        }
        Ok(size)
    })();
    let size = written.map_err(|source| UnpackError::of_file(&target, source))?;
    budget.bytes = budget.bytes.checked_sub(size).ok_or(UnpackError::TooLarge)?;
    Ok(())
}

/// Creates a folder even if it stays empty, because a Dockerfile can copy it. Beyond the budget, only files create folders.
pub fn create_folder(folder: &Path, name: &str, budget: &mut Budget) -> Result<(), UnpackError> {
    let Some(path) = within(name) else { return Ok(()) };
    let Some(left) = budget.folders.checked_sub(path.components().count()) else { return Ok(()) };
    budget.folders = left;
    let target = folder.join(path);
    fs::create_dir_all(&target).map_err(|source| UnpackError::of_file(&target, source))
}

/// The path below the target folder; `None` for files to leave out.
pub fn within(path: &str) -> Option<PathBuf> {
    // Some Windows programs separate folders with a backslash.
    let path = if path.contains('/') { path.to_owned() } else { path.replace('\\', "/") };
    let mut within = PathBuf::new();
    for part in path.split('/').filter(|part| !part.is_empty() && *part != ".") {
        if part == ".." || part.len() > LONGEST_NAME || NOISE.contains(&part) || part.starts_with("._") {
            return None;
        }
        within.push(part.replace(|c: char| c.is_control(), "_"));
    }
    (!within.as_os_str().is_empty()).then_some(within)
}

/// Copies a folder. Symbolic links are left out, because they can lead outside.
pub fn copy(from: &Path, to: &Path, budget: &mut Budget) -> Result<(), UnpackError> {
    let name_of =
        |entry: &DirEntry| entry.path().strip_prefix(from).unwrap_or(entry.path()).to_string_lossy().into_owned();
    for entry in
        walk(from).into_iter().filter_entry(|entry| !entry.file_type().is_dir() || within(&name_of(entry)).is_some())
    {
        let entry = entry.map_err(|error| unreadable(error, from))?;
        if entry.file_type().is_dir() {
            create_folder(to, &name_of(&entry), budget)?;
        } else if entry.file_type().is_file() {
            copy_file(entry.path(), to, &name_of(&entry), budget)?;
        }
    }
    Ok(())
}

/// Everything below a folder. Symbolic links in it are not followed.
pub(super) fn walk(folder: &Path) -> WalkDir {
    WalkDir::new(folder).min_depth(1).max_open(MAX_OPEN_FOLDERS)
}

fn unreadable(error: walkdir::Error, folder: &Path) -> UnpackError {
    let path = error.path().unwrap_or(folder).to_owned();
    // Only a loop has no error of the system, and that takes a link that is followed.
    UnpackError::of_file(&path, error.into_io_error().unwrap_or_else(|| io::ErrorKind::Other.into()))
}

/// Copies a file to `folder` under another name.
pub fn copy_file(from: &Path, folder: &Path, name: &str, budget: &mut Budget) -> Result<(), UnpackError> {
    use std::os::unix::fs::PermissionsExt;
    let failed = |source| UnpackError::of_file(from, source);
    let mut file = File::open(from).map_err(failed)?;
    let found = file.metadata().map_err(failed)?;
    let is_program = found.permissions().mode() & 0o111 != 0;
    write(folder, &Entry { path: name, is_program, modified: found.modified().ok() }, &mut file, budget)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_stay_inside_the_folder() {
        for (path, expected) in [
            ("a/b.yml", Some("a/b.yml")),
            ("./a//b", Some("a/b")),
            ("a\\b.yml", Some("a/b.yml")),
            ("/etc/passwd", Some("etc/passwd")),
            ("a/../../b", None),
            ("__MACOSX/a", None),
            ("x/._a.yml", None),
            (".git/config", None),
            ("", None),
        ] {
            assert_eq!(within(path).as_deref(), expected.map(Path::new), "{path}");
        }
    }

    #[test]
    fn an_empty_folder_is_copied() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir_all(dir.path().join("from/web/static")).unwrap();
        copy(&dir.path().join("from"), &dir.path().join("to"), &mut Budget::default()).unwrap();
        assert!(dir.path().join("to/web/static").is_dir());
    }

    #[test]
    fn the_size_and_number_of_files_are_limited() {
        let dir = tempfile::tempdir().unwrap();
        let entry = |path| Entry { path, is_program: false, modified: None };
        let mut budget = Budget { bytes: 10, files: 2, folders: 0 };
        write(dir.path(), &entry("a"), &mut &b"12345"[..], &mut budget).unwrap();
        let error = write(dir.path(), &entry("b"), &mut io::repeat(0), &mut budget).unwrap_err();
        assert!(matches!(error, UnpackError::TooLarge), "{error}");
        assert_eq!(fs::metadata(dir.path().join("b")).unwrap().len(), 6);
        let error = write(dir.path(), &entry("c"), &mut &b""[..], &mut budget).unwrap_err();
        assert!(matches!(error, UnpackError::TooMany), "{error}");
    }
}
