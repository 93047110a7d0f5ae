//! Reads a file as Patroni does, with the position of each key. Limits protect against YAML bombs.

use serde_json::Value;
use serde_saphyr::granit_parser::{ErrorKind, Parser};
use serde_saphyr::options::{DuplicateKeyPolicy, MergeKeyPolicy, NonFiniteFloatPolicy};

use super::{Error, misread};
use crate::yaml::{Data, Entry, Node, PlainScalars};

/// Larger files are rejected.
const MAX_SIZE: usize = 1 << 20;
/// The most comments without a space before them, each of which costs a pass over the file.
const MAX_JOINED_COMMENTS: usize = 50;

/// A parsed file.
#[derive(Debug, Clone)]
pub(super) struct Tree {
    pub(super) text: String,
    pub(super) root: Node,
    /// The entries whose key appears again later in their mapping.
    pub(super) replaced: Vec<Entry>,
}

pub(super) fn parse(file: &str, text: &str) -> Result<Tree, Error> {
    let fail = |reason: String| Error::Yaml { file: file.into(), reason };
    if text.len() > MAX_SIZE {
        return Err(fail(format!("the file is too large for a configuration ({} bytes)", text.len())));
    }
    let tree = read(text).map_err(|error| fail(describe(&error, text)))?;
    match tree.root.data {
        Data::Map(_) => Ok(tree),
        _ => Err(fail("the top level must be a mapping (`key: value`)".into())),
    }
}

/// Reads any YAML as Patroni does: a file, or a value from the environment or a command line.
pub fn value(text: &str) -> Result<Value, serde_saphyr::Error> {
    read(text).map(|tree| tree.value())
}

fn read(text: &str) -> Result<Tree, serde_saphyr::Error> {
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! { max_nodes: 20_000, max_events: 50_000, max_depth: 40 },
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: 20_000 },
        duplicate_keys: DuplicateKeyPolicy::PassThrough,
        merge_keys: MergeKeyPolicy::AsOrdinary,
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
    };
    let text = text.trim_start_matches('\u{feff}');
    let readable = without_joined_comments(text);
    let mut root: Node = serde_saphyr::from_str_with_options(&readable, options)?;
    PlainScalars::of(&readable).set_types(&mut root);
    root.merge_as_python();
    let replaced = root.remove_replaced();
    Ok(Tree { text: text.to_owned(), root, replaced })
}

/// PyYAML accepts `"abc"# comment`. Such comments become spaces, so that all else keeps its position.
fn without_joined_comments(text: &str) -> String {
    let mut text = text.to_owned();
    for _ in 0..MAX_JOINED_COMMENTS {
        let error = Parser::new_from_str(&text).find_map(Result::err);
        let joined = error.filter(|error| *error.kind() == ErrorKind::CommentNotSeparated);
        let Some(start) = joined.and_then(|error| error.marker().byte_offset()) else { break };
        let Some(length) = text.get(start..).and_then(|rest| rest.lines().next()).map(str::len) else { break };
        text.replace_range(start..start + length, &" ".repeat(length));
    }
    text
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

impl Tree {
    pub(super) fn value(&self) -> Value {
        self.root.to_value()
    }

    /// The number of the line with this key.
    pub(super) fn line(&self, entry: &Entry) -> u64 {
        self.text.bytes().take(entry.key_span.start).filter(|byte| *byte == b'\n').count() as u64 + 1
    }

    /// The key at `path` or its nearest existing ancestor, and its depth.
    pub(super) fn nearest(&self, path: &[&str]) -> Option<(&Entry, usize)> {
        (0..path.len()).rev().find_map(|depth| Some((self.root.find(&path[..depth])?.entry(path[depth])?, depth)))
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
        assert_eq!(tree.line(tree.nearest(&["b", "q"]).unwrap().0), 4);
        assert_eq!(tree.line(tree.nearest(&["b", "missing"]).unwrap().0), 2);
        assert!(tree.nearest(&["z"]).is_none());
        let (key, _) = tree.nearest(&["b", "s"]).unwrap();
        assert!(tree.text[key.key_span.start..].starts_with("s: 1800s"));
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
        assert_eq!(value("{a: 0189, b: 1_0}").unwrap(), serde_json::json!({"a": "0189", "b": 10}));
    }

    #[test]
    fn of_a_repeated_key_the_last_one_counts() {
        let tree = parse("f", "a: 1\nb: {c: 1, c: 2}\na: 3\n").unwrap();
        assert_eq!(tree.value(), serde_json::json!({"a": 3, "b": {"c": 2}}));
        assert_eq!(tree.line(tree.nearest(&["a"]).unwrap().0), 3);
        assert_eq!(
            tree.replaced.iter().map(|entry| (entry.key.as_str(), tree.line(entry))).collect::<Vec<_>>(),
            [("a", 1), ("c", 2)]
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
