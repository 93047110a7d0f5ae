//! Validates mappings: unknown, missing and duplicate keys, and keys on the wrong level.

use std::ops::Range;

use serde_json::Value;

use super::{Shape, places};
use crate::diagnostic::{Code, Diagnostic, did_you_mean, listed, nearest};
use crate::indentation;
use crate::yaml::{Data, Entry, Node};
use crate::{Text, text};

impl<'a> Shape<'a> {
    pub(super) fn object(&mut self, node: &Node, schema: &'a Value, owner: &Range<usize>) -> bool {
        let lost = self.lost_indentation(node, schema);
        let mut misspelled = Vec::new();
        let mut sound = lost.is_none();
        for (index, entry) in node.entries().iter().enumerate() {
            if lost.is_some_and(|header| index >= header) {
                self.dropped.insert(entry.key_span.start);
                continue;
            }
            sound &= self.entry(node, index, entry, schema, &mut misspelled);
        }
        if lost.is_none() {
            sound &= self.missing(node, schema, owner, &misspelled);
            sound &= self.one_action(node, schema, owner, &misspelled);
        }
        sound
    }

    /// Checks an entry. If its key is misspelled, the right one is added to `misspelled`.
    fn entry(
        &mut self,
        node: &Node,
        index: usize,
        entry: &Entry,
        schema: &'a Value,
        misspelled: &mut Vec<&'a str>,
    ) -> bool {
        if let Some(first) = node.entry(&entry.key).filter(|_| node.place(&entry.key) < Some(index)) {
            let finding =
                Diagnostic::error(Code::Twice, text!("ключ `{}` указан дважды", "duplicate key `{}`", entry.key))
                    .at(self.file, entry.key_span.clone(), text!("второй раз", "second use"))
                    .at(self.file, first.key_span.clone(), text!("первый раз", "first use"));
            self.findings.push(finding);
            self.dropped.insert(entry.key_span.start);
            return false;
        }
        let Some(value_schema) = value_schema(schema, &entry.key) else {
            misspelled.extend(self.unknown_key(node, entry, schema));
            self.dropped.insert(entry.key_span.start);
            return false;
        };
        let sound = self.node(&entry.value, value_schema, &entry.key_span);
        if !sound && !is_required(schema, &entry.key) && !matches!(entry.value.data, Data::Map(_) | Data::List(_)) {
            self.dropped.insert(entry.key_span.start);
        }
        sound
    }

