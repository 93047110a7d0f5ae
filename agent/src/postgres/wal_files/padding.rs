//! Finds the padding that WAL switches have left: after `archive_timeout`, a backup, or the shutdown of a primary that archives.
//!
//! PostgreSQL fills the rest of the file with zeros, including the headers of the pages. Every used page has a header.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::cluster::{Lsn, Padding};
use crate::postgres::{branch, off_the_loop};

/// How many files are examined. The padding in earlier ones counts as lag.
const FILES: u64 = 16;
/// Where the header of a file has the size of its pages.
const PAGE_SIZE_OFFSET: u64 = 36;
/// A slow disk must not delay what the agent is really asking for.
const TIME_LIMIT: Duration = Duration::from_secs(1);

/// The WAL file that a primary is writing. The files before it no longer change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CurrentFile {
    timeline: u32,
    number: u64,
    size: u64,
}

impl CurrentFile {
    pub fn at(timeline: u32, position: Lsn, size: u64) -> Option<CurrentFile> {
        Some(CurrentFile { timeline, number: position.0.checked_div(size)?, size })
    }
}

/// The last result of [`before_cached`], with the start time of the server that it is about.
static CACHE: Mutex<Option<(String, CurrentFile, Vec<Padding>)>> = Mutex::new(None);

/// For a running server, which is observed far more often than it begins a file.
pub async fn before_cached(data_dir: &Path, current: CurrentFile, start_time: &str) -> Vec<Padding> {
    let cached = CACHE.lock().unwrap_or_else(PoisonError::into_inner).clone();
    if let Some((cached_start_time, cached_file, padding)) = cached
        && cached_start_time == start_time
        && cached_file == current
    {
        return padding;
    }

    let padding = before(data_dir, current).await;
    *CACHE.lock().unwrap_or_else(PoisonError::into_inner) = Some((start_time.to_owned(), current, padding.clone()));
    padding
}

/// A file that cannot be read counts as full.
pub async fn before(data_dir: &Path, current: CurrentFile) -> Vec<Padding> {
    let wal = data_dir.join("pg_wal");
    let search = off_the_loop(move || Ok(find(&wal, current)));
    match tokio::time::timeout(TIME_LIMIT, search).await {
        Ok(Ok(padding)) => padding,
        Ok(Err(_)) | Err(_) => Vec::new(),
    }
}

fn find(wal: &Path, current: CurrentFile) -> Vec<Padding> {
    let mut found = Vec::new();
    for number in current.number.saturating_sub(FILES)..current.number {
        let path = wal.join(branch::segment_name(current.timeline, number, current.size));
        let start_of_file = number * current.size;
        if let Ok(used) = used_bytes(&path, current.size)
            && used < current.size
        {
            found.push(Padding { start: Lsn(start_of_file + used), end: Lsn(start_of_file + current.size) });
        }
    }
    found
}

/// The size of the pages that have a header.
fn used_bytes(path: &Path, file_size: u64) -> io::Result<u64> {
    let file = File::open(path)?;
    let page_size = u64::from(read_number(&file, PAGE_SIZE_OFFSET)?);
    if page_size == 0 || !file_size.is_multiple_of(page_size) {
        return Err(io::ErrorKind::InvalidData.into());
    }

    let mut last_used = 0;
    let mut first_unused = file_size / page_size;
    while last_used + 1 < first_unused {
        let page = last_used.midpoint(first_unused);
        if read_number(&file, page * page_size)? == 0 {
            first_unused = page;
        } else {
            last_used = page;
        }
    }
    Ok(first_unused * page_size)
}

fn read_number(file: &File, offset: u64) -> io::Result<u32> {
    let mut bytes = [0; 4];
    file.read_exact_at(&mut bytes, offset)?;
    Ok(u32::from_ne_bytes(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIZE: u64 = 1 << 20;
    const PAGE: usize = 8192;

    fn write_file(wal: &Path, number: u64, used_pages: usize) {
        let mut bytes = vec![0; SIZE as usize];
        for page in bytes.chunks_mut(PAGE).take(used_pages) {
            page[..2].copy_from_slice(&0xD110_u16.to_ne_bytes());
            page[36..40].copy_from_slice(&(PAGE as u32).to_ne_bytes());
        }
        std::fs::write(wal.join(branch::segment_name(1, number, SIZE)), bytes).unwrap();
    }

    #[test]
    fn only_the_empty_pages_of_completed_files_are_padding() {
        let wal = tempfile::tempdir().unwrap();
        for (number, used_pages) in [(2, 1), (3, 128), (4, 0), (6, 127), (7, 5)] {
            write_file(wal.path(), number, used_pages);
        }

        let current = CurrentFile::at(1, Lsn(7 * SIZE + 40), SIZE).unwrap();
        let expected = [
            Padding { start: Lsn(2 * SIZE + 8192), end: Lsn(3 * SIZE) },
            Padding { start: Lsn(7 * SIZE - 8192), end: Lsn(7 * SIZE) },
        ];
        assert_eq!(find(wal.path(), current), expected);
    }
}
