//! Histories: the operations of a workload's clients with their outcomes, and the checkers that evaluate them.
//!
//! A history is part of the run's `history.jsonl`, which has one JSON object per line, see [`Line`]. An `invoke` line
//! is written before an operation is sent, and an `end` line before its outcome is counted, so the file always contains
//! everything that was counted. [`stored`] reads it. Times are in µs since the start of the run, from one monotonic
//! clock.
//!
//! An HTTP request is recorded like a write. Its server is the text that `expect_body` matched, and in place of an
//! SQLSTATE it has the status, `body` or `connect`. A command has the text that the lab's `rejected` matched there.
//!
//! The checkers are independent functions: [`losses`] (lost, unexpected, recovered and duplicated writes), [`overlap`]
//! (two nodes that acknowledge writes at the same time), [`gap`] (the longest time without an acknowledged write),
//! [`back`] (the time until all clients can write again),
//! [`read_only`] (periods in which a path led only to read-only nodes), [`reads`] (stale reads, reads that went back,
//! phantom reads) and [`register`] (linearizability of each key).

pub mod back;
pub mod gap;
pub mod judge;
pub mod losses;
pub mod overlap;
pub mod read_only;
pub mod reads;
pub mod register;
pub mod resolution;
pub mod stored;

use serde::{Deserialize, Serialize};

pub use back::Back;
pub use gap::Gap;
pub use judge::{Judgement, Kind, PathJudgement, judge};
pub use labrun_lab::results::Server;
pub use losses::Losses;
pub use overlap::Overlap;
pub use read_only::ReadOnly;
pub use reads::Reads;
pub use register::Linearizable;

/// The outcome of an operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum Outcome {
    /// The server confirmed the commit, or returned a value.
    Acked {
        /// The server.
        #[serde(flatten)]
        by: Server,
        /// The result of a read: the id of the last write to the key, or 0 if there was none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        value: Option<u64>,
    },
    /// It certainly had no effect: rejected with an SQLSTATE, or never sent (`08001`: no connection).
    Rejected {
        /// The SQLSTATE.
        sqlstate: String,
        /// The error message.
        error: String,
        /// What kind of error it is.
        #[serde(default, skip_serializing_if = "ErrorKind::is_other")]
        kind: ErrorKind,
    },
    /// It may or may not have taken effect: the connection broke, or the time limit was reached.
    Indeterminate {
        /// Why the outcome is unknown.
        why: String,
        /// What kind of error it is.
        #[serde(default, skip_serializing_if = "ErrorKind::is_other")]
        kind: ErrorKind,
    },
}

/// The kind of an operation's error, as far as an evaluation depends on it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ErrorKind {
    /// The client's time limit was reached before anything answered.
    NoAnswer,
    /// Any other error.
    #[default]
    Other,
}

impl ErrorKind {
    fn is_other(&self) -> bool {
        *self == ErrorKind::Other
    }
}

/// The kind of an operation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// Stores its id, and sets its key to it if it has one.
    #[default]
    Write,
    /// Reads its key.
    Read,
}

/// An attempted operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Op {
    /// Its id, unique in the workload; a write stores it as its value.
    pub id: u64,
    /// Its path: `proxy`, `direct`, or the node that its client always uses.
    pub path: String,
    /// The client that sent it; a client sends one operation at a time.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub client: u32,
    /// The kind.
    #[serde(rename = "do", default, skip_serializing_if = "Action::is_write")]
    pub action: Action,
    /// The register that it sets or reads, if the workload has registers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<u32>,
    /// When it was sent, in µs since the start of the run.
    pub sent_us: u64,
    /// When its outcome became known.
    pub done_us: u64,
    /// Its outcome.
    #[serde(flatten)]
    pub outcome: Outcome,
}

impl Outcome {
    /// An operation that certainly had no effect.
    pub fn rejected(sqlstate: impl Into<String>, error: impl Into<String>) -> Outcome {
        Outcome::Rejected { sqlstate: sqlstate.into(), error: error.into(), kind: ErrorKind::Other }
    }

