//! Reads a service's log, across rotations.
//!
//! The supervisor moves a full log to `<log>.1` and starts a new one. `<log>.start` contains the total number of bytes
//! before the first byte of `<log>`. So every byte has a fixed position, and a reader can continue after a rotation. A
//! lock on `<log>` synchronizes the supervisor and readers. A reader holds it only while it reads one piece.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::control::log::FromEnd;
use crate::{DeployError, LogPart, LogSink};
use labrun_lab::text;
use labrun_operation::file_error::FileAct;
use labrun_operation::wait::{Answer, until};

/// The maximum size of a piece in bytes.
const PIECE: usize = 256 << 10;
/// The time limit for waiting for a rotation. If it takes longer, the supervisor is frozen.
const ROTATION: Duration = Duration::from_secs(1);

/// Passes `part` of the log to `take` and returns the end position. Text that is written in the meantime is left for
/// the next call.
pub async fn read(log: &Path, part: LogPart, take: &mut LogSink<'_>) -> Result<u64, DeployError> {
    let failed = |error| DeployError::io(FileAct::Read, log)(error);
    let Some(view) = View::open(log).await.map_err(failed)? else { return Ok(0) };
    let end = view.end();
    let mut at = match part {
        LogPart::After(mark) if mark <= end => mark,
        // If the log ends before the mark, it was started again.
        LogPart::All | LogPart::After(_) => view.first(),
        LogPart::Last(lines) => view.last(lines).map_err(failed)?,
    };
    drop(view);
    let mut piece = vec![0; PIECE];
    while at < end {
        let Some(view) = View::open(log).await.map_err(failed)? else { break };
        // Text that was rotated twice since the last piece is lost.
        at = at.max(view.first());
        let most = usize::try_from(end.saturating_sub(at)).unwrap_or(PIECE).min(PIECE);
        let read = view.read(at, &mut piece[..most]).map_err(failed)?;
        drop(view);
        at += read as u64;
        if read == 0 || take(&piece[..read]).is_break() {
            break;
        }
    }
    Ok(at)
}

/// The log and its rotated part, locked.
struct View {
    log: File,
    old: Option<File>,
    /// The position of the log's first byte.
    start: u64,
    old_length: u64,
    length: u64,
}

impl View {
    /// Returns `None` if there is no log.
    async fn open(path: &Path) -> io::Result<Option<View>> {
        let Some(log) = existing(path)? else { return Ok(None) };
        let locked = || async {
            match log.try_lock_shared() {
                Ok(()) => Answer::Done(()),
                Err(std::fs::TryLockError::WouldBlock) => {
                    Answer::NotYet(text!("журнал сейчас переключается на новый файл", "the log is being rotated"))
                }
                Err(std::fs::TryLockError::Error(error)) => Answer::Never(error),
            }
        };
        // Read the log even without the lock: a repeated line is better than a missing one.
        let _ = until(ROTATION, |_, _| {}, locked).await;
        let old = existing(&beside(path, ".1"))?;
        let old_length = old.as_ref().map_or(Ok(0), |old| old.metadata().map(|meta| meta.len()))?;
        let start = super::config::read(&beside(path, ".start")).ok().and_then(|text| text.trim().parse().ok());
        let length = log.metadata()?.len();
        // Supervisors of older versions do not write the position.
        Ok(Some(View { log, old, start: start.unwrap_or(old_length), old_length, length }))
    }

    /// The position of the oldest available byte.
    fn first(&self) -> u64 {
        self.start.saturating_sub(self.old_length)
    }

    fn end(&self) -> u64 {
        self.start + self.length
    }

    fn read(&self, at: u64, piece: &mut [u8]) -> io::Result<usize> {
        match &self.old {
            Some(old) if at < self.start => {
                let most = usize::try_from(self.start - at).unwrap_or(usize::MAX).min(piece.len());
                old.read_at(&mut piece[..most], at - self.first())
            }
            _ => self.log.read_at(piece, at.saturating_sub(self.start)),
        }
    }

