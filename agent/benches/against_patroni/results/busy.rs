//! Whether the machine did something else during a measurement.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};

/// How many cores others may use on average. It leaves room for the kernel's threads, which write the clusters' files,
/// and for the error of counting in ticks. A single busy program is far above it.
pub const TOLERATED: f64 = 0.25;

/// The processor time that was used in a period, in cores.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Usage {
    /// By the benchmark and all its clusters.
    pub own: f64,
    /// By other programs, the kernel, and other guests of the same host.
    pub others: f64,
}

impl Usage {
    pub fn is_busy(self) -> bool {
        self.others > TOLERATED
    }
}

/// Counters of processor time, in ticks.
#[derive(Debug, Clone, Copy)]
pub struct Ticks {
    pub machine: u64,
    pub own: u64,
}

impl Ticks {
    /// The usage in a period that began with `before` and was `span` ticks long.
    pub fn since(self, before: Ticks, span: f64) -> Usage {
        let own = self.own.saturating_sub(before.own);
        let others = self.machine.saturating_sub(before.machine).saturating_sub(own);
        Usage { own: own as f64 / span, others: others as f64 / span }
    }
}

/// The time in which the cores were not free, from the text of `/proc/stat`.
pub fn machine_ticks(stat: &str) -> Option<u64> {
    let fields: Vec<_> = stat.lines().next()?.strip_prefix("cpu ")?.split_ascii_whitespace().collect();
    // user, nice, system, irq, softirq, steal. The time of guests is part of the first two.
    [0, 1, 2, 5, 6, 7].iter().map(|index| fields.get(*index)?.parse::<u64>().ok()).sum()
}

/// A process as `/proc/PID/stat` describes it.
#[derive(Debug, Clone, Copy)]
pub struct Process {
    pub pid: u64,
    pub parent: u64,
    pub ticks: u64,
    /// The time of its children that have ended, and of theirs.
    pub ticks_of_ended: u64,
}

impl Process {
    pub fn parse(stat: &str) -> Option<Process> {
        // The name is in brackets and may contain anything.
        let fields: Vec<_> = stat.rsplit_once(')')?.1.split_ascii_whitespace().collect();
        // By its number in proc(5).
        let field = |number: usize| fields.get(number - 3)?.parse::<u64>().ok();
        Some(Process {
            pid: stat.split_once(' ')?.0.parse().ok()?,
            parent: field(4)?,
            ticks: field(14)? + field(15)?,
            ticks_of_ended: field(16)? + field(17)?,
        })
    }
}

/// The time of the process `root` and of all its descendants, including those that have ended.
pub fn tree_ticks(processes: &[Process], root: u64) -> u64 {
    let parents: HashMap<_, _> = processes.iter().map(|process| (process.pid, process.parent)).collect();
    let line = |pid| std::iter::successors(Some(pid), |pid| parents.get(pid).copied()).take(processes.len());
    let tree = processes.iter().filter(|process| line(process.pid).any(|pid| pid == root));
    tree.map(|process| process.ticks + process.ticks_of_ended).sum()
}
