//! Cuts one query into its words, constants and signs.

use std::sync::LazyLock;

use regex::Regex;

static LEXEME: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(concat!(
        r"(?s)--[^\n]*|/\*.*?\*/",
        r"|\b[eE]'(?P<escaped>(?:[^'\\]|\\.|'')*)'|'(?P<text>(?:[^']|'')*)'",
        r#"|"(?P<name>(?:[^"]|"")*)""#,
        r"|(?P<number>[0-9]+\.?[0-9]*|\.[0-9]+)|(?P<word>\w+)|(?P<sign><=|>=|<>|!=|!?~\*?|\S)",
    ))
    .ok()
});

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    /// A keyword, or a name without quotes. Its text is in lower case.
    Word,
    QuotedName,
    /// A constant in quotes.
    Text,
    Number,
    Sign,
}

#[derive(Debug, Clone)]
pub(super) struct Lexeme {
    pub class: Class,
    /// Without quotes.
    pub text: String,
    /// Its first byte in the query.
    pub at: usize,
    /// The byte after it.
    pub end: usize,
    /// The number of parentheses around it.
    pub depth: usize,
}

impl Lexeme {
    /// Whether it is one of these keywords or signs.
    pub fn is(&self, choices: &[&str]) -> bool {
        matches!(self.class, Class::Word | Class::Sign) && choices.contains(&self.text.as_str())
    }
}

/// The lexemes, without comments and semicolons.
pub(super) fn lexemes(query: &str) -> Vec<Lexeme> {
    let mut all = Vec::new();
    let mut depth = 0_usize;
    for found in LEXEME.iter().flat_map(|pattern| pattern.captures_iter(query)) {
        let (class, text) = if let Some(text) = found.name("text").or(found.name("escaped")) {
            (Class::Text, text.as_str().replace("''", "'"))
        } else if let Some(name) = found.name("name") {
            (Class::QuotedName, name.as_str().replace("\"\"", "\""))
        } else if let Some(number) = found.name("number") {
            (Class::Number, number.as_str().to_owned())
        } else if let Some(word) = found.name("word") {
            (Class::Word, word.as_str().to_ascii_lowercase())
        } else if let Some(sign) = found.name("sign").filter(|sign| sign.as_str() != ";") {
            (Class::Sign, sign.as_str().to_owned())
        } else {
            continue;
        };

        let Some(whole) = found.get(0) else { continue };
        let mut lexeme = Lexeme { class, text, at: whole.start(), end: whole.end(), depth };
        if lexeme.is(&["("]) {
            depth += 1;
        } else if lexeme.is(&[")"]) {
            depth = depth.saturating_sub(1);
            lexeme.depth = depth;
        }
        all.push(lexeme);
    }
    all
}

/// Whether two queries differ only in spaces, comments and the case of their words.
pub(super) fn are_same(one: &str, other: &str) -> bool {
    let plain = |query| lexemes(query).into_iter().map(|lexeme| (lexeme.class, lexeme.text));
    plain(one).eq(plain(other))
}
