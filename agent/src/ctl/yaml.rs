//! Writes YAML in the form that patronictl prints, because scripts search it by lines: sorted keys, lists without
//! indentation, and quotes only where YAML 1.1 needs them.

use serde_json::{Map, Value};

use labrun_agent_core::yaml::plain;

/// A text continues in the next line at its first space after this column.
const WIDTH: usize = 200;

/// A document with one line for each value.
pub fn block(value: &Value) -> String {
    let mut out = String::new();
    write(value, 0, &mut out);
    out
}

/// A value in one line: `{a: 1, b: [2]}`.
pub fn flow(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(flow)).join(", ")),
        Value::Object(fields) => {
            let field = |(key, value): (&String, _)| format!("{}: {}", flow(&key.as_str().into()), flow(value));
            format!("{{{}}}", Vec::from_iter(sorted(fields).map(field)).join(", "))
        }
        Value::String(text) if text.contains('\n') => double_quoted(text),
        Value::String(text) => quoted(text, text.contains([',', '?', '[', ']', '{', '}', ':'])),
        // Without a point, YAML 1.1 would read it as a text.
        Value::Number(number) if !number.to_string().contains('.') => number.to_string().replace('e', ".0e"),
        other => other.to_string(),
    }
}

fn sorted(fields: &Map<String, Value>) -> impl Iterator<Item = (&String, &Value)> {
    std::collections::BTreeMap::from_iter(fields).into_iter()
}

/// Continues the current line with a value whose further lines have this indentation.
fn write(value: &Value, indent: usize, out: &mut String) {
    let margin = |at: usize| " ".repeat(if at == 0 { 0 } else { indent });
    match value {
        Value::Array(items) if !items.is_empty() => {
            for (at, item) in items.iter().enumerate() {
                *out += &format!("{}- ", margin(at));
                write(item, indent + 2, out);
            }
        }
        Value::Object(fields) if !fields.is_empty() => {
            for (at, (key, field)) in sorted(fields).enumerate() {
                let key = if key.contains('\n') { double_quoted(key) } else { quoted(key, false) };
                let (separator, below) = match field {
                    Value::Array(items) if !items.is_empty() => (format!("\n{}", " ".repeat(indent)), indent),
                    Value::Object(inner) if !inner.is_empty() => (format!("\n{}", " ".repeat(indent + 2)), indent + 2),
                    _ => (" ".to_owned(), indent + 2),
                };
                *out += &format!("{}{key}:{separator}", margin(at));
                write(field, below, out);
            }
        }
        Value::String(text) => folded(&quoted(text, false), indent, out),
        other => *out += &format!("{}\n", flow(other)),
    }
}

/// YAML reads a single line break as a space, so a real one needs an empty line.
fn folded(text: &str, indent: usize, out: &mut String) {
    let mut column = out.rsplit('\n').next().unwrap_or_default().chars().count();
    let letters = Vec::from_iter(text.chars());
    for (at, &letter) in letters.iter().enumerate() {
        let (before, after) = (letters[..at].last().copied(), letters.get(at + 1).copied());
        let may_fold = column > WIDTH && letters[0] != '"' && before != Some(' ') && after != Some(' ');
        match letter {
            '\n' => *out += if before == Some('\n') { "\n" } else { "\n\n" },
            ' ' if may_fold && at + 2 < letters.len() => out.push('\n'),
            _ => {
                out.push(letter);
                column += 1;
                continue;
            }
        }
        if after != Some('\n') {
            *out += &" ".repeat(indent);
            column = indent;
        }
    }
    out.push('\n');
}

fn quoted(text: &str, needs_quotes: bool) -> String {
    if text.contains(|c| c != '\n' && is_special(c)) || text.contains(" \n") || text.contains("\n ") {
        double_quoted(text)
    } else if needs_quotes || !is_plain(text) {
        format!("'{}'", text.replace('\'', "''"))
    } else {
        text.to_owned()
    }
}

fn is_special(letter: char) -> bool {
    letter.is_control() || ['\u{2028}', '\u{2029}', '\u{feff}'].contains(&letter)
}

fn double_quoted(text: &str) -> String {
    let escaped = |letter: char| match letter {
        '\n' | '\t' | '\r' | '"' | '\\' => letter.escape_default().to_string(),
        '\x1b' => "\\e".to_owned(),
        _ if is_special(letter) => format!("\\u{:04X}", u32::from(letter)),
        _ => letter.to_string(),
    };
    format!("\"{}\"", String::from_iter(text.chars().map(escaped)))
}

/// Whether it is read as this text without quotes.
fn is_plain(text: &str) -> bool {
    let has_meaning = ["=", "<<", ".inf", "-.inf", "+.inf", ".nan"].contains(&text.to_lowercase().as_str());
    let starts_syntax = text.starts_with(|c| "#,[]{}&*!|>'\"%@` ".contains(c))
        || ["- ", "? ", "---", "..."].iter().any(|start| format!("{text} ").starts_with(start));
    let has_syntax = text.contains(": ") || text.contains(" #") || text.contains('\n') || text.ends_with([':', ' ']);
    plain(text).is_string() && !has_meaning && !starts_syntax && !has_syntax && !is_timestamp(text)
}

/// A date, alone or with a time that has seconds.
fn is_timestamp(text: &str) -> bool {
    let shape = text.replace(|c: char| c.is_ascii_digit(), "0");
    let time = ["0000-00-00T00:00:00", "0000-00-00 00:00:00"].iter().find_map(|start| shape.strip_prefix(start));
    shape == "0000-00-00" || time.is_some_and(|rest| rest.chars().all(|c| "0.:+-Z ".contains(c)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};
    use serde_json::json;

    use super::*;

    #[test]
    fn the_form_is_that_of_patronictl() {
        let value = json!({"z": "", "l": [{"a": 1, "b": ["on"]}, [1, 2]], "e": {}, "m": "a\nb", "d": "2020-01-01"});
        let expected = "d: '2020-01-01'\ne: {}\nl:\n- a: 1\n  b:\n  - 'on'\n- - 1\n  - 2\nm: 'a\n\n  b'\nz: ''\n";
        assert_eq!(block(&value), expected);
        assert_eq!(flow(&json!({"b": "x,y", "a": [true, 1e-7]})), "{a: [true, 1.0e-7], b: 'x,y'}");
    }

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        /// `edit-config` must not change what the user has not touched.
        #[test]
        fn any_text_is_read_back(text in "(a{60} |on|null|[-0-9 :#'\"\\\\\n\t?*,.{}\\[é\x1b]){0,12}") {
            let value = json!({"a": {"b": text, "c": [text]}});
            let written = block(&value);
            prop_assert_eq!(crate::config::document("test", &written).ok(), Some(value), "{}", written);
        }
    }
}
