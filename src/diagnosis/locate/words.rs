//! The words by which an error and the lines of a project are compared.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::Value;

use crate::message::{Pattern, pattern};

/// Ports, what the system has not found, quoted words, options, paths, and names with several parts or a number.
static TERM: Pattern = LazyLock::new(|| {
    pattern(concat!(
        r"(?:port |[0-9]\.[0-9]+:)([0-9]{2,5})|([[:alnum:]_./-]+): (?:\[Errno|(?:command )?not found)|",
        r#""([^"]{2,80})"|'([^' ]{2,80})'|`([^`]{2,80})`|--([a-z-]{3,})|"#,
        r"(/?[[:alnum:]]+(?:[_./-][[:alpha:]][[:alnum:]]*)+)|(?-u:\b)([a-z]{2,}[0-9])(?-u:\b)"
    ))
});

/// The parts of an error that can come from the project.
pub(super) fn terms(error: &str) -> BTreeSet<&str> {
    TERM.captures_iter(error).filter_map(|found| Some(found.iter().skip(1).flatten().next()?.as_str())).collect()
}

/// Names, numbers, and the parts of paths.
pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !(c.is_alphanumeric() || "_.-".contains(c)));
    words.map(|word| word.trim_matches(['.', '-'])).filter(|word| word.len() > 1)
}

pub(super) fn has_word(text: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(word)
        .any(|(at, _)| !text[..at].ends_with(is_part) && !text[at + word.len()..].starts_with(is_part))
}

/// Whether two names differ in one letter. Those with different numbers usually mean different things.
pub(super) fn is_misspelling(one: &str, other: &str) -> bool {
    let letters = |word: &str| word.replace(|c: char| c.is_ascii_digit(), "");
    one.len().max(other.len()) > 2 && differs_by_one(one, other) && letters(one) != letters(other)
}

pub(super) fn is_similar_port(one: &str, other: &str) -> bool {
    let is_port = |word: &str| word.len() > 2 && word.parse::<u16>().is_ok();
    is_port(one) && is_port(other) && one.len() == other.len() && differs_by_one(one, other)
}

fn differs_by_one(one: &str, other: &str) -> bool {
    one.len().abs_diff(other.len()) <= 1 && one.len() <= 100 && strsim::damerau_levenshtein(one, other) == 1
}

/// What an `http` step sends, and the texts that it expects. Other steps have mostly labrun's own words.
pub(super) fn request(step: &Value) -> String {
    let Some(http) = step.get("http") else { return String::new() };
    let sent = [&http["path"], &http["tls"]["host"], &http["headers"]["Host"]].into_iter().filter_map(Value::as_str);
    let conditions = step["expect"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let expected = conditions.flat_map(|condition| condition.split('\'').skip(1).step_by(2));
    // Of a pattern, only the dots are ordinary signs.
    Vec::from_iter(sent.chain(expected)).join(" ").replace("\\.", ".").replace("\\b", " ")
}
