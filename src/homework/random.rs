//! Choices that are the same in every run, so that a query always gets the same mark, and a seed the same faults.

use std::hash::{Hash, Hasher};

/// FNV-1a. The standard library's hasher can change with the version of Rust.
pub struct StableHasher(u64);

impl Default for StableHasher {
    fn default() -> StableHasher {
        StableHasher(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher for StableHasher {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// SplitMix64.
pub struct Random(u64);

impl Random {
    /// The same seed gives the same choices on every machine.
    pub fn seeded(seed: u64) -> Random {
        Random(seed)
    }

    /// Each subject has its own choices. So a column gets the same values, whatever else a student's query mentions.
    pub fn of(subject: impl Hash) -> Random {
        let mut hasher = StableHasher::default();
        subject.hash(&mut hasher);
        Random(hasher.finish())
    }

    /// A number below `end`, or 0.
    pub fn below(&mut self, end: usize) -> usize {
        self.below_u64(end as u64) as usize
    }

    /// A number from `least` to `most`, or `least` if that is larger.
    pub fn between(&mut self, least: u64, most: u64) -> u64 {
        least + self.below_u64(most.saturating_sub(least) + 1)
    }

    /// Like [`Random::below`], for numbers that are no places in a list.
    pub fn below_u64(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % end.max(1)
    }

    pub fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    pub fn pick<'a, T>(&mut self, choices: &'a [T]) -> Option<&'a T> {
        choices.get(self.below(choices.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_numbers_are_those_of_the_published_algorithms() {
        let mut hasher = StableHasher::default();
        hasher.write(b"a");
        assert_eq!(hasher.finish(), 0xaf63_dc4c_8601_ec8c);
        assert_eq!(Random::seeded(0).below_u64(u64::MAX), 0xe220_a839_7b1d_cdaf);
    }
}
