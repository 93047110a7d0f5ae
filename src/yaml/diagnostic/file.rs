//! The text of a file. It finds the line and column of a byte without reading the text from the start each time.

use std::fmt;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use miette::{MietteError, MietteSpanContents, SourceCode, SourceSpan, SpanContents};

/// The maximum distance between two marks in bytes. Long lines contain several marks.
const BETWEEN_MARKS: usize = 1024;

/// The text of a file, with the name to show.
#[derive(Default)]
pub struct File {
    /// The name to show.
    pub name: String,
    /// Its text.
    pub text: String,
    /// Created when the first location is needed.
    marks: OnceLock<Vec<Mark>>,
    without_passwords: OnceLock<String>,
    /// The files that it was joined from, each with its first byte.
    parts: Vec<(usize, Arc<File>)>,
}

/// A byte with known line and column, counted from 0. Columns count characters.
#[derive(Debug, Clone, Copy)]
struct Mark {
    byte: usize,
    line: usize,
    column: usize,
}

impl PartialEq for File {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name && self.text == other.text
    }
}

impl Eq for File {}

impl fmt::Debug for File {
    /// Prints only the name and length, because the text is long.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "File({}, {} bytes)", self.name, self.text.len())
    }
}

impl File {
    /// Creates a file from its text.
    pub fn new(name: impl Into<String>, text: impl Into<String>) -> Self {
        Self { name: name.into(), text: text.into(), ..Self::default() }
    }

    /// Several files as one, and the first byte of each in it. [`super::Diagnostic::locate`] leads back to them.
    pub fn joined(files: Vec<Arc<File>>) -> (Arc<File>, Vec<usize>) {
        if let [only] = files.as_slice() {
            return (Arc::clone(only), vec![0]);
        }
        let mut whole = File::default();
        for file in files {
            let start = whole.text.len();
            whole.text.extend([file.text.as_str(), "\n"]);
            whole.parts.push((start, file));
        }
        let starts = whole.parts.iter().map(|(start, _)| *start).collect();
        (Arc::new(whole), starts)
    }

    /// The part of a joined file that has this byte, with its first byte.
    pub(super) fn part_at(&self, byte: usize) -> Option<(usize, Arc<File>)> {
        self.parts.iter().rfind(|(start, _)| *start <= byte).cloned()
    }

    /// The text to show. Its bytes are at the same places as in `text`.
    pub fn without_passwords(&self) -> &str {
        self.without_passwords.get_or_init(|| crate::secrets::starred(&self.name, &self.text))
    }

    /// The line and column of a byte, counted from 1. Columns count characters.
    pub fn position(&self, byte: usize) -> (usize, usize) {
        let mut byte = byte.min(self.text.len());
        while !self.text.is_char_boundary(byte) {
            byte -= 1;
        }
        let mark = self.mark(byte);
        (mark.line + 1, mark.column + self.text[mark.byte..byte].chars().count() + 1)
    }

    /// The range of a line (counted from 0) without the line break. It is empty after the last line.
    pub(super) fn line(&self, line: usize) -> Range<usize> {
        let marks = self.marks();
        let start = |line: usize| {
            let at = marks.partition_point(|mark| mark.line < line);
            marks.get(at).map_or(self.text.len(), |mark| mark.byte)
        };
        let (from, to) = (start(line), start(line + 1));
        from..from + self.text[from..to].trim_end_matches(['\n', '\r']).len()
    }

    /// The last mark at or before the byte.
    fn mark(&self, byte: usize) -> Mark {
        let marks = self.marks();
        let behind = marks.partition_point(|mark| mark.byte <= byte);
        marks[behind.saturating_sub(1)]
    }

