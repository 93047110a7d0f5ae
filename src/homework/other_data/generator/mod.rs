//! Makes the variants. Their rows are real ones, with other values in the foreign keys and in the columns that a query names.

mod columns;
mod style;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashSet};

use self::style::Style;
use super::catalog::{Reference, Row, Schema, Table};
use super::hints::{Hints, unify_spelling};
use super::values::{Values, new_key};
use super::variant::{Variant, key_of};
use crate::random::Random;

/// How often other values are tried for a row whose key exists already.
const ATTEMPTS: usize = 4;

pub(super) struct Generator {
    /// With the keys that the model's joins imply.
    pub schema: Schema,
    /// For each table and column; `None` if no query names it.
    values: Vec<Vec<Option<Values>>>,
    /// The numbers with which the queries compare numbers of rows.
    counts: Vec<usize>,
    /// The largest `LIMIT`, or 0.
    limit: usize,
    /// A column for whose condition the variants lack the values. If they show no difference, that proves nothing.
    pub not_varied: Option<String>,
    /// Whether both queries test the same columns with the same constants, in the same way.
    pub has_same_tests: bool,
}

impl Generator {
    pub fn new(schema: &Schema, model: &str, query: &str) -> Generator {
        let mut names = BTreeSet::new();
        for table in &schema.tables {
            names.extend(table.columns.iter().map(|column| &column.name).chain(&table.generated).map(String::as_str));
        }
        let mut of_model = Hints::of(&format!("{model}\n{}", schema.views.join("\n")), &names);
        let mut of_query = Hints::of(query, &names);
        unify_spelling(&mut of_model, &mut of_query);
        let conditions: Vec<_> = of_model.conditions.iter().chain(&of_query.conditions).collect();

        let mut schema = schema.clone();
        columns::add_implied_keys(&mut schema, &of_model);
        columns::add_implied_edges(&mut schema, &of_model);
        let counts: BTreeSet<usize> = of_model.counts.iter().chain(&of_query.counts).copied().collect();
        Generator {
            values: columns::values(&schema, &of_model, &of_query),
            not_varied: columns::first_not_varied(&schema, &conditions),
            has_same_tests: of_model.tests() == of_query.tests(),
            counts: counts.into_iter().collect(),
            limit: of_model.limits.iter().chain(&of_query.limits).copied().max().unwrap_or(0),
            schema,
        }
    }

    /// A text that is equal if two generators for the same model and database make the same variants.
    pub fn signature(&self) -> String {
        let tables: Vec<&str> = self.schema.tables.iter().map(|table| table.name.as_str()).collect();
        format!("{:?}", (tables, &self.schema.views, &self.values, &self.counts, self.limit))
    }

    /// The columns of a table that an example shows.
    pub fn shown_columns(&self, place: usize) -> Vec<&str> {
        let table = &self.schema.tables[place];
        let mut names = Vec::new();
        for (column, described) in table.columns.iter().enumerate() {
            let is_first_key = table.keys.first().map_or(column == 0, |key| key.contains(&column));
            if is_first_key || table.is_in_reference(column) || self.values[place][column].is_some() {
                names.push(described.name.as_str());
            }
        }
        names
    }

    pub fn variant(&self, number: usize) -> Variant {
        let style = Style::of(number, &self.schema, &self.counts, self.limit);
        let mut variant = Variant { tables: vec![Vec::new(); self.schema.tables.len()] };
        let order = self.schema.parents_first();
        for table in &order {
            variant.tables[*table] = self.rows(*table, &style, &variant);
        }

        // In a circle of foreign keys, a table comes before its parent.
        for (done, table) in order.iter().enumerate() {
            let references = &self.schema.tables[*table].references;
            for reference in references.iter().filter(|it| order[done + 1..].contains(&it.parent)) {
                let parents = variant.tables[reference.parent].clone();
                for (row, parent) in variant.tables[*table].iter_mut().zip(parents.iter().cycle()) {
                    refer(row, reference, parent);
                }
            }
        }
        variant.remove_orphans(&self.schema);
        variant
    }

