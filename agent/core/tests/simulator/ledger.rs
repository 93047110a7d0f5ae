//! The acknowledged commits. In synchronous mode, the WAL of each acknowledged commit must contain all earlier ones, so
//! it is enough to remember the newest.

use crate::wal::{Wal, WalPoint};

pub struct Ledger {
    /// The newest acknowledged commit.
    newest: WalPoint,
    /// The number of acknowledged commits, and the time of the last one.
    pub count: u64,
    pub last: u64,
    /// The longest time between two of them, since a scenario has last reset it.
    pub longest_pause: u64,
    /// Acknowledged commits must survive (synchronous mode).
    pub durable: bool,
}

impl Ledger {
    pub fn new(wal: &Wal, durable: bool) -> Ledger {
        Ledger { newest: wal.root(), count: 0, last: 0, longest_pause: 0, durable }
    }

    pub fn newest(&self) -> WalPoint {
        self.newest
    }

    /// Records that a commit was acknowledged to its client.
    pub fn acknowledge(&mut self, wal: &Wal, point: WalPoint, now: u64) -> Result<(), String> {
        self.count += 1;
        self.longest_pause = self.longest_pause.max(now - self.last);
        self.last = now;
        if wal.contains(point, self.newest) {
            self.newest = point;
        } else if self.durable && !wal.contains(self.newest, point) {
            return Err(format!("its WAL lacks the acknowledged commit that ends at {}", wal.end(self.newest)));
        } else if !self.durable {
            self.newest = point;
        }
        Ok(())
    }
}
