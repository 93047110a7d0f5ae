//! Other rows for the tables of a schema.

use std::collections::HashSet;
use std::ops::Range;

use super::catalog::{Kind, Reference, Row, Schema, Table};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Variant {
    /// The rows of each table, in the order of the schema.
    pub tables: Vec<Vec<Row>>,
}

/// The values of a row in these columns; `None` if one is NULL, which no key compares.
pub(super) fn key_of(row: &Row, columns: impl IntoIterator<Item = usize>) -> Option<Vec<String>> {
    columns.into_iter().map(|column| row[column].clone()).collect()
}

impl Variant {
    /// The same rows, stored in the opposite order.
    pub fn reversed(&self) -> Variant {
        Variant { tables: self.tables.iter().map(|rows| rows.iter().rev().cloned().collect()).collect() }
    }

    pub fn empty_tables(&self) -> usize {
        self.tables.iter().filter(|rows| rows.is_empty()).count()
    }

    /// Without these rows of a table, and all that refer to them.
    pub fn without(&self, schema: &Schema, table: usize, rows: Range<usize>) -> Variant {
        let mut smaller = self.clone();
        smaller.tables[table].drain(rows.start..rows.end.min(self.tables[table].len()));
        smaller.remove_orphans(schema);
        smaller
    }

    /// Leaves only those edges of a graph that lead from a larger value to a smaller one.
    pub fn remove_circles(&mut self, schema: &Schema) {
        for (rows, table) in self.tables.iter_mut().zip(&schema.tables) {
            let Some((from, to)) = table.edge else { continue };
            rows.retain(|row| match (&row[from], &row[to]) {
                (Some(from), Some(to)) => (from.len(), from) > (to.len(), to),
                _ => true,
            });
        }
        self.remove_orphans(schema);
    }

    /// Without what students rarely think of: NULL and repeated texts where the lab's rows have none, and rows without partners.
    /// With `keeps_unpaired`, the last ones stay.
    pub fn regular(&self, schema: &Schema, keeps_unpaired: bool) -> Variant {
        let mut regular = self.clone();
        for (rows, table) in regular.tables.iter_mut().zip(&schema.tables) {
            (0..table.columns.len()).for_each(|column| keep_values_like_real_ones(rows, table, column));
        }

        loop {
            let before = regular.row_count();
            regular.remove_orphans(schema);
            if keeps_unpaired {
                return regular;
            }
            for (place, table) in schema.tables.iter().enumerate() {
                // A hierarchy always has rows without children.
                for reference in table.references.iter().filter(|reference| reference.parent != place) {
                    regular.keep_parents_with_rows(place, reference);
                }
            }
            if regular.row_count() == before {
                return regular;
            }
        }
    }

    fn row_count(&self) -> usize {
        self.tables.iter().map(Vec::len).sum()
    }

    fn keep_parents_with_rows(&mut self, table: usize, Reference { parent, columns }: &Reference) {
        let used: HashSet<_> =
            self.tables[table].iter().filter_map(|row| key_of(row, columns.iter().map(|(own, _)| *own))).collect();
        self.tables[*parent]
            .retain(|row| key_of(row, columns.iter().map(|(_, other)| *other)).is_some_and(|key| used.contains(&key)));
    }

    /// Removes the rows that break a foreign key. Returns whether there were any.
    pub fn remove_orphans(&mut self, schema: &Schema) -> bool {
        let mut has_removed = false;
        loop {
            let before = self.row_count();
            for (place, table) in schema.tables.iter().enumerate() {
                for reference in &table.references {
                    self.keep_rows_with_parent(place, reference);
                }
            }
            if self.row_count() == before {
                return has_removed;
            }
            has_removed = true;
        }
    }

    fn keep_rows_with_parent(&mut self, table: usize, Reference { parent, columns }: &Reference) {
        let parents: HashSet<_> = self.tables[*parent]
            .iter()
            .filter_map(|row| key_of(row, columns.iter().map(|(_, other)| *other)))
            .collect();
        self.tables[table]
            .retain(|row| key_of(row, columns.iter().map(|(own, _)| *own)).is_none_or(|key| parents.contains(&key)));
    }
}

fn keep_values_like_real_ones(rows: &mut Vec<Row>, table: &Table, column: usize) {
    if table.sample.iter().all(|row| row[column].is_some()) {
        rows.retain(|row| row[column].is_some());
    }

    let mut real = HashSet::new();
    if table.columns[column].kind == Kind::Text && table.sample.iter().all(|row| real.insert(&row[column])) {
        let mut seen = HashSet::new();
        rows.retain(|row| seen.insert(row[column].clone()));
    }
}
