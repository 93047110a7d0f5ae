//! Old data that is kept beside the data directory: diverged data, and the remains of the last failed bootstrap. The
//! directories of the WAL and the tablespaces get the same suffix as the data directory.

use std::path::{Path, PathBuf};

use super::contents::{self, Part, name};
use super::marker::{Marker, State};
use super::places::{is_movable, real, with_suffix};
use super::{blocking, writers};
use crate::config::Config;
use crate::postgres::{Error, off_the_loop};

/// There can be several old directories if a new copy diverges before it has started streaming.
const DIVERGED: [&str; 3] = [".diverged", ".diverged.2", ".diverged.3"];
const FAILED: &str = ".failed";

fn aside(data_dir: &Path, suffix: &str) -> PathBuf {
    with_suffix(&real(data_dir), suffix)
}

/// The configuration with which the marker of an old directory is read and written.
fn config_of(config: &Config, suffix: &str) -> Config {
    Config { data_dir: aside(&config.data_dir, suffix), pgpass: with_suffix(&config.pgpass, suffix), ..config.clone() }
}

/// What becomes of diverged data once it has made room for a new copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OldData {
    /// A setting tells Patroni to remove it. It stays until the new copy streams, and not at all if it cannot be renamed.
    Removed,
    /// It stays until the operator removes it, because it may hold the only copy of some commits. If it cannot be renamed,
    /// no copy is made.
    Kept,
}

/// Renames the data directory to `<data_dir>.diverged`, so that a new copy can be made. Existing directories are never
/// overwritten.
pub async fn set_aside(config: &Config, old_data: OldData) -> Result<(), Error> {
    blocking(config, move |config| {
        let dir = &config.data_dir;
        let Some(suffix) = DIVERGED.into_iter().find(|suffix| !aside(dir, suffix).exists()) else {
            let all = DIVERGED.map(|suffix| aside(dir, suffix).display().to_string()).join(", ");
            return Err(Error::Other(format!("{all} already exist: remove those that are no longer needed")));
        };
        writers::end(dir)?;

        // A new cluster that was never announced has nobody's data.
        let is_worthless = Marker::read(config).is_some_and(|marker| !matches!(marker.state, State::Rewinding { .. }));
        if old_data == OldData::Kept && !is_worthless {
            // The renamed directory gets no marker, so the agent never removes it.
            rename_or_keep(config, suffix)?;
            let saved = aside(dir, suffix);
            tracing::warn!("the old data is saved in {}: remove it when you no longer need it", saved.display());
            return Marker::remove(config);
        }

        // If this is interrupted, the data directory lacks its WAL or a tablespace, and must not be started.
        let mut marker = Marker::new(State::Unfinished { created: None });
        marker.write(config)?;
        if !rename(dir, suffix)? {
            return Ok(());
        }
        marker.write(&config_of(config, suffix))?;
        Marker::remove(config)
    })
    .await
}

/// Renames the data with its WAL and tablespaces, or fails without removing a file.
fn rename_or_keep(config: &Config, suffix: &str) -> Result<(), Error> {
    let from = real(&config.data_dir);
    if !is_movable(&from) {
        return Err(kept(&from, "it is a mount point, or its parent is not writable"));
    }
    // An earlier attempt may have moved some parts.
    let mut parts = Part::all(&from);
    parts.retain(|part| !name(&part.target).ends_with(suffix));
    if let Some(part) = parts.iter().find(|part| !can_move(part, suffix)) {
        let why = format!("it is a mount point, its parent is not writable, or its name with {suffix} is taken");
        return Err(kept(&part.target, &why));
    }

    // After an interruption, the data must not be started. Unlike `Unfinished`, this marker does not allow its removal.
    let earlier = Marker::read(config);
    Marker::new(State::Rewinding { failed: false }).write(config)?;
    for part in &parts {
        if !move_files(&from, part, suffix)? {
            return Err(kept(&part.target, "its files cannot be moved"));
        }
        relink(part, suffix)?;
    }
    if rename_directory(&config.data_dir, suffix)? {
        return Ok(());
    }

    // The links lead to the moved parts, so the data is whole.
    match earlier {
        Some(mut marker) => marker.write(config)?,
        None => Marker::remove(config)?,
    }
    Err(kept(&from, "it cannot be renamed"))
}

fn kept(dir: &Path, why: &str) -> Error {
    Error::Other(format!(
        "the data is kept, because {} cannot be saved: {why}. To replace the data, run `labrun-agent ctl reinit` or set \
         remove_data_directory_on_rewind_failure",
        dir.display()
    ))
}

