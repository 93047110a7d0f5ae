//! Short operations in a running PostgreSQL.

use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use tokio::sync::{Mutex, MutexGuard};

use crate::cluster::Lsn;
use crate::config::{Config, Settings};
use crate::decide::Upstream;

use super::conf::{self, Wanted};
use super::conf_files::ConfFiles;
use super::sql::Connection;
use super::{Error, checkpointer, control, kept, login, own_files, postmaster};

/// The interval and time limit for checking whether a changed setting has taken effect.
const LOOK: Duration = Duration::from_millis(10);
const TAKES_EFFECT: Duration = Duration::from_secs(5);
const RELOAD: Duration = Duration::from_secs(1);

/// Each change of the files keeps the rest of them. Two changes at the same time could undo each other, and commits would
/// no longer wait for a standby in the sync key.
static FILES: Mutex<()> = Mutex::const_new(());

/// What a change keeps is read from the files, so lost ones are restored first. The loop reports if that fails.
async fn lock_files(config: &Config) -> MutexGuard<'static, ()> {
    let files = FILES.lock().await;
    let _ = own_files::restore(config).await;
    files
}

/// Sets `synchronous_standby_names`. Returns a WAL position from which on every commit that waits does so by the new
/// setting, or `None` on a standby, which has no commits, and if another file overrides the setting. Whether commits wait
/// at all is the question of [`watch_checkpointer`].
pub async fn set_sync_names(config: &Config, settings: &Settings, names: &str, pid: i32) -> Result<Option<Lsn>, Error> {
    let connection = kept::connection(config, settings).await?;
    let changed = write_sync_names(config, settings, names).await?;
    let (before, loaded_before) = current_names(&connection).await?;
    if changed || before != names {
        postmaster::signal(pid, Signal::SIGHUP);
    }
    let begun = Instant::now();
    loop {
        let (in_force, loaded) = current_names(&connection).await?;
        if in_force == names {
            break;
        }
        if loaded != loaded_before || begun.elapsed() > TAKES_EFFECT {
            if sync_names_in_file(config) != names {
                return Err(Error::Other(format!("synchronous_standby_names = '{names}' has not taken effect")));
            }
            tracing::warn!(
                "synchronous_standby_names stays '{in_force}' instead of '{names}': ALTER SYSTEM or an included file \
                 sets it, or a configuration file has an error (see the view pg_file_settings)"
            );
            return Ok(None);
        }
        tokio::time::sleep(LOOK).await;
    }
    if connection.text("SELECT pg_is_in_recovery()").await?.as_deref() == Some("t") {
        return Ok(None);
    }
    // That this session has the value does not show that the postmaster has signalled the WAL senders yet. They release
    // the commits, and reload before they read the next reply.
    for row in connection.rows("SELECT pid FROM pg_stat_get_wal_senders()").await? {
        if let Some(sender) = row.get(0).and_then(|pid| pid.parse().ok()) {
            postmaster::signal(sender, Signal::SIGHUP);
        }
    }
    end_of_acknowledged_commits(&connection).await.map(Some)
}

/// Returns a WAL position from which on commits wait for standbys, or `None` while the checkpointer is busy.
pub async fn watch_checkpointer(config: &Config, settings: &Settings, pid: i32) -> Result<Option<Lsn>, Error> {
    let connection = kept::connection(config, settings).await?;
    if !checkpointer::reload(&connection).await? {
        return Ok(None);
    }

    // The files can have changed since the sessions read them, and a process ignores files with a syntax error.
    let in_files = "SELECT FROM pg_show_all_file_settings() \
        WHERE lower(name) = 'synchronous_standby_names' AND applied AND setting <> ''";
    if connection.rows(in_files).await?.is_empty() {
        // An agent that was killed before its signal leaves sessions with the old value, so that nobody would write it again.
        postmaster::signal(pid, Signal::SIGHUP);
        let why = "the configuration files have an error, or do not set it (see the view pg_file_settings)";
        return Err(Error::Other(why.into()));
    }
    end_of_acknowledged_commits(&connection).await.map(Some)
}

