//! Parses YAML with the position of each key. Limits protect against YAML bombs.

use std::collections::HashSet;
use std::fmt;
use std::ops::Range;

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_saphyr::Spanned;

use super::{Error, misread, plain};

/// Larger files are rejected.
const MAX_SIZE: usize = 1 << 20;

/// A YAML document: values, with the line of each key.
#[derive(Debug, Clone)]
pub(super) enum Node {
    /// The value, and the bytes of the text that it comes from.
    Scalar(Value, Range<usize>),
    List(Vec<Node>),
    Map(Vec<(Key, Node)>),
}

/// A key and its position.
#[derive(Debug, Clone)]
pub(super) struct Key {
    pub(super) name: String,
    pub(super) line: u64,
    /// Byte offset in the text, if known.
    pub(super) offset: Option<usize>,
}

/// A parsed file.
#[derive(Debug, Clone)]
pub(super) struct Tree {
    pub(super) text: String,
    pub(super) root: Node,
}

pub(super) fn parse(file: &str, text: &str) -> Result<Tree, Error> {
    let fail = |reason: String| Error::Yaml { file: file.into(), reason };
    if text.len() > MAX_SIZE {
        return Err(fail(format!("the file is too large for a configuration ({} bytes)", text.len())));
    }
    let mut budget = serde_saphyr::Budget::default();
    (budget.max_nodes, budget.max_events, budget.max_depth) = (20_000, 50_000, 40);
    let mut options = serde_saphyr::Options::default();
    options.budget = Some(budget);
    options.alias_limits.max_total_replayed_events = 20_000;
    // As in PyYAML, the last one counts.
    options.duplicate_keys = serde_saphyr::DuplicateKeyPolicy::PassThrough;
    let mut root: Node =
        serde_saphyr::from_str_with_options(text, options).map_err(|error| fail(describe(&error, text)))?;
    root.set_types(text);
    match root {
        Node::Map(_) => Ok(Tree { text: text.to_owned(), root }),
        _ => Err(fail("the top level must be a mapping (`key: value`)".into())),
    }
}

/// The parser's own excerpt would show the passwords in the lines around the error.
fn describe(error: &serde_saphyr::Error, text: &str) -> String {
    let number = error.location().map_or(0, |location| location.line() as usize);
    let line = number.checked_sub(1).and_then(|index| text.lines().nth(index));
    match line.and_then(misread::secret_in) {
        Some(_) => format!("line {number}, which has a password, is not valid YAML; {}", misread::REMEDY),
        None => error.without_snippet().to_string(),
    }
}

/// Parses a single value: a list or mapping from the environment or a command line.
pub fn value(text: &str) -> Option<Value> {
    let mut node = serde_saphyr::from_str::<Node>(text).ok()?;
    node.set_types(text);
    Some(node.value())
}

impl Node {
    pub(super) fn value(&self) -> Value {
        match self {
            Node::Scalar(value, _) => value.clone(),
            Node::List(items) => items.iter().map(Node::value).collect(),
            Node::Map(entries) => entries.iter().map(|(key, node)| (key.name.clone(), node.value())).collect(),
        }
    }

    /// Gives values without quotes the types that they have in Patroni.
    fn set_types(&mut self, text: &str) {
        match self {
            Node::List(items) => items.iter_mut().for_each(|item| item.set_types(text)),
            Node::Map(entries) => entries.iter_mut().for_each(|(_, node)| node.set_types(text)),
            Node::Scalar(value, span) => {
                let written = text.get(span.clone()).unwrap_or_default().trim_end();
                let is_word = |c: char| !c.is_whitespace() && !"'\"|>&*!".contains(c);
                if !written.is_empty() && written.chars().all(is_word) {
                    *value = plain::plain(written);
                }
            }
        }
    }

    /// Keys that are repeated in their mapping, with their lines.
    pub(super) fn repeated(&self) -> Vec<&Key> {
        match self {
            Node::Scalar(..) => Vec::new(),
            Node::List(items) => items.iter().flat_map(Node::repeated).collect(),
            Node::Map(entries) => {
                let mut seen = HashSet::new();
                let own = entries.iter().filter(|(key, _)| !seen.insert(&key.name)).map(|(key, _)| key);
                let mut repeated: Vec<_> = own.collect();
                repeated.extend(entries.iter().flat_map(|(_, node)| node.repeated()));
                repeated
            }
        }
    }

    pub(super) fn entries(&self) -> &[(Key, Node)] {
        match self {
            Node::Map(entries) => entries,
            _ => &[],
        }
    }
}

impl Tree {
    pub(super) fn value(&self) -> Value {
        self.root.value()
    }

    /// The key at `path` or its nearest existing ancestor, and its depth.
    pub(super) fn nearest(&self, path: &[&str]) -> Option<(&Key, usize)> {
        let mut node = &self.root;
        let mut found = None;
        for (depth, name) in path.iter().enumerate() {
            let Some((key, child)) = node.entries().iter().rfind(|(key, _)| key.name == *name) else {
                break;
            };
            found = Some((key, depth));
            node = child;
        }
        found
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Node, D::Error> {
        let Spanned { value, defined, .. } = Spanned::<Data>::deserialize(deserializer)?;
        Ok(match value.0 {
            Node::Scalar(value, _) => {
                let start = defined.span().byte_offset().unwrap_or(0) as usize;
                Node::Scalar(value, start..start + defined.span().byte_len().unwrap_or(0) as usize)
            }
            node => node,
        })
    }
}

/// A node before its location is known.
struct Data(Node);

impl<'de> Deserialize<'de> for Data {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Data, D::Error> {
        deserializer.deserialize_any(NodeVisitor).map(Data)
    }
}

struct NodeVisitor;

impl<'de> Visitor<'de> for NodeVisitor {
    type Value = Node;

