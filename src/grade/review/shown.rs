//! Chooses the few rows of a result that a page shows.

use std::collections::HashMap;

use labrun_homework::compare::comparable_rows;
use labrun_lab::Text;
use labrun_lab::results::{Example, Query};
use serde_json::Value;

use super::titles::shortened;
use crate::mark::cause::{ShownRow, ShownRows, ShownTable, ShownWork};

const FIRST_ROWS: usize = 5;
const MAX_ROWS: usize = 8;
const MAX_COLUMNS: usize = 12;
const LONGEST_CELL: usize = 60;

/// For each row of `query`, whether `other` lacks it, or has it less often.
fn surplus(query: &Query, other: &Query) -> Vec<bool> {
    let mut unused = HashMap::<_, isize>::new();
    for row in comparable_rows(other) {
        *unused.entry(row).or_default() += 1;
    }

    let mut flags = Vec::new();
    for row in comparable_rows(query) {
        let count = unused.entry(row).or_default();
        *count -= 1;
        flags.push(*count < 0);
    }
    flags
}

/// The rows that `query` has more often than `other`, sorted.
pub(super) fn differing_rows(query: &Query, other: &Query) -> Vec<Vec<Option<String>>> {
    let flagged = comparable_rows(query).into_iter().zip(surplus(query, other));
    let mut rows: Vec<_> = flagged.filter(|(_, differs)| *differs).map(|(row, _)| row).collect();
    rows.sort();
    rows
}

/// The first rows, and the first ones that `other` lacks.
pub(super) fn shown_rows(query: &Query, other: Option<&Query>) -> ShownRows {
    let is_comparable =
        |other: &&Query| other.rows.len() as u64 == other.count && other.columns.len() == query.columns.len();
    let flags = other.filter(is_comparable).map(|other| surplus(query, other));
    let first_rows = if query.rows.len() <= MAX_ROWS { MAX_ROWS } else { FIRST_ROWS };

    let mut rows = Vec::new();
    for (place, row) in query.rows.iter().enumerate() {
        let differs = flags.as_ref().is_some_and(|flags| flags[place]);
        if (differs || place < first_rows) && rows.len() < MAX_ROWS {
            rows.push(ShownRow { number: place + 1, cells: row.iter().take(MAX_COLUMNS).map(cell).collect(), differs });
        }
    }
    ShownRows { columns: query.columns.iter().take(MAX_COLUMNS).cloned().collect(), rows, count: query.count }
}

fn cell(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::String(text) => shortened(text, LONGEST_CELL),
        number => number.to_string(),
    }
}

/// The tables and the results of an example, without the query.
pub(super) fn shown_example(Example { tables, own, model }: &Example) -> ShownWork {
    let answered = if own.error.is_none() { Some(own) } else { None };
    let tables = tables.iter().map(|it| ShownTable { name: it.name.clone(), content: shown_rows(&it.content, None) });
    ShownWork {
        errors: own.error.iter().cloned().map(Text::Same).collect(),
        rows: answered.map(|own| shown_rows(own, Some(model))),
        model: Some(shown_rows(model, answered)),
        tables: tables.collect(),
        ..ShownWork::default()
    }
}
