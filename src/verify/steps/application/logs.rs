//! What the application's services have logged during a fault, short enough to stand beside its findings.

use std::collections::VecDeque;
use std::ops::ControlFlow;

use super::services_of;
use crate::steps::{CheckEnv, service_ends};
use crate::world::World;
use labrun_deploy::LogPart;
use labrun_lab::results::application::{LogLine, ServiceLog};

/// The lines that are shown for each service.
const MOST_SHOWN: usize = 8;
/// The different errors that are counted.
const MOST_ERRORS: usize = 100;
/// How much of a line is read, in bytes.
const LONGEST_LINE: usize = 4_096;

/// The end of each service's log at some moment.
pub(super) struct LogMarks(Vec<(String, u64)>);

impl LogMarks {
    pub async fn set(world: &dyn World) -> LogMarks {
        let mut marks = Vec::new();
        for node in services_of(world) {
            if let Ok(mark) = world.logs(&node, LogPart::Last(0), &mut |_| ControlFlow::Continue(())).await {
                marks.push((node, mark));
            }
        }
        LogMarks(marks)
    }

    /// The services that have logged something since then.
    pub async fn excerpts(&self, env: &CheckEnv<'_>) -> Vec<ServiceLog> {
        let mut logs = Vec::new();
        for (node, mark) in &self.0 {
            let mut digest = Digest::default();
            // What could be read is still of use.
            let _ = env.world.logs(node, LogPart::After(*mark), &mut |piece| digest.push(piece)).await;

            let mut lines = digest.into_lines();
            for line in &mut lines {
                let masked = env.world.deployment().plan.masked(&env.recorder.masked(std::mem::take(&mut line.text)));
                line.text = service_ends::quoted(&masked);
            }
            if !lines.is_empty() {
                logs.push(ServiceLog { node: node.clone(), lines });
            }
        }
        logs
    }
}

/// The different errors of a log that is read in pieces, and its last lines.
#[derive(Default)]
struct Digest {
    /// The current line, which is still incomplete.
    line: Vec<u8>,
    /// Each with its text without digits. A time or an id does not make it another error.
    errors: Vec<(String, LogLine)>,
    last: VecDeque<String>,
}

impl Digest {
    fn push(&mut self, piece: &[u8]) -> ControlFlow<()> {
        for &byte in piece {
            if byte == b'\n' {
                self.end_line();
            } else if self.line.len() < LONGEST_LINE {
                self.line.push(byte);
            }
        }
        ControlFlow::Continue(())
    }

    fn end_line(&mut self) {
        let text = String::from_utf8_lossy(&std::mem::take(&mut self.line)).into_owned();
        if service_ends::is_error(&text) {
            self.count_error(text);
        } else if !text.trim().is_empty() && !self.last.contains(&text) {
            self.last.push_back(text);
            if self.last.len() > MOST_SHOWN {
                self.last.pop_front();
            }
        }
    }

    fn count_error(&mut self, text: String) {
        let shape = text.replace(|character: char| character.is_ascii_digit(), "");
        if let Some((_, known)) = self.errors.iter_mut().find(|(known, _)| *known == shape) {
            known.count += 1;
        } else if self.errors.len() < MOST_ERRORS {
            self.errors.push((shape, LogLine { text, count: 1 }));
        }
    }

    /// The errors in their order, or else the last lines. If there are too many, those about the database stay.
    fn into_lines(mut self) -> Vec<LogLine> {
        self.end_line();
        if self.errors.is_empty() {
            return self.last.into_iter().map(|text| LogLine { text, count: 1 }).collect();
        }

        let mut lines: Vec<LogLine> = self.errors.into_iter().map(|(_, line)| line).collect();
        while lines.len() > MOST_SHOWN {
            let general = lines.iter().rposition(|line| !service_ends::is_about_database(&line.text));
            lines.remove(general.unwrap_or(lines.len() - 1));
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn digested(log: &str) -> Vec<(String, u64)> {
        let mut digest = Digest::default();
        for piece in log.as_bytes().chunks(7) {
            let _ = digest.push(piece);
        }
        digest.into_lines().into_iter().map(|line| (line.text, line.count)).collect()
    }

    #[test]
    fn repeated_errors_are_counted_and_other_lines_are_shown_only_without_errors() {
        let log = "GET /1\n10:01 Error: no order 1\n    at error.js\n10:02 Error: no order 2\nGET /2";
        assert_eq!(digested(log), [("10:01 Error: no order 1".to_owned(), 2)]);
        assert_eq!(digested("started\n\nGET /2"), [("started".to_owned(), 1), ("GET /2".to_owned(), 1)]);
    }

    #[test]
    fn the_error_of_the_database_is_kept_among_many_others() {
        let others: String = ('a'..='z').map(|letter| format!("Error: {letter}\n")).collect();
        let lines = digested(&format!("{others}cannot execute INSERT in a read-only transaction\n"));
        assert!(lines.len() == MOST_SHOWN && lines[MOST_SHOWN - 1].0.contains("read-only"), "{lines:?}");
    }
}
