//! What the parameters of a check are before the run, and what they need from earlier checks.

use indexmap::IndexMap;
use serde_json::{Value, json};

use labrun_lab::{Check, Lab, expr};

/// The values that are known before the first step.
pub(crate) fn known_values(lab: &Lab, check: &Check) -> Value {
    json!({"vars": lab.file.vars, "params": check.known_params()})
}

/// The checks whose captured values the parameters use: `checks.ID.NAME`.
pub(super) fn checks_read(params: &IndexMap<String, Value>) -> Vec<String> {
    fn templates<'a>(value: &'a Value, into: &mut Vec<&'a str>) {
        match value {
            Value::String(text) => into.push(text),
            Value::Array(items) => items.iter().for_each(|item| templates(item, into)),
            Value::Object(map) => map.values().for_each(|item| templates(item, into)),
            _ => {}
        }
    }
    let mut texts = Vec::new();
    params.values().for_each(|value| templates(value, &mut texts));
    let names = texts.iter().filter_map(|text| expr::check_template(text).ok()).flatten();
    let after_dots = names.filter_map(|name| Some(name.strip_prefix("checks.")?.split('.').next()?.to_owned()));
    // A name with a dash is written in brackets.
    let in_brackets = texts.iter().flat_map(|text| text.split("checks['").skip(1)).filter_map(|it| it.split_once('\''));
    after_dots.chain(in_brackets.map(|(id, _)| id.to_owned())).collect()
}
