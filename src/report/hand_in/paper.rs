//! The text to print: the report alone. Its reader has no other file, so everything that leads to one is left out.

use std::fs;
use std::ops::Range;
use std::path::Path;

use pulldown_cmark::{Event, Parser, Tag};

use super::{BY_HAND, EVIDENCE, README};
use crate::{ReportError, html};

/// The sections of the evidence. A line that links to one of them only says where the evidence is.
const SECTIONS: [&str; 2] = ["evidence", "facts"];

/// The report in the folder as it is, with the student's edits.
pub(super) fn read(folder: &Path) -> Result<String, ReportError> {
    let path = folder.join(README);
    let bytes = fs::read(&path).map_err(|source| ReportError::unreadable(&path, source))?;
    Ok(alone(&String::from_utf8_lossy(&bytes)))
}

fn alone(readme: &str) -> String {
    without_empty_columns(&without_references(readme))
}

fn without_references(markdown: &str) -> String {
    let mut unwanted = Vec::new();
    for (event, link) in Parser::new_ext(markdown, html::options()).into_offset_iter() {
        let Event::Start(Tag::Link { dest_url, .. }) = event else { continue };

        // Other links, such as those to a file of the project, are words of their sentence and are printed as text.
        match dest_url.split_once('#') {
            Some((BY_HAND, _)) => unwanted.push(line_around(markdown, link)),
            Some((EVIDENCE, anchor)) if SECTIONS.contains(&anchor) => unwanted.push(line_around(markdown, link)),
            Some((EVIDENCE, anchor)) if html::is_evidence(anchor) => {
                // A dash joins the first and the last label of a range.
                let start = markdown[..link.start].trim_end_matches([' ', '–']).len();
                unwanted.push(start..link.end);
            }
            _ => {}
        }
    }
    without(markdown, unwanted)
}

fn line_around(text: &str, part: Range<usize>) -> Range<usize> {
    let start = text[..part.start].rfind('\n').map_or(0, |at| at + 1);
    let end = text[part.end..].find('\n').map_or(text.len(), |at| part.end + at);
    start..end
}

/// The last column of a table can have had nothing but labels of facts.
fn without_empty_columns(markdown: &str) -> String {
    let mut unwanted = Vec::new();
    for (event, table) in Parser::new_ext(markdown, html::options()).into_offset_iter() {
        if !matches!(event, Event::Start(Tag::Table(_))) {
            continue;
        }

        let cells = last_cells(markdown, table).unwrap_or_default();
        let body = cells.get(2..).unwrap_or_default();
        if !body.is_empty() && body.iter().all(|cell| markdown[cell.clone()].trim() == "|") {
            unwanted.extend(cells);
        }
    }
    without(markdown, unwanted)
}

/// The last cell of each line of a table, with the bar after it. `None` if a line has no such cell.
fn last_cells(markdown: &str, table: Range<usize>) -> Option<Vec<Range<usize>>> {
    let mut cells = Vec::new();
    let mut start = table.start;
    for line in markdown[table].split_inclusive('\n') {
        let row = line.trim_end();
        let bar = row.strip_suffix('|')?.rfind('|')?;
        cells.push(start + bar + 1..start + row.len());
        start += line.len();
    }
    Some(cells)
}

/// The text without these parts, which can overlap.
fn without(text: &str, mut parts: Vec<Range<usize>>) -> String {
    parts.sort_by_key(|part| part.start);
    let mut rest = String::with_capacity(text.len());
    let mut copied = 0;
    for part in parts {
        rest.push_str(&text[copied..part.start.max(copied)]);
        copied = part.end.max(copied);
    }
    rest + &text[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_left_out_but_not_code_or_the_names_of_files() {
        let kept = "[a.yml:3](evidence.md#file-a-yml) `[F1](evidence.md#f1)`.";
        let labels = " [F1](evidence.md#f1)–[F9](evidence.md#f9) [settings](evidence.md#settings)";
        assert_eq!(alone(&format!("{kept}{labels}\n")), format!("{kept}\n"));
    }

    #[test]
    fn a_line_about_another_file_is_left_out() {
        let text = "Kept.\n[F1](evidence.md#f1) is in [it](evidence.md#evidence). [Repeat](by-hand.md#by-hand).\n";
        assert_eq!(alone(text), "Kept.\n\n");
    }

    #[test]
    fn only_a_column_of_labels_is_left_out() {
        let labels = "| a | Facts |\n| --- | --- |\n| 1 | [F1](evidence.md#f1) |\n";
        assert_eq!(alone(labels), "| a |\n| --- |\n| 1 |\n");

        let partly_empty = "| a | b |\n| --- | --- |\n| 1 | |\n| 2 | x |\n";
        assert_eq!(alone(partly_empty), partly_empty);
    }
}
