//! Which timeline numbers the archive already has, for example from a copy that was promoted by hand.
//!
//! If a promotion used one of them again, its archiver would fail for good and the other nodes would not start. So it must
//! have the archive's answer, and the candidate of a handover gets that while the leader still serves.

use std::os::unix::fs::DirBuilderExt;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::{archive, kept, program, restore};
use crate::config::Config;

/// PostgreSQL removes files with the prefix `pgsql_tmp` from here when it starts, and its programs do not copy them.
const TEMPORARY: &str = "base/pgsql_tmp";
/// The leader may wait for its consumers and for a checkpoint after the answer.
const VALID: Duration = Duration::from_secs(180);

struct Answer {
    at: Instant,
    next: u32,
    /// The history files from `next` up to the first free number.
    histories: Vec<Vec<u8>>,
}

static ANSWER: Mutex<Option<Answer>> = Mutex::new(None);
static CALLS: AtomicU32 = AtomicU32::new(0);

pub async fn ask_in_advance(config: &Config, next: u32) {
    let Some(connection) = kept::existing(config) else { return };
    let Ok(Some(line)) = connection.text("SHOW restore_command").await else { return };
    let mut histories = Vec::new();
    while let Some(found) = history(config, &line, next + histories.len() as u32).await {
        histories.push(found);
    }
    let answer = restore::is_interruptible(&line).then(|| Answer { at: Instant::now(), next, histories });
    *ANSWER.lock().unwrap_or_else(PoisonError::into_inner) = answer;
}

/// Puts the histories of that answer into pg_wal, where PostgreSQL looks when a call of the archive was interrupted.
/// Returns false if the archive still has to be asked.
pub(super) fn use_answer(config: &Config, next: u32) -> bool {
    let answer = ANSWER.lock().unwrap_or_else(PoisonError::into_inner).take();
    let Some(answer) = answer.filter(|answer| answer.next == next && answer.at.elapsed() < VALID) else { return false };
    (next..).zip(answer.histories).all(|(timeline, history)| {
        tracing::warn!("the archive already has timeline {timeline}: the promotion skips that number");
        let (new, name) = (config.data_dir.join("pg_wal/new.history"), format!("{timeline:08X}.history"));
        std::fs::write(&new, history).and_then(|()| std::fs::rename(&new, new.with_file_name(name))).is_ok()
    })
}

/// The history of `timeline`, if the `restore_command` in `line` delivers it. This takes as long as the command.
pub(super) async fn history(config: &Config, line: &str, timeline: u32) -> Option<Vec<u8>> {
    let path = format!("{TEMPORARY}/pgsql_tmp.history{}", CALLS.fetch_add(1, Ordering::Relaxed));
    let _ = std::fs::DirBuilder::new().mode(0o750).create(config.data_dir.join(TEMPORARY));
    // As in PostgreSQL, this value of `%r` lets the command remove nothing.
    let line = line.split("%%").map(|part| part.replace("%r", &"0".repeat(24))).collect::<Vec<_>>().join("%%");
    let line = archive::expand(&line, &format!("{timeline:08X}.history"), &path);
    let result = program::shell(&line, &config.data_dir, Duration::MAX).await;
    let history = std::fs::read(config.data_dir.join(&path));
    let _ = std::fs::remove_file(config.data_dir.join(path));
    result?.ok().and(history.ok())
}
