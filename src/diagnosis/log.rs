//! A summary of a log of any size: each message once, with how often and when it appeared.

use std::collections::VecDeque;

use indexmap::IndexMap;

use crate::lines::{LONGEST, Lines};
use crate::message::{Severity, is_routine, is_unlabelled, severity, split_interrupted, without_prefix};

/// Above this number of different messages, those that have not appeared for the longest time are forgotten.
const MOST_MESSAGES: usize = 1_000;
/// The lines that are kept of one message, and of the log's end.
const MOST_LINES: usize = 4;
/// A program can clean up in this many messages after its reason.
const LAST_WORDS: u64 = 3;
/// The labels of lines that continue a message.
const DETAILS: [&str; 5] = ["DETAIL: ", "HINT: ", "CONTEXT: ", ": detail: ", ": hint: "];

#[derive(Debug, Clone)]
pub(crate) struct Message {
    pub lines: Vec<String>,
    pub severity: Severity,
    /// Its severity, if it counts as plain only because working clusters log it, too.
    pub as_last_words: Option<Severity>,
    pub times: u64,
    /// The number of messages before its first and its last appearance.
    pub first: u64,
    pub last: u64,
    /// [`Log::progress`] at its first and its last appearance.
    pub first_progress: u64,
    pub progress: u64,
}

/// The messages of a log so far.
#[derive(Debug, Clone, Default)]
pub struct Log {
    /// By their text without numbers, in the order of their first appearance.
    pub(crate) messages: IndexMap<String, Message>,
    /// The number of different plain messages. A program that only tries again adds none.
    pub(crate) progress: u64,
    pub(crate) end: VecDeque<String>,
    pub(crate) count: u64,
    different: u64,
    lines: Lines,
    /// The start of a line that another program has interrupted.
    interrupted: String,
    /// The lines of the last message, to which more can follow.
    current: Vec<String>,
    has_exception: bool,
    is_in_traceback: bool,
}

impl Log {
    /// The summary of a complete text.
    pub fn of(text: &str) -> Log {
        let mut log = Log::default();
        log.push(text.as_bytes());
        log
    }

    /// Adds the next piece, which can end in the middle of a line.
    pub fn push(&mut self, piece: &[u8]) {
        let mut lines = std::mem::take(&mut self.lines);
        lines.push(piece, |line| self.add_line(line));
        self.lines = lines;
    }

    /// A number that grows with each message that is not a repetition.
    pub fn different_messages(&self) -> u64 {
        self.different
    }

    /// The number of messages so far.
    pub fn messages(&self) -> u64 {
        self.count + u64::from(!self.current.is_empty())
    }

    /// Whether an error has appeared more than once.
    pub fn repeats_an_error(&self) -> bool {
        self.messages.values().any(|message| message.severity == Severity::Error && message.times > 1)
    }

    /// The summary if the log ended here.
    pub(crate) fn completed(&self) -> Log {
        let mut log = self.clone();
        log.add_line(self.lines.rest());
        log.end_interrupted();
        log.end_message();
        log
    }

    /// The same for a program that has ended. What it logged just before is never routine.
    pub(crate) fn ended(&self) -> Log {
        let mut log = self.completed();
        let count = log.count;
        // The log can already have the first lines of the next start.
        let last_error = log.messages.values().filter(|it| it.severity == Severity::Error).map(|it| it.last).max();
        for message in log.messages.values_mut() {
            let is_last = count - message.last <= LAST_WORDS || last_error == Some(message.last + 1);
            message.severity = message.as_last_words.filter(|_| is_last).unwrap_or(message.severity);
        }
        log
    }

    fn add_line(&mut self, line: String) {
        if let Some((start, other)) = split_interrupted(&line) {
            if !start.starts_with(':') || self.interrupted.len() > LONGEST {
                self.end_interrupted();
            }
            self.interrupted.push_str(start);
            self.add_whole_line(other.to_owned());
        } else if line.starts_with(':') {
            self.interrupted.push_str(&line);
            self.end_interrupted();
        } else {
            // The other program can write several lines, each with its time.
            if !line.starts_with(|c: char| c.is_ascii_digit()) {
                self.end_interrupted();
            }
            self.add_whole_line(line);
        }
    }

