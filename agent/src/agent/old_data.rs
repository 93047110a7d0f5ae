//! Keeps the verdict that data is old for the next agent. Unlike the agent's other files, it lies inside the data directory:
//! it must go with the data when that is replaced, and stay with it in a snapshot.

use std::io;
use std::path::{Path, PathBuf};

use crate::decide::OldData;
use crate::postgres::durable;

fn path(data_dir: &Path) -> PathBuf {
    data_dir.join("labrun.old-data.json")
}

pub(super) fn stored(data_dir: &Path) -> Option<OldData> {
    serde_json::from_slice(&std::fs::read(path(data_dir)).ok()?).ok()
}

/// This blocks, so that no start or stop of PostgreSQL can come first.
pub(super) fn store(data_dir: &Path, verdict: Option<&OldData>) {
    let path = path(data_dir);
    let done = match verdict {
        Some(verdict) => write(&path, verdict),
        None => std::fs::remove_file(&path),
    };
    if let Err(error) = done
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!("cannot update {} for the next agent: {error}", path.display());
    }
}

fn write(path: &Path, verdict: &OldData) -> io::Result<()> {
    let new = path.with_extension("new");
    std::fs::write(&new, serde_json::to_vec(verdict)?)?;
    std::fs::rename(&new, path)?;
    durable::flush_with_name(path).map_err(io::Error::other)
}
