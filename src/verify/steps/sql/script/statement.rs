//! One statement of a script, with the lines that it comes from.

use super::tokens::{Inside, Token};

/// The most words that tell the kind of a statement: `CREATE OR REPLACE FUNCTION`.
const FIRST_WORDS: usize = 4;

#[derive(Debug, Clone, Default)]
pub(crate) struct Statement {
    written: String,
    without_comments: String,
    /// The line of its first token that is no comment.
    first_line: Option<usize>,
    /// For each of its lines, the place in `written` and the number in the script.
    lines: Vec<(usize, usize)>,
    /// In lower case.
    first_words: Vec<String>,
    open_parentheses: usize,
    /// `BEGIN ATOMIC`, and each `CASE` inside it.
    open_blocks: usize,
    is_after_from: bool,
    has_copy_data: bool,
}

impl Statement {
    /// One that a command in this line has made.
    pub(crate) fn generated(mut text: &str, line: usize) -> Statement {
        let (mut statement, mut inside) = (Statement::default(), Inside::Code);
        while !text.is_empty() {
            let (token, length) = inside.token(text, false);
            statement.push(token, &text[..length], line);
            text = &text[length..];
        }
        statement
    }

    pub(super) fn push(&mut self, token: Token, text: &str, line: usize) {
        if token != Token::Space && self.lines.last().is_none_or(|(_, last)| *last != line) {
            self.lines.push((self.written.len(), line));
        }
        self.written.push_str(text);
        if token != Token::Comment {
            self.without_comments.push_str(text);
        } else if !self.without_comments.ends_with(char::is_whitespace) {
            self.without_comments.push(' ');
        }
        match token {
            Token::Space | Token::Comment | Token::Semicolon => return,
            Token::OpeningParenthesis => self.open_parentheses += 1,
            Token::ClosingParenthesis => self.open_parentheses = self.open_parentheses.saturating_sub(1),
            Token::Word if self.first_words.len() < FIRST_WORDS => self.first_words.push(text.to_lowercase()),
            _ => {}
        }
        if token == Token::Word && self.open_parentheses == 0 && self.creates_routine() {
            match text.to_lowercase().as_str() {
                "begin" => self.open_blocks += 1,
                "case" if self.open_blocks > 0 => self.open_blocks += 1,
                "end" => self.open_blocks = self.open_blocks.saturating_sub(1),
                _ => {}
            }
        }
        if token == Token::Word && self.open_parentheses == 0 && self.begins_with("copy") {
            self.has_copy_data |= self.is_after_from && text.eq_ignore_ascii_case("stdin");
            self.is_after_from = text.eq_ignore_ascii_case("from");
        }
        self.first_line.get_or_insert(line);
    }

    fn creates_routine(&self) -> bool {
        let kind = self.first_words.iter().skip(1).find(|word| *word != "or" && *word != "replace");
        self.begins_with("create") && kind.is_some_and(|kind| kind == "function" || kind == "procedure")
    }

    /// Whether a semicolon would end it.
    pub(super) fn can_end(&self) -> bool {
        self.open_parentheses == 0 && self.open_blocks == 0
    }

    pub(super) fn is_empty(&self) -> bool {
        self.first_line.is_none()
    }

    pub(crate) fn begins_with(&self, word: &str) -> bool {
        self.first_words.first().is_some_and(|first| first == word)
    }

    /// Whether it is `COPY … FROM STDIN`. The next lines are then its data, even if it fails.
    pub(crate) fn has_copy_data(&self) -> bool {
        self.has_copy_data
    }

    /// What the server gets.
    pub(crate) fn written(&self) -> &str {
        self.written.trim_ascii_end()
    }

    pub(crate) fn without_comments(&self) -> &str {
        self.without_comments.trim()
    }

    pub(crate) fn first_line(&self) -> usize {
        self.first_line.unwrap_or_else(|| self.line_of(1))
    }

    /// The line of a character, which PostgreSQL counts from 1.
    pub(crate) fn line_of(&self, position: u32) -> usize {
        let character = self.written.char_indices().nth((position as usize).saturating_sub(1));
        let at = character.map_or(self.written.len(), |(at, _)| at);
        self.lines.iter().rfind(|(start, _)| *start <= at).or(self.lines.first()).map_or(1, |(_, line)| *line)
    }
}