/// No commit that was acknowledged so far ends after this position.
async fn end_of_acknowledged_commits(connection: &Connection) -> Result<Lsn, Error> {
    let flushed =
        "SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END";
    let position = connection.text(flushed).await?.unwrap_or_default();

    // Waiting commits are released only by a reply of the new synchronous standby, and without new WAL it replies every
    // 10 s. The end of a transaction with an ID is such WAL.
    let waiting = "SELECT FROM pg_stat_get_activity(NULL) WHERE wait_event = 'SyncRep'";
    connection.rows(&format!("SELECT txid_current() WHERE EXISTS ({waiting})")).await?;
    position.parse().map_err(|_| Error::Other(format!("`{position}` is not a WAL position")))
}

/// For a server that the agent cannot query.
pub async fn set_sync_names_without_sql(
    config: &Config,
    settings: &Settings,
    names: &str,
    pid: i32,
) -> Result<(), Error> {
    if write_sync_names(config, settings, names).await? {
        tracing::warn!(
            "commits wait for a lost standby, and PostgreSQL cannot be queried: setting synchronous_standby_names = '{names}'"
        );
    }
    postmaster::signal(pid, Signal::SIGHUP);
    Ok(())
}

async fn write_sync_names(config: &Config, settings: &Settings, names: &str) -> Result<bool, Error> {
    let _files = lock_files(config).await;
    let (standby, at_least) = (standby(config, settings), at_least(config).await);
    conf::write(config, settings, &Wanted { sync_names: names.to_owned(), standby, at_least, ..Wanted::default() })
        .await
}

/// The value of `synchronous_standby_names` in this session, and when the session last read the configuration.
async fn current_names(connection: &Connection) -> Result<(String, String), Error> {
    let rows = connection.rows("SELECT current_setting('synchronous_standby_names'), pg_conf_load_time()").await?;
    let field = |i: usize| rows.first().and_then(|row| row.get(i)).unwrap_or_default().to_owned();
    Ok((field(0), field(1)))
}

/// Keeps the recovery settings that are currently in the file.
pub(crate) fn standby(config: &Config, settings: &Settings) -> Option<Option<Upstream>> {
    let text = std::fs::read_to_string(ConfFiles::of(config).main()).unwrap_or_default();
    if !text.contains("recovery_target_timeline") {
        return None;
    }
    let line = text.lines().find_map(|line| line.strip_prefix("primary_conninfo = '")).unwrap_or_default();
    let conninfo = line.trim_end_matches('\'').replace("\\'", "'").replace("\\\\", "\\");
    Some(super::conninfo::upstream(config, settings, &conninfo))
}

/// The value of `synchronous_standby_names` in the file.
pub fn sync_names_in_file(config: &Config) -> String {
    let text = std::fs::read_to_string(ConfFiles::of(config).main()).unwrap_or_default();
    let value = text.lines().find_map(|line| line.strip_prefix("synchronous_standby_names = '"));
    value.unwrap_or_default().trim_end_matches('\'').replace("\\'", "'").replace("\\\\", "\\")
}

/// The same, if an agent has written the file. A missing or damaged one does not show that commits waited for nobody.
pub fn saved_sync_names(config: &Config) -> Option<String> {
    let text = std::fs::read_to_string(ConfFiles::of(config).main()).ok()?;
    text.starts_with(conf::HEAD).then(|| sync_names_in_file(config))
}

/// Makes PostgreSQL reload its configuration, and waits up to a second until a session has the new one.
pub async fn reload(config: &Config, settings: &Settings, pid: i32) {
    let connection = kept::connection(config, settings).await;
    let loaded = async |connection: &Connection| connection.text("SELECT pg_conf_load_time()").await.ok().flatten();
    let before = match &connection {
        Ok(connection) => loaded(connection).await,
        Err(_) => None,
    };
    postmaster::signal(pid, Signal::SIGHUP);
    login::retry_all();
    let Ok(connection) = connection else { return };
    let begun = Instant::now();
    while begun.elapsed() < RELOAD && loaded(&connection).await == before {
        tokio::time::sleep(LOOK).await;
    }
}

/// Writes the configuration files for changed settings, without changing what the agent manages. Returns true if a file
/// has changed.
pub async fn rewrite(config: &Config, settings: &Settings) -> Result<bool, Error> {
    let _files = lock_files(config).await;
    let wanted =
        Wanted { sync_names: sync_names_in_file(config), standby: standby(config, settings), ..Wanted::default() };
    conf::write(config, settings, &wanted).await
}

