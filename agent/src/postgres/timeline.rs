//! Reads the leader's timeline and its history.
//!
//! pg_rewind's user is asked first, because it can also read the leader's WAL for a comparison. Many clusters have no
//! such login between their nodes. Then a replication connection is used, which every standby needs anyway. The agent's
//! client library cannot open one, so psql does that.

use std::time::Duration;

use crate::cluster::History;
use crate::config::{Config, Settings};
use crate::decide::{LeaderTimeline, Upstream};

use super::login::{self, Login};
use super::sql::Connection;
use super::{Error, branch, conninfo, fork, pgpass, program, rewind_user};

/// The time limit for one run of psql.
const LIMIT: Duration = Duration::from_secs(5);

/// Reads the current and former timelines from a running leader.
pub async fn of_leader(
    config: &Config,
    settings: &Settings,
    from: &Upstream,
    created: i64,
) -> Result<LeaderTimeline, Error> {
    let found = match by_sql(config, settings, from, created).await {
        Err(error) if !is_unavailable(&error) => by_replication(config, from, created)
            .await
            .map_err(|second| Error::Other(format!("{error}; with a replication connection: {second}")))?,
        answer => answer?,
    };
    // During a promotion the old timeline would be reported, and a diverged node would seem to be on it.
    found.ok_or_else(|| Error::Other("the leader is not a primary yet".into()))
}

/// The server is down, starting or stopping, so that another kind of login would not help.
fn is_unavailable(error: &Error) -> bool {
    matches!(error, Error::Silent { what: "connection", .. })
        || error.has_code("57P0")
        || error.has_code("Connection refused")
}

/// `None` if the leader is in recovery.
async fn by_sql(
    config: &Config,
    settings: &Settings,
    from: &Upstream,
    created: i64,
) -> Result<Option<LeaderTimeline>, Error> {
    // Without pg_rewind, a rejected login is nothing that the operator has to correct.
    let connection = match settings.use_pg_rewind {
        true => Connection::remote(config, from).await?,
        false => Connection::to(&from.host, from.port.clone(), &config.database, rewind_user(config)).await?,
    };
    let current =
        "SELECT CASE WHEN NOT pg_is_in_recovery() THEN substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) END";
    let Some(text) = connection.text(current).await? else { return Ok(None) };
    let timeline = u32::from_str_radix(&text, 16).map_err(|_| not_a_timeline(&text))?;
    let mut history = History::default();
    if timeline > 1 {
        let file = format!("SELECT convert_from(pg_read_binary_file('pg_wal/{timeline:08X}.history'), 'UTF8')");
        history = History::parse_file(&connection.text(&file).await?.unwrap_or_default());
    }
    let sockets = "SELECT 1 FROM pg_ls_dir('.', true, false) AS name WHERE name ~ '^[.]s[.]PGSQL[.][0-9]+$' LIMIT 1";
    let can_be_source = connection.text(sockets).await?.is_none();
    let shared = branch::is_shared(&config.data_dir, Some(&connection), timeline, &history).await?;
    let has_other_record = fork::has_other_record(&config.data_dir, &connection, timeline, &history).await?;
    Ok(Some(LeaderTimeline {
        upstream: from.clone(),
        created,
        timeline,
        history,
        can_be_source,
        shared,
        has_other_record,
    }))
}

/// The same without SQL. Whether pg_rewind can read from the leader is then found out by running it.
async fn by_replication(config: &Config, from: &Upstream, created: i64) -> Result<Option<LeaderTimeline>, Error> {
    // PostgreSQL 13 has no `in_hot_standby`.
    let answer = psql(config, from, &["SHOW transaction_read_only", "IDENTIFY_SYSTEM"]).await?;
    let Some(system) = answer.strip_prefix("off\n") else { return Ok(None) };
    let timeline = timeline_in(system)?;
    let mut history = History::default();
    if timeline > 1 {
        let answer = psql(config, from, &[&format!("TIMELINE_HISTORY {timeline}")]).await?;
        history = History::parse_file(answer.split_once('|').map_or("", |(_name, contents)| contents));
    }
    let shared = branch::is_shared(&config.data_dir, None, timeline, &history).await?;
    Ok(Some(LeaderTimeline {
        upstream: from.clone(),
        created,
        timeline,
        history,
        can_be_source: true,
        shared,
        has_other_record: false,
    }))
}

/// The timeline that a standby is replaying. SQL cannot tell it.
pub(super) async fn replayed(config: &Config, standby: &Upstream) -> Result<u32, Error> {
    timeline_in(&run_psql(config, standby, &["IDENTIFY_SYSTEM"]).await?)
}

/// Reads the answer to `IDENTIFY_SYSTEM`.
fn timeline_in(system: &str) -> Result<u32, Error> {
    system.split('|').nth(1).and_then(|text| text.parse().ok()).ok_or_else(|| not_a_timeline(system))
}

fn not_a_timeline(text: &str) -> Error {
    Error::Other(format!("`{}` is not a timeline", text.trim()))
}

/// The same as [`run_psql`] for a login that the operator has to correct if it is rejected.
async fn psql(config: &Config, from: &Upstream, commands: &[&str]) -> Result<String, Error> {
    login::log_in(Login::replication(config, from), run_psql(config, from, commands)).await
}

/// Runs replication commands, and returns their rows with `|` between the fields.
async fn run_psql(config: &Config, from: &Upstream, commands: &[&str]) -> Result<String, Error> {
    let user = &config.authentication.replication;
    pgpass::write_services(config)?;
    let mut command = program::command(&config.program("psql"));
    command.args(["--no-psqlrc", "--no-align", "--tuples-only", "--no-password", "--set=ON_ERROR_STOP=1"]);
    command.arg(format!("--dbname={} replication=true{}", conninfo::source(config, from), primary_of(from)));
    command.args(commands.iter().map(|text| format!("--command={text}")));
    command.envs(pgpass::environment(config, user)).env("PGOPTIONS", "-c default_transaction_read_only=off");
    // The password file is that of the WAL receiver, whose upstream may be another node.
    command.envs(user.password.iter().map(|password| ("PGPASSWORD", password)));
    let ended = tokio::time::timeout(LIMIT, program::run(command)).await;
    ended.unwrap_or(Err(Error::Silent { what: "answer", limit: LIMIT }))
}

/// The end of a connection string that selects the primary, if a remote cluster has several hosts.
pub(super) fn primary_of(from: &Upstream) -> &'static str {
    if from.host.contains(',') { " target_session_attrs=read-write" } else { "" }
}
