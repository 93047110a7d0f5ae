//! Finds the WAL before the current file that is mostly padding. WAL switches leave that: after `archive_timeout`, a backup,
//! or the shutdown of a primary that archives.
//!
//! PostgreSQL fills the rest of the file with zeros, including the headers of the pages. Every used page has a header.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use super::reader::{Reader, continuation};
use crate::cluster::{IdleWal, Lsn};
use crate::postgres::branch::PAGE;
use crate::postgres::{Error, off_the_loop};

/// How many bytes of used pages the idle WAL can have. This is the default of `maximum_lag_on_failover`. A longer stretch
/// could be a large transaction that commits right after it.
const MOST_USED: u64 = 1 << 20;
/// A slow disk must not delay what the agent is really asking for.
const TIME_LIMIT: Duration = Duration::from_secs(1);

/// The WAL file that a primary is writing. The files before it no longer change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CurrentFile {
    number: u64,
}

impl CurrentFile {
    pub fn at(position: Lsn, file_size: u64) -> Option<CurrentFile> {
        Some(CurrentFile { number: position.0.checked_div(file_size)? })
    }
}

/// The last result of [`before_cached`], with the start time of the server that it is about.
static CACHE: Mutex<Option<(String, CurrentFile, Option<IdleWal>)>> = Mutex::new(None);

/// For a running server, which is observed far more often than it begins a file.
pub async fn before_cached(data_dir: &Path, current: CurrentFile, start_time: &str) -> Result<Option<IdleWal>, Error> {
    let cached = CACHE.lock().unwrap_or_else(PoisonError::into_inner).clone();
    if let Some((cached_start_time, cached_file, idle)) = cached
        && cached_start_time == start_time
        && cached_file == current
    {
        return Ok(idle);
    }

    let idle = before(data_dir, current).await?;
    *CACHE.lock().unwrap_or_else(PoisonError::into_inner) = Some((start_time.to_owned(), current, idle));
    Ok(idle)
}

/// `None` if the previous file is full.
pub async fn before(data_dir: &Path, current: CurrentFile) -> Result<Option<IdleWal>, Error> {
    let wal = data_dir.join("pg_wal");
    let search = off_the_loop(move || find(&wal, current).map_err(Error::file("read", &wal)));
    let late = |_| Error::Other("the WAL cannot be read in time".into());
    tokio::time::timeout(TIME_LIMIT, search).await.map_err(late)?
}

fn find(wal: &Path, current: CurrentFile) -> io::Result<Option<IdleWal>> {
    let mut reader = Reader::open(wal, Lsn(0))?;
    let Some((page, rest)) = first_page(&reader, current)? else { return Ok(None) };

    // The record that ends on that page may be a commit.
    reader.position = page;
    reader.skip(rest);
    let start = Lsn(reader.position);
    let end = Lsn(current.number * reader.segment_size);

    let mut last_commit = start;
    let mut previous = None;
    while reader.position < end.0 {
        let Some(record) = reader.record()? else { return Ok(None) };
        if previous.is_some_and(|start| start != record.previous) {
            return Ok(None); // The rest could have any commit.
        }
        if record.is_commit() {
            last_commit = Lsn(record.end);
        }
        previous = Some(record.start);
    }
    Ok(Some(IdleWal { start, last_commit, end }))
}

/// Goes back by [`MOST_USED`], or as far as there are files. Returns the page, and how much of a record it begins with.
fn first_page(reader: &Reader, current: CurrentFile) -> io::Result<Option<(u64, u64)>> {
    let mut found = None;
    let mut allowed = MOST_USED;
    for number in (0..current.number).rev() {
        let Some(path) = reader.segments.get(&number) else { break };
        let file = File::open(path)?;
        let start = number * reader.segment_size;
        let used = used_bytes(&file, start, reader.segment_size);
        if used == reader.segment_size && found.is_none() {
            return Ok(None);
        }

        let offset = used.saturating_sub(allowed);
        let Some(rest) = continuation(&file, start, offset) else { break };
        found = Some((start + offset, rest));
        allowed -= used - offset;
        if allowed == 0 {
            break;
        }
    }
    Ok(found)
}

/// The size of the pages that have a header, in the file that begins at the position `start`.
fn used_bytes(file: &File, start: u64, file_size: u64) -> u64 {
    let mut last_used = 0;
    let mut first_unused = file_size / PAGE;
    while last_used + 1 < first_unused {
        let page = last_used.midpoint(first_unused);
        match continuation(file, start, page * PAGE) {
            Some(_) => last_used = page,
            None => first_unused = page,
        }
    }
    first_unused * PAGE
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::branch::{LONG_HEADER, RECORD};
    use crate::postgres::wal_files::reader::{SWITCH, XLOG};
    use crate::postgres::wal_files::sample::{ABORT, COMMIT, INSERT, SIZE, Wal};

    impl Wal {
        fn switch(&mut self) {
            self.add((XLOG, SWITCH), RECORD);
            self.bytes.resize(self.bytes.len().next_multiple_of(SIZE as usize), 0);
        }

        fn idle(&self) -> Option<IdleWal> {
            let dir = tempfile::tempdir().unwrap();
            self.write(dir.path(), 1);
            // PostgreSQL has no such file, in which zeros would be a valid address.
            std::fs::remove_file(dir.path().join(format!("{:08X}{:016X}", 1, 0))).unwrap();
            find(dir.path(), CurrentFile::at(Lsn(self.bytes.len() as u64), SIZE).unwrap()).unwrap()
        }
    }

    #[test]
    fn the_last_commit_is_found_before_any_number_of_switches() {
        let mut wal = Wal::after_a_checkpoint(SIZE);
        wal.add(COMMIT, 34);
        wal.switch();
        let last_commit = wal.add(COMMIT, 20_000);
        for _ in 0..20 {
            wal.add(INSERT, 59);
            wal.add(ABORT, 34);
            wal.switch();
        }
        // This one is in the current file, so it counts as lag.
        wal.add(COMMIT, 34);
        assert_eq!(wal.idle(), Some(IdleWal { start: Lsn(SIZE), last_commit, end: Lsn(22 * SIZE) }));
    }

    #[test]
    fn a_large_transaction_before_a_switch_is_not_idle() {
        let mut wal = Wal::after_a_checkpoint(SIZE);
        let mut end = Lsn(0);
        for _ in 0..2500 {
            end = wal.add(INSERT, 1000);
        }
        wal.switch();

        let idle = wal.idle().unwrap();
        assert_eq!(idle.last_commit, idle.start);
        assert!((MOST_USED - 2 * PAGE..=MOST_USED).contains(&end.since(idle.start)), "{idle:?}");
    }

    #[test]
    fn a_full_file_has_no_padding() {
        let mut wal = Wal::after_a_checkpoint(SIZE);
        wal.switch();
        wal.add(INSERT, SIZE as u32);
        assert_eq!(wal.idle(), None);
    }

    #[test]
    fn damaged_records_may_hide_a_commit() {
        let mut wal = Wal::after_a_checkpoint(SIZE);
        wal.add(COMMIT, 34);
        wal.switch();
        assert!(wal.idle().is_some());
        wal.bytes[(SIZE + LONG_HEADER) as usize] += 8;
        assert_eq!(wal.idle(), None);
    }
}
