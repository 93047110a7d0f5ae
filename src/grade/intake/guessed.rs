//! What to say about a student's SQL file that is not Unicode, so that its encoding is a guess.

use std::fs;
use std::path::Path;

use labrun_homework::is_ascii_outside_comments;
use labrun_lab::encoding::decode_sql;
use labrun_lab::{Text, text};

/// A file whose encoding was guessed.
#[derive(Debug)]
pub struct Guessed {
    /// The line for the student.
    pub notice: Text,
    /// Why a person decides if a check fails: a wrong guess changes a constant such as `'Омск'`, and so the rows of a right
    /// query. `None` if only comments depend on the guess.
    pub doubt: Option<Text>,
}

impl Guessed {
    /// `None` if the file is Unicode.
    pub fn of(file: &Path) -> Option<Guessed> {
        let decoded = decode_sql(&fs::read(file).ok()?);
        let name = file.file_name()?.to_string_lossy();
        let notice = decoded.notice(&name)?;
        if is_ascii_outside_comments(&decoded.text) {
            return Some(Guessed { notice, doubt: None });
        }

        let encoding = decoded.encoding.name();
        let doubt = text!(
            "проверка могла не пройти из-за того, что кодировка `{name}` угадана неверно; файл прочитан как {encoding}",
            "a check may have failed only because the encoding of `{name}` was guessed wrongly; it was read as {encoding}"
        );
        Some(Guessed { notice, doubt: Some(doubt) })
    }
}

#[cfg(test)]
mod tests {
    use encoding_rs::{Encoding, UTF_8, WINDOWS_1250, WINDOWS_1251};

    use super::*;

    fn guessed(encoding: &'static Encoding, text: &str) -> Option<Guessed> {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("a.sql");
        fs::write(&file, encoding.encode(text).0).unwrap();
        Guessed::of(&file)
    }

    #[test]
    fn a_guess_is_named_and_is_a_doubt_unless_only_comments_depend_on_it() {
        assert!(guessed(UTF_8, "SELECT 'Łódź'").is_none());

        let in_constant = guessed(WINDOWS_1250, "SELECT 'Łódź'").unwrap();
        assert!(in_constant.notice.en().starts_with("a.sql is not Unicode, and was read as windows-1250"));
        assert!(in_constant.doubt.is_some());

        let in_comments = guessed(WINDOWS_1251, "-- Выручка по городам\nSELECT 1 /* один */;\n").unwrap();
        assert_eq!(in_comments.doubt, None);
    }
}
