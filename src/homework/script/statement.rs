//! One statement of a script, with the lines that it comes from.

use super::tokens::{Inside, Token};

/// The most words that tell the kind of a statement: `CREATE OR REPLACE FUNCTION`.
const FIRST_WORDS: usize = 4;

/// The words with which the statements of a homework begin.
const COMMANDS: &str = "alter analyze begin call comment commit create delete do drop explain grant insert merge refresh revoke \
                        rollback savepoint select set show start table truncate update vacuum values with";
/// Those that also begin a clause, so that they count only after an empty line or a comment.
const CLAUSES: &str = "set table values do";
/// The words after which a statement always continues.
const CONNECTIVES: &str = "all as except intersect then union";

fn is_among(words: &str, word: &str) -> bool {
    words.split(' ').any(|known| known.eq_ignore_ascii_case(word))
}

/// A keyword at the start of a line, outside parentheses. Another statement begins there if a semicolon is missing.
#[derive(Debug, Clone, Copy)]
pub struct PossibleStart {
    /// Its byte in the written text.
    pub at: usize,
    /// Whether an empty line or a comment is above it.
    pub follows_gap: bool,
}

/// A statement.
#[derive(Debug, Clone, Default)]
pub struct Statement {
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
    possible_starts: Vec<PossibleStart>,
    /// The line of its last token that is no comment.
    last_line: usize,
    is_after_connective: bool,
}

impl Statement {
    /// One that a command in this line has made.
    pub fn generated(text: &str, line: usize) -> Statement {
        Statement::from_text(text, |_| line)
    }

    /// These bytes of its written text, as a statement of their own.
    pub fn part(&self, bytes: std::ops::Range<usize>) -> Statement {
        Statement::from_text(&self.written[bytes.clone()], |at| self.line_at(bytes.start + at))
    }

    fn from_text(text: &str, line_at: impl Fn(usize) -> usize) -> Statement {
        let mut statement = Statement::default();
        let mut inside = Inside::Code;
        let mut at = 0;
        while at < text.len() {
            let (token, length) = inside.token(&text[at..], false);
            statement.push(token, &text[at..at + length], line_at(at));
            at += length;
        }
        statement
    }

    fn note_possible_start(&mut self, token: Token, text: &str, line: usize) {
        let begins_line = token == Token::Word && line > self.last_line && !self.is_empty();
        if begins_line && self.can_end() && !self.is_after_connective && is_among(COMMANDS, text) {
            let follows_gap = line > self.last_line + 1;
            if follows_gap || !is_among(CLAUSES, text) {
                self.possible_starts.push(PossibleStart { at: self.written.len(), follows_gap });
            }
        }

        // Before `DROP COLUMN`, it is a comma that is missing.
        if token == Token::Word && is_among("column constraint", text) {
            let written = &self.written;
            self.possible_starts.pop_if(|start| is_among("alter drop", written[start.at..].trim_end()));
        }
        self.last_line = line;
        self.is_after_connective = token == Token::Word && is_among(CONNECTIVES, text);
    }

    pub fn possible_starts(&self) -> &[PossibleStart] {
        &self.possible_starts
    }

    pub fn last_line(&self) -> usize {
        self.last_line
    }

    pub(super) fn push(&mut self, token: Token, text: &str, line: usize) {
        if !matches!(token, Token::Space | Token::Comment) {
            self.note_possible_start(token, text, line);
        }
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

    pub fn begins_with(&self, word: &str) -> bool {
        self.first_words.first().is_some_and(|first| first == word)
    }

    /// Whether it begins like a statement that returns a table.
    pub fn begins_like_query(&self) -> bool {
        ["select", "with", "values", "table", "explain", "show"].iter().any(|word| self.begins_with(word))
    }

    /// Whether it is `COPY … FROM STDIN`. The next lines are then its data, even if it fails.
    pub fn has_copy_data(&self) -> bool {
        self.has_copy_data
    }

    /// What the server gets.
    pub fn written(&self) -> &str {
        self.written.trim_ascii_end()
    }

    pub fn without_comments(&self) -> &str {
        self.without_comments.trim()
    }

    pub fn first_line(&self) -> usize {
        self.first_line.unwrap_or_else(|| self.line_of(1))
    }

    /// The line of a character, which PostgreSQL counts from 1.
    pub fn line_of(&self, position: u32) -> usize {
        let character = self.written.char_indices().nth((position as usize).saturating_sub(1));
        self.line_at(character.map_or(self.written.len(), |(at, _)| at))
    }

    /// The line of a byte.
    pub fn line_at(&self, at: usize) -> usize {
        let begun = self.lines.partition_point(|(start, _)| *start <= at);
        self.lines.get(begun.saturating_sub(1)).map_or(1, |(_, line)| *line)
    }
}
