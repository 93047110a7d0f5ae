//! Reads the headers of WAL records, across pages and files. Checksums are not verified.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use crate::cluster::Lsn;
use crate::postgres::branch::{HEADER, LONG_HEADER, PAGE, RECORD, segment_size};

/// Resource managers, and the kinds of their records.
pub const XLOG: u8 = 0;
pub const CHECKPOINTS: [u8; 2] = [0x00, 0x10];
pub const SWITCH: u8 = 0x40;
pub const TRANSACTION: u8 = 1;
/// COMMIT, PREPARE, COMMIT PREPARED and ROLLBACK PREPARED.
const COMMITS: [u8; 4] = [0x00, 0x10, 0x30, 0x40];

pub fn timeline_of(path: &Path) -> u32 {
    path.file_name().and_then(|name| u32::from_str_radix(name.to_str()?.get(..8)?, 16).ok()).unwrap_or_default()
}

/// How much of a record is left when a page begins. `None` if the page is unused, or has its address from before the recycling.
pub fn continuation(file: &File, start: u64, offset: u64) -> Option<u64> {
    let mut header = [0; HEADER as usize];
    file.read_exact_at(&mut header, offset).ok()?;
    let rest = u32::from_ne_bytes(*header[16..].first_chunk()?);
    (header[8..16] == (start + offset).to_ne_bytes()).then_some(rest.into())
}

/// The fields of `XLogRecord` that matter here.
pub struct Record {
    pub start: u64,
    pub end: u64,
    pub previous: u64,
    pub manager: u8,
    pub kind: u8,
}

impl Record {
    pub fn is_commit(&self) -> bool {
        // The highest bit only announces more information.
        self.manager == TRANSACTION && COMMITS.contains(&(self.kind & 0x70))
    }
}

pub struct Reader {
    /// The files by their number. Of two timelines the newer one counts, which also has the records before it began.
    pub segments: BTreeMap<u64, PathBuf>,
    pub segment_size: u64,
    pub position: u64,
    /// The open file, and the position of its next byte.
    pub file: Option<(BufReader<File>, u64)>,
}

impl Reader {
    pub fn open(wal: &Path, start: Lsn) -> io::Result<Reader> {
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

    /// Each file with the position at which it begins.
    pub fn newest_files_first(&self) -> Vec<(PathBuf, u64)> {
        let files = self.segments.iter().map(|(number, path)| (path.clone(), number * self.segment_size));
        let mut files: Vec<_> = files.collect();
        files.sort();
        files.reverse();
        files
    }

    /// The next record; `None` at the end of the WAL.
    pub fn record(&mut self) -> io::Result<Option<Record>> {
        self.position = self.position.next_multiple_of(8);
        self.skip_page_header();
        let start = self.position;
        let mut length = [0; 8];
        let mut previous = [0; 8];
        let mut kind = [0; 8];
        // The header can continue on the next page, but only after a multiple of 8 bytes.
        for part in [&mut length, &mut previous, &mut kind] {
            if !self.read(part)? {
                return Ok(None);
            }
        }
        let length = u32::from_ne_bytes([length[0], length[1], length[2], length[3]]);
        let Some(left) = length.checked_sub(RECORD).map(u64::from) else { return Ok(None) };
        self.skip(left);
        let manager = kind[1];
        let kind = kind[0] & 0xF0;
        let previous = u64::from_ne_bytes(previous);
        let record = Record { start, end: self.position, previous, manager, kind };
        if (manager, kind) == (XLOG, SWITCH) {
            self.position = self.position.next_multiple_of(self.segment_size);
        }
        Ok(Some(record))
    }

    /// The end of the records that follow each other from `page` on, which begins with the `rest` of one.
    pub fn end_from(&mut self, page: u64, rest: u64) -> io::Result<u64> {
        self.position = page;
        self.file = None;
        self.skip(rest);
        let (mut end, mut previous) = (self.position, None);
        while let Some(record) = self.record()?.filter(|it| previous.is_none_or(|start| start == it.previous)) {
            (end, previous) = (self.position, Some(record.start));
        }
        Ok(end)
    }

    /// The start of the last record whose whole header is on `page`, which begins with the `rest` of one.
    pub fn last_start_on(&mut self, page: u64, rest: u64) -> io::Result<Option<u64>> {
        if rest >= PAGE {
            return Ok(None);
        }

        self.position = page;
        self.file = None;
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
    pub fn skip(&mut self, mut left: u64) {
        while left > 0 {
            self.skip_page_header();
            let on_this_page = left.min(PAGE - self.position % PAGE);
            (self.position, left) = (self.position + on_this_page, left - on_this_page);
        }
    }

    pub fn skip_page_header(&mut self) {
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
