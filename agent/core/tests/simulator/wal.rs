//! All WAL that was ever written, as a tree. A server's WAL is the path from the root to its last record. Two servers
//! that wrote different WAL at the same position are on two branches, even if the timeline numbers and the positions
//! are equal. So the model can detect differences that PostgreSQL cannot see.

use labrun_agent_core::cluster::{History, HistoryLine, Lsn};

/// A record, and all WAL before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WalPoint(u32);

/// A branch, created by a promotion. Two branches may have the same timeline number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Branch(u32);

struct Record {
    before: WalPoint,
    /// An earlier ancestor, and the number of records before this one. They make a search logarithmic (Myers, "An
    /// applicative random-access stack").
    jump: WalPoint,
    depth: u32,
    branch: Branch,
    end: u64,
}

struct BranchInfo {
    before: Branch,
    timeline: u32,
    /// Former timelines and where they ended, oldest first.
    history: Vec<(u32, u64)>,
}

pub struct Wal {
    records: Vec<Record>,
    branches: Vec<BranchInfo>,
}

/// The first WAL position of a new cluster.
const FIRST: u64 = 0x100_0000;

impl Wal {
    pub fn new() -> Wal {
        let root = Record { before: WalPoint(0), jump: WalPoint(0), depth: 0, branch: Branch(0), end: 0 };
        Wal { records: vec![root], branches: vec![BranchInfo { before: Branch(0), timeline: 0, history: Vec::new() }] }
    }

    /// The empty WAL.
    pub fn root(&self) -> WalPoint {
        WalPoint(0)
    }

    /// The first record of a new cluster.
    pub fn initdb(&mut self) -> WalPoint {
        self.branches.push(BranchInfo { before: Branch(0), timeline: 1, history: Vec::new() });
        let branch = Branch(self.branches.len() as u32 - 1);
        self.push(WalPoint(0), branch, FIRST)
    }

    /// Appends a record of `size` bytes after `tip`, on its timeline.
    pub fn append(&mut self, tip: WalPoint, size: u64) -> WalPoint {
        let branch = self.record(tip).branch;
        self.push(tip, branch, self.end(tip).0 + size)
    }

    /// Appends the end-of-recovery record after `tip`, which begins the new timeline `number`.
    pub fn branch(&mut self, tip: WalPoint, number: u32, size: u64) -> WalPoint {
        let before = self.record(tip).branch;
        let old = &self.branches[before.0 as usize];
        let mut history = old.history.clone();
        history.push((old.timeline, self.end(tip).0));
        self.branches.push(BranchInfo { before, timeline: number, history });
        let branch = Branch(self.branches.len() as u32 - 1);
        self.push(tip, branch, self.end(tip).0 + size)
    }

    fn push(&mut self, before: WalPoint, branch: Branch, end: u64) -> WalPoint {
        let last = self.record(before);
        let middle = self.record(last.jump);
        let depth = |point: WalPoint| self.record(point).depth;
        let even = last.depth - middle.depth == middle.depth - depth(middle.jump);
        let jump = if even { middle.jump } else { before };
        let record = Record { before, jump, depth: last.depth + 1, branch, end };
        self.records.push(record);
        WalPoint(self.records.len() as u32 - 1)
    }

    fn record(&self, point: WalPoint) -> &Record {
        &self.records[point.0 as usize]
    }

    fn info(&self, point: WalPoint) -> &BranchInfo {
        &self.branches[self.record(point).branch.0 as usize]
    }

    pub fn end(&self, point: WalPoint) -> Lsn {
        Lsn(self.record(point).end)
    }

    /// The start of the record.
    pub fn start(&self, point: WalPoint) -> Lsn {
        self.end(self.record(point).before)
    }

    pub fn before(&self, point: WalPoint) -> WalPoint {
        self.record(point).before
    }

    pub fn timeline(&self, point: WalPoint) -> u32 {
        self.info(point).timeline
    }

    /// False if `theirs` has a timeline with the same number as that of `mine`, but from another promotion (agent:
    /// `postgres::branch`).
    pub fn shares_timeline(&self, theirs: WalPoint, mine: WalPoint) -> bool {
        let ours = self.record(mine).branch;
        let mut branch = self.record(theirs).branch;
        while self.branches[branch.0 as usize].timeline > self.timeline(mine) {
            branch = self.branches[branch.0 as usize].before;
        }
        branch == ours || self.branches[branch.0 as usize].timeline != self.timeline(mine)
    }

