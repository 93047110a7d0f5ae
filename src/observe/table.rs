//! Tables in psql's format.

use unicode_width::UnicodeWidthStr;

use super::SqlOutput;

/// The maximum width to which cells are padded, so that one long value does not widen every row.
const WIDEST: usize = 1_000;
const SPACES: &str = match str::from_utf8(&[b' '; WIDEST]) {
    Ok(spaces) => spaces,
    Err(_) => unreachable!(),
};
/// Most rows fit into so many bytes.
const USUAL_LINE: usize = 128;

/// Formats the result of a statement like psql: a table, or a command tag.
pub fn result(statement: &str, output: &SqlOutput) -> String {
    if output.columns.is_empty() {
        return tag(statement, output.count);
    }
    let cells: Vec<Vec<String>> =
        output.rows.iter().map(|row| row.iter().map(|cell| cell.clone().unwrap_or_default()).collect()).collect();
    let mut text = table(&output.columns, &cells);
    text.push_str(&match (cells.len(), output.left_out) {
        (1, 0) => "(1 row)".to_owned(),
        (kept, 0) => format!("({kept} rows)"),
        (kept, left_out) => format!("({kept} of {} rows kept)", kept as u64 + left_out),
    });
    text
}

/// Formats a table with a header, a rule and rows. Titles are centered and numbers are right-aligned. Widths are
/// measured in terminal columns.
pub fn table<H: AsRef<str>>(header: &[H], rows: &[Vec<String>]) -> String {
    let layout = Layout::of(header, rows);
    let mut text = layout.head(header);
    for row in rows {
        text.push_str(&layout.row(row));
    }
    text
}

/// The column widths of a table, determined by its first rows. A longer cell in a later row is printed in full and
/// shifts the rest of its line.
#[derive(Debug)]
pub struct Layout(Vec<Column>);

impl Layout {
    /// Determines widths that fit the header and `rows`.
    pub fn of<H: AsRef<str>>(header: &[H], rows: &[Vec<String>]) -> Layout {
        Layout(header.iter().enumerate().map(|(at, title)| Column::of(title.as_ref(), rows, at)).collect())
    }

    /// The titles and the rule below them.
    pub fn head<H: AsRef<str>>(&self, header: &[H]) -> String {
        let titles = header.iter().zip(&self.0).map(|(title, column)| column.centred(title.as_ref()));
        let rules: Vec<String> = self.0.iter().map(|column| "-".repeat(column.width + 2)).collect();
        format!("{}{}\n", line(titles), rules.join("+"))
    }

    /// Formats a row.
    pub fn row(&self, cells: &[String]) -> String {
        // This runs for each of millions of rows, so it fills one string.
        let mut line = String::with_capacity(USUAL_LINE);
        let mut separator = " ";
        for (cell, column) in cells.iter().zip(&self.0) {
            line.push_str(separator);
            column.append_cell(cell, &mut line);
            separator = " | ";
        }
        line.truncate(line.trim_end().len());
        line.push('\n');
        line
    }
}

fn line(cells: impl Iterator<Item = String>) -> String {
    let line = format!(" {}", cells.collect::<Vec<_>>().join(" | "));
    format!("{}\n", line.trim_end())
}

#[derive(Debug)]
struct Column {
    width: usize,
    numeric: bool,
}

impl Column {
    fn of(title: &str, rows: &[Vec<String>], at: usize) -> Column {
        let cells = || rows.iter().filter_map(|row| row.get(at)).map(String::as_str);
        let filled = || cells().filter(|cell| !matches!(*cell, "" | "NULL"));
        Column {
            width: cells().chain([title]).map(UnicodeWidthStr::width).max().unwrap_or(0).min(WIDEST),
            numeric: filled().next().is_some() && filled().all(|cell| cell.parse::<f64>().is_ok()),
        }
    }

    fn centred(&self, title: &str) -> String {
        let room = self.width.saturating_sub(title.width());
        format!("{}{title}{}", " ".repeat(room / 2), " ".repeat(room - room / 2))
    }

    fn append_cell(&self, cell: &str, line: &mut String) {
        let width = if cell.is_ascii() { cell.len() } else { cell.width() };
        let room = &SPACES[..self.width.saturating_sub(width)];
        let (first, second) = if self.numeric { (room, cell) } else { (cell, room) };
        line.push_str(first);
        line.push_str(second);
    }
}

/// The command tag that psql prints for a statement without rows. The client library drops the server's tag, so this
/// builds it from the first words of the last statement.
fn tag(statement: &str, count: u64) -> String {
    let last = statement.split(';').map(str::trim).rfind(|part| !part.is_empty()).unwrap_or("");
    let words: Vec<String> = last.split_whitespace().take(2).map(str::to_uppercase).collect();
    match words.first().map(String::as_str) {
        Some("INSERT") => format!("INSERT 0 {count}"),
        Some(verb @ ("UPDATE" | "DELETE" | "SELECT" | "COPY")) => format!("{verb} {count}"),
        Some("CREATE" | "DROP" | "ALTER" | "TRUNCATE") => words.join(" "),
        Some(verb) => verb.to_owned(),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(columns: &[&str], rows: &[&[Option<&str>]]) -> SqlOutput {
        SqlOutput {
            columns: columns.iter().map(|column| (*column).to_owned()).collect(),
            rows: rows.iter().map(|row| row.iter().map(|cell| cell.map(str::to_owned)).collect()).collect(),
            count: rows.len() as u64,
            left_out: 0,
        }
    }

    #[test]
    fn rows_that_were_not_kept_are_counted() {
        let kept = output(&["id"], &[&[Some("1")], &[Some("2")]]);
        let text = result("select id from t", &SqlOutput { count: 3_000_000, left_out: 2_999_998, ..kept });
        assert!(text.ends_with("  2\n(2 of 3000000 rows kept)"), "{text}");
    }

    #[test]
    fn one_long_cell_does_not_widen_every_row() {
        let rows: Vec<Vec<String>> = [1_000_000, 1, 1].map(|length| vec!["x".repeat(length), "y".into()]).into();
        assert!(table(&["a", "b"], &rows).len() < 1_010_000);
    }

    #[test]
    fn rows_look_like_in_psql() {
        let rows: [&[Option<&str>]; 2] = [&[Some("1"), Some("первая")], &[Some("12"), None]];
        let expected = " id |  name\n----+--------\n  1 | первая\n 12 |\n(2 rows)";
        assert_eq!(result("select * from t", &output(&["id", "name"], &rows)), expected);
        assert_eq!(
            result("select 1", &output(&["?column?"], &[&[Some("1")]])),
            " ?column?\n----------\n        1\n(1 row)"
        );
    }

    #[test]
    fn a_statement_without_rows_returns_a_tag() {
        let none = SqlOutput { count: 3, ..SqlOutput::default() };
        assert_eq!(result("insert into t values (1)", &none), "INSERT 0 3");
        assert_eq!(result("drop table if exists t; create table t (id int);", &none), "CREATE TABLE");
        assert_eq!(result("checkpoint", &none), "CHECKPOINT");
    }
}
