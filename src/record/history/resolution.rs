//! How closely the writes of a workload followed each other. Nothing is known about the time between two of them.

use super::Op;

/// The times between the starts of two writes, in ms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Resolution {
    /// The median.
    pub usual_ms: u64,
    /// The longest.
    pub worst_ms: u64,
}

/// None if there were fewer than two writes.
pub fn resolution(ops: &[Op]) -> Option<Resolution> {
    let mut starts: Vec<u64> = ops.iter().map(|op| op.sent_us).collect();
    starts.sort_unstable();
    let mut times: Vec<u64> = starts.windows(2).map(|pair| (pair[1] - pair[0]).div_ceil(1000)).collect();
    times.sort_unstable();
    Some(Resolution { usual_ms: *times.get(times.len() / 2)?, worst_ms: *times.last()? })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::hand::unknown;

    #[test]
    fn a_write_that_hangs_shows_only_in_the_worst_resolution() {
        let ops = [0, 1080, 40, 80, 1120].map(|at| unknown(at, "commands", at, at + 1));
        assert_eq!(resolution(&ops), Some(Resolution { usual_ms: 40, worst_ms: 1000 }));
        assert_eq!(resolution(&ops[..1]), None);
    }
}
