//! A number of points. labrun gives whole ones, and an instructor also halves.

use std::fmt;
use std::iter::Sum;
use std::ops::{Add, Sub};

use labrun_lab::locale::{self, Lang};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Whole or half points. In JSON, a whole number has no decimals.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Score {
    halves: i64,
}

impl Score {
    /// No points.
    pub const ZERO: Score = Score { halves: 0 };

    /// This many whole points.
    pub const fn whole(points: u32) -> Score {
        Score { halves: 2 * points as i64 }
    }

    /// Also reads the forms in which spreadsheets save it: `2,50`, `+1`, `−1`.
    pub fn parse(text: &str) -> Option<Score> {
        let (sign, digits) = text.strip_prefix(['-', '−', '–']).map_or((1.0, text), |digits| (-1.0, digits));
        Score::exactly(sign * number(digits.trim_start_matches('+').trim())?)
    }

    fn exactly(value: f64) -> Option<Score> {
        let halves = value * 2.0;
        (halves.fract() == 0.0).then_some(Score { halves: halves as i64 })
    }

    /// This many percent of it, rounded up to half a point.
    pub fn share(self, percent: f64) -> Score {
        Score { halves: (self.halves as f64 * percent / 100.0).ceil() as i64 }
    }

    /// The number.
    pub fn value(self) -> f64 {
        self.halves as f64 / 2.0
    }

    /// For a table with this separator. Where Excel uses semicolons, it reads `1.5` as a date.
    pub fn cell(self, separator: u8) -> String {
        let text = self.value().to_string();
        if separator == b';' { text.replace('.', ",") } else { text }
    }
}

impl From<u32> for Score {
    fn from(points: u32) -> Score {
        Score::whole(points)
    }
}

impl Add for Score {
    type Output = Score;

    fn add(self, other: Score) -> Score {
        Score { halves: self.halves + other.halves }
    }
}

impl Sub for Score {
    type Output = Score;

    fn sub(self, other: Score) -> Score {
        Score { halves: self.halves - other.halves }
    }
}

impl Sum for Score {
    fn sum<I: Iterator<Item = Score>>(all: I) -> Score {
        all.fold(Score::ZERO, Score::add)
    }
}

impl fmt::Display for Score {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = self.value().abs().to_string();
        let digits = if locale::lang() == Lang::Ru { digits.replace('.', ",") } else { digits };
        f.pad_integral(self.halves >= 0, "", &digits)
    }
}

impl Serialize for Score {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if self.halves % 2 == 0 { to.serialize_i64(self.halves / 2) } else { to.serialize_f64(self.value()) }
    }
}

impl<'de> Deserialize<'de> for Score {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Score, D::Error> {
        Score::exactly(f64::deserialize(from)?).ok_or_else(|| serde::de::Error::custom("points must be whole or half"))
    }
}

/// A number without a sign, with a decimal point or comma.
pub fn number(text: &str) -> Option<f64> {
    let is_plain = text.chars().all(|sign| sign.is_ascii_digit() || matches!(sign, '.' | ','));
    text.replace(',', ".").parse().ok().filter(|_| is_plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_halves_have_decimals() {
        let scores = ["2,00", "−1,5"].map(|text| Score::parse(text).unwrap());
        assert_eq!(serde_json::to_string(&scores).unwrap(), "[2,-1.5]");
        assert_eq!(serde_json::from_str::<[Score; 2]>("[2,-1.5]").unwrap(), scores);
        assert_eq!(format!("{:+} {}", scores[0], scores[1].cell(b';')), "+2 -1,5");
        assert_eq!(Score::parse("0.3"), None);
    }
}