    fn expecting(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str("a YAML value")
    }

    fn visit_unit<E>(self) -> Result<Node, E> {
        Ok(Node::Scalar(Value::Null, 0..0))
    }

    fn visit_none<E>(self) -> Result<Node, E> {
        Ok(Node::Scalar(Value::Null, 0..0))
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Node, D::Error> {
        Node::deserialize(deserializer)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Node, E> {
        Ok(Node::Scalar(value.into(), 0..0))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Node, E> {
        Ok(Node::Scalar(value.into(), 0..0))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Node, E> {
        Ok(Node::Scalar(value.into(), 0..0))
    }

    fn visit_i128<E>(self, value: i128) -> Result<Node, E> {
        Ok(Node::Scalar(value.to_string().into(), 0..0))
    }

    fn visit_u128<E>(self, value: u128) -> Result<Node, E> {
        Ok(Node::Scalar(value.to_string().into(), 0..0))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Node, E> {
        Ok(Node::Scalar(value.into(), 0..0))
    }

    fn visit_str<E>(self, value: &str) -> Result<Node, E> {
        Ok(Node::Scalar(value.into(), 0..0))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Node, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element()? {
            list.push(item);
        }
        Ok(Node::List(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Node, A::Error> {
        let mut map = Vec::new();
        while let Some(key) = entries.next_key::<Spanned<Scalar>>()? {
            let location = key.referenced;
            let offset = location.span().byte_offset().map(|offset| offset as usize);
            map.push((Key { name: key.value.0, line: location.line(), offset }, entries.next_value()?));
        }
        Ok(Node::Map(map))
    }
}

/// A key: any scalar, as a string.
struct Scalar(String);

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Scalar, D::Error> {
        Ok(Scalar(String::deserialize(deserializer)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_the_same_types_as_in_patroni_and_keys_have_lines() {
        let tree = parse("f", "a: 1\nb:\n  on_: on\n  q: \"on\"\n  s: 1800s\nc: [x, 2.5, ~]\n").unwrap();
        let expected = serde_json::json!({"a": 1, "b": {"on_": true, "q": "on", "s": "1800s"}, "c": ["x", 2.5, null]});
        assert_eq!(tree.value(), expected);
        assert_eq!(tree.nearest(&["b", "q"]).unwrap().0.line, 4);
        assert_eq!(tree.nearest(&["b", "missing"]).unwrap().0.line, 2);
        assert!(tree.nearest(&["z"]).is_none());
        let (key, _) = tree.nearest(&["b", "s"]).unwrap();
        assert!(tree.text[key.offset.unwrap()..].starts_with("s: 1800s"));
    }

    #[test]
    fn integers_above_64_bits_keep_their_digits() {
        let tree = parse("f", "password: 12345678901234567890123\nb: -12345678901234567890123\n").unwrap();
        let expected = serde_json::json!({"password": "12345678901234567890123", "b": "-12345678901234567890123"});
        assert_eq!(tree.value(), expected);
    }

    #[test]
    fn empty_files_tabs_lists_and_bombs_are_errors_that_name_the_file() {
        let bomb = "a: &a [x,x,x,x,x,x,x,x,x]\n".to_owned()
            + &('b'..='k')
                .zip('a'..='j')
                .map(|(n, p)| format!("{n}: &{n} [*{p},*{p},*{p},*{p},*{p},*{p},*{p},*{p}]\n"))
                .collect::<String>();
        for text in ["", "a:\n\tb: 1\n", "- 1\n", "a: b: c\n", &bomb] {
            let error = parse("pg.yml", text).unwrap_err().to_string();
            assert!(error.starts_with("pg.yml"), "{error}");
        }
    }

    #[test]
    fn values_are_typed_as_in_patroni_unless_they_are_quoted() {
        let text = "a: 0189\nb: '017'\nc: [1_000, 12:30]  # a comment\nd: &x 017\ne: *x\nf: 1_000 # x\ng: a b\n";
        let expected = serde_json::json!(
            {"a": "0189", "b": "017", "c": [1000, 750], "d": 15, "e": 15, "f": 1000, "g": "a b"}
        );
        assert_eq!(parse("f", text).unwrap().value(), expected);
        assert_eq!(value("{a: 0189, b: 1_0}"), Some(serde_json::json!({"a": "0189", "b": 10})));
    }

    #[test]
    fn of_a_repeated_key_the_last_one_counts() {
        let tree = parse("f", "a: 1\nb: {c: 1, c: 2}\na: 3\n").unwrap();
        assert_eq!(tree.value(), serde_json::json!({"a": 3, "b": {"c": 2}}));
        assert_eq!(tree.nearest(&["a"]).unwrap().0.line, 3);
        assert_eq!(
            tree.root.repeated().iter().map(|key| (key.name.as_str(), key.line)).collect::<Vec<_>>(),
            [("a", 3), ("c", 2)]
        );
    }

    #[test]
    fn what_templates_write_is_understood() {
        let text =
            "---\nbase: &base {a: 1, b: 2}\nnode:\n  <<: *base\n  b: 3\ncommand: run \"one\"\n  two\n... # end\n";
        let expected =
            serde_json::json!({"base": {"a": 1, "b": 2}, "node": {"a": 1, "b": 3}, "command": "run \"one\" two"});
        assert_eq!(parse("f", text).unwrap().value(), expected);
    }
}