    fn end_interrupted(&mut self) {
        let line = std::mem::take(&mut self.interrupted);
        self.add_whole_line(line);
    }

    fn add_whole_line(&mut self, line: String) {
        let (text, is_indented) = (line.trim_start(), line.starts_with(' '));
        let is_frame = is_indented && (self.is_in_traceback || text.starts_with("at ") || text.starts_with("... "));
        // A statement can be that of a hidden check.
        let is_left_out = text.contains("above exception") || text.contains("STATEMENT: ");
        if is_frame || is_left_out || !text.contains(char::is_alphanumeric) {
            return;
        }
        if text.starts_with("Traceback (") {
            // A program that logs an exception first says what it was doing.
            let is_plain = |first: &String| severity(&without_prefix(first)) == Severity::Plain;
            if !self.has_exception && self.current.first().is_some_and(is_plain) {
                self.end_message();
            }
            self.is_in_traceback = true;
            return;
        }
        let is_of_java = text
            .split_once(": ")
            .is_some_and(|(class, _)| class == "Caused by" || (class.ends_with("Exception") && !class.contains(' ')));
        let is_exception = std::mem::take(&mut self.is_in_traceback) || is_of_java;
        let is_detail = (is_indented && !text.starts_with('×')) || DETAILS.iter().any(|label| text.contains(label));
        // The text of an exception can have several lines, and so can that under a heading.
        let is_sentence = text.split_once(' ').is_some_and(|(word, _)| word.chars().all(char::is_alphabetic));
        let has_heading =
            self.current.first().is_some_and(|first| is_heading(first)) && self.current.len() < MOST_LINES;
        let is_more = ((self.has_exception && is_sentence) || has_heading) && is_unlabelled(text) && !is_heading(text);
        if !(is_exception || is_detail || is_more) {
            self.end_message();
        }
        self.has_exception |= is_exception;
        if self.end.len() == MOST_LINES {
            self.end.pop_front();
        }
        self.end.push_back(line.clone());
        if self.current.len() < MOST_LINES {
            self.current.push(line);
        }
    }

    fn end_message(&mut self) {
        let (lines, has_exception) = (std::mem::take(&mut self.current), std::mem::take(&mut self.has_exception));
        if lines.is_empty() {
            return;
        }
        let message = self.messages.entry(without_numbers(&lines.join("\n"))).or_insert_with(|| {
            let lines = Vec::from_iter(lines.iter().map(|line| without_prefix(line)));
            let severity = if has_exception { Severity::Error } else { severity(&lines[0]) };
            self.progress += u64::from(severity == Severity::Plain);
            self.different += 1;
            let as_last_words = lines.iter().any(|line| is_routine(line)).then_some(severity);
            Message {
                lines,
                severity: if as_last_words.is_some() { Severity::Plain } else { severity },
                as_last_words,
                times: 0,
                first: self.count,
                last: 0,
                first_progress: self.progress,
                progress: 0,
            }
        });
        (message.times, message.last, message.progress) = (message.times + 1, self.count, self.progress);
        self.count += 1;
        if self.messages.len() > MOST_MESSAGES {
            let mut ages = Vec::from_iter(self.messages.values().map(|message| message.last));
            let median = *ages.select_nth_unstable(MOST_MESSAGES / 2).1;
            self.messages.retain(|_, message| message.last >= median);
        }
    }
}

/// An error that only announces what follows: it is framed, or ends with a colon.
fn is_heading(line: &str) -> bool {
    line.ends_with([':', '*', '=']) && severity(&without_prefix(line)) == Severity::Error
}

/// Times, process ids and WAL positions differ in every repetition.
fn without_numbers(text: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    let mut in_number = false;
    for c in text.chars() {
        // Positions and addresses are hexadecimal.
        in_number = c.is_ascii_digit() || (in_number && (c.is_ascii_hexdigit() || c == 'x'));
        if !in_number {
            kept.push(c);
        } else if !kept.ends_with('#') {
            kept.push('#');
        }
    }
    kept
}
