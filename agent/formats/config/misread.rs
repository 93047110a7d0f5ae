//! Values that YAML does not read as they are written, such as `password: !qwe123`. They keep their meaning, because a
//! cluster may have been set up with it, and are reported. No message repeats a password or a part of it.

use serde_json::Value;

use super::reader::{Reader, scalar};
use super::yaml::Tree;
use super::{Error, Warning};
use crate::yaml::{Data, Entry, Node};

const TAG: &str = "begins with `!`, so YAML takes its first word for a tag and leaves it out";
const STANDARD_TAGS: [&str; 8] = ["!!str", "!!int", "!!float", "!!bool", "!!null", "!!map", "!!seq", "!!binary"];
pub(super) const REMEDY: &str = "put the value in single quotes";

struct Finding<'a> {
    path: Vec<&'a str>,
    entry: &'a Entry,
    reason: &'static str,
}

pub(super) fn warnings(file: &str, tree: &Tree) -> Vec<Warning> {
    let warning = |Finding { path, entry, reason }| Warning {
        file: file.into(),
        line: tree.line(entry),
        text: format!("`{}` {reason}; {REMEDY}", path.join(".")),
    };
    findings(&tree.root, &tree.text, &[]).into_iter().map(warning).collect()
}

/// The passwords of which a tag has left nothing, unless another file or a variable sets them.
pub(super) fn lost_passwords(r: &Reader) -> Vec<Error> {
    let all = r.sources.iter().flat_map(|source| findings(&source.tree.root, &source.tree.text, &[]));
    let tagged = all.filter(|found| found.reason == TAG && found.path.last().is_some_and(|name| is_secret(name)));
    let lost = tagged.filter(|found| r.get(&found.path).is_none_or(|value| value == ""));
    lost.map(|found| r.wrong(&found.path, &format!("is empty: it {TAG}; {REMEDY}"))).collect()
}

fn findings<'a>(node: &'a Node, text: &str, parent: &[&'a str]) -> Vec<Finding<'a>> {
    let mut found = Vec::from_iter(node.items().iter().flat_map(|item| findings(item, text, parent)));
    for entry in node.entries() {
        let path = [parent, &[entry.key.as_str()]].concat();
        found.extend(findings(&entry.value, text, &path));
        found.extend(reason(entry, text).map(|reason| Finding { path, entry, reason }));
    }
    found
}

fn reason(entry: &Entry, text: &str) -> Option<&'static str> {
    if matches!(entry.value.data, Data::List(_) | Data::Map(_)) {
        return None;
    }
    let value = &entry.value.to_value();
    let after_key = text.get(entry.key_span.start..)?.trim_start_matches(['"', '\'']).strip_prefix(&entry.key)?;
    let line = after_key.lines().next()?.split_once(':')?.1;
    let word = line.split_whitespace().next().unwrap_or_default();
    if word.starts_with('!') && !STANDARD_TAGS.contains(&word) {
        return Some(TAG);
    }
    let written = text.get(entry.value.defined.clone()).unwrap_or_default().trim();
    let is_unused_anchor = |name: &str| !text.contains(&format!("*{name}"));
    Some(match value {
        _ if !is_secret(&entry.key) => return None,
        _ if word.strip_prefix('&').is_some_and(is_unused_anchor) => {
            "begins with `&`, so YAML takes its first word for an anchor and leaves it out"
        }
        Value::Null if word.starts_with('#') && word != "#" => "begins with `#`, so YAML takes it for a comment",
        Value::Number(_) | Value::Bool(_) if scalar(value).as_deref() != Some(written) => {
            "is read as a number or a truth value, which changes its text"
        }
        Value::String(read) if read.contains(char::is_control) => {
            "has a line break or another control character, which `|`, `>` and `\\` in double quotes produce"
        }
        _ => return None,
    })
}

fn is_secret(key: &str) -> bool {
    key.ends_with("password") || key == "auth"
}

/// Where a password begins in this line.
pub(super) fn secret_in(line: &str) -> Option<usize> {
    let is_key = |before: &str| {
        before.trim_end_matches(['"', '\'', ' ']).rsplit([' ', '\t', '{', ',', '"', '\'']).next().is_some_and(is_secret)
    };
    line.match_indices([':', '=']).find(|(at, _)| is_key(&line[..*at])).map(|(at, _)| at + 1)
}

/// The text for the excerpt in an error message. All else keeps its offset.
pub(super) fn without_secrets(text: &str) -> String {
    let hide = |line: &str| match secret_in(line) {
        Some(at) => {
            line[..at].chars().chain(" ***".chars().chain(std::iter::repeat(' ')).take(line.len() - at)).collect()
        }
        None => line.to_owned(),
    };
    text.split('\n').map(hide).collect::<Vec<String>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::super::yaml::parse;
    use super::*;

    fn said(value: &str) -> String {
        match parse("f", &format!("é: &known x\nuser:\n  password: {value}\n  z: *known\n")) {
            Ok(tree) => warnings("f", &tree).iter().map(Warning::to_string).collect(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn a_password_that_is_not_read_as_written_is_reported_and_not_shown() {
        let accepted =
            ["!qwe123", "!qwe 123", "!!qwe", "&qwe", "&qwe 123", "#qwe", "0123", "1_123", "123:30", "123.50", "yes"];
        let others =
            ["\"qwe\\t\"", "|\n    qwe\n    123", "*qwe", "@qwe", "%qwe", ">qwe", "qwe: 123", "!qwe!123", "'qwe'123"];
        for value in accepted.into_iter().chain(others) {
            let said = said(value);
            assert!(said.contains(REMEDY) && !said.contains("qwe") && !said.contains("123"), "{value}: {said}");
        }
    }

    #[test]
    fn a_password_that_is_read_as_written_is_not_reported() {
        for value in
            ["'!a'", "\"&a\"", "a!#&*", "123", "'0123'", "a # b", "", "# none", "null", "*known", "&known a", "!!str a"]
        {
            assert_eq!(said(value), "", "{value}");
        }
    }

    #[test]
    fn an_excerpt_has_no_password() {
        let text = "a: {sslpassword: qwé1}\n\"auth\": u:qwe\npassword_encryption: md5";
        assert_eq!(without_secrets(text), "a: {sslpassword: ***   \n\"auth\": ***  \npassword_encryption: md5");
        assert!(!said("qwe\n\tb: [").contains("qwe"));
    }
}
