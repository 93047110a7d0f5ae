//! Finds the usual causes of syntax errors. The parser reports only where it could not continue.

use labrun_locale::{Text, text};
use std::ops::Range;

/// The parser's message for a mapping where only a text is possible.
const NESTED: &str = "mapping values are not allowed";

/// The parser's message for a text instead of a comma between two entries in braces.
const NO_COMMA: &str = "did not find expected ',' or '}'";

/// The parser's message for a quoted text that is followed by more.
pub(super) const AFTER_QUOTE: &str = "trailing content after";

/// How to write a text that is not possible in brackets.
fn own_line() -> Text {
    text!(
        "напишите его на отдельной строке после `- ` или возьмите в кавычки",
        "write it on its own line after `- `, or put quotes around it"
    )
}

/// The likely cause of a syntax error.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Cause {
    /// The mistake.
    pub message: Text,
    /// Its location.
    pub span: Range<usize>,
    /// How to correct it.
    pub advice: Text,
}

/// The cause of the parser's error `message` at the byte `at`, if it is a usual one.
pub(super) fn of(text: &str, at: usize, message: &str) -> Option<Cause> {
    let at = at.min(text.len());
    let start = text.get(..at)?.rfind('\n').map_or(0, |end| end + 1);
    if message.contains("tab") {
        return tab(text, start);
    }
    let line = start..text[start..].find('\n').map_or(text.len(), |end| start + end);
    if message.contains("expected ','") && text[at..].starts_with(['[', '{']) {
        return bracket_in_text(text, &line, at);
    }
    if let Some(cause) = split_at_comma(text, &line, at).filter(|_| message.contains(AFTER_QUOTE)) {
        return Some(cause);
    }
    let value = value(text, &line, at)?;
    let in_braces = message.contains(NO_COMMA) && text[at..].starts_with(':');
    let what = match text[value.clone()].chars().next()? {
        _ if in_braces || message.contains(NESTED) => text!("содержит `: `", "contains `: `"),
        '{' if text[value.clone()].starts_with("{{") => text!("начинается с `{{{{`", "starts with `{{{{`"),
        first @ ('@' | '`' | '%') => text!("начинается с `{first}`", "starts with `{first}`"),
        _ => return None,
    };
    let or_comma = if in_braces {
        text!(" или поставьте запятую между двумя ключами", ", or put a comma between two entries")
    } else {
        Text::default()
    };
    let advice = text!("напишите `{}`{or_comma}", "write `{}`{or_comma}", quoted(&text[value.clone()]));
    Some(Cause {
        message: text!("текст, который {what}, нужно взять в кавычки", "a text that {what} must be in quotes"),
        span: value,
        advice,
    })
}

/// The first line from `start` that is indented with a tab. The parser often reports the line before it.
fn tab(text: &str, start: usize) -> Option<Cause> {
    let mut offset = start;
    for line in text[start..].split_inclusive('\n') {
        let indentation = line.len() - line.trim_start_matches([' ', '\t']).len();
        if let Some(at) = line[..indentation].find('\t').filter(|_| !line.trim().is_empty()) {
            return Some(Cause {
                message: text!("для отступа использована табуляция", "a tab is used for indentation"),
                span: offset + at..offset + indentation,
                advice: text!(
                    "в YAML для отступов допустимы только пробелы; замените каждую табуляцию пробелами",
                    "YAML allows only spaces for indentation; replace each tab with spaces"
                ),
            });
        }
        offset += line.len();
    }
    None
}

/// An expression in brackets or braces that was split at a comma between its parentheses: `[rows | select('eq', 'a') | …]`.
fn split_at_comma(text: &str, line: &Range<usize>, at: usize) -> Option<Cause> {
    let before = text.get(line.start..at)?;
    let open = before.rfind('(')?;
    let is_split = !before[open..].contains(')') || before[open..].contains(',');
    let start = before[..open].rfind(['[', '{'])? + 1;
    let start = before[start..open].rfind(": ").map_or(start, |colon| start + colon + 2);
    is_split.then(|| Cause {
        message: text!(
            "внутри скобок текст с запятой нужно взять в кавычки",
            "a text that contains a comma must be in quotes within brackets and braces"
        ),
        span: line.start + start..at,
        advice: own_line(),
    })
}

/// An expression in brackets or braces that contains a bracket itself: `[lost == []]`.
fn bracket_in_text(text: &str, line: &Range<usize>, at: usize) -> Option<Cause> {
    let before = text.get(line.start..at)?;
    let item = before[before.rfind(['[', '{', ','])? + 1..].trim_start();
    let item = item.split_once(": ").map_or(item, |(_, value)| value);
    (!item.is_empty()).then(|| Cause {
        message: text!(
            "внутри скобок текст со скобкой нужно взять в кавычки",
            "a text that contains a bracket must be in quotes within brackets and braces"
        ),
        span: at - item.len()..at,
        advice: own_line(),
    })
}

