//! `points.csv` as a form. The overview has all its rows, so that a browser can save the file with the instructor's decisions.

use std::collections::HashMap;

use serde::Serialize;

use crate::sheet::Table;

/// The rows of the file, and the rows in which the decisions about groups belong.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Form {
    separator: char,
    /// With the header and the lines above it.
    rows: Vec<Vec<String>>,
    /// The number of rows that the file has. The rest are saved only if they get points.
    stored_rows: usize,
    points_column: usize,
    comment_column: Option<usize>,
    /// The place of the table's first row among `rows`.
    #[serde(skip)]
    first_row: usize,
    /// The row for each group, and for each of its students.
    #[serde(skip)]
    places: HashMap<(String, Option<String>), usize>,
}

/// The row for one decision.
#[derive(Debug, Serialize)]
pub struct Field {
    /// Its place in the form.
    pub row: usize,
    /// The points that it has now.
    pub points: String,
    /// Its comment; none if the file has no such column.
    pub comment: Option<String>,
}

impl Form {
    pub(super) fn of(table: &Table) -> Form {
        let rows: Vec<_> = table.preamble.iter().chain([&table.header]).chain(&table.rows).cloned().collect();
        Form {
            separator: char::from(table.separator),
            stored_rows: rows.len(),
            rows,
            points_column: table.column("points").unwrap_or_default(),
            comment_column: table.column("comment"),
            first_row: table.preamble.len() + 1,
            places: HashMap::new(),
        }
    }

    /// The decision about a group, or about one of its students, belongs in this row of the table.
    pub(super) fn use_row(&mut self, group: &str, folder: Option<&str>, row: usize) {
        self.places.insert((group.to_owned(), folder.map(str::to_owned)), self.first_row + row);
    }

    /// The decision about this student needs a new row.
    pub(super) fn offer_row(&mut self, group: &str, folder: &str, cells: Vec<String>) {
        self.places.insert((group.to_owned(), Some(folder.to_owned())), self.rows.len());
        self.rows.push(cells);
    }

    /// The row for a group, or for one of its students. A group has none if all its students were decided in other rows.
    pub fn field(&self, group: &str, folder: Option<&str>) -> Option<Field> {
        let row = *self.places.get(&(group.to_owned(), folder.map(str::to_owned)))?;
        let cell = |column: usize| self.rows[row].get(column).map_or("", |cell| cell.trim()).to_owned();
        Some(Field { row, points: cell(self.points_column), comment: self.comment_column.map(cell) })
    }
}
