//! Fills the data directory in place, and cleans up if that fails or is interrupted.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use super::contents::{self, LOST_AND_FOUND, name};
use super::marker::{Marker, State};
use super::{blocking, left_over, writers};
use crate::config::{Config, ListOption};
use crate::postgres::{Error, postmaster};

/// The interval of checks whether the program has created or replaced the directory.
const LOOK: Duration = Duration::from_millis(50);

/// What the program needs that fills the data directory.
#[derive(Clone)]
pub enum Filler {
    /// initdb or pg_basebackup: empty directories, also for the WAL.
    Builtin { waldir: Option<PathBuf> },
    /// A user-defined program. The directory is removed first if that is possible, because some insist on creating it.
    Script,
    /// A user-defined program with `keep_data`, which reuses the old files.
    Incremental,
}

impl Filler {
    /// initdb or pg_basebackup with these options.
    pub fn builtin(options: &[ListOption]) -> Filler {
        let waldir = options.iter().rfind(|option| option.name == "waldir").and_then(|option| option.value.as_ref());
        Filler::Builtin { waldir: waldir.map(PathBuf::from) }
    }
}

/// Marks the data directory, which must be empty or incomplete, and runs `program`. `created` identifies the initialize
/// key of a bootstrap, and `tablespaces` are the other directories that the program is expected to fill.
pub async fn fill(
    config: &Config,
    filler: Filler,
    created: Option<i64>,
    tablespaces: &[PathBuf],
    program: impl Future<Output = Result<(), Error>>,
) -> Result<(), Error> {
    let tablespaces = tablespaces.to_vec();
    end_writers(config).await?;
    let mut marker = blocking(config, move |config| prepare(config, &filler, created, tablespaces)).await?;
    let mut program = pin!(program);
    loop {
        // The marker is not written in the background: it could then appear after it has been removed.
        let ended = tokio::time::timeout(LOOK, &mut program).await;
        marker = blocking(config, move |config| marker.keep_up(config).map(|()| marker)).await?;
        if let Ok(result) = ended {
            result?;
            return blocking(config, |config| set_permissions(&config.data_dir)).await;
        }
    }
}

fn prepare(config: &Config, filler: &Filler, created: Option<i64>, mut outside: Vec<PathBuf>) -> Result<Marker, Error> {
    let dir = &config.data_dir;
    let mut marker = match Marker::unfinished(config) {
        Some(marker) => marker,
        None if contents::is_empty(dir)? => {
            let mut marker = Marker::new(State::Unfinished { created });
            marker.spared = contents::entries(dir)?;
            marker.spared.retain(|path| !name(path).starts_with(".s.PGSQL."));
            marker
        }
        None => return Err(Error::Other(format!("{} is not empty; it was not changed", dir.display()))),
    };
    contents::make(dir)?;
    if !matches!(filler, Filler::Incremental) {
        contents::remove_all(dir, &marker)?;
        marker.outside.clear();
    }
    if let Filler::Builtin { waldir } = filler {
        waldir.iter().try_for_each(|waldir| left_over::set_aside(config, waldir))?;
        outside.extend(waldir.clone());
        // These programs refuse a directory with this folder. It is removed only if it is empty; fsck creates it again.
        for dir in outside.iter().chain([dir]) {
            let _ = std::fs::remove_dir(dir.join(LOST_AND_FOUND));
        }
    }
    outside.retain(|dir| contents::entries(dir).is_ok_and(|entries| entries.is_empty()));
    marker.outside.extend(outside);
    if matches!(filler, Filler::Script) {
        let _ = std::fs::remove_dir(dir);
    }
    marker.state = State::Unfinished { created };
    marker.write(config)?;
    Ok(marker)
}

/// PostgreSQL starts only with one of two modes, and pg_basebackup does not change that of an existing directory. The
/// group has access if the operator or the source of the copy allows that.
fn set_permissions(data_dir: &Path) -> Result<(), Error> {
    let mode = |path: &Path| path.metadata().ok().map(|meta| meta.permissions().mode() & 0o777);
    let wanted = if [mode(data_dir), mode(&data_dir.join("global"))].contains(&Some(0o750)) { 0o750 } else { 0o700 };
    if mode(data_dir).is_none_or(|mode| mode == wanted) {
        return Ok(());
    }
    let permissions = std::fs::Permissions::from_mode(wanted);
    std::fs::set_permissions(data_dir, permissions).map_err(Error::file("change the permissions of", data_dir))
}

/// Ends the programs of an earlier job, and a PostgreSQL that one of them has started.
async fn end_writers(config: &Config) -> Result<(), Error> {
    if blocking(config, |config| writers::end(&config.data_dir)).await? {
        postmaster::wait_for_orphans(&config.data_dir).await?;
    }
    Ok(())
}

/// Removes incomplete data and then its marker, so that the operator or Patroni finds an ordinary empty directory.
pub async fn remove_unfinished(config: &Config) -> Result<(), Error> {
    end_writers(config).await?;
    blocking(config, |config| {
        let Some(marker) = Marker::unfinished(config) else { return Ok(()) };
        contents::remove_all(&config.data_dir, &marker)?;
        Marker::remove(config)
    })
    .await
}

/// Cleans up after a job that was cancelled. An incomplete copy is removed unless `keep` is set. A bootstrap keeps its
/// marker, by which the next agent recognises its initialize key.
pub async fn clean_up(config: &Config, keep: bool) -> Result<(), Error> {
    match blocking(config, |config| Ok(Marker::read(config).map(|marker| marker.state))).await? {
        Some(State::Unfinished { created: None }) if !keep => remove_unfinished(config).await,
        Some(State::Unfinished { .. } | State::Rewinding { .. }) => end_writers(config).await,
        Some(State::Initialising { .. }) | None => Ok(()),
    }
}

/// Prepares for continuing the work of a former agent. Its programs are ended. They may have created or replaced the
/// directory since, so it is marked again.
pub async fn take_over(config: &Config) -> Result<(), Error> {
    let ended = blocking(config, |config| {
        // Before a cluster is announced, these settings are those of its source. A standby cluster would not know that
        // it is one, and start its copy as a primary.
        if super::bootstrap_of(config).is_some() {
            super::remove_copied(&config.data_dir, "patroni.dynamic.json")?;
        }
        let mut markers = Marker::all(config).into_iter();
        match markers.find(|marker| !matches!(marker.state, State::Initialising { .. })) {
            Some(mut marker) if writers::end(&config.data_dir)? => marker.keep_up(config).map(|()| true),
            _ => Ok(false),
        }
    });
    if ended.await? {
        postmaster::wait_for_orphans(&config.data_dir).await?;
    }
    Ok(())
}