/// The value without quotes in which the parser stopped at the byte `at`. Of `a: b: c` it reports the second colon, of
/// `a: {{ b }}` the second brace.
fn value(text: &str, line: &Range<usize>, at: usize) -> Option<Range<usize>> {
    let before = text.get(line.start..at)?;
    let before = before.strip_suffix('{').unwrap_or(before);
    let is_item = before.contains('-') && before.trim_matches([' ', '-']).is_empty();
    let from = if is_item { before.len() } else { before.rfind(": ")? + 2 };
    let rest = text[line.start + from..line.end].trim_start();
    let start = line.end - rest.len();
    let end = match rest.starts_with("{{") {
        true => rest.find("}}").map(|end| end + 2),
        false if before[..from].contains(['{', '[']) => rest.find([',', '}', ']']),
        false => rest.find(" #"),
    };
    let value = rest[..end.unwrap_or(rest.len())].trim_end();
    (!value.is_empty() && !value.starts_with(['"', '\''])).then_some(start..start + value.len())
}

/// A text in quotes.
fn quoted(text: &str) -> String {
    match text.contains(['"', '\\']) {
        true => format!("'{}'", text.replace('\'', "''")),
        false => format!("\"{text}\""),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proptest::prelude::*;

    use crate::diagnostic::{Code, File};
    use crate::parse;

    #[test]
    fn usual_mistakes_are_explained() {
        for (text, place, message, advice) in [
            ("a: 1\ntitle: Reads: go\nb: 2\n", "Reads: go", "contains `: `", "write `\"Reads: go\"`"),
            ("a: {title: Reads: go, b: 2}\n", "Reads: go", "contains `: `", "write `\"Reads: go\"`"),
            ("- run: select 'x: y' # all\n", "select 'x: y'", "contains `: `", "write `\"select 'x: y'\"`"),
            ("- run: select \"x: y\"\n", "select \"x: y\"", "contains `: `", "write `'select \"x: y\"'`"),
            ("a: {{ b.c }}\n", "{{ b.c }}", "starts with `{{`", "write `\"{{ b.c }}\"`"),
            ("a: {b: {{ b.c }}, d: 1}\n", "{{ b.c }}", "starts with `{{`", "write `\"{{ b.c }}\"`"),
            ("a: @b\n", "@b", "starts with `@`", "write `\"@b\"`"),
            ("a: [b | c('d', 'e') | f]\n", "b | c('d', 'e'", "contains a comma", "own line"),
            ("a: {x: y, b: c(\"d\", \"e\") | f}\n", "c(\"d\", \"e\"", "contains a comma", "own line"),
            ("a: [b == 0, c == []]\n", "c == ", "contains a bracket", "own line"),
            ("a: {b: c[0] == 1}\n", "c", "contains a bracket", "own line"),
            ("a: b\n  c: d\n", "c", "already has a value", "same column as `a`"),
            ("a:\n  b: 1\n\tc: 2\nd: 3\n", "\t", "a tab", "only spaces"),
            ("a:\n  b:\n  \t- c\n", "\t", "a tab", "only spaces"),
            ("a: >-\n\tb\n", "\t", "a tab", "only spaces"),
            ("- a: b\n\n \t\n  \tc: d\n", "\t", "a tab", "only spaces"),
        ] {
            let finding = parse(&Arc::new(File::new("lab.yaml", text))).expect_err(text);
            let span = finding.labels[0].0.clone();
            assert_eq!((finding.code, &text[span]), (Code::NotYaml, place), "{text}");
            let help = finding.help.unwrap_or_default();
            assert!(
                finding.message.en().contains(message) && help.en().contains(advice),
                "{text}: {}; {help}",
                finding.message
            );
        }
    }

    proptest! {
        #[test]
        fn every_location_is_in_the_text(text in "([ \\t]{0,3}(a|- |я|: |\\{\\{?|\\}|,|@|%|\"|'|#|>|\\|)){0,12}(\n[ \\t]{0,3}(a: ?|- |я|\\{|b: c: d)){0,4}") {
            let file = Arc::new(File::new("lab.yaml", text.clone()));
            if let Err(finding) = parse(&file) {
                for (span, _) in &finding.labels {
                    prop_assert!(text.get(span.clone()).is_some(), "{:?}", span);
                }
            }
        }
    }
}
