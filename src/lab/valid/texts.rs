//! Fills in the `title` and `proves` of a check, its SQL file, and the text of a question. They are also shown before a run.

use indexmap::IndexMap;
use serde_json::{Value, json};

use crate::model::{Question, SqlStep, Text};
use crate::{Check, expr};

impl SqlStep {
    /// The path of its `file` in this use of a check, if it is known before the run.
    pub fn file_in(&self, check: &Check) -> Option<String> {
        expr::render(self.file.as_ref()?, &json!({"params": check.known_params(), "vars": *check.vars})).ok()
    }
}

impl Check {
    /// The parameters whose values do not depend on a run.
    pub fn known_params(&self) -> IndexMap<String, Value> {
        let context = json!({"vars": *self.vars});
        let known = |name: &String| Some((name.clone(), self.param(name, &context).ok()?));
        self.params.keys().filter_map(known).collect()
    }

    /// The value of a parameter. One that a step fills for each write keeps its templates.
    pub fn param(&self, name: &str, context: &Value) -> Result<Value, expr::ExprError> {
        let written = self.params.get(name).unwrap_or(&Value::Null);
        let is_per_write = self.check.params.get(name).is_some_and(|param| param.per_write);
        if is_per_write && !written.is_string() { Ok(written.clone()) } else { expr::eval_all(written, context) }
    }

    /// Its title before it runs.
    pub fn title(&self) -> Text {
        self.fill(&self.check.title, &self.known_params())
    }

    /// What it will prove, before it runs.
    pub fn proves(&self) -> Text {
        self.fill(&self.check.proves, &self.known_params())
    }

    /// Renders one of its texts. A parameter that is not in `params` is shown as `…`. Anything else that cannot be
    /// rendered stays as it is written, because a text can be about the templates of another program.
    pub fn fill(&self, text: &Text, params: &IndexMap<String, Value>) -> Text {
        let context = json!({"vars": *self.vars, "params": params});
        let is_pending = |path: &String| {
            let name = path.strip_prefix("params.").and_then(|rest| rest.split('.').next());
            name.is_some_and(|name| self.params.contains_key(name) && !params.contains_key(name))
        };
        filled(text, &context, is_pending)
    }
}

impl Question {
    /// Its text with [these values](crate::answers::values). A captured value that they lack is shown as `…`.
    pub fn asked(&self, values: &Value) -> Text {
        filled(&self.ask, values, |path| path.split('.').next() == Some("checks"))
    }
}

fn filled(text: &Text, context: &Value, is_pending: impl Fn(&String) -> bool) -> Text {
    let piece = |piece: &str| {
        expr::render(piece, context).unwrap_or_else(|_| match expr::check_template(piece) {
            Ok(names) if names.iter().any(&is_pending) => "…".to_owned(),
            _ => piece.to_owned(),
        })
    };
    let whole = |text: &str| expr::render(text, context).unwrap_or_else(|_| by_pieces(text, piece));
    match text {
        Text::Same(text) => Text::Same(whole(text)),
        Text::Each { ru, en } => Text::Each { ru: whole(ru), en: whole(en) },
    }
}

/// Replaces each `{{ }}`. All from the first `{%` to the last `%}` is one piece.
fn by_pieces(mut rest: &str, replace: impl Fn(&str) -> String) -> String {
    let mut text = String::new();
    while let Some((start, _)) = rest.match_indices('{').find(|(at, _)| rest[at + 1..].starts_with(['{', '%'])) {
        let (before, piece) = rest.split_at(start);
        let end = if piece.starts_with("{{") { piece.find("}}") } else { piece.rfind("%}") };
        let Some(end) = end else { break };
        text += before;
        text += &replace(&piece[..end + 2]);
        rest = &piece[end + 2..];
    }
    text + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_values_are_filled_in() {
        let mut check = crate::load("builtin:ha-postgres").unwrap().lab.parts[0].checks[0].clone();
        check.params = IndexMap::from([("a".into(), json!("books")), ("b".into(), json!("{{ checks.one.rows }}"))]);
        for (written, shown) in [
            ("{{ params.a }} has {{ params.b | length }} rows", "books has … rows"),
            ("{{ params.a }} is {% if params.b %}full{% else %}empty{% endif %}.", "books is …."),
            ("{{ item }} in {{ params.a }}, {{ .Name }} and {{", "{{ item }} in books, {{ .Name }} and {{"),
        ] {
            assert_eq!(check.fill(&Text::Same(written.into()), &check.known_params()), Text::Same(shown.into()));
        }
    }
}
