//! What a variant is meant to have: duplicates, NULL, rows without partners, or a group of an exact size.

use super::super::catalog::{Row, Schema};
use super::super::values::Values;
use crate::random::Random;

/// The first variants have no added NULL. A difference there is the clearest example.
const WITHOUT_NULLS: usize = 24;
/// The most rows that a table gets for a `LIMIT`.
const MOST_ROWS: usize = 60;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// A few rows with values at the limits, duplicates and missing partners.
    Mixture,
    /// More result rows than a `LIMIT` lets through.
    ManyRows,
    /// A group with as many rows as a query compares a count with.
    ExactGroup,
}

pub(super) struct Style {
    pub number: usize,
    purpose: Purpose,
    /// The number of rows of each table.
    pub sizes: Vec<usize>,
}

impl Style {
    pub fn of(number: usize, schema: &Schema, counts: &[usize], limit: usize) -> Style {
        let mut random = Random::of(number);
        if number % 3 == 2
            && let Some(count) = random.pick(counts)
        {
            let rows = count + usize::from(random.chance(30));
            return Style { number, purpose: Purpose::ExactGroup, sizes: sizes_for_group(schema, rows, &mut random) };
        }
        if number % 12 == 7 {
            let rows = (limit.max(counts.first().copied().unwrap_or(0)) * 2 + 8).min(MOST_ROWS);
            return Style { number, purpose: Purpose::ManyRows, sizes: vec![rows; schema.tables.len()] };
        }

        let spread = 2 + random.below(4);
        let mut sizes = Vec::new();
        for table in &schema.tables {
            let least = if table.references.is_empty() && schema.tables.len() > 1 { 2 } else { 4 };
            sizes.push(least + Random::of((number, &table.name, "size")).below(spread));
        }
        Style { number, purpose: Purpose::Mixture, sizes }
    }

    /// Whether some rows get NULL in columns with this name.
    pub fn has_nulls(&self, column: &str) -> bool {
        self.purpose != Purpose::ExactGroup
            && self.number >= WITHOUT_NULLS
            && Random::of((self.number, column, "null")).chance(50)
    }

    /// The value of a cell; `None` if it keeps that of its real row. Columns with one name get the same few values.
    pub fn value<'v>(
        &self,
        values: &'v Values,
        column: &str,
        is_unique: bool,
        random: &mut Random,
    ) -> Option<&'v String> {
        let mut of_column = Random::of((self.number, column, "values"));
        if self.purpose == Purpose::ExactGroup {
            let all_rows_agree = !is_unique && of_column.chance(75);
            return of_column.pick(&values.passing).or(values.real.first().filter(|_| all_rows_agree));
        }

        let (passing, near) = match self.purpose {
            Purpose::ManyRows => (90, 0),
            _ => of_column.pick(&[(85, 50), (55, 75), (35, 75)]).copied()?,
        };
        if !values.passing.is_empty() && random.chance(passing) {
            return random.pick(&values.passing);
        }
        if !values.near.is_empty() && random.chance(if values.passing.is_empty() { near / 2 } else { near }) {
            return random.pick(&values.near);
        }
        if is_unique || self.purpose == Purpose::ManyRows {
            return None;
        }
        if !values.rare.is_empty() && of_column.chance(40) && random.chance(60) {
            return random.pick(&values.rare);
        }

        // The fewer values a column has, the more duplicates and ties there are.
        let choices = (*of_column.pick(&[Some(1), Some(2), Some(2), Some(3), None])?)?;
        let first = of_column.below(values.real.len());
        values.real.get((first + random.below(choices)) % values.real.len().max(1))
    }

    /// The parent for the row at this `place` of its table.
    pub fn parent<'r>(&self, parents: &'r [Row], column: &str, place: usize, random: &mut Random) -> Option<&'r Row> {
        match self.purpose {
            // In a table that refers to itself, the parents are the earlier rows.
            Purpose::ExactGroup if place == parents.len() => parents.first(),
            Purpose::ExactGroup => parents.get(place % parents.len().max(1)),
            Purpose::ManyRows if random.chance(70) => parents.get(place).or(random.pick(parents)),
            Purpose::ManyRows => random.pick(parents),
            Purpose::Mixture => {
                let without_partner = Random::of((self.number, column, "parents")).below(2);
                random.pick(&parents[..parents.len().saturating_sub(without_partner).max(1).min(parents.len())])
            }
        }
    }
}

/// Some connected tables get this many rows, and all others one. So the join of all tables has one group of that size.
fn sizes_for_group(schema: &Schema, rows: usize, random: &mut Random) -> Vec<usize> {
    let mut sizes = vec![1; schema.tables.len()];
    let order = schema.parents_first();
    let is_parent = |place: &usize| schema.tables.iter().flat_map(|it| &it.references).any(|it| it.parent == *place);
    let leaves: Vec<usize> = order.iter().copied().filter(|place| !is_parent(place)).collect();
    let candidates = if leaves.is_empty() || random.chance(25) { &order } else { &leaves };
    if let Some(first) = random.pick(candidates) {
        sizes[*first] = rows;
    }

    for place in order.into_iter().rev() {
        let table = &schema.tables[place];
        if sizes[place] == 1 {
            continue;
        }
        // If a key consists of foreign keys, only different parents allow several rows.
        let needs_parents = table.keys.iter().any(|key| key.iter().all(|column| table.is_in_reference(*column)));
        if (needs_parents || random.chance(30))
            && let Some(reference) = random.pick(&table.references)
        {
            sizes[reference.parent] = rows;
        }
    }
    sizes
}