    /// Reports an unknown key, and returns the key that was probably meant.
    fn unknown_key(&mut self, node: &Node, entry: &Entry, schema: &'a Value) -> Option<&'a str> {
        let known = Vec::from_iter(properties(schema).map(|(name, _)| name).filter(|key| node.entry(key).is_none()));
        let mut by_need = known.clone();
        by_need.sort_by_key(|key| !is_required(schema, key));
        let kinds = places::kinds_with(self.root, schema, &entry.key);
        let near = nearest(&entry.key, by_need).filter(|_| kinds.is_empty());
        let elsewhere = places::of(self.root, &entry.key, schema);
        let help = match near {
            Some(near) => did_you_mean(near),
            None if !kinds.is_empty() => {
                text!(
                    "ключ `{1}` есть только у узлов вида {0}",
                    "only nodes of kind {} have `{}`",
                    listed(kinds.clone()),
                    entry.key
                )
            }
            None if !elsewhere.is_empty() => {
                text!(
                    "место ключа `{}` — в {}",
                    "`{}` belongs under {}",
                    entry.key,
                    listed(elsewhere.iter().map(String::as_str))
                )
            }
            None if known.is_empty() => text!("уберите его", "remove it"),
            None => text!("возможные ключи: {}", "possible keys: {}", listed(known.clone())),
        };
        let finding =
            Diagnostic::error(Code::UnknownKey, text!("неизвестный ключ `{}`", "unknown key `{}`", entry.key));
        self.add(finding.advice(help), entry.key_span.clone(), text!("неизвестный ключ", "unknown key"));
        near
    }

    fn missing(&mut self, node: &Node, schema: &'a Value, owner: &Range<usize>, misspelled: &[&str]) -> bool {
        let required = schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let missing: Vec<&str> =
            required.filter(|key| node.entry(key).is_none() && !misspelled.contains(key)).collect();
        if missing.is_empty() {
            return true;
        }
        // The descriptions in the schema are only in English.
        let about = missing.iter().map(|key| {
            let about = schema["properties"][*key]["description"].as_str().and_then(|about| about.split(". ").next());
            let about = about.map(|about| format!(": {}", about.trim_end_matches('.'))).unwrap_or_default();
            text!("добавьте ключ `{key}`", "`{key}`{about}")
        });
        let about = Text::join(&about.collect::<Vec<_>>(), "\n");
        let finding =
            Diagnostic::error(Code::MissingKey, text!("не хватает {}", "missing {}", listed(missing.iter().copied())));
        let span = if owner.is_empty() { first_key(node) } else { owner.clone() };
        self.add(finding.advice(about), span, text!("здесь нет {}", "this has no {}", listed(missing.clone())));
        false
    }

    /// Checks that exactly one of several keys is present.
    fn one_action(&mut self, node: &Node, schema: &'a Value, owner: &Range<usize>, misspelled: &[&str]) -> bool {
        let choices = schema["oneOf"].as_array().into_iter().flatten();
        let names: Vec<&str> = choices.filter_map(|choice| choice["required"][0].as_str()).collect();
        let written: Vec<&Entry> = node.entries().iter().filter(|entry| names.contains(&entry.key.as_str())).collect();
        let finding = match written.as_slice() {
            _ if names.is_empty() => return true,
            [_] => return true,
            [] if misspelled.iter().any(|key| names.contains(key)) => return true,
            [] => {
                let span = if owner.is_empty() { first_key(node) } else { owner.clone() };
                Diagnostic::error(Code::NotOneAction, text!("у этого шага нет действия", "this step has no action"))
                    .at(self.file, span, "")
            }
            [first, second, ..] => {
                let both = text!(
                    "в одном шаге не может быть сразу `{}` и `{}`",
                    "a step cannot have both `{}` and `{}`",
                    first.key,
                    second.key
                );
                Diagnostic::error(Code::NotOneAction, both)
                    .at(self.file, second.key_span.clone(), text!("второе действие", "second action"))
                    .at(self.file, first.key_span.clone(), text!("первое действие", "first action"))
            }
        };
        self.findings.push(finding.advice(text!(
            "укажите ровно одно действие: {}",
            "write exactly one of {}",
            listed(names.clone())
        )));
        false
    }

    /// Finds an empty key that is followed by keys that belong to it, because the indentation was lost.
    fn lost_indentation(&mut self, node: &Node, schema: &'a Value) -> Option<usize> {
        let entries = node.entries();
        let (header, child) = entries.windows(2).enumerate().find_map(|(index, pair)| {
            let [header, child] = pair else { return None };
            let empty = header.value.data == Data::Null;
            let known = || value_schema(schema, &child.key).is_some();
            let twice = || node.place(&child.key).is_some_and(|first| first <= index);
            let below = || {
                let inner = value_schema(schema, &header.key)?;
                Some(self.could_hold(inner, &child.key))
            };
            (empty && (!known() || twice()) && below() == Some(true)).then_some((index, index + 1))
        })?;
        let finding = indentation::lost(self.file, entries[header].key_span.clone(), entries[child].key_span.clone());
        self.findings.push(finding.advice(text!(
            "эти ключи относятся к `{}:`; сдвигайте каждый уровень на два пробела правее предыдущего (отступы часто \
             теряются при копировании через чат или текстовый редактор)", "these keys belong under `{}:`: indent each level by two more spaces than the level above (copying through a \
             chat or a word processor often loses indentation)",
            entries[header].key
        )));
        Some(header)
    }

    /// Whether a mapping with this schema can have the key.
    fn could_hold(&self, schema: &'a Value, key: &str) -> bool {
        let schema = self.resolve(schema);
        let choices = ["oneOf", "anyOf"].iter().flat_map(|name| schema[*name].as_array().into_iter().flatten());
        value_schema(schema, key).is_some() || choices.into_iter().any(|choice| self.could_hold(choice, key))
    }
}

/// The schema of a key's value, or `None` if the key is unknown.
fn value_schema<'a>(schema: &'a Value, key: &str) -> Option<&'a Value> {
    match (&schema["properties"][key], &schema["additionalProperties"]) {
        (Value::Null, Value::Bool(true)) => Some(&Value::Bool(true)),
        (Value::Null, Value::Object(_)) => Some(&schema["additionalProperties"]),
        (Value::Null, Value::Null) if schema["properties"].is_null() && schema["type"] == "object" => {
            Some(&Value::Bool(true))
        }
        (Value::Null, _) => None,
        (known, _) => Some(known),
    }
}

fn properties(schema: &Value) -> impl Iterator<Item = (&str, &Value)> {
    schema["properties"].as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value))
}

fn is_required(schema: &Value, key: &str) -> bool {
    schema["required"].as_array().is_some_and(|required| required.iter().any(|name| name == key))
}

/// The start of a mapping.
fn first_key(node: &Node) -> Range<usize> {
    node.entries().first().map_or(node.span.clone(), |entry| entry.key_span.clone())
}
