//! Finds a query that is in a student's file, but has not run: in a comment, or among text that labrun has misread.

use labrun_lab::results::Query;

use crate::answers::{Answer, Answers};
use crate::nearest::common_words;

/// The share of common words with which a text is probably meant for the model's task.
const LEAST_COMMON: f64 = 0.4;
/// How much more that must be than for the query that has run. Otherwise the text is only an earlier try.
const LEAD: f64 = 0.15;

/// Whether a line belongs to a statement that has run. `follows_semicolon` is whether the code above it ends with one.
fn has_run(answers: &Answers, line: usize, follows_semicolon: bool) -> bool {
    if answers.lines_of_commands.iter().any(|lines| lines.contains(&line)) {
        return true;
    }
    answers.all.iter().any(|answer| {
        // A quote or a parenthesis that is never closed makes the queries below it a part of one that fails.
        let is_swallowed = answer.query.error.is_some() && follows_semicolon && answer.query.line < line;
        (answer.query.line..=answer.last_line).contains(&line) && !is_swallowed
    })
}

/// The pieces of the file that begin with the word `SELECT` in a line that has not run.
fn unread_queries(file: &str, answers: &Answers) -> Vec<String> {
    let mut pieces = Vec::new();
    let mut piece: Option<String> = None;
    let mut has_ended = true;
    for (number, line) in (1..).zip(file.lines()) {
        let line = line.to_lowercase();
        let is_blank = !line.contains(|c: char| c.is_alphanumeric() || "();".contains(c));

        match &mut piece {
            Some(text) => *text += &format!(" {line}"),
            None if line.contains("select") && !has_run(answers, number, has_ended) => {
                piece = line.find("select").map(|at| line[at..].to_owned())
            }
            None => {}
        }
        if is_blank || line.contains(';') {
            pieces.extend(piece.take());
        }
        if !is_blank && !line.trim_start().starts_with("--") {
            has_ended = line.contains(';');
        }
    }
    pieces.extend(piece);
    pieces.retain(|text| text.contains("from"));
    pieces
}

/// Whether a file without statements has something like a query in its comments.
pub fn mentions_query(file: &str) -> bool {
    file.to_lowercase().split_once("select").is_some_and(|(_, rest)| rest.contains("from"))
}

/// Whether the file has such a query that is more like the model than the `nearest` one that has run.
pub fn has_query_for(model: &Query, file: &str, answers: &Answers, nearest: Option<&Answer>) -> bool {
    let of_nearest = nearest.map_or(0.0, |answer| common_words(&answers.whole_text(answer), &model.text));
    let least = LEAST_COMMON.max(of_nearest + LEAD);
    unread_queries(file, answers).iter().any(|text| common_words(text, &model.text) >= least)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script::{Item, Script};

    fn is_found(file: &str) -> bool {
        let model = Query { text: "SELECT title FROM books WHERE pages > 400".into(), ..Query::default() };
        let mut answers = Answers::default();
        for item in Script::new(file) {
            let Item::Statement(statement, _) = item else { panic!("{item:?}") };
            answers.add_error(&statement, "syntax error".to_owned(), false);
        }
        let nearest = answers.all.iter().find(|answer| answer.query.text.starts_with("SELECT title"));
        has_query_for(&model, file, &answers, nearest)
    }

    #[test]
    fn a_query_that_has_not_run_is_found_unless_it_is_an_earlier_try() {
        assert!(is_found("-- SELECT title\n-- FROM books WHERE 400 < pages\n\nSELECT name FROM readers;"));
        assert!(is_found("SELECT count(name FROM readers;\n-- 2.\nSELECT title FROM books WHERE 400 < pages;"));
        assert!(!is_found("-- SELECT title FROM books WHERE pages > 4;\nSELECT title FROM books WHERE pages > 40;"));
        assert!(!is_found("-- Select the thick books from the library.\nSELECT name FROM readers;"));
    }
}
