//! The type of a YAML value without quotes. Patroni reads its files with PyYAML, which follows YAML 1.1: `on` is true,
//! `1_000` is a number, `017` is octal, `12:30` counts minutes and seconds, and `0189` is text.

use serde_json::{Number, Value};

/// The value of a plain scalar.
pub fn plain(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => Value::Bool(true),
        "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => Value::Bool(false),
        _ => number(text).map_or_else(|| Value::String(text.to_owned()), Value::Number),
    }
}

fn number(text: &str) -> Option<Number> {
    let (negative, digits) = match text.as_bytes().first()? {
        b'-' => (true, &text[1..]),
        b'+' => (false, &text[1..]),
        _ => (false, text),
    };
    // A number that begins with a point has no sign.
    if digits.len() < text.len() && digits.starts_with('.') {
        return None;
    }
    if let Some(value) = integer(digits) {
        return Some(if negative { value.checked_neg()?.into() } else { value.into() });
    }
    let value = decimal(digits)?;
    Number::from_f64(if negative { -value } else { value })
}

fn integer(text: &str) -> Option<i64> {
    let radix = |digits: &str, radix: u32| {
        let valid = digits.chars().all(|c| c == '_' || c.is_digit(radix));
        valid.then(|| i64::from_str_radix(&digits.replace('_', ""), radix).ok()).flatten()
    };
    if text == "0" {
        return Some(0);
    }
    if let Some(rest) = text.strip_prefix("0b") {
        return radix(rest, 2);
    }
    if let Some(rest) = text.strip_prefix("0x") {
        return radix(rest, 16);
    }
    if let Some(rest) = text.strip_prefix('0') {
        return radix(rest, 8);
    }
    if !text.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let (first, rest) = text.split_once(':').map_or((text, None), |(first, rest)| (first, Some(rest)));
    rest.into_iter()
        .flat_map(|rest| rest.split(':'))
        .try_fold(radix(first, 10)?, |value, part| value.checked_mul(60)?.checked_add(sixtieth(part)? as i64))
}

/// A part of a number to the base 60: one or two digits, below 60.
fn sixtieth(text: &str) -> Option<u8> {
    let digits = (1..=2).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|value| digits && *value < 60)
}

/// A decimal number has a point, and its exponent has a sign.
fn decimal(text: &str) -> Option<f64> {
    let (whole, fraction) = text.split_once('.')?;
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'_');
    let (fraction, exponent) = match fraction.split_once(['e', 'E']) {
        Some((fraction, exponent)) => (fraction, exponent),
        None => (fraction, "+0"),
    };
    let power = exponent.strip_prefix(['+', '-'])?;
    let begins = |text: &str| text.starts_with(|c: char| c.is_ascii_digit());
    let valid = digits(fraction)
        && !power.is_empty()
        && power.bytes().all(|byte| byte.is_ascii_digit())
        && (begins(whole) || (whole.is_empty() && begins(fraction)));
    if !valid {
        return None;
    }
    let plain = |text: &str| text.replace('_', "");
    let mut parts = whole.split(':');
    let first = parts.next().filter(|first| digits(first))?;
    let parts: Option<Vec<_>> = parts.map(sixtieth).collect();
    let parts = parts?;
    if !parts.is_empty() {
        let whole = parts.iter().fold(plain(first).parse::<f64>().ok()?, |value, part| value * 60.0 + f64::from(*part));
        return Some(whole + format!("0.{}", plain(fraction)).parse::<f64>().unwrap_or(0.0));
    }
    format!("{}.{}e{exponent}", plain(first), plain(fraction) + "0").parse().ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The results of PyYAML's `safe_load`.
    #[test]
    fn values_have_the_types_that_pyyaml_gives_them() {
        for (text, expected) in [
            ("0189", json!("0189")),
            ("08", json!("08")),
            ("017", json!(15)),
            ("00", json!(0)),
            ("0", json!(0)),
            ("0o17", json!("0o17")),
            ("0x1F", json!(31)),
            ("0b101", json!(5)),
            ("1_000", json!(1000)),
            ("_1", json!("_1")),
            ("+5", json!(5)),
            ("-5", json!(-5)),
            ("12:30:45", json!(45045)),
            ("12:75", json!("12:75")),
            ("1:30.5", json!(90.5)),
            ("1e3", json!("1e3")),
            ("1.5e3", json!("1.5e3")),
            ("1.5e+3", json!(1500.0)),
            ("1.5", json!(1.5)),
            ("-1.5", json!(-1.5)),
            ("1.", json!(1.0)),
            (".5", json!(0.5)),
            ("-.5", json!("-.5")),
            ("1_0.5", json!(10.5)),
            (".", json!(".")),
            ("1,5", json!("1,5")),
            ("0.0.0.0", json!("0.0.0.0")),
            ("10.0.0.1:2181", json!("10.0.0.1:2181")),
            ("on", json!(true)),
            ("Off", json!(false)),
            ("oN", json!("oN")),
            ("y", json!("y")),
            ("~", json!(null)),
            ("Null", json!(null)),
            ("99999999999999999999", json!("99999999999999999999")),
            ("-", json!("-")),
        ] {
            assert_eq!(plain(text), expected, "{text}");
        }
    }
}
