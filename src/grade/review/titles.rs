//! Leaves out of a message what differs from student to student.

use std::sync::LazyLock;

use labrun_diagnosis::Diagnosis;
use labrun_lab::results::{ErrorCause, FileError};
use labrun_lab::{Text, text};
use regex::Regex;

/// The most characters of a title.
const LONGEST: usize = 160;

/// A place in a file, or the time of a line in a log.
static PLACE: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"[^ ]+:[0-9]+: |[0-9]{4}[-/][0-9]{2}[-/][0-9]{2}[ T][0-9:.,]+Z?( UTC)? *").ok());
/// A name in quotes, a path, the key of a service, or a long number.
static DETAIL: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r#""[^"]*"|\B'[^']*'|`[^`]*`|[^ ]*/[^ :]+|\bservices\.[^. ]+|\b[0-9a-f]{12,}\b|[0-9][0-9.#]{2,}"#).ok()
});

fn replaced(pattern: &Option<Regex>, text: &str, with: &str) -> String {
    pattern.as_ref().map_or_else(|| text.to_owned(), |pattern| pattern.replace_all(text, with).into_owned())
}

pub(super) fn shortened(text: &str, longest: usize) -> String {
    text.char_indices().nth(longest).map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// The first clause of a message, without names and places.
pub(super) fn general(message: &Text) -> Text {
    Text::each(|lang| {
        let text = replaced(&DETAIL, &replaced(&PLACE, message.get(lang), ""), "…");
        shortened(text.split([';', '\n']).next().unwrap_or_default().trim(), LONGEST)
    })
}

pub(super) fn failed_start(found: &Diagnosis) -> Text {
    let summary = if found.node.is_some() {
        text!("сервис не запускается", "a service does not start")
    } else {
        found.summary.clone()
    };
    // Warnings come before the error of a tool, and details after that of a server.
    let line =
        found.error().and_then(|error| if found.node.is_some() { error.lines.first() } else { error.lines.last() });
    general(&line.map_or(summary.clone(), |line| text!("{summary}: {line}")))
}

pub(super) fn sql_error(error: &FileError) -> Text {
    match error.cause {
        Some(ErrorCause::Semicolon { .. }) => {
            return text!("между запросами нет точки с запятой", "no semicolon between statements");
        }
        Some(cause) => return cause.text(),
        None => {}
    }

    if let Some(word) = error.error.strip_prefix("syntax error at or near ") {
        let word = shortened(&word.trim_matches('"').to_uppercase(), 30);
        return text!("синтаксическая ошибка у `{word}`", "syntax error at `{word}`");
    }
    general(&Text::Same(error.error.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_has_nothing_of_one_student() {
        for (message, title) in [
            ("two.sql:14: labrun does not run psql's command \\i", "labrun does not run psql's command \\i"),
            ("column \"ammount\" does not exist", "column … does not exist"),
            ("2027/01/03 10:00:01 cannot open /app/a.conf: denied; see above", "cannot open …: denied"),
        ] {
            assert_eq!(general(&Text::Same(message.into())).en(), title);
        }
    }
}
