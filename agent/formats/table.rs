//! Tables in the style of `patronictl list`, for `labrun` and `labrun-agent ctl`. A cell can have several lines.

use unicode_width::UnicodeWidthStr;

pub struct Layout<'a> {
    /// The text in the upper border.
    pub title: &'a str,
    /// The width of each column.
    pub widths: Vec<usize>,
    /// The columns that it does not list are aligned left.
    pub right_aligned: Vec<bool>,
    /// Whether there is a border between the rows.
    pub separates_rows: bool,
}

/// The widest line of each column. Every row must have as many cells as the header.
pub fn widths(header: &[String], rows: &[Vec<String>]) -> Vec<usize> {
    let cells = |column: usize| rows.iter().map(move |row| &row[column]).chain([&header[column]]);
    let widest = |column| cells(column).flat_map(|cell| cell.lines()).map(UnicodeWidthStr::width).max().unwrap_or(0);
    (0..header.len()).map(widest).collect()
}

pub fn draw(layout: &Layout<'_>, header: &[String], rows: &[Vec<String>]) -> String {
    let border = layout.widths.iter().map(|width| format!("+{}", "-".repeat(width + 2))).collect::<String>() + "+\n";
    let title = if layout.title.is_empty() { String::new() } else { format!("+ {} ", layout.title) };
    let rest = border.get(title.width()..).filter(|rest| !rest.is_empty()).unwrap_or("\n");
    let rows = Vec::from_iter(rows.iter().map(|row| lines(layout, row)));
    let body = rows.join(if layout.separates_rows { &border } else { "" });
    format!("{title}{rest}{}{border}{body}{border}", lines(layout, header))
}

/// A row, in as many lines as its longest cell has.
fn lines(layout: &Layout<'_>, cells: &[String]) -> String {
    let cells = Vec::from_iter(cells.iter().map(|cell| Vec::from_iter(cell.split('\n'))));
    let line = |number: usize| {
        let cells = cells.iter().zip(&layout.widths).enumerate().map(|(column, (cell, width))| {
            let text = cell.get(number).copied().unwrap_or_default();
            let gap = " ".repeat(width.saturating_sub(text.width()));
            let is_right = layout.right_aligned.get(column) == Some(&true);
            if is_right { format!("| {gap}{text} ") } else { format!("| {text}{gap} ") }
        });
        cells.collect::<String>() + "|\n"
    };
    (0..cells.iter().map(Vec::len).max().unwrap_or(1)).map(line).collect()
}
