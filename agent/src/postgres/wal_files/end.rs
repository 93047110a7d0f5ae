//! Finds the end of the WAL.

use std::fs::File;
use std::io;
use std::path::Path;

use super::reader::{Reader, continuation, timeline_of};
use crate::cluster::Lsn;
use crate::decide::WalEnd;
use crate::postgres::branch::{PAGE, RECORD, segment_size};
use crate::postgres::{Error, off_the_loop};

/// The end of the WAL. A torn record counts in full, since a part of it may have been flushed and sent.
pub async fn wal_end(data_dir: &Path) -> Result<WalEnd, Error> {
    let wal = data_dir.join("pg_wal");
    off_the_loop(move || find_end(&wal).map_err(|error| Error::Other(format!("cannot read the WAL: {error}")))).await
}

/// Reads only the last pages, however much there is to replay.
fn find_end(wal: &Path) -> io::Result<WalEnd> {
    if wal.with_file_name("backup_label").exists() && segment_size(wal).is_none() {
        // A backup that needs the archive.
        return Ok(WalEnd::default());
    }
    let mut reader = Reader::open(wal, Lsn(0))?;
    for (path, start) in reader.newest_files_first() {
        let file = File::open(&path)?;
        if continuation(&file, start, 0).is_none() {
            continue;
        }
        let offsets = (0..reader.segment_size / PAGE).rev().map(|page| page * PAGE);
        let mut end = 0;
        // A record that ends the file can begin on the last page but one.
        for (page, rest) in offsets.filter_map(|at| Some((start + at, continuation(&file, start, at)?))).take(2) {
            end = end.max(reader.end_from(page, rest)?);
        }
        // The rest of the page may have the beginning of a torn header.
        let page_end = end.next_multiple_of(PAGE);
        let end = end.next_multiple_of(8);
        let position = Lsn(if page_end - end < RECORD.into() { page_end } else { end });
        return Ok(WalEnd { timeline: timeline_of(&path), position });
    }
    Err(io::Error::other("no file has a valid header"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::wal_files::reader::{SWITCH, XLOG};
    use crate::postgres::wal_files::sample::{INSERT, SIZE, Wal};

    #[test]
    fn the_end_includes_a_torn_record_and_a_switch_but_no_recycled_file() {
        let dir = tempfile::tempdir().unwrap();
        let mut wal = Wal::after_a_checkpoint(SIZE);
        assert!(find_end(&dir.path().join("pg_wal")).is_err());
        std::fs::write(dir.path().join("backup_label"), "").unwrap();
        assert_eq!(find_end(&dir.path().join("pg_wal")).unwrap(), WalEnd::default());
        std::fs::write(dir.path().join(format!("{:08X}{:016X}", 2, 5)), vec![7; SIZE as usize]).unwrap();
        let end = |wal: &Wal| {
            wal.write(dir.path(), 2);
            find_end(dir.path()).unwrap()
        };
        let position = wal.add(INSERT, 20_000);
        wal.bytes.truncate((SIZE + PAGE) as usize);
        assert_eq!(end(&wal), WalEnd { timeline: 2, position });
        // Crash recovery goes on at the first missing page.
        let position = wal.add(INSERT, 40_000);
        assert_eq!(end(&wal).position, position);
        wal.add((XLOG, SWITCH), RECORD);
        assert_eq!(end(&wal).position, Lsn(2 * SIZE));
    }
}
