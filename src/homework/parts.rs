//! Reads several files and the cells of notebooks as one SQL file. A comment before each part says where it is from.

use std::sync::LazyLock;

use labrun_lab::results::FilePart;
use regex::Regex;
use serde::Deserialize;

use crate::lexemes::lexemes;

const MARK: &str = "-- labrun: ";
/// Stands between the name of a notebook and the number of a cell.
const CELL: char = '#';

/// A query in a cell of Python: after `%sql`, or in a string.
static IN_PYTHON: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let query = r"\s*(?:select|with|create)\s";
    Regex::new(&format!(
        r#"(?is)%sql({query}[^\n]*)|"""({query}.*?)"""|'''({query}.*?)'''|"({query}[^"\n]*)"|'({query}[^'\n]*)'"#
    ))
    .ok()
});

#[derive(Deserialize)]
struct Notebook {
    cells: Vec<Cell>,
}

#[derive(Deserialize)]
struct Cell {
    cell_type: String,
    #[serde(default)]
    source: CellSource,
}

#[derive(Deserialize, Default)]
#[serde(untagged)]
enum CellSource {
    Lines(Vec<String>),
    Text(String),
    #[default]
    Empty,
}

/// Several files as one text.
#[derive(Debug, Default)]
pub struct Joined(String);

impl Joined {
    /// Adds a file of SQL.
    pub fn add_file(&mut self, name: &str, text: &str) {
        let name = name.replace(char::is_control, " ");
        self.0 += &format!("{MARK}{name}\n{}\n", text.trim_end());
    }

    /// Adds the SQL in the cells of a Jupyter notebook. Returns whether it has any.
    pub fn add_notebook(&mut self, name: &str, json: &str) -> bool {
        let Ok(notebook) = serde_json::from_str::<Notebook>(json) else { return false };
        let before = self.0.len();
        for (place, cell) in notebook.cells.into_iter().enumerate() {
            let source = match cell.source {
                CellSource::Lines(lines) => lines.concat(),
                CellSource::Text(text) => text,
                CellSource::Empty => continue,
            };
            if cell.cell_type == "code" {
                if let Some(sql) = sql_of_cell(&source) {
                    self.add_file(&format!("{name}{CELL}{}", place + 1), &sql);
                }
            } else if !self.0.is_empty() {
                // It can be the heading of the next query.
                self.0.extend(source.lines().map(|line| format!("--  {line}\n")));
            }
        }
        self.0[before..].contains(MARK)
    }

    /// The text.
    pub fn into_text(self) -> String {
        self.0
    }
}

fn sql_of_cell(source: &str) -> Option<String> {
    if let Some(rest) = source.trim_start().strip_prefix("%%sql") {
        // The rest of that line can be a query, or else names a connection or a variable.
        let (first_line, below) = rest.split_once('\n').unwrap_or((rest, ""));
        return Some(if begins_with_command(first_line) { rest.to_owned() } else { format!("\n{below}") });
    }
    if begins_with_command(source) {
        return Some(source.to_owned());
    }

    let mut sql = String::new();
    for found in IN_PYTHON.as_ref()?.captures_iter(source) {
        let query = found.iter().skip(1).flatten().next()?.as_str();
        sql += &format!("{}\n;\n", query.trim());
    }
    (!sql.is_empty()).then_some(sql)
}

/// Python has `with` too, but no `AS (` in it.
fn begins_with_command(text: &str) -> bool {
    let all = lexemes(text);
    let defines_query = all.array_windows().any(|[one, next]| one.is(&["as"]) && next.is(&["("]));
    all.first().is_some_and(|first| first.is(&["select", "create", "alter"]) || (first.is(&["with"]) && defines_query))
}

/// The name of the file that begins below this line.
pub(crate) fn file_begun_by(line: &str) -> Option<&str> {
    line.strip_prefix(MARK).filter(|name| !name.contains(CELL))
}

/// The parts of a text that [`Joined`] has made. Any other text has none.
pub fn split(text: &str) -> Vec<(FilePart, &str)> {
    if !text.starts_with(MARK) {
        return Vec::new();
    }

    let mut parts: Vec<(FilePart, std::ops::Range<usize>)> = Vec::new();
    let mut end = 0;
    for (place, line) in text.split_inclusive('\n').enumerate() {
        end += line.len();
        if let Some(name) = line.strip_prefix(MARK) {
            parts.push((FilePart { name: name.trim_end().to_owned(), lines_above: place + 1 }, end..end));
        } else if let Some((_, bytes)) = parts.last_mut() {
            bytes.end = end;
        }
    }
    parts.into_iter().map(|(part, bytes)| (part, &text[bytes])).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_line_is_found_in_its_file_or_cell() {
        let cells = json!({"cells": [
            {"cell_type": "markdown", "source": "labrun: 2. Names"},
            {"cell_type": "code", "source": ["%%sql result <<\n", "SELECT 2"]},
            {"cell_type": "code", "source": "with open('a') as file:\n  print('selected')"},
            {"cell_type": "code", "source": "read_sql(\"\"\"SELECT 'a'\"\"\", db)\n%sql select 4"},
        ]});
        let mut joined = Joined::default();
        joined.add_file("1.sql", "-- one\nSELECT 1");
        assert!(joined.add_notebook("a.ipynb", &cells.to_string()));
        assert!(!joined.add_notebook("b.ipynb", "{\"cells\": []}"));

        let text = joined.into_text();
        let (parts, texts): (Vec<FilePart>, Vec<&str>) = split(&text).into_iter().unzip();
        assert_eq!(texts, ["-- one\nSELECT 1\n--  labrun: 2. Names\n", "\nSELECT 2\n", "SELECT 'a'\n;\nselect 4\n;\n"]);
        let line = text.lines().position(|line| line == "SELECT 2").unwrap() + 1;
        assert_eq!(FilePart::place(&parts, "solution.sql", line), "a.ipynb#2:2");
        assert!(split("SELECT 1").is_empty());
    }
}
