//! What a server says about statements besides their results.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The most notices that are kept, and their size together in bytes.
const MOST: (usize, usize) = (1_000, 1 << 20);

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
