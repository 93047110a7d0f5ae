//! How closely the writes of a workload followed each other. Nothing is known about the time between two of them.

use super::Op;

/// The times between the starts of two writes, in ms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Resolution {
    /// The median after an acknowledged write.
    pub usual_ms: u64,
    /// The longest.
    pub worst_ms: u64,
}

/// None if there were fewer than two writes.
pub fn resolution(ops: &[Op]) -> Option<Resolution> {
    let mut ops = Vec::from_iter(ops);
    ops.sort_unstable_by_key(|op| op.sent_us);
    let time = |pair: &[&Op]| (pair[1].sent_us - pair[0].sent_us).div_ceil(1000);
    let worst_ms = ops.windows(2).map(time).max()?;
    // A write that is not even sent takes no time, and would make the client look faster than it is.
    let mut times: Vec<u64> = ops.windows(2).filter(|pair| pair[0].acked_by().is_some()).map(time).collect();
    times.sort_unstable();
    Some(Resolution { usual_ms: times.get(times.len() / 2).copied().unwrap_or(worst_ms), worst_ms })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::hand::{acked, rejected};

    #[test]
    fn a_write_that_hangs_shows_only_in_the_worst_resolution() {
        let mut ops = Vec::from([0, 80, 40].map(|at| acked(at, "commands", at, at + 1, "a", 1)));
        ops.extend((1080..1090).map(|at| rejected(at, "commands", at, at, "no master")));
        assert_eq!(resolution(&ops), Some(Resolution { usual_ms: 40, worst_ms: 1000 }));
        assert_eq!(resolution(&ops[..1]), None);
    }
}
