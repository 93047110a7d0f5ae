//! Writes WAL files for tests.

use std::path::Path;

use super::reader::{TRANSACTION, XLOG};
use crate::cluster::Lsn;
use crate::postgres::branch::{HEADER, LONG_HEADER, PAGE};

pub const SIZE: u64 = 1 << 20;
pub const CHECKPOINT: (u8, u8) = (XLOG, 0x10);
/// With the flag for more information.
pub const COMMIT: (u8, u8) = (TRANSACTION, 0x80);
pub const ABORT: (u8, u8) = (TRANSACTION, 0x20);
pub const INSERT: (u8, u8) = (10, 0x00);

/// WAL that begins at position 0.
pub struct Wal {
    pub bytes: Vec<u8>,
    pub previous: u64,
}

impl Wal {
    pub fn after_a_checkpoint(at: u64) -> Wal {
        let mut wal = Wal { bytes: vec![0; at as usize], previous: 0 };
        wal.add(CHECKPOINT, 114);
        wal
    }

    /// Returns the end of the record.
    pub fn add(&mut self, (manager, kind): (u8, u8), length: u32) -> Lsn {
        let mut record = [&length.to_ne_bytes()[..], &[7; 4], &self.previous.to_ne_bytes(), &[kind, manager]].concat();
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

    pub fn write(&self, dir: &Path, timeline: u32) {
        for (number, bytes) in self.bytes.chunks(SIZE as usize).enumerate() {
            let bytes = [bytes, &vec![0; SIZE as usize - bytes.len()]].concat();
            std::fs::write(dir.join(format!("{timeline:08X}{number:016X}")), bytes).unwrap();
        }
    }
}
