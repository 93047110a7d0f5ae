//! Truncated results.
//!
//! A step stores only a limited part of a long result. The field `partial` shows which fields are truncated, how much
//! of them is stored, and the total. An expression that needs the rest has no value, so a step never passes because of
//! omitted data.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::{Captures, Regex};
use serde_json::{Map, Value, json};

use labrun_lab::expr::{self, ExprError};
use labrun_lab::text;

/// The field of a result that describes its truncated fields.
const PARTIAL: &str = "partial";

/// An element of a list: `rows[0]`.
static ELEMENT: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\b(\w+)\s*\[\s*(\d+)\s*\]").ok());
/// The length of a list: `rows | length`.
static LENGTH: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(^|[^\w.])(?:result\.)?(\w+)\s*\|\s*(?:length|count)\b").ok());

/// The kind of data that is missing from a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Missing {
    /// The last items of a list.
    Items,
    /// Part of its text, or of the text of its items.
    Text,
}

/// Adds a note to `result` that `field` contains only `kept` of `all` items or bytes.
pub fn note(mut result: Value, field: &str, missing: Missing, kept: u64, all: u64) -> Value {
    if let Value::Object(result) = &mut result {
        let unit = if missing == Missing::Items { "items" } else { "bytes" };
        let notes = result.entry(PARTIAL).or_insert_with(|| Value::Object(Map::new()));
        notes[field] = json!({ "kept": kept, "of": all, "unit": unit });
    }
    result
}

/// The expression to evaluate instead of `expression`, or an error if it needs omitted data. Stored items and the
/// length of a list are known.
pub fn judged<'e>(expression: &'e str, result: &Value) -> Result<Cow<'e, str>, ExprError> {
    let Some(notes) = result.get(PARTIAL).and_then(Value::as_object) else { return Ok(expression.into()) };
    let judged = with_lengths(expression, result, notes);
    // An invalid expression is reported when it is evaluated.
    let names = expr::check_expression(&without_known(&judged, result, notes)).unwrap_or_default();
    let mut read = names.iter().map(|name| name.strip_prefix("result.").unwrap_or(name));
    let missed = read.find_map(|name| match name.split('.').next().unwrap_or(name) {
        "result" => notes.iter().next(),
        name => notes.get_key_value(name),
    });
    match missed {
        None => Ok(judged),
        Some((field, note)) => {
            let (kept, all, unit) = (&note["kept"], &note["of"], note["unit"].as_str().unwrap_or_default());
            let unit = if unit == "items" { text!("элементов", "items") } else { text!("байт", "bytes") };
            let message = text!(
                "поле `{field}` обрезано ({unit}: {kept} из {all})",
                "`{field}` is truncated ({kept} of {all} {unit})"
            );
            Err(ExprError {
                source_text: expression.to_owned(),
                message,
                range: None,
                help: None,
                has_wrong_types: false,
            })
        }
    }
}

fn lacks_items(name: &str, notes: &Map<String, Value>) -> bool {
    notes.get(name).is_some_and(|note| note["unit"] == "items")
}

/// Replaces the length of each truncated list by its total length.
fn with_lengths<'e>(expression: &'e str, result: &Value, notes: &Map<String, Value>) -> Cow<'e, str> {
    let Some(length) = LENGTH.as_ref() else { return expression.into() };
    length.replace_all(expression, |found: &Captures<'_>| {
        let name = &found[2];
        let is_short = lacks_items(name, notes) && result[name].is_array();
        if is_short { format!("{}result.{PARTIAL}.{name}.of", &found[1]) } else { found[0].to_owned() }
    })
}

/// Replaces everything that is known despite the truncation: stored items, and the length of a list with all its items.
fn without_known(expression: &str, result: &Value, notes: &Map<String, Value>) -> String {
    let (Some(element), Some(length)) = (ELEMENT.as_ref(), LENGTH.as_ref()) else { return expression.to_owned() };
    let without_lengths = length.replace_all(expression, |found: &Captures<'_>| {
        if result[&found[2]].is_array() { format!("{}known", &found[1]) } else { found[0].to_owned() }
    });
    let without_items = element.replace_all(&without_lengths, |found: &Captures<'_>| {
        let kept = result[&found[1]].as_array().map_or(0, Vec::len);
        let is_kept = lacks_items(&found[1], notes) && found[2].parse::<usize>().is_ok_and(|place| place < kept);
        if is_kept { "known".to_owned() } else { found[0].to_owned() }
    });
    without_items.into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_expressions_that_need_omitted_data_have_no_value() {
        let whole = json!({"rows": [[1], [2]], "first": 1, "count": 9});
        assert_eq!(judged("rows | length == 2", &whole).as_deref(), Ok("rows | length == 2"));
        let result = note(whole, "rows", Missing::Items, 2, 9);
        for known in ["count == 9", "first == 1", "rows[0][0] == 1", "result.rows[ 1 ][0] == 2", "'rows' == leader"] {
            assert_eq!(judged(known, &result).as_deref(), Ok(known));
        }
        for unknown in ["rows[2] is defined", "rows[-1][0] == 2", "[3] not in result.rows", "result | length == 3"] {
            let why = judged(unknown, &result).expect_err(unknown);
            assert_eq!(why.message, "`rows` is truncated (2 of 9 items)");
        }
    }

    #[test]
    fn the_length_of_a_truncated_list_is_its_total_length() {
        let result = note(json!({"rows": [[1]], "lines": ["a", "b"], "text": "a"}), "rows", Missing::Items, 1, 9);
        let result = note(result, "text", Missing::Text, 1, 9);
        let result = note(result, "lines", Missing::Text, 2, 9);
        let mut context = result.clone();
        context["checks"] = json!({"rows": [1, 2]});
        context["result"] = result.clone();
        let lengths = [("rows | length", 9), ("0 + result.rows|length", 9), ("checks.rows | length", 2)];
        for (expression, length) in lengths.into_iter().chain([("lines | length", 2)]) {
            let judged = judged(expression, &result).unwrap();
            assert_eq!(expr::value(&judged, &context), Ok(json!(length)), "{expression}");
        }
        assert!(judged("text | length == 1", &result).is_err());
        assert!(judged("'c' not in lines[0]", &result).is_err(), "part of an item's text may be missing");
    }
}