    /// An operation that may have taken effect.
    pub fn unknown(why: impl Into<String>) -> Outcome {
        Outcome::Indeterminate { why: why.into(), kind: ErrorKind::Other }
    }

    /// Whether the client gave the operation up at its time limit.
    pub fn is_unanswered(&self) -> bool {
        matches!(
            self,
            Outcome::Rejected { kind: ErrorKind::NoAnswer, .. }
                | Outcome::Indeterminate { kind: ErrorKind::NoAnswer, .. }
        )
    }

    /// What the client got instead of an acknowledgement.
    pub fn error(&self) -> Option<&str> {
        match self {
            Outcome::Acked { .. } => None,
            Outcome::Rejected { error, .. } | Outcome::Indeterminate { why: error, .. } => Some(error),
        }
    }
}

impl Action {
    fn is_write(&self) -> bool {
        *self == Action::Write
    }
}

impl Op {
    /// Whether it is a write.
    pub fn is_write(&self) -> bool {
        self.action.is_write()
    }

    /// The server that acknowledged it, if it is an acknowledged write.
    pub fn acked_by(&self) -> Option<&Server> {
        match &self.outcome {
            Outcome::Acked { by, .. } if self.is_write() => Some(by),
            _ => None,
        }
    }

    /// The server and the value of an answered read.
    pub fn read(&self) -> Option<(&Server, u64)> {
        match &self.outcome {
            Outcome::Acked { by, value: Some(value) } if !self.is_write() => Some((by, *value)),
            _ => None,
        }
    }
}

fn is_zero(value: &u32) -> bool {
    *value == 0
}

/// The most frequent error of these operations, and how many had it.
pub fn most_frequent_error<'o>(ops: impl IntoIterator<Item = &'o Op>) -> Option<(&'o str, usize)> {
    let mut counts = std::collections::BTreeMap::<&str, usize>::new();
    for error in ops.into_iter().filter_map(|op| op.outcome.error()) {
        *counts.entry(error).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count)
}

/// A line of history.jsonl.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "line", rename_all = "snake_case")]
pub enum Line {
    /// A workload starts.
    Begin {
        /// Its name.
        workload: String,
        /// The table that it writes to; empty if it sends HTTP requests or runs commands.
        table: String,
        /// When, in µs since the start of the run.
        at_us: u64,
        /// Its paths.
        #[serde(default)]
        paths: Vec<String>,
    },
    /// An operation is about to be sent.
    Invoke {
        /// Its workload.
        workload: String,
        /// Its id.
        id: u64,
        /// Its path.
        path: String,
        /// The client that sends it.
        #[serde(default, skip_serializing_if = "is_zero")]
        client: u32,
        /// The kind.
        #[serde(rename = "do", default, skip_serializing_if = "Action::is_write")]
        action: Action,
        /// Its register.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        key: Option<u32>,
        /// When.
        sent_us: u64,
    },
    /// An operation's outcome is known.
    End {
        /// Its workload.
        workload: String,
        /// The operation.
        #[serde(flatten)]
        op: Op,
    },
    /// The first fault within the workload is being injected.
    Fault {
        /// The workload.
        workload: String,
        /// The node that it hits.
        node: String,
        /// When.
        at_us: u64,
    },
    /// The clients of a workload have stopped.
    Halt {
        /// The workload.
        workload: String,
        /// When.
        at_us: u64,
    },
    /// The stored rows at the end, read from the leader.
    Stored {
        /// The workload.
        workload: String,
        /// The node that was read.
        node: String,
        /// The ids, in the order in which they were read.
        ids: Vec<u64>,
        /// When.
        at_us: u64,
    },
}

/// Functions that build histories for the tests of the checkers, also for those of other crates. Times are in ms.
#[doc(hidden)]
pub mod hand {
    use super::*;

