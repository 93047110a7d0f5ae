//! Reads histories from a run's `history.jsonl`.
//!
//! Every line is parsed as one flat record with the fields of all kinds of lines, so that a file with a million
//! operations takes only seconds. Operations without an end (labrun was killed) have an unknown outcome.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::io::{self, BufRead};

use serde::Deserialize;

use super::judge::Evidence;
use super::{Action, ErrorKind, Judgement, Kind, Op, Outcome, Server};
use labrun_lab::localized;

/// The history of a workload.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Recorded {
    /// The workload's name.
    pub workload: String,
    /// The table that it wrote to; empty if it sent HTTP requests or ran commands.
    pub table: String,
    /// Its paths.
    pub paths: Vec<String>,
    /// The operations of its clients.
    pub ops: Vec<Op>,
    /// Its start and end, in µs since the start of the run.
    pub span_us: (u64, u64),
    /// When the first fault during the workload was injected, and on which node.
    pub fault: Option<(u64, String)>,
    /// The stored ids at the end.
    pub stored: Option<Vec<u64>>,
}

/// Why a history cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum BadHistory {
    /// The file cannot be read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// A line is invalid.
    #[error("{}", localized!("строка {line}: {why}", "line {line}: {why}"))]
    Line {
        /// The number of the line.
        line: usize,
        /// The error.
        why: String,
    },
}

/// The fields of all kinds of lines.
#[derive(Deserialize)]
struct Row<'a> {
    #[serde(borrow)]
    line: Cow<'a, str>,
    #[serde(borrow)]
    workload: Cow<'a, str>,
    #[serde(borrow, default)]
    table: Cow<'a, str>,
    #[serde(default)]
    paths: Vec<String>,
    #[serde(default)]
    at_us: u64,
    #[serde(default)]
    id: u64,
    #[serde(borrow, default)]
    path: Cow<'a, str>,
    #[serde(default)]
    client: u32,
    #[serde(rename = "do", default)]
    action: Action,
    key: Option<u32>,
    #[serde(default)]
    sent_us: u64,
    #[serde(default)]
    done_us: u64,
    #[serde(borrow)]
    outcome: Option<Cow<'a, str>>,
    #[serde(borrow, default)]
    node: Cow<'a, str>,
    timeline: Option<u64>,
    #[serde(default)]
    standby: bool,
    value: Option<u64>,
    #[serde(borrow, default)]
    sqlstate: Cow<'a, str>,
    #[serde(borrow, default)]
    error: Cow<'a, str>,
    #[serde(borrow, default)]
    why: Cow<'a, str>,
    kind: Option<ErrorKind>,
    #[serde(default)]
    ids: Vec<u64>,
}

/// The maximum length of a line, in bytes. The stored ids at the end are a single line.
const MAX_LINE: u64 = 1 << 30;

/// The histories in a file, in the order of their start. An incomplete last line is ignored.
pub fn read(file: impl BufRead) -> Result<Vec<Recorded>, BadHistory> {
    read_lines(file, MAX_LINE)
}

fn read_lines(mut file: impl BufRead, longest: u64) -> Result<Vec<Recorded>, BadHistory> {
    let mut reading = Reading::default();
    let (mut line, mut text) = (0, Vec::new());
    loop {
        text.clear();
        if io::Read::take(&mut file, longest + 1).read_until(b'\n', &mut text)? == 0 {
            return Ok(reading.end());
        }
        line += 1;
        if text.len() as u64 > longest {
            return Err(BadHistory::Line {
                line,
                why: localized!("строка длиннее {longest} байт", "it is longer than {longest} bytes"),
            });
        }
        let row: Row = match serde_json::from_slice(&text) {
            Ok(row) => row,
            Err(_) if !text.ends_with(b"\n") => return Ok(reading.end()),
            Err(error) => return Err(BadHistory::Line { line, why: error.to_string() }),
        };
        reading.take(row).map_err(|why| BadHistory::Line { line, why })?;
    }
}

#[derive(Default)]
struct Reading {
    done: Vec<Recorded>,
    open: BTreeMap<String, Open>,
    began: u64,
}

/// A workload whose lines are still being read.
#[derive(Default)]
struct Open {
    place: u64,
    recorded: Recorded,
    sent: HashMap<u64, Op>,
}

