//! Finds the last commit in the WAL of a primary that has ended without a shutdown checkpoint, and the end of the WAL.
//!
//! A standby cannot be expected to have the rest of the WAL: the files can have records that were never flushed, and so
//! never sent. Checksums are not verified, because a torn record only makes the result later than necessary.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::branch::{HEADER, LONG_HEADER, PAGE, RECORD, segment_size};
use super::{Error, off_the_loop};
use crate::cluster::Lsn;
use crate::decide::{WalEnd, WalReading};

/// Resource managers, and the kinds of their records.
const XLOG: u8 = 0;
const CHECKPOINTS: [u8; 2] = [0x00, 0x10];
const SWITCH: u8 = 0x40;
const TRANSACTION: u8 = 1;
/// COMMIT, PREPARE, COMMIT PREPARED and ROLLBACK PREPARED.
const COMMITS: [u8; 4] = [0x00, 0x10, 0x30, 0x40];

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
        if next.manager == TRANSACTION && COMMITS.contains(&(next.kind & 0x70)) {
            last = next.end;
        }
        record = next;
    }
    Ok(Lsn(last))
}

/// The end of the WAL. A torn record counts in full, since a part of it may have been flushed and sent.
pub async fn wal_end(data_dir: &Path) -> Result<WalEnd, Error> {
    let wal = data_dir.join("pg_wal");
    off_the_loop(move || find_end(&wal).map_err(|error| Error::Other(format!("cannot read the WAL: {error}")))).await
}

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
pub(super) async fn lacks_replayed_record(data_dir: &Path, replayed: Lsn) -> bool {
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

/// Reads only the last pages, however much there is to replay.
fn find_end(wal: &Path) -> io::Result<WalEnd> {
    if wal.with_file_name("backup_label").exists() && segment_size(wal).is_none() {
        // A backup that needs the archive.
        return Ok(WalEnd::default());
    }
    let mut reader = Reader::open(wal, Lsn(0))?;
    let mut files: Vec<_> = reader.segments.iter().map(|(number, path)| (path.clone(), *number)).collect();
    files.sort();
    for (path, number) in files.into_iter().rev() {
        let (file, start) = (File::open(&path)?, number * reader.segment_size);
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
        let (end, page_end) = (end.next_multiple_of(8), end.next_multiple_of(PAGE));
        let position = Lsn(if page_end - end < RECORD.into() { page_end } else { end });
        return Ok(WalEnd { timeline: timeline_of(&path), position });
    }
    Err(io::Error::other("no file has a valid header"))
}

fn timeline_of(path: &Path) -> u32 {
    path.file_name().and_then(|name| u32::from_str_radix(name.to_str()?.get(..8)?, 16).ok()).unwrap_or_default()
}

/// The first bytes of a record, and where they are.
pub(super) struct RecordHeader {
    pub timeline: u32,
    pub start: Lsn,
    pub segment_size: u64,
    pub bytes: Vec<u8>,
}

/// The last header that lies within one page. The rest of its record may be torn.
pub(super) fn last_header(wal: &Path) -> io::Result<Option<RecordHeader>> {
    let mut reader = Reader::open(wal, Lsn(0))?;
    let segment_size = reader.segment_size;
    let mut files: Vec<_> = reader.segments.iter().map(|(number, path)| (path.clone(), *number)).collect();
    files.sort();

    for (path, number) in files.into_iter().rev() {
        let (file, file_start) = (File::open(&path)?, number * segment_size);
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

/// How much of a record is left when a page begins. `None` if the page is unused, or has its address from before the recycling.
fn continuation(file: &File, start: u64, offset: u64) -> Option<u64> {
    let mut header = [0; HEADER as usize];
    file.read_exact_at(&mut header, offset).ok()?;
    let rest = u32::from_ne_bytes(*header[16..].first_chunk()?);
    (header[8..16] == (start + offset).to_ne_bytes()).then_some(rest.into())
}

/// The fields of `XLogRecord` that matter here.
struct Record {
    start: u64,
    end: u64,
    previous: u64,
    manager: u8,
    kind: u8,
}

struct Reader {
    /// The files by their number. Of two timelines the newer one counts, which also has the records before it began.
    segments: BTreeMap<u64, PathBuf>,
    segment_size: u64,
    position: u64,
    /// The open file, and the position of its next byte.
    file: Option<(BufReader<File>, u64)>,
}

impl Reader {
    fn open(wal: &Path, start: Lsn) -> io::Result<Reader> {
        let segment_size = segment_size(wal).ok_or_else(|| io::Error::other("there is no WAL file"))?;
        let mut names = std::fs::read_dir(wal)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()?;
        names.sort();
        let number = |name: &str| {
            let digits = u64::from_str_radix(name.get(8..).filter(|digits| digits.len() == 16)?, 16).ok()?;
            Some((digits >> 32) * ((1 << 32) / segment_size) + (digits & 0xFFFF_FFFF))
        };
        let mut segments = BTreeMap::new();
        for name in names {
            if let Some(number) = name.to_str().and_then(number) {
                segments.insert(number, wal.join(name));
            }
        }
        Ok(Reader { segments, segment_size, position: start.0, file: None })
    }

    /// The next record; `None` at the end of the WAL.
    fn record(&mut self) -> io::Result<Option<Record>> {
        self.position = self.position.next_multiple_of(8);
        self.skip_page_header();
        let start = self.position;
        let (mut length, mut previous, mut kind) = ([0; 8], [0; 8], [0; 8]);
        // The header can continue on the next page, but only after a multiple of 8 bytes.
        for part in [&mut length, &mut previous, &mut kind] {
            if !self.read(part)? {
                return Ok(None);
            }
        }
        let length = u32::from_ne_bytes([length[0], length[1], length[2], length[3]]);
        let Some(left) = length.checked_sub(RECORD).map(u64::from) else { return Ok(None) };
        self.skip(left);
        let (manager, kind, previous) = (kind[1], kind[0] & 0xF0, u64::from_ne_bytes(previous));
        let record = Record { start, end: self.position, previous, manager, kind };
        if (manager, kind) == (XLOG, SWITCH) {
            self.position = self.position.next_multiple_of(self.segment_size);
        }
        Ok(Some(record))
    }

    /// The end of the records that follow each other from `page` on, which begins with the `rest` of one.
    fn end_from(&mut self, page: u64, rest: u64) -> io::Result<u64> {
        (self.position, self.file) = (page, None);
        self.skip(rest);
        let (mut end, mut previous) = (self.position, None);
        while let Some(record) = self.record()?.filter(|it| previous.is_none_or(|start| start == it.previous)) {
            (end, previous) = (self.position, Some(record.start));
        }
        Ok(end)
    }

    /// The start of the last record whose whole header is on `page`, which begins with the `rest` of one.
    fn last_start_on(&mut self, page: u64, rest: u64) -> io::Result<Option<u64>> {
        if rest >= PAGE {
            return Ok(None);
        }

        (self.position, self.file) = (page, None);
        self.skip(rest);
        let mut last = None;
        while let Some(record) = self.record()?
            && last.is_none_or(|start| start == record.previous)
            && record.start + u64::from(RECORD) <= page + PAGE
        {
            last = Some(record.start);
        }
        Ok(last)
    }

    /// Skips the bytes of a record.
    fn skip(&mut self, mut left: u64) {
        while left > 0 {
            self.skip_page_header();
            let on_this_page = left.min(PAGE - self.position % PAGE);
            (self.position, left) = (self.position + on_this_page, left - on_this_page);
        }
    }

    fn skip_page_header(&mut self) {
        if self.position.is_multiple_of(self.segment_size) {
            self.position += LONG_HEADER;
        } else if self.position.is_multiple_of(PAGE) {
            self.position += HEADER;
        }
    }

    /// False if there is no file for this position.
    fn read(&mut self, bytes: &mut [u8; 8]) -> io::Result<bool> {
        self.skip_page_header();
        let number = self.position / self.segment_size;
        let (mut file, next) = match self.file.take().filter(|(_, next)| (next - 1) / self.segment_size == number) {
            Some(open) => open,
            None => {
                let Some(path) = self.segments.get(&number) else { return Ok(false) };
                (BufReader::new(File::open(path)?), number * self.segment_size)
            }
        };
        file.seek_relative((self.position - next) as i64)?;
        file.read_exact(bytes)?;
        self.position += 8;
        self.file = Some((file, self.position));
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIZE: u64 = 1 << 20;
    const CHECKPOINT: (u8, u8) = (XLOG, 0x10);
    /// With the flag for more information.
    const COMMIT: (u8, u8) = (TRANSACTION, 0x80);
    const ABORT: (u8, u8) = (TRANSACTION, 0x20);
    const INSERT: (u8, u8) = (10, 0x00);

    /// WAL that begins at position 0.
    struct Wal {
        bytes: Vec<u8>,
        previous: u64,
    }

    impl Wal {
        fn after_a_checkpoint(at: u64) -> Wal {
            let mut wal = Wal { bytes: vec![0; at as usize], previous: 0 };
            wal.add(CHECKPOINT, 114);
            wal
        }

        /// Returns the end of the record.
        fn add(&mut self, (manager, kind): (u8, u8), length: u32) -> Lsn {
            let mut record =
                [&length.to_ne_bytes()[..], &[7; 4], &self.previous.to_ne_bytes(), &[kind, manager]].concat();
            record.resize(length as usize, 7);
            self.bytes.resize(self.bytes.len().next_multiple_of(8), 0);
            for (index, byte) in record.into_iter().enumerate() {
                let at = self.bytes.len() as u64;
                if at.is_multiple_of(PAGE) {
                    let rest = if index == 0 { 0 } else { length - index as u32 };
                    self.bytes.extend([&[9; 8][..], &at.to_ne_bytes(), &rest.to_ne_bytes()].concat());
                    self.bytes.resize((at + if at.is_multiple_of(SIZE) { LONG_HEADER } else { HEADER }) as usize, 9);
                }
                if index == 0 {
                    self.previous = self.bytes.len() as u64;
                }
                self.bytes.push(byte);
            }
            Lsn(self.bytes.len() as u64)
        }

        fn write(&self, dir: &Path, timeline: u32) {
            for (number, bytes) in self.bytes.chunks(SIZE as usize).enumerate() {
                let bytes = [bytes, &vec![0; SIZE as usize - bytes.len()]].concat();
                std::fs::write(dir.join(format!("{timeline:08X}{number:016X}")), bytes).unwrap();
            }
        }

        fn last_commit(&self, checkpoint: u64) -> io::Result<Lsn> {
            let dir = tempfile::tempdir().unwrap();
            self.write(dir.path(), 1);
            scan(dir.path(), Lsn(checkpoint))
        }
    }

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
        let (dir, mut wal) = (tempfile::tempdir().unwrap(), Wal::after_a_checkpoint(96));
        wal.write(dir.path(), 1);
        wal.add((XLOG, SWITCH), RECORD);
        wal.bytes.resize(SIZE as usize, 0);
        let commit = wal.add(COMMIT, 34);
        wal.write(dir.path(), 2);
        assert_eq!(scan(dir.path(), Lsn(96)).unwrap(), commit);
    }

    #[test]
    fn the_end_includes_a_torn_record_and_a_switch_but_no_recycled_file() {
        let (dir, mut wal) = (tempfile::tempdir().unwrap(), Wal::after_a_checkpoint(SIZE));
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
