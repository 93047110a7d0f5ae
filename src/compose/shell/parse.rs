//! Splits the text of a shell into simple commands (POSIX, "Shell Command Language"). Variables stay as they are written.

use std::mem::take;

use super::{Command, End, MAX_NESTED};

/// The reserved words that can stand before a command, or alone.
const RESERVED: [&str; 13] =
    ["if", "then", "elif", "else", "fi", "while", "until", "do", "done", "esac", "!", "{", "}"];

/// What the next word is.
#[derive(Default)]
enum Role {
    #[default]
    Argument,
    Input,
    Output,
    Descriptor,
    Delimiter,
}

#[derive(Default)]
struct Parser<'a> {
    text: &'a str,
    place: usize,
    depth: usize,
    commands: Vec<Command>,
    command: Command,
    word: Option<String>,
    role: Role,
    /// The word that ends the here-document of the current command.
    delimiter: Option<String>,
    /// The here-documents that start after this line: the index of the command, and the delimiter.
    documents: Vec<(usize, String)>,
    /// Whether the next words are the patterns of a branch of `case`.
    is_in_pattern: bool,
    /// Whether they stand between `[[` and `]]`, where operators are only words.
    is_in_test: bool,
}

pub(super) fn simple_commands(text: &str) -> Vec<Command> {
    let mut parser = Parser { text, ..Parser::default() };
    parser.read_until(None);
    parser.commands
}

