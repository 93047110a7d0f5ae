//! The forms in which a line of any file has a secret: after a name, after a keyword, or inside a URL.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::names::{is_literal, is_name_of_secret};

/// A text without any of these has no secret. Most have none, and the patterns take longer than this search.
const SIGNS: &str = "pass pwd secret token key auth credentials digest sasl identified @ curl redis-cli";
/// The extensions of languages in which a word without quotes is a variable.
const PROGRAMS: &str = "c cjs cpp cs go java js jsx kt mjs php py rb rs sql ts tsx";
/// The most bytes before and after a name that are examined. A hostile file can be one line of names.
const REACH: usize = 4096;
const QUOTES: [char; 2] = ['"', '\''];

/// What stands before a secret that is one word. The group, if there is one, must be the name of a secret.
const LEADS: [&str; 11] = [
    r#"(--[a-z0-9_.-]+)(?:["'],[ \t]*|[ \t]+)"#,
    r"(?m)^[ \t]*ENV[ \t]+([a-z0-9_]+)[ \t]+",
    r#"(?:env|get)\([ \t]*["']([a-z0-9_]+)["'],[ \t]*"#,
    r"(?:requirepass|masterauth|sentinel-pass|insecure-password|auth-pass[ \t]+[^ \t\n]+)[ \t]+",
    r"(?m)^[ \t]*user[ \t]+[^ \t\n]+[ \t]+password[ \t]+",
    r"stats[ \t]+auth[ \t]+[^ \t\n:]+:",
    r#"(?m)(?:^|[{,])[ \t]*(?:auth|digest|sasl):[ \t]+["']?[a-z0-9_.-]+:"#,
    r#"authorization["']?:?[ \t]+["']?(?:bearer|basic)\\?[ \t]+"#,
    r#"curl[ \t](?:[^\n]*?[ \t])?(?:-u|--user)[ \t]*["']?[a-z0-9_.-]+:"#,
    r"redis-cli[ \t](?:[^\n]*?[ \t])?-a[ \t]+",
    r"sshpass[ \t]+-p[ \t]*",
];
/// Forms in which the only group is the secret.
const ENCLOSED: [&str; 4] = [
    r#"://[^ \t\n:/@"']*:([^ \t\n/"']+)@"#,
    r"(?:password|identified[ \t]+by)[ \t]+e?'((?:[^'\n]|'')+)'",
    r"<[a-z0-9_.-]*(?:password|secret|token)>([^<\n]+)</",
    r"(?s)BEGIN [A-Z ]*PRIVATE KEY-----(.*?)-----END",
];
/// The same for the files that have one login in each line, by a part of their names.
const LISTS: [(&str, &str); 2] =
    [("userlist", r#"(?m)^"[^"\n]*"[ \t]+"([^\n]*)""#), ("pgpass", r"(?m)^(?:[^:\n]*:){4}([^\r\n]+)")];

/// A name with the sign after it. The groups are the name, the quote that closes it, and the sign.
static PAIR: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r#"([A-Za-z0-9_.-]+)(\\?["']\]?)?[ \t]*(:[-=]|=>|[:=])[ \t]*"#).ok());
static LEAD_PATTERNS: LazyLock<Vec<Regex>> = LazyLock::new(|| compiled(&LEADS));
static ENCLOSED_PATTERNS: LazyLock<Vec<Regex>> = LazyLock::new(|| compiled(&ENCLOSED));

fn compiled(patterns: &[&str]) -> Vec<Regex> {
    patterns.iter().filter_map(|pattern| Regex::new(&format!("(?i){pattern}")).ok()).collect()
}

pub(super) fn may_have_secrets(path: &str, text: &str) -> bool {
    let lower = text.to_ascii_lowercase();
    SIGNS.split(' ').any(|sign| lower.contains(sign)) || LISTS.iter().any(|(name, _)| path.contains(name))
}

/// The bytes of the secrets, in any order.
pub(super) fn places(path: &str, text: &str) -> Vec<Range<usize>> {
    let mut values = Vec::new();
    for pair in PAIR.iter().flat_map(|pattern| pattern.captures_iter(text)) {
        values.extend(value_of_pair(path, text, &pair));
    }
    for lead in LEAD_PATTERNS.iter().flat_map(|pattern| pattern.captures_iter(text)) {
        values.extend(value_after_lead(path, text, &lead));
    }
    let lists = LISTS.iter().filter(|(name, _)| path.contains(name));
    let lists: Vec<Regex> = lists.flat_map(|(_, pattern)| compiled(&[pattern])).collect();
    for found in ENCLOSED_PATTERNS.iter().chain(&lists).flat_map(|pattern| pattern.captures_iter(text)) {
        values.extend(found.get(1).map(|secret| secret.range()));
    }
    values.retain(|value| !is_variable_of_script(path, &text[value.clone()]));
    values.into_iter().filter_map(|value| secret_in(text, value)).collect()
}

/// The secret in the value of a secret's key: all of it, or the default in `${NAME:-default}`.
pub(super) fn secret_in(text: &str, value: Range<usize>) -> Option<Range<usize>> {
    let written = &text[value.clone()];
    if let Some(inner) = written.strip_circumfix("${", '}') {
        let after_name = inner.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
        let default = after_name.trim_start_matches(':').strip_prefix(['-', '='])?;
        return is_literal(default).then(|| value.end - 1 - default.len()..value.end - 1);
    }
    is_literal(written).then_some(value)
}

/// Only in a script is `$word` a variable. Elsewhere, it can be a password.
fn is_variable_of_script(path: &str, value: &str) -> bool {
    let is_name = value.strip_prefix('$').is_some_and(|name| name.chars().all(|c| c.is_alphanumeric() || c == '_'));
    is_name && [".sh", "entrypoint", ".php"].iter().any(|end| path.ends_with(end))
}

fn is_program(path: &str) -> bool {
    path.rsplit_once('.').is_some_and(|(_, extension)| PROGRAMS.split(' ').any(|known| known == extension))
}

/// The line up to a byte.
fn line_before(text: &str, at: usize) -> &str {
    text[text.ceil_char_boundary(at.saturating_sub(REACH))..at].rsplit('\n').next().unwrap_or_default()
}

/// The line from a byte on.
fn line_after(text: &str, at: usize) -> &str {
    text[at..text.floor_char_boundary(at + REACH)].lines().next().unwrap_or_default()
}

/// The value in `NAME=VALUE`, `NAME: VALUE` or `${NAME:-VALUE}`, if the name is that of a secret.
fn value_of_pair(path: &str, text: &str, pair: &regex::Captures<'_>) -> Option<Range<usize>> {
    let name = pair.get(1)?;
    let start = pair.get_match().end();
    if !name.as_str().ends_with(['y', 'Y']) && !is_name_of_secret(name.as_str(), "") {
        return None;
    }
    let mut before = line_before(text, name.start());
    if pair.get(2).is_some() {
        before = before.trim_end_matches(QUOTES).trim_end_matches('\\');
    }
    let rest = line_after(text, start);
    let is_spaced = pair[0].ends_with([' ', '\t']);

    let value = if before.ends_with("${") {
        // A single colon begins the message in `${NAME:?message}`.
        0..rest.find('}').filter(|_| &pair[3] != ":")?
    } else if rest.starts_with(QUOTES) || rest.starts_with("\\\"") {
        quoted(before, rest)?
    } else if is_program(path) && !is_in_string(before) {
        return None;
    } else if &pair[3] == ":" && (is_spaced || pair.get(2).is_some()) {
        after_colon(before, rest)?
    } else if &pair[3] == "=" && !rest.starts_with('=') {
        let is_first = matches!(before.trim_start_matches([' ', '\t', '#', ';']), "" | "export ");
        let has_variables = path.contains(".env") || path.ends_with(".properties") || path.ends_with(".ini");
        if is_first && (has_variables || pair[0].contains(" =")) {
            0..without_comment(rest).len()
        } else if is_spaced {
            // This is a comparison, or an empty value before the next word.
            return None;
        } else {
            word(before, rest)
        }
    } else {
        return None;
    };
    is_name_of_secret(name.as_str(), &rest[value.clone()]).then(|| start + value.start..start + value.end)
}

fn value_after_lead(path: &str, text: &str, lead: &regex::Captures<'_>) -> Option<Range<usize>> {
    let start = lead.get_match().end();
    let before = line_before(text, start);
    let rest = line_after(text, start);
    let value = if rest.starts_with(QUOTES) {
        quoted(before, rest)?
    } else if rest.starts_with(['-', '\\', '|', '>', '<']) || (is_program(path) && !is_in_string(before)) {
        return None;
    } else {
        word(before, rest)
    };
    let is_secret = lead.get(1).is_none_or(|name| is_name_of_secret(name.as_str(), &rest[value.clone()]));
    is_secret.then(|| start + value.start..start + value.end)
}

fn is_in_string(before: &str) -> bool {
    QUOTES.iter().any(|quote| before.matches(*quote).count() % 2 == 1)
}

fn without_comment(rest: &str) -> &str {
    rest.split(" #").next().unwrap_or_default().trim_end()
}

/// The text between the quotes with which `rest` begins. Inside another string, they are doubled or escaped.
fn quoted(before: &str, rest: &str) -> Option<Range<usize>> {
    let is_doubled = rest.strip_prefix("''").is_some_and(|value| value.starts_with(char::is_alphanumeric));
    let quote = if is_doubled || rest.starts_with('\\') { &rest[..2] } else { &rest[..1] };
    let value = &rest[quote.len()..];
    // In `"password=" + word`, the quote ends a string.
    if quote.len() == 1 && before.matches(quote).count() % 2 == 1 && !value.starts_with(char::is_alphanumeric) {
        return None;
    }

    let mut end = 0;
    while let Some(next) = value[end..].chars().next() {
        let here = &value[end..];
        if (quote == "'" && here.starts_with("''")) || (quote == "\"" && here.starts_with("\\\"")) {
            end += 2;
        } else if here.starts_with(quote) {
            break;
        } else {
            end += next.len_utf8();
        }
    }
    Some(quote.len()..quote.len() + end)
}

/// A value without quotes in YAML or JSON. In a sentence, as in `wrong password: try again`, the colon begins none.
fn after_colon(before: &str, rest: &str) -> Option<Range<usize>> {
    if rest.starts_with(['*', '&', '|', '>', '{', '[', '!', '#']) {
        return None;
    }
    let value = without_comment(rest);
    if before.trim_end().ends_with(['{', ',']) {
        let after_variable = if value.starts_with("${") { value.find('}').map_or(0, |end| end + 1) } else { 0 };
        let end = value[after_variable..].find([',', '}']).map_or(value.len(), |end| after_variable + end);
        return Some(0..value[..end].trim_end().len());
    }
    before.trim_start_matches([' ', '\t', '-', '#']).is_empty().then_some(0..value.len())
}

/// The word with which `rest` begins, without the punctuation after it.
fn word(before: &str, rest: &str) -> Range<usize> {
    let is_in_query = before.ends_with(['?', '&']);
    let end = rest.find(|c: char| c.is_whitespace() || QUOTES.contains(&c) || (is_in_query && c == '&'));
    let mut word = rest[..end.unwrap_or(rest.len())].trim_end_matches([';', ',', ')', '\\']);
    if before.contains('{') && !word.contains('{') {
        word = word.trim_end_matches('}');
    }
    0..word.len()
}

#[cfg(test)]
#[test]
fn all_patterns_are_valid() {
    assert!(PAIR.is_some());
    assert_eq!((LEAD_PATTERNS.len(), ENCLOSED_PATTERNS.len()), (LEADS.len(), ENCLOSED.len()));
}
