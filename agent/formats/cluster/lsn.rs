//! Positions in the write-ahead log (WAL).

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A WAL position in bytes. In JSON it is a number, in messages it has the form `X/Y`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Lsn(pub u64);

impl Lsn {
    /// The number of bytes from `earlier` to `self`; 0 if `earlier` is in fact later.
    pub fn since(self, earlier: Lsn) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
}

impl fmt::Display for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:X}/{:X}", self.0 >> 32, self.0 & 0xFFFF_FFFF)
    }
}

/// The text does not have the form `X/Y` with two hexadecimal numbers.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a WAL position")]
pub struct NotAnLsn(String);

impl FromStr for Lsn {
    type Err = NotAnLsn;

    fn from_str(text: &str) -> Result<Lsn, NotAnLsn> {
        let halves = text
            .split_once('/')
            .and_then(|(high, low)| Some((u32::from_str_radix(high, 16).ok()?, u32::from_str_radix(low, 16).ok()?)));
        let (high, low) = halves.ok_or_else(|| NotAnLsn(text.into()))?;
        Ok(Lsn(u64::from(high) << 32 | u64::from(low)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_and_number_are_converted_both_ways() {
        let lsn: Lsn = "0/3000360".parse().unwrap();
        assert_eq!(lsn, Lsn(50332512));
        assert_eq!(lsn.to_string(), "0/3000360");
        assert_eq!("A/FFFFFFFF".parse::<Lsn>().unwrap().to_string(), "A/FFFFFFFF");
        assert!("3000360".parse::<Lsn>().is_err() && "x/1".parse::<Lsn>().is_err());
        assert_eq!(Lsn(5).since(Lsn(7)), 0);
    }
}