    /// The position where the last lines start.
    fn last(&self, lines: usize) -> io::Result<u64> {
        let mut search = FromEnd::new(lines);
        let mut piece = vec![0; PIECE];
        let mut end = self.end();
        while end > self.first() {
            // A piece never spans both files.
            let least = if end > self.start { self.start } else { self.first() };
            let begin = end.saturating_sub(PIECE as u64).max(least);
            let part = &mut piece[..usize::try_from(end - begin).unwrap_or(PIECE)];
            let mut filled = 0;
            while filled < part.len() {
                match self.read(begin + filled as u64, &mut part[filled..])? {
                    0 => return Err(ErrorKind::UnexpectedEof.into()),
                    read => filled += read,
                }
            }
            if let Some(at) = search.find(part) {
                return Ok(begin + at as u64);
            }
            end = begin;
        }
        Ok(end)
    }
}

fn existing(path: &Path) -> io::Result<Option<File>> {
    match super::config::open(path) {
        Ok(file) => Ok(Some(file)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

fn beside(log: &Path, ending: &str) -> PathBuf {
    let mut name = log.as_os_str().to_owned();
    name.push(ending);
    PathBuf::from(name)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::ops::ControlFlow;

    use super::*;

    async fn text(log: &Path, part: LogPart) -> (String, u64) {
        let mut all = Vec::new();
        let mut take = |piece: &[u8]| {
            all.extend_from_slice(piece);
            ControlFlow::Continue(())
        };
        let end = read(log, part, &mut take).await.unwrap();
        (String::from_utf8(all).unwrap(), end)
    }

    /// Rotates the log like the supervisor.
    fn rotate(log: &Path, start: u64) {
        fs::rename(log, beside(log, ".1")).unwrap();
        fs::write(log, "").unwrap();
        fs::write(beside(log, ".start"), start.to_string()).unwrap();
    }

    #[tokio::test]
    async fn reading_continues_at_the_mark_after_a_rotation() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        assert_eq!(text(&log, LogPart::All).await, (String::new(), 0));
        fs::write(&log, "one\ntwo\n").unwrap();
        assert_eq!(text(&log, LogPart::All).await, ("one\ntwo\n".to_owned(), 8));
        assert_eq!(text(&log, LogPart::After(4)).await, ("two\n".to_owned(), 8));
        fs::write(&log, "one\ntwo\nthree\n").unwrap();
        rotate(&log, 14);
        assert_eq!(text(&log, LogPart::All).await, ("one\ntwo\nthree\n".to_owned(), 14));
        fs::write(&log, "four, which is longer than what was there before\n").unwrap();
        let (new, end) = text(&log, LogPart::After(8)).await;
        assert_eq!((new.as_str(), end), ("three\nfour, which is longer than what was there before\n", 63));
        assert_eq!(text(&log, LogPart::After(63)).await, (String::new(), 63));
        rotate(&log, 63);
        assert_eq!(text(&log, LogPart::After(0)).await.0, "four, which is longer than what was there before\n");
    }

    #[tokio::test]
    async fn the_last_lines_can_start_in_the_rotated_part() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        let long = "x".repeat(PIECE);
        fs::write(&log, format!("one\n{long}\ntwo\n")).unwrap();
        rotate(&log, fs::metadata(&log).unwrap().len());
        fs::write(&log, "three\nfour").unwrap();
        for (lines, expected) in [(0, ""), (1, "four"), (2, "three\nfour"), (3, "two\nthree\nfour")] {
            assert_eq!(text(&log, LogPart::Last(lines)).await.0, expected);
        }
        assert_eq!(text(&log, LogPart::Last(4)).await.0, format!("{long}\ntwo\nthree\nfour"));
        assert_eq!(text(&log, LogPart::Last(9)).await.0, format!("one\n{long}\ntwo\nthree\nfour"));
    }

    #[tokio::test]
    async fn a_log_of_an_older_supervisor_is_read_from_its_rotated_part() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        fs::write(beside(&log, ".1"), "one\n").unwrap();
        fs::write(&log, "two\n").unwrap();
        assert_eq!(text(&log, LogPart::All).await, ("one\ntwo\n".to_owned(), 8));
    }

    #[tokio::test]
    async fn reading_stops_when_the_reader_has_enough() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        fs::write(&log, vec![b'x'; 3 * PIECE]).unwrap();
        let mut pieces = 0;
        let mut take = |piece: &[u8]| {
            assert!(piece.len() <= PIECE, "a log is read in pieces");
            pieces += 1;
            ControlFlow::Break(())
        };
        assert_eq!(read(&log, LogPart::All, &mut take).await.unwrap(), PIECE as u64);
        assert_eq!(pieces, 1);
    }
}
