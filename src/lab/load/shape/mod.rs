//! Validates the tree of a file against the JSON Schema, and reports all findings at once.
//!
//! It supports only the keywords that the schemas of [`crate::schema`] use: `$ref`, `type`, `properties`, `required`,
//! `additionalProperties`, `items`, `const`, `oneOf`, `anyOf`, `minimum`, `maximum`, `pattern`.

mod choice;
mod object;
mod places;

use std::collections::HashSet;
use std::ops::Range;
use std::sync::Arc;

use serde_json::{Map, Number, Value};

use crate::diagnostic::{Code, Diagnostic, File};
use crate::model::Span;
use crate::yaml::{Data, Node};
use crate::{Text, text};

/// Checks a tree against a schema. Returns the value without invalid optional entries, so that the meaning of the rest
/// can be validated as well.
pub fn check(file: &Arc<File>, tree: &Node, schema: &Value, findings: &mut Vec<Diagnostic>) -> Value {
    let mut shape = Shape { file, root: schema, findings, dropped: HashSet::new() };
    shape.node(tree, schema, &(0..0));
    let dropped = shape.dropped;
    kept(tree, &dropped)
}

struct Shape<'a> {
    file: &'a Arc<File>,
    root: &'a Value,
    findings: &'a mut Vec<Diagnostic>,
    /// Unknown, duplicate and invalid optional entries, by the position of their key.
    dropped: HashSet<usize>,
}

