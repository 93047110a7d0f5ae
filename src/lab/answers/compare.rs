//! Compares an answer with the accepted ones, ignoring what a person would ignore.

use regex::Regex;
use serde_json::Value;

use super::numbers;
use crate::diagnostic::typo;
use crate::expr;
use crate::model::{Lang, Question, Text};

/// The marks that people put around an answer.
const PAIRS: [(char, char); 10] = [
    ('"', '"'),
    ('\'', '\''),
    ('`', '`'),
    ('*', '*'),
    ('«', '»'),
    ('“', '”'),
    ('„', '“'),
    ('‘', '’'),
    ('[', ']'),
    ('<', '>'),
];
/// The punctuation that can end an answer.
const ENDS: [char; 5] = ['.', '!', ',', ';', '…'];
/// A shorter accepted answer differs from a wrong one as little as from a typing error.
const SHORTEST_WITH_TYPO: usize = 6;
/// How many words of an answer are searched for a misspelled name.
const MOST_WORDS: usize = 200;

/// How an answer relates to the accepted ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Comparison {
    Correct,
    Wrong,
    /// It is not accepted as it is written, but may mean an accepted answer.
    Unclear,
    /// There is nothing to compare it with.
    NothingAccepted,
}

pub(super) fn compare(question: &Question, text: &str, facts: &Value) -> Comparison {
    // A template has no value if its project does not have what it asks for.
    let rendered = question.accept.iter().filter_map(|accepted| expr::render(accepted, facts).ok());
    let accepted: Vec<String> = rendered.map(|accepted| normalized(&accepted)).collect();
    if accepted.is_empty() && question.matches.is_none() {
        return Comparison::NothingAccepted;
    }
    let answer = normalized(text);
    let without_comment = normalized(text.split(" #").next().unwrap_or_default());
    // The pattern was validated with the lab.
    let pattern = question.matches.as_ref().and_then(|pattern| Regex::new(pattern).ok());
    let matches = |text: &str| pattern.as_ref().is_some_and(|pattern| pattern.is_match(text));
    let is_accepted = |answer: &str| accepted.iter().any(|accepted| means(answer, accepted));
    if matches(text) || matches(undecorated(text.split(" #").next().unwrap_or_default())) || is_accepted(&answer) {
        return Comparison::Correct;
    }
    if !question.choices.is_empty() {
        return match choice(question, text) {
            Some(choice) if forms(choice).iter().any(|form| is_accepted(form) || matches(form)) => Comparison::Correct,
            Some(_) => Comparison::Wrong,
            None => Comparison::Unclear,
        };
    }
    if is_accepted(&without_comment) {
        return Comparison::Correct;
    }
    let is_near = |accepted: &String| {
        let is_name = accepted.chars().filter(|letter| letter.is_alphabetic()).count() >= SHORTEST_WITH_TYPO;
        contains_word(&answer, accepted)
            || contains_word(accepted, &answer)
            || numbers::is_mentioned(&answer, accepted)
            || (is_name && contains_misspelled(&answer, accepted))
    };
    // The answer may be the value of a check that has not passed.
    let is_unknown = |written: &String| written.contains("checks") && expr::render(written, facts).is_err();
    if accepted.iter().any(is_near) || question.accept.iter().any(is_unknown) {
        Comparison::Unclear
    } else {
        Comparison::Wrong
    }
}

/// The choice that an answer names, alone or before its reason: `No, the image stays`.
pub(super) fn choice<'a>(question: &'a Question, text: &str) -> Option<&'a Text> {
    let answer = normalized(text);
    let named = |answer: &str| question.choices.iter().find(|choice| forms(choice).iter().any(|form| form == answer));
    let boolean = match answer.as_str() {
        "true" => named("yes").or_else(|| named("да")),
        "false" => named("no").or_else(|| named("нет")),
        _ => None,
    };
    if let Some(choice) = named(&answer).or(boolean) {
        return Some(choice);
    }
    let separators = [", ", ". ", ": ", "; ", "! ", " - ", " — ", " – ", " (", " #"];
    let at = separators.iter().filter_map(|separator| answer.find(separator)).min()?;
    let (first, reason) = (named(undecorated(&answer[..at]))?, &answer[at..]);
    let mut others = question.choices.iter().filter(|choice| !std::ptr::eq(*choice, first)).flat_map(forms);
    (!others.any(|other| contains_word(reason, &other))).then_some(first)
}

fn forms(choice: &Text) -> [String; 2] {
    [Lang::Ru, Lang::En].map(|lang| normalized(choice.get(lang)))
}

/// Whether an answer is the accepted one, also as another form of a number, or as a setting with its value: `ttl: 30`.
fn means(answer: &str, accepted: &str) -> bool {
    let value = answer.strip_prefix(accepted).map(str::trim_start);
    let value = value.and_then(|rest| rest.strip_prefix(": ").or_else(|| rest.strip_prefix('=')));
    let has_another = |value: &str| value.split([',', ';']).skip(1).any(|rest| rest.contains('='));
    let is_setting = accepted.starts_with(char::is_alphabetic)
        && value.is_some_and(|value| !value.trim().contains(' ') && !has_another(value));
    answer == accepted || is_setting || numbers::are_equal(answer, accepted)
}

/// Whether adjacent words of a text are almost a name, in which they can be joined by `_`.
fn contains_misspelled(text: &str, name: &str) -> bool {
    let words =
        text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').map(|word| word.trim_matches('_'));
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).take(MOST_WORDS).collect();
    let lengths = 1..=name.split(|letter: char| !letter.is_alphanumeric()).count();
    let phrases = lengths.flat_map(|length| words.windows(length)).map(|phrase| phrase.join("_"));
    phrases.chain([text.to_owned()]).any(|phrase| typo(&phrase, [name]).is_some())
}

fn contains_word(text: &str, word: &str) -> bool {
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
    let is_whole =
        |(at, _): (usize, &str)| !text[..at].ends_with(is_letter) && !text[at + word.len()..].starts_with(is_letter);
    !word.is_empty() && text.match_indices(word).any(is_whole)
}

/// In lower case, with single spaces, and without decoration.
pub(super) fn normalized(text: &str) -> String {
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    undecorated(&words).to_lowercase().replace('ё', "е")
}

/// Without surrounding quotes, the dash of a list and final punctuation. An answer that is only punctuation stays.
fn undecorated(text: &str) -> &str {
    let mut text = text.trim();
    loop {
        let inner = text.strip_prefix("- ").unwrap_or(text).trim_end_matches(ENDS);
        let unquoted = PAIRS.iter().find_map(|(open, close)| inner.strip_prefix(*open)?.strip_suffix(*close));
        let inner = unquoted.unwrap_or(inner).trim();
        if inner == text || inner.is_empty() {
            return text;
        }
        text = inner;
    }
}
