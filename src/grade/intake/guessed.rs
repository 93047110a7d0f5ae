//! What to say about a student's SQL file or names of files that are not Unicode, so that their encoding is a guess.

use std::fs;
use std::path::Path;

use labrun_homework::is_ascii_outside_comments;
use labrun_lab::encoding::decode_sql;
use labrun_lab::{Text, text};

use super::unpack::files;

/// The extensions of reports and screenshots. They often have names beyond ASCII, and no project runs them.
const DOCUMENTS: [&str; 9] = ["doc", "docx", "odt", "rtf", "pdf", "md", "png", "jpg", "jpeg"];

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

/// Why a person decides if a project fails whose names were guessed: with a wrong guess, it does not find its own file. `None` if
/// no file that it may need has such a name.
pub fn doubt_about_names(project: &Path) -> Option<Text> {
    let all = files(project);
    let mut inside = all.iter().filter_map(|file| file.strip_prefix(project).ok());
    let name = inside.find(|path| !path.as_os_str().is_ascii() && !is_document(path))?.display();
    Some(text!(
        "имена файлов в архиве записаны не в Юникоде, и имя `{name}` угадано; работа могла не пройти только из-за этого",
        "the archive does not store its names as Unicode, so `{name}` is a guess; the project may have failed only because of that"
    ))
}

fn is_document(path: &Path) -> bool {
    path.extension().is_some_and(|extension| DOCUMENTS.iter().any(|known| extension.eq_ignore_ascii_case(known)))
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

    #[test]
    fn only_a_name_that_the_project_may_need_is_a_doubt() {
        let dir = tempfile::tempdir().unwrap();
        let project = dir.path().join("Работа");
        fs::create_dir(&project).unwrap();
        for name in ["compose.yaml", "Отчёт.DOCX"] {
            fs::write(project.join(name), "").unwrap();
        }
        assert_eq!(doubt_about_names(&project), None);

        fs::write(project.join("узел.yml"), "").unwrap();
        assert!(doubt_about_names(&project).unwrap().en().contains("`узел.yml` is a guess"));
    }
}
