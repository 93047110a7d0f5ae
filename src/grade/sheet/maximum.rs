//! The highest mark of a sheet, to which the points are scaled.

use crate::mark::Points;
use crate::mark::score::number;

/// Moodle does not allow a higher mark, even if its administrator raises the limit.
const HIGHEST: f64 = 10_000.0;

/// The highest mark, with the decimal separator that it was written with.
#[derive(Debug, Clone, Copy)]
pub struct Maximum {
    value: f64,
    decimal_separator: Option<char>,
}

impl Maximum {
    /// Reads a cell; `None` if it is not a plausible maximum.
    pub fn parse(text: &str) -> Option<Maximum> {
        // `1,000` is a thousand in one language and one in another.
        let is_ambiguous =
            text.split_once(['.', ',']).is_some_and(|(whole, decimals)| whole.len() == 1 && decimals.len() == 3);
        let value = number(text).filter(|value| *value > 0.0 && *value <= HIGHEST && !is_ambiguous)?;
        Some(Maximum { value, decimal_separator: text.chars().find(|sign| matches!(sign, '.' | ',')) })
    }

    /// Whether both have the same value.
    pub fn equals(self, other: Maximum) -> bool {
        self.value == other.value
    }

    /// Whether a cell is empty or has a mark up to this maximum.
    pub fn can_contain(self, cell: &str) -> bool {
        cell.is_empty() || cell == "-" || number(cell).is_some_and(|mark| mark <= self.value)
    }

    /// The mark for these points, with at most two decimals. `separator` is that of the cells.
    pub fn share(self, points: Points, separator: u8) -> Option<String> {
        if points.of == 0 || points.reached > points.of.into() {
            return None;
        }
        let text = format!("{:.2}", self.value * points.reached.value() / f64::from(points.of));
        let text = text.trim_end_matches('0').trim_end_matches('.');
        // Excel saves `10,00` as `10`. It uses semicolons where numbers have commas, and reads `9.09` as a date there.
        let has_comma = self.decimal_separator.map_or(separator == b';', |sign| sign == ',');
        Some(if has_comma { text.replace('.', ",") } else { text.to_owned() })
    }
}
