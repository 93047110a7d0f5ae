//! Cuts a line of SQL into the pieces that decide where a statement ends.

use super::variables::Reference;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Token {
    Space,
    Comment,
    /// A keyword, or a name without quotes.
    Word,
    OpeningParenthesis,
    ClosingParenthesis,
    Semicolon,
    /// `\;` or `\:`, which stand for the second character without its meaning for psql.
    Escaped,
    /// The backslash before a command.
    Backslash,
    Variable,
    /// Anything else, and everything in quotes.
    Other,
}

/// What is open at a place in the script. It can continue on the next line.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) enum Inside {
    #[default]
    Code,
    Quotes {
        quote: char,
        has_escapes: bool,
    },
    DollarQuotes {
        tag: String,
    },
    Comment {
        depth: usize,
    },
}

pub(crate) fn is_name_part(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || !c.is_ascii()
}

/// The number of bytes at the start of `text` whose characters fit.
pub(crate) fn span(text: &str, fits: impl Fn(char) -> bool) -> usize {
    text.find(|c| !fits(c)).unwrap_or(text.len())
}

impl Inside {
    /// The first token of `text`, with its length. `has_escapes` is whether backslashes are escapes in ordinary strings.
    pub(crate) fn token(&mut self, text: &str, has_escapes: bool) -> (Token, usize) {
        let (token, end) = match self {
            Inside::Code => return self.in_code(text, has_escapes),
            Inside::Quotes { quote, has_escapes } => (Token::Other, end_of_quotes(text, *quote, *has_escapes)),
            Inside::DollarQuotes { tag } => (Token::Other, text.find(tag.as_str()).map(|at| at + tag.len())),
            Inside::Comment { depth } => (Token::Comment, end_of_comment(text, depth)),
        };
        if end.is_some() {
            *self = Inside::Code;
        }
        (token, end.unwrap_or(text.len()))
    }

    fn in_code(&mut self, text: &str, has_escapes: bool) -> (Token, usize) {
        let mut open = |inside, token, length| {
            *self = inside;
            (token, length)
        };
        match text.as_bytes() {
            [b'-', b'-', ..] => (Token::Comment, span(text, |c| c != '\n' && c != '\r')),
            [b'/', b'*', ..] => open(Inside::Comment { depth: 1 }, Token::Comment, 2),
            [b'e' | b'E', b'\'', ..] => open(Inside::Quotes { quote: '\'', has_escapes: true }, Token::Other, 2),
            [b'\'', ..] => open(Inside::Quotes { quote: '\'', has_escapes }, Token::Other, 1),
            [b'"', ..] => open(Inside::Quotes { quote: '"', has_escapes: false }, Token::Other, 1),
            [b'$', ..] => match dollar_tag(text) {
                Some(tag) => open(Inside::DollarQuotes { tag: tag.to_owned() }, Token::Other, tag.len()),
                None => (Token::Other, 1),
            },
            [b'(', ..] => (Token::OpeningParenthesis, 1),
            [b')', ..] => (Token::ClosingParenthesis, 1),
            [b';', ..] => (Token::Semicolon, 1),
            [b'\\', b';' | b':', ..] => (Token::Escaped, 2),
            [b'\\', ..] => (Token::Backslash, 1),
            [b':', b':', ..] => (Token::Other, 2),
            [b':', ..] => Reference::at_start(text).map_or((Token::Other, 1), |it| (Token::Variable, it.length)),
            [b'0'..=b'9', ..] => (Token::Other, span(text, |c| c.is_ascii_digit())),
            [first, ..] if first.is_ascii_whitespace() => (Token::Space, span(text, |c| c.is_ascii_whitespace())),
            _ if text.starts_with(is_name_part) => (Token::Word, span(text, |c| is_name_part(c) || c == '$')),
            _ => (Token::Other, 1),
        }
    }
}

/// `$$` or `$name$`, but not the parameter `$1`.
fn dollar_tag(text: &str) -> Option<&str> {
    let (name, after) = text[1..].split_at(span(&text[1..], is_name_part));
    let is_tag = after.starts_with('$') && !name.starts_with(|c: char| c.is_ascii_digit());
    is_tag.then(|| &text[..name.len() + 2])
}

/// The place after the closing quote. Two quotes stand for one.
pub(crate) fn end_of_quotes(text: &str, quote: char, has_escapes: bool) -> Option<usize> {
    let mut characters = text.char_indices();
    while let Some((at, c)) = characters.next() {
        if (c == '\\' && has_escapes) || (c == quote && text[at + 1..].starts_with(quote)) {
            characters.next();
        } else if c == quote {
            return Some(at + 1);
        }
    }
    None
}

fn end_of_comment(text: &str, depth: &mut usize) -> Option<usize> {
    let mut at = 0;
    while *depth > 0 {
        match text.as_bytes().get(at..at + 2)? {
            b"/*" => (*depth, at) = (*depth + 1, at + 2),
            b"*/" => (*depth, at) = (*depth - 1, at + 2),
            _ => at += 1,
        }
    }
    Some(at)
}
