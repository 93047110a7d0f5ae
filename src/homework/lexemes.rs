//! Cuts SQL into its words, constants and signs. The tokens of the script's reader decide what is quoted or a comment.

use crate::script::tokens::{Inside, Token, span};

/// The signs of several characters that conditions are searched for, the longest first.
const OPERATORS: [&str; 8] = ["!~*", "<=", ">=", "<>", "!=", "!~", "~*", "::"];
/// The first words of statements that change no data.
const READS: [&str; 6] = ["select", "with", "table", "values", "show", "set"];
/// The words with which such a statement changes data nevertheless.
const WRITES: [&str; 7] = ["insert", "update", "delete", "merge", "into", "nextval", "setval"];
/// The functions that have another value each time.
const CHANGING: [&str; 7] =
    ["now", "current_timestamp", "localtimestamp", "current_time", "localtime", "clock_timestamp", "random"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Class {
    /// A keyword, or a name without quotes. Its text is in lower case.
    Word,
    QuotedName,
    /// A constant in quotes.
    Text,
    Number,
    Sign,
}

#[derive(Debug, Clone)]
pub(crate) struct Lexeme {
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

    /// Whether it is a keyword or a name.
    pub fn is_name(&self) -> bool {
        matches!(self.class, Class::Word | Class::QuotedName)
    }
}

/// The lexemes, without comments and semicolons.
pub(crate) fn lexemes(query: &str) -> Vec<Lexeme> {
    let mut all = with_semicolons(query);
    all.retain(|lexeme| !lexeme.is(&[";"]));
    all
}

fn with_semicolons(statements: &str) -> Vec<Lexeme> {
    let mut all = Vec::new();
    let mut depth = 0_usize;
    let mut end = 0;
    while end < statements.len() {
        let at = end;
        let (found, length) = first_lexeme(&statements[at..]);
        end += length;
        let Some((class, text)) = found else { continue };

        let mut lexeme = Lexeme { class, text, at, end, depth };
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

/// The class and the text of what `rest` begins with, unless that is a space or a comment, and its length.
fn first_lexeme(rest: &str) -> (Option<(Class, String)>, usize) {
    let mut inside = Inside::Code;
    let (token, length) = inside.token(rest, false);
    if inside != Inside::Code {
        let (opening, after) = rest.split_at(length);
        let (_, inner) = inside.token(after, false);
        return (quoted(opening, &after[..inner]), length + inner);
    }

    let (class, length) = match token {
        Token::Space | Token::Comment => return (None, length),
        Token::Word => return (Some((Class::Word, rest[..length].to_ascii_lowercase())), length),
        _ if rest.strip_prefix('.').unwrap_or(rest).starts_with(|c: char| c.is_ascii_digit()) => {
            (Class::Number, span(rest, |c| c.is_ascii_digit() || c == '.'))
        }
        _ => (Class::Sign, OPERATORS.iter().find(|sign| rest.starts_with(**sign)).map_or(1, |sign| sign.len())),
    };
    (Some((class, rest[..length].to_owned())), length)
}

/// What stands between an opening quote and its end, which `inner` includes.
fn quoted(opening: &str, inner: &str) -> Option<(Class, String)> {
    let closing = opening.trim_start_matches(['e', 'E']);
    let content = inner.strip_suffix(closing).unwrap_or(inner);
    match closing {
        "/*" => None,
        "\"" => Some((Class::QuotedName, content.replace("\"\"", "\""))),
        "'" => Some((Class::Text, content.replace("''", "'"))),
        _ => Some((Class::Text, content.to_owned())),
    }
}

/// A text that is equal for queries that differ only in spaces, comments and the case of their words.
pub(crate) fn plain(query: &str) -> String {
    let mut text = String::new();
    for lexeme in lexemes(query) {
        text += if lexeme.class == Class::Word { &lexeme.text } else { &query[lexeme.at..lexeme.end] };
        text.push(' ');
    }
    text
}

/// Whether a query returns the same rows a few minutes later, as far as its words show.
pub(crate) fn is_repeatable(query: &str) -> bool {
    !has_any(&lexemes(query), &CHANGING)
}

/// Whether a query has one of these keywords or signs.
pub(crate) fn has_any(all: &[Lexeme], choices: &[&str]) -> bool {
    all.iter().any(|lexeme| lexeme.is(choices))
}

/// Whether only the comments can have letters that depend on the file's encoding.
pub fn is_ascii_outside_comments(statements: &str) -> bool {
    lexemes(statements).iter().all(|lexeme| lexeme.text.is_ascii())
}

/// Whether all statements only read, as far as their words show. What a function does is not visible there.
pub fn is_query(statements: &str) -> bool {
    let all = with_semicolons(statements);
    let mut first_words = all.split(|lexeme| lexeme.is(&[";"])).filter_map(|one| one.iter().find(|it| it.is_name()));
    first_words.all(|first| first.is(&READS)) && !all.iter().any(|lexeme| lexeme.is(&WRITES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_is_found_wherever_it_is_but_not_in_texts() {
        for query in [
            "SELECT 1;",
            "-- delete\n(select 'INSERT; it''s', \"update\")",
            "SET a = 1; /* ; /* x */ delete */ SHOW a",
            "SELECT $a$; DROP TABLE t$a$",
        ] {
            assert!(is_query(query), "{query}");
        }
        for write in [
            "COMMIT",
            "SELECT 1; TRUNCATE t",
            "WITH gone AS (DELETE FROM t RETURNING 1) TABLE gone",
            "SELECT 1 INTO t",
            "SELECT nextval('s')",
            r"SELECT E'\''; DROP TABLE t; SELECT ''",
            "SELECT $$'$$; DROP TABLE t; SELECT ''",
        ] {
            assert!(!is_query(write), "{write}");
        }
    }

    #[test]
    fn only_the_layout_of_a_query_does_not_count() {
        assert_eq!(
            plain("Select a[1:n],.5 /* x */\nFROM T where b<>'It''s';"),
            "select a [ 1 : n ] , .5 from t where b <> 'It''s' "
        );
        assert_ne!(plain(r"SELECT E'\n'"), plain(r"SELECT '\n'"));
        assert_eq!(plain("SELECT 'открыт"), "select 'открыт ");
    }
}
