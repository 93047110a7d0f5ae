//! The words of an instruction: quotes, backslashes and variables (Dockerfile reference, "Environment replacement").

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::Chars;

/// The longest result, in bytes. A few lines that each double a variable could otherwise fill the memory.
const LONGEST_WORD: usize = 4096;
const LONGEST_DOCUMENT: usize = 64 << 10;
/// How deep `${A:-${B:-…}}` can be.
const DEEPEST: usize = 8;

/// The values of `ARG` and `ENV`.
pub type Variables = BTreeMap<String, String>;

/// Divides a text at the spaces that are outside of quotes. The words keep their quotes.
pub fn split(text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut start = 0;
    let mut quote = None;
    let mut is_escaped = false;
    for (at, character) in text.char_indices() {
        match (character, quote) {
            _ if is_escaped => is_escaped = false,
            ('\\', None | Some('"')) => is_escaped = true,
            ('"' | '\'', None) => quote = Some(character),
            _ if quote == Some(character) => quote = None,
            (_, None) if character.is_ascii_whitespace() => {
                words.push(&text[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    words.push(&text[start..]);
    words.retain(|word| !word.is_empty());
    words
}

/// The value of a word. `None` if it is too long, or has a form of `${…}` that is not supported.
pub fn expand(word: &str, variables: &Variables) -> Option<String> {
    Expansion { variables, has_quotes: true, longest: LONGEST_WORD, depth: 0 }.apply(word)
}

/// The same for a here-document, in which quotes are ordinary characters.
pub fn expand_document(text: &str, variables: &Variables) -> Option<String> {
    Expansion { variables, has_quotes: false, longest: LONGEST_DOCUMENT, depth: 0 }.apply(text)
}

/// A word whose value is this text.
pub fn literal(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('$', "\\$"))
}

/// The same for a shell.
pub fn for_shell(text: &str) -> String {
    format!("'{}'", text.replace('\'', "'\\''"))
}

#[derive(Clone, Copy)]
struct Expansion<'a> {
    variables: &'a Variables,
    has_quotes: bool,
    longest: usize,
    depth: usize,
}

impl Expansion<'_> {
    fn apply(self, text: &str) -> Option<String> {
        let mut value = String::new();
        let mut quote = None;
        let mut rest = text.chars().peekable();
        while let Some(character) = rest.next() {
            match (character, quote) {
                _ if quote == Some(character) => quote = None,
                (_, Some('\'')) => value.push(character),
                ('"' | '\'', None) if self.has_quotes => quote = Some(character),
                ('\\', None) => value.extend(rest.next()),
                ('\\', Some(_)) => value.push(rest.next_if(|next| "\"$\\".contains(*next)).unwrap_or('\\')),
                ('$', _) => value += &self.variable(&mut rest)?,
                _ => value.push(character),
            }
            if value.len() > self.longest {
                return None;
            }
        }
        Some(value)
    }

    /// The value of what follows a `$`.
    fn variable(self, rest: &mut Peekable<Chars<'_>>) -> Option<String> {
        let has_braces = rest.next_if_eq(&'{').is_some();
        let name: String = std::iter::from_fn(|| rest.next_if(|next| next.is_alphanumeric() || *next == '_')).collect();
        let mut value = self.variables.get(&name).cloned();
        if !has_braces {
            return Some(if name.is_empty() { "$".to_owned() } else { value.unwrap_or_default() });
        }

        // After a colon, an empty variable counts as unset.
        if rest.next_if_eq(&':').is_some() {
            value.take_if(|value| value.is_empty());
        }
        let operator = rest.next()?;
        if operator == '}' {
            return Some(value.unwrap_or_default());
        }
        if self.depth == DEEPEST {
            return None;
        }
        let other = Expansion { depth: self.depth + 1, ..self }.apply(&until_closing_brace(rest)?)?;
        match operator {
            '-' => Some(value.unwrap_or(other)),
            '+' => Some(if value.is_some() { other } else { String::new() }),
            '?' => value,
            _ => None,
        }
    }
}

fn until_closing_brace(rest: &mut Peekable<Chars<'_>>) -> Option<String> {
    let mut text = String::new();
    let mut open = 0;
    loop {
        let character = rest.next()?;
        match character {
            '}' if open == 0 => return Some(text),
            '}' => open -= 1,
            '{' => open += 1,
            _ => {}
        }
        text.push(character);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn a_word_has_the_value_that_the_builder_gives_it() {
        let variables = Variables::from([("A".into(), "a b".into()), ("EMPTY".into(), String::new())]);
        for (word, value) in [
            ("$A/${A}x$B", Some("a b/a bx")),
            (r#"h"tt"p'$A'\$A"\n""#, Some(r"http$A$A\n")),
            ("${EMPTY:-${B:-c}}|${EMPTY-c}|${A:+d}|${B+d}", Some("c||d|")),
            ("${A#a}", None),
            ("${B:?}", None),
        ] {
            assert_eq!(expand(word, &variables).as_deref(), value, "{word}");
        }
        assert_eq!(expand(&"$A".repeat(LONGEST_WORD), &variables), None);
        assert_eq!(expand_document("'$A' \"\\$A\"", &variables).as_deref(), Some("'a b' \"$A\""));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn a_literal_is_one_word_with_exactly_its_text(text in "[aя $'\"{}\\\\]{0,12}") {
            let word = literal(&text);
            prop_assert_eq!(split(&word), [&word]);
            prop_assert_eq!(expand(&word, &Variables::from([("a".into(), "b".into())])), Some(text));
        }
    }
}
