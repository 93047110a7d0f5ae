//! Tables in the style of `patronictl list`. On a terminal they are as wide as the terminal at most.

use std::io::IsTerminal;

use labrun_formats::table::{self, Layout};
use textwrap::{WordSeparator, WordSplitter, WrapAlgorithm};
use unicode_width::UnicodeWidthStr;

/// Draws a table with a title in its upper border. Every row must have as many cells as the header. Output that is not
/// read on a terminal keeps each row in one line, for programs such as `grep`.
pub fn boxed(title: &str, header: &[&str], rows: &[Vec<String>]) -> String {
    let terminal = console::Term::stdout().size_checked().filter(|_| std::io::stdout().is_terminal());
    within(terminal.map(|(_, columns)| usize::from(columns)), title, header, rows)
}

/// Draws a table that is at most `limit` columns wide, if its words are short enough.
fn within(limit: Option<usize>, title: &str, header: &[&str], rows: &[Vec<String>]) -> String {
    let cells = |column: usize| rows.iter().map(move |row| row[column].as_str()).chain([header[column]]);
    let longest_word = |column: usize| cells(column).flat_map(str::split_whitespace).map(UnicodeWidthStr::width).max();
    let names = Vec::from_iter(header.iter().map(|name| (*name).to_owned()));
    let mut widths = table::widths(&names, rows);
    let least: Vec<usize> = (0..header.len()).map(|column| longest_word(column).unwrap_or(0)).collect();
    while limit.is_some_and(|limit| widths.iter().map(|width| width + 3).sum::<usize>() + 1 > limit) {
        // The widest column that can be narrower.
        let Some(column) =
            (0..widths.len()).filter(|column| widths[*column] > least[*column]).max_by_key(|c| widths[*c])
        else {
            break;
        };
        widths[column] -= 1;
    }
    let wrapped =
        |row: &[String]| Vec::from_iter(row.iter().zip(&widths).map(|(cell, width)| wrap(cell, *width).join("\n")));
    let (header, rows) = (wrapped(&names), Vec::from_iter(rows.iter().map(|row| wrapped(row))));
    table::draw(&Layout { title, widths, right_aligned: Vec::new(), separates_rows: false }, &header, &rows)
}

/// Splits a text between words into lines of at most `width` columns.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    if text.width() <= width {
        return vec![text.to_owned()];
    }
    let options = textwrap::Options::new(width)
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .wrap_algorithm(WrapAlgorithm::FirstFit);
    textwrap::wrap(text, options).into_iter().map(String::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_widest_cell() {
        let rows = vec![vec!["узел".to_owned(), "1".to_owned()], vec!["b".to_owned(), "22".to_owned()]];
        let expected = "+ c ---+----+\n| Node | TL |\n+------+----+\n| узел | 1  |\n| b    | 22 |\n+------+----+\n";
        assert_eq!(within(None, "c", &["Node", "TL"], &rows), expected);
    }

    #[test]
    fn a_table_that_is_too_wide_is_wrapped_between_words() {
        let rows = vec![vec!["pg-master".to_owned(), "5433->5432, 8008->8008".to_owned()]];
        let expected = "\
            +-----------+-------------+\n\
            | Node      | Published   |\n\
            +-----------+-------------+\n\
            | pg-master | 5433->5432, |\n\
            |           | 8008->8008  |\n\
            +-----------+-------------+\n";
        assert_eq!(within(Some(27), "", &["Node", "Published"], &rows), expected);
        assert_eq!(within(Some(5), "", &["Node", "Published"], &rows), expected, "words are never broken");
    }
}