    pub fn acked(id: u64, path: &str, sent_ms: u64, done_ms: u64, node: &str, timeline: u64) -> Op {
        let by = Server { node: node.to_owned(), timeline: Some(timeline), standby: false };
        op(id, path, sent_ms, done_ms, Outcome::Acked { by, value: None })
    }

    pub fn rejected(id: u64, path: &str, sent_ms: u64, done_ms: u64, sqlstate: &str) -> Op {
        let outcome = Outcome::rejected(sqlstate, String::new());
        op(id, path, sent_ms, done_ms, outcome)
    }

    pub fn unknown(id: u64, path: &str, sent_ms: u64, done_ms: u64) -> Op {
        op(id, path, sent_ms, done_ms, Outcome::unknown("connection closed"))
    }

    /// A write of the register 1.
    pub fn set(id: u64, sent_ms: u64, done_ms: u64) -> Op {
        Op { key: Some(1), ..acked(id, "proxy", sent_ms, done_ms, "a", 1) }
    }

    /// A read of the register 1 on the leader, by client 9.
    pub fn got(value: u64, sent_ms: u64, done_ms: u64) -> Op {
        let by = Server { node: "a".to_owned(), timeline: Some(1), standby: false };
        let read = op(1_000_000 + sent_ms, "proxy", sent_ms, done_ms, Outcome::Acked { by, value: Some(value) });
        Op { client: 9, action: Action::Read, key: Some(1), ..read }
    }

    /// The same read, answered by a standby.
    pub fn on_standby(mut read: Op) -> Op {
        if let Outcome::Acked { by, .. } = &mut read.outcome {
            *by = Server { node: "b".to_owned(), timeline: None, standby: true };
        }
        read
    }

    fn op(id: u64, path: &str, sent_ms: u64, done_ms: u64, outcome: Outcome) -> Op {
        Op {
            id,
            path: path.to_owned(),
            client: 0,
            action: Action::Write,
            key: None,
            sent_us: sent_ms * 1000,
            done_us: done_ms * 1000,
            outcome,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_round_trip() {
        let invoke = |key: Option<u32>, action: Action, client: u32| Line::Invoke {
            workload: "w".into(),
            id: 7,
            path: "proxy".into(),
            client,
            action,
            key,
            sent_us: 5,
        };
        let lines = [
            Line::Begin { workload: "w".into(), table: "t".into(), at_us: 1, paths: vec!["proxy".into()] },
            invoke(None, Action::Write, 0),
            invoke(Some(2), Action::Read, 3),
            Line::End { workload: "w".into(), op: hand::acked(7, "proxy", 1, 2, "pg-master", 1) },
            Line::End { workload: "w".into(), op: hand::rejected(8, "direct", 1, 2, "25006") },
            Line::End { workload: "w".into(), op: hand::unknown(9, "direct", 1, 2) },
            Line::End { workload: "w".into(), op: hand::on_standby(hand::got(7, 3, 4)) },
            Line::Fault { workload: "w".into(), node: "pg-master".into(), at_us: 6 },
            Line::Halt { workload: "w".into(), at_us: 8 },
            Line::Stored { workload: "w".into(), node: "pg-master".into(), ids: vec![7], at_us: 9 },
        ];
        for line in lines {
            let text = serde_json::to_string(&line).unwrap();
            assert_eq!(serde_json::from_str::<Line>(&text).unwrap(), line, "{text}");
        }
    }

    #[test]
    fn a_write_without_a_key_has_no_additional_fields() {
        let line = Line::End { workload: "w".into(), op: hand::rejected(8, "direct", 1, 2, "25006") };
        let text = serde_json::to_string(&line).unwrap();
        let old = r#"{"line":"end","workload":"w","id":8,"path":"direct","sent_us":1000,"done_us":2000,"outcome":"rejected","sqlstate":"25006","error":""}"#;
        assert_eq!(text, old);
    }
}
