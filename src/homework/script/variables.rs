//! The variables of psql.

use std::collections::HashMap;

use postgres_protocol::escape::{escape_identifier, escape_literal};

use super::tokens::{is_name_part, span};

/// The most bytes that a script can store in variables and insert from them. A few lines can double a text again and again.
const MAX_BYTES: usize = 16 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// `:name`
    Plain,
    /// `:'name'`
    Literal,
    /// `:"name"`
    Identifier,
    /// `:{?name}`
    IsDefined,
}

/// The use of a variable.
pub(super) struct Reference<'t> {
    pub name: &'t str,
    pub form: Form,
    /// The number of its bytes in the script.
    pub length: usize,
}

impl<'t> Reference<'t> {
    pub(super) fn at_start(text: &'t str) -> Option<Self> {
        let forms = [
            (":'", "'", Form::Literal),
            (":\"", "\"", Form::Identifier),
            (":{?", "}", Form::IsDefined),
            (":", "", Form::Plain),
        ];
        let (start, end, form) = forms.into_iter().find(|(start, ..)| text.starts_with(start))?;
        let rest = &text[start.len()..];
        let (name, after) = rest.split_at(span(rest, is_name_part));
        let length = start.len() + name.len() + end.len();
        (!name.is_empty() && after.starts_with(end)).then_some(Reference { name, form, length })
    }
}

#[derive(Default)]
pub struct Variables {
    values: HashMap<String, String>,
    bytes: usize,
}

impl Variables {
    /// `None` removes the variable.
    pub fn set(&mut self, name: &str, value: Option<&str>) {
        let Some(value) = value else {
            self.values.remove(name);
            return;
        };
        let former = self.values.insert(name.to_owned(), value.to_owned()).map_or(0, |old| name.len() + old.len());
        self.bytes = self.bytes + name.len() + value.len() - former;
    }

    /// Whether a switch such as `ON_ERROR_STOP` is on. It is if it was set without a value.
    pub fn is_on(&self, name: &str) -> bool {
        self.values.get(name).is_some_and(|value| value.is_empty() || truth(value) == Some(true))
    }

    pub(super) fn are_too_large(&self) -> bool {
        self.bytes > MAX_BYTES
    }

    /// The text that replaces a reference. One to an undefined variable stays as it is.
    pub(super) fn expand(&mut self, reference: &Reference<'_>) -> Option<String> {
        let value = self.values.get(reference.name).filter(|_| !self.are_too_large());
        let text = match reference.form {
            Form::IsDefined => if value.is_some() { "TRUE" } else { "FALSE" }.to_owned(),
            Form::Plain => value?.clone(),
            Form::Identifier => escape_identifier(value?),
            Form::Literal => escape_literal(value?),
        };
        self.bytes += text.len();
        Some(text)
    }
}

/// A boolean as psql reads it: any beginning of its word that is not ambiguous.
pub(super) fn truth(value: &str) -> Option<bool> {
    let value = value.to_lowercase();
    let begins = |words: [&str; 4]| words.iter().any(|word| word.starts_with(&value));
    let (is_true, is_false) = (begins(["true", "yes", "on", "1"]), begins(["false", "no", "off", "0"]));
    (is_true != is_false).then_some(is_true)
}
