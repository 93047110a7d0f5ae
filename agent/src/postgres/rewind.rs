//! Brings a diverged node back to the leader's timeline: runs crash recovery and pg_rewind.

use std::time::Duration;

use crate::config::{Config, Settings};
use crate::decide::{StartAs, Upstream};

use super::conf_files::ConfFiles;
use super::login::{self, Login};
use super::source::{self, IsReplaced};
use super::sql::Connection;
use super::{Error, archive, conf, conninfo, datadir, durable, pending, pgpass, postmaster, program, start};
use super::{repair, rewind_user, timeline};

/// Runs crash recovery in single-user mode. Archiving is set to a command that fails, so that WAL that the leader never
/// received is not archived or recycled.
pub async fn crash_recover(config: &Config, settings: &Settings) -> Result<(), Error> {
    postmaster::wait_for_orphans(&config.data_dir).await?;
    repair::data_directory(config, false).await?;
    // A restarted agent compares them with the sync key.
    let sync_names = super::chores::sync_names_in_file(config);
    conf::write(config, settings, &conf::Wanted { sync_names, ..conf::Wanted::default() }).await?;
    archive::ready(config, settings.ttl).await;
    conf::set_standby_signal(&config.data_dir, false)?;
    postmaster::remove_stale_locks(&config.data_dir)?;
    let mut command = program::command(&config.program("postgres"));
    command.arg("--single").arg("-D").arg(&config.data_dir);
    command.args(["-c", "archive_mode=on", "-c", "archive_command=false"]);
    let config_file = ConfFiles::of(config).main();
    command.arg("-c").arg(format!("config_file={}", config_file.display())).arg("template1");
    program::run(command).await.map(|_| ())
}

/// pg_rewind may have to copy much data.
const LONGEST: Duration = Duration::from_secs(24 * 3600);

/// A source whose machine is lost closes no connection. After 15 minutes Linux would also give up on the other side, so no
/// pg_rewind is ended that could go on.
const KEEPALIVES: &str = " keepalives_idle=60 keepalives_interval=30 keepalives_count=30";

/// Its session must not wait for a synchronous standby. It needs no JIT: the planner estimates a high cost for the query
/// with which pg_rewind lists the leader's files, and compiling that takes 0.4 of 0.5 s.
const SESSION: &str = "-c statement_timeout=0 -c synchronous_commit=local -c jit=off";

/// How long a checkpoint of a remote primary is waited for.
const CHECKPOINT: Duration = Duration::from_secs(600);

/// Runs pg_rewind on the data directory, which must have been stopped cleanly.
pub async fn rewind(
    config: &Config,
    settings: &Settings,
    from: &Upstream,
    is_replaced: IsReplaced<'_>,
) -> Result<(), Error> {
    postmaster::wait_for_orphans(&config.data_dir).await?;
    repair::data_directory(config, true).await?;
    repair::for_rewind(config).await?;
    pgpass::write(config, from)?;
    // The configuration of a standby contains the restore_command.
    let wanted = start::wanted(config, &StartAs::Standby(Some(from.clone())), "").await;
    conf::write(config, settings, &wanted).await?;
    archive::ready_or_keep(config, settings.ttl).await;
    if settings.standby_cluster.is_some() {
        request_checkpoint(config, from).await;
    }
    let mut command = program::command(&config.program("pg_rewind"));
    let source =
        format!("--source-server={}{}{KEEPALIVES}", conninfo::rewind(config, from), timeline::primary_of(from));
    command.arg("-D").arg(&config.data_dir).arg(source).arg("--no-sync");
    command.envs(pgpass::environment(config, rewind_user(config))).env("PGOPTIONS", SESSION);
    command.envs([datadir::writer_variable(&config.data_dir)]);
    // Some of the WAL since the timelines diverged may exist only in the archive.
    let mut redirect = None;
    if pending::after_a_start(config, "restore_command").await.is_some_and(|line| !line.is_empty()) {
        command.arg("--restore-target-wal");
        redirect = ConfFiles::of(config).redirect()?;
    }
    command.args(super::rewind_options::arguments(config, settings).await);
    // If pg_rewind is interrupted, this directory must not be started, even after a restart of the agent.
    datadir::mark_rewinding(config, false).await?;
    let result = match tokio::time::timeout(LONGEST, source::run(command, from, settings.ttl, is_replaced)).await {
        Ok(Ok(_)) => durable::flush(&config.data_dir).await,
        Ok(Err(error)) => Err(error),
        Err(_) => Err(Error::Other("pg_rewind did not finish within a day".into())),
    };
    drop(redirect);
    match result.as_ref().err().is_none_or(has_changed_nothing) {
        true => datadir::unmark(config).await?,
        false => datadir::mark_rewinding(config, true).await?,
    }
    let result = login::note(login_of(config, from), result);
    if result.is_ok()
        && let Err(error) = write_a_record(config, from).await
    {
        tracing::debug!("could not write a WAL record for the rewound node: {error}");
    }
    result
}

