//! Consumers of logical slots during a planned shutdown.
//!
//! PostgreSQL writes its shutdown checkpoint only when each of them has confirmed the end of the WAL, which some never
//! do. Disconnecting one keeps the shutdown clean, and its slot keeps what it has not confirmed. That helps only if the
//! next leader has the slot. Nothing else shows that a consumer has what was sent to it.

use std::convert::Infallible;
use std::time::Duration;

use nix::sys::signal::Signal;

use super::sql::Connection;
use super::{Error, kept, postmaster};
use crate::config::Config;
use crate::decide::Upstream;
use crate::supervise::start_time;

/// How long they have to confirm.
const LIMIT: Duration = Duration::from_secs(2);
/// A sender that cannot deliver its last message needs a second signal.
const AGAIN: Duration = Duration::from_millis(200);
const ANSWER: Duration = Duration::from_secs(1);

const SENDERS: &str = "SELECT active_pid, slot_name FROM pg_get_replication_slots() WHERE slot_type = 'logical' AND active_pid IS NOT NULL";

/// The slots whose oldest WAL file exists. For a copy that is the last one to be fetched.
const READABLE: &str = "
SELECT slot_name FROM pg_get_replication_slots(),
  LATERAL (SELECT setting::bigint AS size, (restart_lsn - '0/0')::bigint AS start FROM pg_settings
    WHERE name = 'wal_segment_size') AS wal
WHERE slot_type = 'logical' AND NOT temporary AND wal_status IS DISTINCT FROM 'lost' AND EXISTS (
  SELECT FROM pg_ls_dir('pg_wal', true, false) AS file
  WHERE substr(file, 9) = upper(lpad(to_hex(start >> 32), 8, '0') || lpad(to_hex(start % 4294967296 / size), 8, '0')))";

pub(super) struct Consumer {
    slot: String,
    /// The ID and the start time of its WAL sender.
    sender: (i32, u64),
}

/// The name and the address of each other member that may lead after the shutdown. A restart has none.
pub type Successors = [(String, Option<Upstream>)];

/// The slots in use that all successors have. Asking them can take seconds, so this comes before the clients are held.
pub(super) async fn surviving_slots(config: &Config, successors: &Successors) -> Vec<String> {
    let mut slots: Vec<_> = find(config).await.into_iter().map(|consumer| consumer.slot).collect();
    for (name, address) in successors {
        if slots.is_empty() {
            break;
        }
        let theirs = readable_slots(config, address.as_ref()).await;
        let why = match &theirs {
            Ok(_) => format!("{name} has no readable copy of it"),
            Err(error) => format!("{name} cannot be asked for its copy ({error})"),
        };
        for slot in slots.extract_if(.., |slot| !theirs.as_ref().is_ok_and(|theirs| theirs.contains(slot))) {
            tracing::warn!("the shutdown will wait for the consumer of slot {slot}, because {why}");
        }
    }
    slots
}

async fn readable_slots(config: &Config, address: Option<&Upstream>) -> Result<Vec<String>, Error> {
    let address = address.ok_or_else(|| Error::Other("its address is unknown".into()))?;
    let rows = Connection::remote(config, address).await?.rows(READABLE).await?;
    Ok(rows.iter().filter_map(|row| Some(row.get(0)?.to_owned())).collect())
}

/// The consumers of these slots. This must be asked before the shutdown, which ends all sessions.
pub(super) async fn of(config: &Config, slots: &[String]) -> Vec<Consumer> {
    let mut consumers = if slots.is_empty() { Vec::new() } else { find(config).await };
    consumers.retain(|consumer| slots.contains(&consumer.slot));
    consumers
}

async fn find(config: &Config) -> Vec<Consumer> {
    let Some(connection) = kept::existing(config) else { return Vec::new() };
    let rows = connection.rows_within(SENDERS, ANSWER).await.unwrap_or_default();
    let consumers = rows.iter().filter_map(|row| {
        let pid = row.get(0)?.parse().ok()?;
        Some(Consumer { slot: row.get(1)?.to_owned(), sender: (pid, start_time(pid)?) })
    });
    consumers.collect()
}

/// Ends the senders that are left after the limit.
pub(super) async fn disconnect(mut consumers: Vec<Consumer>) -> Infallible {
    let is_left = |consumer: &Consumer| start_time(consumer.sender.0) == Some(consumer.sender.1);
    tokio::time::sleep(LIMIT).await;
    consumers.retain(is_left);
    for Consumer { slot, .. } in &consumers {
        let limit = LIMIT.as_secs();
        tracing::warn!(
            "the consumer of slot {slot} is still connected after {limit} s of the shutdown: disconnecting it"
        );
    }
    while !consumers.is_empty() {
        consumers.iter().for_each(|consumer| postmaster::signal(consumer.sender.0, Signal::SIGTERM));
        tokio::time::sleep(AGAIN).await;
        consumers.retain(is_left);
    }
    std::future::pending().await
}
