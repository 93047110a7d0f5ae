//! Finds the header of the last record, which can be compared with another node's WAL.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::reader::{Reader, continuation, timeline_of};
use crate::cluster::Lsn;
use crate::postgres::branch::{PAGE, RECORD};

/// The first bytes of a record, and where they are.
pub struct RecordHeader {
    pub timeline: u32,
    pub start: Lsn,
    pub segment_size: u64,
    pub bytes: Vec<u8>,
}

/// The last header that lies within one page. The rest of its record may be torn.
pub fn last_header(wal: &Path) -> io::Result<Option<RecordHeader>> {
    let mut reader = Reader::open(wal, Lsn(0))?;
    let segment_size = reader.segment_size;

    for (path, file_start) in reader.newest_files_first() {
        let file = File::open(&path)?;
        if continuation(&file, file_start, 0).is_none() {
            continue;
        }
        for offset in (0..segment_size / PAGE).rev().map(|page| page * PAGE) {
            let Some(rest) = continuation(&file, file_start, offset) else { continue };
            let Some(start) = reader.last_start_on(file_start + offset, rest)? else { continue };
            let mut bytes = vec![0; RECORD as usize];
            file.read_exact_at(&mut bytes, start - file_start)?;
            return Ok(Some(RecordHeader { timeline: timeline_of(&path), start: Lsn(start), segment_size, bytes }));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::wal_files::sample::{COMMIT, INSERT, SIZE, Wal};

    #[test]
    fn the_last_header_is_the_last_one_within_a_page() {
        let last_start = |wal: &Wal| {
            let dir = tempfile::tempdir().unwrap();
            wal.write(dir.path(), 1);
            let header = last_header(dir.path()).unwrap().unwrap();
            assert_eq!(header.bytes, wal.bytes[header.start.0 as usize..][..RECORD as usize]);
            header.start.0
        };

        let mut wal = Wal::after_a_checkpoint(0);
        let until_the_last_8_bytes = (PAGE - 8 - 160) as u32;
        wal.add(INSERT, until_the_last_8_bytes);
        wal.add(COMMIT, 34);
        assert_eq!(last_start(&wal), 160, "the commit's header is on two pages");

        for length in [34, 20_000, 2 * SIZE as u32] {
            wal.add(INSERT, length);
            assert_eq!(last_start(&wal), wal.previous, "{length}");
        }
    }
}
