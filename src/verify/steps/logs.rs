//! Reads a node's log: the lines since the start of the check, or all lines.

use std::collections::VecDeque;
use std::ops::ControlFlow;

use regex::bytes::{Regex, RegexBuilder};
use serde_json::json;

use super::{ActionResult, Attempt, Caveat, CheckEnv, Reply, Trouble, bounded, target};
use crate::{Observation, TypedResult};
use labrun_deploy::{LogPart, NodeLocation, NodeStatus};
use labrun_lab::locale::english;
use labrun_lab::model::LogsStep;
use labrun_lab::results::{LogsResult, Partial, Truncation};
use labrun_lab::{Text, expr, text};
use labrun_record::Source;

/// The default for the maximum number of lines in a fact.
const LAST: usize = 50;
/// The highest number of lines that a step can request.
const MOST: usize = 1_000;
/// The memory that a pattern may use, in bytes, because labs are untrusted.
const PATTERN_SIZE: usize = 1 << 20;
/// The maximum part of a line that is searched, in bytes.
const MAX_LINE: usize = 1 << 20;
/// The maximum part of a line that is stored, in characters.
const KEPT_LINE: usize = 20_000;

pub(super) async fn run(step: &LogsStep, env: &CheckEnv<'_>) -> Attempt {
    let context = env.context();
    let selector = expr::render(&step.on, &context)?;
    let target = target::resolve(&selector, env.world).await?;
    let part = match env.log_marks.get(&target.node) {
        Some(mark) if !step.from_start => LogPart::After(*mark),
        _ => LogPart::All,
    };
    let pattern = step.matches.as_deref().map(|pattern| expr::render(pattern, &context)).transpose()?;
    let mut lines = Lines::new(pattern.as_deref(), step.last.unwrap_or(LAST).min(MOST)).map_err(Trouble::NoValue)?;
    let start = if let LogPart::After(mark) = part { mark } else { 0 };
    let mut bytes = start;
    let mut take = |piece: &[u8]| {
        bytes += piece.len() as u64;
        lines.push(piece);
        ControlFlow::Continue(())
    };
    let read = env.world.logs(&target.node, part, &mut take).await;
    let end = read.map_err(|error| {
        Trouble::Infra(text!(
            "не удалось прочитать журнал {}: {error}",
            "cannot read the log of {}: {error}",
            target.node
        ))
    })?;
    let found = lines.end();
    let node = env.world.deployment().node(&target.node);
    let path = node.map(|node| english(node.log())).unwrap_or_default();
    let is_missing = match node.map(|node| &node.location) {
        // Rotation drops old lines.
        Some(NodeLocation::Dir(_)) => bytes < end || (end == 0 && !std::path::Path::new(&path).exists()),
        Some(NodeLocation::Container(_)) => false,
        // There is no command for the log, or it has failed.
        Some(NodeLocation::Elsewhere) | None => end == 0,
    };
    let is_stopped = bytes == start && matches!(env.world.status(&target.node).await, Ok(NodeStatus::Stopped));
    let caveat = is_missing.then_some(Caveat::MissingLog).or(is_stopped.then_some(Caveat::StoppedLog));
    let mut partial = Partial::new();
    if let Some((kept, all)) = found.cut {
        partial.insert("lines".to_owned(), Truncation::bytes(kept, all));
    }
    if found.unsearched > 0 {
        partial.insert("count".to_owned(), Truncation::items(found.count, found.count + found.unsearched));
    }
    let result = LogsResult { lines: found.lines, count: found.count, node: target.node.clone(), partial };
    Ok(ActionResult {
        reply: Reply::Answer,
        answer: None,
        caveat,
        unmet: None,
        observation: Observation {
            output: result.lines.join("\n"),
            value: json!(result),
            typed: TypedResult::Logs(Box::new(result)),
            node: Some(target.node),
            role: target.role,
            source: Source::Logs { path },
        },
    })
}

/// Searches a log that is read in pieces, and keeps the last matching lines.
struct Lines {
    pattern: Option<Regex>,
    last: usize,
    /// The current line, which is still incomplete.
    line: Vec<u8>,
    /// Its length so far.
    length: u64,
    /// The matching lines; a truncated line has its full length in bytes.
    kept: VecDeque<(String, Option<u64>)>,
    count: u64,
    unsearched: u64,
}

/// The result of the search.
struct Found {
    /// The last matching lines.
    lines: Vec<String>,
    /// The number of matching lines.
    count: u64,
    /// If lines are truncated: the number of bytes stored, and the total.
    cut: Option<(u64, u64)>,
    /// The number of lines that were too long to be searched completely, and may match after that.
    unsearched: u64,
}

