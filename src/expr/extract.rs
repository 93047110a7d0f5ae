//! The filters that take values out of a program's output: regular expressions and JSON.

use std::cell::RefCell;
use std::collections::BTreeMap;

use minijinja::value::Serde;
use minijinja::{Environment, Error, ErrorKind, State, Value};
use regex::{Captures, Regex, RegexBuilder};

use super::mismatch::{Mismatch, noun};
use crate::types::{Field, Type};
use labrun_locale::{Text, text};

/// The fuel for compiling a pattern, and the bytes that are read for one unit.
const COMPILATION: u64 = 4_000;
const PER_FUEL: usize = 256;

pub(super) fn install(env: &mut Environment<'_>) {
    env.add_filter("match", |state: &State, value: &Value, pattern: &str| {
        let (text, pattern) = (text(state, value)?, cached(state, pattern)?);
        Ok::<_, Error>(Value::from(pattern.captures(&text).map(|found| groups(&pattern, &found))))
    });
    env.add_filter("match_all", |state: &State, value: &Value, pattern: &str| {
        let (text, pattern) = (text(state, value)?, cached(state, pattern)?);
        let paid = |found: Captures<'_>| state.consume_fuel(found.len() as u64).map(|()| groups(&pattern, &found));
        pattern.captures_iter(&text).map(paid).collect::<Result<Vec<_>, Error>>().map(Value::from)
    });
    env.add_test("matching", |state: &State, value: &Value, pattern: &str| {
        Ok::<_, Error>(cached(state, pattern)?.is_match(&text(state, value)?))
    });
    env.add_filter("from_json", |state: &State, value: &Value| {
        match serde_json::from_str::<serde_json::Value>(&text(state, value)?) {
            Ok(json) => Ok(Value::from(Serde(&json))),
            Err(error) => Err(invalid(text!("текст — не JSON: {error}", "the text is not JSON: {error}"))),
        }
    });
}

/// Why a text is no regular expression.
#[derive(Debug)]
pub struct BadPattern {
    /// What is wrong.
    pub message: Text,
    /// What to do.
    pub help: Text,
}

impl BadPattern {
    /// Explains the error of the library.
    pub fn of(error: &regex::Error) -> BadPattern {
        let text = error.to_string();
        let why = text.lines().last().unwrap_or_default().trim_start_matches("error: ");
        let message = text!("неверное регулярное выражение: {why}", "this is not a valid regular expression: {why}");
        let help = text!(
            "поставьте обратную косую черту перед специальными знаками, которые нужны сами по себе: `\\(`",
            "put a backslash before special characters that are meant literally: `\\(`"
        );
        BadPattern { message, help }
    }
}

/// Programs print lines, so `^` and `$` mean those of a line, also with the line ends of Redis and HTTP.
pub(super) fn compile(pattern: &str) -> Result<Regex, BadPattern> {
    // In a quoted text, `\b` has already become a backspace.
    let built = RegexBuilder::new(&pattern.replace('\x08', r"\b")).multi_line(true).crlf(true).build();
    built.map_err(|error| BadPattern::of(&error))
}

/// `map` and `select` use the same pattern for every item.
fn cached(state: &State, pattern: &str) -> Result<Regex, Error> {
    thread_local!(static LAST: RefCell<Option<(String, Regex)>> = const { RefCell::new(None) });
    LAST.with_borrow_mut(|last| {
        if let Some((_, known)) = last.as_ref().filter(|(text, _)| text == pattern) {
            return Ok(known.clone());
        }
        state.consume_fuel(COMPILATION)?;
        let compiled = compile(pattern).map_err(|mistake| invalid(mistake.message))?;
        *last = Some((pattern.to_owned(), compiled.clone()));
        Ok(compiled)
    })
}

/// The value of a match: its named groups, its only group, its groups, or all of it.
fn groups(pattern: &Regex, found: &Captures<'_>) -> Value {
    let value = |group: Option<regex::Match<'_>>| Value::from(group.map(|group| group.as_str()));
    let named = pattern.capture_names().flatten().map(|name| (name.to_owned(), value(found.name(name))));
    let named: BTreeMap<String, Value> = named.collect();
    match found.len() {
        _ if !named.is_empty() => Value::from(named),
        count @ (1 | 2) => value(found.get(count - 1)),
        _ => Value::from(found.iter().skip(1).map(value).collect::<Vec<_>>()),
    }
}

/// The type of that value.
pub(super) fn type_of(pattern: &Regex) -> Type {
    let named = pattern.capture_names().flatten().map(|name| (name.to_owned().into(), Field::of(Type::Text)));
    let named: Vec<_> = named.collect();
    match pattern.captures_len() {
        _ if !named.is_empty() => Type::record(named),
        1 | 2 => Type::Text,
        _ => Type::list(Type::Text),
    }
}

/// A number counts as a text, because a cell of digits becomes one.
fn text(state: &State, value: &Value) -> Result<String, Error> {
    if value.is_none() || value.is_undefined() {
        return Err(Mismatch::NoValue.into());
    }
    if value.as_str().is_none() && !value.is_number() {
        return Err(invalid(text!(
            "нужна строка, а здесь {}; возьмите элемент или используйте `| join` либо `| tojson`",
            "a text is needed, but this is {}; use an item, `| join` or `| tojson`",
            noun(value)
        )));
    }
    let text = value.to_string();
    state.consume_fuel((text.len() / PER_FUEL) as u64)?;
    Ok(text)
}

fn invalid(message: Text) -> Error {
    crate::failure::error(ErrorKind::InvalidOperation, message)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::value;

    #[test]
    fn values_are_taken_from_an_output() {
        let context = json!({"out": "role:master\r\nlag0=7\r\nlag1=12\r\n", "doc": "{\"a\": [1, true]}\n", "no": null});
        for (expression, expected) in [
            (r"out | match('^role:(.*)$')", json!("master")),
            (r"out | match('\b\d+\b')", json!("7")),
            (r"out | match('lag(\d)=(\d+)(x)?')", json!(["0", "7", null])),
            (r"out | match('lag1=(?<lag>\d+)')", json!({"lag": "12"})),
            (r"out | match('slave')", json!(null)),
            (r"out | match_all('=(\d+)') | sum", json!(19)),
            (r"range(500) | select('matching', '^49\d') | list | length", json!(10)),
            (r"out is not matching('^master')", json!(true)),
            (r"(doc | from_json).a", json!([1, true])),
        ] {
            assert_eq!(value(expression, &context), Ok(expected), "{expression}");
        }
        for unknown in ["out | from_json", "no is not matching('a')", "[out] | match('a')", "out | match('x') < 5"] {
            assert!(value(unknown, &context).is_err(), "{unknown}");
        }
    }
}
