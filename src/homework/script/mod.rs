//! Reads an SQL file by the rules of `psql -f`. Nothing here touches a server or a file.
//!
//! The real psql would let a submission run programs, read files and log in as another user. A script cannot be split in
//! advance: the server's answers decide what its variables are, and what a backslash in a string means.

mod arguments;
mod commands;
mod prose;
mod statement;
#[cfg(test)]
mod tests;
pub(crate) mod tokens;
mod variables;

use std::sync::Arc;

use self::commands::Branch;
pub use self::statement::{PossibleStart, Statement};
use self::tokens::{Inside, Token};
pub use self::variables::Variables;
use self::variables::{Form, Reference};
use labrun_lab::{Text, text};

/// The most variables whose values are read inside each other.
const MAX_DEPTH: usize = 100;
/// The most lines with text that are listed.
const MAX_TEXT_LINES: usize = 1_000;

/// What a script asks for next.
#[derive(Debug)]
pub enum Item {
    Statement(Statement, RowUse),
    /// A new session. What is not named stays the same.
    Connect {
        database: Option<String>,
        user: Option<String>,
    },
    /// An error that psql itself would report.
    Mistake(Text),
    /// Something that psql would do, and labrun does not.
    Unsupported(Text),
}

/// What the rows of a statement are for.
#[derive(Debug, PartialEq, Eq)]
pub enum RowUse {
    Result,
    /// `\gset`
    Variables {
        prefix: String,
    },
    /// `\gexec`
    Statements,
}

/// A line, or the value of a variable in it.
struct Source {
    text: Arc<str>,
    /// The number of bytes that were read.
    read: usize,
    variable: Option<String>,
}

/// The reader of one file. It yields what the file asks for.
#[derive(Default)]
pub struct Script<'t> {
    pub variables: Variables,
    /// Whether `standard_conforming_strings` is off.
    pub has_backslash_escapes: bool,
    /// Whether text between the statements is skipped.
    pub allows_text: bool,
    /// The lines that had such text.
    pub text_lines: Vec<usize>,
    follows_empty_line: bool,
    /// Whether a comment was never closed. The file is then written for a dialect whose comments do not nest.
    has_flat_comments: bool,
    /// Whether such a comment goes on in the next line.
    is_in_flat_comment: bool,
    /// The lines after the current one.
    unread: &'t str,
    line: usize,
    /// The last one is being read.
    sources: Vec<Source>,
    inside: Inside,
    statement: Statement,
    previous: Statement,
    branches: Vec<Branch>,
    /// The key of `\restrict`.
    restriction: Option<String>,
}

impl<'t> Script<'t> {
    /// For a whole file.
    pub fn new(text: &'t str) -> Self {
        Script::below(0, text)
    }

    /// For a part of a file, which has this many lines above it.
    pub fn below(lines: usize, text: &'t str) -> Self {
        Script { unread: text, line: lines, ..Script::default() }
    }

    /// The number of the last line that was read, which psql puts before an error.
    pub fn line(&self) -> usize {
        self.line
    }

