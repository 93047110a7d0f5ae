//! Truncated results.
//!
//! A step stores only a limited part of a long result. The field `partial` shows which fields are truncated, how much
//! of them is stored, and the total. An expression that needs the rest has no value, so a step never passes because of
//! omitted data.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::{Captures, Regex};
use serde::Deserialize;
use serde_json::Value;

use super::words::has_word;
use labrun_lab::expr::{self, ExprError};
use labrun_lab::results::{Partial, Unit};
use labrun_lab::text;

/// The field of a result that describes its truncated fields.
const PARTIAL: &str = "partial";

/// An element of a list: `rows[0]`.
static ELEMENT: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\b(\w+)\s*\[\s*(\d+)\s*\]").ok());
/// The length of a list: `rows | length`.
static LENGTH: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(^|[^\w.])(?:result\.)?(\w+)\s*\|\s*(?:length|count)\b").ok());

/// The rows of one statement of a file, or their number: `queries[0].rows | length`.
static INNER_ROWS: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"\b((?:result\.)?(?:queries|statements)\[[^\[\]]*\])\.rows\b(\s*\|\s*(?:length|count)\b)?").ok()
});

/// The expression to evaluate instead of `expression`, or an error if it needs omitted data. Stored items and the
/// length of a list are known.
pub fn judged<'e>(expression: &'e str, result: &Value) -> Result<Cow<'e, str>, ExprError> {
    let Ok(notes) = &Partial::deserialize(&result[PARTIAL]) else { return Ok(expression.into()) };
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
            let (kept, all) = (note.kept, note.of);
            let unit = if note.unit == Unit::Items {
                text!("элементов", "items")
            } else {
                text!("байт", "bytes")
            };
            let message = text!(
                "поле `{field}` обрезано ({unit}: {kept} из {all})",
                "`{field}` is truncated ({kept} of {all} {unit})"
            );
            Err(no_value(expression, message))
        }
    }
}

/// The same with all values of a step. They tell which statement of a file is meant; one with too many rows has no `rows`.
pub fn judged_in<'e>(expression: &'e str, context: &Value) -> Result<Cow<'e, str>, ExprError> {
    let (result, lacks_rows) = (&context["result"], |item: &Value| item.get("rows").is_none());
    let is_incomplete = |list: &str, text: &str| {
        has_word(text, list) && result[list].as_array().is_some_and(|items| items.iter().any(lacks_rows))
    };
    let may_need_rows =
        |text: &str| has_word(text, "rows") && (is_incomplete("queries", text) || is_incomplete("statements", text));
    let Some(inner) = INNER_ROWS.as_ref().filter(|_| may_need_rows(expression)) else {
        return judged(expression, result);
    };
    let mut is_unknown = false;
    let with_counts = inner.replace_all(expression, |found: &Captures<'_>| {
        if !expr::value(&found[1], context).is_ok_and(|item| lacks_rows(&item)) {
            return found[0].to_owned();
        }
        is_unknown |= found.get(2).is_none();
        format!("{}.count", &found[1])
    });
    // A filter such as `map(attribute='rows')` fails at such a statement, unless an earlier one has dropped it.
    let reads_several = may_need_rows(&inner.replace_all(expression, "known"));
    if is_unknown || (reads_several && expr::value(&with_counts, context).is_err_and(|error| !error.has_wrong_types)) {
        let lists = ["queries", "statements"].into_iter().filter_map(|list| result[list].as_array());
        let line = lists.flatten().find(|item| lacks_rows(item)).map_or(&Value::Null, |item| &item["line"]);
        let message = text!(
            "результат запроса в строке {line} слишком велик, и сохранён только его `count`",
            "the result of the query in line {line} is too large, so only its `count` was kept"
        );
        return Err(no_value(expression, message));
    }
    Ok(judged(&with_counts, result)?.into_owned().into())
}

fn no_value(expression: &str, message: labrun_lab::Text) -> ExprError {
    ExprError { source_text: expression.to_owned(), message, range: None, help: None, has_wrong_types: false }
}

/// The result of `rows == other` if the numbers of rows already differ. Those are known even if rows were omitted.
pub fn unequal_counts(expression: &str, context: &Value) -> Option<expr::Truth> {
    let [left, right] = expr::equal_sides(expression)?;
    let is_truncated = |side: &str| judged_in(side, context).is_err();
    let (observed, expected) = if is_truncated(left) { (left, right) } else { (right, left) };
    let length = format!("{observed} | length");
    let count = expr::value(&judged_in(&length, context).ok()?, context).ok()?.as_u64()?;
    let expected = expr::value(&judged_in(expected, context).ok()?, context).ok()?.as_array()?.len() as u64;
    (count != expected).then(|| expr::Truth::of_unequal_counts(count, expected))
}

fn lacks_items(name: &str, notes: &Partial) -> bool {
    notes.get(name).is_some_and(|note| note.unit == Unit::Items)
}

/// Replaces the length of each truncated list by its total length.
fn with_lengths<'e>(expression: &'e str, result: &Value, notes: &Partial) -> Cow<'e, str> {
    let Some(length) = LENGTH.as_ref() else { return expression.into() };
    length.replace_all(expression, |found: &Captures<'_>| {
        let name = &found[2];
        let is_short = lacks_items(name, notes) && result[name].is_array();
        if is_short { format!("{}result.{PARTIAL}.{name}.of", &found[1]) } else { found[0].to_owned() }
    })
}

/// Replaces everything that is known despite the truncation: stored items, and the length of a list with all its items.
fn without_known(expression: &str, result: &Value, notes: &Partial) -> String {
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

/// Marks a field of a result as truncated.
#[cfg(test)]
pub fn note(mut result: Value, field: &str, truncation: labrun_lab::results::Truncation) -> Value {
    result[PARTIAL][field] = serde_json::json!(truncation);
    result
}

#[cfg(test)]
mod tests {
    use labrun_lab::results::Truncation;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_statement_without_rows_has_only_their_number() {
        let queries = json!([{"count": 5000}, {"count": 1, "rows": [[1]]}]);
        let context = json!({"result": {"queries": queries}, "queries": queries, "n": 1});
        assert!(judged_in("queries[n].rows == [[1]]", &context).is_ok());
        assert!(judged_in("queries[n - 1].rows == [[1]]", &context).is_err());
        assert!(judged_in("[[1]] in queries | map(attribute='rows')", &context).is_err());
        assert!(judged_in("[[1]] in queries | selectattr('count', 'eq', 1) | map(attribute='rows')", &context).is_ok());
        assert!(judged_in("[['a']] in queries[1:] | map(attribute='rows') | list", &context).is_ok());
        assert!(unequal_counts("queries[0].rows | sort == [[1]]", &context).is_some());
    }

    #[test]
    fn only_expressions_that_need_omitted_data_have_no_value() {
        let whole = json!({"rows": [[1], [2]], "first": 1, "count": 9});
        assert_eq!(judged("rows | length == 2", &whole).as_deref(), Ok("rows | length == 2"));
        let result = note(whole, "rows", Truncation::items(2, 9));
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
        let result = note(json!({"rows": [[1]], "lines": ["a", "b"], "text": "a"}), "rows", Truncation::items(1, 9));
        let result = note(result, "text", Truncation::bytes(1, 9));
        let result = note(result, "lines", Truncation::bytes(2, 9));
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
