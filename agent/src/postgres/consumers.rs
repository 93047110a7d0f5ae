//! Consumers of logical slots during a planned shutdown.
//!
//! PostgreSQL writes its shutdown checkpoint only when each of them has confirmed the end of the WAL, which some never
//! do. Disconnecting one keeps the shutdown clean, and its slot keeps what it has not confirmed.

use std::convert::Infallible;
use std::time::Duration;

use nix::sys::signal::Signal;

use super::{kept, postmaster};
use crate::config::{Config, Settings};
use crate::supervise::start_time;

/// How long they have to confirm.
const LIMIT: Duration = Duration::from_secs(2);
/// A sender that cannot deliver its last message needs a second signal.
const AGAIN: Duration = Duration::from_millis(200);
const ANSWER: Duration = Duration::from_secs(1);

/// The last column is true if PostgreSQL itself copies the slot to the standbys, or if the consumer keeps up, so that it
/// is sent the rest within the limit.
const SENDERS: &str = "SELECT pid, slot_name, \
    (to_jsonb(s) ->> 'failover' = 'true' OR pg_is_in_recovery() OR pg_current_wal_flush_lsn() - sent_lsn < 1048576)::text \
    FROM pg_replication_slots AS s JOIN pg_stat_get_wal_senders() ON pid = active_pid WHERE slot_type = 'logical'";

pub(super) struct Consumer {
    slot: String,
    /// The ID and the start time of its WAL sender.
    sender: (i32, u64),
}

/// Where the consumers find a server after the shutdown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Afterwards {
    Here,
    Elsewhere,
}

/// Those that may be disconnected. One that lags and whose slot exists only here would never get its changes from
/// another leader. This must be asked before the shutdown, which ends all sessions.
pub(super) async fn find(config: &Config, settings: &Settings, afterwards: Afterwards) -> Vec<Consumer> {
    let Some(connection) = kept::existing(config) else { return Vec::new() };
    let rows = connection.rows_within(SENDERS, ANSWER).await.unwrap_or_default();
    let consumers = rows.iter().filter_map(|row| {
        let (pid, slot) = (row.get(0)?.parse().ok()?, row.get(1)?.to_owned());
        let is_permanent = settings.use_slots && settings.slots.iter().any(|permanent| permanent.name == slot);
        if afterwards == Afterwards::Here || is_permanent || row.get(2) == Some("true") {
            return Some(Consumer { slot, sender: (pid, start_time(pid)?) });
        }
        tracing::warn!(
            "the consumer of slot {slot} lags, and the slot is not permanent: the shutdown will wait for it"
        );
        None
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