    /// Takes the next lines up to `\.`.
    pub fn take_copy_data(&mut self) -> &'t str {
        let (data, mut length) = (self.unread, 0);
        while let Some(line) = self.next_line().filter(|line| line.trim_end_matches('\n') != "\\.") {
            length += line.len();
        }
        &data[..length]
    }

    fn next_line(&mut self) -> Option<&'t str> {
        let line = self.unread.split_inclusive('\n').next()?;
        self.unread = &self.unread[line.len()..];
        self.line += 1;
        Some(line)
    }

    /// Whether no `\if` skips the current place.
    fn is_running(&self) -> bool {
        self.branches.last().is_none_or(|branch| *branch == Branch::Running)
    }

    fn advance(&mut self, length: usize) {
        if let Some(source) = self.sources.last_mut() {
            source.read += length;
        }
    }

    /// Begins to read a line. Returns the statement above it, if the line is a text that ends it.
    fn begin_line(&mut self, line: &str) -> Option<Item> {
        let follows_empty_line = std::mem::replace(&mut self.follows_empty_line, line.trim().is_empty());
        let is_in_code = self.allows_text && self.inside == Inside::Code && !self.is_in_flat_comment;
        // An apostrophe in a sentence can have opened a string.
        let is_in_string = self.allows_text && matches!(self.inside, Inside::Quotes { .. });
        if (is_in_code || is_in_string) && prose::is_fence(line) {
            self.note_text();
            return self.send(RowUse::Result);
        }

        let line = if is_in_code { prose::without_prompt(line) } else { line };
        self.sources.push(Source { text: line.into(), read: 0, variable: None });
        if is_in_code && self.statement.can_end() && prose::is_heading(line, follows_empty_line) {
            return self.send(RowUse::Result);
        }
        if is_in_code && !self.statement.is_empty() && prose::is_hash_comment(line) {
            self.note_text();
            self.sources.pop();
        }
        None
    }

    /// Skips the comment with which the `rest` of the line begins, if comments do not nest in this file.
    fn skip_flat_comment(&mut self, rest: &str) -> bool {
        if !self.is_in_flat_comment {
            if !self.allows_text || self.inside != Inside::Code || !rest.starts_with("/*") {
                return false;
            }
            self.has_flat_comments = self.has_flat_comments || !prose::is_closed(&rest[2..], self.unread);
            if !self.has_flat_comments {
                return false;
            }
            self.statement.push(Token::Space, " ", self.line);
        }

        let end = rest.find("*/");
        self.is_in_flat_comment = end.is_none();
        self.advance(end.map_or(rest.len(), |at| at + 2));
        true
    }

    /// If a statement could begin here, but the `rest` of the line is text, leaves only the SQL in it to be read.
    fn skip_text(&mut self, rest: &str) -> bool {
        let is_between_statements = self.inside == Inside::Code && self.statement.is_empty();
        if !self.allows_text || !is_between_statements || rest.starts_with(|c: char| c.is_ascii_whitespace()) {
            return false;
        }
        let prose::Start::Text { sql } = prose::start(rest) else { return false };

        self.note_text();
        if let Some(source) = self.sources.last_mut() {
            source.text = sql.into();
            source.read = 0;
        }
        true
    }

    fn note_text(&mut self) {
        if self.text_lines.last() != Some(&self.line) && self.text_lines.len() < MAX_TEXT_LINES {
            self.text_lines.push(self.line);
        }
    }

    fn read_token(&mut self, text: &str) -> Option<Item> {
        let (token, length) = self.inside.token(text, self.has_backslash_escapes);
        let (written, rest) = text.split_at(length);
        self.advance(length);
        match token {
            Token::Backslash => {
                let (item, length) = self.command(rest);
                self.advance(length);
                return item;
            }
            _ if !self.is_running() => {}
            Token::Variable => self.insert_variable(written),
            Token::Escaped => self.statement.push(token, &written[1..], self.line),
            _ => {
                self.statement.push(token, written, self.line);
                if token == Token::Semicolon && self.statement.can_end() {
                    return self.send(RowUse::Result);
                }
            }
        }
        None
    }

    fn insert_variable(&mut self, written: &str) {
        let Some(reference) = Reference::at_start(written) else { return };
        let is_recursive = self.sources.iter().any(|source| source.variable.as_deref() == Some(reference.name));
        match self.variables.expand(&reference) {
            Some(value) if reference.form != Form::Plain => self.statement.push(Token::Other, &value, self.line),
            Some(value) if !is_recursive => {
                self.sources.push(Source { text: value.into(), read: 0, variable: Some(reference.name.to_owned()) });
            }
            _ => self.statement.push(Token::Other, written, self.line),
        }
    }

    fn send(&mut self, rows: RowUse) -> Option<Item> {
        let statement = std::mem::take(&mut self.statement);
        // The server has to report a comment that is never closed.
        if std::mem::take(&mut self.inside) == Inside::Code && statement.is_empty() {
            return None;
        }
        self.previous = statement.clone();
        Some(Item::Statement(statement, rows))
    }

    fn at_end(&mut self) -> Option<Item> {
        // The last statement needs no semicolon.
        if let Some(last) = self.send(RowUse::Result) {
            return Some(last);
        }
        std::mem::take(&mut self.branches).pop()?;
        Some(Item::Mistake(text!("\\if без \\endif", "\\if has no \\endif")))
    }
}

impl Iterator for Script<'_> {
    type Item = Item;

    fn next(&mut self) -> Option<Item> {
        loop {
            if self.variables.are_too_large() || self.sources.len() > MAX_DEPTH {
                *self = Script { line: self.line, ..Script::default() };
                let why =
                    text!("переменные psql слишком велики для labrun", "psql's variables are too large for labrun");
                return Some(Item::Unsupported(why));
            }
            let Some(source) = self.sources.last() else {
                let Some(line) = self.next_line() else { return self.at_end() };
                match self.begin_line(line) {
                    Some(item) => return Some(item),
                    None => continue,
                }
            };
            let (text, read) = (Arc::clone(&source.text), source.read);
            if read == text.len() {
                self.sources.pop();
            } else if !self.skip_flat_comment(&text[read..])
                && !self.skip_text(&text[read..])
                && let Some(item) = self.read_token(&text[read..])
            {
                return Some(item);
            }
        }
    }
}