    fn rows(&self, place: usize, style: &Style, variant: &Variant) -> Vec<Row> {
        let table = &self.schema.tables[place];
        let first_real_row = Random::of((style.number, &table.name)).below(table.sample.len());
        let mut used_keys = HashSet::new();
        let mut rows: Vec<Row> = Vec::new();
        let mut drawn = 0;
        for _ in 0..style.sizes[place] {
            for attempt in 0..ATTEMPTS {
                let mut row = real_row(table, first_real_row, drawn);
                drawn += 1;
                self.vary(place, &mut row, style, drawn, attempt);
                for reference in &table.references {
                    let parents = if reference.parent == place { &rows } else { &variant.tables[reference.parent] };
                    choose_parent(table, &mut row, reference, parents, style, (rows.len(), drawn));
                }
                if let Some(own) = table.references.iter().find(|it| it.parent == place && rows.is_empty()) {
                    begin_hierarchy(table, &mut row, own);
                }

                let keys = table.keys.iter().enumerate();
                let keys: Vec<_> =
                    keys.filter_map(|(key, columns)| Some((key, key_of(&row, columns.clone())?))).collect();
                if !keys.iter().any(|key| used_keys.contains(key)) {
                    used_keys.extend(keys);
                    rows.push(row);
                    break;
                }
            }
        }
        rows
    }

    /// Gives the columns that a query names other values.
    fn vary(&self, place: usize, row: &mut Row, style: &Style, drawn: usize, attempt: usize) {
        let table = &self.schema.tables[place];
        for (column, described) in table.columns.iter().enumerate() {
            let Some(values) = &self.values[place][column] else { continue };
            if table.is_in_reference(column) || (attempt > 0 && table.is_in_key(column)) {
                continue;
            }

            let mut random = Random::of((style.number, &table.name, &described.name, drawn));
            if described.is_nullable && style.has_nulls(&described.name) && random.chance(30) {
                row[column] = None;
            } else if let Some(value) = style.value(values, &described.name, table.is_unique(column), &mut random) {
                row[column] = Some(value.clone());
            }
        }
    }
}

/// The next real row. Once all are used, its keys get new values.
fn real_row(table: &Table, first: usize, drawn: usize) -> Row {
    let real = table.sample.get((first + drawn) % table.sample.len().max(1));
    let mut row = real.cloned().unwrap_or_else(|| vec![None; table.columns.len()]);
    if drawn >= table.sample.len() {
        for (column, described) in table.columns.iter().enumerate() {
            if table.is_in_key(column) || real.is_none() {
                row[column] = new_key(described, row[column].as_deref(), drawn).or(row[column].take());
            }
        }
    }
    row
}

fn refer(row: &mut Row, reference: &Reference, parent: &Row) {
    for (own, other) in &reference.columns {
        row[*own].clone_from(&parent[*other]);
    }
}

fn choose_parent(
    table: &Table,
    row: &mut Row,
    reference: &Reference,
    parents: &[Row],
    style: &Style,
    (place, drawn): (usize, usize),
) {
    let Some(&(first, _)) = reference.columns.first() else { return };
    let column = &table.columns[first];
    let mut random = Random::of((style.number, &table.name, &column.name, drawn));
    if column.is_nullable && style.has_nulls(&column.name) && random.chance(30) {
        row[first] = None;
    } else if let Some(parent) = style.parent(parents, &column.name, place, &mut random) {
        refer(row, reference, parent);
    }
}

/// The first row of a table that refers to itself has no parent, or is its own.
fn begin_hierarchy(table: &Table, row: &mut Row, reference: &Reference) {
    for (own, other) in &reference.columns {
        row[*own] = if table.columns[*own].is_nullable { None } else { row[*other].clone() };
    }
}