impl Lines {
    fn new(pattern: Option<&str>, last: usize) -> Result<Lines, Text> {
        let built = pattern.map(|pattern| {
            let built = RegexBuilder::new(pattern).size_limit(PATTERN_SIZE).build();
            built.map_err(|error| {
                text!(
                    "`{pattern}` — неверное регулярное выражение: {error}",
                    "`{pattern}` is not a valid regular expression: {error}"
                )
            })
        });
        let pattern = built.transpose()?;
        let (line, kept) = (Vec::new(), VecDeque::new());
        Ok(Lines { pattern, last, line, length: 0, kept, count: 0, unsearched: 0 })
    }

    fn push(&mut self, piece: &[u8]) {
        for part in piece.split_inclusive(|byte| *byte == b'\n') {
            let text = part.strip_suffix(b"\n").unwrap_or(part);
            let room = (MAX_LINE - self.line.len()).min(text.len());
            self.line.extend_from_slice(&text[..room]);
            self.length += text.len() as u64;
            if text.len() < part.len() {
                self.end_line();
            }
        }
    }

    fn end_line(&mut self) {
        let line = std::mem::take(&mut self.line);
        let length = std::mem::take(&mut self.length);
        let is_whole = length == line.len() as u64;
        let searched = line.strip_suffix(b"\r").unwrap_or(&line);
        if self.pattern.as_ref().is_none_or(|pattern| pattern.is_match(searched)) {
            self.count += 1;
            let text = String::from_utf8_lossy(searched);
            let kept = bounded(&text, KEPT_LINE);
            let cut = (!is_whole || kept.len() < text.len()).then_some(length);
            self.kept.push_back((kept, cut));
            if self.kept.len() > self.last {
                self.kept.pop_front();
            }
        } else if !is_whole {
            self.unsearched += 1;
        }
        self.line = line;
        self.line.clear();
    }

    fn end(mut self) -> Found {
        if self.length > 0 {
            self.end_line();
        }
        let all = self.kept.iter().map(|(text, cut)| cut.unwrap_or(text.len() as u64)).sum();
        let kept = self.kept.iter().map(|(text, _)| text.len() as u64).sum();
        let cut = self.kept.iter().any(|(_, cut)| cut.is_some()).then_some((kept, all));
        let lines = self.kept.into_iter().map(|(text, _)| text).collect();
        Found { lines, count: self.count, cut, unsearched: self.unsearched }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(log: &[u8], pattern: Option<&str>, last: usize, piece: usize) -> Found {
        let mut lines = Lines::new(pattern, last).unwrap();
        log.chunks(piece).for_each(|piece| lines.push(piece));
        lines.end()
    }

    #[test]
    fn the_last_matching_lines_are_kept_in_order_for_any_size_of_pieces() {
        let log = "INFO: promoting\r\nDEBUG: tick\n\nINFO: promoted\nINFO: я".as_bytes();
        for piece in 1..log.len() {
            let matching = found(log, Some("promot"), 9, piece);
            assert_eq!((matching.lines.join("|").as_str(), matching.count), ("INFO: promoting|INFO: promoted", 2));
            let all = found(log, None, 2, piece);
            assert_eq!((all.lines.join("|").as_str(), all.count), ("INFO: promoted|INFO: я", 5));
            assert!(all.cut.is_none() && all.unsearched == 0);
        }
    }

    #[test]
    fn only_the_first_part_of_a_very_long_line_is_searched_and_stored() {
        let mut log = vec![b'x'; 3 * MAX_LINE];
        log.extend_from_slice(b"promoted\n");
        let mut lines = Lines::new(Some("^x"), 9).unwrap();
        for piece in log.chunks(1 << 16) {
            lines.push(piece);
            assert!(lines.line.len() <= MAX_LINE);
        }
        let matching = lines.end();
        assert!(matching.lines[0].len() < 2 * KEPT_LINE);
        assert_eq!(matching.cut.unwrap().1, 3 * MAX_LINE as u64 + 8);
        let missed = found(&log, Some("promoted"), 9, 1 << 16);
        assert_eq!((missed.count, missed.unsearched), (0, 1), "the rest of the line may match");
    }

    #[test]
    fn an_invalid_or_too_large_pattern_is_rejected() {
        assert!(Lines::new(Some("("), 1).err().unwrap().en().contains("not a valid regular expression"));
        assert!(Lines::new(Some("(a{1000}){1000}"), 1).is_err(), "the memory of a pattern is limited");
    }
}
