//! Which files belong to a data directory, and their removal. The WAL and the tablespaces may be elsewhere, in
//! directories that the operator has created. These stay, and so do the files of other clusters.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::marker::Marker;
use super::places::real;
use crate::postgres::{Error, durable, presence};
use crate::supervise::all_pids;

/// The folder of fsck at the top of a mounted disk.
pub(super) const LOST_AND_FOUND: &str = "lost+found";

pub(super) fn name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

/// The entries of a directory without `lost+found`; none if it does not exist.
pub(super) fn entries(dir: &Path) -> Result<Vec<PathBuf>, Error> {
    let read = std::fs::read_dir(dir).and_then(|all| all.map(|entry| Ok(entry?.path())).collect());
    let found: Vec<PathBuf> = match read {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        read => read.map_err(Error::file("read", dir))?,
    };
    Ok(found.into_iter().filter(|path| name(path) != LOST_AND_FOUND).collect())
}

/// Hidden files do not count, as in Patroni. They remain after `rm -r DIR/*`, and some file systems create them.
pub(super) fn is_empty(data_dir: &Path) -> Result<bool, Error> {
    Ok(entries(data_dir)?.iter().all(|path| name(path).starts_with('.')))
}

/// A directory outside the data directory that contains its WAL or one of its tablespaces.
pub(super) struct Part {
    pub(super) link: PathBuf,
    pub(super) target: PathBuf,
}

impl Part {
    /// The parts that belong to this data directory alone.
    pub(super) fn all(data_dir: &Path) -> Vec<Part> {
        let mut parts = Part::linked(data_dir);
        parts.retain(|part| is_separate(&part.target, data_dir));
        parts
    }

    fn linked(data_dir: &Path) -> Vec<Part> {
        let tablespaces = entries(&data_dir.join("pg_tblspc")).unwrap_or_default();
        let links = tablespaces.into_iter().chain([data_dir.join("pg_wal")]).filter(|path| path.is_symlink());
        links.filter_map(|link| Some(Part { target: link.canonicalize().ok()?, link })).collect()
    }

    /// Its files. Clusters of different versions can share the directory of a tablespace, each with a folder in it.
    pub(super) fn files(&self, data_dir: &Path) -> Result<Vec<PathBuf>, Error> {
        let mut files = entries(&self.target)?;
        if name(&self.link) != "pg_wal" {
            let ours = durable::major_version(data_dir).map(|major| format!("PG_{major}_"));
            files.retain(|path| ours.as_ref().is_some_and(|ours| name(path).starts_with(ours)));
        }
        Ok(files)
    }
}

/// Whether a directory is neither above nor in the data directory, and no other running server uses it. A standby on
/// the machine of its primary gets links to the primary's own tablespaces.
pub(super) fn is_separate(dir: &Path, data_dir: &Path) -> bool {
    let (dir, ours) = (real(dir), real(data_dir));
    if ours.starts_with(&dir) || dir.starts_with(&ours) {
        return false;
    }
    // A server whose data directory is unknown may use any directory.
    let hidden: Option<Vec<_>> = presence::hidden_postmasters().into_iter().map(|(_, dir)| dir).collect();
    let Some(mut others) = hidden else { return false };
    others.extend(all_pids().filter_map(|pid| std::fs::read_link(format!("/proc/{pid}/cwd")).ok()));
    others.sort();
    others.dedup();
    let uses = |other: &PathBuf| dir.starts_with(other) || Part::linked(other).iter().any(|part| part.target == dir);
    !others.iter().filter(|other| **other != ours && other.join("postmaster.pid").exists()).any(uses)
}

/// Removes everything that `marker` declares worthless.
pub(super) fn remove_all(data_dir: &Path, marker: &Marker) -> Result<(), Error> {
    // The links go last, so that an interrupted removal finds the rest again.
    for part in Part::all(data_dir) {
        remove(&part.files(data_dir)?)?;
    }
    remove_outside(data_dir, marker)?;
    let mut files = entries(data_dir)?;
    files.retain(|path| !marker.spared.contains(path));
    remove(&files)
}

/// Empties the directories that were empty when the work began.
pub(super) fn remove_outside(data_dir: &Path, marker: &Marker) -> Result<(), Error> {
    marker.outside.iter().filter(|dir| is_separate(dir, data_dir)).try_for_each(|dir| remove(&entries(dir)?))
}

/// Removes files and folders, without following links.
pub(super) fn remove(paths: &[PathBuf]) -> Result<(), Error> {
    for path in paths {
        let is_folder = path.symlink_metadata().is_ok_and(|meta| meta.is_dir());
        match if is_folder { std::fs::remove_dir_all(path) } else { std::fs::remove_file(path) } {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(Error::file("remove", path)(error)),
            _ => {}
        }
    }
    Ok(())
}

/// Creates a directory with private permissions if it does not exist.
pub(super) fn make(dir: &Path) -> Result<(), Error> {
    use std::os::unix::fs::DirBuilderExt;
    if dir.exists() {
        return Ok(());
    }
    if let Some(parent) = dir.parent() {
        std::fs::create_dir_all(parent).map_err(Error::file("create", parent))?;
    }
    std::fs::DirBuilder::new().mode(0o700).create(dir).map_err(Error::file("create", dir))
}