async fn at_least(config: &Config) -> Vec<(&'static str, u64)> {
    if !super::datadir::standby_signal(&config.data_dir) {
        return Vec::new();
    }
    control::read(config).await.map(|read| read.at_least).unwrap_or_default()
}

/// How long a checkpoint may take.
const CHECKPOINT: Duration = Duration::from_secs(3600);

pub async fn checkpoint(config: &Config, settings: &Settings) -> Result<(), Error> {
    match Connection::local(config, settings).await {
        Ok(connection) => connection.run_within("CHECKPOINT", CHECKPOINT).await,
        // The checkpointer goes on when the statement is cancelled, and the observations get their connection back.
        Err(error) => kept::existing(config).ok_or(error)?.run("SET LOCAL statement_timeout = 500; CHECKPOINT").await,
    }
}

/// The commit of a transaction that has only an ID waits for no standby.
pub async fn write_wal(config: &Config, settings: &Settings) -> Result<(), Error> {
    kept::connection(config, settings).await?.run("SELECT txid_current()").await
}

/// Resumes the replay of a standby that was paused because a parameter is too low; PostgreSQL then shuts down.
pub async fn resume_replay(config: &Config, settings: &Settings) -> Result<(), Error> {
    tracing::info!("Resuming paused WAL replay for PostgreSQL 14+");
    kept::connection(config, settings).await?.run("SELECT pg_wal_replay_resume()").await
}

/// Changes the upstream of the standby. Since PostgreSQL 13 this needs no restart.
pub async fn follow(config: &Config, settings: &Settings, upstream: Option<Upstream>, pid: i32) -> Result<(), Error> {
    let wanted = Wanted { standby: Some(upstream), at_least: at_least(config).await, ..Wanted::default() };
    let files = FILES.lock().await;
    conf::write(config, settings, &wanted).await?;
    drop(files);
    postmaster::signal(pid, Signal::SIGHUP);
    let connection = kept::connection(config, settings).await?;
    let expected = wanted.standby.flatten();
    let begun = Instant::now();
    loop {
        let now = connection.text("SELECT current_setting('primary_conninfo')").await?.unwrap_or_default();
        if super::conninfo::upstream(config, settings, &now) == expected {
            return if expected.is_none() {
                super::replay::end_former_receiver(config, settings).await
            } else {
                Ok(())
            };
        }
        if begun.elapsed() > TAKES_EFFECT {
            return Err(Error::Other("primary_conninfo has not taken effect".into()));
        }
        tokio::time::sleep(LOOK).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_synchronous_standbys_are_known_from_an_intact_file_also_after_crash_recovery() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("postgresql.conf"), "").unwrap();
        let mut config = crate::config::read("f", include_str!("../../tests/data/postgres0.yml"), []).unwrap().0;
        (config.data_dir, config.pgpass) = (dir.path().into(), dir.path().join("pgpass"));
        let settings = Settings::new(&config, &config.bootstrap.dcs);
        assert_eq!(saved_sync_names(&config), None);
        write_sync_names(&config, &settings, "pg2").await.unwrap();
        crate::postgres::rewind::crash_recover(&config, &settings).await.expect_err("the folder has no database");
        assert_eq!(saved_sync_names(&config).as_deref(), Some("pg2"));
    }

    #[tokio::test]
    async fn new_settings_do_not_undo_a_change_of_the_synchronous_standbys() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("postgresql.conf"), "").unwrap();
        let mut config = crate::config::read("f", include_str!("../../tests/data/postgres0.yml"), []).unwrap().0;
        (config.data_dir, config.pgpass) = (dir.path().into(), dir.path().join("pgpass"));
        let mut settings = Settings::new(&config, &config.bootstrap.dcs);
        for round in 0..10 {
            let (names, before) = (format!("pg{round}"), settings.clone());
            settings.pg_ident = Some(vec![format!("# {round}")]);
            let (first, second) =
                tokio::join!(biased; write_sync_names(&config, &before, &names), rewrite(&config, &settings));
            assert_eq!((first.unwrap(), second.unwrap(), sync_names_in_file(&config)), (true, true, names));
        }
    }
}