    /// Whether `theirs` has other WAL in place of the record `mine`, before it leaves that timeline (agent: `postgres::fork`).
    pub fn has_other_record(&self, theirs: WalPoint, mine: WalPoint) -> bool {
        let switchpoint = self.history(theirs).switchpoint(self.timeline(mine));
        switchpoint.is_some_and(|at| self.start(mine) < at) && !self.contains(theirs, mine)
    }

    pub fn switchpoints(&self, point: WalPoint) -> &[(u32, u64)] {
        &self.info(point).history
    }

    /// Whether the WAL up to `tip` changes to a timeline newer than that of `point` before the end of `point`.
    pub fn branches_off_before(&self, tip: WalPoint, point: WalPoint) -> bool {
        let (history, newest) = (self.switchpoints(tip), self.timeline(tip));
        let next = history.iter().skip(1).map(|(timeline, _)| *timeline).chain([newest]);
        history.iter().zip(next).any(|((_, at), next)| *at < self.end(point).0 && next > self.timeline(point))
    }

    /// The content of the timeline's history file.
    pub fn history(&self, point: WalPoint) -> History {
        let line = |&(timeline, switchpoint): &(u32, u64)| HistoryLine {
            timeline,
            switchpoint: Lsn(switchpoint),
            reason: "no recovery target specified".into(),
            at: None,
            leader: None,
        };
        History(self.info(point).history.iter().map(line).collect())
    }

    /// Whether the WAL up to `tip` contains `point`.
    pub fn contains(&self, tip: WalPoint, point: WalPoint) -> bool {
        self.at(tip, self.end(point)) == point
    }

    /// The last record of `tip`'s WAL that ends at or before `position`.
    pub fn at(&self, tip: WalPoint, position: Lsn) -> WalPoint {
        let mut here = tip;
        while self.end(here) > position {
            let record = self.record(here);
            here = if self.end(record.jump) > position { record.jump } else { record.before };
        }
        here
    }

    /// The last common record.
    pub fn common(&self, one: WalPoint, other: WalPoint) -> WalPoint {
        let (mut one, mut other) = (one, other);
        while one != other {
            let (here, there) = (self.end(one), self.end(other));
            if here >= there {
                one = self.before(one);
            }
            if there >= here {
                other = self.before(other);
            }
        }
        one
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn branches_with_equal_numbers_and_positions_are_distinguished() {
        let mut wal = Wal::new();
        let first = wal.initdb();
        let tip = wal.append(first, 64);
        let (one, other) = (wal.branch(tip, 2, 40), wal.branch(tip, 2, 40));
        assert_eq!((wal.timeline(one), wal.end(one)), (wal.timeline(other), wal.end(other)));
        assert!(!wal.contains(one, other) && wal.contains(one, tip) && !wal.contains(tip, one));
        assert!(!wal.shares_timeline(one, other) && wal.shares_timeline(one, one) && wal.shares_timeline(one, tip));
        assert!(wal.shares_timeline(tip, one));
        assert_eq!(wal.common(one, other), tip);
        assert_eq!(wal.switchpoints(one), [(1, FIRST + 64)]);
        assert_eq!((wal.at(one, Lsn(FIRST + 70)), wal.start(one)), (tip, Lsn(FIRST + 64)));
        let newer = wal.branch(tip, 3, 40);
        assert!(
            wal.branches_off_before(newer, one)
                && !wal.branches_off_before(one, newer)
                && !wal.branches_off_before(newer, tip)
        );
    }

    #[test]
    fn a_position_is_found_in_long_wal() {
        let mut wal = Wal::new();
        let mut records = vec![wal.initdb()];
        (0..1000).for_each(|i| records.push(wal.append(records[i], 8)));
        let tip = records[1000];
        assert!(records.iter().all(|point| wal.at(tip, wal.end(*point)) == *point && wal.contains(tip, *point)));
        assert_eq!(wal.at(tip, Lsn(FIRST + 8 * 500 + 7)), records[500]);
    }

    #[test]
    fn after_a_crash_that_loses_wal_new_records_are_on_another_path_of_the_same_timeline() {
        let mut wal = Wal::new();
        let first = wal.initdb();
        let (lost, new) = (wal.append(first, 64), wal.append(first, 64));
        assert!(wal.timeline(lost) == 1 && wal.timeline(new) == 1 && !wal.contains(new, lost));
    }
}
