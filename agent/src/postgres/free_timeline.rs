//! Which timeline numbers the archive already has, for example from a copy that was promoted by hand.
//!
//! If a promotion used one of them again, its archiver would fail for good and the other nodes would not start. So the
//! candidate of a handover asks while the leader still serves. In a failover it asks during the promotion, for a short time.

use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::restore_call::{self, NO_SUCH_FILE};
use super::{kept, restore};
use crate::config::{Config, Settings};

/// The leader may wait for its consumers and for a checkpoint after the answer.
const VALID: Duration = Duration::from_secs(180);
/// How long a promotion that needs no WAL from the archive waits for it.
pub const PATIENCE: Duration = Duration::from_secs(10);
/// The exit codes for a missing file: that of most programs, and that of WAL-G.
const MISSING: [i32; 2] = [1, 74];

struct Answer {
    at: Instant,
    next: u32,
    /// The history files from `next` up to the first free number.
    histories: Vec<Vec<u8>>,
}

static ANSWER: Mutex<Option<Answer>> = Mutex::new(None);

/// A call that has neither delivered its file nor ended with a code in `MISSING`.
struct Failure {
    why: String,
    /// The exit code, unless PostgreSQL takes it for fatal. Programs such as rsync and curl have their own for a missing file.
    code: Option<i32>,
}

/// On the leader: a file that a working archive delivers.
pub async fn last_archived(config: &Config) -> Option<String> {
    kept::existing(config)?.text("SELECT last_archived_wal FROM pg_stat_get_archiver()").await.ok()?
}

/// On the leader: the unusual exit code with which its own `restore_command` reports a missing file, if that command
/// delivers the file `archived`.
pub async fn code_for_missing_file(config: &Config, settings: &Settings, archived: &str) -> Option<i32> {
    let line = settings.recovery.get("restore_command").or(settings.parameters.get("restore_command"))?;
    fetch(config, line, archived, |_| Some(())).await.ok()??;
    fetch(config, line, NO_SUCH_FILE, |_| Some(())).await.err()?.code
}

/// What the leader knows about its own archive.
#[derive(Debug, Default)]
pub struct LeadersArchive {
    /// From [`last_archived`].
    pub archived: Option<String>,
    /// From [`code_for_missing_file`].
    pub missing_code: Option<i32>,
}

/// Returns an error only if the archive is seen to fail.
pub async fn ask_in_advance(config: &Config, next: u32, leader: &LeadersArchive) -> Result<(), String> {
    ANSWER.lock().unwrap_or_else(PoisonError::into_inner).take();
    let Some(connection) = kept::existing(config) else { return Ok(()) };
    let commands = "SELECT current_setting('restore_command'), current_setting('archive_cleanup_command')";
    let rows = connection.rows(commands).await.unwrap_or_default();
    let Some((line, cleanup)) = rows.first().and_then(|row| row.get(0).zip(row.get(1))) else { return Ok(()) };
    let mut histories = Vec::new();
    match each_history(config, line, next, |_, history| histories.push(history)).await {
        Err(Failure { why, code: None }) => return Err(why),
        // Each node can have its own archive, which then lacks the leader's files.
        Err(Failure { code, .. }) if code == leader.missing_code => {}
        _ if line.is_empty() => {}
        result => {
            // The cleanup may have removed that file.
            if let Some(file) = leader.archived.as_deref().filter(|file| cleanup.is_empty() && is_archive_file(file)) {
                let confirmation = confirm_with(config.clone(), line.to_owned(), file.to_owned());
                match result {
                    Err(_) => confirmation.await?,
                    // The answer was clear, so the handover need not wait for a warning.
                    Ok(()) => drop(crate::task::spawn(async move { drop(confirmation.await) })),
                }
            }
        }
    }
    let answer = restore::is_interruptible(line).then(|| Answer { at: Instant::now(), next, histories });
    *ANSWER.lock().unwrap_or_else(PoisonError::into_inner) = answer;
    Ok(())
}

