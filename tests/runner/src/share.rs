//! Divides the tests into shares that take about the same time.

use std::cmp::Reverse;
use std::str::FromStr;

/// `3/16`: the third of sixteen.
#[derive(Debug, Clone, Copy)]
pub struct Share {
    number: usize,
    count: usize,
}

impl FromStr for Share {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Share, Self::Err> {
        let share = text
            .split_once('/')
            .and_then(|(n, count)| Some(Share { number: n.parse().ok()?, count: count.parse().ok()? }));
        let is_valid = |share: &Share| (1..=share.count).contains(&share.number) && share.count <= 1000;
        share.filter(is_valid).ok_or("expected a share from 1/N to N/N, such as 3/16, with N at most 1000")
    }
}

impl Share {
    /// Gives each item, the most expensive first, to the share that has the least so far. `key` returns an item's cost and
    /// its name, so that the result does not depend on the order in which cargo has built the programs.
    pub fn select<T>(self, mut items: Vec<T>, key: impl Fn(&T) -> (u64, String)) -> Vec<T> {
        items.sort_by_cached_key(|item| Reverse(key(item)));
        let mut totals = vec![0; self.count];
        items.retain(|item| {
            let lightest = (0..self.count).min_by_key(|share| totals[*share]).unwrap_or_default();
            totals[lightest] += key(item).0.max(1);
            lightest + 1 == self.number
        });
        items
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shares(costs: &[u64], count: usize) -> Vec<Vec<u64>> {
        let select = |number| Share { number, count }.select(costs.to_vec(), |cost| (*cost, String::new()));
        (1..=count).map(select).collect()
    }

    #[test]
    fn every_test_is_in_one_share_and_the_shares_take_the_same_time() {
        let expected = [vec![90], vec![50, 20, 20], vec![40, 30, 15, 5]];
        assert_eq!(shares(&[20, 5, 90, 30, 15, 50, 20, 40], 3), expected);
        assert_eq!(shares(&[40, 20, 50, 15, 30, 90, 5, 20], 3), expected);
    }

    #[test]
    fn a_share_that_does_not_exist_is_rejected() {
        for text in ["0/16", "17/16", "3", "3/0", "a/b", "1/99999999999"] {
            assert!(text.parse::<Share>().is_err(), "{text}");
        }
        assert!("16/16".parse::<Share>().is_ok());
    }
}