fn login_of(config: &Config, from: &Upstream) -> Login {
    let section = if config.authentication.rewind.is_some() { "rewind" } else { "superuser" };
    let (server, database) = (format!("{}:{}", from.host, from.port), config.database.clone());
    Login { server, database, user: rewind_user(config).clone(), section }
}

/// How pg_rewind's errors begin while it connects, lists the files and reads our WAL. It changes files only after that.
const EARLY_ERRORS: [&str; 12] = [
    "connection to server at",
    "connection to server on",
    "could not connect",
    "could not translate",
    "FATAL:",
    "could not fetch file list",
    "could not open directory",
    "could not find common ancestor",
    "could not find previous WAL record",
    "could not read WAL record",
    "could not restore file",
    "target server needs to use",
];

/// Only pg_rewind's own last message counts. The output before it may be that of `restore_command`.
fn has_changed_nothing(error: &Error) -> bool {
    let Error::Failed { status, output, .. } = error else { return matches!(error, Error::Program { .. }) };
    let mut lines = output.rsplit(" / ");
    let last = lines.find_map(|line| line.split_once(": error: ").or_else(|| line.split_once(": fatal: ")));
    let is_early = |(_, message): (&str, &str)| EARLY_ERRORS.iter().any(|words| message.starts_with(words));
    !status.starts_with("signal") && last.is_some_and(is_early)
}

/// Before PostgreSQL 16, pg_rewind sees a new timeline only after a checkpoint. The agent of our own leader runs one
/// and reports that, but nothing is known about a remote primary. Only a superuser may request it.
async fn request_checkpoint(config: &Config, from: &Upstream) {
    let requested = async { Connection::remote(config, from).await?.run_within("CHECKPOINT", CHECKPOINT).await };
    if let Err(error) = requested.await {
        tracing::debug!("could not request a checkpoint of the remote primary: {error}");
    }
}

/// After pg_rewind, a standby is consistent when it has replayed WAL up to the leader's insert position. If the leader
/// is idle at the very beginning of a WAL segment, that position is after a page header that is only written with the
/// next record. Therefore a record is written here. Without it the standby would wait until a client writes something,
/// as it does with Patroni.
async fn write_a_record(config: &Config, leader: &Upstream) -> Result<(), Error> {
    let connection = Connection::remote(config, leader).await?;
    // A logical message that is not decoded by anyone. It is transactional, because only then is it flushed
    // immediately. It does not wait for a standby.
    let record = "SET synchronous_commit = local; SELECT pg_logical_emit_message(true, 'labrun-agent', '')";
    connection.rows(record).await.map(|_| ())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_before_the_first_change_leave_the_data_usable() {
        let is_usable = |status: &str, output: &str| {
            has_changed_nothing(&Error::Failed { program: "p".into(), status: status.into(), output: output.into() })
        };
        for output in [
            "pg_rewind: error: connection to server at \"h\", port 1 failed: Connection refused / Is it running?",
            "pg_rewind: error: could not translate host name \"h\" to address",
            "pg_rewind: fatal: could not connect to server: No route to host",
            "pg_rewind: fatal: FATAL:  password authentication failed",
            "pg_rewind: error: could not open file \"f\" / pg_rewind: error: could not find previous WAL record at 0/1",
        ] {
            assert!(is_usable("exit status: 1", output), "{output}");
        }
        let lost = "pg_rewind: error: could not fetch remote file: connection to server was lost";
        let retried = "restore: error: could not connect, trying again";
        assert!(!is_usable("exit status: 1", lost));
        assert!(!is_usable("exit status: 1", &format!("{retried} / {lost}")));
        assert!(!is_usable("signal: 9 (SIGKILL)", retried));
    }
}
