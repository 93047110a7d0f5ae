//! Checks whether other records have taken the place of WAL that was flushed or replayed.

use std::fs::File;
use std::io;
use std::path::Path;

use super::end::wal_end;
use super::reader::{Reader, continuation};
use crate::cluster::Lsn;
use crate::decide::WalReading;
use crate::postgres::branch::PAGE;
use crate::postgres::off_the_loop;

/// Looks for positions that were once the end of this node's flushed WAL.
pub async fn look_for(data_dir: &Path, positions: Vec<Lsn>) -> WalReading {
    let end = wal_end(data_dir).await.inspect_err(|error| tracing::warn!("{error}")).ok();

    let wal = data_dir.join("pg_wal");
    let mut passed = positions.clone();
    passed.retain(|position| end.is_some_and(|end| *position < end.position));
    let overwritten = off_the_loop(move || {
        passed.retain(|position| is_overwritten(&wal, position.0).unwrap_or(false));
        Ok(passed)
    });
    WalReading { positions, end, overwritten: overwritten.await.unwrap_or_default() }
}

/// Whether the record that a standby has replayed last is in none of its files any more. False if that cannot be told.
pub async fn lacks_replayed_record(data_dir: &Path, replayed: Lsn) -> bool {
    let wal = data_dir.join("pg_wal");
    let lacks = off_the_loop(move || Ok(is_overwritten_on_all_timelines(&wal, replayed.0).unwrap_or(false)));
    lacks.await.unwrap_or(false)
}

/// A standby can have received the file of a timeline that it does not replay.
fn is_overwritten_on_all_timelines(wal: &Path, position: u64) -> io::Result<bool> {
    let mut reader = Reader::open(wal, Lsn(0))?;
    let number = position / reader.segment_size;
    let newest_name = reader.segments.get(&number).and_then(|path| path.file_name()?.to_str());
    let Some(digits) = newest_name.and_then(|name| name.get(8..)).map(str::to_owned) else { return Ok(false) };

    for entry in std::fs::read_dir(wal)? {
        let entry = entry?;
        if entry.file_name().to_str().and_then(|name| name.get(8..)) != Some(&digits) {
            continue;
        }
        reader.segments.insert(number, entry.path());
        reader.file = None;
        if !has_other_records(&mut reader, position)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn is_overwritten(wal: &Path, position: u64) -> io::Result<bool> {
    has_other_records(&mut Reader::open(wal, Lsn(0))?, position)
}

/// Whether this WAL cannot have been flushed up to exactly `position`. A flush ends after a record or a page, and never
/// in the unused rest of a file. False if the file is gone.
fn has_other_records(reader: &mut Reader, position: u64) -> io::Result<bool> {
    let offset = position % reader.segment_size;
    let start = position - offset;
    let Some(path) = reader.segments.get(&(position / reader.segment_size)) else { return Ok(false) };
    let file = File::open(path)?;
    if offset == 0 || continuation(&file, start, 0).is_none() {
        return Ok(false);
    }

    let page = (offset - 1) / PAGE * PAGE;
    let Some(rest) = continuation(&file, start, page) else { return Ok(true) };
    reader.position = start + page;
    reader.skip_page_header();
    if position.is_multiple_of(PAGE) || position == reader.position {
        return Ok(false);
    }

    reader.skip(rest);
    let mut end = reader.position.next_multiple_of(8);
    while end < position
        && let Some(record) = reader.record()?
    {
        end = record.end.next_multiple_of(8);
    }
    Ok(end != position)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::wal_files::sample::{COMMIT, SIZE, Wal};

    #[test]
    fn a_position_is_overwritten_unless_a_flush_could_have_ended_there() {
        let mut wal = Wal::after_a_checkpoint(0);
        let ends = [34, 20_000, 59].map(|length| wal.add(COMMIT, length).0.next_multiple_of(8));
        let dir = tempfile::tempdir().unwrap();
        wal.write(dir.path(), 1);

        for position in ends.into_iter().chain([PAGE, SIZE, 3 * SIZE + 96]) {
            assert!(!is_overwritten(dir.path(), position).unwrap(), "{position}");
        }
        for position in ends.map(|end| end + 8).into_iter().chain([PAGE + 96, 10 * PAGE]) {
            assert!(is_overwritten(dir.path(), position).unwrap(), "{position}");
        }
    }

    #[test]
    fn a_replayed_record_can_be_in_the_file_of_any_timeline() {
        let dir = tempfile::tempdir().unwrap();
        let write = |timeline, length| {
            let mut wal = Wal::after_a_checkpoint(0);
            let end = wal.add(COMMIT, length);
            wal.write(dir.path(), timeline);
            end.0.next_multiple_of(8)
        };
        let is_lost = |position| is_overwritten_on_all_timelines(dir.path(), position).unwrap();

        let ends = [write(1, 34), write(2, 90)];
        assert_eq!(ends.map(is_lost), [false, false]);
        write(1, 200);
        assert_eq!(ends.map(is_lost), [true, false]);
    }
}
