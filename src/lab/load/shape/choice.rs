//! Validates values with several forms: one of several words, a mapping with a `kind`, or a string or mapping.

use std::ops::Range;

use serde_json::Value;

use super::{Shape, is_duration};
use crate::diagnostic::{Code, Diagnostic, listed, nearest};
use crate::localized;
use crate::yaml::{Data, Node};
use crate::{Text, text};

/// Whether a schema has several forms, and not only several keys of which one is required.
pub(super) fn is_choice(schema: &Value) -> bool {
    forms(schema).next().is_some_and(|form| form.get("type").is_some() || form.get("$ref").is_some() || is_choice(form))
}

fn forms(schema: &Value) -> impl Iterator<Item = &Value> {
    schema["oneOf"].as_array().or(schema["anyOf"].as_array()).into_iter().flatten()
}

impl<'a> Shape<'a> {
    pub(super) fn choice(&mut self, node: &Node, schema: &'a Value, owner: &Range<usize>) -> bool {
        let forms: Vec<&'a Value> = self.flattened(schema);
        if let Some(tag) = tag_of(&forms) {
            return self.tagged(node, tag, &forms, owner);
        }
        let fitting: Vec<&'a Value> = forms.iter().copied().filter(|form| fits(form, &node.data)).collect();
        match fitting.as_slice() {
            [] => {
                if let (Data::Number(number), true) = (&node.data, forms.iter().any(|form| is_duration(form))) {
                    self.without_unit(node, number);
                    return false;
                }
                let wanted = words(&forms);
                let finding = Diagnostic::error(
                    Code::WrongType,
                    text!("требуется {wanted}, а здесь — {}", "expected {wanted}, found {}", crate::yaml::kind(node)),
                );
                let quotes = matches!(node.data, Data::Bool(_) | Data::Number(_)).then(|| {
                    text!(
                        "возьмите значение в кавычки, чтобы оно стало строкой",
                        "put it in quotes to make it a string"
                    )
                });
                let span = if node.data == Data::Null { owner.clone() } else { node.span.clone() };
                self.add(finding.maybe_advice(quotes), span, text!("требуется {wanted}", "expected {wanted}"));
                false
            }
            [only] if only.get("const").is_none() => self.node(node, only, owner),
            several => self.word(node, several),
        }
    }

    /// All forms, including nested ones.
    fn flattened(&self, schema: &'a Value) -> Vec<&'a Value> {
        let mut all = Vec::new();
        for form in forms(schema) {
            let form = self.resolve(form);
            if is_choice(form) { all.extend(self.flattened(form)) } else { all.push(form) }
        }
        all
    }

    /// A mapping whose form is determined by one of its keys.
    fn tagged(&mut self, node: &Node, tag: &str, forms: &[&'a Value], owner: &Range<usize>) -> bool {
        let values: Vec<&str> = forms.iter().filter_map(|form| form["properties"][tag]["const"].as_str()).collect();
        let Data::Map(_) = node.data else {
            self.wrong_type(node, "object", owner);
            return false;
        };
        let Some(entry) = node.entry(tag) else {
            let finding =
                Diagnostic::error(Code::MissingKey, text!("здесь нет ключа `{tag}`", "`{tag}` is missing here"));
            self.add(
                finding.advice(text!(
                    "возможные значения `{tag}`: {}",
                    "possible values of `{tag}`: {}",
                    listed(values.clone())
                )),
                owner.clone(),
                "",
            );
            return false;
        };
        let form = forms.iter().find(|form| form["properties"][tag]["const"].as_str() == entry.value.text());
        match form.filter(|_| entry.value.text().is_some()) {
            Some(form) => self.object(node, form, owner),
            None => self.word(&entry.value, &forms.iter().map(|form| &form["properties"][tag]).collect::<Vec<_>>()),
        }
    }

    /// One of several words, or a string with a pattern, such as a duration.
    fn word(&mut self, node: &Node, forms: &[&'a Value]) -> bool {
        let words: Vec<&str> = forms.iter().filter_map(|form| form["const"].as_str()).collect();
        let given = node.text().unwrap_or_default();
        if words.contains(&given) {
            return true;
        }
        let near = nearest(given, words.iter().copied())
            .map(|near| text!("возможно, имелось в виду `{near}`; ", "did you mean `{near}`? "));
        let beside = forms.iter().copied().find(|form| form.get("const").is_none());
        if let Some(form) = beside.filter(|_| near.is_none()) {
            let before = self.findings.len();
            let sound = self.node(node, form, &node.span.clone());
            if let Some(finding) = self.findings[before..].first_mut() {
                let help = finding.help.take().unwrap_or_default();
                finding.help =
                    Some(text!("{help}; или одно из слов: {}", "{help}, or one of {}", listed(words.clone())));
            }
            return sound;
        }
        let finding =
            Diagnostic::error(Code::UnknownValue, text!("неизвестное значение `{given}`", "unknown value `{given}`"));
        let help = text!(
            "{}возможные значения: {}",
            "{}possible values: {}",
            near.clone().unwrap_or_default(),
            listed(words.clone())
        );
        self.add(finding.advice(help), node.span.clone(), text!("неизвестное значение", "unknown value"));
        false
    }
}

/// The key that distinguishes the forms: each form has it with a different value.
fn tag_of<'a>(forms: &[&'a Value]) -> Option<&'a str> {
    let (first, rest) = forms.split_first()?;
    let properties = first["properties"].as_object()?;
    let constant = |form: &Value, key: &str| form["properties"][key].get("const").is_some();
    let tag = properties.keys().find(|key| constant(first, key) && rest.iter().all(|form| constant(form, key)))?;
    Some(tag)
}

fn fits(form: &Value, data: &Data) -> bool {
    match form["type"].as_str() {
        Some("object") => matches!(data, Data::Map(_)),
        Some("array") => matches!(data, Data::List(_)),
        Some("string") => matches!(data, Data::Text(_)),
        Some("boolean") => matches!(data, Data::Bool(_)),
        Some("integer") => matches!(data, Data::Number(_)),
        _ => true,
    }
}

/// Describes the forms: "a string or a mapping with `ru`, `en`".
fn words(forms: &[&Value]) -> Text {
    let mut words: Vec<Text> = Vec::new();
    for form in forms {
        let word = match form["type"].as_str() {
            Some("object") => match form["properties"].as_object() {
                Some(keys) => {
                    text!("набор ключей {}", "a mapping with {}", listed(keys.keys().map(String::as_str)))
                }
                None => text!("набор ключей", "a mapping"),
            },
            Some("array") => text!("список", "a list"),
            Some("integer") => text!("целое число", "an integer"),
            Some("boolean") => text!("`true` или `false`", "`true` or `false`"),
            _ => text!("строка", "a string"),
        };
        if !words.contains(&word) {
            words.push(word);
        }
    }
    Text::each(|_| Text::join(&words, &localized!(" или ", " or ")).to_string())
}
