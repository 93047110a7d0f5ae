//! Reads a node's log piece by piece, so that memory use does not depend on its size.

use std::ops::ControlFlow;

/// The part of a log to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogPart {
    /// The whole log.
    All,
    /// The text after a mark that an earlier call returned.
    After(u64),
    /// The last lines.
    Last(usize),
}

/// Receives the pieces of a log. A piece can end in the middle of a line. `Break` stops reading.
pub type LogSink<'a> = dyn FnMut(&[u8]) -> ControlFlow<()> + Send + 'a;

/// Searches backwards for the start of the last lines of a text.
#[derive(Debug)]
pub struct FromEnd {
    lines: usize,
    is_end: bool,
}

impl FromEnd {
    /// Searches for the start of the last `lines` lines.
    pub fn new(lines: usize) -> FromEnd {
        FromEnd { lines, is_end: true }
    }

    /// The position in `piece` where the lines start, or `None` if they start before it. Call it with the last piece of
    /// the text first.
    pub fn find(&mut self, piece: &[u8]) -> Option<usize> {
        if self.lines == 0 {
            return Some(piece.len());
        }
        for (at, byte) in piece.iter().enumerate().rev() {
            // The line break at the end belongs to the last line.
            let is_end = std::mem::replace(&mut self.is_end, false);
            if *byte == b'\n' && !is_end {
                self.lines -= 1;
                if self.lines == 0 {
                    return Some(at + 1);
                }
            }
        }
        None
    }
}

/// Keeps the last lines of a text that can only be read forwards.
#[derive(Debug)]
pub struct LastLines {
    lines: usize,
    kept: Vec<u8>,
    /// The size at which older lines are dropped.
    full: usize,
}

/// The minimum size in bytes before older lines are dropped.
const LEAST_FULL: usize = 64 << 10;

impl LastLines {
    /// Keeps the last `lines` lines.
    pub fn new(lines: usize) -> LastLines {
        LastLines { lines, kept: Vec::new(), full: LEAST_FULL }
    }

    /// Adds the next piece of the text.
    pub fn push(&mut self, piece: &[u8]) {
        self.kept.extend_from_slice(piece);
        if self.kept.len() >= self.full {
            self.trim();
            self.full = (self.kept.len() * 2).max(LEAST_FULL);
        }
    }

    /// Returns the lines.
    pub fn end(mut self) -> Vec<u8> {
        self.trim();
        self.kept
    }

    fn trim(&mut self) {
        if let Some(start) = FromEnd::new(self.lines).find(&self.kept) {
            self.kept.drain(..start);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn last(text: &str, lines: usize, piece: usize) -> String {
        let mut kept = LastLines { lines, kept: Vec::new(), full: 4 };
        text.as_bytes().chunks(piece).for_each(|piece| kept.push(piece));
        String::from_utf8(kept.end()).unwrap()
    }

    #[test]
    fn the_last_lines_are_found_with_and_without_a_final_line_break() {
        for piece in 1..9 {
            assert_eq!(last("a\nb\nc\n", 2, piece), "b\nc\n");
            assert_eq!(last("a\nb\nc", 2, piece), "b\nc");
            assert_eq!(last("a\n\n", 1, piece), "\n");
            assert_eq!(last("a\nb\n", 9, piece), "a\nb\n");
            assert_eq!(last("a\nb\n", 0, piece), "");
        }
    }

    #[test]
    fn older_lines_are_dropped_while_reading() {
        let mut kept = LastLines::new(3);
        for _ in 0..100_000 {
            kept.push(b"a line of a log\n");
            assert!(kept.kept.len() <= 2 * LEAST_FULL);
        }
        assert_eq!(kept.end().len(), 48);
    }
}
