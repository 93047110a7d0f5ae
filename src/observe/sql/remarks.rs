//! What a server says about statements besides their results.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The most notices that are kept, and their size together in bytes.
const MOST: (usize, usize) = (1_000, 1 << 20);

/// The most output of `COPY` that is kept, in bytes.
const MAX_COPIED: usize = 64 << 10;

/// The settings of a session that change how the server reads statements.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Settings {
    /// Whether `client_encoding` is not UTF-8.
    pub has_other_encoding: bool,
    /// Whether `standard_conforming_strings` is off.
    pub has_backslash_escapes: bool,
    /// The server's major and minor version.
    pub version: Option<(u32, u32)>,
}

impl Settings {
    pub(super) fn set(&mut self, name: &str, value: &str) {
        match name {
            "server_version" => {
                let mut numbers = value.split(|c: char| !c.is_ascii_digit()).map(|number| number.parse().ok());
                self.version = numbers.next().flatten().map(|major| (major, numbers.next().flatten().unwrap_or(0)));
            }
            "client_encoding" => self.has_other_encoding = value != "UTF8",
            "standard_conforming_strings" => self.has_backslash_escapes = value == "off",
            _ => {}
        }
    }
}

/// The remarks about the last statements of a session.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Remarks {
    /// The first notices: the severity and the message of each.
    pub notices: Vec<(String, String)>,
    /// The number of further notices.
    pub left_out: u64,
    /// The command tag of the last statement. For a `COMMIT` after an error, it is `ROLLBACK`.
    pub tag: Option<String>,
    /// The character of the statements at which the server has found an error, counted from 1.
    pub position: Option<u32>,
    /// Whether the server has asked for the data of `COPY`.
    pub has_asked_for_data: bool,
    /// The line of that data in which it has found an error, counted from 1.
    pub data_line: Option<usize>,
    /// The first rows of `COPY … TO STDOUT`.
    pub copied: Vec<u8>,
    /// The session's settings after the statements.
    pub settings: Settings,
    /// The number of messages of `COPY` that tokio-postgres has yet to come across.
    copy_messages: u64,
    bytes: usize,
}

impl Remarks {
    /// Adds a notice, if it fits.
    pub fn add(&mut self, severity: &str, message: String) {
        self.bytes += message.len();
        match self.notices.len() < MOST.0 && self.bytes <= MOST.1 {
            true => self.notices.push((severity.to_owned(), message)),
            false => self.left_out += 1,
        }
    }

    /// Adds the notices of later statements.
    pub fn add_notices_of(&mut self, later: &Remarks) {
        later.notices.iter().for_each(|(severity, message)| self.add(severity, message.clone()));
        self.left_out += later.left_out;
    }

    /// Forgets the last statements.
    pub(super) fn clear(&mut self) {
        *self = Remarks { settings: self.settings, ..Remarks::default() };
    }

    pub(super) fn add_copy_message(&mut self, data: &[u8]) {
        self.copy_messages += 1;
        self.copied.extend(data.iter().take(MAX_COPIED - self.copied.len()));
    }

    /// Whether a message of `COPY` was left.
    pub(super) fn take_copy_message(&mut self) -> bool {
        let was_left = self.copy_messages > 0;
        self.copy_messages -= u64::from(was_left);
        was_left
    }

    /// The notices as psql prints them.
    pub fn lines(&self) -> Vec<String> {
        self.notices.iter().map(|(severity, message)| format!("{severity}:  {message}")).collect()
    }
}

/// The remarks of a session, which the task that reads its connection fills in.
#[derive(Clone, Default)]
pub(super) struct SharedRemarks(Arc<Mutex<Remarks>>);

impl SharedRemarks {
    pub(super) fn lock(&self) -> MutexGuard<'_, Remarks> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
