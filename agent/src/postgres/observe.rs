//! Queries the state of a running PostgreSQL with a single statement and a time limit.

use std::time::Duration;

use serde::Deserialize;
use tokio_postgres::SimpleQueryRow;

use crate::cluster::{History, Lsn};
use crate::config::{Config, Settings};
use crate::controller::Observation;
use crate::decide::{Server, Slot, WalReceiver, WalSender};

use super::wal_files::idle::{self, CurrentFile};
use super::{Error, activity, conninfo, datadir, kept, missed_switch, postmaster, version};

/// The parts of the result that do not belong to [`Server`].
struct Observed {
    server: Server,
    can_rewind: bool,
}

/// On a standby, the control file is updated late after a change of timeline. If the former primary no longer exists,
/// only the names of the WAL files contain the new timeline.
///
/// The views `pg_stat_activity` and `pg_stat_replication` would wait for locks on the catalog of roles.
///
/// The slot of `wal_receiver_create_temp_slot` does not tell whose sender it is, so it counts as none.
const STATEMENT: &str = "
SELECT r.rec::text,
  CASE WHEN r.rec THEN greatest(
      coalesce((SELECT received_tli FROM pg_stat_get_wal_receiver() WHERE latest_end_lsn IS NOT NULL),
        (SELECT max(('x' || substr(name, 1, 8))::bit(32)::int) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$')),
      c.timeline_id, (SELECT min_recovery_end_timeline FROM pg_control_recovery()))
    ELSE ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int END,
  CASE WHEN r.rec THEN (SELECT written_lsn FROM pg_stat_get_wal_receiver()) ELSE pg_current_wal_flush_lsn() END,
  pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn(),
  CASE WHEN r.rec THEN pg_is_wal_replay_paused() ELSE false END::text,
  to_char(pg_last_xact_replay_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US+00:00'),
  to_char(pg_postmaster_start_time() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US+00:00'),
  current_setting('server_version_num'), current_setting('synchronous_standby_names'),
  current_setting('primary_conninfo'), current_setting('primary_slot_name'), current_setting('restore_command'),
  c.timeline_id,
  (current_setting('wal_log_hints') = 'on' OR current_setting('data_checksums') = 'on')::text,
  (SELECT json_agg(json_build_object('status', status, 'latest_end', latest_end_lsn, 'timeline',
      CASE WHEN latest_end_lsn IS NOT NULL THEN received_tli END)) FROM pg_stat_get_wal_receiver()),
  (SELECT json_agg(json_build_object('pid', pid, 'user', pg_get_userbyid(usesysid),
      'application_name', application_name,
      'slot', (SELECT min(slot_name::text) FROM pg_get_replication_slots() WHERE active_pid = w.pid
        AND NOT (temporary AND slot_name::text ~ '^pg_walreceiver_')),
      'client_addr', host(client_addr), 'state', w.state, 'sync_state', sync_state, 'sync_priority', sync_priority,
      'written', write_lsn, 'flushed', flush_lsn, 'replayed', replay_lsn))
   FROM pg_stat_get_activity(NULL) JOIN pg_stat_get_wal_senders() AS w USING (pid)),
  (SELECT json_agg(json_build_object('name', slot_name, 'active', active, 'logical', slot_type = 'logical',
      'position', CASE WHEN slot_type = 'logical' THEN confirmed_flush_lsn ELSE restart_lsn END,
      'database', database, 'plugin', plugin, 'has_xmin', xmin IS NOT NULL, 'lost', wal_status = 'lost',
      'failover', to_jsonb(s) -> 'failover', 'synced', to_jsonb(s) -> 'synced'))
   FROM pg_replication_slots AS s WHERE NOT temporary),
  (SELECT pid FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup'),
  (SELECT count(*) > 0 FROM pg_stat_get_activity(NULL) WHERE wait_event_type = 'IO' AND lower(wait_event) IN
      ('walsync', 'walwrite', 'walinitsync', 'walinitwrite'))::text,
  (SELECT count(*) > 0 FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup' AND lower(wait_event) IN
      ('recoverywalall', 'recoverywalstream', 'recoveryretrieveretryinterval'))::text,
  (SELECT count(*) > 0 FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup' AND wait_event = 'RecoveryPause'
    AND concat(current_setting('recovery_target'), current_setting('recovery_target_lsn'),
      current_setting('recovery_target_name'), current_setting('recovery_target_time'),
      current_setting('recovery_target_xid')) <> '')::text,
  pg_size_bytes(current_setting('wal_segment_size'))
FROM (SELECT pg_is_in_recovery() AS rec) r, pg_control_checkpoint() c";

/// The SQLSTATE of a server that is starting, recovering or shutting down.
const CANNOT_CONNECT_NOW: &str = "57P03";

/// Runs the query, with the time limit `limit`.
pub async fn observe(config: &Config, settings: &Settings, limit: Duration) -> Observation {
    let result = query(config, settings, limit).await;
    if let Err(error @ Error::Silent { .. }) = &result {
        kept::close();
        return Observation::Silence(error.to_string());
    }
    // A smart shutdown still answers, and waits for this connection too.
    if let Some(report) = activity::shutdown(config).await {
        kept::close();
        return Observation::ShuttingDown(report);
    }
    match result {
        Ok(Observed { server, can_rewind }) => {
            let is_set_aside = server.is_streaming() && datadir::is_set_aside(config);
            Observation::Answer { server: Box::new(server), can_rewind, is_set_aside }
        }
        Err(error) if error.has_code(CANNOT_CONNECT_NOW) && postmaster::readiness(&config.data_dir).is_some() => {
            Observation::Recovering
        }
        Err(error) => Observation::Refusal(error.to_string()),
    }
}

async fn query(config: &Config, settings: &Settings, limit: Duration) -> Result<Observed, Error> {
    let rows = kept::within(config, settings, limit).await?.rows_within(STATEMENT, limit).await?;
    let row = rows.first().ok_or_else(|| Error::Sql("no row returned".into()))?;
    let mut observed = read(row, config, settings);
    let server = &mut observed.server;
    version::warn_if_untested(server.version);
    if !server.in_recovery && server.timeline > 1 {
        server.history = history(config, server.timeline);
    }
    let file_size = row.get(22).and_then(|text| text.parse().ok()).unwrap_or(0);
    if !server.in_recovery
        && let Some(current) = CurrentFile::at(server.written, file_size)
    {
        // Without it, padding counts as lag, as with Patroni. The next observation tries again.
        server.idle_wal = idle::before_cached(&config.data_dir, current, &server.start_time).await.unwrap_or_default();
    }
    let checkpoint_timeline = row.get(13).and_then(|text| text.parse().ok()).unwrap_or(0);
    if let Some(timeline) = missed_switch::find(config, settings, server, checkpoint_timeline).await {
        (server.timeline, server.has_missed_switch) = (timeline, true);
    }
    Ok(observed)
}

fn read(row: &SimpleQueryRow, config: &Config, settings: &Settings) -> Observed {
    let text = |i: usize| row.get(i).unwrap_or_default();
    let owned = |i: usize| row.get(i).map(str::to_owned);
    let lsn = |i: usize| text(i).parse().unwrap_or(Lsn(0));
    let in_recovery = text(0) == "true";
    let timeline = text(1).parse().unwrap_or(0);
    let receivers: Vec<ReceiverRow> = list(row.get(15));
    // A restore to a point never reads further. A standby with a target may have acknowledged later commits.
    let is_at_restore_target = text(21) == "true" && config.data_dir.join("recovery.signal").exists();
    let server = Server {
        in_recovery,
        timeline,
        written: lsn(2),
        wal_awaited: text(19) == "true",
        received: lsn(3),
        replayed: lsn(4),
        replay_paused: text(5) == "true",
        has_missed_switch: false,
        // PostgreSQL requests WAL only after it has read all WAL in its data directory.
        has_read_all: row.get(3).is_some() || text(20) == "true" || is_at_restore_target,
        replay_timestamp: owned(6),
        start_time: text(7).to_owned(),
        version: text(8).parse().unwrap_or(0),
        sync_names: text(9).to_owned(),
        upstream: conninfo::upstream(config, settings, text(10)),
        upstream_slot: text(11).to_owned(),
        archive_recovery: !text(12).is_empty(),
        startup: text(18).parse().ok(),
        checkpointed: in_recovery || text(13).parse() == Ok(timeline),
        // Without a WAL receiver, PostgreSQL returns a row of nulls.
        wal_receiver: receivers.into_iter().find(|row| row.status.is_some()).map(Into::into),
        wal_senders: list::<SenderRow>(row.get(16)).into_iter().map(Into::into).collect(),
        slots: list::<SlotRow>(row.get(17)).into_iter().map(Into::into).collect(),
        history: None,
        idle_wal: None,
    };
    Observed { server, can_rewind: text(14) == "true" }
}

/// Parses a JSON list; `null` is an empty list.
fn list<T: for<'a> Deserialize<'a>>(json: Option<&str>) -> Vec<T> {
    json.and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default()
}

fn position(text: &Option<String>) -> Lsn {
    text.as_ref().and_then(|text| text.parse().ok()).unwrap_or_default()
}

#[derive(Deserialize)]
struct ReceiverRow {
    status: Option<String>,
    latest_end: Option<String>,
    timeline: Option<u32>,
}

impl From<ReceiverRow> for WalReceiver {
    fn from(row: ReceiverRow) -> WalReceiver {
        let latest_end = position(&row.latest_end);
        WalReceiver { status: row.status.unwrap_or_default(), latest_end, timeline: row.timeline }
    }
}

#[derive(Deserialize)]
struct SenderRow {
    pid: i32,
    user: Option<String>,
    application_name: Option<String>,
    client_addr: Option<String>,
    slot: Option<String>,
    state: Option<String>,
    sync_state: Option<String>,
    sync_priority: Option<i32>,
    written: Option<String>,
    flushed: Option<String>,
    replayed: Option<String>,
}

impl From<SenderRow> for WalSender {
    fn from(row: SenderRow) -> WalSender {
        WalSender {
            pid: row.pid,
            user: row.user.unwrap_or_default(),
            application_name: row.application_name.unwrap_or_default(),
            written: position(&row.written),
            flushed: position(&row.flushed),
            replayed: position(&row.replayed),
            client_addr: row.client_addr,
            slot: row.slot,
            state: row.state.unwrap_or_default(),
            sync_state: row.sync_state.unwrap_or_default(),
            sync_priority: row.sync_priority.unwrap_or(0),
        }
    }
}

#[derive(Deserialize)]
struct SlotRow {
    name: String,
    active: Option<bool>,
    logical: Option<bool>,
    position: Option<String>,
    database: Option<String>,
    plugin: Option<String>,
    has_xmin: Option<bool>,
    lost: Option<bool>,
    failover: Option<bool>,
    synced: Option<bool>,
}

impl From<SlotRow> for Slot {
    fn from(row: SlotRow) -> Slot {
        Slot {
            position: position(&row.position),
            name: row.name,
            active: row.active == Some(true),
            logical: row.logical == Some(true),
            database: row.database.unwrap_or_default(),
            plugin: row.plugin.unwrap_or_default(),
            has_xmin: row.has_xmin == Some(true),
            lost: row.lost == Some(true),
            failover: row.failover == Some(true),
            synced: row.synced == Some(true),
        }
    }
}

/// The history file of our timeline. The date of the file is the date of the last change of timeline.
fn history(config: &Config, timeline: u32) -> Option<History> {
    let path = config.data_dir.join(format!("pg_wal/{timeline:08X}.history"));
    let mut history = History::parse_file(&std::fs::read_to_string(&path).ok()?);
    let modified = std::fs::metadata(&path).and_then(|meta| meta.modified()).ok()?;
    if let Some(last) = history.0.last_mut() {
        let at = jiff::Timestamp::try_from(modified).ok()?.to_zoned_datetime(jiff::tz::TimeZone::system());
        last.at = Some(at.strftime("%Y-%m-%dT%H:%M:%S.%6f%:z").to_string());
    }
    Some(history)
}