    /// Creates marks at the start of each line and inside long lines. There is always one at the first byte.
    fn marks(&self) -> &[Mark] {
        self.marks.get_or_init(|| {
            let mut last = Mark { byte: 0, line: 0, column: 0 };
            let (mut marks, mut column) = (vec![last], 0);
            for (byte, c) in self.text.char_indices() {
                if byte - last.byte >= BETWEEN_MARKS {
                    last = Mark { byte, column, ..last };
                    marks.push(last);
                }
                column += 1;
                if c == '\n' {
                    last = Mark { byte: byte + 1, line: last.line + 1, column: 0 };
                    marks.push(last);
                    column = 0;
                }
            }
            marks
        })
    }
}

impl SourceCode for File {
    fn read_span<'a>(
        &'a self,
        span: &SourceSpan,
        before: usize,
        after: usize,
    ) -> Result<Box<dyn SpanContents<'a> + 'a>, MietteError> {
        // miette reads from the start of its text, so pass only the shown lines and one more.
        let first = self.mark(span.offset()).line.saturating_sub(before + 1);
        let start = self.line(first).start;
        let contents =
            self.without_passwords()[start..].read_span(&(span.offset() - start, span.len()).into(), before, after)?;
        Ok(Box::new(MietteSpanContents::new_named(
            self.name.clone(),
            contents.data(),
            (contents.span().offset() + start, contents.span().len()).into(),
            contents.line() + first,
            contents.column(),
            // miette counts the lines from the start of the text here, and joins what is shown by it.
            contents.line_count() + first,
        )))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn columns_count_characters() {
        let file = File::new("lab.yaml", "a: б\nцель: x\n");
        assert_eq!(file.position(0), (1, 1));
        assert_eq!(file.position("a: б\nцель: ".len()), (2, 7));
        assert_eq!(file.position(usize::MAX), (3, 1));
        assert_eq!((file.line(0), file.line(2), file.line(9)), (0..5, 18..18, 18..18));
    }

    #[test]
    fn the_lines_around_a_finding_have_no_password() {
        let file = File::new("patroni.yml", "usrname: a\npassword: abc\n");
        assert_eq!(file.read_span(&(0, 7).into(), 1, 1).unwrap().data(), b"usrname: a\npassword: ***\n");
    }

    #[test]
    fn marks_limit_the_work_for_finding_a_location() {
        for text in ["x\n".repeat(100_000), "я".repeat(100_000)] {
            let file = File::new("lab.yaml", text);
            let marks = file.marks();
            let gaps = marks.windows(2).map(|pair| pair[1].byte - pair[0].byte);
            assert!(gaps.max() <= Some(BETWEEN_MARKS + 3));
            assert!(file.text.len() - marks[marks.len() - 1].byte <= BETWEEN_MARKS + 3);
        }
    }

    proptest! {
        #[test]
        fn locations_are_the_same_as_when_counting_from_the_start(
            text in "([a-zя]{0,3}|[xя]{1500}|\r?\n){0,12}", at in 0_usize..4_000, length in 0_usize..5,
        ) {
            let file = File::new("lab.yaml", text.clone());
            let byte = (0..=at.min(text.len())).rev().find(|byte| text.is_char_boundary(*byte)).unwrap_or(0);
            let start = text[..byte].rfind('\n').map_or(0, |at| at + 1);
            let expected = (text[..byte].matches('\n').count() + 1, text[start..byte].chars().count() + 1);
            prop_assert_eq!(file.position(byte), expected);

            let span: SourceSpan = (byte, length.min(text.len() - byte)).into();
            match (text.read_span(&span, 1, 1), file.read_span(&span, 1, 1)) {
                (Ok(all), Ok(part)) => {
                    prop_assert_eq!((all.data(), all.span()), (part.data(), part.span()));
                    let lines = |shown: &dyn SpanContents<'_>| (shown.line(), shown.column(), shown.line_count());
                    prop_assert_eq!(lines(all.as_ref()), lines(part.as_ref()));
                }
                (all, part) => prop_assert_eq!(all.is_err(), part.is_err()),
            }
        }
    }
}