/// Renames what a failed bootstrap left behind to `<data_dir>.failed` for analysis, or removes it if that is not
/// possible. This replaces only the remains of an earlier failure.
pub async fn keep_failed(config: &Config) -> Result<(), Error> {
    blocking(config, |config| {
        let dir = &config.data_dir;
        let Some(mut marker) = Marker::read(config).filter(|marker| !matches!(marker.state, State::Rewinding { .. }))
        else {
            return Ok(());
        };
        writers::end(dir)?;
        marker.state = State::Unfinished { created: None };
        marker.write(config)?;
        if marker.spared.is_empty() && !contents::is_empty(dir)? {
            let failed = config_of(config, FAILED);
            if failed.data_dir.exists() && Marker::unfinished(&failed).is_none() {
                return Err(Error::Other(format!("{} already exists and was not changed", failed.data_dir.display())));
            }
            remove(&failed.data_dir, FAILED)?;
            if rename(dir, FAILED)? {
                Marker::new(marker.state).write(&failed)?;
            }
        }
        contents::remove_all(dir, &marker)?;
        Marker::remove(config)
    })
    .await
}

/// The suffixes of the old data directories that the agent may remove. Those without a marker are the operator's.
fn removable(config: &Config) -> impl Iterator<Item = &'static str> {
    let is_ours = |suffix: &&str| {
        aside(&config.data_dir, suffix).exists() && Marker::unfinished(&config_of(config, suffix)).is_some()
    };
    DIVERGED.into_iter().filter(is_ours)
}

/// Whether there is an old data directory to remove.
pub fn is_set_aside(config: &Config) -> bool {
    removable(config).next().is_some()
}

/// Removes the old data directories when the new copy is streaming from the leader.
pub async fn remove_old_data(config: &Config) -> Result<(), Error> {
    let config = config.clone();
    off_the_loop(move || {
        removable(&config).try_for_each(|suffix| {
            let old = config_of(&config, suffix);
            remove(&old.data_dir, suffix)?;
            Marker::remove(&old)
        })
    })
    .await
}

/// Returns false if the data directory cannot be renamed. WAL and tablespaces that cannot be moved are removed.
fn rename(data_dir: &Path, suffix: &str) -> Result<bool, Error> {
    let from = real(data_dir);
    if is_movable(&from) {
        Part::all(&from).iter().try_for_each(|part| move_or_remove(&from, part, suffix))?;
        if rename_directory(data_dir, suffix)? {
            return Ok(true);
        }
    }
    tracing::warn!("{} is a mount point or its parent is not writable, so its old data is not kept", from.display());
    Ok(false)
}

/// Renames only the data directory itself, and returns whether that was possible.
fn rename_directory(data_dir: &Path, suffix: &str) -> Result<bool, Error> {
    let from = real(data_dir);
    let to = aside(data_dir, suffix);
    let permissions = from.metadata().map_err(Error::file("read", &from))?.permissions();
    if std::fs::rename(&from, &to).is_err() {
        return Ok(false);
    }
    tracing::info!("renaming data directory to {}", to.display());

    // A link must keep its target, which is on the disk that the operator has chosen.
    if data_dir.components().as_path().is_symlink() {
        let made = std::fs::create_dir(&from).and_then(|()| std::fs::set_permissions(&from, permissions));
        made.map_err(Error::file("create", &from))?;
    }
    Ok(true)
}

/// Makes room for the WAL or a tablespace of the new data.
fn move_or_remove(data_dir: &Path, part: &Part, suffix: &str) -> Result<(), Error> {
    if can_move(part, suffix) && move_files(data_dir, part, suffix)? {
        return relink(part, suffix);
    }
    tracing::warn!("the old files in {} cannot be moved, so they are not kept", part.target.display());
    contents::remove(&part.files(data_dir)?)?;
    std::fs::remove_file(&part.link).map_err(Error::file("remove", &part.link))
}

fn can_move(part: &Part, suffix: &str) -> bool {
    let is_free = contents::entries(&with_suffix(&part.target, suffix)).is_ok_and(|entries| entries.is_empty());
    is_free && is_movable(&part.target)
}

/// Moves the files of a part to the directory with the suffix, and returns whether all of them are there.
fn move_files(data_dir: &Path, part: &Part, suffix: &str) -> Result<bool, Error> {
    let files = part.files(data_dir)?;
    let to = with_suffix(&part.target, suffix);
    Ok(contents::make(&to).is_ok() && files.iter().all(|file| std::fs::rename(file, to.join(name(file))).is_ok()))
}

/// Points the link of a part to its moved files.
fn relink(part: &Part, suffix: &str) -> Result<(), Error> {
    std::fs::remove_file(&part.link).map_err(Error::file("remove", &part.link))?;
    std::os::unix::fs::symlink(with_suffix(&part.target, suffix), &part.link).map_err(Error::file("create", &part.link))
}

/// Only parts with the suffix are removed with it. Other links may lead to the directories that are in use now.
fn remove(aside: &Path, suffix: &str) -> Result<(), Error> {
    let parts = Part::all(aside).into_iter().map(|part| part.target).filter(|target| name(target).ends_with(suffix));
    contents::remove(&parts.chain([aside.to_owned()]).collect::<Vec<_>>())
}
