//! Detects a standby that receives a newer timeline than it can replay.
//!
//! A standby that starts with the history file of a new timeline, for example from an archive, still replays all WAL of
//! the old one that it has, even beyond the switch. Then it requests the new timeline, and SQL shows only that one.

use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use super::{Error, branch, off_the_loop, sql, timeline};
use crate::cluster::History;
use crate::config::{Config, Settings};
use crate::decide::{Server, Upstream};

/// The last result, for the start time and the timeline of a server. It cannot change, and asking needs a process.
static KNOWN: Mutex<Option<(Subject, Option<u32>)>> = Mutex::new(None);
type Subject = (String, u32);
/// The last question without an answer, and when it ended.
static UNANSWERED: Mutex<Option<(Subject, Instant)>> = Mutex::new(None);

/// The timeline that `server` is stuck on, if it has missed the switch. Its last checkpoint is on the timeline `since`.
pub(super) async fn find(config: &Config, settings: &Settings, server: &Server, since: u32) -> Option<u32> {
    if !server.in_recovery || server.timeline <= since {
        return None;
    }
    let subject = (server.start_time.clone(), server.timeline);
    let known = || KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, found)) = known().as_ref().filter(|(of, _)| *of == subject) {
        return *found;
    }
    let (wal, newest, position) = (config.data_dir.join("pg_wal"), server.timeline, server.replayed);
    // The timelines whose end the replay has passed although there is more WAL of them.
    let suspects = off_the_loop(move || {
        let text = std::fs::read_to_string(wal.join(format!("{newest:08X}.history"))).unwrap_or_default();
        let mut ends = History::parse_file(&text).0;
        ends.retain(|end| end.timeline >= since && end.switchpoint < position);
        ends.retain(|end| branch::may_have_record(&wal, end.timeline, end.switchpoint));
        Ok(ends)
    });
    let suspects = suspects.await.ok().filter(|suspects| !suspects.is_empty())?;
    let replayed = replayed_with_pauses(config, settings, &subject).await?;
    let found = suspects.iter().any(|end| end.timeline == replayed).then_some(replayed);
    // Otherwise it is between two switches, and can still miss the next.
    if found.is_some() || replayed >= newest {
        *known() = Some((subject, found));
    }
    found
}

/// A failed login says nothing about the timeline, so the question is repeated after `loop_wait`.
async fn replayed_with_pauses(config: &Config, settings: &Settings, subject: &Subject) -> Option<u32> {
    let last = UNANSWERED.lock().unwrap_or_else(PoisonError::into_inner).clone().filter(|(of, _)| of == subject);
    if last.as_ref().is_some_and(|(_, at)| at.elapsed() < settings.loop_wait) {
        return None;
    }

    let error = match replayed(config, settings).await {
        Ok(timeline) => return Some(timeline),
        Err(error) => error,
    };
    if last.is_none() {
        tracing::warn!("cannot check whether this standby can replay its new timeline, and will try again: {error}");
    }
    *UNANSWERED.lock().unwrap_or_else(PoisonError::into_inner) = Some((subject.clone(), Instant::now()));
    None
}

/// The access rules may allow the replication user only at one of this node's addresses.
async fn replayed(config: &Config, settings: &Settings) -> Result<u32, Error> {
    let (host, port) = sql::local_address(config, settings);
    if let Ok(timeline) = timeline::replayed(config, &Upstream { host, port: port.into() }).await {
        return Ok(timeline);
    }
    let public = &config.connect_address;
    timeline::replayed(config, &Upstream { host: public.host.clone(), port: public.port.into() }).await
}