/// Fetches a file that the leader has archived. `cp` also ends with 1 without its mount, and WAL-G without its storage.
async fn confirm_with(config: Config, line: String, file: String) -> Result<(), String> {
    match fetch(&config, &line, &file, |_| Some(())).await {
        Ok(Some(())) => {}
        Ok(None) => tracing::warn!(
            "`restore_command` does not find {file}, which the leader has archived. Unless each node has its own archive, \
             it does not work, and the next timeline's number may be in use"
        ),
        Err(failure) => return Err(format!("{}, although the leader has archived that file", failure.why)),
    }
    Ok(())
}

/// The name comes from a request, and becomes part of a command line.
fn is_archive_file(name: &str) -> bool {
    let stem = [".history", ".partial", ".backup"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name);
    stem.split('.').all(|part| matches!(part.len(), 8 | 24) && part.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Puts the histories of that answer into pg_wal, where PostgreSQL looks when a call of the archive was interrupted.
/// Returns false if the archive still has to be asked.
pub(super) fn use_answer(config: &Config, next: u32) -> bool {
    let answer = ANSWER.lock().unwrap_or_else(PoisonError::into_inner).take();
    let Some(answer) = answer.filter(|answer| answer.next == next && answer.at.elapsed() < VALID) else { return false };
    (next..).zip(answer.histories).all(|(timeline, history)| skip(config, timeline, &history))
}

/// The same with a new answer, or with as much of it as comes within `PATIENCE`.
pub(super) async fn ask_now(config: &Config, line: &str, next: u32) {
    let question = each_history(config, line, next, |timeline, history| {
        skip(config, timeline, &history);
    });
    warn_unless_answered(question).await;
}

/// PostgreSQL takes any failure for a missing file, so a quick promotion does not show that the archive has answered.
pub(super) async fn ask_afterwards(config: Config, line: String, next: u32) {
    warn_unless_answered(each_history(&config, &line, next, |_, _| {})).await;
}

async fn warn_unless_answered(question: impl Future<Output = Result<(), Failure>>) {
    let why = match tokio::time::timeout(PATIENCE, question).await {
        Ok(Ok(())) => return,
        Ok(Err(failure)) => failure.why,
        Err(_) => format!("has not answered within {} s", PATIENCE.as_secs()),
    };
    tracing::warn!(
        "the archive has not confirmed that the new timeline's number is free: `restore_command` {why}. Check in \
         pg_stat_archiver that the new history file gets archived, and that the other nodes stream"
    );
}

fn skip(config: &Config, timeline: u32, history: &[u8]) -> bool {
    tracing::warn!("the archive already has timeline {timeline}: the promotion skips that number");
    let (new, name) = (config.data_dir.join("pg_wal/new.history"), format!("{timeline:08X}.history"));
    let stored = std::fs::write(&new, history).and_then(|()| std::fs::rename(&new, new.with_file_name(name)));
    stored.inspect_err(|error| tracing::warn!("cannot store the history of timeline {timeline}: {error}")).is_ok()
}

/// Fetches the histories from `timeline` up to the first free number.
async fn each_history(
    config: &Config,
    line: &str,
    mut timeline: u32,
    mut found: impl FnMut(u32, Vec<u8>),
) -> Result<(), Failure> {
    // A pipeline can succeed with an empty file for every name.
    let read = |path: &Path| std::fs::read(path).ok().filter(|history| !history.is_empty());
    while let Some(history) = fetch(config, line, &format!("{timeline:08X}.history"), read).await? {
        found(timeline, history);
        timeline += 1;
    }
    Ok(())
}

/// Calls the `restore_command` in `line`, and then `read` if it has succeeded. This takes as long as the command.
async fn fetch<T>(
    config: &Config,
    line: &str,
    file: &str,
    read: impl Fn(&Path) -> Option<T>,
) -> Result<Option<T>, Failure> {
    let (ending, content) = restore_call::call(config, line, file, read).await;
    match ending.code {
        Some(0) => Ok(content),
        Some(code) if MISSING.contains(&code) => Ok(None),
        code => Err(Failure { why: ending.describe_failure(), code }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_of_archived_files_reach_the_shell() {
        for name in ["00000002.history", "00000001000000000000000A", "000000010000000000000002.00000028.backup"] {
            assert!(is_archive_file(name), "{name}");
        }
        for name in ["", "..", "00000002; true", "../00000002.history"] {
            assert!(!is_archive_file(name), "{name}");
        }
    }
}
