//! Tells a student's own files from copies of the lab's.

use std::collections::HashSet;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::sync::LazyLock;

use labrun_homework::unread;
use labrun_lab::encoding;
use regex::Regex;

use super::unpack::files;

/// The largest file that is read as a text, in bytes.
pub const LARGEST_TEXT: u64 = 4 << 20;

static STATEMENT: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(concat!(
        // A statement can also begin after a number, in a string of a notebook or a program, or in HTML or RTF.
        r#"(?im-u)(?:^|["'`>]|[0-9][.):]|[%\\]\w+ )\s*"#,
        r"(?:select[\s\\]|insert\s+into|create\s+(?:table|view|index|function|or\s)|update\s+\w+\s+set)",
    ))
    .ok()
});

/// Who has written a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// It is empty, or a copy of one of the lab's files.
    NoWork,
    /// It has the name or most lines of one of the lab's files. A solution may have been added to it.
    EditedHandout,
    /// The student.
    Own,
}

/// What is known about a file of a submission.
#[derive(Debug, Clone, Copy)]
pub struct Content {
    /// Who has written it.
    pub origin: Origin,
    /// The same for equal files.
    pub digest: u64,
    /// Whether it can be read as a text.
    pub is_text: bool,
    /// Whether it seems to have a statement of SQL.
    pub has_sql: bool,
    /// Whether it is no file of the lab, and has only comments, with a query among them.
    pub is_commented_out: bool,
}

/// The files of the lab.
pub struct Handout(Vec<Fingerprint>);

struct Fingerprint {
    /// In lower case.
    name: String,
    digest: u64,
    /// The digests of the lines, without indentation and the comment lines of SQL.
    lines: HashSet<u64>,
}

fn digest(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// The text of a file in any encoding and with any line ends, unless it is too large or no text.
pub fn text_of(file: &Path) -> Option<String> {
    file.metadata().ok().filter(|found| found.len() <= LARGEST_TEXT)?;
    let mut text = encoding::decode_sql(&fs::read(file).ok()?).text.replace("\r\n", "\n");
    if !text.contains('\n') {
        text = text.replace('\r', "\n");
    }
    (!text.contains('\0')).then_some(text)
}

impl Fingerprint {
    fn of(file: &Path, text: Option<&str>) -> Fingerprint {
        let lines = text.unwrap_or_default().lines().map(str::trim);
        Fingerprint {
            name: file.file_name().unwrap_or_default().to_string_lossy().to_lowercase(),
            digest: text.map_or_else(|| digest(fs::read(file).ok()), digest),
            lines: lines.filter(|line| !line.is_empty() && !line.starts_with("--")).map(digest).collect(),
        }
    }

    fn has_most_lines_of(&self, other: &Fingerprint) -> bool {
        !other.lines.is_empty() && self.lines.intersection(&other.lines).count() * 2 >= other.lines.len()
    }

    /// The lab's version can have more lines, such as those that create a role.
    fn is_copy_of(&self, other: &Fingerprint) -> bool {
        self.digest == other.digest || (self.has_most_lines_of(other) && self.lines.is_subset(&other.lines))
    }
}

impl Handout {
    /// Reads the lab's part of the project.
    pub fn read(folder: &Path) -> Handout {
        Handout(files(folder).iter().map(|file| Fingerprint::of(file, text_of(file).as_deref())).collect())
    }

    /// Compares a file of a submission with them.
    pub fn compare(&self, file: &Path) -> Content {
        let text = text_of(file);
        let own = Fingerprint::of(file, text.as_deref());
        let origin = if (text.is_some() && own.lines.is_empty()) || self.0.iter().any(|given| own.is_copy_of(given)) {
            Origin::NoWork
        } else if self.0.iter().any(|given| own.name == given.name || own.has_most_lines_of(given)) {
            Origin::EditedHandout
        } else {
            Origin::Own
        };
        let has_sql = text.as_ref().zip(STATEMENT.as_ref()).is_some_and(|(text, pattern)| pattern.is_match(text));
        let is_commented_out = own.lines.is_empty()
            && text.as_deref().is_some_and(unread::mentions_query)
            && self.0.iter().all(|given| given.digest != own.digest);
        Content { origin, digest: own.digest, is_text: text.is_some(), has_sql, is_commented_out }
    }
}
