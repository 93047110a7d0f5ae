//! Values with units: `16MB` in a file equals `2048` blocks of 8 kB in pg_settings.

use std::fmt;

use serde_json::Value;

/// The type of a parameter in pg_settings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Shape {
    /// `bool`, `integer`, `real`, `enum` or `string`.
    pub vartype: String,
    /// The unit of numbers without a unit, such as `8kB`.
    pub unit: Option<String>,
}

/// Units in bytes and in microseconds, the largest first.
const MEMORY: &[(&str, f64)] =
    &[("TB", 1099511627776.0), ("GB", 1073741824.0), ("MB", 1048576.0), ("kB", 1024.0), ("B", 1.0)];
const TIME: &[(&str, f64)] = &[("d", 86_400e6), ("h", 3600e6), ("min", 60e6), ("s", 1e6), ("ms", 1e3), ("us", 1.0)];

/// What a number in the dynamic configuration measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quantity {
    Seconds,
    Bytes,
    Pieces,
}

impl fmt::Display for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Quantity::Seconds => "a number of seconds",
            Quantity::Bytes => "a number of bytes",
            Quantity::Pieces => "a number",
        })
    }
}

/// PostgreSQL's largest integer. In seconds this is 68 years, and sums of such values do not overflow.
const LARGEST: f64 = i32::MAX as f64;
const LARGEST_SIZE: f64 = (1u64 << 53) as f64;

/// Parses a whole number or a string such as `30`, `5min` or `16MB`, and returns seconds or bytes.
pub(super) fn whole(value: &Value, quantity: Quantity) -> Option<i64> {
    let (units, base, largest) = match quantity {
        Quantity::Seconds => (TIME, 1e6, LARGEST),
        Quantity::Bytes => (MEMORY, 1.0, LARGEST_SIZE),
        Quantity::Pieces => (&[][..], 1.0, LARGEST),
    };
    let number = match value {
        Value::Number(number) => number.as_f64()?,
        Value::String(text) => match number_of(text)? {
            (number, "") => number,
            (number, unit) => number * size(units, unit)? / base,
        },
        _ => return None,
    };
    (number.abs() <= largest).then_some(number as i64)
}

/// Parses a number of seconds, which may have a fraction, or a string such as `1500ms`, and returns milliseconds.
pub(super) fn milliseconds(value: &Value) -> Option<u64> {
    let seconds = match value {
        Value::Number(number) => number.as_f64()?,
        Value::String(text) => match number_of(text)? {
            (number, "") => number,
            (number, unit) => number * size(TIME, unit)? / 1e6,
        },
        _ => return None,
    };
    (0.0..=LARGEST).contains(&seconds).then_some((seconds * 1000.0).round() as u64)
}

impl Shape {
    /// Whether `setting` from pg_settings equals `wanted` from a configuration file.
    pub fn is_same(&self, setting: &str, wanted: &str) -> bool {
        match self.vartype.as_str() {
            "bool" => boolean(setting).is_some() && boolean(setting) == boolean(wanted),
            "integer" => {
                let wanted = self.number(wanted).map(f64::round_ties_even);
                wanted.is_some() && number_of(setting).map(|(value, _)| value) == wanted
            }
            "real" => {
                let setting = number_of(setting).map(|(value, _)| value);
                setting.is_some() && setting == self.number(wanted)
            }
            // Enumerations with `on` and `off` also accept `true` and `no`.
            "enum" => {
                setting.eq_ignore_ascii_case(wanted) || boolean(setting).is_some_and(|on| boolean(wanted) == Some(on))
            }
            _ => setting == wanted,
        }
    }

    /// Whether PostgreSQL accepts a value: a number in the `range` of pg_settings, or one of the `words` of an enumeration.
    pub fn accepts(&self, value: &str, range: Option<(&str, &str)>, words: &[String]) -> bool {
        match self.vartype.as_str() {
            "bool" => boolean(value).is_some(),
            "integer" | "real" => {
                let limits = range.and_then(|(least, most)| Some((number_of(least)?.0, number_of(most)?.0)));
                let number = self.number(value);
                number.is_some_and(|number| limits.is_none_or(|(least, most)| (least..=most).contains(&number)))
            }
            "enum" => words.iter().any(|word| word.eq_ignore_ascii_case(value)) || boolean(value).is_some(),
            _ => true,
        }
    }

    /// Converts a number without a unit to the largest unit that represents it exactly; other values are returned
    /// unchanged.
    pub fn readable(&self, value: &str) -> String {
        let is_number = matches!(self.vartype.as_str(), "integer" | "real");
        let number = number_of(value).filter(|(number, unit)| is_number && unit.is_empty() && *number != 0.0);
        let (Some((number, _)), Some((units, base))) = (number, self.base()) else { return value.to_owned() };
        let total = number * base;
        let whole = |size: f64| (total / size).fract() == 0.0;
        match units.iter().find(|(_, size)| whole(*size)) {
            Some((unit, size)) => format!("{}{unit}", total / size),
            None => value.to_owned(),
        }
    }

