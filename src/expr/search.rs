//! Keeps `in` and the names of headers from finding nothing only because of the form of a result.

use minijinja::machinery::ast::Expr;
use minijinja::value::ValueKind;
use minijinja::{Environment, Error, ErrorKind, State, Value};

use super::kinds::{items, kind};
use super::plain;
use labrun_locale::{Text, text};

/// The bytes that are searched for one unit of fuel.
const PER_FUEL: usize = 256;

/// The name of the field of a step's result that the expression is.
fn result_field<'t>(expr: &Expr<'t>) -> Option<&'t str> {
    match expr {
        Expr::Var(var) => Some(var.id),
        Expr::GetAttr(get) if matches!(&get.expr, Expr::Var(var) if var.id == "result") => Some(get.name),
        _ => None,
    }
}

/// The filter for a text that is looked up in `whole`, if it needs one. `printed` is the strict form of `whole`.
pub(super) fn key_filter(whole: &Expr<'_>, printed: &str) -> Option<String> {
    (result_field(whole)? == "headers").then(|| format!("|_header({printed})"))
}

/// The same for the left side of `in`.
pub(super) fn search_filter(whole: &Expr<'_>, printed: &str) -> Option<String> {
    match result_field(whole)? {
        name @ ("body" | "lines" | "notices" | "answers") => Some(format!("|_searched({printed}, '{name}')")),
        _ => key_filter(whole, printed),
    }
}

pub(super) fn install(env: &mut Environment<'_>) {
    env.add_filter("_header", |name: Value, headers: &Value| match name.as_str() {
        Some(text) if headers.get_item(&name).unwrap_or_default().is_undefined() => text.to_ascii_lowercase().into(),
        _ => name,
    });
    env.add_filter("_searched", |state: &State, part: Value, whole: &Value, name: &str| {
        let Some(text) = part.as_str().filter(|text| !text.is_empty()) else { return Ok(part) };
        if !matches!(kind(whole), ValueKind::Seq | ValueKind::Map) || items(whole).any(|item| item == part) {
            return Ok(part);
        }
        // `web1` is no part of the answer `web10`.
        if !occurs(state, text, whole, name == "answers")? {
            return Ok(part);
        }
        let (text, remedy) = (plain::brief(text), remedy(name));
        let message = text!(
            "`{text}` — часть текста в `{name}`, но `in` ищет там только целый ключ или элемент; {remedy}",
            "`{text}` is a part of a text in `{name}`, but there `in` finds only a whole key or item; {remedy}"
        );
        Err(crate::failure::error(ErrorKind::InvalidOperation, message))
    });
}

fn remedy(name: &str) -> Text {
    match name {
        "body" => text!(
            "ищите ключ в `json`, а текст — в `body | tojson`",
            "search `json` for a key, or `body | tojson` for a text"
        ),
        _ => text!("ищите в `{name} | join(' ')`", "search `{name} | join(' ')`"),
    }
}

/// Whether the text is anywhere in the keys and values of `whole`.
fn occurs(state: &State, text: &str, whole: &Value, as_word: bool) -> Result<bool, Error> {
    state.consume_fuel(1 + (whole.as_str().map_or(0, str::len) / PER_FUEL) as u64)?;
    if let Some(whole) = whole.as_str() {
        let is_word = |at: usize| {
            !whole[..at].ends_with(char::is_alphanumeric)
                && !whole[at + text.len()..].starts_with(char::is_alphanumeric)
        };
        return Ok(whole.match_indices(text).any(|(at, _)| !as_word || is_word(at)));
    }
    for item in items(whole).filter(|_| matches!(kind(whole), ValueKind::Seq | ValueKind::Map)) {
        let value = if kind(whole) == ValueKind::Map { whole.get_item(&item)? } else { Value::UNDEFINED };
        if occurs(state, text, &item, as_word)? || (!value.is_undefined() && occurs(state, text, &value, as_word)?) {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::{Purpose, holds};

    #[test]
    fn absence_is_not_a_matter_of_form() {
        let result = json!({
            "body": {"state": {"last": "an error"}}, "json": {"state": "error", "headers": {"Host": "a"}},
            "headers": {"server": "nginx"}, "lines": ["PANIC: full"], "answers": {"<p>web1</p>": 1, "web20": 2},
        });
        let mut context = result.clone();
        context["result"] = result;
        let truth = |text| holds(text, &context, Purpose::Expect).map(|truth| truth.holds);
        for condition in [
            "'Server' in headers and result.headers.Server == 'nginx' and headers['SERVER'] is defined",
            "'Via' not in headers and 'Host' in json.headers",
            "'state' in body and 'fatal' not in body and 'error' not in json and 'error' in body | tojson",
            "'PANIC: full' in lines and 'FATAL' not in lines and 'web2' not in answers",
        ] {
            assert_eq!(truth(condition), Ok(true), "{condition}");
        }
        for condition in
            ["'error' not in body", "'last' in result.body", "'PANIC' not in lines", "'web1' not in answers"]
        {
            assert!(
                truth(condition).unwrap_err().message.en().contains("only a whole key or item; search"),
                "{condition}"
            );
        }
    }
}
