//! Divides a program's output into lines of plain text.

/// The rest of a longer line is dropped, in bytes.
pub(crate) const LONGEST: usize = 2_000;

/// The line that is not complete yet.
#[derive(Debug, Clone, Default)]
pub struct Lines(Vec<u8>);

impl Lines {
    /// Adds a piece of the output, and passes on each line that it completes.
    pub fn push(&mut self, piece: &[u8], mut take: impl FnMut(String)) {
        for part in piece.split_inclusive(|byte| *byte == b'\n') {
            self.0.extend(part.iter().take(LONGEST - self.0.len()));
            if part.ends_with(b"\n") {
                take(self.rest());
                self.0.clear();
            }
        }
    }

    /// The text after the last line break.
    pub fn rest(&self) -> String {
        plain(&String::from_utf8_lossy(&self.0))
    }
}

/// What a terminal would show of a line, without colours and other commands. A carriage return stays visible: in a script
/// from Windows, it is the mistake.
pub fn plain(line: &str) -> String {
    let line = line.trim_end().replace('\r', "\\r").replace('\t', "  ");
    let reorders_text = |c: &char| matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    console::strip_ansi_codes(&line).chars().filter(|c| !c.is_control() && !reorders_text(c)).collect()
}