    fn base(&self) -> Option<(&'static [(&'static str, f64)], f64)> {
        let text = self.unit.as_deref()?;
        let (count, unit) = number_of(text).unwrap_or((1.0, text));
        let units = [MEMORY, TIME].into_iter().find(|units| units.iter().any(|(name, _)| *name == unit))?;
        Some((units, count * size(units, unit)?))
    }

    /// The number in the parameter's own unit.
    fn number(&self, text: &str) -> Option<f64> {
        let (number, unit) = number_of(text)?;
        if unit.is_empty() {
            return Some(number);
        }
        let (units, base) = self.base()?;
        let value = number * size(units, unit)? / base;
        // Like in PostgreSQL, rounded to a multiple of the next smaller unit.
        let at = units.iter().position(|(name, _)| *name == unit)?;
        Some(match units.get(at + 1) {
            Some((_, smaller)) => (value * base / smaller).round_ties_even() * smaller / base,
            None => value,
        })
    }
}

fn size(units: &[(&str, f64)], unit: &str) -> Option<f64> {
    units.iter().find(|(name, _)| *name == unit).map(|(_, size)| *size)
}

/// Parses a number like C's `strtol` and `strtod`, and returns it with the rest of the text.
fn number_of(text: &str) -> Option<(f64, &str)> {
    let text = text.trim();
    let (sign, digits) = match text.strip_prefix('-') {
        Some(rest) => (-1.0, rest),
        None => (1.0, text.strip_prefix('+').unwrap_or(text)),
    };
    let radix = |prefix: &str, base: u32| {
        let rest = digits.strip_prefix(prefix)?;
        let end = rest.find(|c: char| !c.is_digit(base)).unwrap_or(rest.len());
        Some((i64::from_str_radix(&rest[..end], base).ok()? as f64, &rest[end..]))
    };
    let octal = || radix("0", 8).filter(|(_, rest)| !rest.starts_with(['.', 'e', 'E', '8', '9']));
    let (number, rest) = radix("0x", 16).or_else(|| radix("0X", 16)).or_else(octal).or_else(|| decimal(digits))?;
    Some((sign * number, rest.trim()))
}

fn decimal(text: &str) -> Option<(f64, &str)> {
    let mantissa = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let exponent = text[mantissa..].strip_prefix(['e', 'E']).and_then(|rest| {
        let digits = rest.strip_prefix(['+', '-']).unwrap_or(rest);
        let count = digits.find(|c: char| !c.is_ascii_digit()).unwrap_or(digits.len());
        (count > 0).then_some(1 + rest.len() - digits.len() + count)
    });
    let end = mantissa + exponent.unwrap_or(0);
    Some((text[..end].parse().ok()?, &text[end..]))
}

pub(super) fn boolean(value: &str) -> Option<bool> {
    match value.to_ascii_lowercase().as_str() {
        "on" | "true" | "yes" | "1" => Some(true),
        "off" | "false" | "no" | "0" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shape(vartype: &str, unit: &str) -> Shape {
        Shape { vartype: vartype.into(), unit: (!unit.is_empty()).then(|| unit.into()) }
    }

    #[test]
    fn equal_values_with_different_units_are_recognised() {
        for (vartype, unit, setting, wanted, same) in [
            ("integer", "8kB", "2048", "16MB", true),
            ("integer", "8kB", "2048", "2048", true),
            ("integer", "8kB", "2048", "17MB", false),
            ("integer", "16384kB", "64", " 0x400 MB ", true),
            ("integer", "2MB", "524288", "1TB", true),
            ("integer", "kB", "4098", "4097.5kB", true),
            ("integer", "s", "300", "5min", true),
            ("integer", "", "100", "100", true),
            ("integer", "", "6", "6GB", false),
            ("integer", "MB", "6", "x", false),
            ("real", "", "1e-06", "0.000001", true),
            ("real", "ms", "0", "0.0004ms", true),
            ("bool", "", "on", "TRUE", true),
            ("bool", "", "on", "maybe", false),
            ("enum", "", "remote_write", "REMOTE_WRITE", true),
            ("enum", "", "on", "true", true),
            ("enum", "", "try", "always", false),
            ("string", "", "remote_write", "REMOTE_WRITE", false),
            ("integer", "", "8", "010", true),
        ] {
            assert_eq!(shape(vartype, unit).is_same(setting, wanted), same, "{setting} and {wanted}");
        }
    }

    #[test]
    fn values_outside_of_the_range_are_not_accepted() {
        let words = ["minimal".to_owned(), "replica".to_owned()];
        for (vartype, unit, value, accepted) in [
            ("integer", "kB", "8MB", true),
            ("integer", "kB", "32kB", false),
            ("integer", "kB", "8XB", false),
            ("integer", "kB", "lots", false),
            ("real", "", "70.5", true),
            ("bool", "", "maybe", false),
            ("enum", "", "REPLICA", true),
            ("enum", "", "all", false),
            ("string", "", "anything", true),
        ] {
            let range = matches!(vartype, "integer" | "real").then_some(("64", "2147483647"));
            assert_eq!(shape(vartype, unit).accepts(value, range, &words), accepted, "{vartype} {value}");
        }
    }

    #[test]
    fn numbers_are_shown_in_the_largest_exact_unit() {
        for (vartype, unit, value, readable) in [
            ("integer", "8kB", "2048", "16MB"),
            ("integer", "kB", "1025", "1025kB"),
            ("integer", "ms", "5", "5ms"),
            ("real", "ms", "4.2", "4200us"),
            ("integer", "s", "300", "5min"),
            ("integer", "", "50", "50"),
            ("integer", "8kB", "32MB", "32MB"),
            ("integer", "8kB", "0", "0"),
            ("string", "", "a", "a"),
        ] {
            assert_eq!(shape(vartype, unit).readable(value), readable, "{value} {unit}");
        }
    }
}
