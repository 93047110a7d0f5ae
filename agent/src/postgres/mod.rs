//! PostgreSQL on this node: its data directory, processes and configuration, and SQL access.
//!
//! Files, all of them the same as Patroni's except the first three, so that either program can take over from the other:
//! * `<parent>/.<data_dir>.labrun` or its substitutes: the agent is creating the data directory, see [`datadir`].
//! * `<data_dir>.failed`: the remains of a failed bootstrap.
//! * `<data_dir>/labrun.archive.json`: whether the data needs the archive, and whether that must have files, see [`archive_end::expectation`].
//! * `<data_dir>/promote`: PostgreSQL's trigger file, which exists only during a promotion.
//! * `postgresql.conf` (written by the agent), `postgresql.base.conf` (written by initdb), `pg_hba.conf` and
//!   `pg_ident.conf`, in the data directory or in `config_dir`, see [`conf_files`].
//! * `<data_dir>/standby.signal`.
//! * `<data_dir>/patroni.dynamic.json`: the last known dynamic configuration.
//! * the configured `pgpass` file: passwords for replication and pg_rewind, with mode 0600.

mod accept;
pub mod activity;
pub mod archive;
pub mod archive_end;
mod archive_patience;
pub mod archive_plan;
pub mod archive_wait;
mod auto_conf;
mod branch;
mod checkpointer;
pub mod chores;
pub mod clone;
pub mod conf;
pub mod conf_files;
mod conninfo;
pub mod consumers;
mod control;
pub mod custom;
pub mod datadir;
pub mod durable;
mod fork;
pub mod free_timeline;
pub mod hung_call;
pub mod initdb;
pub mod inquiry;
mod kept;
pub mod login;
mod marks;
mod missed_switch;
mod missing_file;
pub mod observe;
pub mod operator;
pub mod own_files;
pub mod pending;
mod pgpass;
pub mod pidfd;
pub mod postmaster;
pub mod presence;
pub(crate) mod program;
mod progress;
pub mod promote;
pub mod rehearsal;
mod repair;
pub mod replay;
mod replay_progress;
mod restore;
mod restore_call;
pub mod rewind;
mod rewind_options;
pub mod server_log;
mod silent_clients;
pub mod slot_wal;
pub mod slots;
mod source;
pub mod sql;
pub mod start;
pub mod stop;
mod tablespaces;
pub mod timeline;
pub mod unarchived;
mod version;
pub mod wal_files;

use std::path::PathBuf;

use thiserror::Error;

use crate::config::{Config, Credentials};

pub use control::{Read as ControlRead, read as read_control};

/// Errors of operations in or with PostgreSQL.
#[derive(Debug, Error)]
pub enum Error {
    #[error("cannot {what} {}: {source}", path.display())]
    File { what: &'static str, path: PathBuf, source: std::io::Error },
    #[error("cannot run {}: {source}", program.display())]
    Program { program: PathBuf, source: std::io::Error },
    #[error("{program} failed ({status}): {output}")]
    Failed { program: String, status: String, output: String },
    #[error("SQL: {0}")]
    Sql(String),
    #[error("{0}")]
    Login(login::Refusal),
    /// The server did not respond in time.
    #[error("SQL: no {what} within {} s", .limit.as_secs_f32())]
    Silent { what: &'static str, limit: std::time::Duration },
    #[error("the source {}:{} does not answer, and another node is the leader", .0.host, .0.port)]
    SourceLost(crate::decide::Upstream),
    #[error("{0}")]
    Other(String),
}

impl Error {
    /// True if a program could not connect to another node's PostgreSQL, and has therefore changed nothing.
    pub(crate) fn is_about_connecting(&self) -> bool {
        // "connection to server was lost" is not among them: it can happen at any point.
        let starts = ["connection to server at", "connection to server on", "could not connect", "could not translate"];
        matches!(self, Error::Failed { output, .. } if starts.iter().any(|words| output.contains(words)))
    }

    /// Whether PostgreSQL returned this SQLSTATE.
    pub(crate) fn has_code(&self, code: &str) -> bool {
        matches!(self, Error::Sql(text) if text.starts_with(code))
    }

    fn file(what: &'static str, path: impl Into<PathBuf>) -> impl FnOnce(std::io::Error) -> Error {
        let path = path.into();
        move |source| Error::File { what, path, source }
    }
}

/// Runs file operations, which can be slow or hang on a failing disk, outside the main loop's thread.
pub(crate) async fn off_the_loop<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(error) => Err(Error::Other(error.to_string())),
    }
}

/// The user that pg_rewind connects as.
pub(crate) fn rewind_user(config: &Config) -> &Credentials {
    config.authentication.rewind.as_ref().unwrap_or(&config.authentication.superuser)
}
