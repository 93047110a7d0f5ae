//! Numbers in any form. PostgreSQL and programs return them as text, with more digits than a float has.

use std::cmp::Ordering;

use minijinja::Value;

/// An exact number: `0.DIGITS × 10^exponent`, without zeros at either end of the digits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Number {
    sign: i8,
    exponent: i64,
    digits: String,
}

impl Number {
    /// A number, or a text that is one. NaN is not.
    pub fn of(value: &Value) -> Option<Number> {
        match value.as_str() {
            Some(text) => Number::parse(text.trim()),
            None if value.is_integer() => Number::parse(&value.to_string()),
            None if value.is_number() => {
                Number::parse(&f64::try_from(value.clone()).ok()?.to_string().replace("inf", "Infinity"))
            }
            None => None,
        }
    }

    /// A text that is a number even if no number is beside it. With leading zeros it is a name, like that of a WAL file.
    pub fn printed(text: &str) -> Option<Number> {
        let is_name = matches!(text.as_bytes(), [b'0', b'0'..=b'9' | b'e' | b'E', ..] | [b'+', ..]);
        if is_name { None } else { Number::parse(text) }
    }

    pub fn is_zero(&self) -> bool {
        self.sign == 0
    }

    fn parse(text: &str) -> Option<Number> {
        let sign = if text.starts_with('-') { -1 } else { 1 };
        let text = text.strip_prefix(['-', '+']).unwrap_or(text);
        if text == "Infinity" {
            return Some(Number { sign, exponent: i64::MAX, digits: String::new() });
        }
        let (mantissa, power) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let (power, all) = (power.parse::<i32>().ok()?, [whole, fraction].concat());
        if all.is_empty() || !all.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let digits = all.trim_start_matches('0');
        if digits.is_empty() {
            return Some(Number { sign: 0, exponent: 0, digits: String::new() });
        }
        let exponent = i64::from(power) + i64::try_from(digits.len()).ok()? - i64::try_from(fraction.len()).ok()?;
        Some(Number { sign, exponent, digits: digits.trim_end_matches('0').to_owned() })
    }
}

impl Ord for Number {
    fn cmp(&self, other: &Number) -> Ordering {
        let size = (self.exponent, &self.digits).cmp(&(other.exponent, &other.digits));
        self.sign.cmp(&other.sign).then(if self.sign < 0 { size.reverse() } else { size })
    }
}

impl PartialOrd for Number {
    fn partial_cmp(&self, other: &Number) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// A value for arithmetic: a text that is a number becomes one, and anything else is not changed.
pub(super) fn converted(value: &Value) -> Value {
    let text = value.as_str().map(str::trim).filter(|text| Number::parse(text).is_some());
    let number = text
        .and_then(|text| text.parse::<i128>().map(Value::from).or_else(|_| text.parse::<f64>().map(Value::from)).ok());
    number.unwrap_or_else(|| value.clone())
}

/// A text as an amount with its unit: `1.5`, `16 MB`, or a position in the WAL such as `0/A0000F8`.
pub(super) fn quantity(text: &str) -> Option<(Number, &str)> {
    let text = text.trim();
    if let Some((high, low)) = text.split_once('/') {
        let [high, low] = [high, low].map(|half| u32::from_str_radix(half, 16).ok().map(u64::from));
        return Some((Number::parse(&(high? << 32 | low?).to_string())?, "/"));
    }
    let amount = text.trim_end_matches(|c: char| c.is_alphabetic() || c == '%');
    let with_unit = || Some((Number::printed(amount.trim_end())?, &text[amount.len()..]));
    Number::printed(text).map(|number| (number, "")).or_else(with_unit)
}
