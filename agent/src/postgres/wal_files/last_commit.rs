//! Finds the last commit in the WAL of a primary that has ended without a shutdown checkpoint.
//!
//! A standby cannot be expected to have the rest of the WAL: the files can have records that were never flushed, and so
//! never sent. Checksums are not verified, because a torn record only makes the result later than necessary.

use std::io;
use std::path::Path;

use super::reader::{CHECKPOINTS, Reader, XLOG};
use crate::cluster::Lsn;
use crate::postgres::{Error, off_the_loop};

/// The end of the last commit record, or of the record at `checkpoint` if none follows it.
pub async fn find(data_dir: &Path, checkpoint: Lsn) -> Result<Lsn, Error> {
    let wal = data_dir.join("pg_wal");
    let unreadable = move |error| Error::Other(format!("cannot read the WAL after {checkpoint}: {error}"));
    off_the_loop(move || scan(&wal, checkpoint).map_err(unreadable)).await
}

fn scan(wal: &Path, checkpoint: Lsn) -> io::Result<Lsn> {
    let mut reader = Reader::open(wal, checkpoint)?;
    let first = reader.record()?.filter(|first| first.manager == XLOG && CHECKPOINTS.contains(&first.kind));
    let mut record = first.ok_or_else(|| io::Error::other("there is no checkpoint record"))?;
    let mut last = record.end;
    // A recycled file has old records, which name other predecessors.
    while let Some(next) = reader.record()?.filter(|next| next.previous == record.start) {
        if next.is_commit() {
            last = next.end;
        }
        record = next;
    }
    Ok(Lsn(last))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::branch::{PAGE, RECORD};
    use crate::postgres::wal_files::reader::SWITCH;
    use crate::postgres::wal_files::sample::{ABORT, COMMIT, INSERT, SIZE, Wal};

    impl Wal {
        fn last_commit(&self, checkpoint: u64) -> io::Result<Lsn> {
            let dir = tempfile::tempdir().unwrap();
            self.write(dir.path(), 1);
            scan(dir.path(), Lsn(checkpoint))
        }
    }

    #[test]
    fn only_commits_count_after_the_checkpoint() {
        let mut wal = Wal::after_a_checkpoint(96);
        wal.add(INSERT, 59);
        assert_eq!(wal.last_commit(96).unwrap(), Lsn(96 + 114));
        let commit = wal.add(COMMIT, 34);
        wal.add(INSERT, 20_000);
        wal.add(ABORT, 34);
        assert_eq!(wal.last_commit(96).unwrap(), commit);
    }

    #[test]
    fn a_record_can_cross_a_page_or_a_file_at_any_byte() {
        for (boundary, before) in [PAGE, SIZE].into_iter().flat_map(|it| (0..=56).step_by(8).map(move |n| (it, n))) {
            let checkpoint = boundary - before - 120;
            let mut wal = Wal::after_a_checkpoint(checkpoint);
            for length in [48, 30_001, 34] {
                let commit = wal.add(COMMIT, length);
                assert_eq!(wal.last_commit(checkpoint).unwrap(), commit, "{before} before {boundary}");
            }
        }
    }

    #[test]
    fn the_wal_continues_after_a_switch_and_on_a_new_timeline() {
        let dir = tempfile::tempdir().unwrap();
        let mut wal = Wal::after_a_checkpoint(96);
        wal.write(dir.path(), 1);
        wal.add((XLOG, SWITCH), RECORD);
        wal.bytes.resize(SIZE as usize, 0);
        let commit = wal.add(COMMIT, 34);
        wal.write(dir.path(), 2);
        assert_eq!(scan(dir.path(), Lsn(96)).unwrap(), commit);
    }

    #[test]
    fn old_records_of_a_recycled_file_do_not_count() {
        let mut wal = Wal::after_a_checkpoint(96);
        let commit = wal.add(COMMIT, 34);
        wal.previous = 64;
        wal.add(COMMIT, 34);
        assert_eq!(wal.last_commit(96).unwrap(), commit);
    }

    #[test]
    fn without_the_checkpoint_record_nothing_is_known() {
        let mut wal = Wal::after_a_checkpoint(96);
        wal.add(COMMIT, 34);
        for wrong in [216, 4096, SIZE + 96] {
            assert!(wal.last_commit(wrong).is_err());
        }
    }
}