impl<'a> Shape<'a> {
    /// Resolves a reference to a schema.
    fn resolve(&self, schema: &'a Value) -> &'a Value {
        let mut schema = schema;
        while let Some(path) = schema["$ref"].as_str() {
            match path.strip_prefix('#').and_then(|path| self.root.pointer(path)) {
                Some(target) => schema = target,
                None => return schema,
            }
        }
        schema
    }

    /// Checks one value. `owner` is the location of its key or list item, for values without their own location.
    fn node(&mut self, node: &Node, schema: &'a Value, owner: &Range<usize>) -> bool {
        let schema = self.resolve(schema);
        if choice::is_choice(schema) {
            return self.choice(node, schema, owner);
        }
        match (schema["type"].as_str(), &node.data) {
            (None, _) => true,
            (Some("object"), Data::Map(_)) => self.object(node, schema, owner),
            (Some("array"), Data::List(items)) => {
                let unsound = items.iter().filter(|item| !self.node(item, &schema["items"], &item.span)).count();
                unsound == 0
            }
            (Some("string"), Data::Text(text)) => self.text(node, text, schema),
            (Some("boolean"), Data::Bool(_)) => true,
            (Some("integer"), Data::Number(number)) if !number.is_f64() => self.integer(node, number.as_i64(), schema),
            (Some("string"), Data::Number(number)) if is_duration(schema) => {
                self.without_unit(node, number);
                false
            }
            (Some(wanted), _) => {
                self.wrong_type(node, wanted, owner);
                false
            }
        }
    }

    fn text(&mut self, node: &Node, text: &str, schema: &'a Value) -> bool {
        if let Some(only) = schema["const"].as_str() {
            if only == text {
                return true;
            }
            let finding = Diagnostic::error(
                Code::UnknownValue,
                text!("требуется `{only}`, а указано `{text}`", "expected `{only}`, found `{text}`"),
            );
            self.add(finding, node.span.clone(), "");
            return false;
        }
        if is_duration(schema) && Span::try_from(text.to_owned()).is_err() {
            let finding = Diagnostic::error(
                Code::UnknownValue,
                text!("`{text}` — недопустимая длительность", "`{text}` is not a valid duration"),
            );
            self.add(
                finding.advice(text!(
                    "напишите целое число и `ms`, `s` или `m`: `500ms`, `10s`, `2m`",
                    "write an integer and `ms`, `s` or `m`: `500ms`, `10s`, `2m`"
                )),
                node.span.clone(),
                "",
            );
            return false;
        }
        true
    }

    fn integer(&mut self, node: &Node, number: Option<i64>, schema: &'a Value) -> bool {
        let (least, most) = (schema["minimum"].as_i64(), schema["maximum"].as_i64());
        let number = number.unwrap_or(i64::MAX);
        if least.is_none_or(|least| least <= number) && most.is_none_or(|most| number <= most) {
            return true;
        }
        let bounds = match (least, most) {
            (Some(least), Some(most)) => {
                text!("допустимы значения от {least} до {most}", "it must be between {least} and {most}")
            }
            (Some(least), None) => {
                text!("наименьшее допустимое значение — {least}", "it must be at least {least}")
            }
            (None, most) => {
                text!("наибольшее допустимое значение — {}", "it must be at most {}", most.unwrap_or(i64::MAX))
            }
        };
        let finding = Diagnostic::error(
            Code::UnknownValue,
            text!("недопустимое число {number}: {bounds}", "{number} is out of range: {bounds}"),
        );
        self.add(finding, node.span.clone(), "");
        false
    }

    fn without_unit(&mut self, node: &Node, number: &Number) {
        let finding = Diagnostic::error(
            Code::UnknownValue,
            text!("у длительности `{number}` нет единицы измерения", "the duration `{number}` has no unit"),
        );
        let help = match number.is_u64() {
            true => text!(
                "напишите `{number}s`, `{number}ms` или `{number}m`",
                "write `{number}s`, `{number}ms` or `{number}m`"
            ),
            false => text!(
                "напишите целое число и `ms`, `s` или `m`: `500ms`, `10s`, `2m`",
                "write an integer and `ms`, `s` or `m`: `500ms`, `10s`, `2m`"
            ),
        };
        self.add(finding.advice(help), node.span.clone(), "");
    }

    fn wrong_type(&mut self, node: &Node, wanted: &str, owner: &Range<usize>) {
        let article = match wanted {
            "object" => text!("набор ключей", "a mapping"),
            "array" => text!("список", "a list"),
            "string" => text!("строка", "a string"),
            "integer" => text!("целое число", "an integer"),
            "boolean" => text!("`true` или `false`", "`true` or `false`"),
            other => other.into(),
        };
        let help = match (wanted, &node.data) {
            ("object", Data::Null) => Some(text!(
                "сделайте отступ в строках, которые сюда относятся, или напишите `{{}}`",
                "indent the lines that belong to it, or write `{{}}`"
            )),
            ("array", Data::Null) => Some(text!(
                "сделайте отступ перед элементами (`- …`) или напишите `[]`",
                "indent its items (`- …`), or write `[]`"
            )),
            ("array", Data::Text(text)) if text.contains(' ') => Some(text!(
                "напишите список: элементы в квадратных скобках, через запятую; у команды каждое слово — элемент",
                "write a list: items in square brackets, with commas between them; each word of a command is an item"
            )),
            ("array", Data::Text(_)) => Some(text!(
                "напишите список из одного элемента: возьмите значение в квадратные скобки",
                "write a list with one item: put it in square brackets"
            )),
            ("string", Data::Bool(_) | Data::Number(_)) => Some(text!(
                "возьмите значение в кавычки, чтобы оно стало строкой",
                "put it in quotes to make it a string"
            )),
            ("boolean", Data::Text(_)) => {
                Some(text!("напишите true или false без кавычек", "write true or false, without quotes"))
            }
            ("integer", Data::Text(_)) => Some(text!(
                "напишите только число, без кавычек и единиц измерения",
                "write only the number, without quotes or a unit"
            )),
            _ => None,
        };
        let finding = Diagnostic::error(
            Code::WrongType,
            text!("требуется {article}, а здесь — {}", "expected {article}, found {}", crate::yaml::kind(node)),
        );
        let span = if node.span.is_empty() || node.data == Data::Null { owner.clone() } else { node.span.clone() };
        self.add(finding.maybe_advice(help), span, text!("требуется {article}", "expected {article}"));
    }

    fn add(&mut self, finding: Diagnostic, span: Range<usize>, label: impl Into<Text>) {
        self.findings.push(finding.at(self.file, span, label));
    }
}

/// Whether a schema is that of a duration.
fn is_duration(schema: &Value) -> bool {
    schema["pattern"] == Span::PATTERN
}

fn kept(node: &Node, dropped: &HashSet<usize>) -> Value {
    match &node.data {
        Data::List(items) => Value::Array(items.iter().map(|item| kept(item, dropped)).collect()),
        Data::Map(_) => {
            let mut map = Map::new();
            for entry in node.entries().iter().filter(|entry| !dropped.contains(&entry.key_span.start)) {
                map.entry(entry.key.clone()).or_insert_with(|| kept(&entry.value, dropped));
            }
            Value::Object(map)
        }
        _ => node.to_value(),
    }
}
