//! Detects lost indentation, which is typical for copied YAML files. This is checked in the text before parsing.

use std::ops::Range;
use std::sync::Arc;

use super::diagnostic::{Code, Diagnostic, File};
use labrun_locale::text;

/// A key that ends with a colon, and a line after it that should have been indented.
#[derive(Debug, PartialEq, Eq)]
pub struct Lost<'a> {
    /// The key.
    pub key: &'a str,
    /// The location of the key.
    pub header: Range<usize>,
    /// The location of the line that should be indented.
    pub child: Range<usize>,
}

impl Lost<'_> {
    /// Whether a syntax error at this position can be a consequence: it comes later, but before the key's mapping has
    /// ended. Keys without values are common elsewhere, such as under `volumes`.
    pub fn may_cause(&self, text: &str, error: usize) -> bool {
        let mut lines = content_lines(text).filter(|line| (self.child.start..=error).contains(&line.start));
        lines.next().is_some_and(|child| lines.all(|line| line.indent >= child.indent))
    }
}

/// Finds the first key without a value whose next line has the same indentation.
pub fn first_lost(text: &str) -> Option<Lost<'_>> {
    let mut lines = content_lines(text).peekable();
    while let Some(line) = lines.next() {
        let Some(key) = header_key(line.text) else { continue };
        let Some(next) = lines.peek() else { continue };
        let list_item = next.text.starts_with("- ") || next.text == "-";
        if next.indent == line.key_indent && !list_item && next.text.contains(':') {
            let start = line.start + (line.text.len() - line.text.trim_start_matches(['-', ' ']).len());
            return Some(Lost {
                key,
                header: start..start + key.len(),
                child: next.start..next.start + next.text.len(),
            });
        }
    }
    None
}

/// The finding.
pub fn lost(file: &Arc<File>, header: Range<usize>, child: Range<usize>) -> Diagnostic {
    let key = file.text.get(header.clone()).unwrap_or_default();
    Diagnostic::error(
        Code::IndentationLost,
        text!(
            "у ключа `{key}:` нет значения, потому что потеряны отступы",
            "`{key}:` is empty, because the indentation was lost"
        ),
    )
    .at(file, child, text!("сдвиньте эту строку на два пробела вправо", "indent this line by two spaces"))
    .at(file, header, text!("у этого ключа нет значения", "this key is empty"))
}

pub(crate) struct Line<'a> {
    /// The position of the first character that is not a space.
    pub start: usize,
    /// The line's content without a trailing comment.
    pub text: &'a str,
    pub indent: usize,
    /// The column of its key, after `- ` if there is one.
    pub key_indent: usize,
}

/// All lines except empty ones and comments.
pub(crate) fn content_lines(text: &str) -> impl Iterator<Item = Line<'_>> {
    let mut offset = 0;
    text.split_inclusive('\n').filter_map(move |raw| {
        let begin = offset;
        offset += raw.len();
        let line = raw.trim_end();
        let text = line.trim_start();
        if text.is_empty() || text.starts_with('#') {
            return None;
        }
        let indent = line.len() - text.len();
        let key_indent = indent + (text.len() - text.trim_start_matches(['-', ' ']).len());
        let text = text.split_once(" #").map_or(text, |(before, _)| before.trim_end());
        Some(Line { start: begin + indent, text, indent, key_indent })
    })
}

/// The key of a line that consists of `key:`, with an optional `- ` before it.
fn header_key(line: &str) -> Option<&str> {
    let key = line.trim_start_matches(['-', ' ']).strip_suffix(':')?;
    let plain = !key.is_empty() && key.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '-' | '.'));
    plain.then_some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_without_indentation_is_detected() {
        let lost = first_lost("lab: labrun/v1\ntopology:\nnodes:\nzoo:\nkind: zookeeper\n").expect("lost");
        assert_eq!((lost.key, lost.header, lost.child), ("topology", 15..23, 25..31));
    }

    #[test]
    fn an_empty_key_does_not_explain_an_error_in_a_later_mapping() {
        let text = "volumes:\n  a:\n  b: [\nservices: [\n";
        let lost = first_lost(text).unwrap();
        assert!(lost.may_cause(text, text.find('[').unwrap()));
        assert!(!lost.may_cause(text, text.rfind('[').unwrap()) && !lost.may_cause(text, 0));
    }

    #[test]
    fn correct_indentation_is_accepted() {
        for text in
            ["a:\n  b: 1\n", "a:\n- b\n- c: 1\n", "a:\n# remark\n  b: 1\nc: 2\n", "x:\n  a:\nb: 1\n", "a: 1\nb: 2\n"]
        {
            assert_eq!(first_lost(text), None, "{text}");
        }
    }
}