impl Parser<'_> {
    fn next(&mut self) -> Option<char> {
        let sign = self.text[self.place..].chars().next()?;
        self.place += sign.len_utf8();
        Some(sign)
    }

    fn skip(&mut self, expected: char) -> bool {
        self.text[self.place..].starts_with(expected) && self.next().is_some()
    }

    fn push(&mut self, sign: char) {
        self.word.get_or_insert_default().push(sign);
    }

    fn read_until(&mut self, closing: Option<char>) {
        while let Some(sign) = self.next().filter(|sign| Some(*sign) != closing || self.is_in_pattern) {
            // The word before an operator decides what that means.
            if "&|()<>;".contains(sign) && matches!(self.word.as_deref(), Some("]]" | "esac")) {
                self.end_word();
            }
            match sign {
                ' ' | '\t' | '\r' => self.end_word(),
                '&' | '|' | '(' | ')' | '<' | '>' if self.is_in_test => self.end_word(),
                ')' if self.is_in_pattern => {
                    self.end_command(End::Sequence);
                    self.is_in_pattern = false;
                }
                ';' if self.skip(';') => {
                    self.end_command(End::Sequence);
                    self.is_in_pattern = true;
                }
                '(' if !self.is_in_pattern => self.open_parenthesis(),
                '#' if self.word.is_none() => {
                    self.place += self.text[self.place..].find('\n').unwrap_or(self.text.len() - self.place);
                }
                '\n' => {
                    self.end_command(End::Sequence);
                    self.skip_documents();
                }
                '&' if self.skip('&') => self.end_command(End::And),
                '&' if self.skip('>') => self.redirect('>'),
                '|' if self.skip('|') => self.end_command(End::Or),
                '|' | '&' => self.end_command(End::Unheeded),
                ';' | '(' | ')' => self.end_command(End::Sequence),
                '<' | '>' => self.redirect(sign),
                '\'' | '"' => self.quoted(sign),
                '\\' => self.next().into_iter().filter(|next| *next != '\n').for_each(|next| self.push(next)),
                _ => self.expandable(sign),
            }
        }
        self.end_command(End::Sequence);
    }

    fn open_parenthesis(&mut self) {
        let rest = &self.text[self.place..];
        let is_list = self.word.as_ref().is_some_and(|word| word.ends_with('='));
        if is_list || rest.starts_with('(') {
            return self.skip_parentheses();
        }

        if rest.trim_start_matches(' ').starts_with(')') {
            self.skip_parentheses();
            self.end_word();
            self.command.defines_function = true;
        }
        self.end_command(End::Sequence);
    }

    /// Skips the rest of a list or of an arithmetic expression.
    fn skip_parentheses(&mut self) {
        let mut depth = 1;
        while depth > 0 {
            match self.next() {
                Some('(') => depth += 1,
                Some(')') => depth -= 1,
                Some(_) => {}
                None => return,
            }
        }
    }

    fn quoted(&mut self, quote: char) {
        self.word.get_or_insert_default();
        while let Some(sign) = self.next().filter(|sign| *sign != quote) {
            match sign {
                _ if quote == '\'' => self.push(sign),
                '\\' => match self.next() {
                    Some(next @ ('"' | '\\' | '$' | '`')) => self.push(next),
                    Some('\n') | None => {}
                    Some(next) => self.word.get_or_insert_default().extend([sign, next]),
                },
                _ => self.expandable(sign),
            }
        }
    }

    /// Reads a sign that can start a substitution. The commands in it are listed, and the word gets an unknown variable.
    fn expandable(&mut self, sign: char) {
        if sign == '$' && self.text[self.place..].starts_with("((") {
            self.skip('(');
            self.skip_parentheses();
            return self.word.get_or_insert_default().push_str("${_}");
        }
        let closing = match sign {
            '`' if self.depth < MAX_NESTED => '`',
            '$' if self.depth < MAX_NESTED && self.skip('(') => ')',
            _ => return self.push(sign),
        };
        let mut inner = Parser { text: self.text, place: self.place, depth: self.depth + 1, ..Parser::default() };
        inner.read_until(Some(closing));
        self.place = inner.place;
        self.commands.extend(inner.commands.into_iter().map(|command| Command { end: End::Unheeded, ..command }));
        self.word.get_or_insert_default().push_str("${_}");
    }

    fn redirect(&mut self, sign: char) {
        self.word.take_if(|word| word.parse::<u8>().is_ok());
        self.end_word();
        let is_doubled = self.skip(sign);
        self.role = match sign {
            _ if self.skip('&') => Role::Descriptor,
            '>' => Role::Output,
            _ if is_doubled && !self.skip('<') => {
                self.skip('-');
                Role::Delimiter
            }
            _ => Role::Input,
        };
    }

    fn end_word(&mut self) {
        let Some(word) = self.word.take() else { return };
        match take(&mut self.role) {
            Role::Argument if self.command.words.is_empty() && RESERVED.contains(&word.as_str()) => {
                self.command.is_in_block = true;
                self.is_in_pattern &= word != "esac";
            }
            Role::Argument => self.add_argument(word),
            Role::Input => self.command.inputs.push(word),
            Role::Output => self.command.outputs.push(word),
            Role::Delimiter => self.delimiter = Some(word),
            Role::Descriptor => {}
        }
    }

    fn add_argument(&mut self, word: String) {
        self.command.words.push(word);
        match &self.command.words[..] {
            [first] if first == "[[" => self.is_in_test = true,
            [.., last] if last == "]]" => self.is_in_test = false,
            [first, _, last] if first == "case" && last == "in" => {
                self.end_command(End::Sequence);
                self.is_in_pattern = true;
            }
            [first, _] if first == "function" => {
                self.command.words.remove(0);
                self.command.defines_function = true;
                self.end_command(End::Sequence);
            }
            _ => {}
        }
    }

    fn end_command(&mut self, end: End) {
        self.end_word();
        if self.command != Command::default() || end == End::Or {
            self.documents.extend(self.delimiter.take().map(|word| (self.commands.len(), word)));
            let is_label = self.command.defines_function || self.is_in_pattern;
            self.commands.push(Command { end, is_label, ..take(&mut self.command) });
        }
    }

    fn skip_documents(&mut self) {
        for (command, delimiter) in take(&mut self.documents) {
            let mut body = self.place..self.place;
            for line in self.text[self.place..].split_inclusive('\n') {
                self.place += line.len();
                if line.trim() == delimiter {
                    break;
                }
                body.end = self.place;
            }
            self.commands[command].document = Some(self.text[body].to_owned());
        }
    }
}