impl Reading {
    fn take(&mut self, row: Row<'_>) -> Result<(), String> {
        if row.line == "begin" {
            self.begin(row);
            return Ok(());
        }
        let open = self.open.get_mut(row.workload.as_ref());
        let open = open.ok_or_else(|| {
            localized!("у нагрузки `{}` нет строки `begin`", "workload `{}` has no `begin` line", row.workload)
        })?;
        let recorded = &mut open.recorded;
        let ended_us = if row.line == "halt" { row.at_us } else { row.done_us.max(row.sent_us) };
        recorded.span_us.1 = recorded.span_us.1.max(ended_us);
        match row.line.as_ref() {
            "invoke" => {
                let why = "labrun ended before the outcome was known".to_owned();
                open.sent.insert(row.id, operation(&row, u64::MAX, Outcome::unknown(why)));
            }
            "end" => {
                open.sent.remove(&row.id);
                let outcome = outcome(&row)?;
                recorded.ops.push(operation(&row, row.done_us, outcome));
            }
            "fault" => {
                recorded.fault.get_or_insert_with(|| (row.at_us, row.node.into_owned()));
            }
            "stored" => recorded.stored = Some(row.ids),
            "halt" => {}
            other => {
                return Err(localized!("`{other}` — недопустимый вид строки", "`{other}` is not a valid kind of line"));
            }
        }
        Ok(())
    }

    fn begin(&mut self, row: Row<'_>) {
        let workload = row.workload.into_owned();
        self.began += 1;
        let recorded = Recorded {
            workload: workload.clone(),
            table: row.table.into_owned(),
            paths: row.paths,
            span_us: (row.at_us, row.at_us),
            ..Recorded::default()
        };
        let open = Open { place: self.began, recorded, sent: HashMap::new() };
        // A workload that starts again with the same name has a separate history.
        self.done.extend(self.open.insert(workload, open).map(Open::end));
    }

    fn end(mut self) -> Vec<Recorded> {
        let mut open: Vec<Open> = self.open.into_values().collect();
        open.sort_by_key(|open| open.place);
        self.done.extend(open.into_iter().map(Open::end));
        self.done
    }
}

impl Open {
    fn end(self) -> Recorded {
        let mut recorded = self.recorded;
        let mut unended: Vec<Op> = self.sent.into_values().collect();
        unended.sort_unstable_by_key(|op| op.id);
        recorded.ops.extend(unended);
        if recorded.paths.is_empty() {
            // Older histories do not list their paths.
            let paths: std::collections::BTreeSet<&str> = recorded.ops.iter().map(|op| op.path.as_str()).collect();
            recorded.paths = paths.into_iter().map(str::to_owned).collect();
        }
        recorded
    }
}

impl Recorded {
    /// Evaluates the history with the current checkers.
    pub fn judge(&self) -> Judgement {
        Kind::of(&self.table, &self.paths).judge(&Evidence {
            ops: &self.ops,
            stored: self.stored.as_deref(),
            paths: &self.paths,
            span_us: self.span_us,
            fault_us: self.fault.as_ref().map(|fault| fault.0),
        })
    }
}

fn operation(row: &Row<'_>, done_us: u64, outcome: Outcome) -> Op {
    Op {
        id: row.id,
        path: row.path.as_ref().to_owned(),
        client: row.client,
        action: row.action,
        key: row.key,
        sent_us: row.sent_us,
        done_us,
        outcome,
    }
}

fn outcome(row: &Row<'_>) -> Result<Outcome, String> {
    match row.outcome.as_deref() {
        Some("acked") => {
            let by = Server { node: row.node.as_ref().to_owned(), timeline: row.timeline, standby: row.standby };
            Ok(Outcome::Acked { by, value: row.value })
        }
        Some("rejected") => Ok(Outcome::Rejected {
            sqlstate: row.sqlstate.as_ref().to_owned(),
            error: row.error.as_ref().to_owned(),
            kind: error_kind(row, &row.error),
        }),
        Some("indeterminate") => {
            Ok(Outcome::Indeterminate { why: row.why.as_ref().to_owned(), kind: error_kind(row, &row.why) })
        }
        Some(other) => Err(localized!("`{other}` — недопустимый исход", "`{other}` is not a valid outcome")),
        None => Err(localized!("в строке нет исхода", "the line has no outcome")),
    }
}

/// Histories up to version 0.5.0 have no kinds of errors. Their words for a time limit were always the same.
fn error_kind(row: &Row<'_>, message: &str) -> ErrorKind {
    match row.kind {
        Some(kind) => kind,
        None if message.contains("no answer within") => ErrorKind::NoAnswer,
        None => ErrorKind::Other,
    }
}

