//! The state of the data directory, and how the agent creates, replaces and removes it.
//!
//! Data is removed only if a marker says that it is worthless. All other directories are left unchanged.

mod aside;
mod contents;
mod fill;
mod left_over;
mod marker;
mod places;
mod writers;

use std::fmt::Display;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

pub use aside::{OldData, is_set_aside, keep_failed, remove_old_data, set_aside};
pub use fill::{Filler, clean_up, fill, remove_unfinished, take_over};
use marker::{Marker, State};
pub use places::side_file;
pub(super) use places::with_suffix;
pub(super) use writers::variable as writer_variable;

use super::{Error, control, off_the_loop};
use crate::config::Config;
use crate::decide::{DataDir, Phase};

/// A job that is cancelled cannot stop its file operations. Those of the next job must wait for them, or an old removal
/// could delete files or the marker of the new copy.
static CHANGES: Mutex<()> = Mutex::new(());

/// Runs one change of the data directory at a time.
async fn blocking<T: Send + 'static>(
    config: &Config,
    work: impl FnOnce(&Config) -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let config = config.clone();
    off_the_loop(move || {
        let _alone = CHANGES.lock().unwrap_or_else(PoisonError::into_inner);
        work(&config)
    })
    .await
}

/// Marks the contents as worthless, so that the next copy may overwrite them.
pub async fn give_up(config: &Config) -> Result<(), Error> {
    mark(config, State::Unfinished { created: None }).await
}

/// Marks the directory before pg_rewind changes it, and again if that has `failed`.
pub async fn mark_rewinding(config: &Config, failed: bool) -> Result<(), Error> {
    mark(config, State::Rewinding { failed }).await
}

/// Refuses data that is incomplete or half rewound. PostgreSQL might start with it and return wrong rows.
pub async fn check_startable(config: &Config) -> Result<(), Error> {
    match blocking(config, |config| Ok(Marker::read(config).map(|marker| marker.state))).await? {
        Some(State::Unfinished { .. } | State::Rewinding { .. }) => {
            Err(Error::Other("a copy or pg_rewind has not finished, so the data must not be started".into()))
        }
        Some(State::Initialising { .. }) | None => Ok(()),
    }
}

/// Marks the directory after initdb has finished.
pub async fn mark_initialising(config: &Config, created: i64, complete: bool) -> Result<(), Error> {
    mark(config, State::Initialising { created, complete }).await
}

async fn mark(config: &Config, state: State) -> Result<(), Error> {
    blocking(config, move |config| {
        let mut marker = Marker::read(config).unwrap_or_else(|| Marker::new(state));
        marker.state = state;
        marker.write(config)
    })
    .await
}

/// Removes the marker, when the directory is complete and has been announced.
pub async fn unmark(config: &Config) -> Result<(), Error> {
    blocking(config, Marker::remove).await
}

/// The initialize key that allowed an interrupted bootstrap of this directory.
pub fn bootstrap_of(config: &Config) -> Option<i64> {
    match Marker::read(config)?.state {
        State::Unfinished { created } => created,
        State::Initialising { created, .. } => Some(created),
        State::Rewinding { .. } => None,
    }
}

/// The state of the data directory, with the contents of the control file if the directory is complete.
pub async fn inspect(config: &Config) -> (DataDir, Option<control::Read>) {
    let dir = &config.data_dir;
    let damaged = |why: &dyn Display| {
        let reason = format!("the data directory {} is damaged or unreadable: {why}", dir.display());
        (DataDir::Damaged { reason }, None)
    };
    let ours = config.clone();
    let found = off_the_loop(move || {
        let (dir, state) = (&ours.data_dir, Marker::read(&ours).map(|marker| marker.state));
        super::own_files::withdraw(dir);
        Marker::check_readable(&ours)?;
        Ok((contents::is_empty(dir)?, state, dir.join("PG_VERSION").is_file()))
    });
    let state = match found.await {
        Err(error) => return damaged(&error),
        Ok((true, ..)) => return (DataDir::Empty, None),
        Ok((_, Some(State::Unfinished { .. }), _)) => return (DataDir::Unfinished, None),
        Ok((_, state, true)) => state,
        Ok((_, _, false)) => {
            let reason = format!(
                "{} is not empty and is not a PostgreSQL data directory; it was not changed. \
                 Empty it, or set another data_dir",
                dir.display()
            );
            return (DataDir::Foreign { reason }, None);
        }
    };
    match control::read(config).await {
        Err(error) => damaged(&error),
        Ok(read) => {
            let system_identifier = read.system_identifier;
            let data = match state {
                Some(State::Initialising { created, complete }) => {
                    DataDir::Initialising { system_identifier, phase: Phase { created, complete } }
                }
                Some(State::Rewinding { failed: false }) => DataDir::Rewinding { system_identifier },
                Some(State::Rewinding { failed: true }) => DataDir::RewindFailed { system_identifier },
                _ => DataDir::Present { system_identifier },
            };
            (data, Some(read))
        }
    }
}

/// Whether the files exist by which PostgreSQL recognises a data directory.
pub fn looks_complete(data_dir: &Path) -> bool {
    data_dir.join("PG_VERSION").is_file() && data_dir.join("global/pg_control").is_file()
}

/// Removes a file that a copy has brought along from its source.
pub fn remove_copied(data_dir: &Path, name: &str) -> Result<(), Error> {
    contents::remove(&[data_dir.join(name)])
}

/// Whether there is a file that makes PostgreSQL start as a standby.
pub fn standby_signal(data_dir: &Path) -> bool {
    data_dir.join("standby.signal").exists() || data_dir.join("recovery.signal").exists()
}

#[cfg(test)]
mod tests;