#[cfg(test)]
mod tests {
    use super::super::Line;
    use super::super::hand::{acked, got, on_standby, rejected, set, unknown};
    use super::*;

    #[test]
    fn a_time_limit_is_known_by_its_kind_or_by_the_words_of_an_old_history() {
        let file = r#"{"line":"begin","workload":"w"}
{"line":"end","workload":"w","outcome":"indeterminate","why":"too late","kind":"no_answer"}
{"line":"end","workload":"w","outcome":"rejected","sqlstate":"08001","error":"db: no answer within 2000 ms"}
{"line":"end","workload":"w","outcome":"indeterminate","why":"connection closed"}
"#;
        let histories = read(file.as_bytes()).unwrap();
        let found: Vec<bool> = histories[0].ops.iter().map(|op| op.outcome.is_unanswered()).collect();
        assert_eq!(found, [true, true, false]);
    }

    fn text(lines: &[Line]) -> String {
        lines.iter().map(|line| format!("{}\n", serde_json::to_string(line).unwrap())).collect()
    }

    fn begin(paths: &[&str]) -> Line {
        let paths = paths.iter().map(|path| (*path).to_owned()).collect();
        Line::Begin { workload: "w".into(), table: "t".into(), at_us: 5, paths }
    }

    fn end(op: &Op) -> Line {
        Line::End { workload: "w".into(), op: op.clone() }
    }

    #[test]
    fn a_history_round_trips() {
        let ops = [
            acked(1, "proxy", 1, 2, "a", 1),
            set(2, 3, 4),
            got(2, 5, 6),
            on_standby(got(1, 7, 8)),
            rejected(3, "direct", 9, 10, "25006"),
            unknown(4, "direct", 11, 12),
        ];
        let mut lines = vec![begin(&["proxy", "direct", "a"])];
        lines.extend(ops.iter().map(end));
        lines.push(Line::Fault { workload: "w".into(), node: "a".into(), at_us: 3_500 });
        lines.push(Line::Halt { workload: "w".into(), at_us: 13_000 });
        lines.push(Line::Stored { workload: "w".into(), node: "a".into(), ids: vec![1, 2], at_us: 14_000 });
        let read = read(text(&lines).as_bytes()).unwrap();
        let expected = Recorded {
            workload: "w".into(),
            table: "t".into(),
            paths: vec!["proxy".into(), "direct".into(), "a".into()],
            ops: ops.to_vec(),
            span_us: (5, 13_000),
            fault: Some((3_500, "a".into())),
            stored: Some(vec![1, 2]),
        };
        assert_eq!(read, [expected]);
    }

    #[test]
    fn an_operation_without_an_end_has_an_unknown_outcome() {
        let invoke = Line::Invoke {
            workload: "w".into(),
            id: 7,
            path: "proxy".into(),
            client: 0,
            action: Action::Write,
            key: None,
            sent_us: 9,
        };
        let cut = format!("{}{{\"line\":\"end\",\"workl", text(&[begin(&[]), invoke]));
        let read = read(cut.as_bytes()).unwrap();
        assert_eq!(read[0].paths, ["proxy"]);
        assert!(matches!(
            &read[0].ops[..],
            [Op { id: 7, done_us: u64::MAX, outcome: Outcome::Indeterminate { .. }, .. }]
        ));
    }

    #[test]
    fn a_workload_name_used_twice_gives_two_histories() {
        let first = acked(1, "proxy", 1, 2, "a", 1);
        let lines = [begin(&["proxy"]), end(&first), begin(&["proxy"])];
        let read = read(text(&lines).as_bytes()).unwrap();
        assert_eq!(read.iter().map(|recorded| recorded.ops.len()).collect::<Vec<_>>(), [1, 0]);
    }

    #[test]
    fn an_invalid_line_is_reported_with_its_number() {
        let lines = format!("{}oops\n", text(&[begin(&["proxy"])]));
        assert!(read(lines.as_bytes()).unwrap_err().to_string().starts_with("line 2: "));
        let long = read_lines("oops, without an end".as_bytes(), 9).unwrap_err();
        assert_eq!(long.to_string(), "line 1: it is longer than 9 bytes");
        let stranger = text(&[end(&acked(1, "proxy", 1, 2, "a", 1))]);
        assert!(read(stranger.as_bytes()).unwrap_err().to_string().contains("has no `begin` line"));
    }
}
